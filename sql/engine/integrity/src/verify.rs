//! The lookups and queries of checks. They see all rows, whatever the session's policies and masks are.

use std::collections::HashMap;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, UInt64Array};
use arrow::compute::{cast, take};
use arrow::datatypes::Int64Type;
use sightline_context::query::QueryContext;
use sightline_context::resolve::{plain_name, written_name};
use sightline_context::transient_relation::TransientRelation;
use sightline_macros::boxed;
use sightline_storage::catalog::TableDef;
use sightline_storage::command::Op;
use sightline_storage::keys::{Found, KeySearch};
use sightline_storage::snapshot::TableSnapshot;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};

use crate::changes::{locate_columns, pick};
use crate::constraint::{Constraint, Constraints, Reference};
use crate::keys::{Filter, Keys, is_bytewise, join_columns, match_columns, match_reference};
use crate::ledger::{Cause, Check};
use crate::violation::report_violation;

/// For more keys than this, one query is faster than their lookups.
const LOOKUPS_MAX: usize = 4096;

/// The context of a check's queries, which are not audited and call no function of a user.
fn enter_check(ctx: &QueryContext, table: &Arc<TableDef>, written: &[Op]) -> Result<Arc<QueryContext>> {
    let written = Arc::new(TableSnapshot::of_written(table.clone(), written)?);
    Ok(Arc::new(ctx.with_snapshot(ctx.snapshot.clone(), Some(written))))
}

/// The keys of the rows that an operation adds.
pub(crate) async fn read_new_keys(ctx: &QueryContext, constraint: &Constraint, op: Op) -> Result<Keys> {
    let report_change =
        || Error::new(SqlState::SERIALIZATION_FAILURE, "could not serialize access due to concurrent update");
    let root = &ctx.snapshot.tables.get(&constraint.root).ok_or_else(report_change)?.def;
    match &op {
        Op::Append { rows, version, .. } if *version == root.version => {
            Ok(Keys::share(vec![pick(rows.columns(), &locate_columns(root, &constraint.columns))]))
        }
        Op::AddParts { version, .. } if *version == root.version => {
            let columns = join_columns(&constraint.columns, ", ", |column, _| column.to_string());
            let sql = format!("SELECT DISTINCT {columns} FROM {} AS t", ident(&written_name(root.id)));
            Keys::fetch(&enter_check(ctx, root, &[op])?, &sql, Filter::default()).await
        }
        _ => Err(report_change()),
    }
}

/// # Errors
/// 23503, 23505.
#[boxed]
pub async fn verify_checks(ctx: &QueryContext, checks: &[Check]) -> Result<()> {
    for check in merge_checks(ctx, checks) {
        let constraint = &check.constraint;
        if ctx.snapshot.tables.get(&constraint.root).is_none_or(|rows| rows.rows() == 0) {
            continue;
        }
        match &constraint.reference {
            None => refuse_duplicates(ctx, &check).await?,
            Some(reference) if check.cause == Cause::Validation => refuse_orphans(ctx, &check, reference).await?,
            Some(reference) => {
                let keys = take_keys(ctx, &check.keys, &find_missing(ctx, &check, reference).await?)?;
                refuse_references(ctx, &Check::new(constraint.clone(), check.cause, keys)).await?;
            }
        }
    }
    Ok(())
}

/// One check for each constraint and cause, by the definitions in the context's snapshot.
fn merge_checks(ctx: &QueryContext, checks: &[Check]) -> Vec<Check> {
    let (constraints, mut merged, mut places) = (Constraints::load(&ctx.snapshot), Vec::new(), HashMap::new());
    for old in checks {
        let Some(constraint) = constraints.find(&old.constraint) else { continue };
        let mut new = Check::new(constraint.clone(), old.cause, Keys::default());
        if old.list_columns().iter().zip(new.list_columns()).any(|(old, new)| old.ty != new.ty) {
            new.cause = Cause::Validation;
        }
        let at = *places.entry((Arc::as_ptr(constraint), new.cause)).or_insert_with(|| {
            merged.push(new);
            merged.len() - 1
        });
        merged[at].keys.batches.extend(old.keys.batches.iter().cloned());
    }
    merged
}

