//! Searches of sorted keys, compared with a scan.

use arrow::array::{ArrayRef, StringViewArray};
use arrow::datatypes::DataType;
use arrow::row::{RowConverter, SortField};

use super::*;

#[test]
fn ranges_agree_with_a_scan() {
    let converter = RowConverter::new(vec![SortField::new(DataType::Utf8View)]).unwrap();
    let encode = |texts: &[String]| {
        let texts: ArrayRef = Arc::new(StringViewArray::from_iter_values(texts));
        converter.convert_columns(&[texts]).unwrap()
    };
    let short = |n: usize| format!("{:02}", n * 7 % 23);
    let long = |n: usize| format!("a prefix that all keys share {}", n * 7 % 23);
    let mixed = |n: usize| if n < 9 { short(n) } else { "x".repeat(n % 40) };
    for make in [&short as &dyn Fn(usize) -> String, &long, &mixed] {
        for count in [0, 1, 4, 5, 17, 300] {
            let texts = (0..count).map(make).collect::<Vec<_>>();
            let mut keys = KeyList::default();
            texts.chunks(7).for_each(|texts| keys.extend(&encode(texts)).unwrap());
            let sorted = keys.sort();
            let bounds = (0..24).map(make).chain([String::new(), "z".to_string()]).collect::<Vec<_>>();
            let encoded = encode(&bounds);
            for (from, to) in (0..bounds.len()).flat_map(|from| (0..bounds.len()).map(move |to| (from, to))) {
                let entries = sorted.find(encoded.row(from).data(), encoded.row(to).data());
                let mut found = entries.map(|entry| sorted.position(entry) as usize).collect::<Vec<_>>();
                assert!(found.is_sorted_by_key(|n| &texts[*n]));
                found.sort_unstable();
                let expected = (0..count).filter(|n| (&bounds[from]..&bounds[to]).contains(&&texts[*n]));
                assert_eq!(found, expected.collect::<Vec<_>>(), "{:?} to {:?}", bounds[from], bounds[to]);
            }
        }
    }
}
