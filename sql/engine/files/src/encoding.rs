//! Guesses the encoding of a text file without a byte order mark.

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{DecoderResult, EUC_JP, EUC_KR, Encoding, GB18030, GBK, UTF_8, UTF_16BE, UTF_16LE};
use memchr::memchr;
use sightline_types::error::{Error, Result, SqlState};

pub(crate) const HINT: &str = "Name the file's encoding, as in encoding => 'gb18030' or encoding => 'windows-1252'.";

/// The detector reads this many bytes of the lines that are not ASCII.
const DETECTOR_BYTES: usize = 64 << 10;
/// With fewer non-ASCII bytes, the detector often confuses the East Asian encodings.
const RELIABLE_BYTES: usize = 200;

/// Returns the encoding of a file that starts with `start`, and whether the guess is reliable.
///
/// # Errors
/// 22021 for binary data and for a mix of encodings.
pub(crate) fn guess(start: &[u8], whole: bool, name: &str) -> Result<(&'static Encoding, bool)> {
    let is_utf8 = std::str::from_utf8(start).map_or_else(|e| e.error_len().is_none() && !whole, |_| true);
    let unknown = |why: &str| {
        let message = format!("could not tell the encoding of file \"{name}\": {why}");
        Error::new(SqlState::CHARACTER_NOT_IN_REPERTOIRE, message)
    };
    if memchr(0, start).is_some() {
        // In UTF-16, ASCII characters have a zero byte on one side. Few other characters have one on the other side.
        let zeros = |odd: usize| start.iter().skip(odd).step_by(2).filter(|b| **b == 0).count();
        let (even, odd) = (zeros(0), zeros(1));
        if even.min(odd) * 4 < even.max(odd) && (even + odd) * 8 > start.len() {
            return Ok((if odd > even { UTF_16LE } else { UTF_16BE }, true));
        }
        return Err(unknown("it has zero bytes, which no text has").hint(match start {
            [b'P', b'K', ..] => "It is a zip archive. If it is an Excel workbook, use read_xlsx or format=xlsx.",
            [b'O', b'b', b'j', 1, ..] => "It is an Avro file. Use read_avro or format=avro.",
            [b'P', b'A', b'R', b'1', ..] => "It is a Parquet file. Use read_parquet or format=parquet.",
            _ => "Remove the zero bytes, or name the encoding, as in encoding => 'utf-16le'.",
        }));
    }
    if is_utf8 {
        return Ok((UTF_8, true));
    }
    let lines = || start.split_inclusive(|b| matches!(b, b'\n' | b'\r')).filter(|line| !line.is_ascii());
    // A few lines of a long file in another encoding can be valid UTF-8 by chance.
    if lines().filter(|line| looks_like_utf8(line)).count() * 20 >= lines().count() {
        return Err(unknown("some lines are UTF-8, others are not").hint("Name it, as in encoding => 'gb18030'."));
    }
    let mut text = Vec::new();
    for line in lines() {
        text.extend_from_slice(&line[..line.len().min(DETECTOR_BYTES)]);
        if text.len() >= DETECTOR_BYTES {
            break;
        }
    }
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&text, false);
    let non_ascii = text.iter().filter(|b| !b.is_ascii()).count();
    let mut guess = detector.guess(None, Utf8Detection::Deny);
    let chinese = decodes(GB18030, &text, whole && text.len() < DETECTOR_BYTES) && is_common_chinese(&text, guess);
    // The detector takes repetitive Chinese for kanji, but Japanese without any kana is rare.
    if chinese && guess == EUC_JP && !has_kana(&text) {
        return Ok((GB18030, false));
    }
    if guess == GBK || chinese && non_ascii < RELIABLE_BYTES {
        return Ok((GB18030, guess == GBK && chinese || non_ascii >= RELIABLE_BYTES));
    }
    if guess.is_single_byte() && non_ascii < 16 {
        // A few accents fit many code pages. A western domain makes the detector prefer the most common one.
        guess = detector.guess(Some(b"fr"), Utf8Detection::Deny);
    }
    Ok((guess, !guess.is_single_byte() && non_ascii >= RELIABLE_BYTES))
}

/// Whether a line is UTF-8 with a three-byte character, or with an accented letter next to an ASCII letter.
fn looks_like_utf8(line: &[u8]) -> bool {
    let accent = |bytes: &[u8]| {
        matches!(bytes[1], 0xc3..=0xc5) && (bytes[0].is_ascii_alphabetic() || bytes[3].is_ascii_alphabetic())
    };
    std::str::from_utf8(line).is_ok_and(|text| text.chars().any(|c| c >= '\u{800}') || line.windows(4).any(accent))
}

fn has_kana(text: &[u8]) -> bool {
    EUC_JP
        .decode_without_bom_handling(text)
        .0
        .chars()
        .any(|c| matches!(c, '\u{3041}'..='\u{30ff}' | '\u{ff66}'..='\u{ff9f}'))
}

fn decodes(encoding: &'static Encoding, text: &[u8], whole: bool) -> bool {
    let mut decoder = encoding.new_decoder_without_bom_handling();
    let mut out = vec![0; decoder.max_utf8_buffer_length_without_replacement(text.len()).unwrap_or(0)];
    decoder.decode_to_utf8_without_replacement(text, &mut out, whole).0 == DecoderResult::InputEmpty
}

/// Whether most characters of valid GB18030 text are the hanzi and punctuation of GB 2312, and not more likely Hangul.
fn is_common_chinese(text: &[u8], guess: &'static Encoding) -> bool {
    let (mut all, mut common, mut beyond_hangul) = (0, 0, false);
    let mut bytes = text.iter().copied();
    while let Some(lead) = bytes.find(|b| !b.is_ascii()) {
        let trail = bytes.next().unwrap_or(0);
        all += 1;
        common += usize::from(matches!(lead, 0xa1..=0xa3 | 0xb0..=0xf7) && trail >= 0xa1);
        beyond_hangul |= lead > 0xc8;
    }
    common * 4 >= all * 3 && (guess != EUC_KR || beyond_hangul || all < 6)
}
