//! Finds a character class, or a run of it such as `[0-9]+`, by a table. For such short matches, starting the regex engine takes
//! longer than the search.

use std::ops::Range;

use regex::Regex;

/// An expression that is one class, with or without `+`.
#[derive(Clone, Debug)]
pub(crate) struct ClassRun {
    /// Decides on characters beyond ASCII.
    pub(crate) regex: Regex,
    members: [bool; 128],
    repeats: bool,
}

impl ClassRun {
    /// None for any other expression.
    pub(crate) fn recognize(regex: &Regex) -> Option<ClassRun> {
        let text = regex.as_str();
        let class = text.strip_suffix('+').unwrap_or(text);
        let is_class = matches!(class.as_bytes(), [b'[', inner @ .., b']'] if !inner.contains(&b']'));
        let is_member = |byte: usize| regex.is_match(char::from(byte as u8).encode_utf8(&mut [0]));
        is_class.then(|| ClassRun {
            regex: regex.clone(),
            members: std::array::from_fn(is_member),
            repeats: class != text,
        })
    }

    /// The first match from a byte on.
    pub(crate) fn find(&self, text: &str, from: usize) -> Option<Range<usize>> {
        let (bytes, is_member) = (text.as_bytes(), |byte: &u8| self.members.get(usize::from(*byte)).copied());
        let start = from + bytes[from..].iter().position(|byte| is_member(byte) != Some(false))?;
        let length = bytes[start..].iter().take(if self.repeats { usize::MAX } else { 1 });
        let end = start + length.take_while(|byte| is_member(byte) == Some(true)).count();
        if end == start || (self.repeats && bytes.get(end).is_some_and(|byte| !byte.is_ascii())) {
            return self.regex.find_at(text, start).map(|found| found.range());
        }
        Some(start..end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_finds_what_the_engine_finds() {
        let text = "took=12ms 第３4次5 ab_c\té\n77";
        for pattern in ["[0-9]+", "[0-9]", r"[\d]+", r"[^\w]", r"[\s]+", "[^a-z]+", "[é次_]+", "[#]"] {
            let regex = Regex::new(pattern).unwrap();
            let run = ClassRun::recognize(&regex).unwrap();
            for from in text.char_indices().map(|(at, _)| at).chain([text.len()]) {
                assert_eq!(
                    run.find(text, from),
                    regex.find_at(text, from).map(|found| found.range()),
                    "{pattern} {from}"
                );
            }
        }
        for pattern in ["[a][b]", "[a]*", "[a]+?", "[a]|[b]", r"\b", r"\+"] {
            assert!(ClassRun::recognize(&Regex::new(pattern).unwrap()).is_none(), "{pattern}");
        }
    }
}
