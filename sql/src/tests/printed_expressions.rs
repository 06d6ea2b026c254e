//! Printing expressions as PostgreSQL does.

use sightline_analysis::printed::printed;
use sightline_types::sql_type::SqlType;

#[test]
fn expressions_are_printed_as_postgresql_does() {
    let columns = [
        ("a", SqlType::Integer),
        ("b", SqlType::BigInt),
        ("n", SqlType::Numeric(Some((12, 2)))),
        ("t", SqlType::Text),
        ("v", SqlType::Varchar(Some(10))),
        ("d", SqlType::Date),
        ("f", SqlType::Double),
        ("ok", SqlType::Boolean),
    ];
    let columns = columns.map(|(name, ty)| (name.to_string(), ty));
    let cases = [
        ("a > 0", "(a > 0)", "a > 0"),
        ("n >= 0", "(n >= (0)::numeric)", "n >= 0::numeric"),
        ("n > 0.5", "(n > 0.5)", "n > 0.5"),
        ("v = 'x'", "((v)::text = 'x'::text)", "v::text = 'x'::text"),
        ("lower(v)", "lower((v)::text)", "lower(v::text)"),
        ("t <> ''", "(t <> ''::text)", "t <> ''::text"),
        ("a > 0 and b < 5 and ok", "((a > 0) AND (b < 5) AND ok)", "a > 0 AND b < 5 AND ok"),
        ("a > 0 or (b < 5 and ok)", "((a > 0) OR ((b < 5) AND ok))", "a > 0 OR b < 5 AND ok"),
        ("(a > 0 or ok) and b < 5", "(((a > 0) OR ok) AND (b < 5))", "(a > 0 OR ok) AND b < 5"),
        ("a in (1, 2)", "(a = ANY (ARRAY[1, 2]))", "a = ANY (ARRAY[1, 2])"),
        ("t in ('x', 'y')", "(t = ANY (ARRAY['x'::text, 'y'::text]))", "t = ANY (ARRAY['x'::text, 'y'::text])"),
        ("t like 'x%'", "(t ~~ 'x%'::text)", "t ~~ 'x%'::text"),
        ("a between 1 and 2", "((a >= 1) AND (a <= 2))", "a >= 1 AND a <= 2"),
        ("a is null", "(a IS NULL)", "a IS NULL"),
        ("not ok", "(NOT ok)", "NOT ok"),
        ("(a + 1) * 2", "((a + 1) * 2)", "(a + 1) * 2"),
        ("a + 1 * 2", "(a + (1 * 2))", "a + 1 * 2"),
        ("a::text", "(a)::text", "a::text"),
        ("d > '2024-01-01'", "(d > '2024-01-01'::date)", "d > '2024-01-01'::date"),
        ("a > -1", "(a > '-1'::integer)", "a > '-1'::integer"),
        ("coalesce(a, 0)", "COALESCE(a, 0)", "COALESCE(a, 0)"),
        ("f > 1", "(f > (1)::double precision)", "f > 1::double precision"),
        ("t || 'x'", "(t || 'x'::text)", "t || 'x'::text"),
    ];
    for (written, plain, pretty) in cases {
        let expr = sightline_syntax::parser::parse_expr(written).unwrap();
        assert_eq!(printed(&expr, &columns, false).as_deref(), Some(plain), "{written}");
        assert_eq!(printed(&expr, &columns, true).as_deref(), Some(pretty), "{written}");
    }
}
