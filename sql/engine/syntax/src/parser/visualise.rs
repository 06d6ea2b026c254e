//! `query VISUALISE day AS x DRAW line …`, a subset of the grammar of ggsql 0.5, as the call that it stands for:
//! `SELECT * FROM chart((query), x => day, draw => 'line', …) AS visualise`.
//!
//! That is done on tokens, so the clause may stand behind any query, and none of its words is reserved. Whether marks, channels and
//! settings exist is for the call to say.

use sightline_types::chart_words::Channel;
use sightline_types::error::{Error, Result, SqlState};
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::tokenizer::{Token, TokenWithSpan, Tokenizer};

use super::char_position;
use super::object::literal;
use crate::words::ident;

/// What the relation is called.
pub const ALIAS: &str = "visualise";
/// Each takes a pass over the statement.
const CLAUSES_MAX: usize = 100;
const OPENING: &str = "VISUALISE VISUALIZE";
const CLAUSES: &str = "DRAW PLACE SCALE FACET LABEL PROJECT THEME GUIDE COORD VISUALISE VISUALIZE";
const PARTS: &str = "MAPPING SETTING FILTER FROM TO VIA BY REMAPPING RENAMING PARTITION ORDER";
/// Behind these a word is a name.
const UNFINISHED: &str = "AS SELECT DISTINCT ALL FROM ONLY JOIN ON WHERE BY HAVING AND OR NOT CASE WHEN THEN ELSE LIKE ILIKE BETWEEN \
                          INTO TABLE WITH OVER RETURNING SET MAPPING SETTING FILTER";

type Tokens<'a> = &'a [TokenWithSpan];

/// The tokens of a statement whose text begins behind `offset` characters.
///
/// # Errors
/// 42601; 0A000 for what ggsql has and we have not.
pub(super) fn plain(mut tokens: Vec<TokenWithSpan>, text: &str, offset: usize) -> Result<Vec<TokenWithSpan>> {
    match tokens.iter().filter(|token| is(token, OPENING)).count() {
        0 => return Ok(tokens),
        1..=CLAUSES_MAX => {}
        _ => return Err(super::too_deep()),
    }
    let mut from = 0;
    while let Some(at) = (from..tokens.len()).find(|at| is(&tokens[*at], OPENING)) {
        from = at + 1;
        let (open, end) = (at - level(tokens[..at].iter().rev(), -1), at + level(tokens[at..].iter(), 1));
        let clause = Vec::from_iter(tokens[at..end].iter().filter(|token| significant(token)).cloned());
        let start = query_start(&tokens[open..at]).map_or(at, |start| open + start);
        if is_clause(&tokens[start..at], &clause) {
            let mut call = Call { out: Vec::new(), near: tokens[start].clone(), text, offset };
            call.whole(&tokens[start..at], &clause)?;
            from = start + call.out.len();
            tokens.splice(start..end, call.out);
        }
    }
    Ok(tokens)
}

fn significant(token: &TokenWithSpan) -> bool {
    !matches!(token.token, Token::Whitespace(_) | Token::EOF)
}

/// Whether it is one of these words.
fn is(token: &TokenWithSpan, words: &str) -> bool {
    matches!(&token.token, Token::Word(w) if w.quote_style.is_none() && words.split(' ').any(|word| w.value.eq_ignore_ascii_case(word)))
}

fn nesting(token: &TokenWithSpan) -> i32 {
    i32::from(matches!(token.token, Token::LParen | Token::LBracket))
        - i32::from(matches!(token.token, Token::RParen | Token::RBracket))
}

/// How many tokens there are until the parentheses around them are left, forwards or backwards.
fn level<'a>(tokens: impl Iterator<Item = &'a TokenWithSpan>, way: i32) -> usize {
    let mut depth = 0;
    let inside = |token: &&TokenWithSpan| {
        depth += way * nesting(token);
        depth >= 0
    };
    tokens.take_while(inside).count()
}

