//! Statements that change which rows a captured table has or how they are identified, and similar ones that do not.

use super::{Effect, Target, classify};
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
fn reorganizing_partitions_is_refused_if_it_can_delete_rows() {
    assert_refused(WITH_PRIMARY_KEY, &["ALTER TABLE t REORGANIZE PARTITION p INTO (PARTITION q VALUES IN (1))"]);
    let statements = [
        "ALTER TABLE t REORGANIZE PARTITION p INTO (PARTITION q VALUES LESS THAN MAXVALUE)",
        "ALTER TABLE t ADD PARTITION (PARTITION q VALUES IN (3))",
    ];
    assert_harmless(WITH_PRIMARY_KEY, &statements);
}
