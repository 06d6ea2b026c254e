//! DO, and of PL/pgSQL what migrations and scripts write in it (<https://www.postgresql.org/docs/15/plpgsql.html>).
//!
//! Expressions and statements of SQL stay texts, which are parsed when they run: until then it is not known which of their names are
//! variables.

use std::ops::Range;

use sightline_types::error::{Error, Result, SqlState};
use sqlparser::parser::{Parser, ParserError};

use super::{Body, split, tokens};

/// How deep blocks, conditions and loops may nest.
const DEPTH_MAX: usize = 16;

/// `[DECLARE …] BEGIN … [EXCEPTION …] END`.
#[derive(Debug)]
pub struct Block<'a> {
    /// Name, type and first value.
    pub variables: Vec<(String, &'a str, Option<&'a str>)>,
    pub steps: Vec<Step<'a>>,
    /// By the beginnings of the SQLSTATEs that they are for.
    pub handlers: Vec<(Vec<&'a str>, Vec<Step<'a>>)>,
}

/// A statement of PL/pgSQL.
#[derive(Debug)]
pub enum Step<'a> {
    Block(Block<'a>),
    Assign(String, &'a str),
    /// ELSE has the condition `true`.
    If(Vec<(&'a str, Vec<Step<'a>>)>),
    While(&'a str, Vec<Step<'a>>),
    /// Over the rows of a query; a range of integers is one, and `counts`: it declares its variable.
    For {
        into: Vec<String>,
        rows: Sql<'a>,
        counts: bool,
        steps: Vec<Step<'a>>,
    },
    /// EXIT, CONTINUE or RETURN, with its condition.
    Leave(Leave, Option<&'a str>),
    /// The level; the format and its values; what USING says. Without any it raises again what was caught.
    Raise {
        level: &'static str,
        values: Vec<&'a str>,
        options: Vec<(String, &'a str)>,
    },
    /// GET DIAGNOSTICS: variables, and the items that they get.
    Diagnostics {
        stacked: bool,
        items: Vec<(String, String)>,
    },
    Sql {
        sql: Sql<'a>,
        into: Vec<String>,
        strict: bool,
    },
}

/// How a list of steps is left early.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leave {
    Exit,
    Continue,
    Return,
}

/// A statement of SQL.
#[derive(Debug)]
pub enum Sql<'a> {
    Written(String),
    /// PERFORM, as a SELECT.
    Performed(String),
    /// EXECUTE: the expression of its text, and those of its parameters.
    Executed(&'a str, Vec<&'a str>),
}

/// `DO [LANGUAGE name] code`, the language also behind.
pub(super) fn statement(p: &mut Parser) -> Result<Body, ParserError> {
    tokens::expect(p, "DO")?;
    let language = |p: &mut Parser| tokens::words(p, &["LANGUAGE"]).then(|| tokens::name(p)).transpose();
    let (before, code, behind) = (language(p)?, tokens::string(p)?, language(p)?);
    Ok(Body::Do { language: before.or(behind), code })
}

/// The code of a DO.
///
/// # Errors
/// 42601; 42704 for an unknown condition; 0A000 for the rest of the language; 54001.
pub fn parse(code: &str) -> Result<Block<'_>> {
    let mut reader = Reader { code, words: words(code), at: 0, depth: 0, loops: 0 };
    let block = reader.block()?;
    reader.take(";");
    reader.expect("").map(|()| block)
}

/// Where the tokens of a text are. A string or comment without an end reaches to that of the text.
pub fn words(text: &str) -> Vec<Range<usize>> {
    let (bytes, mut words, mut at) = (text.as_bytes(), Vec::new(), 0);
    while at < bytes.len() {
        let (end, counts) = match &bytes[at..] {
            [b'-', b'-', ..] => (Some(split::line_end(bytes, at)), false),
            [b'/', b'*', ..] => (split::comment_end(bytes, at), false),
            [b'e' | b'E', b'\'', ..] => (split::quoted_end(bytes, at + 1, true), true),
            [b'\'' | b'"', ..] => (split::quoted_end(bytes, at, false), true),
            [b'$', ..] if let Some(tag) = split::dollar_tag(bytes, at) => {
                (text[at + tag..].find(&text[at..at + tag]).map(|n| at + n + 2 * tag), true)
            }
            [b':', b'=' | b':', ..] | [b'.', b'.', ..] => (Some(at + 2), true),
            rest => (
                Some(at + rest.iter().take_while(|b| split::is_word(**b)).count().max(1)),
                !rest[0].is_ascii_whitespace(),
            ),
        };
        let end = end.unwrap_or(bytes.len());
        words.extend(counts.then_some(at..end));
        at = end;
    }
    words
}

/// The name that a token is.
pub fn name(word: &str) -> Option<String> {
    match word.strip_prefix('"') {
        Some(quoted) => Some(quoted.strip_suffix('"')?.replace("\"\"", "\"")),
        None => word.starts_with(|c: char| c.is_alphabetic() || c == '_').then(|| word.to_ascii_lowercase()),
    }
}

