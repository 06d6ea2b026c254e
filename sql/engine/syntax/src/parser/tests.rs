//! Statements as they are split and read, and the errors of those that are not.

use sightline_types::error::SqlState;

use super::clause::rows;
use super::insert;
use super::*;
use crate::walk;

fn texts(sql: &str) -> Vec<String> {
    parse(sql).expect("parses").iter().map(|s| s.text.clone()).collect()
}

fn one(sql: &str) -> Body {
    let mut all = parse(sql).unwrap_or_else(|e| panic!("{sql}: {e}"));
    assert_eq!(all.len(), 1, "{sql}");
    all.remove(0).body.clone()
}

fn error(sql: &str) -> (String, Option<usize>) {
    let e = parse(sql).expect_err(sql);
    assert_eq!(e.code(), SqlState::SYNTAX_ERROR, "{sql}");
    (e.message().to_string(), e.get_position())
}

#[test]
fn splits_at_semicolons_only() {
    assert_eq!(texts("SELECT 1; SELECT ';' ;; -- end ;\n"), ["SELECT 1", "SELECT ';'"]);
    assert_eq!(texts("select $a$ ; $$ ; $a$; select 2"), ["select $a$ ; $$ ; $a$", "select 2"]);
    assert_eq!(texts("select \"a;b\", E'\\';' /* ; /* ; */ ; */ ;select 2").len(), 2);
    assert!(texts(" ; /* nothing */ -- here").is_empty());
}

#[test]
fn errors_are_postgresqls() {
    assert_eq!(error("SELEC 1"), ("syntax error at or near \"SELEC\"".into(), Some(1)));
    assert_eq!(error("SELECT 1; SELECT FROM WHERE x").1.map(|p| p > 10), Some(true));
    assert_eq!(error("SELECT * FROM t WHERE").0, "syntax error at end of input");
    assert_eq!(error("SELECT 'abc").0, "unterminated quoted string at or near \"'abc\"");
    assert_eq!(error("é; SELECT 1 FRM t x y").1, Some(1));
    assert_eq!(error("INSERT INTO t VALUES (1").0, "syntax error at end of input");
}

#[test]
fn positions_count_characters_of_the_whole_string() {
    assert_eq!(error("SELECT 'é';\nSELECT 1 +\n)"), ("syntax error at or near \")\"".into(), Some(24)));
}

#[test]
fn deep_statements_are_refused() {
    let deep = [
        format!("SELECT {}1{}", "(".repeat(5000), ")".repeat(5000)),
        format!("SELECT {}", vec!["1"; 2_000].join("+")),
        format!("SELECT 1 {}", "UNION ALL SELECT 1 ".repeat(4001)),
        format!("SELECT 1 {}", "UNION SELECT 1 ".repeat(201)),
    ];
    for sql in deep {
        assert_eq!(parse(&sql).expect_err("too deep").code(), SqlState::STATEMENT_TOO_COMPLEX);
    }
    let wide = format!("INSERT INTO t VALUES {}", vec!["(1, -2, 'x')"; 100_000].join(","));
    assert_eq!(texts(&wide).len(), 1);
}

#[test]
fn tables_with_clauses_in_any_order() {
    let create = |sql: &str| match one(sql) {
        Body::CreateTable(t) => *t,
        other => panic!("{other:?}"),
    };
    let a = create(
        "CREATE TABLE t (a int NOT NULL DEFAULT 1, CHECK (a > 0)) PARTITION BY (month(a), hash(a, 8)) CLUSTER BY (a)",
    );
    assert_eq!((a.columns.len(), a.constraints.len()), (1, 1));
    assert_eq!(a.partition_by.map(|p| p.len()), Some(2));
    let b = create("CREATE TABLE t (a int) WITH (retention = '30 days', cluster_by = 'a') PARTITION BY (a)");
    assert_eq!(b.options[0], ("retention".to_string(), Some("30 days".to_string())));
    let c = create("CREATE TABLE IF NOT EXISTS t (x, y) CLUSTER BY (x) AS SELECT 1, 2 WITH NO DATA");
    assert!(c.if_not_exists && !c.with_data && c.column_names.len() == 2 && c.query.is_some());
    assert!(create("CREATE TABLE p (a int) PARTITION BY RANGE (a)").partition_key.is_some());
    assert!(create("SELECT 1 AS a INTO t").select_into);
}

