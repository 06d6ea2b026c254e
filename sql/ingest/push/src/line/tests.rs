//! Tests of the parser.

use std::sync::Arc;

use arrow::array::Array;
use arrow::util::display::array_value_to_string;
use datafusion::execution::memory_pool::{GreedyMemoryPool, MemoryPool};
use sightline_types::error::{Result, SqlState};

use super::{Precision, parse_lines};
use crate::batch::{Batch, REJECTS_MAX, Reject, Rejects};
use crate::payload::Allowance;

const NOW_US: i64 = 42;

fn parse_within(body: &[u8], precision: &str, bytes: usize) -> Result<(Vec<Batch>, Vec<Reject>)> {
    let pool: Arc<dyn MemoryPool> = Arc::new(GreedyMemoryPool::new(bytes));
    let (mut memory, mut rejects) = (Allowance::new(&pool), Rejects::default());
    let batches =
        parse_lines(body, (Precision::parse(precision)?, NOW_US), &mut memory, &mut rejects, &|_| None, &|| Ok(()))?;
    Ok((batches, rejects.0))
}

fn parse(body: impl AsRef<[u8]>) -> (Vec<Batch>, Vec<Reject>) {
    parse_within(body.as_ref(), "ns", 1 << 30).unwrap()
}

/// Each row as `table|name=value|…`, without its key and its NULLs.
fn list_rows(batches: &[Batch]) -> Vec<String> {
    let write_row = |batch: &Batch, row| {
        let columns = batch.columns[3..].iter().filter(|column| column.values.is_valid(row));
        let cells = columns.map(|c| format!("|{}={}", c.name, array_value_to_string(&c.values, row).unwrap()));
        batch.table.clone() + &cells.collect::<String>()
    };
    batches.iter().flat_map(|batch| (0..batch.count_rows()).map(move |row| write_row(batch, row))).collect()
}

#[test]
fn values_get_their_types() {
    let (batches, rejects) = parse("m,t=a f=-1.5e3,i=-7i,u=18446744073709551615u,b=T,s=\"\" 1");
    assert!(rejects.is_empty());
    assert_eq!(list_rows(&batches), ["m|t=a|f=-1500.0|i=-7|u=18446744073709551615|b=true|s="]);
    let types = batches[0].columns[3..].iter().map(|column| column.ty.to_string()).collect::<Vec<_>>();
    assert_eq!(types, ["text", "double precision", "bigint", "numeric(20,0)", "boolean", "text"]);
}

