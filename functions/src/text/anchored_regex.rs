//! Plain anchored expressions, such as `^https?://(?:www\.)?([^/]+)/`, matched byte by byte: where a group is takes a tenth of
//! the time that a machine for all expressions needs.
//!
//! What is understood are characters, bracket expressions of ASCII, `.`, the quantifiers `?`, `*`, `+`, and groups, of which only
//! plain ones may be missing. For all else there is no [`Front`]. Of several ways the first is taken, as by the `regex` crate.

use std::ops::Range;

/// Tries after which a text is left to others: with several repetitions there may be very many.
const TRIES_MAX: u32 = 1000;

/// Bytes that may stand at a place.
#[derive(Clone, Copy, Debug, Default)]
struct Set([u64; 4]);

impl Set {
    const ALL: Set = Set([u64::MAX; 4]);

    fn has(&self, byte: u8) -> bool {
        self.0[usize::from(byte >> 6)] >> (byte & 63) & 1 == 1
    }

    fn add(&mut self, byte: u8) {
        self.0[usize::from(byte >> 6)] |= 1 << (byte & 63);
    }

    fn with(self, other: &Set) -> Set {
        Set(std::array::from_fn(|n| self.0[n] | other.0[n]))
    }

    fn negated(self) -> Set {
        Set(self.0.map(|part| !part))
    }

    fn meets(&self, other: &Set) -> bool {
        self.0.iter().zip(other.0).any(|(a, b)| a & b != 0)
    }

    /// Whether bytes of characters beyond ASCII are among them.
    fn has_others(&self) -> bool {
        self.0[2] | self.0[3] != 0
    }

    fn is_single(&self) -> bool {
        self.0.iter().map(|part| part.count_ones()).sum::<u32>() == 1
    }
}

#[derive(Clone, Debug)]
enum Step {
    One(Set),
    /// As many as there are, at least so many; with `exclusive` fewer would never do.
    Run {
        set: Set,
        least: usize,
        exclusive: bool,
    },
    /// These, or nothing.
    Maybe(Vec<Set>),
    /// The group begins or ends.
    Start,
    End,
}

/// A compiled expression.
#[derive(Clone, Debug)]
pub(super) struct Front {
    steps: Vec<Step>,
}

/// Too many tries.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Stuck;

impl Front {
    /// Of an expression that begins with `^`, to find a group of it.
    pub(super) fn new(pattern: &str, group: usize) -> Option<Front> {
        let mut parser = Parser { rest: pattern.strip_prefix('^')?.as_bytes(), steps: Vec::new(), groups: 0, group };
        parser.sequence(false)?;
        let mut steps = parser.steps;
        if !parser.rest.is_empty() || !steps.iter().any(|step| matches!(step, Step::End)) {
            return None;
        }
        let next = (1..=steps.len()).map(|n| following(&steps[n..])).collect::<Vec<_>>();
        for (step, next) in steps.iter_mut().zip(next) {
            if let Step::Run { set, exclusive, .. } = step {
                *exclusive = !set.meets(&next);
                // Else fewer might end inside of a character.
                if !*exclusive && set.has_others() && next.has_others() {
                    return None;
                }
            }
        }
        Some(Front { steps })
    }

    /// Where the group is, if the text begins so.
    ///
    /// # Errors
    /// [`Stuck`] if somebody else should look.
    pub(super) fn find(&self, text: &str) -> Result<Option<Range<usize>>, Stuck> {
        self.from(0, text.as_bytes(), 0, 0..0, &mut 0)
    }