#[test]
fn statements_that_sqlparser_does_not_know() {
    for sql in [
        "ABORT",
        "ABORT TRANSACTION",
        "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY, NOT DEFERRABLE",
        "START TRANSACTION READ WRITE",
        "END WORK AND NO CHAIN",
        "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL READ UNCOMMITTED",
        "SET TIME ZONE INTERVAL '+00:00' HOUR TO MINUTE",
        "SET SESSION TIMEZONE TO 'UTC'",
        "SHOW TRANSACTION ISOLATION LEVEL",
        "SHOW SESSION AUTHORIZATION",
        "VACUUM ANALYZE t",
        "CHECKPOINT",
        "DISCARD ALL",
        "TABLE t",
        "CREATE DATABASE d WITH OWNER = o ENCODING 'UTF8' TEMPLATE template0",
        "CREATE TENANT acme OWNER boss",
        "DROP DATABASE IF EXISTS d WITH (FORCE)",
        "ALTER DATABASE a RENAME TO b",
        "CREATE USER u WITH PASSWORD 'x' CREATEDB CONNECTION LIMIT 5",
        "GRANT CONNECT ON DATABASE a, b TO PUBLIC, r",
        "GRANT SELECT, UPDATE (a, \"B\"), ALL PRIVILEGES (c) ON TABLE t, s.u TO r, CURRENT_USER WITH GRANT OPTION GRANTED BY r",
        "GRANT ALL ON schema TO r",
        "GRANT USAGE ON SCHEMA a, b TO PUBLIC",
        "GRANT EXECUTE ON FUNCTION f(int, text), g TO r",
        "REVOKE GRANT OPTION FOR ALL ON ALL TABLES IN SCHEMA s FROM r CASCADE",
        "REVOKE ADMIN OPTION FOR a FROM b RESTRICT",
        "ALTER DEFAULT PRIVILEGES FOR ROLE r IN SCHEMA s GRANT SELECT ON TABLES TO PUBLIC",
        "DROP OWNED BY a, CURRENT_ROLE CASCADE",
        "REASSIGN OWNED BY a TO b",
        "CREATE ROLE r NOINHERIT IN ROLE a, b ROLE c ADMIN d",
        "REVOKE pg_read_server_files, pg_write_server_files FROM r, GROUP s CASCADE",
        "COPY t (a, b) FROM STDIN WITH (FORMAT csv, HEADER, DELIMITER ';')",
        "COPY t FROM STDIN CSV HEADER DELIMITER ','",
        "COPY (SELECT 1) TO STDOUT WITH CSV",
        "PREPARE p (int, text) AS SELECT $1, $2",
        "EXECUTE p (1, 'a')",
        "EXPLAIN (ANALYZE, COSTS off) SELECT 1",
        "EXPLAIN ANALYZE VERBOSE SELECT 1",
        "DEALLOCATE PREPARE p",
        "ALTER TABLE t SET (retention = '1 day'), ADD COLUMN b int DEFAULT 1",
        "ALTER VIEW v RENAME COLUMN a TO b",
        "COMMENT ON COLUMN s.t.c IS NULL",
        "TRUNCATE TABLE ONLY a, b RESTART IDENTITY CASCADE",
        "CREATE OR REPLACE VIEW v (a, b) AS SELECT 1, 2",
        "DROP SCHEMA a, b CASCADE",
    ] {
        one(sql);
    }
    assert!(matches!(one("UPDATE t SET a = 1"), Body::Change(..)));
    assert!(matches!(one("MERGE INTO t USING u ON true WHEN MATCHED THEN DELETE"), Body::Merge(..)));
    assert!(matches!(one("LISTEN x"), Body::Notify(Notify::Listen(channel)) if channel == "x"));
    assert!(matches!(one("LOCK t IN SHARE ROW EXCLUSIVE MODE NOWAIT"), Body::Lock(l) if l.nowait && !l.shared));
    for (locks, command) in [("NO KEY UPDATE", "SELECT FOR UPDATE"), ("KEY SHARE", "SELECT FOR SHARE")] {
        assert_eq!(one(&format!("SELECT * FROM t FOR {locks} SKIP LOCKED")).command(), command);
    }
    assert!(matches!(one("DO $$ x $$"), Body::Do { language: None, .. }));
}

#[test]
fn inner_statements_keep_their_text() {
    match one("EXPLAIN  SELECT 1") {
        Body::Explain(e) => assert_eq!((e.statement.text.as_str(), e.statement.offset), ("SELECT 1", 9)),
        other => panic!("{other:?}"),
    }
}

#[test]
fn long_chains_of_or_become_bushes() {
    let terms = (0..10_000).map(|i| format!("a = {i}")).collect::<Vec<_>>();
    let sql = format!("SELECT 1 WHERE {}", terms.join(" OR "));
    match one(&sql) {
        Body::Query(query) => assert_eq!(query.to_string(), sql),
        other => panic!("{other:?}"),
    }
}

/// INSERTs of many rows are the same trees whether their rows are read by hand or by sqlparser, places included.
#[test]
fn rows_read_by_hand_are_those_of_sqlparser() {
    let rows = ["(1, -2.50, 'it''s', NULL, $1)", "(DEFAULT , true,\n'价格', False, 10 )", "( 007,'','x',null,$12)"];
    let many = (0..30).map(|n| rows[n % 3]).collect::<Vec<_>>().join(",\n  ");
    let heads = [
        "INSERT INTO t VALUES",
        "insert into \"a (b\".t (a, b, \"values\", c, d)\nvalues ",
        "INSERT INTO t AS u VALUES",
    ];
    let tails =
        ["", " ", " RETURNING a, 'é'", "\nON CONFLICT (a) DO UPDATE SET b = excluded.b + 1 WHERE u.c > 5 RETURNING *"];
    for (head, tail) in heads.iter().flat_map(|h| tails.iter().map(move |t| (h, t))) {
        let text = format!("{head} {many}{tail}");
        let a = insert::of_many(text.trim_end(), 0).unwrap_or_else(|| panic!("not read by hand: {text}"));
        let Body::Insert(b) = parsed(&text) else { panic!("no INSERT: {text}") };
        assert_eq!(*a, *b, "{text}");
        assert_eq!(places(&a), places(&b), "{text}");
    }
}

