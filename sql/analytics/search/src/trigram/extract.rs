//! Splits a text into trigrams.

use sightline_context::error::from_datafusion;
use sightline_functions::check_batch;
use sightline_types::error::Result;

/// Three ASCII characters, or a hash of three others. The bytes are signed, because `show_trgm` sorts them so.
pub(super) type Trigram = [i8; 3];

/// An upper bound on the memory that a comparison needs for each byte of a text.
const WORKING_BYTES: usize = 32;

/// The remainders of CRC-32.
static CRC_TABLE: [u32; 256] = {
    let (mut table, mut step) = ([0; 256], 0);
    while step < 256 * 8 {
        let value = if step % 8 == 0 { step as u32 / 8 } else { table[step / 8] };
        table[step / 8] = (value >> 1) ^ ((value & 1) * 0xedb8_8320);
        step += 1;
    }
    table
};

/// A trigram at its place in a text.
pub(super) struct Occurrence {
    pub(super) trigram: Trigram,
    pub(super) starts_word: bool,
    pub(super) ends_word: bool,
}

/// Letters and digits, but not fractions or raised and circled numbers.
fn is_in_word(c: char) -> bool {
    c.is_alphabetic() || (c.is_numeric() && !matches!(c, '²'..='¾' | '\u{2070}'..='\u{32bf}'))
}

/// Each word is put in lower case, with two spaces before it and one behind.
pub(super) fn list_occurrences(text: &str) -> Result<Vec<Occurrence>> {
    check_batch(text.len() * WORKING_BYTES).map_err(from_datafusion)?;
    let mut occurrences = Vec::with_capacity(text.len() + 1);
    for word in text.split(|c| !is_in_word(c)).filter(|word| !word.is_empty()) {
        let mut window = [' '; 3];
        for next in word.chars().filter_map(|c| c.to_lowercase().next()).chain([' ']) {
            window = [window[1], window[2], next];
            occurrences.push(Occurrence {
                trigram: pack_trigram(window),
                starts_word: window[1] == ' ',
                ends_word: next == ' ',
            });
        }
    }
    Ok(occurrences)
}

/// The distinct trigrams, sorted.
pub(super) fn list_distinct(text: &str) -> Result<Vec<Trigram>> {
    let mut trigrams = Vec::from_iter(list_occurrences(text)?.into_iter().map(|occurrence| occurrence.trigram));
    trigrams.sort_unstable();
    trigrams.dedup();
    Ok(trigrams)
}

fn pack_trigram(characters: [char; 3]) -> Trigram {
    if characters.iter().all(char::is_ascii) {
        return characters.map(|c| c as i8);
    }
    // PostgreSQL's legacy CRC shifts the other way than the standard one, so no library computes it.
    let mut crc = u32::MAX;
    for character in characters {
        for byte in character.encode_utf8(&mut [0; 4]).bytes() {
            crc = (crc << 8) ^ CRC_TABLE[usize::from((crc >> 24) as u8 ^ byte)];
        }
    }
    let [low @ .., _] = (!crc).to_le_bytes();
    low.map(u8::cast_signed)
}

pub(super) fn format_trigram(trigram: Trigram) -> String {
    let bytes = trigram.map(i8::cast_unsigned);
    match bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || *byte == b' ') {
        true => String::from_iter(bytes.map(char::from)),
        false => format!("0x{:02x}{:02x}{:02x}", bytes[0], bytes[1], bytes[2]),
    }
}