    fn from(
        &self,
        step: usize,
        text: &[u8],
        mut at: usize,
        mut group: Range<usize>,
        tries: &mut u32,
    ) -> Result<Option<Range<usize>>, Stuck> {
        *tries += 1;
        if *tries > TRIES_MAX {
            return Err(Stuck);
        }
        for (n, step) in self.steps.iter().enumerate().skip(step) {
            match step {
                Step::One(set) => match text.get(at) {
                    Some(byte) if set.has(*byte) => at += 1,
                    _ => return Ok(None),
                },
                Step::Run { set, least, exclusive } => {
                    let most = text[at..].iter().take_while(|byte| set.has(**byte)).count();
                    if most < *least {
                        return Ok(None);
                    }
                    if !exclusive {
                        for taken in (*least..=most).rev() {
                            let found = self.from(n + 1, text, at + taken, group.clone(), tries)?;
                            if found.is_some() {
                                return Ok(found);
                            }
                        }
                        return Ok(None);
                    }
                    at += most;
                }
                Step::Maybe(sets) => {
                    let there = text.get(at..at + sets.len());
                    if there.is_some_and(|there| there.iter().zip(sets).all(|(byte, set)| set.has(*byte))) {
                        let found = self.from(n + 1, text, at + sets.len(), group.clone(), tries)?;
                        if found.is_some() {
                            return Ok(found);
                        }
                    }
                }
                Step::Start => group.start = at,
                Step::End => group.end = at,
            }
        }
        Ok(Some(group))
    }
}

/// What may stand first behind a step.
fn following(steps: &[Step]) -> Set {
    let mut all = Set::default();
    for step in steps {
        match step {
            Step::One(set) => return all.with(set),
            Step::Run { set, least, .. } => {
                all = all.with(set);
                if *least > 0 {
                    break;
                }
            }
            Step::Maybe(sets) => all = sets.first().map_or(all, |set| all.with(set)),
            Step::Start | Step::End => {}
        }
    }
    all
}

struct Parser<'a> {
    rest: &'a [u8],
    steps: Vec<Step>,
    /// Groups so far, and the one that is looked for.
    groups: usize,
    group: usize,
}

impl Parser<'_> {
    fn take(&mut self, text: &[u8]) -> bool {
        let found = self.rest.strip_prefix(text);
        self.rest = found.unwrap_or(self.rest);
        found.is_some()
    }

    /// Up to the end, or to that of the group.
    fn sequence(&mut self, inside: bool) -> Option<()> {
        while let Some((first, rest)) = self.rest.split_first() {
            match first {
                b')' => return inside.then_some(()),
                b'(' => {
                    self.rest = rest;
                    self.group()?;
                }
                _ => {
                    let set = self.atom()?;
                    self.repeated(set)?;
                }
            }
        }
        (!inside).then_some(())
    }

    fn group(&mut self) -> Option<()> {
        let kept = !self.take(b"?:");
        if kept && self.rest.starts_with(b"?") {
            return None;
        }
        self.groups += usize::from(kept);
        let wanted = kept && self.groups == self.group;
        let begin = self.steps.len();
        if wanted {
            self.steps.push(Step::Start);
        }
        self.sequence(true)?;
        if !self.take(b")") {
            return None;
        }
        if wanted {
            self.steps.push(Step::End);
        }
        if !self.is_quantified() {
            return Some(());
        }
        // A group that is kept would be empty or missing, which makes a difference.
        if kept || !self.take(b"?") || self.is_quantified() {
            return None;
        }
        let one = |step| if let Step::One(set) = step { Some(set) } else { None };
        let sets = self.steps.drain(begin..).map(one).collect::<Option<Vec<_>>>()?;
        self.steps.push(Step::Maybe(sets));
        Some(())
    }

    fn is_quantified(&self) -> bool {
        matches!(self.rest.first(), Some(b'?' | b'*' | b'+' | b'{'))
    }

    fn repeated(&mut self, set: Set) -> Option<()> {
        // A character beyond ASCII has several bytes: written down they follow each other, but cannot be repeated together; of
        // several such characters only a run is one of bytes.
        let (others, single) = (set.has_others(), set.is_single());
        let (step, fits) = match self.rest.first() {
            Some(b'?') => (Step::Maybe(vec![set]), !others),
            Some(b'*') => (Step::Run { set, least: 0, exclusive: false }, !others || !single),
            Some(b'+') => (Step::Run { set, least: 1, exclusive: false }, !others || !single),
            Some(b'{') => return None,
            _ => {
                self.steps.push(Step::One(set));
                return (!others || single).then_some(());
            }
        };
        self.steps.push(step);
        self.rest = &self.rest[1..];
        (fits && !self.is_quantified()).then_some(())
    }

    /// A character, or one of several.
    fn atom(&mut self) -> Option<Set> {
        let (first, rest) = self.rest.split_first()?;
        self.rest = rest;
        let only = |byte: u8| {
            let mut set = Set::default();
            set.add(byte);
            set
        };
        match first {
            b'.' => Some(Set::ALL),
            b'[' => self.bracket(),
            b'\\' => {
                let (escaped, rest) = self.rest.split_first()?;
                self.rest = rest;
                escaped.is_ascii_punctuation().then(|| only(*escaped))
            }
            b'^' | b'$' | b'*' | b'+' | b'?' | b'{' | b'}' | b'|' | b']' => None,
            byte => Some(only(*byte)),
        }
    }

    fn bracket(&mut self) -> Option<Set> {
        let negated = self.take(b"^");
        let end = self.rest.iter().position(|byte| *byte == b']').filter(|end| *end > 0)?;
        let (inside, rest) = self.rest.split_at(end);
        self.rest = &rest[1..];
        // Some say by two of these what is to be left out.
        let doubled = |pair: &[u8]| pair[0] == pair[1] && matches!(pair[0], b'-' | b'&' | b'~');
        if !inside.is_ascii() || inside.contains(&b'\\') || inside.contains(&b'[') || inside.windows(2).any(doubled) {
            return None;
        }
        let mut set = Set::default();
        let mut at = 0;
        while let Some(from) = inside.get(at) {
            let range = match inside.get(at + 1..at + 3) {
                Some([b'-', to]) => *from..=*to,
                _ => *from..=*from,
            };
            // A minus is a character only where it stands first or last.
            if range.is_empty() || (*from == b'-' && at > 0 && at + 1 < inside.len()) {
                return None;
            }
            at += if range.end() == from { 1 } else { 3 };
            range.for_each(|byte| set.add(byte));
        }
        Some(if negated { set.negated() } else { set })
    }
}

