//! The prices of a tenant, and the arithmetic of a statement. Decimals are integers in billionths, so nothing depends on floats.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sightline_context::stored::Stored;
use sightline_storage::catalog::MetaCatalog;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;

use crate::calendar::US_PER_HOUR;
use crate::definition::{METRICS, Unit, invalid, parse_metric};

/// What is billed beside the metrics, in byte-microseconds.
pub(crate) const STORAGE: &str = "storage";
const ONE: u128 = 1_000_000_000;
const PRICE_MAX: f64 = 1e6;
const GIGABYTE: u128 = 1 << 30;
/// Earlier lists are needed only for usage that is not saved yet.
const LISTS_MAX: usize = 100;

/// The price lists of one tenant, oldest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Prices {
    lists: Vec<PriceList>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct PriceList {
    since_us: i64,
    prices: BTreeMap<String, u64>,
}

impl Stored for Prices {
    const KIND: &'static str = "prices";
    const IS_RESTORED: bool = true;
}

impl Prices {
    pub(crate) fn load(meta: &MetaCatalog, tenant: TenantId) -> Result<Prices> {
        Ok(Prices::find(&meta.definitions, tenant.0, "")?.unwrap_or_default())
    }

    /// Puts a JSON object of prices in force.
    pub(crate) fn add_list(&mut self, json: &str, now_us: i64) -> Result<()> {
        let given: BTreeMap<String, f64> = serde_json::from_str(json).map_err(|_| {
            Error::new(SqlState::new("22P02"), "prices must be a JSON object of numbers")
                .hint(r#"An example is '{"queries": 0.001, "read_bytes": 0.005}'."#)
        })?;
        let prices = given.into_iter().map(|(item, price)| Ok((item.clone(), check_price(&item, price)?)));
        let (prices, since_us) = (prices.collect::<Result<_>>()?, now_us.max(self.find_last_change() + 1));
        self.lists.push(PriceList { since_us, prices });
        self.lists.drain(..self.lists.len().saturating_sub(LISTS_MAX));
        Ok(())
    }

    /// When the current list came into force; 0 without one.
    pub(crate) fn find_last_change(&self) -> i64 {
        self.lists.last().map_or(0, |list| list.since_us)
    }

    pub(crate) fn find_next_change(&self, after_us: i64) -> Option<i64> {
        self.lists.iter().map(|list| list.since_us).find(|since_us| *since_us > after_us)
    }

    pub(crate) fn find_price(&self, item: &str, at_us: i64) -> Option<u64> {
        self.lists.iter().rfind(|list| list.since_us <= at_us)?.prices.get(item).copied()
    }

    pub(crate) fn list_current(&self) -> impl Iterator<Item = (&String, &u64)> {
        self.lists.last().into_iter().flat_map(|list| &list.prices)
    }
}

fn check_price(item: &str, price: f64) -> Result<u64> {
    if item != STORAGE && parse_metric(item).is_err() {
        let names = METRICS.map(|(_, name)| name).join(", ");
        return Err(
            invalid(format!("unrecognized metric \"{item}\"")).hint(format!("Prices are for {names} and {STORAGE}."))
        );
    }
    let billionths = (price * ONE as f64).round();
    if !(0.0..=PRICE_MAX).contains(&price) || billionths / ONE as f64 != price {
        return Err(invalid(format!("invalid price of {item}: {price}"))
            .hint("A price is from 0 to 1000000, with at most 9 decimal places."));
    }
    Ok(billionths as u64)
}

/// The unit that an item's price is for, and how many of the counted units it has.
pub(crate) fn find_billing_unit(item: &str) -> (&'static str, u128) {
    match parse_metric(item).map(Unit::of) {
        Ok(Unit::Count) => ("each", 1),
        Ok(Unit::Microseconds) => ("second", 1_000_000),
        Ok(Unit::Bytes) => ("GB", GIGABYTE),
        Err(_) => ("GB-hour", GIGABYTE * US_PER_HOUR as u128),
    }
}

/// What was used of one item at one price in one month.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Line {
    pub(crate) item: String,
    pub(crate) price: Option<u64>,
    /// In the unit that is counted.
    pub(crate) used: u128,
}

impl Line {
    /// In billing units.
    pub(crate) fn compute_quantity(&self) -> u128 {
        self.used.saturating_mul(ONE) / find_billing_unit(&self.item).1
    }

    pub(crate) fn compute_amount(&self) -> Option<u128> {
        self.price.map(|price| self.compute_quantity().saturating_mul(price.into()).saturating_add(ONE / 2) / ONE)
    }
}

pub(crate) fn format_decimal(billionths: u128) -> String {
    let text = format!("{}.{:09}", billionths / ONE, billionths % ONE);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}