/// The places of the tokens that are in no parentheses; an opening one is in none.
fn outside(tokens: Tokens<'_>) -> Vec<usize> {
    let mut depth = 0;
    let is_outside = |at: &usize| {
        depth += nesting(&tokens[*at]);
        depth == nesting(&tokens[*at]) && significant(&tokens[*at])
    };
    (0..tokens.len()).filter(is_outside).collect()
}

/// Behind `CREATE VIEW v AS`, `INSERT INTO t (a)` and the like.
fn query_start(tokens: Tokens<'_>) -> Option<usize> {
    let places = outside(tokens);
    let into = places.iter().position(|at| is(&tokens[*at], "INSERT")).unwrap_or(0);
    places.into_iter().skip(into).find(|at| {
        let mut rest = tokens[at + 1..].iter().filter(|token| significant(token));
        let (token, next, then) = (&tokens[*at], rest.next(), rest.next());
        let named = next.is_some_and(|next| is(next, "RECURSIVE"))
            || then.is_some_and(|then| is(then, "AS") || nesting(then) > 0);
        is(token, "SELECT VALUES")
            || is(token, "WITH") && named
            || nesting(token) > 0 && next.is_some_and(|next| is(next, "SELECT VALUES WITH"))
    })
}

/// Whether an expression or a name may end with it.
fn can_end(token: &TokenWithSpan) -> bool {
    let value =
        matches!(token.token, Token::Word(_) | Token::Number(..) | Token::Placeholder(_)) || string(token).is_some();
    nesting(token) < 0 || value && !is(token, UNFINISHED)
}

fn string(token: &TokenWithSpan) -> Option<&str> {
    match &token.token {
        Token::SingleQuotedString(text) | Token::EscapedStringLiteral(text) => Some(text),
        Token::DollarQuotedString(text) => Some(&text.value),
        _ => None,
    }
}

/// Else the word is a name.
fn is_clause(query: Tokens<'_>, clause: Tokens<'_>) -> bool {
    let (clauses, is_channel) =
        (cut(clause, CLAUSES), |token: &TokenWithSpan| Channel::named(&token.token.to_string()).is_ok());
    let mut before = query.iter().rev().filter(|token| significant(token));
    let Some(last) = before.next() else {
        return clauses.iter().any(|clause| is(&clause[0], "DRAW"));
    };
    let goes_on = clause.get(1).is_some_and(|next| {
        next.token == Token::Comma
            || is(next, "WHERE JOIN LEFT RIGHT FULL INNER CROSS ON USING GROUP HAVING ORDER UNION")
    });
    let maps = clause.windows(2).any(|pair| is(&pair[0], "AS") && is_channel(&pair[1]));
    // In `GROUP BY ALL visualise` with nothing after it, the word is a column, as in PostgreSQL.
    let ends_in_all =
        is(last, "ALL") && before.next().is_some_and(|word| is(word, "LIMIT") || is(word, "BY") && clause.len() > 1);
    (can_end(last) || ends_in_all) && !goes_on && (clause.len() == 1 || clauses.len() > 1 || maps)
}

/// Pieces, of which all but the first begin with one of these words where it cannot be a name.
fn cut<'a>(tokens: Tokens<'a>, words: &str) -> Vec<Tokens<'a>> {
    let mut starts = vec![0];
    for at in outside(tokens).into_iter().skip(1).filter(|at| is(&tokens[*at], words)) {
        let (before, heads) = (&tokens[at - 1], starts.last() == Some(&(at - 1)));
        let named =
            tokens.get(at + 1).is_some_and(|next| is(next, "AS") || matches!(next.token, Token::Comma | Token::RArrow));
        if !named && (can_end(before) || at == 2 && before.token == Token::Mul) && (!heads || is(before, OPENING)) {
            starts.push(at);
        }
    }
    starts.push(tokens.len());
    starts.windows(2).map(|pair| &tokens[pair[0]..pair[1]]).collect()
}

