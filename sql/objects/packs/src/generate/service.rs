//! Service records, which are opened, taken up and closed.
//!
//! Planted: the last assignee is much slower than the others, and an outage causes a flood of urgent records that become overdue.

use sightline_types::sql_type::SqlType::{BigInt, Text, TimestampTz};

use super::calendar::{OFFICE, PEAK};
use super::dataset::{Dataset, Pace, Request, Rows, Slot, list_instants};
use super::names::{COMPANY_NAMES, INDUSTRIES, write_company};
use super::{HOUR, MINUTE};
use crate::locale::Label;

/// How many times as many records arrive during an outage.
const FLOOD: f64 = 4.0;
/// The minutes from the creation of a record until it is taken up or closed.
const DURATIONS: [i64; 16] = [5, 20, 45, 90, 150, 230, 340, 470, 700, 1_050, 1_430, 2_100, 2_850, 3_600, 4_500, 5_700];
/// Each priority with the hours until it is due, and the index of its shortest duration.
const PRIORITIES: [(i64, (&str, i64, usize)); 4] =
    [(8, URGENT), (22, ("high", 8, 3)), (48, ("normal", 24, 6)), (22, ("low", 48, 8))];
const URGENT: (&str, i64, usize) = ("urgent", 4, 1);
const SUBJECTS: [(i64, Label); 6] = [
    (27, ("Cannot log in", "无法登录")),
    (22, ("Question about an invoice", "账单咨询")),
    (18, ("Late delivery", "配送延迟")),
    (14, ("Refund request", "申请退款")),
    (11, ("Installation help", "安装协助")),
    (8, ("Damaged item", "商品损坏")),
];
const ASSIGNEES: [Label; 8] = [
    ("Ada Kim", "王芳"),
    ("Ben Silva", "李伟"),
    ("Carla Novak", "张敏"),
    ("David Chen", "刘洋"),
    ("Elena Rossi", "陈静"),
    ("Farid Khan", "杨磊"),
    ("Grace Okafor", "黄婷"),
    ("Hugo Larsen", "赵浩然"),
];

pub(super) static RECORDS: Dataset = Dataset {
    name: "service.records",
    columns: &[
        ("id", BigInt),
        ("subject", Text),
        ("customer", Text),
        ("priority", Text),
        ("status", Text),
        ("assignee", Text),
        ("created_at", TimestampTz),
        ("due_at", TimestampTz),
        ("closed_at", TimestampTz),
    ],
    pace: Pace::Rated { slots_per_row: PEAK * FLOOD, lags: || list_instants([0].into_iter().chain(DURATIONS)) },
    write: write_record,
};

fn write_record(request: &Request, slot: &mut Slot, rows: &mut Rows) {
    let (calendar, created_at, random) = (&request.calendar, slot.time, &mut slot.random);
    let is_outage = calendar.is_outage(created_at);
    if !random.draw_bool(if is_outage { 0.8 } else { calendar.compute_activity(&OFFICE, created_at) / FLOOD }) {
        return;
    }
    let (priority, due_hours, shortest) = if is_outage { URGENT } else { random.choose_weighted(&PRIORITIES) };
    let assignee = random.choose(&ASSIGNEES);
    let delay = if is_outage { 7 } else { 0 } + if Some(&assignee) == ASSIGNEES.last() { 3 } else { 0 };
    let step = shortest + delay + random.draw_below(5) as usize;
    let find_time = |step: usize| created_at + MINUTE * DURATIONS[step];
    let (started_at, closed_at) = (find_time(step.saturating_sub(2)), find_time(step));
    let stages = [("closed", closed_at), ("in_progress", started_at), ("open", created_at)];
    if let Some((status, _)) = stages.into_iter().find(|(_, time)| request.period.contains(time)) {
        let subject =
            if is_outage { ("Service unavailable", "服务不可用") } else { random.choose_weighted(&SUBJECTS) };
        rows.push([
            slot.number.into(),
            request.translate(subject),
            write_company(random.choose(&COMPANY_NAMES), random.choose_weighted(&INDUSTRIES), request.locale).into(),
            priority.into(),
            status.into(),
            request.translate(assignee),
            created_at.into(),
            (created_at + due_hours * HOUR).into(),
            request.keep_past(Some(closed_at)).into(),
        ]);
    }
}
