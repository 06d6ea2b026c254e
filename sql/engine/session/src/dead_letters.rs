//! Tables of dead letters: input that could not be stored, with the reason. They have the columns of those that pushed data
//! goes to, and three more. A letter that is stored already adds no row.

use std::collections::HashSet;
use std::sync::Arc;

use arrow::array::{ArrayRef, BinaryViewArray, RecordBatch, StringViewArray, TimestampMicrosecondArray};
use arrow::compute::cast;
use arrow::datatypes::Schema;
use sightline_context::authorize::{Action, authorize};
use sightline_context::digest::digest;
use sightline_macros::boxed;
use sightline_storage::catalog::{IndexDef, TableDef};
use sightline_syntax::parser;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::ObjectName;

use crate::session::Session;
use crate::statement::insert::batch::{BatchWriter, OnConflict};
use crate::statement::names;

const DEFINITION: &str = "(received_at timestamptz, protocol text, line_number bigint, line text, code text, reason text, \
                          digest text PRIMARY KEY, source text, \"position\" text, raw bytea) \
                          PARTITION BY (day(received_at)) WITH (retention = '30 days')";
/// The columns of a batch.
const COLUMNS: [(&str, SqlType); 9] = [
    ("digest", SqlType::Text),
    ("received_at", SqlType::TimestampTz),
    ("protocol", SqlType::Text),
    ("line", SqlType::Text),
    ("code", SqlType::Text),
    ("reason", SqlType::Text),
    ("source", SqlType::Text),
    ("position", SqlType::Text),
    ("raw", SqlType::Bytea),
];
/// The columns from this one on are missing in a table of pushed data.
const FIRST_ADDED: usize = 6;
/// Texts are cut to this size; `raw` is complete.
const TEXT_BYTES_MAX: usize = 16 << 10;

#[derive(Debug)]
pub struct DeadLetter {
    /// Where the input is in its source, for people.
    pub position: String,
    pub raw: Vec<u8>,
    pub error: Error,
}

/// The object that rejected the input.
#[derive(Clone, Copy, Debug)]
pub struct Sender<'a> {
    /// The kind of object.
    pub protocol: &'a str,
    pub name: &'a str,
    pub oid: u32,
}

/// Returns a table that the session may store dead letters in, and creates it if it is missing.
///
/// # Errors
/// 42804 for a table with other columns, 42501; those of CREATE TABLE.
#[boxed]
pub async fn prepare_table(session: &mut Session, name: &ObjectName) -> Result<Arc<TableDef>> {
    let is_added = |table: &TableDef| COLUMNS[FIRST_ADDED..].iter().any(|(name, _)| table.column(name).is_some());
    let found = names::table(&*session.write_context()?, name);
    let change = match found {
        Err(error) if error.code() == SqlState::UNDEFINED_TABLE => Some(format!("CREATE TABLE {name} {DEFINITION}")),
        Err(error) => return Err(error),
        Ok(table) if find_key(&table).is_ok() && !is_added(&table) => {
            let added = COLUMNS[FIRST_ADDED..].iter().map(|(name, ty)| format!("ADD COLUMN \"{name}\" {ty}"));
            Some(format!("ALTER TABLE {name} {}", added.collect::<Vec<_>>().join(", ")))
        }
        Ok(_) => None,
    };
    if let Some(change) = change {
        let statement = parser::parse(&change)?.pop().and_then(Arc::into_inner);
        let statement = statement.ok_or_else(|| Error::internal("a table of dead letters cannot be defined"))?;
        session.run_nested(statement).await?;
    }
    let ctx = session.write_context()?;
    let table = names::table(&ctx, name)?;
    authorize(&ctx.identity, Action::Insert(&table))?;
    find_targets(&table)?;
    find_key(&table)?;
    Ok(table)
}

