//! A tenant's stored usage.
//!
//! The hours and months that are still open are one record, the book, which each save replaces. A finished hour moves to an
//! internal table, and a finished month to a record of its own, which never changes and is copied to the operator's tenant.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sightline_context::catalog::rows::Value;
use sightline_context::stored::{decode_value, encode_value};
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::cluster::{Tenure, no_majority};
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::engine::Engine;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::codec::datetime::{US_PER_DAY, US_PER_SECOND};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;

use crate::calendar::{US_PER_HOUR, find_hour_start, format_month};
use crate::counters::Page;
use crate::definition::{METRICS, Totals, Unit, add_totals};
use crate::key_usage::OpenRows;
use crate::ledger::{Entries, find_tenure};
use crate::prices::{Line, Prices, STORAGE, find_billing_unit, format_decimal};
use crate::views::{TENANT_STATEMENTS_TABLE, USAGE_TABLE};

const BOOK_RECORD: &str = "usage";
const WINDOWS_RECORD: &str = "windows";
/// Followed by the month.
const STATEMENT_RECORD: &str = "statement ";
/// In the operator's tenant, followed by a tenant's id: the last month that was copied.
const COPIED_RECORD: &str = "copied ";
/// An hour stays open this much longer, for the reports of other nodes.
const CLOSING_DELAY_US: i64 = 60 * US_PER_SECOND;
/// A longer gap is taken for a clock that was wrong.
const GAP_US_MAX: i64 = 400 * US_PER_DAY;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Book {
    /// Earlier hours are closed; usage that arrives late counts in this one.
    open_from_us: i64,
    hours: BTreeMap<i64, Hour>,
    pub(crate) months: BTreeMap<String, Vec<Line>>,
    /// The size of the tenant at `measured_us`, from when on storage is not in `hours` yet.
    stored_bytes: u64,
    measured_us: i64,
    /// Closed months that the operator's tenant may lack, oldest first.
    pub(crate) uncopied: Vec<String>,
    #[serde(default)]
    pub(crate) clients: OpenRows,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Hour {
    roles: BTreeMap<String, Totals>,
    byte_microseconds: u128,
}

impl Book {
    pub(crate) fn load(snapshot: &TenantSnapshot) -> Result<Book> {
        Ok(load_record(snapshot, BOOK_RECORD)?.unwrap_or_default())
    }

    /// Whether it must be saved although nothing was used: the size has changed, or a month is to be closed.
    pub(crate) fn is_outdated(&self, stored_bytes: u64, now_us: i64) -> bool {
        let is_over = |month: &String| *month < format_month(now_us - CLOSING_DELAY_US);
        stored_bytes != self.stored_bytes
            || self.months.keys().any(is_over)
            || stored_bytes > 0 && is_over(&format_month(self.measured_us))
    }

    pub(crate) fn add_entries(&mut self, entries: Entries, prices: &Prices) {
        let mut clients = Vec::new();
        for (key, totals) in entries {
            let hour_us = key.hour_us.max(self.open_from_us);
            clients.extend(key.client.map(|client| ((hour_us, key.role.clone(), client), totals)));
            add_totals(self.hours.entry(hour_us).or_default().roles.entry(key.role).or_default(), &totals);
            for ((_, item), used) in METRICS.into_iter().zip(totals) {
                self.add_line(hour_us, item, prices.find_price(item, key.priced_us), used.into());
            }
        }
        self.clients.add(clients);
    }

    /// Counts the storage up to now, at the size that was last measured.
    pub(crate) fn accrue_storage(&mut self, prices: &Prices, now_us: i64) {
        let mut from_us = self.measured_us.max(self.open_from_us).max(now_us - GAP_US_MAX);
        while self.stored_bytes > 0 && from_us < now_us {
            let hour_us = find_hour_start(from_us);
            let to_us = prices.find_next_change(from_us).unwrap_or(now_us).min(now_us).min(hour_us + US_PER_HOUR);
            let used = u128::from(self.stored_bytes) * (to_us - from_us) as u128;
            self.hours.entry(hour_us).or_default().byte_microseconds += used;
            self.add_line(hour_us, STORAGE, prices.find_price(STORAGE, from_us), used);
            from_us = to_us;
        }
        self.measured_us = self.measured_us.max(now_us);
    }

    fn add_line(&mut self, hour_us: i64, item: &str, price: Option<u64>, used: u128) {
        if used > 0 {
            let lines = self.months.entry(format_month(hour_us)).or_default();
            match lines.iter_mut().find(|line| line.item == item && line.price == price) {
                Some(line) => line.used = line.used.saturating_add(used),
                None => lines.push(Line { item: item.to_owned(), price, used }),
            }
        }
    }

    /// Closes the hours and months that are over, and returns the operations that store them.
    pub(crate) fn close_periods(&mut self, snapshot: &TenantSnapshot, now_us: i64) -> Result<Vec<Op>> {
        self.open_from_us = self.open_from_us.max(find_hour_start(now_us - CLOSING_DELAY_US));
        let rows = list_usage_rows(self.hours.range(..self.open_from_us));
        let mut ops = if rows.is_empty() { Vec::new() } else { USAGE_TABLE.append(snapshot, rows, now_us)? };
        ops.extend(self.clients.close(snapshot, self.open_from_us, now_us)?);
        self.hours = self.hours.split_off(&self.open_from_us);
        let open = self.months.split_off(&format_month(self.open_from_us));
        for (month, lines) in std::mem::replace(&mut self.months, open) {
            ops.push(put_record(snapshot, &format!("{STATEMENT_RECORD}{month}"), &lines));
            self.uncopied.push(month);
        }
        Ok(ops)
    }

    /// The operation that stores it, with the tenant's present size.
    pub(crate) fn save(&mut self, snapshot: &TenantSnapshot, stored_bytes: u64) -> Op {
        self.stored_bytes = stored_bytes;
        put_record(snapshot, BOOK_RECORD, self)
    }

    /// The rows of `sys.usage` that are not in its table yet.
    pub(crate) fn list_open_rows(&self) -> Vec<Vec<Value>> {
        list_usage_rows(self.hours.iter())
    }
}

/// The values of the columns for the metrics.
pub(crate) fn convert_totals(totals: &Totals) -> impl Iterator<Item = Value> {
    METRICS.into_iter().zip(*totals).map(|((metric, _), used)| match Unit::of(metric) {
        unit @ Unit::Microseconds => Value::Float(unit.to_view(used as f64)),
        Unit::Count | Unit::Bytes => Value::Int(i64::try_from(used).unwrap_or(i64::MAX)),
    })
}

fn list_usage_rows<'a>(hours: impl Iterator<Item = (&'a i64, &'a Hour)>) -> Vec<Vec<Value>> {
    let build_row = |hour_us: i64, role: Option<&String>, totals: &Totals, byte_hours: f64| {
        [Value::Int(hour_us), role.into()]
            .into_iter()
            .chain(convert_totals(totals))
            .chain([Value::Float(byte_hours)])
            .collect()
    };
    let mut rows = Vec::new();
    for (hour_us, hour) in hours {
        rows.extend(hour.roles.iter().map(|(role, totals)| build_row(*hour_us, Some(role), totals, 0.0)));
        if hour.byte_microseconds > 0 {
            rows.push(build_row(
                *hour_us,
                None,
                &Totals::default(),
                hour.byte_microseconds as f64 / US_PER_HOUR as f64,
            ));
        }
    }
    rows
}

