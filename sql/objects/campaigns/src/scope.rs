//! The queries that evaluate a campaign's expressions for many enrolments at once.

use std::sync::Arc;

use sightline_context::catalog::qualified::replaced;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::TenantCatalog;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::tokenizer::{Span, Token, Tokenizer};

use crate::campaign::{Campaign, qualify_table};
use crate::query::{Row, provide_rows, read_rows, write_object};
use crate::rows::Enrolment;

// These names have a space, so that they hide no column that an expression means.
pub(crate) const ROW_ID: &str = r#""campaign enrolment"."campaign id""#;
pub(crate) const KEY: &str = r#""campaign enrolment"."campaign key""#;
const ENROLLED_AT: &str = r#""campaign enrolment"."campaign time""#;
/// NULL unless the entity is a member of the segment.
pub(crate) const TRAITS: &str = r#""campaign segment"."campaign traits""#;

/// Replaces the calls of `entity_id()` and `enrolled_at()` in SQL.
pub(crate) fn replace_calls(sql: &str, entity_id: &str, enrolled_at: &str) -> Result<String> {
    let tokens = Tokenizer::new(&PostgreSqlDialect {}, sql).tokenize_with_location();
    let mut tokens = tokens.map_err(|e| Error::new(SqlState::SYNTAX_ERROR, e.message))?;
    tokens.retain(|token| !matches!(token.token, Token::Whitespace(_)));
    let mut edits = Vec::new();
    for (n, call) in tokens.windows(3).enumerate() {
        let (Token::Word(word), Token::LParen, Token::RParen) = (&call[0].token, &call[1].token, &call[2].token) else {
            continue;
        };
        let value = match word.value.to_ascii_lowercase().as_str() {
            _ if n > 0 && tokens[n - 1].token == Token::Period => continue,
            "entity_id" => entity_id,
            "enrolled_at" => enrolled_at,
            _ => continue,
        };
        edits.push((Span::new(call[0].span.start, call[2].span.end), format!("({value})")));
    }
    Ok(replaced(sql, edits))
}

/// A user's expression as a column of [`write_query`].
pub(crate) fn write_expression(text: &str) -> Result<String> {
    Ok(format!("({}\n)", replace_calls(text, KEY, ENROLLED_AT)?))
}

/// A column of [`write_query`], as SQL.
#[derive(Clone, Debug)]
pub(crate) enum Output {
    Value(String),
    /// A condition that may have a subquery. Its column is never NULL. The ids of the source must be unique.
    Lookup(String),
}

/// As [`write_expression`], for a condition, which is never NULL.
pub(crate) fn write_condition(text: &str) -> Result<Output> {
    let condition = write_expression(text)?;
    // A subquery, or a function that expands to one, needs parentheses.
    Ok(match text.contains('(') {
        true => Output::Lookup(condition),
        false => Output::Value(format!("CASE WHEN {condition} THEN true ELSE false END")),
    })
}

/// A WHERE clause for [`write_query`]. The OR is never true: it prevents the condition from being pushed down to other
/// entities, whose values could make it fail.
pub(crate) fn write_where(condition: &str) -> String {
    format!("WHERE {condition} OR {ROW_ID} < 0")
}

pub(crate) fn write_column(campaign: &Campaign, column: &str) -> String {
    format!("{}.{}", ident(&campaign.entity.table.name), ident(column))
}

/// The query of `outputs` for the rows of `source`, which has an id, a key as text and the time of the enrolment.
/// It has no row for an entity that does not exist.
pub(crate) fn write_query(catalog: &TenantCatalog, campaign: &Campaign, source: &str, outputs: &[Output]) -> String {
    let (entity, segment) = (&campaign.entity, &campaign.segment);
    let visible = segment.table.columns[1..].iter().filter(|column| entity.table.column(&column.name).is_none());
    let visible = visible.map(|column| format!(", {}", ident(&column.name))).collect::<String>();
    let traits = write_object(segment.list_traits().map(|name| (name, ident(name))));
    let from = format!(
        "FROM (SELECT id AS \"campaign id\", key::{key_type} AS \"campaign key\", at AS \"campaign time\" \
         FROM ({source}) AS source (id, key, at)) AS \"campaign enrolment\" \
         JOIN {table} ON {key} = {KEY} \
         LEFT JOIN (SELECT {member} AS \"campaign member\", {traits} AS \"campaign traits\"{visible} FROM {members}) \
         AS \"campaign segment\" ON \"campaign segment\".\"campaign member\" = {KEY}",
        key_type = entity.key_type,
        table = qualify_table(catalog, &entity.table),
        key = write_column(campaign, &entity.key),
        member = segment.quote_key(),
        members = segment.name,
    );
    let outputs = outputs.iter().enumerate().map(|(n, output)| match output {
        Output::Value(sql) => format!("{sql} AS \"output {n}\""),
        // EXISTS is a join in WHERE, but runs once for each row in a select list.
        Output::Lookup(sql) => {
            format!("{ROW_ID} IN (SELECT {ROW_ID} {from} {}) AS \"output {n}\"", write_where(sql))
        }
    });
    format!("SELECT {} {from}", outputs.collect::<Vec<_>>().join(", "))
}

/// The values of some expressions for one enrolment.
#[derive(Debug)]
pub(crate) enum Evaluated {
    Values(Row),
    /// The entity does not exist.
    Missing,
    Failed(Error),
}

/// Whether an error is caused by the values of a row, so that other entities need not wait for it to be fixed.
pub(crate) fn is_data_error(error: &Error) -> bool {
    ["21", "22", "23", "44", "P0"].contains(&&error.code().as_str()[..2])
}

/// Evaluates the expressions for each enrolment. A query that fails on a row is split until the row is found.
pub(crate) async fn evaluate(
    ctx: &Arc<QueryContext>,
    campaign: &Campaign,
    enrolments: &[&Enrolment],
    outputs: &[Output],
) -> Result<Vec<Evaluated>> {
    const COLUMNS: [(&str, SqlType); 3] =
        [("id", SqlType::BigInt), ("key", SqlType::Text), ("at", SqlType::TimestampTz)];
    let outputs = [outputs, &[Output::Value(ROW_ID.to_string())]].concat();
    let mut results = enrolments.iter().map(|_| Evaluated::Missing).collect::<Vec<_>>();
    let mut ranges = Vec::from_iter((!enrolments.is_empty()).then_some(0..enrolments.len()));
    while let Some(range) = ranges.pop() {
        let rows = range
            .clone()
            .map(|n| vec![(n as i64).into(), (&enrolments[n].key).into(), enrolments[n].enrolled_at.into()]);
        let (ctx, name) = provide_rows(ctx, &COLUMNS, rows.collect())?;
        let sql = write_query(&ctx.snapshot.catalog, campaign, &format!("SELECT * FROM {name}"), &outputs);
        match read_rows(&ctx, &sql).await {
            Ok(rows) => {
                for mut row in rows {
                    let id = row.pop().and_then(|id| id.int()).ok_or_else(|| Error::internal("a row has no id"))?;
                    results[id as usize] = Evaluated::Values(row);
                }
            }
            Err(error) if !is_data_error(&error) => return Err(error),
            Err(error) if range.len() == 1 => results[range.start] = Evaluated::Failed(error),
            Err(_) => {
                let middle = range.start + range.len() / 2;
                ranges.extend([range.start..middle, middle..range.end]);
            }
        }
    }
    Ok(results)
}
