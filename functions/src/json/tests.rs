//! What is found in the text of random documents equals what is found in their parsed values.

use sightline_types::json::value::{Value, normalize};
use sightline_types::json::walk::{Keys, find_item, find_member, list_items, list_members};

use super::contains::{Pattern, has_key};

const STRINGS: [&str; 10] =
    ["", "a", "ab", "a\"", "\\", "a\\\\", "}]\", [{:", "line\nbreak", "名字", "more than sixteen bytes\""];
const NUMBERS: [&str; 7] = ["0", "1", "1.0", "10", "-1", "-1.00", "0.5"];

struct Generator(u64);

impl Generator {
    fn pick(&mut self, count: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % count
    }

    fn string(&mut self) -> String {
        STRINGS[self.pick(STRINGS.len())].to_string()
    }

    fn value(&mut self, depth: usize) -> Value {
        match self.pick(if depth == 0 { 4 } else { 9 }) {
            0 => [Value::Null, Value::Bool(false), Value::Bool(true)][self.pick(3)].clone(),
            1 => Value::Number(NUMBERS[self.pick(NUMBERS.len())].to_string()),
            2 | 3 => Value::Text(self.string()),
            4 | 5 => Value::List((0..self.pick(4)).map(|_| self.value(depth - 1)).collect()),
            _ => {
                let mut members = (0..self.pick(5)).map(|_| (self.string(), self.value(depth - 1))).collect();
                normalize(&mut members);
                Value::Object(members)
            }
        }
    }
}

/// Each with its text as `jsonb` shows it, and again with line breaks.
fn generate_documents(count: usize) -> impl Iterator<Item = (Value, String)> {
    let mut generator = Generator(1);
    (0..count).flat_map(move |_| {
        let (value, mut pretty) = (generator.value(3), " ".to_string());
        value.write_pretty(&mut pretty, 0);
        [(value.clone(), value.shown()), (value, pretty + "\n")]
    })
}

#[test]
fn members_and_items_are_those_of_the_parsed_value() {
    let parse = |text: &str| Value::parse(text).unwrap();
    for (value, text) in generate_documents(2000) {
        for key in STRINGS {
            for keys in [Keys::Repeated, Keys::Unique] {
                let found = find_member(&text, key, keys).unwrap().map(parse);
                assert_eq!(found.as_ref(), value.member(key), "{key} of {text}");
            }
            assert_eq!(has_key(&text, key).unwrap(), value.has(key), "{key} of {text}");
        }
        let items = if let Value::List(items) = &value { items.as_slice() } else { &[] };
        for position in 0..5 {
            assert_eq!(find_item(&text, position as i64).map(parse).as_ref(), items.get(position), "{text}");
            let from_end = find_item(&text, -1 - position as i64).map(parse);
            assert_eq!(from_end.as_ref(), items.iter().rev().nth(position), "{text}");
        }
    }
}

#[test]
fn containment_is_that_of_the_parsed_values() {
    let documents: Vec<_> = generate_documents(250).collect();
    let mut contained = 0;
    for (wanted, wanted_text) in &documents {
        let pattern = Pattern::parse(wanted_text).unwrap();
        for (value, text) in &documents {
            assert_eq!(pattern.is_in(text).unwrap(), value.contains(wanted), "{text} @> {wanted_text}");
            contained += usize::from(value.contains(wanted) && value != wanted);
        }
    }
    assert!(contained > 1000, "only {contained} documents contain another");
}

#[test]
fn the_last_of_repeated_keys_counts() {
    let text = r#"{"a":1,"b":{"a":2},"\u0061":3,"aa":4}"#;
    assert_eq!(find_member(text, "a", Keys::Repeated).unwrap(), Some("3"));
}

#[test]
fn a_walk_ends_within_a_text_that_is_cut_off() {
    for (_, text) in generate_documents(200) {
        for (end, _) in text.char_indices() {
            assert!(list_members(&text[..end]).into_iter().flatten().count() <= end);
            assert!(list_items(&text[..end]).into_iter().flatten().count() <= end);
        }
    }
}
