//! Which paths a part stores, and that its documents are restored exactly.

use arrow::array::{Array, AsArray, StringViewArray};
use parquet::basic::Compression;
use sightline_catalog::TableDef;
use sightline_types::ids::TableId;
use sightline_types::sql_type::SqlType;

use super::*;
use crate::stored::stored_schema;

const ROWS: usize = 1000;

/// The columns of a file of which these documents are a sample. They must be read back unchanged.
fn shred(documents: &[Option<String>]) -> RecordBatch {
    let def = TableDef::new_internal(TableId(1), "t", [("doc", SqlType::Jsonb)], 0);
    let schema = stored_schema(&def, false);
    let rows = RecordBatch::try_new(
        schema.clone(),
        vec![Arc::new(StringViewArray::from_iter(documents.iter().map(Option::as_deref)))],
    )
    .unwrap();
    let stored = Shredder::choose(&def, &schema, &rows, rows.num_rows() * 100, Compression::LZ4_RAW)
        .unwrap()
        .split(&rows)
        .unwrap();
    let projection = Projection::new(stored.schema_ref(), |_| true).unwrap();
    assert_eq!(projection.apply(stored.clone()).unwrap(), rows);
    stored
}

/// Documents of one shape, after some others.
fn mix(first: &[&str], build: impl Fn(usize) -> String) -> Vec<Option<String>> {
    first.iter().map(|text| text.to_string()).chain((0..ROWS).map(build)).map(Some).chain([None]).collect()
}

fn list_paths(stored: &RecordBatch) -> Vec<&str> {
    stored.schema_ref().fields().iter().filter_map(|field| field.metadata().get(PATH_KEY)).map(String::as_str).collect()
}

fn list_first(array: &ArrayRef, count: usize) -> Vec<Option<&str>> {
    array.as_string_view().iter().take(count).collect()
}

fn assemble(stored: &RecordBatch, assembly: Assembly) -> ArrayRef {
    Source::Assembled(assembly).read(&Vec::from_iter(0..stored.num_columns()), stored.columns()).unwrap()
}

