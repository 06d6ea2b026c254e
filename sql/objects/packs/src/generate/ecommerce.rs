//! A shop: products, a steady stream of new users, and their sessions.
//!
//! Planted: each user prefers one of five groups of categories, a third of the users leave within ten days, and nobody can buy
//! during an outage.

use sightline_context::catalog::rows::Value;
use sightline_types::sql_type::SqlType::{BigInt, Text, TimestampTz};

use super::calendar::{PEAK, RETAIL};
use super::dataset::{Dataset, MONEY, ORIGIN, Pace, Request, Rows, Slot};
use super::names::{draw_person, write_email};
use super::random::Random;
use super::{DAY, MINUTE, SECOND};
use crate::locale::Label;

const PRODUCTS_PER_CATEGORY: i64 = 25;
const TASTE_GROUPS: i64 = 5;
const SIGNUP_INTERVAL: i64 = 10 * MINUTE;
/// No session belongs to a user who signed up earlier than this. `ecommerce/tables.sql` relies on it.
const USER_AGE_MAX: i64 = 60 * DAY;

/// Each kind of event, and the probability that the next follows for the same product. The shares are 60, 25, 10, 4 and 1 percent.
const STEPS: [(&str, f64); 5] = [("view", 25.0 / 60.0), ("click", 0.4), ("cart", 0.4), ("buy", 0.25), ("rate", 0.0)];
/// A session goes on to another product with a probability of one half.
const PRODUCTS_PER_SESSION_MAX: i64 = 6;
const EVENTS_PER_SESSION: f64 = (2.0 - 2.0 / 64.0) / 0.6;
const PAUSE_SECONDS_MAX: i64 = 20;

/// The category, the noun of its products, and their typical price.
#[rustfmt::skip]
const CATEGORIES: [(Label, Label, f64); 20] = [
    (("Audio", "影音"), ("Headphones", "耳机"), 120.0), (("Kitchen", "厨具"), ("Pan", "炒锅"), 55.0),
    (("Shoes", "鞋靴"), ("Sneakers", "运动鞋"), 85.0), (("Fitness", "健身"), ("Yoga Mat", "瑜伽垫"), 35.0),
    (("Toys", "玩具"), ("Blocks", "积木"), 40.0), (("Phones", "手机"), ("Phone", "手机"), 260.0),
    (("Furniture", "家具"), ("Chair", "座椅"), 150.0), (("Clothing", "服装"), ("Jacket", "夹克"), 75.0),
    (("Camping", "露营"), ("Tent", "帐篷"), 130.0), (("Books", "图书"), ("Atlas", "图鉴"), 20.0),
    (("Computers", "电脑"), ("Monitor", "显示器"), 210.0), (("Appliances", "家电"), ("Vacuum", "吸尘器"), 170.0),
    (("Bags", "箱包"), ("Backpack", "双肩包"), 60.0), (("Cycling", "骑行"), ("Helmet", "头盔"), 50.0),
    (("Baby", "母婴"), ("Stroller", "婴儿车"), 140.0), (("Gaming", "游戏"), ("Controller", "手柄"), 65.0),
    (("Lighting", "灯具"), ("Lamp", "台灯"), 45.0), (("Beauty", "美妆"), ("Serum", "精华液"), 38.0),
    (("Watches", "手表"), ("Watch", "手表"), 160.0), (("Pets", "宠物"), ("Feeder", "喂食器"), 30.0),
];
const BRANDS: [Label; 5] =
    [("Aurora", "极光"), ("Birch", "白桦"), ("Comet", "彗星"), ("Delta", "江洲"), ("Echo", "回声")];
const EDITIONS: [(Label, f64); 5] = [
    ((" Classic", "经典款"), 1.0),
    ((" Lite", "轻享款"), 0.7),
    ((" Plus", "升级款"), 1.2),
    ((" Pro", "专业款"), 1.5),
    ((" Mini", "迷你款"), 0.6),
];
const CITIES: [(i64, Label); 5] = [
    (30, ("New York", "上海")),
    (25, ("Los Angeles", "北京")),
    (19, ("Chicago", "深圳")),
    (15, ("Houston", "广州")),
    (11, ("Seattle", "杭州")),
];
const DEVICES: [(i64, &str); 3] = [(58, "phone"), (32, "desktop"), (10, "tablet")];

pub(super) static PRODUCTS: Dataset = Dataset {
    name: "ecommerce.products",
    columns: &[("id", BigInt), ("name", Text), ("category", Text), ("price", MONEY)],
    pace: Pace::Static(CATEGORIES.len() as i64 * PRODUCTS_PER_CATEGORY),
    write: write_product,
};

