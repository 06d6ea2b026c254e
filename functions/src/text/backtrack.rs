//! Regular expressions with back references or look-around, which the `regex` crate refuses. They run on `fancy-regex`,
//! with a limit on backtracking. Of several alternatives the first that leads to a match is taken.

use std::ops::Range;

use fancy_regex::{CompileError, Error, ParseError, Regex, RegexBuilder};

use super::pattern::{Options, translate};

/// Where the match and its groups are, in bytes.
pub(super) type Groups = Vec<Option<Range<usize>>>;

/// How often one search may backtrack.
const STEPS_MAX: usize = 1_000_000;

/// Why an expression does not compile, or a search does not finish.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Fault {
    /// PostgreSQL's message.
    Syntax(&'static str),
    TooManySteps,
}

impl From<Error> for Fault {
    fn from(error: Error) -> Fault {
        Fault::Syntax(match error {
            Error::RuntimeError(_) => return Fault::TooManySteps,
            Error::ParseError(_, error) => match error {
                ParseError::UnclosedOpenParen | ParseError::GeneralParseError(_) => "parentheses () not balanced",
                ParseError::InvalidClass => "brackets [] not balanced",
                ParseError::InvalidRepeat => "invalid repetition count(s)",
                ParseError::TargetNotRepeatable | ParseError::UnknownFlag(_) => "quantifier operand invalid",
                ParseError::InvalidBackref => "invalid backreference number",
                ParseError::RecursionExceeded => "regular expression is too complex",
                _ => "invalid escape \\ sequence",
            },
            Error::CompileError(error) => match *error {
                CompileError::InvalidBackref(_) => "invalid backreference number",
                CompileError::InnerError(inner) if inner.syntax_error().is_some() => "invalid character range",
                _ => "regular expression is too complex",
            },
            _ => "regular expression is too complex",
        })
    }
}

/// A compiled expression.
#[derive(Clone, Debug)]
pub(crate) struct Program(Regex);

impl Program {
    /// Compiles an expression whose embedded options have been removed.
    pub(super) fn new(pattern: &str, options: &Options) -> Result<Program, Fault> {
        let mut builder = RegexBuilder::new(&translate(pattern));
        builder
            .case_insensitive(options.insensitive)
            .ignore_whitespace(options.verbose)
            .multi_line(options.anchors)
            .dot_matches_new_line(!options.dots)
            .backtrack_limit(STEPS_MAX);
        Ok(Program(builder.build()?))
    }

    /// The first match from a byte on.
    pub(super) fn find(&self, text: &str, from: usize) -> Result<Option<Groups>, Fault> {
        let captures = self.0.captures_from_pos(text, from)?;
        Ok(captures.map(|captures| captures.iter().map(|group| group.map(|group| group.range())).collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(pattern: &str, text: &str) -> Option<String> {
        let program = Program::new(pattern, &Options::default()).expect(pattern);
        let groups = program.find(text, 0).expect("few steps")?;
        groups[0].clone().map(|range| text[range].to_string())
    }

    #[test]
    fn backwards_and_around() {
        for (pattern, text, wanted) in [
            (r"(.)\1", "abccd", Some("cc")),
            (r"(a*)b\1", "aabaa", Some("aabaa")),
            (r"foo(?=bar)", "foofoobar", Some("foo")),
            (r"a(?!b)\w", "abac", Some("ac")),
            (r"(?<=\$)\d+", "a1$23", Some("23")),
            (r"(?<!\$)\m\d+", "$1 22", Some("22")),
            (r"([ab])(?:x|y){2,3}\1", "axyxa", Some("axyxa")),
            (r"(a|ab)(c|bcd)\2?", "abcd", Some("abcd")),
            (r"(x*)*\1y", "xxy", Some("xxy")),
            (r"[[:digit:]]{2}(?=z)", "12a34z", Some("34")),
            (r"(.)\1", "abc", None),
            (r"(?<=a+)b", "baab", Some("b")),
            (r"(?<=^|,)\w+(?=;)", "a,中文;", Some("中文")),
            (r"(?<=\m\w+ )\d+", "1 ab 23", Some("23")),
            (r"(?<![a-z]{1,3})\d", "a1 2", Some("2")),
            (r"\u4e2d(?=\x41)", "中B中A", Some("中")),
        ] {
            assert_eq!(found(pattern, text).as_deref(), wanted, "{pattern}");
        }
        assert!(matches!(Program::new(r"(a)\2", &Options::default()), Err(Fault::Syntax(_))));
        let slow = Program::new(r"(a*)*(a*)*\1b", &Options::default()).expect("a pattern");
        assert_eq!(slow.find(&"a".repeat(200), 0), Err(Fault::TooManySteps));
    }
}