/// Adds letters to the session's transaction, and returns how many are new.
///
/// # Errors
/// 42P01 if the table is gone, 42804 if its columns have changed; those of an INSERT.
#[boxed]
pub async fn store(session: &mut Session, table: TableId, sender: &Sender<'_>, letters: &[DeadLetter]) -> Result<u64> {
    if letters.is_empty() {
        return Ok(0);
    }
    let ctx = session.context()?;
    let missing = || Error::new(SqlState::UNDEFINED_TABLE, "the table of dead letters does not exist");
    let table = ctx.snapshot.catalog.table(table).ok_or_else(missing)?;
    let mut writer = BatchWriter::new(&ctx, table, find_key(table)?, find_targets(table)?)?;
    let rows = writer.shape(build_batch(sender, letters, ctx.now_us)?)?;
    let suspects = (0..).take(rows.num_rows()).collect();
    writer.finish(session, rows, suspects, OnConflict::Skip).await
}

/// Returns one row for each distinct letter.
///
/// # Errors
/// XX000.
pub fn build_batch(sender: &Sender<'_>, letters: &[DeadLetter], now_us: i64) -> Result<RecordBatch> {
    let (mut known, mut digests, mut distinct) = (HashSet::new(), Vec::new(), Vec::new());
    for letter in letters {
        let id = digest(format!("{} {} {}", sender.oid, digest(&letter.raw), letter.position).as_bytes());
        if known.insert(id.clone()) {
            digests.push(id);
            distinct.push(letter);
        }
    }
    let build_texts = |read: &dyn Fn(&DeadLetter) -> String| -> ArrayRef {
        Arc::new(StringViewArray::from_iter_values(distinct.iter().map(|letter| read(letter))))
    };
    let times = TimestampMicrosecondArray::from_value(now_us, distinct.len());
    let columns: Vec<ArrayRef> = vec![
        Arc::new(StringViewArray::from_iter_values(digests)),
        Arc::new(times.with_data_type(SqlType::TimestampTz.arrow())),
        build_texts(&|_| sender.protocol.to_string()),
        build_texts(&|letter| show_bytes(&letter.raw)),
        build_texts(&|letter| letter.error.code().to_string()),
        build_texts(&|letter| show_bytes(letter.error.message().as_bytes())),
        build_texts(&|_| sender.name.to_string()),
        build_texts(&|letter| show_bytes(letter.position.as_bytes())),
        cast(&BinaryViewArray::from_iter_values(distinct.iter().map(|letter| &letter.raw)), &SqlType::Bytea.arrow())?,
    ];
    let fields = COLUMNS.iter().map(|(name, ty)| ty.field(name, true)).collect::<Vec<_>>();
    Ok(RecordBatch::try_new(Arc::new(Schema::new(fields)), columns)?)
}

/// Returns the positions of a batch's columns in a table.
///
/// # Errors
/// 42804 if one is missing.
pub fn find_targets(table: &TableDef) -> Result<Vec<usize>> {
    let find = |(name, ty): &(&str, SqlType)| table.columns.iter().position(|c| c.name == *name && c.ty == *ty);
    COLUMNS.iter().map(find).collect::<Option<_>>().ok_or_else(|| refuse_table(table))
}

fn find_key(table: &TableDef) -> Result<&IndexDef> {
    let wanted = table.column("digest").map(|column| vec![column.id]);
    let key = table.primary_key().filter(|key| wanted.is_some() && key.key_columns() == wanted);
    key.ok_or_else(|| refuse_table(table))
}

fn refuse_table(table: &TableDef) -> Error {
    Error::new(SqlState::DATATYPE_MISMATCH, format!("table \"{}\" cannot store dead letters", table.name))
        .hint("Name a table that does not exist. It is created with the right columns.")
}

/// A text cannot hold a zero byte, which may be why the input was rejected.
fn show_bytes(bytes: &[u8]) -> String {
    String::from_utf8_lossy(&bytes[..bytes.len().min(TEXT_BYTES_MAX)]).replace('\0', "\u{fffd}")
}
