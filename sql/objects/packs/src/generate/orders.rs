//! Orders, which are paid, shipped and delivered over the following days.
//!
//! Planted: nine in ten orders are lost during an outage.

use sightline_context::catalog::rows::Value;
use sightline_types::sql_type::SqlType::{BigInt, Text, TimestampTz};

use super::MINUTE;
use super::calendar::{PEAK, RETAIL};
use super::dataset::{Dataset, MONEY, Pace, Request, Rows, Slot, list_instants};
use super::names::{REGIONS, draw_person};
use crate::locale::Label;

/// A status, and the minutes from the order until it is reached.
type Stage = (&'static str, i64);

const PLACED: Stage = ("placed", 0);
const PAID: Stage = ("paid", 30);
const SHIPPED: Stage = ("shipped", 24 * 60);
const DELIVERED: Stage = ("delivered", 3 * 24 * 60);
const COURSES: [(i64, &[Stage]); 3] = [
    (90, &[PLACED, PAID, SHIPPED, DELIVERED]),
    (6, &[PLACED, ("cancelled", 120)]),
    (4, &[PLACED, PAID, SHIPPED, DELIVERED, ("refunded", 5 * 24 * 60)]),
];
/// Each type with its smallest amount.
const TYPES: [(i64, (Label, f64)); 4] = [
    (48, (("Online", "线上"), 30.0)),
    (28, (("In store", "门店"), 25.0)),
    (17, (("Subscription", "订阅"), 15.0)),
    (7, (("Wholesale", "批发"), 120.0)),
];

pub(super) static ORDERS: Dataset = Dataset {
    name: "orders.orders",
    columns: &[
        ("id", BigInt),
        ("customer", Text),
        ("type", Text),
        ("status", Text),
        ("region", Text),
        ("amount", MONEY),
        ("created_at", TimestampTz),
    ],
    pace: Pace::Rated {
        slots_per_row: PEAK,
        lags: || list_instants(COURSES.iter().flat_map(|(_, stages)| *stages).map(|(_, minutes)| *minutes)),
    },
    write: write_order,
};

fn write_order(request: &Request, slot: &mut Slot, rows: &mut Rows) {
    let (calendar, created_at, random) = (&request.calendar, slot.time, &mut slot.random);
    let share = if calendar.is_outage(created_at) { 0.1 } else { 1.0 };
    if !random.draw_bool(share * calendar.compute_activity(&RETAIL, created_at)) {
        return;
    }
    let stages =
        random.choose_weighted(&COURSES).iter().map(|(status, minutes)| (*status, created_at + minutes * MINUTE));
    if let Some((status, _)) = stages.rev().find(|(_, time)| request.period.contains(time)) {
        let (kind, smallest) = random.choose_weighted(&TYPES);
        rows.push([
            slot.number.into(),
            draw_person(random, request.locale).into(),
            request.translate(kind),
            status.into(),
            request.translate(random.choose_weighted(&REGIONS)),
            Value::Float(smallest * (100 + random.draw_skewed(500)) as f64 / 100.0),
            created_at.into(),
        ]);
    }
}