/// Month, metric, quantity, unit, unit price and amount, in the order of the metrics.
pub(crate) fn list_statement_rows(month: &str, lines: &[Line]) -> Vec<Vec<Value>> {
    let mut lines = Vec::from_iter(lines);
    lines.sort_by_key(|line| METRICS.iter().position(|(_, name)| *name == line.item).unwrap_or(METRICS.len()));
    let build_row = |line: &Line| {
        vec![
            month.to_owned().into(),
            (&line.item).into(),
            format_decimal(line.compute_quantity()).into(),
            find_billing_unit(&line.item).0.into(),
            line.price.map(|price| format_decimal(price.into())).into(),
            line.compute_amount().map(format_decimal).into(),
        ]
    };
    lines.into_iter().map(build_row).collect()
}

pub(crate) fn list_closed_months(snapshot: &TenantSnapshot) -> Result<Vec<(String, Vec<Line>)>> {
    let records = snapshot.records.of(RecordKind::Quota, ObjectId(0));
    let closed = records.filter_map(|(key, record)| Some((key.name.strip_prefix(STATEMENT_RECORD)?, &record.value)));
    closed.map(|(month, value)| Ok((month.to_owned(), decode_value(value)?))).collect()
}

/// A statement on its way to the operator's tenant.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ClosedMonth {
    tenant: u32,
    tenant_name: String,
    month: String,
    lines: Vec<Line>,
}

