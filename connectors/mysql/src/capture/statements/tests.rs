//! Statements that change which rows a captured table has or how they are identified, and similar ones that do not.

use super::{Effect, Target, classify};
use crate::capture::shape::Shape;
use crate::tokens::split_tokens;

const WITH_PRIMARY_KEY: Target<'_> = Target { schema: "shop", name: "t", ignores_case: false, has_primary_key: true };
const WITH_UNIQUE_KEY: Target<'_> = Target { has_primary_key: false, ..WITH_PRIMARY_KEY };

fn assert_refused(target: Target<'_>, statements: &[&str]) {
    for statement in statements {
        assert!(matches!(classify(&split_tokens(statement), "shop", target), Effect::Other(_)), "{statement}");
    }
}

fn assert_harmless(target: Target<'_>, statements: &[&str]) {
    for statement in statements {
        assert!(matches!(classify(&split_tokens(statement), "shop", target), Effect::None), "{statement}");
    }
}

#[test]
fn dropping_the_primary_key_is_refused() {
    let statements = [
        "DROP INDEX `PRIMARY` ON t",
        "drop index `primary` on `shop`.`t` algorithm = copy",
        "DROP INDEX IF EXISTS \"PRIMARY\" ON \"t\"",
        "SET STATEMENT lock_wait_timeout = 1 FOR DROP INDEX `PRIMARY` ON t",
        "SET STATEMENT lock_wait_timeout = 1 FOR SET STATEMENT max_statement_time = 9 FOR DROP INDEX `PRIMARY` ON t",
        "ALTER TABLE t DROP PRIMARY KEY",
        "ALTER TABLE t DROP KEY `primary`",
        "ALTER TABLE t DROP INDEX \"PRIMARY\"",
        "ALTER TABLE t ADD INDEX (v), DROP CONSTRAINT IF EXISTS `Primary`",
        "ALTER TABLE t ADD CONSTRAINT c PRIMARY KEY (v)",
    ];
    assert_refused(WITH_PRIMARY_KEY, &statements);
}

#[test]
fn dropping_another_index_is_refused_only_without_a_primary_key() {
    let statements = [
        "DROP INDEX u ON t",
        "DROP INDEX `on` ON shop.t",
        "CREATE OR REPLACE INDEX u ON t (v)",
        "CREATE OR REPLACE UNIQUE INDEX u USING BTREE ON t (id, v)",
        "ALTER TABLE t DROP INDEX u",
        "ALTER TABLE t DROP KEY u, ADD UNIQUE u (id, v)",
        "ALTER TABLE t DROP CONSTRAINT u",
    ];
    assert_refused(WITH_UNIQUE_KEY, &statements);
    assert_harmless(WITH_PRIMARY_KEY, &statements);
}

#[test]
fn statements_that_keep_the_key_are_harmless() {
    let statements = [
        "DROP INDEX `PRIMARY` ON other",
        "DROP INDEX `PRIMARY` ON other.t",
        "DROP INDEX t ON other",
        "DROP TABLE other.t",
        "CREATE UNIQUE INDEX u ON t (v)",
        "CREATE OR REPLACE SEQUENCE other",
        "ALTER TABLE t DROP FOREIGN KEY f, DROP CHECK c, RENAME INDEX u TO w",
        "ALTER TABLE t ALTER engine SET DEFAULT 'primary'",
        "ALTER TABLE t COMMENT 'ENGINE' ENGINE = 'InnoDB' AUTO_INCREMENT = 5",
    ];
    assert_harmless(WITH_PRIMARY_KEY, &statements);
    assert_harmless(WITH_UNIQUE_KEY, &statements);
}

#[test]
fn replacing_the_table_or_its_storage_is_refused() {
    let statements = [
        "DROP TABLE other, t",
        "DROP DATABASE shop",
        "RENAME TABLE t TO old, new TO t",
        "RENAME TABLE a TO b, .t TO old",
        "CREATE OR REPLACE TABLE t (id int)",
        "CREATE OR REPLACE SEQUENCE t",
        "ALTER TABLE t RENAME TO old",
        "ALTER TABLE .t DROP PRIMARY KEY",
        "ALTER TABLE other EXCHANGE PARTITION p WITH TABLE t",
        "ALTER TABLE t ENGINE = BLACKHOLE",
        "ALTER TABLE t COMMENT 'x' ENGINE = BLACKHOLE",
        "ALTER TABLE t AUTO_INCREMENT = 5 WITH SYSTEM VERSIONING",
    ];
    assert_refused(WITH_PRIMARY_KEY, &statements);
}