#[test]
fn escapes_are_resolved() {
    for (line, row) in [
        (r"a\ b\,c,k\=\ =v\,\ \= f\,=1", r"a b,c|k= =v, =|f,=1.0"),
        (r"m,path=C:\dir\\x f=1", r"m|path=C:\dir\\x|f=1.0"),
        (r#"m s="say \"hi\", a\\ b\n=""#, r#"m|s=say "hi", a\ b\n="#),
        ("温度,城市=北京 值=\"晴\n雨\"", "温度|城市=北京|值=晴\n雨"),
        ("  m   f=1   5  \r", "m|f=1.0"),
    ] {
        let (batches, rejects) = parse(line);
        assert_eq!((list_rows(&batches), rejects.len()), (vec![row.to_string()], 0), "{line}");
    }
}

#[test]
fn names_that_are_taken_get_a_suffix() {
    let (batches, _) = parse("\u{feff}m,s=ok s=1i,time=2i\nm,s=ok s_1=3i,xmin=4i\nm,t=a s=\"b\"");
    assert_eq!(list_rows(&batches), ["m|s=ok|s_1=1|time_1=2", "m|s=ok|s_1=3|xmin_1=4", "m|s=b|t=a"]);
}

#[test]
fn an_invalid_line_leaves_no_trace() {
    for (line, code) in [
        ("m", "22P02"),
        ("other,t=a", "22P02"),
        ("m,t= f=1", "22P02"),
        ("m,=a f=1", "22P02"),
        ("m new=1,", "22P02"),
        ("m f=", "22P02"),
        ("m f=abc", "22P02"),
        ("m f=NaN", "22P02"),
        ("m f=1e999", "22P02"),
        ("m f=1.5i", "22P02"),
        ("m f=-1u", "22P02"),
        ("m f=9223372036854775808i", "22P02"),
        ("m f=\"open", "22P02"),
        ("m f=\"a\"5", "22P02"),
        ("m f=1 soon", "22P02"),
        ("m f=1 1 2", "22P02"),
        ("m f=1,f=2", "42701"),
        ("m,f=a f=1,f_1=2", "42701"),
        ("_dead_letters f=1", "42939"),
        (",t=a f=1", "42602"),
        ("m,t=a\0 f=1", "22021"),
    ] {
        let (batches, rejects) = parse(format!("m f=1\n\n# note\n{line}\nm f=2"));
        assert_eq!(list_rows(&batches), ["m|f=1.0", "m|f=2.0"], "{line}");
        assert_eq!((batches.len(), batches[0].columns.len()), (1, 4), "{line}");
        let rejects = rejects.iter().map(|r| (r.number, r.code.as_str(), r.text.clone())).collect::<Vec<_>>();
        assert_eq!(rejects, [(4, code, line.replace('\0', "\\x00"))]);
    }
}

#[test]
fn the_string_of_an_invalid_line_is_not_read_as_points() {
    let (batches, rejects) = parse(b"m bad=?,s=\"a\nm f=9\n\"\nm,t=\xb1\xb1 f=1\nm f=1");
    assert_eq!(list_rows(&batches), ["m|f=1.0"]);
    assert_eq!(rejects.iter().map(|reject| reject.number).collect::<Vec<_>>(), [1, 4]);
    assert_eq!(rejects[1].text, r"m,t=\xb1\xb1 f=1");
}

#[test]
fn an_unclosed_string_costs_only_its_line() {
    let (batches, rejects) = parse("m s=\"open\nm f=2\nm s=\"ok\"\nm s=\"a\"b,t=\"\nm f=9\n\"\nm s=\"open\nm f=3");
    assert_eq!(list_rows(&batches), ["m|f=2.0", "m|s=ok", "m|f=3.0"]);
    assert_eq!(rejects.iter().map(|reject| reject.number).collect::<Vec<_>>(), [1, 4, 7]);
}

#[test]
fn a_series_depends_on_its_tags_but_not_on_their_order() {
    let (batches, _) = parse("m,a=1,b=2 f=1\nm,b=2,a=1 g=2\nm,a=2,b=1 f=1\nm,a=1 f=1\nm f=1");
    let (_, series) = batches[0].read_series();
    assert_eq!(series[0], series[1]);
    assert!(series[0] != series[2] && series[0] != series[3]);
    // Series are stored, so their ids must not change.
    assert_eq!((series[3], series[4]), (799_313_061_465_129_234, 0));
}

#[test]
fn timestamps_keep_their_nanoseconds() {
    let (batches, _) = parse("m f=1 1001\nm f=1 -1\nm f=1");
    assert_eq!(batches[0].read_series().0, [1, -1, NOW_US]);
    let nanos = (0..3).map(|row| array_value_to_string(&batches[0].columns[2].values, row).unwrap());
    assert_eq!(nanos.collect::<Vec<_>>(), ["1", "999", "0"]);
    let (batches, rejects) = parse_within(b"m f=1 2\nm f=1 9223372037", "s", 1 << 20).unwrap();
    assert_eq!(batches[0].read_series().0, [2_000_000]);
    assert_eq!(rejects[0].code, SqlState::DATETIME_FIELD_OVERFLOW);
}

#[test]
fn repeated_points_merge_their_fields() {
    let (mut batches, _) = parse("m,t=a f=1,g=1 5\nm,t=b f=2 5\nm,t=a g=3,h=4 5\nm,t=a f=5 6");
    assert_eq!(batches[0].merge_repeated().unwrap(), [0, 1, 0, 2]);
    assert_eq!(list_rows(&batches), ["m|t=a|f=1.0|g=3.0|h=4.0", "m|t=b|f=2.0", "m|t=a|f=5.0"]);
}

#[test]
fn limits_refuse_the_request() {
    let refuse = |body: String, bytes| parse_within(body.as_bytes(), "ns", bytes).err().map(|error| error.code());
    assert_eq!(refuse("m\n".repeat(REJECTS_MAX), 1 << 30), None);
    assert_eq!(refuse("m\n".repeat(REJECTS_MAX + 1), 1 << 30), Some(SqlState::PROGRAM_LIMIT_EXCEEDED));
    // The NULLs of a wide table count, although the body is small.
    let wide = (0..400).map(|n| format!("m f{n}=1\n")).collect::<String>();
    assert_eq!(refuse(wide + &"m f0=1\n".repeat(5000), 16 << 20), Some(SqlState::OUT_OF_MEMORY));
}

#[test]
fn no_input_panics() {
    let pieces = ["m", ",", " ", "=", "\"", "\\", "\n", "1", "é"];
    for mut code in 0..pieces.len().pow(4) {
        let mut body = "m f=".repeat(code % 2);
        while code > 0 {
            body.push_str(pieces[code % pieces.len()]);
            code /= pieces.len();
        }
        let (batches, rejects) = parse(&body);
        assert!(body.trim().is_empty() || !batches.is_empty() || !rejects.is_empty(), "{body:?}");
    }
}