/// What stands between commas.
fn items(tokens: Tokens<'_>) -> Vec<Tokens<'_>> {
    let (ends, mut start) = (outside(tokens).into_iter().filter(|at| tokens[*at].token == Token::Comma), 0);
    ends.chain([tokens.len()]).map(|end| &tokens[std::mem::replace(&mut start, end + 1)..end]).collect()
}

/// The items of `(a, b)` or `[a, b]`.
fn list(tokens: Tokens<'_>) -> Option<Vec<Tokens<'_>>> {
    let [open, inside @ .., _] = tokens else { return None };
    let is_list = nesting(open) > 0 && outside(tokens).len() == 1 && !is(inside.first()?, "SELECT WITH VALUES");
    is_list.then(|| items(inside)).filter(|items| items.len() > 1 || open.token == Token::LBracket)
}

/// The call, as it is written.
struct Call<'a> {
    out: Vec<TokenWithSpan>,
    /// What is made has its place, and so has an error.
    near: TokenWithSpan,
    text: &'a str,
    offset: usize,
}

impl Call<'_> {
    fn whole(&mut self, query: Tokens<'_>, clause: Tokens<'_>) -> Result<()> {
        let clauses = cut(clause, CLAUSES);
        let head = cut(clauses[0], "FROM");
        self.say("SELECT * FROM chart((");
        self.out.extend_from_slice(query);
        self.near = clause[0].clone();
        if query.is_empty() && head.len() == 1 {
            return Err(self.wrong("Put a query in front of VISUALISE, or FROM behind its mappings."));
        }
        for from in &head[1..] {
            self.say(" SELECT * ");
            self.out.extend_from_slice(from);
        }
        self.say(")");
        self.mappings(&head[0][1..])?;
        clauses[1..].iter().try_for_each(|clause| self.clause(clause))?;
        self.say(&format!(") AS {}", ident(ALIAS)));
        Ok(())
    }

    fn clause(&mut self, clause: Tokens<'_>) -> Result<()> {
        let (parts, word) = (cut(clause, PARTS), self.word(&clause[0])?);
        let mut prefix = String::new();
        match (word.as_str(), &parts[0][1..]) {
            ("draw" | "place", [mark]) => self.named(&word, mark)?,
            ("draw" | "place", _) => return Err(self.wrong("One mark follows, then MAPPING or SETTING.")),
            ("scale", [kind @ .., channel]) if kind.len() < 2 => {
                prefix = format!("{}_", guide(&self.word(channel)?));
                kind.iter().try_for_each(|kind| self.named(&format!("{prefix}scale"), kind))?;
            }
            ("scale", _) => return Err(self.wrong("Write SCALE x, y, y2 or color, then FROM, TO, VIA or SETTING.")),
            ("facet", first) => {
                let by = parts.iter().filter(|part| is(&part[0], "BY")).flat_map(|part| items(&part[1..]));
                self.facet(&Vec::from_iter(items(first).into_iter().chain(by)))?;
            }
            ("label", labels) => self.settings(labels, |key| match guide(key) {
                of @ ("x" | "y" | "y2" | "color") => format!("{of}_label"),
                other => other.to_string(),
            })?,
            ("theme", [name]) => self.named("theme", name)?,
            ("visualise" | "visualize", _) => return Err(self.unsupported("a second VISUALISE")),
            _ => return Err(self.unsupported(&word.to_uppercase())),
        }
        for part in &parts[1..] {
            match (word.as_str(), self.word(&part[0])?.as_str(), &part[1..]) {
                ("draw", "mapping", mappings) => self.mappings(mappings)?,
                ("draw", "filter", condition) => self.argument("filter", condition)?,
                (_, "setting", settings) => {
                    self.settings(settings, |key| prefix.clone() + if key == "type" { "scale" } else { guide(key) })?
                }
                ("scale", "from", values) => self.argument(&format!("{prefix}domain"), values)?,
                ("scale", "via", [transform]) => self.named(&format!("{prefix}scale"), transform)?,
                ("scale", "to", [palette]) if prefix == "color_" => self.named("palette", palette)?,
                ("scale", "to", colors) if prefix == "color_" => self.argument("palette", colors)?,
                ("facet", "by", _) => {}
                (_, part, _) => return Err(self.unsupported(&format!("{word} … {part}").to_uppercase())),
            }
        }
        Ok(())
    }

    /// `expression AS channel`, or a column that is called as its channel. `*` leaves all to be inferred.
    fn mappings(&mut self, tokens: Tokens<'_>) -> Result<()> {
        for item in items(tokens).into_iter().filter(|_| !tokens.is_empty()) {
            let (value, name) = match item {
                [star] if star.token == Token::Mul => continue,
                [name] => (item, self.word(name)?),
                [value @ .., word, name] if is(word, "AS") => (value, self.word(name)?),
                _ => return Err(self.wrong("A mapping is written: revenue AS y.")),
            };
            if !["value", "y2"].contains(&name.as_str()) {
                Channel::named(&name).map_err(|e| self.placed(sightline_types::function_error::from_function(&e)))?;
            }
            let names_series = guide(&name) == "color" && matches!(value, [text] if string(text).is_some());
            self.argument(if names_series { "name" } else { &name }, value)?;
        }
        Ok(())
    }

    fn settings(&mut self, tokens: Tokens<'_>, option: impl Fn(&str) -> String) -> Result<()> {
        items(tokens).into_iter().try_for_each(|item| match item {
            [key, arrow, value @ ..] if arrow.token == Token::RArrow => {
                self.word(key).and_then(|key| self.argument(&option(&key), value))
            }
            _ => Err(self.wrong("A setting is written: name => value.")),
        })
    }

    fn facet(&mut self, columns: &[Tokens<'_>]) -> Result<()> {
        if let [only] = columns {
            return self.argument("facet", only);
        }
        self.say(", facet => concat_ws(' · ', ");
        self.as_texts(columns);
        self.say(")");
        Ok(())
    }

    fn argument(&mut self, name: &str, value: Tokens<'_>) -> Result<()> {
        self.say(&format!(", {} => ", ident(name)));
        match (value, list(value)) {
            ([], _) => return Err(self.wrong("A value is missing.")),
            ([null], _) if is(null, "NULL") && name.ends_with("_label") => self.say("''"),
            (_, Some(items)) => {
                self.say("ARRAY[");
                self.as_texts(&items);
                self.say("]");
            }
            (_, None) => self.out.extend_from_slice(value),
        }
        Ok(())
    }

    fn as_texts(&mut self, items: &[Tokens<'_>]) {
        for (n, item) in items.iter().enumerate() {
            self.say(if n == 0 { "CAST(" } else { ", CAST(" });
            self.out.extend_from_slice(item);
            self.say(" AS text)");
        }
    }

    /// An argument whose value is a word.
    fn named(&mut self, name: &str, word: &TokenWithSpan) -> Result<()> {
        self.word(word).map(|word| self.say(&format!(", {} => {}", ident(name), literal(&word))))
    }

    fn word(&mut self, token: &TokenWithSpan) -> Result<String> {
        self.near = token.clone();
        let word = if let Token::Word(word) = &token.token { Some(word.value.as_str()) } else { string(token) };
        word.map(str::to_lowercase).ok_or_else(|| self.wrong("A name is wanted."))
    }

    fn say(&mut self, sql: &str) {
        let tokens = Tokenizer::new(&PostgreSqlDialect {}, sql).tokenize().expect("names and strings in it are quoted");
        self.out.extend(tokens.into_iter().map(|token| TokenWithSpan::new(token, self.near.span)));
    }

    fn placed(&self, error: Error) -> Error {
        error.position(self.offset + char_position(self.text, self.near.span.start.line, self.near.span.start.column))
    }

    fn wrong(&self, hint: &str) -> Error {
        self.placed(
            Error::new(SqlState::SYNTAX_ERROR, format!("syntax error at or near \"{}\"", self.near.token)).hint(hint),
        )
    }

    fn unsupported(&self, what: &str) -> Error {
        let hint = "There are DRAW with MAPPING, SETTING and FILTER; PLACE; SCALE with FROM, TO, VIA and SETTING; FACET; LABEL; THEME.";
        self.placed(Error::unsupported(format!("{what} is not supported in VISUALISE")).hint(hint))
    }
}

/// All words for colour are one.
fn guide(name: &str) -> &str {
    if Channel::named(name) == Ok(Channel::Color) { "color" } else { name }
}
