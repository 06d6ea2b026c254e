//! Compares a subscription's result with what its client has, and writes the message. Only hashes are retained between runs.

use std::collections::HashMap;

use base64::prelude::{BASE64_STANDARD, Engine};
use futures::TryStreamExt;
use ring::digest::{SHA256, digest};
use serde_json::json;
use sightline_server_http::encode::{JsonOptions, RowWriter, describe_columns, rename_duplicates};
use sightline_sql::answer::{Column, RowStream};
use sightline_sql::chart::{Format, Picture};
use sightline_sql::codec::Style;
use sightline_sql::live::RetainedMemory;
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};

use crate::protocol::{Id, convert_text};

const ROWS_MAX: usize = 10_000;
const RESULT_BYTES_MAX: usize = 8 << 20;
/// What a row of [`Delivered::Keyed`] takes beside its key, with the spare room of the map.
const ENTRY_BYTES: usize = 2 * size_of::<(Vec<u8>, Hash)>();

type Hash = [u8; 32];

pub(crate) struct RowOptions {
    /// The columns that identify a row; none for whole results.
    pub key: Vec<String>,
    pub json: JsonOptions,
}

/// What a client has received.
pub(crate) enum Delivered {
    Whole(Hash),
    /// The rows are by their keys, as JSON objects.
    Keyed {
        columns: Hash,
        rows: HashMap<Vec<u8>, Hash>,
        _memory: RetainedMemory,
    },
}

/// A message, and what the client has once it is sent.
pub(crate) struct Update {
    pub text: String,
    pub memory: RetainedMemory,
    pub delivered: Delivered,
}

fn hash(bytes: &[u8]) -> Hash {
    digest(&SHA256, bytes).as_ref().try_into().expect("SHA-256 has 32 bytes")
}

fn is_delivered(delivered: Option<&Delivered>, whole: &Hash) -> bool {
    matches!(delivered, Some(Delivered::Whole(before)) if before == whole)
}

fn check_size(rows: usize, bytes: usize) -> Result<()> {
    let limit = match (rows > ROWS_MAX, bytes > RESULT_BYTES_MAX) {
        (true, _) => format!("{ROWS_MAX} rows"),
        (_, true) => format!("{RESULT_BYTES_MAX} bytes"),
        _ => return Ok(()),
    };
    Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, format!("the result of a subscription may have at most {limit}"))
        .hint("Aggregate the rows, or add a LIMIT."))
}

pub(crate) fn compare_picture(
    session: &Session,
    id: &Id,
    format: Format,
    picture: &Picture,
    delivered: Option<&Delivered>,
) -> Result<Option<Update>> {
    let bytes = picture.bytes.as_deref().unwrap_or_default();
    check_size(0, bytes.len())?;
    let whole = hash(bytes);
    if is_delivered(delivered, &whole) {
        return Ok(None);
    }
    let Picture { etag, alt_text, .. } = picture;
    let mut message =
        json!({ "type": "picture", "id": id, "content_type": format.mime(), "etag": etag, "alt_text": alt_text });
    match format {
        Format::Png | Format::Pdf => message["base64"] = BASE64_STANDARD.encode(bytes).into(),
        _ => message["text"] = String::from_utf8_lossy(bytes).into(),
    }
    let (text, memory) = (message.to_string(), session.retain_memory());
    memory.resize(text.len())?;
    Ok(Some(Update { text, memory, delivered: Delivered::Whole(whole) }))
}

/// Reads a result. Returns the number of its rows, and the message unless the client has them already.
///
/// # Errors
/// 54000 beyond the limits; 42703 for an unknown column in the key; 21000 for a key that is not unique; those of the rows.
pub(crate) async fn compare_rows(
    id: &Id,
    (columns, mut rows): (&[Column], RowStream),
    options: &RowOptions,
    style: &Style,
    [memory, key_memory]: [RetainedMemory; 2],
    delivered: Option<&Delivered>,
) -> Result<(usize, Option<Update>)> {
    let (positions, key_columns) = find_key(columns, &options.key)?;
    let writer = RowWriter::new(columns, options.json, style);
    let key_writer = RowWriter::new(&key_columns, options.json, style);
    let (id, described) = (id.to_json(), describe_columns(columns).to_string());
    let before = match delivered {
        Some(Delivered::Keyed { columns, rows, .. }) if *columns == hash(described.as_bytes()) => Some(rows),
        _ => None,
    };
    let mut out = Vec::from(match before {
        Some(_) => format!(r#"{{"type":"changes","id":{id},"upserts":["#),
        None => format!(r#"{{"type":"result","id":{id},"columns":{described},"data":["#),
    });
    let (mut keyed, mut count, mut bytes, mut key_bytes, mut changes) = (HashMap::new(), 0, 0, 0, 0);
    while let Some(batch) = rows.try_next().await? {
        count += batch.num_rows();
        let (cells, key_cells) = (writer.cells(&batch)?, key_writer.cells(&batch.project(&positions)?)?);
        for row in 0..batch.num_rows() {
            let start = out.len();
            writer.write_row(&cells, row, &mut out);
            bytes += out.len() - start;
            check_size(count, bytes)?;
            if !positions.is_empty() {
                let (mut key, row_hash) = (Vec::new(), hash(&out[start..]));
                key_writer.write_row(&key_cells, row, &mut key);
                let is_unchanged = before.is_some_and(|before| before.get(&key) == Some(&row_hash));
                key_bytes += key.capacity() + ENTRY_BYTES;
                if keyed.insert(key, row_hash).is_some() {
                    let message = "several rows of the subscription have the same key";
                    return Err(Error::new(SqlState::CARDINALITY_VIOLATION, message));
                }
                if is_unchanged {
                    out.truncate(start);
                    continue;
                }
            }
            out.push(b',');
            changes += 1;
        }
        memory.resize(out.capacity()).and_then(|()| key_memory.resize(key_bytes))?;
        tokio::task::yield_now().await;
    }
    close_array(&mut out);
    if let Some(before) = before {
        out.extend_from_slice(br#","deletes":["#);
        for key in before.keys().filter(|key| !keyed.contains_key(*key)) {
            out.extend_from_slice(key);
            out.push(b',');
            changes += 1;
        }
        close_array(&mut out);
    }
    out.push(b'}');
    memory.resize(out.capacity())?;
    let (is_same, delivered) = if positions.is_empty() {
        let whole = hash(&out);
        (is_delivered(delivered, &whole), Delivered::Whole(whole))
    } else {
        let columns = hash(described.as_bytes());
        (before.is_some() && changes == 0, Delivered::Keyed { columns, rows: keyed, _memory: key_memory })
    };
    Ok((count, if is_same { None } else { Some(Update { text: convert_text(out)?, memory, delivered }) }))
}

fn close_array(out: &mut Vec<u8>) {
    out.pop_if(|last| *last == b',');
    out.push(b']');
}

/// The key's columns in the order of the result, and their positions.
fn find_key(columns: &[Column], key: &[String]) -> Result<(Vec<usize>, Vec<Column>)> {
    let columns = rename_duplicates(columns);
    if let Some(name) = key.iter().find(|name| columns.iter().all(|column| column.name != **name)) {
        return Err(Error::new(
            SqlState::UNDEFINED_COLUMN,
            format!("column \"{name}\" of the key is not in the result"),
        ));
    }
    Ok(columns.into_iter().enumerate().filter(|(_, column)| key.contains(&column.name)).unzip())
}