pub(super) static USERS: Dataset = Dataset {
    name: "ecommerce.users",
    columns: &[("id", BigInt), ("name", Text), ("email", Text), ("city", Text), ("signed_up_at", TimestampTz)],
    pace: Pace::Fixed(SIGNUP_INTERVAL),
    write: write_user,
};

pub(super) static EVENTS: Dataset = Dataset {
    name: "ecommerce.events",
    columns: &[
        ("at", TimestampTz),
        ("user_id", BigInt),
        ("product_id", BigInt),
        ("kind", Text),
        ("amount", MONEY),
        ("device", Text),
    ],
    pace: Pace::Rated {
        slots_per_row: PEAK / EVENTS_PER_SESSION,
        lags: || {
            Vec::from_iter(std::iter::once(0..PRODUCTS_PER_SESSION_MAX * STEPS.len() as i64 * PAUSE_SECONDS_MAX / 60))
        },
    },
    write: write_session,
};

fn compute_price(seed: i64, product: i64) -> f64 {
    let index = (product - 1) as usize;
    let typical =
        CATEGORIES[index / PRODUCTS_PER_CATEGORY as usize].2 * EDITIONS[index / BRANDS.len() % EDITIONS.len()].1;
    (typical * (0.8 + 0.4 * Random::new(seed, "price", product).draw_fraction())).round() - 0.01
}

fn write_product(request: &Request, slot: &mut Slot, rows: &mut Rows) {
    let (index, locale) = ((slot.number - 1) as usize, request.locale);
    let (category, noun, _) = CATEGORIES[index / PRODUCTS_PER_CATEGORY as usize];
    let parts = [BRANDS[index % BRANDS.len()], (" ", ""), noun, EDITIONS[index / BRANDS.len() % EDITIONS.len()].0];
    let name = parts.map(|part| locale.choose(part)).concat();
    let price = Value::Float(compute_price(request.seed, slot.number));
    rows.push([slot.number.into(), name.into(), request.translate(category), price]);
}

fn write_user(request: &Request, slot: &mut Slot, rows: &mut Rows) {
    if request.period.contains(&slot.time) {
        let (name, city) = (draw_person(&mut slot.random, request.locale), slot.random.choose_weighted(&CITIES));
        let email = write_email("user", slot.number);
        rows.push([slot.number.into(), name.into(), email.into(), request.translate(city), slot.time.into()]);
    }
}

/// Draws a user who has signed up and has not left. Recent users are more active.
fn draw_user(seed: i64, slot: &mut Slot) -> i64 {
    let newest = (slot.time - ORIGIN) / SIGNUP_INTERVAL - 1;
    loop {
        let age = slot.random.draw_skewed(USER_AGE_MAX - 2 * SIGNUP_INTERVAL);
        let user = newest - age / SIGNUP_INTERVAL;
        let mut life = Random::new(seed, "life", user);
        if !life.draw_bool(1.0 / 3.0) || age < DAY + life.draw_skewed(9 * DAY) {
            return user;
        }
    }
}

fn draw_product(random: &mut Random, taste: i64) -> i64 {
    let group = if random.draw_bool(0.8) { taste } else { random.draw_below(TASTE_GROUPS) };
    let category = random.draw_below(CATEGORIES.len() as i64 / TASTE_GROUPS) * TASTE_GROUPS + group;
    category * PRODUCTS_PER_CATEGORY + random.draw_skewed(PRODUCTS_PER_CATEGORY) + 1
}

fn write_session(request: &Request, slot: &mut Slot, rows: &mut Rows) {
    if !slot.random.draw_bool(request.calendar.compute_activity(&RETAIL, slot.time)) {
        return;
    }
    let (user, mut time) = (draw_user(request.seed, slot), slot.time);
    let taste = Random::new(request.seed, "taste", user).draw_below(TASTE_GROUPS);
    // From a stream of its own, so that the other columns are those of version 1.
    let device = Random::new(request.seed, "device", slot.number).choose_weighted(&DEVICES);
    for _ in 0..PRODUCTS_PER_SESSION_MAX {
        let product = draw_product(&mut slot.random, taste);
        for (kind, continues) in STEPS {
            let is_purchase = kind == "buy";
            if is_purchase && request.calendar.is_outage(time) {
                break;
            }
            if request.period.contains(&time) {
                let amount = if is_purchase { Value::Float(compute_price(request.seed, product)) } else { Value::Null };
                rows.push([time.into(), user.into(), product.into(), kind.into(), amount, device.into()]);
            }
            time += SECOND + slot.random.draw_below((PAUSE_SECONDS_MAX - 1) * SECOND);
            if !slot.random.draw_bool(continues) {
                break;
            }
        }
        if slot.random.draw_bool(0.5) {
            return;
        }
    }
}
