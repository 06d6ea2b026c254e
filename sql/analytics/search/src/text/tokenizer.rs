//! Splits text into words, numbers, addresses and markup, as PostgreSQL's default parser does
//! (<https://www.postgresql.org/docs/15/textsearch-parsers.html>).

use std::collections::VecDeque;
use std::ops::Range;

use sightline_types::codec::tsvector::is_han;
use unicode_normalization::char::is_combining_mark;

/// How far a host name or the local part of an address may reach. It keeps the time linear for text such as `a_a_a_…`.
const HOST_BYTES_MAX: usize = 256;
/// The most punctuation between two names of a path, for the same reason.
const PATH_GAP_MAX: usize = 32;

/// PostgreSQL's token types, as far as a configuration or a headline tells them apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// Letters only.
    Word,
    /// A word with digits, a host, an email address or a path.
    Literal,
    Number,
    /// Hyphenated words without digits. The parts follow as tokens of their own.
    Compound,
    /// Hyphenated words with digits, or a URL. The parts follow as tokens of their own.
    LiteralCompound,
    /// One Han character, under the configuration `chinese`.
    Han,
    /// A protocol such as `http://`, or an XML entity.
    Symbol,
    Tag,
    Blank,
}

#[derive(Clone, Debug)]
pub(super) struct Token {
    pub(super) kind: Kind,
    pub(super) bytes: Range<usize>,
}

/// The tokens of a text, in order. Apart from the compounds, they cover it exactly once.
pub(super) struct Tokenizer<'a> {
    text: &'a str,
    at: usize,
    splits_han: bool,
    /// Tokens that were recognised together with an earlier one.
    pending: VecDeque<Token>,
    /// Inside `<script>` or `<style>`.
    is_in_code: bool,
    /// No `-->` follows.
    lacks_comment_end: bool,
}

impl Iterator for Tokenizer<'_> {
    type Item = Token;

    fn next(&mut self) -> Option<Token> {
        if self.pending.is_empty() {
            let first = self.char_at(self.at)?;
            self.scan(first);
        }
        self.pending.pop_front()
    }
}

