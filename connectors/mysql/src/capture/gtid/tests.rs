//! Sets of GTIDs, and what stored positions depend on.

use super::GtidSet;
use crate::capture::position::Position;
use crate::capture::tables::{Captured, sum_checksums};
use crate::catalog::{Column, Table};

fn parse(text: &str) -> GtidSet {
    GtidSet::try_from(text.to_string()).unwrap()
}

#[test]
fn ranges_merge_only_if_they_touch() {
    let mut set = parse("B:1-3:5:9-10:tag:1,\na:2");
    assert_eq!(String::from(set.clone()), "a:2-2,b:1-3:5-5:9-10,b:tag:1-1");
    set.add("b", 4, 4);
    set.add("b", 7, 7);
    assert_eq!(String::from(set.clone()), "a:2-2,b:1-5:7-7:9-10,b:tag:1-1");
    assert!(set.includes(&parse("b:2-5:tag:1")) && set.includes(&parse("")));
    assert!(!set.includes(&parse("b:5-7")) && !set.includes(&parse("b:tag:2")) && !set.includes(&parse("c:1")));
}

#[test]
fn a_position_of_the_first_release_is_read() {
    let text = r#"{"file":"changes.000002","offset":4,"created":1700000000,"server_id":"1","columns":7}"#;
    assert_eq!(serde_json::to_string(&Position::parse(text).unwrap()).unwrap(), text);
}

/// The expected values are zlib's CRC-32 of the definitions.
#[test]
fn checksums_do_not_change() {
    let columns = [["id", "int", "int", "", "PRI", "NO"], ["v", "varchar", "varchar(5)", "utf8mb4", "", "YES"]];
    let columns = columns.map(|column| Column::parse(column.map(String::from))).into();
    let table = Table { schema: "shop".into(), name: "t".into(), columns, ..Table::default() };
    let captured = Captured::new(table.describe(), &table).unwrap();
    assert_eq!(sum_checksums(std::iter::once(&captured)), 3_720_248_767);
    assert_eq!(captured.compute_checksum(), 1_844_222_560);
}