#[cfg(test)]
mod tests {
    use regex::RegexBuilder;

    use super::*;

    const PATTERNS: [&str; 18] = [
        r"^https?://(?:www\.)?([^/]+)/",
        r"^https?://([^/]+)/",
        r"^([^?]*)\?",
        r"^(a+)(b*)",
        r"^(?:ab)?(a*)b",
        r"^(.*)/",
        r"^(.+)b",
        r"^a?(a?)(a*)",
        r"^[^a]*(a)",
        r"^([a-c]+)[b-]",
        r"^(?:a(?:b)c)(d)?",
        r"^([/a]*)a([^a]*)/",
        r"^ä(b+)",
        r"^(ä)b",
        r"^[^/]*(b)",
        r"^([^a]+)ä",
        r"^(a*)(a*)(a*)(a*)b",
        r"^w*(ww\.)",
    ];

    /// Texts of few characters, so that many match.
    fn texts() -> impl Iterator<Item = String> {
        let parts = ["a", "b", "/", "ä", "w", "www.", "http://", "https://", "?", "\n", "c", "-", "d"];
        let mut seed = 7_u64;
        let mut next = move || {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (seed >> 33) as usize
        };
        (0..3000).map(move |n| (0..n % 9).map(|_| parts[next() % parts.len()]).collect())
    }

    #[test]
    fn groups_are_where_the_regex_crate_finds_them() {
        let mut understood = 0;
        for pattern in PATTERNS {
            let regex = RegexBuilder::new(pattern).dot_matches_new_line(true).build().expect("a pattern");
            for group in 1..regex.captures_len() {
                let Some(front) = Front::new(pattern, group) else { continue };
                understood += 1;
                for text in texts() {
                    let wanted = regex.captures(&text).map(|c| c.get(group).expect("no group is missing").range());
                    assert_eq!(front.find(&text), Ok(wanted), "group {group} of {pattern} in {text:?}");
                }
            }
        }
        assert!(understood >= 15, "{understood} are understood");
    }

    #[test]
    fn others_are_left_alone() {
        for pattern in
            [r"(a)", r"^(a|b)", r"^(\d+)", r"^(a{2})", r"^(a+?)b", r"^(a)?b", r"^([[:alpha:]])", r"^(.)b", r"^(a$)"]
        {
            assert!(Front::new(pattern, 1).is_none(), "{pattern}");
        }
        assert!(Front::new(r"^a", 1).is_none(), "there is no such group");
        let slow = Front::new(r"^(a*)(a*)(a*)(a*)b", 1).expect("a pattern");
        assert_eq!(slow.find(&"a".repeat(100)), Err(Stuck));
    }
}