/// The keys with these ascending numbers.
fn take_keys(ctx: &QueryContext, keys: &Keys, mut numbers: &[u64]) -> Result<Keys> {
    let (mut taken, mut start) = (Keys::default(), 0);
    for batch in &keys.batches {
        let end = start + batch[0].len() as u64;
        let (own, later) = numbers.split_at(numbers.partition_point(|n| *n < end));
        if !own.is_empty() {
            let rows = UInt64Array::from_iter_values(own.iter().map(|n| n - start));
            taken.push(ctx, batch.iter().map(|column| take(column, &rows, None)).collect::<Result<_, _>>()?)?;
        }
        (numbers, start) = (later, end);
    }
    Ok(taken)
}

/// Whether a key with some NULLs is a violation.
fn needs_full_match(check: &Check) -> bool {
    let is_full = |reference: &Reference| reference.key.match_full && reference.columns.len() > 1;
    !check.is_removal() && check.constraint.reference.as_ref().is_some_and(is_full)
}

/// The condition that a key of `k` needs a referenced row and has none.
fn build_missing(check: &Check, reference: &Reference) -> String {
    let separator = if needs_full_match(check) { " OR " } else { " AND " };
    let is_set = join_columns(&reference.columns, separator, |_, key| format!("({key} IS DISTINCT FROM NULL)"));
    let (table, same) =
        (ident(&plain_name(reference.table.id)), match_reference(check.list_columns(), &reference.columns, false));
    format!("({is_set}) AND NOT EXISTS (SELECT 1 FROM {table} AS t WHERE {same})")
}

/// The ascending numbers of the keys that the referenced table lacks.
async fn find_missing(ctx: &QueryContext, check: &Check, reference: &Reference) -> Result<Vec<u64>> {
    if let Some(missing) = look_up_keys(ctx, check, reference).await? {
        return Ok(missing);
    }
    let (ctx, keys) = check.keys.bind(&*enter_check(ctx, &reference.table, &[])?, check.list_columns())?;
    let (number, missing) = (ident(TransientRelation::NUMBER), build_missing(check, reference));
    let sql = format!("SELECT k.{number} FROM {keys} AS k WHERE {missing} ORDER BY 1");
    let found = Keys::fetch(&ctx, &sql, Filter::default()).await?;
    let numbers = found.batches.iter().flat_map(|batch| batch[0].as_primitive::<Int64Type>().values());
    Ok(numbers.map(|n| n.cast_unsigned()).collect())
}

/// As [`find_missing`] without a query, for a few keys of common types.
async fn look_up_keys(ctx: &QueryContext, check: &Check, reference: &Reference) -> Result<Option<Vec<u64>>> {
    let is_simple = check.list_columns().iter().zip(&reference.columns).all(|(a, b)| is_bytewise(&a.ty, &b.ty));
    let search = KeySearch::new(ctx.identity.tenant, &reference.table, &check.constraint.index);
    let search = search.filter(|_| is_simple && check.keys.count() <= LOOKUPS_MAX);
    let Some((search, rows)) = search.zip(ctx.snapshot.tables.get(&reference.table.id)) else { return Ok(None) };
    let (mut missing, mut numbers) = (Vec::new(), 0..);
    for batch in &check.keys.batches {
        // An integer that does not fit becomes NULL.
        let typed = batch.iter().zip(&reference.columns).map(|(values, column)| cast(values, &column.ty.arrow()));
        let typed = check.constraint.order_by_index(&typed.collect::<Result<Vec<_>, _>>()?);
        for (row, number) in (0..batch[0].len()).zip(&mut numbers) {
            let count_nulls = |key: &[ArrayRef]| key.iter().filter(|values| values.is_null(row)).count();
            let is_missing = match (count_nulls(batch), count_nulls(&typed)) {
                (0, 0) => {
                    let key = Vec::from_iter(typed.iter().map(|values| values.slice(row, 1)));
                    match ctx.database.engine.row_by_key(rows, &search, &key, &[]).await? {
                        Found::Unknown => return Ok(None),
                        found => matches!(found, Found::Nothing),
                    }
                }
                (0, _) => true,
                (nulls, _) => nulls < batch.len() && needs_full_match(check),
            };
            missing.extend(is_missing.then_some(number));
            tokio::task::coop::consume_budget().await;
        }
    }
    Ok(Some(missing))
}

