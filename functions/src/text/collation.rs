//! Sort keys for the orders of languages, by ICU4X.
//!
//! A key is ICU's sort key, a zero byte and the text. ICU's part has no zero byte, so keys compare as bytes, texts that the language
//! ranks alike are ordered by code point as in PostgreSQL, and the text can be read back. Keys are never stored, since they change
//! with ICU's data.

use std::borrow::Cow;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BinaryBuilder, ListArray, StringViewBuilder};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Field};
use datafusion_common::{Result, internal_datafusion_err};
use icu_collator::CollatorBorrowed;
use icu_collator::options::{AlternateHandling, CaseLevel, CollatorOptions, MaxVariable, Strength};
use icu_locale_core::Locale;
use sightline_types::error::{self, Error, SqlState};

use crate::check_batch;
use crate::comparable::own_values;

/// The keywords and values of `de@collation=phonebook`, and what they are in a language tag.
const LEGACY_WORDS: [(&str, &str); 21] = [
    ("colalternate", "ka"),
    ("colbackwards", "kb"),
    ("colcasefirst", "kf"),
    ("colcaselevel", "kc"),
    ("collation", "co"),
    ("colnormalization", "kk"),
    ("colnumeric", "kn"),
    ("colreorder", "kr"),
    ("colstrength", "ks"),
    ("maxvariable", "kv"),
    ("dictionary", "dict"),
    ("phonebook", "phonebk"),
    ("traditional", "trad"),
    ("non-ignorable", "noignore"),
    ("primary", "level1"),
    ("secondary", "level2"),
    ("tertiary", "level3"),
    ("quaternary", "level4"),
    ("identical", "identic"),
    ("no", "false"),
    ("yes", "true"),
];

/// The differences between texts that their type ignores.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Folding {
    None,
    /// Trailing blanks, as in `character`.
    Padding,
    /// As in `citext`.
    Case,
}

/// What keys are for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Equal values have equal keys.
    Compare,
    /// A key keeps the spelling of its text, which is read back, as for `min`.
    Choose,
}

/// The order of one locale.
#[derive(Debug)]
pub struct Collator(CollatorBorrowed<'static>);

impl Collator {
    /// Takes a language tag such as `de-u-co-phonebk`, or ICU's older form. A language without rules gets the root order.
    ///
    /// # Errors
    /// 22023 for a malformed locale; 0A000 for a keyword that ICU4X cannot follow.
    pub fn new(locale: &str) -> error::Result<Collator> {
        let invalid = || {
            Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("could not open collator for locale \"{locale}\""))
                .hint("Use a language tag such as \"sv\" or \"de-u-co-phonebk\".")
        };
        let parsed = build_language_tag(locale).and_then(|tag| Locale::try_from_str(&tag).ok()).ok_or_else(invalid)?;
        let mut options = CollatorOptions::default();
        for (key, value) in parsed.extensions.unicode.keywords.iter() {
            // The parser turns `true` into an empty value. ICU4X reads `co`, `kf` and `kn` itself, and always normalises.
            match (key.as_str(), value.to_string().as_str()) {
                ("ka", "noignore") => options.alternate_handling = Some(AlternateHandling::NonIgnorable),
                ("ka", "shifted") => options.alternate_handling = Some(AlternateHandling::Shifted),
                ("kc", "") => options.case_level = Some(CaseLevel::On),
                ("kc", "false") => options.case_level = Some(CaseLevel::Off),
                ("ks", "level1") => options.strength = Some(Strength::Primary),
                ("ks", "level2") => options.strength = Some(Strength::Secondary),
                ("ks", "level3") => options.strength = Some(Strength::Tertiary),
                ("ks", "level4") => options.strength = Some(Strength::Quaternary),
                ("ks", "identic") => options.strength = Some(Strength::Identical),
                ("kv", "space") => options.max_variable = Some(MaxVariable::Space),
                ("kv", "punct") => options.max_variable = Some(MaxVariable::Punctuation),
                ("kv", "symbol") => options.max_variable = Some(MaxVariable::Symbol),
                ("kv", "currency") => options.max_variable = Some(MaxVariable::Currency),
                ("kf", "upper" | "lower" | "false") | ("kk" | "kn", "" | "false") => {}
                ("ka" | "kc" | "kf" | "kk" | "kn" | "ks" | "kv", _) => return Err(invalid()),
                ("kb" | "kr" | "vt", _) | ("co", "big5han" | "gb2312" | "search" | "searchjl") => {
                    return Err(Error::unsupported(format!(
                        "the setting \"{key}\" of locale \"{locale}\" is not supported"
                    )));
                }
                _ => {}
            }
        }
        CollatorBorrowed::try_new((&parsed).into(), options).map(Collator).map_err(|_| invalid())
    }

    /// ICU's key alone, which is the same for texts that the language ranks alike.
    pub fn build_key(&self, text: &str) -> Vec<u8> {
        let mut key = Vec::new();
        let Ok(()) = self.0.write_sort_key_to(text, &mut key);
        key
    }

    /// The keys of texts; for arrays of texts, arrays of keys.
    ///
    /// # Errors
    /// 53200 if the keys of one batch are too large.
    pub fn encode_keys(&self, values: &ArrayRef, folding: Folding, purpose: Purpose) -> Result<ArrayRef> {
        if let Some(lists) = values.as_list_opt() {
            return map_elements(lists, &|elements| self.encode_keys(elements, folding, purpose));
        }
        let texts = cast(values, &DataType::Utf8View)?;
        let (mut keys, mut key) = (BinaryBuilder::with_capacity(texts.len(), 0), Vec::new());
        for text in texts.as_string_view() {
            let Some(text) = text else {
                keys.append_null();
                continue;
            };
            let folded = match folding {
                Folding::None => Cow::Borrowed(text),
                Folding::Padding => Cow::Borrowed(text.trim_end_matches(' ')),
                Folding::Case => Cow::Owned(text.to_lowercase()),
            };
            key.clear();
            let Ok(()) = self.0.write_sort_key_to(&folded, &mut key);
            key.push(0);
            key.extend_from_slice(if purpose == Purpose::Choose { text.as_bytes() } else { folded.as_bytes() });
            check_batch(keys.values_slice().len() + key.len())?;
            keys.append_value(&key);
        }
        Ok(Arc::new(keys.finish()))
    }
}

