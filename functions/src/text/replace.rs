//! `replace(text, from, to)`: every `from`; an empty one is nowhere.

use arrow::array::ArrayRef;
use datafusion_common::Result;

use super::substring_search::cache_finders;
use crate::udf::{Call, Form, Function, Type, check_text};

pub(super) const FUNCTION: Function = Function::new(
    "replace",
    "Replaces every occurrence of a text by another.",
    &[Form::new(&[Type::Text, Type::Text, Type::Text], Type::Text, replace)],
);

fn replace(call: &Call) -> Result<ArrayRef> {
    let finders = cache_finders();
    let [texts, olds, news] = [0, 1, 2].map(|n| call.text(n));
    call.write_text(|row, out| {
        let (text, old, new) = (texts.value(row), olds.value(row), news.value(row));
        let (finder, mut kept) = (finders.get(old)?, 0);
        if !old.is_empty() {
            if new.len() > old.len() {
                let growth = finder.find_iter(text.as_bytes()).count().saturating_mul(new.len() - old.len());
                check_text(text.len().saturating_add(growth))?;
            }
            for start in finder.find_iter(text.as_bytes()) {
                out.push_str(&text[kept..start]);
                out.push_str(new);
                kept = start + old.len();
            }
        }
        out.push_str(&text[kept..]);
        Ok(())
    })
}
