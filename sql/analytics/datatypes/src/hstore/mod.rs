//! `hstore`: a map from text keys to text values (<https://www.postgresql.org/docs/15/hstore.html>).

mod codec;
mod convert;

use std::cmp::Ordering;
use std::collections::HashSet;

use arrow::array::{ArrayRef, AsArray, BooleanArray, StringViewArray};
use sightline_context::registry::Registry;
use sightline_passes::overload::{Call, Overload, SUBSCRIPT};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::ExtensionType::Hstore;
use sightline_types::extension::hstore::{Pair, read_pairs, write_pairs};
use sightline_types::json::value::key_order;
use sightline_types::sql_type::SqlType::{self, Boolean, Text};

const HSTORE: SqlType = Hstore.sql();

type Body = fn(&Call) -> Result<ArrayRef>;

pub(crate) fn register(registry: &mut Registry) {
    registry.add(codec::CODEC);
    convert::register(registry);
    let texts = || build_array_type(Text);
    // Only the first name of a function is documented.
    let mut add = |operators: &[&'static str],
                   names: &[&'static str],
                   right: SqlType,
                   result: SqlType,
                   body: Body,
                   description| {
        for operator in operators {
            registry.add(Overload::operator(operator, [HSTORE, right.clone()], result.clone(), body));
        }
        for (n, name) in names.iter().enumerate() {
            let function = Overload::function(name, [HSTORE, right.clone()], result.clone(), body);
            registry.add(if n == 0 { function.describe(description) } else { function });
        }
    };
    let deletes = "The `hstore` without these keys or pairs, as by `-`.";
    add(&["->", SUBSCRIPT], &["fetchval"], Text, Text, fetch_value, "The value of a key, as by `->`.");
    add(&["->"], &["slice_array"], texts(), texts(), fetch_values, "The values of these keys, as by `->`.");
    add(&["?"], &["exist", "isexists"], Text, Boolean, has_key, "Whether it has the key, as by `?`.");
    add(&[], &["defined", "isdefined"], Text, Boolean, has_value, "Whether the key has a value other than NULL.");
    add(&["?|"], &["exists_any"], texts(), Boolean, |call| has_keys(call, false), "Whether it has one of the keys.");
    add(&["?&"], &["exists_all"], texts(), Boolean, |call| has_keys(call, true), "Whether it has all of the keys.");
    add(&["@>"], &["hs_contains"], HSTORE, Boolean, |call| contains_pairs(call, 0, 1), "The operator `@>`.");
    add(&["<@"], &["hs_contained"], HSTORE, Boolean, |call| contains_pairs(call, 1, 0), "The operator `<@`.");
    add(
        &["||"],
        &["hs_concat"],
        HSTORE,
        HSTORE,
        merge_pairs,
        "The pairs of both. For a key of both, the second counts.",
    );
    add(&["-"], &["delete"], Text, HSTORE, delete_key, deletes);
    add(&["-"], &["delete"], texts(), HSTORE, |call| filter_keys(call, false), deletes);
    add(&["-"], &["delete"], HSTORE, HSTORE, delete_pairs, deletes);
    add(&[], &["slice"], texts(), HSTORE, |call| filter_keys(call, true), "The pairs with these keys.");
    let tests = [Ordering::is_lt, Ordering::is_le, Ordering::is_gt, Ordering::is_ge];
    for (name, test) in ["#<#", "#<=#", "#>#", "#>=#"].into_iter().zip(tests) {
        registry.add(Overload::operator(name, [HSTORE, HSTORE], Boolean, move |call| compare_values(call, test)));
    }
}

fn build_array_type(element: SqlType) -> SqlType {
    SqlType::Array(Box::new(element))
}

fn refuse_null_key() -> Error {
    Error::new(SqlState::new("22004"), "null value not allowed for hstore key")
}

/// The pairs of one value, for looking up several keys.
struct SortedPairs<'a>(Vec<Pair<'a>>);

impl<'a> SortedPairs<'a> {
    fn read(stored: &'a [u8]) -> SortedPairs<'a> {
        SortedPairs(read_pairs(stored).collect())
    }

    fn find(&self, key: &str) -> Option<Pair<'a>> {
        self.0.binary_search_by(|pair| key_order(pair.0, key)).ok().map(|n| self.0[n])
    }

    fn contains(&self, pair: Pair) -> bool {
        self.find(pair.0) == Some(pair)
    }
}

/// The pair of the first argument whose key is the second.
fn find_pair<'a>(call: &'a Call, row: usize) -> Option<Pair<'a>> {
    let wanted = call.text(1, row);
    read_pairs(call.bytes(0, row)).find(|(key, _)| *key == wanted)
}