/// The SQLSTATE of a condition's name, or of itself.
///
/// # Errors
/// 42704.
pub fn condition(name: &str) -> Result<&str> {
    if name.len() == 5 && name.bytes().all(|b| b.is_ascii_digit() || b.is_ascii_uppercase()) {
        return Ok(name);
    }
    let mut known = include_str!("conditions.tsv").lines().filter_map(|line| line.split_once('\t'));
    let unknown = || Error::new(SqlState::UNDEFINED_OBJECT, format!("unrecognized exception condition \"{name}\""));
    known.find(|(_, known)| known.eq_ignore_ascii_case(name)).map(|(code, _)| code).ok_or_else(unknown)
}

struct Reader<'a> {
    code: &'a str,
    words: Vec<Range<usize>>,
    at: usize,
    depth: usize,
    /// How many of the levels around are loops.
    loops: usize,
}

impl<'a> Reader<'a> {
    /// The token so far ahead; empty at the end.
    fn word(&self, ahead: usize) -> &'a str {
        self.words.get(self.at + ahead).map_or("", |word| &self.code[word.clone()])
    }

    fn is(&self, any: &[&str]) -> bool {
        any.iter().any(|word| self.word(0).eq_ignore_ascii_case(word))
    }

    fn take(&mut self, word: &str) -> bool {
        let is = self.is(&[word]);
        self.at += usize::from(is);
        is
    }

    fn expect(&mut self, word: &str) -> Result<()> {
        if self.take(word) { Ok(()) } else { Err(self.wrong()) }
    }

    fn wrong(&self) -> Error {
        let place = match self.word(0) {
            "" => "at end of input".to_string(),
            // It may be a password.
            word if word.ends_with(['\'', '$']) => "at a string".to_string(),
            word => format!("at or near \"{word}\""),
        };
        Error::new(SqlState::SYNTAX_ERROR, format!("syntax error {place}"))
    }

    fn name(&mut self) -> Result<String> {
        name(self.word(0)).ok_or_else(|| self.wrong()).inspect(|_| self.at += 1)
    }

    fn list<T>(&mut self, between: &str, item: impl Fn(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        let mut items = vec![item(self)?];
        while self.take(between) {
            items.push(item(self)?);
        }
        Ok(items)
    }

    /// The text up to a semicolon, or to one of these tokens outside of brackets.
    fn until(&mut self, ends: &[&str]) -> Result<&'a str> {
        let (start, mut open) = (self.at, 0);
        while !(self.is(&["", ";"]) || open == 0 && self.is(ends)) {
            open += i32::from(self.is(&["(", "["])) - i32::from(self.is(&[")", "]"]));
            self.at += 1;
        }
        if self.at == start {
            return Err(self.wrong());
        }
        Ok(&self.code[self.words[start].start..self.words[self.at - 1].end])
    }

    fn block(&mut self) -> Result<Block<'a>> {
        let (mut variables, mut handlers, declares) = (Vec::new(), Vec::new(), self.is(&["declare"]));
        while declares && !self.is(&["begin"]) {
            if !self.take("declare") {
                let name = self.name()?;
                self.take("constant");
                let ty = self.until(&[":=", "=", "default", "%"])?;
                if self.take("%") {
                    self.expect("rowtype")?;
                }
                let value = (self.take(":=") || self.take("=") || self.take("default")).then(|| self.until(&[]));
                variables.push((name, ty, value.transpose()?));
                self.expect(";")?;
            }
        }
        let steps = self.behind("begin")?;
        let catches = self.take("exception");
        while catches && self.take("when") {
            handlers.push((self.list("or", Reader::caught)?, self.behind("then")?));
        }
        self.expect("end").map(|()| Block { variables, steps, handlers })
    }

    /// What the SQLSTATEs of a condition begin with: that of a class ends in zeros.
    fn caught(&mut self) -> Result<&'a str> {
        if self.take("others") {
            return Ok("");
        }
        self.take("sqlstate");
        let code = condition(self.until(&["or", "then"])?.trim_matches('\''))?;
        Ok(code.strip_suffix("000").unwrap_or(code))
    }

    /// A word and the steps behind it.
    fn behind(&mut self, word: &str) -> Result<Vec<Step<'a>>> {
        self.expect(word)?;
        if self.depth == DEPTH_MAX {
            return Err(super::too_deep());
        }
        self.depth += 1;
        let mut steps = Vec::new();
        while !self.is(&["end", "exception", "when", "elsif", "elseif", "else"]) {
            if !self.take("null") {
                steps.push(self.step()?);
            }
            self.expect(";")?;
        }
        self.depth -= 1;
        Ok(steps)
    }

    fn step(&mut self) -> Result<Step<'a>> {
        if matches!(self.word(1), ":=" | "=") {
            let name = self.name()?;
            self.at += 1;
            return Ok(Step::Assign(name, self.until(&[])?));
        }
        let first = self.word(0).to_ascii_uppercase();
        self.at += usize::from(self.is(&["if", "while", "for", "exit", "continue", "return", "raise", "perform"]));
        Ok(match first.as_str() {
            "DECLARE" | "BEGIN" => Step::Block(self.block()?),
            "IF" => self.branches()?,
            "LOOP" => Step::While("true", self.repeated()?),
            "WHILE" => Step::While(self.until(&["loop"])?, self.repeated()?),
            "FOR" => self.each()?,
            "EXIT" | "CONTINUE" if self.loops == 0 => {
                return Err(Error::new(SqlState::SYNTAX_ERROR, format!("{first} cannot be used outside a loop")));
            }
            "EXIT" | "CONTINUE" => {
                let leave = if first == "EXIT" { Leave::Exit } else { Leave::Continue };
                Step::Leave(leave, self.take("when").then(|| self.until(&[])).transpose()?)
            }
            "RETURN" => Step::Leave(Leave::Return, None),
            "RAISE" => self.raise()?,
            "GET" => self.diagnostics()?,
            "PERFORM" => Step::Sql {
                sql: Sql::Performed(format!("SELECT {}", self.until(&[])?)),
                into: Vec::new(),
                strict: false,
            },
            "ASSERT" | "CASE" | "FOREACH" | "OPEN" | "FETCH" | "MOVE" | "CLOSE" => {
                return Err(Error::unsupported(format!("{first} of PL/pgSQL is not supported")));
            }
            _ => self.sql(&[]).map(|(sql, into, strict)| Step::Sql { sql, into, strict })?,
        })
    }

    fn branches(&mut self) -> Result<Step<'a>> {
        let mut branches = Vec::new();
        while branches.is_empty() || self.take("elsif") || self.take("elseif") {
            branches.push((self.until(&["then"])?, self.behind("then")?));
        }
        if self.is(&["else"]) {
            branches.push(("true", self.behind("else")?));
        }
        self.expect("end")?;
        self.expect("if").map(|()| Step::If(branches))
    }

    fn repeated(&mut self) -> Result<Vec<Step<'a>>> {
        self.loops += 1;
        let steps = self.behind("loop")?;
        self.loops -= 1;
        self.expect("end")?;
        self.expect("loop").map(|()| steps)
    }

    fn each(&mut self) -> Result<Step<'a>> {
        let into = self.list(",", Reader::name)?;
        self.expect("in")?;
        let (start, sign) = (self.at, if self.take("reverse") { "-" } else { "" });
        let (from, counts) = (self.until(&["..", "loop"])?, self.take(".."));
        let rows = if counts {
            let (to, by) = (self.until(&["by", "loop"])?, if self.take("by") { self.until(&["loop"])? } else { "1" });
            Sql::Written(format!("SELECT * FROM generate_series(({from})::int4, ({to})::int4, {sign}({by})::int4)"))
        } else {
            self.at = start;
            self.sql(&["loop"])?.0
        };
        Ok(Step::For { into, rows, counts, steps: self.repeated()? })
    }

    fn diagnostics(&mut self) -> Result<Step<'a>> {
        self.expect("get")?;
        let stacked = !self.take("current") && self.take("stacked");
        self.expect("diagnostics")?;
        let item = |r: &mut Self| {
            let variable = r.name()?;
            if r.take(":=") || r.take("=") { Ok((variable, r.name()?)) } else { Err(r.wrong()) }
        };
        Ok(Step::Diagnostics { stacked, items: self.list(",", item)? })
    }

    fn raise(&mut self) -> Result<Step<'a>> {
        let level =
            ["DEBUG", "LOG", "INFO", "NOTICE", "WARNING", "EXCEPTION"].into_iter().find(|level| self.take(level));
        let values = if self.is(&[";", "using"]) { Vec::new() } else { self.list(",", |r| r.until(&[",", "using"]))? };
        let option = |r: &mut Self| Ok((r.name()?, r.expect("=").and_then(|()| r.until(&[","]))?));
        let options = if self.take("using") { self.list(",", option)? } else { Vec::new() };
        Ok(Step::Raise { level: level.unwrap_or("EXCEPTION"), values, options })
    }

    /// A statement, the variables of its INTO, and whether that is STRICT.
    fn sql(&mut self, ends: &[&str]) -> Result<(Sql<'a>, Vec<String>, bool)> {
        let (executed, mut text, mut into, mut strict, mut using) =
            (self.take("execute"), Vec::new(), Vec::new(), false, Vec::new());
        let stops = [ends, if executed { &["into", "using", ","][..] } else { &["into"][..] }].concat();
        while text.is_empty() || !(self.is(&["", ";"]) || self.is(ends)) {
            let before = self.at.checked_sub(1).map_or("", |at| &self.code[self.words[at].clone()]);
            if executed && self.take("using") {
                using = self.list(",", |r| r.until(&stops))?;
            } else if !self.take("into") {
                text.push(self.until(&stops)?);
            } else if ["insert", "merge"].iter().any(|verb| before.eq_ignore_ascii_case(verb)) {
                text.push("INTO");
            } else {
                (strict, into) = (self.take("strict"), self.list(",", Reader::name)?);
            }
        }
        Ok((if executed { Sql::Executed(text[0], using) } else { Sql::Written(text.join(" ")) }, into, strict))
    }
}