impl ClosedMonth {
    pub(crate) fn load(snapshot: &TenantSnapshot, tenant_name: &str, month: &str) -> Result<ClosedMonth> {
        let lines = load_record(snapshot, &format!("{STATEMENT_RECORD}{month}"))?.unwrap_or_default();
        Ok(ClosedMonth {
            tenant: snapshot.tenant.0,
            tenant_name: tenant_name.to_owned(),
            month: month.to_owned(),
            lines,
        })
    }
}

/// Appends a statement to the operator's tenant, unless it has been appended before.
///
/// # Errors
/// 57P03 unless this node is that tenant's home; 40001; those of the log.
pub(crate) async fn store_copy(engine: &Engine, closed: &ClosedMonth) -> Result<()> {
    let operator = engine.meta().tenants.get(DEFAULT_TENANT).cloned().ok_or_else(no_majority)?;
    let tenure = find_tenure(engine, operator.group).ok_or_else(no_majority)?;
    let (snapshot, name) = (engine.snapshot(operator.id)?, format!("{COPIED_RECORD}{}", closed.tenant));
    if load_record::<String>(&snapshot, &name)?.is_some_and(|last| last >= closed.month) {
        return Ok(());
    }
    let owner = [Value::from(closed.tenant), Value::from(&closed.tenant_name)];
    let rows = list_statement_rows(&closed.month, &closed.lines).into_iter().map(|row| [&owner[..], &row[..]].concat());
    let mut ops = TENANT_STATEMENTS_TABLE.append(&snapshot, rows.collect(), engine.clock().now_us())?;
    ops.push(put_record(&snapshot, &name, &closed.month));
    commit_ops(engine, &tenure, &snapshot, ops).await
}

/// # Errors
/// Those of the log; 40001, as a refusal, if a record has changed since the snapshot.
pub(crate) async fn commit_ops(
    engine: &Engine,
    tenure: &Tenure,
    snapshot: &TenantSnapshot,
    ops: Vec<Op>,
) -> Result<()> {
    let command = Command::new(Some(snapshot.tenant), engine.clock().now_us(), snapshot.index, ops);
    match engine.propose(command.within(Some(tenure))).await? {
        Outcome::Applied(_) => Ok(()),
        Outcome::Conflict | Outcome::Moved | Outcome::Stale => {
            Err(Error::new(SqlState::SERIALIZATION_FAILURE, "the stored usage has changed meanwhile").refusal())
        }
    }
}

pub(crate) fn name_windows(page: Page) -> String {
    page.map_or_else(|| WINDOWS_RECORD.to_owned(), |number| format!("{WINDOWS_RECORD} {number}"))
}

fn build_key(name: &str) -> RecordKey {
    RecordKey { kind: RecordKind::Quota, object: ObjectId(0), name: name.to_owned() }
}

pub(crate) fn find_book_version(snapshot: &TenantSnapshot) -> u64 {
    snapshot.records.get(&build_key(BOOK_RECORD)).map_or(0, |record| record.version)
}

pub(crate) fn load_record<T: DeserializeOwned>(snapshot: &TenantSnapshot, name: &str) -> Result<Option<T>> {
    snapshot.records.get(&build_key(name)).map(|record| decode_value(&record.value)).transpose()
}

pub(crate) fn put_record(snapshot: &TenantSnapshot, name: &str, value: &impl Serialize) -> Op {
    Op::PutRecord(snapshot.records.change(build_key(name), Some(encode_value(value))))
}
