//! The generated names of keys.

use sightline_session::statement::table::keys::made_up;

#[test]
fn long_names_are_cut_evenly() {
    assert_eq!(made_up("t", None, "pkey"), "t_pkey");
    assert_eq!(made_up("t", Some("a_b"), "key12"), "t_a_b_key12");
    let (long, other) = ("a".repeat(63), "b".repeat(40));
    assert_eq!(made_up(&long, None, "pkey"), format!("{}_pkey", "a".repeat(58)));
    assert_eq!(made_up(&long, Some(&other), "key"), format!("{}_{}_key", "a".repeat(29), "b".repeat(29)));
    assert_eq!(made_up(&"ä".repeat(31), Some("b"), "key"), format!("{}_b_key", "ä".repeat(28)));
}