#[test]
fn a_statement_writes_only_its_targets() {
    let writing = [
        "INSERT LOW_PRIORITY IGNORE INTO shop.t SELECT * FROM other",
        "REPLACE t VALUES (1)",
        "LOAD DATA INFILE 'f' INTO TABLE t",
        "UPDATE t SET v = (SELECT 1 FROM other)",
        "UPDATE other JOIN t USING (id) SET v = 1",
        "UPDATE (other o JOIN t AS x ON o.set = x.id) SET o.v = 1, x.v = 2",
        "UPDATE other, t PARTITION (p) x SET x.v = 2",
        "UPDATE other, shop.t SET shop.t.v = 2",
        "WITH c AS (SELECT 1) DELETE FROM t",
        "DELETE x FROM other JOIN t x USING (id)",
        "DELETE FROM other, x.* USING other JOIN t x",
    ];
    for statement in writing {
        assert!(matches!(classify(&split_tokens(statement), "shop", WITH_PRIMARY_KEY), Effect::Write), "{statement}");
    }
    let reading = [
        "REPLACE INTO other SELECT * FROM t",
        "INSERT other (t) VALUES ('t')",
        "UPDATE other SET t = (SELECT max(v) FROM t) WHERE id IN (SELECT id FROM t)",
        "UPDATE other o JOIN t USING (id) SET o.v = t.v",
        "WITH c AS (SELECT id FROM t) DELETE FROM other WHERE id IN (SELECT id FROM c)",
        "DELETE other FROM other JOIN t USING (id)",
        "DELETE FROM other USING other JOIN t",
        "CREATE TABLE other AS SELECT * FROM t",
    ];
    assert_harmless(WITH_PRIMARY_KEY, &reading);
}

#[test]
fn a_type_holds_another_only_if_no_value_changes() {
    let holds = |(old, new): (&str, &str)| {
        let [old, new] = [old, new].map(|text| Shape::parse(&split_tokens(text), "utf8mb4").unwrap());
        new.holds(&old)
    };
    for change in [
        ("int(11)", "INTEGER NOT NULL COMMENT 'unsigned'"),
        ("int unsigned", "bigint"),
        ("decimal(6,2)", "numeric(8,4)"),
        ("varchar(9)", "character varying(10) COLLATE utf8mb4_bin"),
        ("varchar(255)", "text"),
        ("enum('a')", "enum('a', 'b')"),
        ("datetime", "datetime(6)"),
    ] {
        assert!(holds(change), "{change:?}");
    }
    for change in [
        ("int", "bigint unsigned"),
        ("int unsigned", "int"),
        ("decimal(6,2)", "decimal(7,4)"),
        ("decimal(6,2)", "decimal(20)"),
        ("varchar(9)", "varchar(8)"),
        ("varchar(9)", "char(9)"),
        ("varchar(9)", "varchar(9) CHARACTER SET latin1"),
        ("varchar(255)", "tinytext"),
        ("binary(2)", "binary(4)"),
        ("set('a', 'b')", "set('b', 'a')"),
        ("float", "double"),
    ] {
        assert!(!holds(change), "{change:?}");
    }
}

#[test]
fn clauses_that_can_delete_a_partitions_rows_are_found() {
    for clause in ["REORGANIZE PARTITION p INTO (PARTITION q VALUES IN (1))", "DROP PARTITION p, q"] {
        let effect = classify(&split_tokens(&format!("ALTER TABLE t {clause}")), "shop", WITH_PRIMARY_KEY);
        assert!(matches!(effect, Effect::RemovePartition { is_exchange: false }), "{clause}");
    }
    let statements = [
        "ALTER TABLE t REORGANIZE PARTITION p INTO (PARTITION q VALUES LESS THAN MAXVALUE)",
        "ALTER TABLE t ADD PARTITION (PARTITION q VALUES IN (3))",
    ];
    assert_harmless(WITH_PRIMARY_KEY, &statements);
}
