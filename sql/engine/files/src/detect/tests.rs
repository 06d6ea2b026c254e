//! Detection of dialects, headers and types from CSV text.

use super::*;
use crate::Call;
use crate::csv::{Dialect, read_rows};

fn found(text: &str) -> ((Dialect, Layout), Vec<(String, String)>) {
    let (dialect, _) =
        Dialect::detect(text.as_bytes(), true, &Call::of_format("csv", "f", Vec::new()).unwrap()).unwrap();
    let mut sample =
        |visit: Visitor<'_>| read_rows(text.as_bytes(), &dialect, "f", true, usize::MAX, visit).map(|()| true);
    let origin = Origin::Csv(dialect.delimiter);
    let (layout, columns) = detect_table(&mut sample, origin, &Options::default(), "f", &mut Vec::new()).unwrap();
    ((dialect, layout), columns.into_iter().map(|c| (c.name, c.ty.to_string())).collect())
}

fn types(values: &str) -> String {
    let (_, columns) = found(&format!("x;\n{}", values.replace(' ', ";\n") + ";\n"));
    columns[0].1.clone()
}

#[test]
fn types_that_change_no_value() {
    for (values, ty) in [
        ("1 -2 3", "bigint"),
        ("1 +2", "text"),
        ("+8613800138000", "text"),
        ("1 -0", "double precision"),
        ("1.10 1.20 3", "double precision"),
        ("1.0 2 0.25", "double precision"),
        ("1.10 1.9 1.20", "numeric"),
        ("0.30000000000000004 1", "double precision"),
        ("007 1", "text"),
        ("0 10", "bigint"),
        ("0.5 1", "double precision"),
        ("1e5 2", "double precision"),
        ("9223372036854775808 1", "numeric"),
        ("1234567890.12345678 1", "numeric"),
        ("true FALSE", "boolean"),
        ("2024-01-31 1/31/2024", "date"),
        ("1/2/2024 1/31/2024", "date"),
        ("1/2/2024 3/4/2024", "text"),
        ("31/1/2024 3/4/2024", "date"),
        ("31/1/2024 1/31/2024", "text"),
        ("2024-02-30 2024-01-01", "text"),
        ("2024-01-31T10:00:00 2024-01-31", "timestamp without time zone"),
        ("2024-01-31T10:00:00Z 2024-01-31T10:00:00+08:00", "timestamp with time zone"),
        ("2024-01-31T10:00:00.1234567", "timestamp without time zone"),
        ("2024-01-31T10:00:00.123456000", "timestamp without time zone"),
        ("10:00 23:59:59.5", "time without time zone"),
        ("01:02:03.1234567", "time without time zone"),
        ("20240131 20240201", "bigint"),
        ("now today", "text"),
        ("- 1", "text"),
        ("+ 1", "text"),
    ] {
        assert_eq!(types(values), ty, "{values}");
    }
    assert_eq!(found("a,flight date\n1,20240131\n").1[1].1, "date");
}

#[test]
fn delimiters_and_headers() {
    let ((dialect, layout), columns) = found("a;b\n1;x,y\n2;\"z\nw\"\n");
    assert!(layout.header && dialect.delimiter == b';' && columns.len() == 2, "{dialect:?} {columns:?}");
    let ((dialect, layout), columns) = found("1,2\n3,4\n");
    assert!(!layout.header && columns[0].0 == "column1" && columns[0].1 == "bigint", "{dialect:?} {columns:?}");
    let ((dialect, layout), columns) = found(" id  day   n\r\n 00001 19970101  1\r\n 00002 19970112  1\r\n");
    assert!(dialect.blanks && layout.header && columns.len() == 3, "{dialect:?} {columns:?}");
    assert_eq!(columns[1].1, "date");
    let (_, columns) = found("a,a,,b\n1,2,3,4\n");
    assert_eq!(columns.iter().map(|c| c.0.as_str()).collect::<Vec<_>>(), ["a", "a_2", "column3", "b"]);
    for (text, header) in [
        ("城市,人口\n北京,21\n", true),
        ("day,page\n01/02/2024,home\n", true),
        ("01/02/2024,home\n03/04/2024,away\n", false),
        ("+8613800138000,a\n007,b\n", false),
    ] {
        assert_eq!(found(text).0.1.header, header, "{text}");
    }
    assert_eq!(found("a\rb\r").1.len(), 1);
    let (_, columns) = found("a,b\r\n1,2\n3,4\r5,6\r\n");
    assert_eq!(columns.iter().map(|c| c.1.as_str()).collect::<Vec<_>>(), ["bigint", "bigint"]);
}