/// The texts that keys were made of.
///
/// # Errors
/// XX000 for other bytes.
pub fn decode_keys(keys: &ArrayRef) -> Result<ArrayRef> {
    if let Some(lists) = keys.as_list_opt() {
        return map_elements(lists, &decode_keys);
    }
    let keys = cast(keys, &DataType::Binary)?;
    let mut texts = StringViewBuilder::with_capacity(keys.len());
    for key in keys.as_binary::<i32>() {
        let text = key.map(|key| {
            let text = memchr::memchr(0, key).and_then(|end| str::from_utf8(&key[end + 1..]).ok());
            text.ok_or_else(|| internal_datafusion_err!("a sort key has no text"))
        });
        texts.append_option(text.transpose()?);
    }
    Ok(Arc::new(texts.finish()))
}

fn map_elements(lists: &ListArray, convert: &dyn Fn(&ArrayRef) -> Result<ArrayRef>) -> Result<ArrayRef> {
    let (offsets, elements) = own_values(lists);
    let elements = convert(&elements)?;
    let field = Arc::new(Field::new_list_field(elements.data_type().clone(), true));
    Ok(Arc::new(ListArray::try_new(field, offsets, elements, lists.nulls().cloned())?))
}

/// Turns `de_DE.utf8@collation=phonebook` into `de-de-u-co-phonebk`. A language tag stays as it is.
fn build_language_tag(locale: &str) -> Option<String> {
    let locale = locale.to_ascii_lowercase();
    let (language, keywords) = locale.split_once('@').unwrap_or((&locale, ""));
    let mut tag = match language.split('.').next()? {
        "" | "root" => "und".to_owned(),
        language => language.replace('_', "-"),
    };
    for keyword in keywords.split(';').filter(|keyword| !keyword.is_empty()) {
        if !tag.contains("-u-") {
            tag.push_str("-u");
        }
        for word in <[&str; 2]>::from(keyword.split_once('=')?).map(str::trim) {
            tag.push('-');
            tag.push_str(LEGACY_WORDS.iter().find(|(old, _)| *old == word).map_or(word, |(_, new)| new));
        }
    }
    Some(tag)
}
