//! Measures text, and breaks it into lines by the rules of Unicode, which cover Chinese punctuation.

use std::ops::Range;

use unicode_linebreak::{BreakOpportunity, linebreaks};

use super::paged::measure_char;

/// Absorbs rounding, so that text fits a width that was measured from it.
const TOLERANCE: f32 = 0.01;

/// Replaces the control characters that a font cannot draw. Line feeds stay.
pub fn clean_text(text: &str) -> String {
    let is_invisible = |c: &char| matches!(c, '\r' | '\u{200b}'..='\u{200f}' | '\u{fe0f}' | '\u{feff}');
    text.chars().filter(|c| !is_invisible(c)).map(|c| if c.is_control() && c != '\n' { ' ' } else { c }).collect()
}

/// In em.
pub fn measure_text(text: &str) -> f32 {
    text.chars().map(measure_char).sum()
}

/// The width of the widest part that cannot be broken, in em.
pub fn measure_longest_word(text: &str) -> f32 {
    let mut start = 0;
    let words = linebreaks(text).map(|(end, _)| measure_text(text[std::mem::replace(&mut start, end)..end].trim_end()));
    words.fold(0.0, f32::max)
}

/// The byte ranges of the lines, without trailing spaces. A word that is wider than `room` em is broken anywhere.
pub fn break_lines(text: &str, room: f32) -> Vec<Range<usize>> {
    let room = room + TOLERANCE;
    if !text.contains('\n') && measure_text(text) <= room {
        return std::iter::once(0..text.len()).collect();
    }
    let (mut lines, mut line_start, mut word_start, mut width) = (Vec::new(), 0, 0, 0.0);
    let mut end_line = |start: &mut usize, end: usize| {
        lines.push(*start..*start + text[*start..end].trim_end().len());
        *start = end;
    };
    for (word_end, opportunity) in linebreaks(text) {
        let word = &text[word_start..word_end];
        let visible = word.trim_end();
        if word_start > line_start && width + measure_text(visible) > room {
            end_line(&mut line_start, word_start);
            width = 0.0;
        }
        for (at, c) in visible.char_indices() {
            if width + measure_char(c) > room && word_start + at > line_start {
                end_line(&mut line_start, word_start + at);
                width = 0.0;
            }
            width += measure_char(c);
        }
        width += measure_text(&word[visible.len()..]);
        if opportunity == BreakOpportunity::Mandatory {
            end_line(&mut line_start, word_end);
            width = 0.0;
        }
        word_start = word_end;
    }
    lines
}
