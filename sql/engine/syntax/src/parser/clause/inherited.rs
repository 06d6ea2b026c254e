//! `FROM ONLY t` and `FROM t*`: without and with the tables that inherit from t
//! (<https://www.postgresql.org/docs/15/sql-select.html#SQL-FROM>). The star is the default, and is dropped. ONLY becomes
//! a table hint, `t AS x WITH (mark)`, which sqlparser reads and prints.

use sqlparser::ast::{Expr, Ident, TableFactor};
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan, Whitespace};

use crate::parser::dialect::{Bounded, attempt};

/// The hint, which no user can write.
pub(crate) const MARK: &str = "\u{1}only";

/// Whether a relation was named with ONLY.
pub fn is_only(factor: &TableFactor) -> bool {
    let is_mark = |hint: &Expr| matches!(hint, Expr::Identifier(name) if name.value == MARK);
    matches!(factor, TableFactor::Table { with_hints, .. } if with_hints.iter().any(is_mark))
}

/// The hint that [`is_only`] finds.
pub fn build_hint() -> Expr {
    Expr::Identifier(Ident::with_quote('"', MARK))
}

fn keyword(token: &TokenWithSpan) -> Keyword {
    match &token.token {
        Token::Word(w) if w.quote_style.is_none() => w.keyword,
        _ => Keyword::NoKeyword,
    }
}

/// What is known of the tokens within one pair of parentheses.
#[derive(Clone, Copy, Default)]
struct Level {
    /// A SELECT waits for its FROM.
    selects: bool,
    /// What is read is a FROM.
    from: bool,
}

/// Leaves the stars out. ONLY becomes a comment, which the other respellings pass over, until [`add_hints`] takes it.
pub(crate) fn plain(mut tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    let places = (0..tokens.len()).filter(|n| !matches!(tokens[*n].token, Token::Whitespace(_))).collect::<Vec<_>>();
    let mut levels = vec![Level::default()];
    let (mut blanks, mut marks) = (Vec::new(), Vec::new());
    for (at, place) in places.iter().enumerate() {
        let before = at.checked_sub(1).map(|n| &tokens[places[n]]);
        let after = |n: usize| places.get(at + n).map(|p| &tokens[*p]);
        let Some(level) = levels.last_mut() else { return tokens };
        match (&tokens[*place].token, keyword(&tokens[*place])) {
            (Token::LParen, _) => {
                // A join in parentheses stands in the same FROM.
                let level = Level { selects: false, from: level.from && begins(before) };
                levels.push(level);
            }
            (Token::RParen, _) => {
                levels.pop();
            }
            (Token::SemiColon, _) => *level = Level::default(),
            (_, Keyword::SELECT) => *level = Level { selects: true, from: false },
            (_, Keyword::FROM) if level.selects && before.map(keyword) != Some(Keyword::DISTINCT) => {
                *level = Level { selects: false, from: true };
            }
            (
                _,
                Keyword::WHERE
                | Keyword::GROUP
                | Keyword::HAVING
                | Keyword::WINDOW
                | Keyword::ORDER
                | Keyword::LIMIT
                | Keyword::OFFSET
                | Keyword::FETCH
                | Keyword::FOR
                | Keyword::UNION
                | Keyword::INTERSECT
                | Keyword::EXCEPT,
            ) => level.from = false,
            (_, Keyword::DELETE) if matches!(after(1).map(keyword), Some(Keyword::FROM)) => {
                *level = Level { selects: true, from: false };
            }
            (_, Keyword::UPDATE) if !level.from => *level = Level { selects: false, from: true },
            // The assignments of an UPDATE may have a FROM behind them.
            (_, Keyword::SET) => *level = Level { selects: level.from || level.selects, from: false },
            (_, Keyword::ONLY) if level.from && begins(before) => match after(1).map(|t| &t.token) {
                Some(Token::Word(_)) => marks.push(*place),
                Some(Token::LParen) if matches!(after(3).map(|t| &t.token), Some(Token::RParen)) => {
                    marks.push(*place);
                    blanks.extend([places[at + 1], places[at + 3]]);
                }
                _ => {}
            },
            (Token::Mul, _) if level.from && names_relation(&tokens, &places[..at]) => blanks.push(*place),
            _ => {}
        }
    }
    for place in blanks {
        tokens[place].token = Token::Whitespace(Whitespace::Space);
    }
    for place in marks {
        tokens[place].token = Token::Whitespace(Whitespace::MultiLineComment(MARK.to_string()));
    }
    tokens
}

/// Puts the hint behind the name and alias of each relation that had ONLY.
pub(crate) fn add_hints(mut tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    let is_mark =
        |t: &TokenWithSpan| matches!(&t.token, Token::Whitespace(Whitespace::MultiLineComment(text)) if text == MARK);
    while let Some(at) = tokens.iter().rposition(is_mark) {
        tokens[at].token = Token::Whitespace(Whitespace::Space);
        let Some(end) = measure_relation(&tokens[at..]).map(|length| at + length) else { continue };
        let span = tokens[end - 1].span;
        let hint = [Token::make_keyword("WITH"), Token::LParen, Token::make_word(MARK, Some('"')), Token::RParen];
        tokens.splice(end..end, hint.map(|token| TokenWithSpan::new(token, span)));
    }
    tokens
}

/// How many tokens a relation's name, the arguments that stand for AS OF, and its alias take.
fn measure_relation(tokens: &[TokenWithSpan]) -> Option<usize> {
    let dialect = Bounded::new(tokens.len());
    let mut parser = dialect.parser(tokens.to_vec());
    let parsed = attempt(|| {
        parser.parse_object_name(true)?;
        if parser.consume_token(&Token::LParen) {
            parser.parse_optional_args()?;
        }
        parser.maybe_parse_table_alias()
    });
    parsed.ok().map(|_| parser.index().min(tokens.len()))
}

/// Whether a relation may stand behind such a token of a FROM.
fn begins(before: Option<&TokenWithSpan>) -> bool {
    before.is_some_and(|t| {
        matches!(t.token, Token::Comma | Token::LParen)
            || matches!(keyword(t), Keyword::FROM | Keyword::JOIN | Keyword::UPDATE | Keyword::USING)
    })
}

/// Whether the tokens end in a relation's name, behind a word that it follows.
fn names_relation(tokens: &[TokenWithSpan], places: &[usize]) -> bool {
    let mut rest = places.iter().rev().map(|p| &tokens[*p]);
    loop {
        if !matches!(rest.next().map(|t| &t.token), Some(Token::Word(_))) {
            return false;
        }
        match rest.next() {
            Some(dot) if dot.token == Token::Period => {}
            before => return begins(before),
        }
    }
}
