//! The fast path of INSERT for plain values.

use arrow::array::ArrayRef;
use datafusion::scalar::ScalarValue;
use sightline_session::statement::insert::plain::column;
use sightline_syntax::parser::{self, Body};
use sightline_types::codec::Style;
use sightline_types::sql_type::SqlType;

/// Each column of the rows, and its type, as it is read; none where the long way has to be taken.
fn read_all(types: &[SqlType], values: &str, parameters: &[ScalarValue]) -> Vec<Option<ArrayRef>> {
    let sql = format!("INSERT INTO t VALUES {values}{}", " ".repeat(256));
    let heads = parser::insert::Heads::default();
    let statement = heads.parse(&sql).expect("plain rows");
    let Body::Insert(insert) = &statement.body else { panic!("no INSERT") };
    let rows = insert.rows().expect("plain rows");
    let all = types.iter().enumerate();
    let style = Style::default();
    all.map(|(n, ty)| column(ty, rows.column(n, 0..rows.count()), rows.count(), parameters, &style)).collect()
}

fn texts(ty: &SqlType, array: &ArrayRef) -> Vec<String> {
    let cells = sightline_types::codec::Cells::new(array, ty).expect("a column");
    let text = |row| {
        let mut out = Vec::new();
        if cells.is_null(row) {
            out.extend(b"NULL")
        } else {
            cells.write_text(row, &Style::default(), &mut out)
        }
        String::from_utf8(out).expect("text")
    };
    (0..array.len()).map(text).collect()
}

#[test]
fn numbers_and_texts() {
    use sightline_types::sql_type::SqlType as T;
    for (ty, values, expected) in [
        (T::Integer, "(1), (-2), (NULL), ('3')", "1 -2 NULL 3"),
        (T::BigInt, "(-9223372036854775808), (007)", "-9223372036854775808 7"),
        (T::Double, "(0.5), (-0.0), (-0), (-12), ('-0')", "0.5 0 0 -12 -0"),
        (T::Numeric(None), "(1.50), (-0.00), (12345678901234567890.5)", "1.50 0.00 12345678901234567890.5"),
        (T::Numeric(Some((5, 1))), "(1.25), (-1.25), (7)", "1.3 -1.3 7.0"),
        (T::Boolean, "(true), (FALSE), ('on')", "t f t"),
        (T::Varchar(Some(3)), "('a''b'), ('abc  ')", "a'b abc"),
        (T::Date, "('2024-02-29'), ('epoch')", "2024-02-29 1970-01-01"),
    ] {
        let read = read_all(std::slice::from_ref(&ty), values, &[]).remove(0);
        let read = read.unwrap_or_else(|| panic!("{ty} {values}"));
        assert_eq!(texts(&ty, &read).join(" "), expected, "{ty} {values}");
    }
}

#[test]
fn others_take_the_long_way() {
    use sightline_types::sql_type::SqlType as T;
    for (ty, values) in [
        (T::Integer, "(1), (1.5)"),
        (T::Integer, "(1), (3000000000)"),
        (T::Integer, "(1), ('x')"),
        (T::Integer, "(1), (true)"),
        (T::Integer, "(1), (DEFAULT)"),
        (T::Integer, "(1), ($1)"),
        (T::Text, "('a'), (5)"),
        (T::Boolean, "(true), (1)"),
        (T::Varchar(Some(3)), "('abcd')"),
        (T::Numeric(Some((3, 1))), "(100)"),
    ] {
        let one = [ScalarValue::Int32(Some(1))];
        assert!(read_all(std::slice::from_ref(&ty), values, &one)[0].is_none(), "{ty} {values}");
    }
}

#[test]
fn parameters_fit_or_not() {
    let values = [ScalarValue::Int32(Some(5)), ScalarValue::Utf8View(Some("b".into())), ScalarValue::Int32(None)];
    let types = [SqlType::Integer, SqlType::Text, SqlType::BigInt];
    let read = read_all(&types, "($1, $2, $1), ($3, 'x', $3)", &values);
    assert_eq!(texts(&types[0], read[0].as_ref().expect("fits")), ["5", "NULL"]);
    assert!(read[1].is_none() && read[2].is_none());
    assert!(read_all(&types[..1], "($4)", &values)[0].is_none());
}