impl<'a> Tokenizer<'a> {
    pub(super) fn new(text: &'a str, splits_han: bool) -> Tokenizer<'a> {
        Tokenizer { text, at: 0, splits_han, pending: VecDeque::new(), is_in_code: false, lacks_comment_end: false }
    }

    fn char_at(&self, at: usize) -> Option<char> {
        self.text.get(at..)?.chars().next()
    }

    /// Zero beyond the end.
    fn byte_at(&self, at: usize) -> u8 {
        self.text.as_bytes().get(at).copied().unwrap_or(0)
    }

    /// The end of the characters from `at` on that pass the test.
    fn skip_matching(&self, at: usize, test: impl Fn(char) -> bool) -> usize {
        self.text[at..].find(|c| !test(c)).map_or(self.text.len(), |length| at + length)
    }

    fn skip_digits(&self, at: usize) -> usize {
        self.skip_matching(at, |c| c.is_ascii_digit())
    }

    fn is_letter(&self, c: char) -> bool {
        (c.is_alphabetic() || ('０'..='９').contains(&c)) && !(self.splits_han && is_han(c))
    }

    fn skip_word(&self, at: usize) -> usize {
        self.skip_matching(at, |c| c.is_ascii_digit() || self.is_letter(c) || (!c.is_ascii() && is_combining_mark(c)))
    }

    /// Emits the text up to `end`.
    fn emit(&mut self, kind: Kind, end: usize) {
        self.pending.push_back(Token { kind, bytes: self.at..end });
        self.at = end;
    }

    fn scan(&mut self, first: char) {
        let at = self.at;
        let found = match first {
            '<' => self.scan_tag().map(|end| (Kind::Tag, end)),
            _ if self.is_in_code => None,
            _ if self.splits_han && is_han(first) => Some((Kind::Han, at + first.len_utf8())),
            _ if first.is_ascii_digit() || self.is_letter(first) => return self.scan_alphanumeric(),
            '-' | '+' => self.find_signed_number(at + 1).map(|end| (Kind::Number, end)),
            '&' => self.find_entity(at + 1).map(|end| (Kind::Symbol, end)),
            '/' => self.find_path(at + 1, PathState::Slash).map(|end| (Kind::Literal, end)),
            '~' => self.find_path(at + 1, PathState::Tilde).map(|end| (Kind::Literal, end)),
            '.' => self.find_path(at + 1, PathState::LeadingDot).map(|end| (Kind::Literal, end)),
            _ => None,
        };
        let (kind, end) = found.unwrap_or_else(|| {
            let starts_token = |c: char| {
                matches!(c, '-' | '+' | '&' | '/' | '0'..='9') || self.is_letter(c) || (self.splits_han && is_han(c))
            };
            (
                Kind::Blank,
                self.skip_matching(at + first.len_utf8(), |c| c != '<' && (self.is_in_code || !starts_token(c))),
            )
        });
        self.emit(kind, end);
    }

    /// Emits what starts with a letter or a digit.
    fn scan_alphanumeric(&mut self) {
        let (start, digits_end, end) = (self.at, self.skip_digits(self.at), self.skip_word(self.at));
        if let Some(end) = self.find_exponent(digits_end).filter(|_| digits_end > start) {
            return self.emit(Kind::Number, end);
        }
        if let Some(host) = self.find_host(start, true) {
            return self.emit_host(host);
        }
        let word = &self.text[start..end];
        let (is_number, has_digit) = (digits_end == end, word.bytes().any(|b| b.is_ascii_digit()));
        let is_technical = has_digit || word.is_ascii();
        let longer = match self.byte_at(end) {
            b'.' if is_number => self.find_fraction(end).map(|end| (Kind::Number, end)),
            b'.' if is_technical => self.find_path(end + 1, PathState::Extension).map(|end| (Kind::Literal, end)),
            b'/' if is_technical => self.find_path(end + 1, PathState::Slash).map(|end| (Kind::Literal, end)),
            b'@' if is_technical => self.find_host(end + 1, false).map(|host| (Kind::Literal, host.end)),
            b':' if !has_digit && is_technical && self.text[end..].starts_with("://") => Some((Kind::Symbol, end + 3)),
            b'-' if !is_number && self.find_part(end).is_some() => return self.emit_compound(end),
            _ => None,
        };
        let (kind, end) = longer.unwrap_or((if is_number { Kind::Number } else { classify_word(word) }, end));
        self.emit(kind, end);
    }

    /// The end of a word that follows a hyphen at `at`.
    fn find_part(&self, at: usize) -> Option<usize> {
        (self.byte_at(at) == b'-' && self.is_letter(self.char_at(self.skip_digits(at + 1))?))
            .then(|| self.skip_word(at + 1))
    }

    fn emit_compound(&mut self, first_end: usize) {
        let ends = Vec::from_iter(std::iter::successors(Some(first_end), |end| self.find_part(*end)));
        let bytes = self.at..ends.last().copied().unwrap_or(first_end);
        let has_digit = classify_word(&self.text[bytes.clone()]) == Kind::Literal;
        self.pending.push_back(Token { kind: if has_digit { Kind::LiteralCompound } else { Kind::Compound }, bytes });
        for end in ends {
            self.emit(classify_word(&self.text[self.at..end]), end);
            // The hyphen before a trailing number is no minus sign.
            if self.byte_at(end) == b'-' && self.char_at(end + 1).is_some_and(char::is_alphanumeric) {
                self.emit(Kind::Blank, end + 1);
            }
        }
    }

    /// The end of an exponent such as `e-3` at `at`.
    fn find_exponent(&self, at: usize) -> Option<usize> {
        let digits = at + 1 + usize::from(matches!(self.byte_at(at + 1), b'+' | b'-'));
        (matches!(self.byte_at(at), b'e' | b'E') && self.byte_at(digits).is_ascii_digit())
            .then(|| self.skip_digits(digits))
    }

    /// The end of a dot at `at` and digits after it.
    fn find_decimals(&self, at: usize) -> Option<usize> {
        (self.byte_at(at) == b'.' && self.byte_at(at + 1).is_ascii_digit()).then(|| self.skip_digits(at + 1))
    }

    /// The end of a decimal number or a version whose first dot is at `at`.
    fn find_fraction(&self, at: usize) -> Option<usize> {
        let end = self.find_decimals(at)?;
        self.find_exponent(end).or_else(|| std::iter::successors(Some(end), |end| self.find_decimals(*end)).last())
    }

    fn find_signed_number(&self, at: usize) -> Option<usize> {
        let whole = Some(self.skip_digits(at)).filter(|end| *end > at)?;
        let end = self.find_decimals(whole).unwrap_or(whole);
        // A version has no sign.
        self.find_decimals(end).is_none().then(|| self.find_exponent(end).unwrap_or(end))
    }

    /// The longest host name from `start` on, or an email address that begins there.
    fn find_host(&self, start: usize, allows_email: bool) -> Option<Host> {
        let (mut at, mut found) = (start, None);
        while self.byte_at(at).is_ascii_alphanumeric() && at - start < HOST_BYTES_MAX {
            let end = self.skip_matching(at, |c| c.is_ascii_alphanumeric());
            let is_domain = end - at > 1 && self.text[at..end].bytes().all(|b| b.is_ascii_alphabetic());
            if at > start && self.byte_at(at - 1) == b'.' && is_domain {
                let has_port = self.byte_at(end) == b':' && self.byte_at(end + 1).is_ascii_digit();
                found = Some(Host { end: if has_port { self.skip_digits(end + 1) } else { end }, is_email: false });
            }
            match self.byte_at(end) {
                b'.' | b'-' | b'_' => at = end + 1,
                b'@' if allows_email => {
                    return self.find_host(end + 1, false).map(|host| Host { is_email: true, ..host }).or(found);
                }
                _ => break,
            }
        }
        found
    }

    fn emit_host(&mut self, host: Host) {
        let is_in_url = |c: char| c.is_ascii_graphic() && !"\"<>\\^`{|}".contains(c);
        let has_path = !host.is_email && self.byte_at(host.end) == b'/';
        let end = if has_path { self.skip_matching(host.end, is_in_url) } else { host.end };
        if end > host.end + 1 {
            self.pending.push_back(Token { kind: Kind::LiteralCompound, bytes: self.at..end });
            self.emit(Kind::Literal, host.end);
            self.emit(Kind::Literal, end);
        } else {
            self.emit(Kind::Literal, host.end);
        }
    }

    /// The end of the longest file path that continues at `start`.
    fn find_path(&self, start: usize, mut state: PathState) -> Option<usize> {
        use PathState::{Dot, DotDot, Extension, LeadingDot, Name, Slash, Tilde};
        let mut found = None;
        for at in start.. {
            let byte = self.byte_at(at);
            let is_name = byte.is_ascii_alphanumeric() || byte == b'_';
            if state == Name || (state == DotDot && (matches!(byte, 0 | b'/') || byte.is_ascii_whitespace())) {
                found = Some(at);
            }
            state = match (state, byte) {
                _ if at > found.unwrap_or(start) + PATH_GAP_MAX => break,
                (Name | Slash | Tilde | Dot | Extension, _) if is_name => Name,
                (Name, b'-') => Name,
                (Name, b'.') => Extension,
                (Name | Tilde | Dot | LeadingDot | DotDot, b'/') => Slash,
                (Slash, b'.') => Dot,
                (Slash, b'~') => Tilde,
                (Dot | LeadingDot, b'.') => DotDot,
                _ => break,
            };
        }
        found
    }

    /// The end of an entity whose `&` is before `at`.
    fn find_entity(&self, at: usize) -> Option<usize> {
        let (start, end) = match (self.byte_at(at), self.byte_at(at + 1)) {
            (b'#', b'x' | b'X') => (at + 2, self.skip_matching(at + 2, |c| c.is_ascii_hexdigit())),
            (b'#', _) => (at + 1, self.skip_digits(at + 1)),
            _ => (at, self.find_xml_name(at)?),
        };
        (end > start && self.byte_at(end) == b';').then_some(end + 1)
    }

    fn find_xml_name(&self, at: usize) -> Option<usize> {
        matches!(self.byte_at(at), b'a'..=b'z' | b'A'..=b'Z' | b':' | b'_')
            .then(|| self.skip_matching(at, |c| c.is_alphanumeric() || matches!(c, ':' | '_' | '.' | '-')))
    }

    /// The end of a tag or a comment that starts here.
    fn scan_tag(&mut self) -> Option<usize> {
        let (text, at) = (self.text, self.at + 1);
        let name_start = match &text.as_bytes()[at..] {
            [b'!', b'-', b'-', ..] if !self.lacks_comment_end => {
                let end = text[at + 3..].find("-->").map(|length| at + length + 6);
                self.lacks_comment_end = end.is_none();
                return end;
            }
            [b'!', b'd' | b'D', ..] | [b'?', b'x', ..] => return self.find_tag_end(at + 2),
            [b'/', letter, ..] if letter.is_ascii_alphabetic() => at + 1,
            _ => at,
        };
        let name_end = self.find_xml_name(name_start)?;
        if text[name_end..].starts_with("/>") {
            return Some(name_end + 2);
        }
        self.char_at(name_end).filter(|c| *c == '>' || c.is_whitespace())?;
        if ["script", "style"].iter().any(|name| text[name_start..name_end].eq_ignore_ascii_case(name)) {
            self.is_in_code = name_start == at;
        }
        self.find_tag_end(name_end)
    }

    fn find_tag_end(&self, start: usize) -> Option<usize> {
        let (mut rest, mut quote) = (self.text[start..].char_indices(), None);
        while let Some((offset, c)) = rest.next() {
            match (quote, c) {
                (Some(_), '\\') => _ = rest.next(),
                (Some(open), _) => quote = (c != open).then_some(open),
                (None, '>') => return Some(start + offset + 1),
                (None, '"' | '\'') => quote = Some(c),
                (None, _) if c.is_ascii_alphanumeric() || c.is_whitespace() || "=-_#/:.&?%~".contains(c) => {}
                (None, _) => break,
            }
        }
        None
    }
}

fn classify_word(word: &str) -> Kind {
    if word.bytes().any(|b| b.is_ascii_digit()) { Kind::Literal } else { Kind::Word }
}

#[derive(Clone, Copy)]
struct Host {
    end: usize,
    is_email: bool,
}

/// What a file path has ended with so far.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PathState {
    Name,
    /// A dot after a name.
    Extension,
    Slash,
    Tilde,
    /// A dot after a slash.
    Dot,
    LeadingDot,
    DotDot,
}