fn parsed(text: &str) -> Body {
    with_parser(text, 0, |p| body(p, text, 0)).expect("parses")
}

/// A statement whose head is known is the same as one that is parsed, and has the same shape.
#[test]
fn heads_of_inserts_are_parsed_once() {
    let heads = insert::Heads::default();
    for (head, rows) in [
        ("INSERT INTO t VALUES", "(1, 'a')"),
        ("INSERT INTO t VALUES", "\n (-2.5, 'b''c') , (DEFAULT, $3)"),
        ("insert into \"T\" AS u (a, \"b c\") OVERRIDING SYSTEM VALUE values ", "(NULL, 'é'),(true, '')"),
        ("INSERT INTO t VALUES", "(2, 'other')"),
    ] {
        for (before, behind) in [("", ""), (" \n", " ;\n"), ("", ";;")] {
            let (text, sql) = (format!("{head}{rows}"), format!("{before}{head}{rows}{behind}"));
            let known = heads.parse(&sql).unwrap_or_else(|| panic!("not read by hand: {sql}"));
            let long = parse(&sql).expect("parses").remove(0);
            assert_eq!((&known.text, known.offset, &known.source), (&long.text, long.offset, &long.source));
            assert_eq!((&known.shape().text, known.shape().id), (&long.shape().text, long.shape().id));
            let (Body::Insert(a), Body::Insert(b)) = (&known.body, parsed(&text)) else { panic!("no INSERT: {text}") };
            assert_eq!(**a, *b, "{text}");
            assert_eq!(places(a), places(&b), "{text}");
        }
    }
    for other in [
        "SELECT 1",
        "INSERT",
        "INSERT INTO t VALUES (1) RETURNING a",
        "INSERT INTO t VALUES (1); SELECT 1",
        "INSERT INTO t VALUES (1), (2, 3)",
        "INSERT INTO t VALUES (1), ",
        "INSERT INTO t VALUES (1) -- one",
        "INSERT INTO t t t VALUES (1)",
        "INSERT INTO \"\" VALUES (1)",
        "INSERT INTO t VALUES ('a",
        "INSERT INTO t SELECT * FROM (VALUES (1))",
    ] {
        assert!(heads.parse(other).is_none(), "{other}");
    }
}

fn places(insert: &ast::Insert) -> Vec<String> {
    let mut places = Vec::new();
    let _: std::ops::ControlFlow<()> = walk::expressions(insert, |e| {
        match e {
            ast::Expr::Value(value) => places.push(format!("{} {:?}", value.value, value.span)),
            ast::Expr::Identifier(ident) => places.push(format!("{} {:?}", ident.value, ident.span)),
            _ => {}
        }
        std::ops::ControlFlow::Continue(())
    });
    places
}

#[test]
fn rows_that_are_not_plain_are_left_to_sqlparser() {
    let others = [
        "(1 + 1)",
        "(now())",
        "(E'a')",
        "('a' 'b')",
        "(1e5)",
        "(1::text)",
        "(- 1)",
        "(1 /* one */)",
        "((1))",
        "($0)",
        "(x)",
    ];
    for other in others {
        let text = format!("INSERT INTO t VALUES {}, {other}", vec!["(1)"; 100].join(", "));
        assert!(rows::find(&text).is_none(), "{other}");
    }
    let wrong = format!("INSERT INTO t VALUES {} RETURNING FROM", vec!["(1)"; 100].join(", "));
    assert_eq!(error(&wrong), ("syntax error at or near \"FROM\"".into(), Some(wrong.len() - 3)));
}

#[test]
fn nesting_does_not_double_the_time() {
    let nested = |open: &str, close: &str, n| parse(&format!("SELECT {}1{}", open.repeat(n), close.repeat(n)));
    let all = move || {
        nested("replace(", ", 'a', b => 'b')", 40).unwrap();
        nested("sum(CASE value WHEN 1 THEN ", " END)", 20).unwrap();
        let hostile =
            [("CAST(", ")", 40), ("* FROM ((SELECT ", ") a)", 30), ("a::TABLE(", ")", 5000), ("", " IN (1)", 5000)];
        for (open, close, n) in hostile {
            assert_eq!(nested(open, close, n).unwrap_err().code(), SqlState::STATEMENT_TOO_COMPLEX, "{open}{close}");
        }
    };
    std::thread::Builder::new().stack_size(64 << 20).spawn(all).unwrap().join().unwrap();
}