/// Fails if a row of the constraint's table has one of the keys.
#[boxed]
pub async fn refuse_references(ctx: &QueryContext, check: &Check) -> Result<()> {
    if check.keys.count() == 0 {
        return Ok(());
    }
    let Constraint { table, columns, .. } = &*check.constraint;
    let (ctx, keys) = check.keys.bind(&*enter_check(ctx, table, &[])?, check.list_columns())?;
    let filter = check.keys.build_filter(check.list_columns(), columns)?;
    let sql = format!(
        "SELECT {} FROM {keys} AS k WHERE EXISTS (SELECT 1 FROM {} AS t WHERE {} AND {}) ORDER BY k.{} LIMIT 1",
        join_columns(columns, ", ", |_, key| format!("{key}::text")),
        ident(&plain_name(table.id)),
        match check.is_removal() {
            true => match_reference(columns, check.list_columns(), true),
            false => match_columns(columns, needs_full_match(check)),
        },
        filter.sql,
        ident(TransientRelation::NUMBER),
    );
    refuse_result(&ctx, check, &sql, filter).await
}

async fn refuse_orphans(ctx: &QueryContext, check: &Check, reference: &Reference) -> Result<()> {
    let Constraint { table, columns, .. } = &*check.constraint;
    let sql = format!(
        "SELECT {} FROM (SELECT {} FROM {} AS t) AS k WHERE {} LIMIT 1",
        join_columns(columns, ", ", |_, key| format!("{key}::text")),
        join_columns(columns, ", ", |column, key| format!("{column} AS {}", key.trim_start_matches("k."))),
        ident(&plain_name(table.id)),
        build_missing(check, reference),
    );
    refuse_result(&enter_check(ctx, table, &[])?, check, &sql, Filter::default()).await
}

async fn refuse_duplicates(ctx: &QueryContext, check: &Check) -> Result<()> {
    let Constraint { table, columns, index, .. } = &*check.constraint;
    let (mut ctx, mut source) = (enter_check(ctx, table, &[])?, format!("{} AS t", ident(&plain_name(table.id))));
    let mut filter = Filter { sql: "true".to_string(), ..Filter::default() };
    if check.cause == Cause::Added {
        let (bound, keys) = check.keys.bind(&ctx, columns)?;
        let list = join_columns(columns, ", ", |_, key| key.to_string());
        let same = match_columns(columns, index.nulls_not_distinct);
        source += &format!(" JOIN (SELECT DISTINCT {list} FROM {keys} AS k) AS k ON {same}");
        (ctx, filter) = (bound, check.keys.build_filter(columns, columns)?);
    } else if !index.nulls_not_distinct {
        filter.sql = join_columns(columns, " AND ", |column, _| format!("({column} IS DISTINCT FROM NULL)"));
    }
    let sql = format!(
        "SELECT {} FROM {source} WHERE {} GROUP BY {} HAVING count(*) > 1 LIMIT 1",
        join_columns(columns, ", ", |column, _| format!("{column}::text")),
        filter.sql,
        join_columns(columns, ", ", |column, _| column.to_string()),
    );
    refuse_result(&ctx, check, &sql, filter).await
}

/// Runs a query for the text of a key that violates the constraint.
async fn refuse_result(ctx: &Arc<QueryContext>, check: &Check, sql: &str, filter: Filter) -> Result<()> {
    match Keys::fetch(ctx, sql, filter).await?.batches.first() {
        Some(key) => Err(report_violation(ctx, check, Some(key))?),
        None => Ok(()),
    }
}

/// The positions of proposed rows that refer to a missing row of another table, with the reasons. Only the first violated key counts.
#[boxed]
pub async fn find_orphans(
    ctx: &QueryContext,
    table: &TableDef,
    rows: &RecordBatch,
    limit: usize,
) -> Result<Vec<(usize, Error)>> {
    let constraints = Constraints::load(&ctx.snapshot);
    for constraint in constraints.list_own(table.id).iter().filter(|constraint| constraint.table.id == table.id) {
        let Some(reference) = constraint.reference.as_ref().filter(|to| to.table.id != table.id) else { continue };
        let keys = Keys::share(vec![pick(rows.columns(), &locate_columns(table, &constraint.columns))]);
        let check = Check::new(constraint.clone(), Cause::Added, keys);
        let missing = find_missing(ctx, &check, reference).await?;
        if !missing.is_empty() {
            let error = report_violation(ctx, &check, None)?;
            return Ok(missing.into_iter().take(limit).map(|row| (row as usize, error.again())).collect());
        }
    }
    Ok(Vec::new())
}