fn test_rows(call: &Call, test: impl Fn(usize) -> bool) -> Result<ArrayRef> {
    call.map::<BooleanArray, _>(|row| Ok(Some(test(row))))
}

fn build_values(call: &Call, write: impl Fn(usize, &mut Vec<u8>)) -> Result<ArrayRef> {
    call.map_values(Hstore, |row, out| {
        write(row, out);
        Ok(true)
    })
}

fn fetch_value(call: &Call) -> Result<ArrayRef> {
    call.map::<StringViewArray, _>(|row| Ok(find_pair(call, row).and_then(|(_, value)| value)))
}

fn fetch_values(call: &Call) -> Result<ArrayRef> {
    call.map_text_arrays(|row| {
        let pairs = SortedPairs::read(call.bytes(0, row));
        Ok(call.list(1, row).as_string_view().iter().map(|key| pairs.find(key?)?.1).collect())
    })
}

fn has_key(call: &Call) -> Result<ArrayRef> {
    test_rows(call, |row| find_pair(call, row).is_some())
}

fn has_value(call: &Call) -> Result<ArrayRef> {
    test_rows(call, |row| matches!(find_pair(call, row), Some((_, Some(_)))))
}

fn has_keys(call: &Call, needs_all: bool) -> Result<ArrayRef> {
    test_rows(call, |row| {
        let (pairs, keys) = (SortedPairs::read(call.bytes(0, row)), call.list(1, row));
        let (mut keys, is_present) = (keys.as_string_view().iter().flatten(), |key| pairs.find(key).is_some());
        if needs_all { keys.all(is_present) } else { keys.any(is_present) }
    })
}

fn contains_pairs(call: &Call, whole: usize, part: usize) -> Result<ArrayRef> {
    test_rows(call, |row| {
        let pairs = SortedPairs::read(call.bytes(whole, row));
        read_pairs(call.bytes(part, row)).all(|pair| pairs.contains(pair))
    })
}

fn compare_values(call: &Call, test: fn(Ordering) -> bool) -> Result<ArrayRef> {
    test_rows(call, |row| {
        let (mut left, mut right) = (Vec::new(), Vec::new());
        codec::write_key(call.bytes(0, row), &mut left);
        codec::write_key(call.bytes(1, row), &mut right);
        test(left.cmp(&right))
    })
}

fn merge_pairs(call: &Call) -> Result<ArrayRef> {
    build_values(call, |row, out| {
        write_pairs(read_pairs(call.bytes(1, row)).chain(read_pairs(call.bytes(0, row))), out)
    })
}

fn delete_key(call: &Call) -> Result<ArrayRef> {
    build_values(call, |row, out| {
        write_pairs(read_pairs(call.bytes(0, row)).filter(|(key, _)| *key != call.text(1, row)), out)
    })
}

fn filter_keys(call: &Call, keeps_listed: bool) -> Result<ArrayRef> {
    build_values(call, |row, out| {
        let keys = call.list(1, row);
        let keys: HashSet<&str> = keys.as_string_view().iter().flatten().collect();
        write_pairs(read_pairs(call.bytes(0, row)).filter(|(key, _)| keys.contains(key) == keeps_listed), out);
    })
}

fn delete_pairs(call: &Call) -> Result<ArrayRef> {
    build_values(call, |row, out| {
        let deleted = SortedPairs::read(call.bytes(1, row));
        write_pairs(read_pairs(call.bytes(0, row)).filter(|pair| !deleted.contains(*pair)), out);
    })
}