#[test]
fn a_path_column_has_the_text_of_any_value() {
    let first = [
        r#"{"a": "1"}"#,
        r#"{"a": 1.50}"#,
        r#"{"a": null}"#,
        r#"{"a": "say \"名\"\n\u0001"}"#,
        r#"{"a": {"x": [1, "}"]}}"#,
        r#"{"a": ""}"#,
        r#"[{"a": 1}]"#,
        r#"{"b": {"a": 1}}"#,
    ];
    let stored = shred(&mix(&first, |n| format!(r#"{{"a": {n}}}"#)));
    assert_eq!(list_paths(&stored), [r#""a""#]);
    let texts =
        [Some("1"), Some("1.50"), None, Some("say \"名\"\n\u{1}"), Some(r#"{"x": [1, "}"]}"#), Some(""), None, None];
    assert_eq!(list_first(stored.column(1), 8), texts);
    let column = ShreddedColumn::find(stored.schema_ref(), 0).unwrap().unwrap();
    assert_eq!((column.find_text(&["a"]), column.find_text(&["a", "x"])), (Some(1), None));
    let assembly = column.select_values(&["a", "x"]);
    assert_eq!(assembly.depth(), 1);
    assert_eq!(list_first(&assemble(&stored, assembly), 3), [Some("\"1\""), Some("1.50"), Some("null")]);
}

#[test]
fn an_object_is_read_from_the_paths_below_it() {
    let first = [r#"{"user": 7}"#, r#"{"user": {"id": "x", "rare": true}}"#, "{}"];
    let stored =
        shred(&mix(&first, |n| format!(r#"{{"": 1, "at": {n}, "user": {{"id": {n}, "名": "n{n}"}}, "zones": []}}"#)));
    assert_eq!(list_paths(&stored), [r#""""#, r#""at""#, r#""user"."id""#, r#""user"."名""#, r#""zones""#]);
    let column = ShreddedColumn::find(stored.schema_ref(), 0).unwrap().unwrap();
    let (users, outlines) = (column.select_values(&["user"]), column.select_members(&["user"], &[]));
    assert_eq!((Vec::from_iter(users.list_inputs()), Vec::from_iter(outlines.list_inputs())), (vec![0, 3, 4], vec![0]));
    let expected = [Some("7"), Some(r#"{"id": "x", "rare": true}"#), None, Some(r#"{"id": 0, "名": "n0"}"#)];
    assert_eq!(list_first(&assemble(&stored, users), 4), expected);
    assert_eq!(list_first(&assemble(&stored, outlines), 2), [Some("7"), Some(r#"{"id": 0, "rare": true}"#)]);
    let rare = column.select_values(&["user", "rare"]);
    assert_eq!(rare.list_inputs().count(), 1);
    assert_eq!(list_first(&assemble(&stored, rare), 3), [None, Some("true"), None]);
}

#[test]
fn text_that_is_not_normalised_or_not_json_is_restored() {
    let first = [
        r#" { "b":2,"a" : "\u0041\/" , "a": 3 } "#,
        r#"{"a": "\ud800"}"#,
        "{\"a\": \"\u{2}00\"}",
        "\u{4}{\"a\": 1}",
        r#"{"a": "open"#,
        r#"{"a": ""#,
        r#"{"a": "\""#,
        "",
    ];
    let stored = shred(&mix(&first, |n| format!(r#"{{"a": {n}, "b": 1}}"#)));
    assert_eq!((list_first(stored.column(1), 1), list_first(stored.column(2), 1)), (vec![Some("A/")], vec![Some("2")]));
}

#[test]
fn keys_that_are_ids_get_no_columns() {
    let documents = (0..ROWS).map(|n| format!(r#"{{"k{n}": 1, "scores": {{"u{n}": 1, "v{n}": 2}}}}"#));
    assert_eq!(choice::choose_paths(&StringViewArray::from_iter_values(documents), ROWS, PATHS_MAX), [["scores"]]);
}

#[test]
fn paths_are_limited_in_number_and_depth() {
    let wide = |n| (1000..1300).map(|key| format!(r#""{key}": {n}"#)).collect::<Vec<_>>().join(", ");
    assert_eq!(list_paths(&shred(&mix(&[], |n| format!("{{{}}}", wide(n))))).len(), 256);
    let stored = shred(&mix(&[], |n| format!("{}{n}{}", r#"{"a": "#.repeat(50), "}".repeat(50))));
    assert_eq!(list_paths(&stored), [[r#""a""#; 8].join(".")]);
}

#[test]
fn documents_stay_whole_where_that_is_smaller() {
    let scatter = |n: usize| (n as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 16;
    let links = |n| Vec::from_iter((0..9).map(|key| format!(r#""{key}": "/users/{:x}/{key}""#, scatter(n)))).join(", ");
    assert_eq!(shred(&mix(&[], |n| format!(r#"{{"host": "h{}"}}"#, n % 20))).num_columns(), 1);
    assert_eq!(shred(&mix(&[], |n| format!("{{{}}}", links(n)))).num_columns(), 1);
    let labelled = mix(&[], |n| format!(r#"{{{}, "kind": "{:x}"}}"#, links(n), scatter(scatter(n) as usize % 200)));
    assert_eq!(list_paths(&shred(&labelled)), [r#""kind""#]);
}

#[test]
fn long_documents_fill_several_buffers() {
    let stored = shred(&mix(&[], |n| format!(r#"{{"a": "{}", "n": {n}}}"#, "长".repeat(1000))));
    let documents = Source::of_column(stored.schema_ref(), 0).unwrap().read(&[0, 1, 2], stored.columns()).unwrap();
    assert_eq!(documents.as_string_view().data_buffers().len(), 3);
    assert!(documents.get_buffer_memory_size() < 3100 * ROWS);
}

#[test]
fn a_marker_without_its_value_is_damage() {
    let stored = shred(&mix(&[], |n| format!(r#"{{"a": {n}}}"#)));
    let assembly = ShreddedColumn::find(stored.schema_ref(), 0).unwrap().unwrap().select_values(&[]);
    for template in ["{\"a\": \"\u{1}00\"}", "\u{1}00\"", "\"\u{1}00", "\"\u{1}名\""] {
        let inputs = [Some(template), None].map(|text| Arc::new(StringViewArray::from(vec![text])) as ArrayRef);
        assert_eq!(assembly.evaluate(&inputs).unwrap_err().code().to_string(), "XX001");
    }
}
