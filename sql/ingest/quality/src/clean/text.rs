//! `clean_text(text)`.

use arrow::array::StringViewArray;
use sightline_context::registry::Registry;
use sightline_passes::overload::Overload;
use sightline_types::sql_type::SqlType;
use unicode_normalization::UnicodeNormalization;

pub(super) fn register(registry: &mut Registry) {
    let function = Overload::function("clean_text", [SqlType::Text], SqlType::Text, |call| {
        call.map::<StringViewArray, String>(|row| Ok(clean_text(call.text(0, row))))
    });
    registry.add(function.describe(
        "Removes invisible characters, collapses and trims white space, and composes accents. NULL if nothing is left.",
    ));
}

fn clean_text(text: &str) -> Option<String> {
    let visible = text.chars().filter(|c| !is_invisible(*c)).nfc().collect::<String>();
    let words = Vec::from_iter(visible.split_whitespace());
    (!words.is_empty()).then(|| words.join(" "))
}

/// Control characters, the soft hyphen, zero-width spaces and direction marks. Joiners stay, since they change how words and
/// emoji are drawn.
fn is_invisible(c: char) -> bool {
    c.is_control() && !c.is_whitespace()
        || matches!(c, '\u{ad}' | '\u{200b}' | '\u{2060}' | '\u{feff}')
        || matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Prepares a value for a parser: also replaces full-width digits and punctuation by ASCII.
pub(super) fn fold_text(text: &str) -> String {
    let fold = |c: char| match c {
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(u32::from(c) - 0xfee0).unwrap_or(c),
        '\u{2010}'..='\u{2013}' | '\u{2212}' => '-',
        '\u{2019}' => '\'',
        _ if c.is_whitespace() => ' ',
        _ => c,
    };
    text.chars().filter(|c| !is_invisible(*c)).map(fold).collect()
}
