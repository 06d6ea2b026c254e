//! Business customers, some of whom become inactive and then leave.
//!
//! Planted: churn is high on the basic plan and rises with support tickets, and nobody signs up during an outage.

use sightline_types::sql_type::SqlType::{BigInt, Integer, Text, TimestampTz};

use super::calendar::{OFFICE, PEAK};
use super::dataset::{Dataset, Pace, Request, Rows, Slot, list_instants};
use super::names::{COMPANY_NAMES, INDUSTRIES, REGIONS, write_company, write_email};
use super::{DAY, MINUTE};
use crate::locale::Label;

/// A customer who leaves becomes inactive within this many days, and leaves `INACTIVE_DAYS` later.
const ACTIVE_DAYS_MAX: i64 = 40;
const INACTIVE_DAYS: i64 = 5;

/// Each plan with its probability of churn and its largest number of seats.
const PLANS: [(i64, (Label, f64, i64)); 3] = [
    (50, (("Basic", "基础版"), 0.3, 10)),
    (35, (("Team", "团队版"), 0.05, 50)),
    (15, (("Enterprise", "企业版"), 0.01, 400)),
];
const SOURCES: [(i64, Label); 5] = [
    (33, ("Search", "搜索")),
    (25, ("Referral", "推荐")),
    (20, ("Advertising", "广告")),
    (13, ("Partner", "合作伙伴")),
    (9, ("Event", "展会")),
];
const TYPES: [(i64, Label); 4] = [
    (62, ("Business", "企业")),
    (18, ("Reseller", "经销商")),
    (12, ("Public sector", "公共机构")),
    (8, ("Non-profit", "非营利组织")),
];
const WEBSITE: Label = ("Website", "官网");
const MARKETPLACE: Label = ("Marketplace", "应用市场");
const PHONE: Label = ("Phone", "电话销售");
const FIELD_SALES: Label = ("Field sales", "上门销售");

pub(super) static CUSTOMERS: Dataset = Dataset {
    name: "customers.customers",
    columns: &[
        ("id", BigInt),
        ("name", Text),
        ("email", Text),
        ("source", Text),
        ("industry", Text),
        ("region", Text),
        ("plan", Text),
        ("seats", Integer),
        ("support_tickets", Integer),
        ("created_at", TimestampTz),
        ("inactive_since", TimestampTz),
        ("churned_at", TimestampTz),
        ("type", Text),
        ("channel", Text),
        ("size", Text),
    ],
    pace: Pace::Rated {
        slots_per_row: PEAK,
        lags: || list_instants((0..=ACTIVE_DAYS_MAX + INACTIVE_DAYS).map(|days| days * DAY / MINUTE)),
    },
    write: write_customer,
};

fn write_customer(request: &Request, slot: &mut Slot, rows: &mut Rows) {
    let (calendar, created_at, random) = (&request.calendar, slot.time, &mut slot.random);
    if !random.draw_bool(calendar.compute_activity(&OFFICE, created_at)) || calendar.is_outage(created_at) {
        return;
    }
    let ((plan, churn, seats_max), tickets) = (random.choose_weighted(&PLANS), random.draw_skewed(9));
    let leaves = random.draw_bool(churn * (0.3 + 0.33 * tickets as f64));
    let inactive_since = leaves.then(|| created_at + (1 + random.draw_skewed(ACTIVE_DAYS_MAX)) * DAY);
    let churned_at = inactive_since.map(|time| time + INACTIVE_DAYS * DAY);
    if request.has_change([Some(created_at), inactive_since, churned_at]) {
        let industry = random.choose_weighted(&INDUSTRIES);
        let name = write_company(random.choose(&COMPANY_NAMES), industry, request.locale);
        let (source, region) = (random.choose_weighted(&SOURCES), random.choose_weighted(&REGIONS));
        let seats = 1 + random.draw_skewed(seats_max);
        let (size, channels) = classify_size(seats);
        rows.push([
            slot.number.into(),
            name.into(),
            write_email("customer", slot.number).into(),
            request.translate(source),
            request.translate(industry),
            request.translate(region),
            request.translate(plan),
            seats.into(),
            tickets.into(),
            created_at.into(),
            request.keep_past(inactive_since).into(),
            request.keep_past(churned_at).into(),
            request.translate(random.choose_weighted(&TYPES)),
            request.translate(random.choose_weighted(&channels)),
            request.translate(size),
        ]);
    }
}

/// Returns the size of a customer, and the channels through which customers of that size buy.
fn classify_size(seats: i64) -> (Label, [(i64, Label); 3]) {
    match seats {
        ..=10 => (("Small", "小型"), [(60, WEBSITE), (25, MARKETPLACE), (15, PHONE)]),
        11..=50 => (("Medium", "中型"), [(45, PHONE), (30, WEBSITE), (25, FIELD_SALES)]),
        _ => (("Large", "大型"), [(75, FIELD_SALES), (20, PHONE), (5, WEBSITE)]),
    }
}
