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
const STANDARD: Label = ("Standard delivery", "标准配送");
const EXPRESS: Label = ("Express delivery", "加急配送");
const PICKUP: Label = ("Pickup", "到店自提");
const INSTALLATION: Label = ("Installation", "上门安装");

/// A type of order, its smallest amount, and its types of service.
type OrderType = (Label, f64, &'static [(i64, Label)]);

const TYPES: [(i64, OrderType); 4] = [
    (48, (("Online", "线上"), 30.0, &[(55, STANDARD), (30, EXPRESS), (10, PICKUP), (5, INSTALLATION)])),
    (28, (("In store", "门店"), 25.0, &[(65, PICKUP), (20, STANDARD), (15, INSTALLATION)])),
    (17, (("Subscription", "订阅"), 15.0, &[(85, STANDARD), (15, EXPRESS)])),
    (7, (("Wholesale", "批发"), 120.0, &[(70, STANDARD), (20, INSTALLATION), (10, PICKUP)])),
];
const ELECTRONICS: Label = ("Electronics", "数码家电");
const HOME: Label = ("Home", "家居");
const CATEGORIES: [(i64, Label); 5] =
    [(28, ELECTRONICS), (23, ("Clothing", "服饰")), (20, HOME), (17, ("Food", "食品")), (12, ("Office", "办公"))];
const INSTALLED_CATEGORIES: [(i64, Label); 2] = [(60, ELECTRONICS), (40, HOME)];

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
        ("service_type", Text),
        ("category", Text),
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
        let (kind, smallest, services) = random.choose_weighted(&TYPES);
        let (customer, region) = (draw_person(random, request.locale), random.choose_weighted(&REGIONS));
        let amount = smallest * (100 + random.draw_skewed(500)) as f64 / 100.0;
        let service = random.choose_weighted(services);
        let categories: &[_] = if service == INSTALLATION { &INSTALLED_CATEGORIES } else { &CATEGORIES };
        rows.push([
            slot.number.into(),
            customer.into(),
            request.translate(kind),
            status.into(),
            request.translate(region),
            Value::Float(amount),
            created_at.into(),
            request.translate(service),
            request.translate(random.choose_weighted(categories)),
        ]);
    }
}
