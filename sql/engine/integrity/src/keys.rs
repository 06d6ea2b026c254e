//! Key values in memory, and the pieces of the queries over them.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use datafusion::scalar::ScalarValue;
use futures::TryStreamExt;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_context::transient_relation::TransientRelation;
use sightline_plan::{plan_query, run as run_plan};
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_syntax::parser;
use sightline_syntax::words::ident;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

/// Up to this many keys are also listed in a query's condition, where indexes and the bounds of parts can use them.
const LISTED_MAX: usize = 64;

/// Batches of keys. A query knows their columns as `k.key_0`, `k.key_1` and so on.
#[derive(Clone, Debug, Default)]
pub struct Keys {
    pub batches: Vec<Vec<ArrayRef>>,
    memory: Option<Arc<MemoryReservation>>,
}

/// A condition on the table `t`, with its parameters.
#[derive(Default)]
pub struct Filter {
    pub sql: String,
    pub types: Vec<SqlType>,
    pub values: Vec<ScalarValue>,
}

impl Keys {
    /// Keys whose memory is already counted.
    pub(crate) fn share(batches: Vec<Vec<ArrayRef>>) -> Keys {
        Keys { batches, memory: None }
    }

    /// The result of a query.
    pub(crate) async fn fetch(ctx: &Arc<QueryContext>, sql: &str, filter: Filter) -> Result<Keys> {
        let planned = plan_query(ctx, &parser::query(sql)?, &Vec::from_iter(filter.types.into_iter().map(Some)))?;
        let (mut rows, mut keys) = (run_plan(ctx, planned, filter.values).await?, Keys::default());
        while let Some(batch) = rows.try_next().await? {
            keys.push(ctx, batch.columns().to_vec())?;
        }
        Ok(keys)
    }

    pub fn push(&mut self, ctx: &QueryContext, mut batch: Vec<ArrayRef>) -> Result<()> {
        if batch[0].is_empty() {
            return Ok(());
        }
        let mut bytes = 0;
        for column in &mut batch {
            // Views would keep the strings of all other rows alive.
            if let Some(text) = column.as_string_view_opt() {
                *column = Arc::new(text.gc());
                bytes += column.get_array_memory_size();
            } else {
                bytes += column.to_data().get_slice_memory_size()?;
            }
        }
        let register = || Arc::new(MemoryConsumer::new("keys to check").register(&ctx.memory.loads()));
        self.memory.get_or_insert_with(register).try_grow(bytes).map_err(from_datafusion)?;
        self.batches.push(batch);
        Ok(())
    }

    pub fn count(&self) -> usize {
        self.batches.iter().map(|batch| batch[0].len()).sum()
    }

    /// Makes them a numbered relation with the types of these columns. Returns its name.
    pub fn bind(&self, ctx: &QueryContext, columns: &[ColumnDef]) -> Result<(Arc<QueryContext>, String)> {
        let define = |(n, column): (usize, &ColumnDef)| {
            let ty = column.ty.base().clone();
            let field = Arc::new(ty.field(&format!("key_{n}"), true));
            ColumnDef { ty, ..TransientRelation::column(&field) }
        };
        let columns = columns.iter().enumerate().map(define).collect();
        let def = TableDef { columns, ..TransientRelation::definition("keys") };
        let names = || def.columns.iter().map(|column| &column.name);
        let batches = self.batches.iter().map(|batch| RecordBatch::try_from_iter(names().zip(batch.iter().cloned())));
        let relation = TransientRelation::numbered(&def, batches.collect::<Result<_, _>>()?, None)?;
        let (ctx, name) = ctx.with_given(Arc::new(relation));
        Ok((ctx, ident(&name)))
    }

    /// A condition that every row of `t` with one of the keys meets. `own` has the types of the keys.
    pub fn build_filter(&self, own: &[ColumnDef], columns: &[ColumnDef]) -> Result<Filter> {
        let mut filter = Filter { sql: "true".to_string(), ..Filter::default() };
        if self.count() > LISTED_MAX {
            return Ok(filter);
        }
        for (n, (own, column)) in own.iter().zip(columns).enumerate() {
            let arrays = || self.batches.iter().map(|batch| &batch[n]);
            if !is_bytewise(&own.ty, &column.ty) || arrays().any(|array| array.null_count() > 0) {
                continue;
            }
            let first = filter.values.len() + 1;
            for (array, row) in arrays().flat_map(|array| (0..array.len()).map(move |row| (array, row))) {
                filter.values.push(ScalarValue::try_from_array(array, row).map_err(from_datafusion)?);
                filter.types.push(match own.ty.base() {
                    SqlType::Varchar(_) => SqlType::Text,
                    ty => ty.clone(),
                });
            }
            let list = Vec::from_iter((first..=filter.values.len()).map(|n| format!("${n}")));
            filter.sql += &format!(" AND t.{} IN ({})", ident(&column.name), list.join(", "));
        }
        Ok(filter)
    }
}

/// Whether values of the two types are equal exactly if Arrow finds them equal after its own cast.
pub(crate) fn is_bytewise(a: &SqlType, b: &SqlType) -> bool {
    use SqlType::{BigInt, Date, Integer, SmallInt, Text, Uuid, Varchar};
    matches!(
        (a.base(), b.base()),
        (SmallInt | Integer | BigInt, SmallInt | Integer | BigInt)
            | (Text | Varchar(_), Text | Varchar(_))
            | (Uuid, Uuid)
            | (Date, Date)
    )
}

/// Joins a piece of SQL for each column, which is built from its name in `t` and the name of its key in `k`.
pub(crate) fn join_columns(columns: &[ColumnDef], separator: &str, build: impl Fn(&str, &str) -> String) -> String {
    let pieces = columns.iter().enumerate();
    let pieces = pieces.map(|(n, column)| build(&format!("t.{}", ident(&column.name)), &format!("k.key_{n}")));
    Vec::from_iter(pieces).join(separator)
}

/// The condition that joins `t` and `k`.
pub(crate) fn match_columns(columns: &[ColumnDef], nulls_match: bool) -> String {
    let operator = if nulls_match { "IS NOT DISTINCT FROM" } else { "=" };
    join_columns(columns, " AND ", |column, key| format!("({column} {operator} {key})"))
}

/// The condition that joins a foreign key with the referenced one, which is that of `k` if `removes` and otherwise that of `t`.
pub fn match_reference(own: &[ColumnDef], referenced: &[ColumnDef], removes: bool) -> String {
    let conditions = own.iter().zip(referenced).enumerate().map(|(n, (own, referenced))| {
        // The referenced type decides what is equal, where `=` would choose the other.
        let cast = match (own.ty.base(), referenced.ty.base()) {
            (SqlType::Char(_), SqlType::Text | SqlType::Varchar(_)) => "::text",
            (SqlType::Text, SqlType::Char(_)) => "::varchar",
            (SqlType::Integer | SqlType::BigInt | SqlType::Numeric(_), SqlType::Real) => "::real",
            _ => "",
        };
        match removes {
            true => format!("t.{}{cast} = k.key_{n}", ident(&own.name)),
            false => format!("t.{} = k.key_{n}{cast}", ident(&referenced.name)),
        }
    });
    Vec::from_iter(conditions).join(" AND ")
}
