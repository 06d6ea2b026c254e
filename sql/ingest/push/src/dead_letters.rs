//! Stores rejected lines in a table of their schema. A line that is sent again adds no row.

use std::sync::Arc;

use arrow::array::{Int64Array, StringViewArray, TimestampMicrosecondArray};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use hashbrown::HashSet;
use ring::digest::{SHA256, digest};
use sightline_context::authorize::{Action, authorize};
use sightline_context::query::QueryContext;
use sightline_session::statement::names;
use sightline_syntax::parser::object::object_name;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use crate::batch::{Batch, Column, Origin, Reject};
use crate::layout::DEAD_LETTERS;
use crate::schema::find_table;
use crate::write::Write;

pub(crate) const TABLE: &str = "_dead_letters";

/// Returns false if the role may not store them, or the table does not accept them.
pub(crate) async fn store_rejects(write: &mut Write<'_>, protocol: &str, rejects: &[Reject]) -> Result<bool> {
    let ctx = write.session.write_context()?;
    let batch = build_batch(protocol, rejects, ctx.now_us);
    if !may_store(&ctx, write.schema, &batch) {
        return Ok(false);
    }
    write.write_batch(batch).await?;
    Ok(write.rejects.0.is_empty())
}

fn may_store(ctx: &QueryContext, schema: &str, batch: &Batch) -> bool {
    let may = |action: Action| authorize(&ctx.identity, action).is_ok();
    match find_table(ctx, &object_name(&[schema.to_string(), TABLE.to_string()])) {
        Ok(Some(table)) => may(Action::Insert(&table)) && batch.columns.iter().all(|c| table.column(&c.name).is_some()),
        Ok(None) => names::schema(ctx, schema).is_ok_and(|schema| may(Action::CreateIn(&schema))),
        Err(_) => false,
    }
}

fn build_batch(protocol: &str, rejects: &[Reject], now_us: i64) -> Batch {
    let (mut known, mut digests, mut distinct) = (HashSet::new(), Vec::new(), Vec::new());
    for reject in rejects.iter().filter(|reject| known.insert(&reject.text)) {
        digests.push(BASE64_URL_SAFE_NO_PAD.encode(digest(&SHA256, reject.text.as_bytes())));
        distinct.push(reject);
    }
    let texts = |name, read: fn(&Reject) -> &str| {
        Column::new(name, SqlType::Text, StringViewArray::from_iter_values(distinct.iter().map(|reject| read(reject))))
    };
    let times =
        TimestampMicrosecondArray::from_value(now_us, distinct.len()).with_data_type(SqlType::TimestampTz.arrow());
    let numbers = Int64Array::from_iter_values(distinct.iter().map(|reject| i64::from(reject.number)));
    let columns = vec![
        Column::new("digest", SqlType::Text, StringViewArray::from_iter_values(digests)),
        Column::new("received_at", SqlType::TimestampTz, times),
        Column::new("protocol", SqlType::Text, StringViewArray::from(vec![protocol; distinct.len()])),
        Column::new("line_number", SqlType::BigInt, numbers),
        texts("line", |reject| &reject.text),
        texts("code", |reject| reject.code.as_str()),
        texts("reason", |reject| &reject.reason),
    ];
    let origins = Arc::new(vec![Origin::default(); distinct.len()]);
    Batch { table: TABLE.to_string(), layout: &DEAD_LETTERS, columns, origins }
}
