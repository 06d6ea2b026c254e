//! Prints what mysql_common reads in a binary log, as a JSON array for each row change, statement and commit.
//!
//! `record.py` runs it, and applies what only the catalog knows, such as character sets and labels.

use std::fs::File;
use std::io::{BufReader, Result};

use mysql_common::Value;
use mysql_common::binlog::BinlogFile;
use mysql_common::binlog::consts::BinlogVersion;
use mysql_common::binlog::events::EventData;
use mysql_common::binlog::jsonb::{JsonContainer, JsonDom, JsonNumber, JsonScalar};
use mysql_common::binlog::row::BinlogRow;
use mysql_common::binlog::value::BinlogValue;
use serde_json::{Value as Json, json};

fn main() -> Result<()> {
    let path = std::env::args().nth(1).expect("the argument is a binary log");
    let mut log = BinlogFile::new(BinlogVersion::Version4, BufReader::new(File::open(path)?))?;
    while let Some(event) = log.next().transpose()? {
        let end = event.header().log_pos();
        match event.read_data()? {
            Some(EventData::RowsEvent(rows)) => {
                let table = log.reader().get_tme(rows.table_id()).expect("a table map precedes its rows");
                for change in rows.rows(table) {
                    let (old, new) = change?;
                    println!("{}", json!(["row", table.table_name(), old.map(convert_row), new.map(convert_row)]));
                }
            }
            Some(EventData::QueryEvent(query)) => println!("{}", json!(["statement", query.query(), end])),
            Some(EventData::XidEvent(_)) => println!("{}", json!(["commit", end])),
            _ => {}
        }
    }
    Ok(())
}

fn convert_row(row: BinlogRow) -> Vec<Json> {
    let convert = |value| match value {
        BinlogValue::Value(value) => convert_value(value),
        BinlogValue::Jsonb(value) => json!(format_json(value.parse().expect("the server writes valid JSON"))),
        BinlogValue::JsonDiff(_) => panic!("the log has a partial update"),
    };
    row.unwrap().into_iter().map(convert).collect()
}

/// Bytes become an array of numbers, and other values text.
fn convert_value(value: Value) -> Json {
    match value {
        Value::NULL => Json::Null,
        Value::Bytes(bytes) => json!(bytes),
        Value::Int(number) => json!(number.to_string()),
        Value::UInt(number) => json!(number.to_string()),
        Value::Float(number) => json!(number.to_string()),
        Value::Double(number) => json!(number.to_string()),
        Value::Date(year, month, day, hour, minute, second, microsecond) => {
            json!(format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}.{microsecond:06}"))
        }
        Value::Time(is_negative, days, hour, minute, second, microsecond) => {
            let (sign, hour) = (if is_negative { "-" } else { "" }, days * 24 + u32::from(hour));
            json!(format!("{sign}{hour:02}:{minute:02}:{second:02}.{microsecond:06}"))
        }
    }
}

/// The library's own conversion quotes decimals, and sorts keys in another order than the server.
fn format_json(value: JsonDom) -> String {
    match value {
        JsonDom::Container(JsonContainer::Array(items)) => {
            format!("[{}]", items.into_iter().map(format_json).collect::<Vec<_>>().join(","))
        }
        JsonDom::Container(JsonContainer::Object(members)) => {
            let mut members = Vec::from_iter(members);
            members.sort_by_key(|(key, _)| key.len());
            let members = members.into_iter().map(|(key, value)| format!("{}:{}", json!(key), format_json(value)));
            format!("{{{}}}", members.collect::<Vec<_>>().join(","))
        }
        JsonDom::Scalar(JsonScalar::Number(JsonNumber::Decimal(number))) => number.to_string(),
        JsonDom::Scalar(scalar) => Json::from(scalar).to_string(),
    }
}
