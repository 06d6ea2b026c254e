//! `unaccent` (<https://www.postgresql.org/docs/15/unaccent.html>), derived from Unicode's decompositions.

use std::collections::HashMap;
use std::sync::LazyLock;

use unicode_normalization::UnicodeNormalization;

use crate::error::refuse;
use crate::udf::{Form, Function, Type};

pub(super) const FUNCTION: Function = Function::new(
    "unaccent",
    "Removes accents, and spells ligatures and typographic punctuation in ASCII. The only dictionary is unaccent.",
    &[
        Form::new(&[Type::Text], Type::Text, |call| {
            call.map_text(|row| Ok(Some(remove_accents(call.text(0).value(row)))))
        }),
        Form::new(&[Type::Text, Type::Text], Type::Text, |call| {
            call.map_text(|row| match call.text(0).value(row) {
                "unaccent" | "public.unaccent" => Ok(Some(remove_accents(call.text(1).value(row)))),
                other => refuse("42704", format!("text search dictionary \"{other}\" does not exist")),
            })
        }),
    ],
);

/// Characters that do not decompose, each followed by its spelling.
const SPELLINGS: &str = "ÆAE æae ÐD ðd ØO øo ÞTH þth ßss ẞSS ĐD đd ĦH ħh ıi ĸq ĿL ŀl ŁL łl ŉ'n ŊN ŋn ŒOE œoe ŦT ŧt \
    ƁB ɓb ƊD ɗd ƉD ɖd ƐE ɛe ƑF ƒf ƗI ɨi ƘK ƙk ƝN ɲn ƲV ʋv ƳY ƴy ƵZ ƶz ǤG ǥg ɄU ʉu ЁЕ ёе \
    ¡! ¿? ©(C) ®(R) «<< »>> ‹< ›> ±+/- ×* ÷/ ⁄/ −- \u{ad}- ‐- ‑- ‒- –- —- ―- ‘' ’' ‚, ‛' “\" ”\" „,, ‟\" ′' ″\" ʹ' ʻ' ʼ' \
    ¼1/4 ½1/2 ¾3/4 、, 。. 〈< 〉> 《<< 》>> 〔[ 〕]";

fn is_accent(character: char) -> bool {
    matches!(character, '\u{300}'..='\u{362}')
}

fn build_replacements() -> HashMap<char, String> {
    let mut replacements = HashMap::new();
    for letter in ('\u{c0}'..='\u{3ce}').chain('\u{1e00}'..='\u{1ffc}') {
        let base = letter.nfd().next().filter(|base| matches!(base, 'A'..='Z' | 'a'..='z' | 'Α'..='Ω' | 'α'..='ω'));
        replacements.extend(base.map(|base| (letter, base.to_string())));
    }
    // Digraphs, ellipses, Roman numerals, ligatures and full-width forms.
    for form in ['Ĳ'..='ǳ', '․'..='…', '№'..='№', 'Ⅰ'..='ⅿ', 'ﬀ'..='ﬆ', '！'..='～'].into_iter().flatten()
    {
        let plain = String::from_iter(form.nfkd().filter(|part| !is_accent(*part)));
        replacements.extend(plain.is_ascii().then_some((form, plain)));
    }
    for mut entry in SPELLINGS.split(' ').map(str::chars) {
        replacements.extend(entry.next().map(|character| (character, entry.collect())));
    }
    replacements
}

fn remove_accents(text: &str) -> String {
    static REPLACEMENTS: LazyLock<HashMap<char, String>> = LazyLock::new(build_replacements);
    let mut plain = String::with_capacity(text.len());
    for character in text.chars().filter(|character| !is_accent(*character)) {
        match (!character.is_ascii()).then(|| REPLACEMENTS.get(&character)).flatten() {
            Some(replacement) => plain.push_str(replacement),
            None => plain.push(character),
        }
    }
    plain
}
