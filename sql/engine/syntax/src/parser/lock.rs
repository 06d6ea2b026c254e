//! LOCK TABLE (<https://www.postgresql.org/docs/15/sql-lock.html>), and the locks of a query
//! (<https://www.postgresql.org/docs/15/sql-select.html#SQL-FOR-UPDATE-SHARE>) that sqlparser does not know.

use sqlparser::ast;
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan, Tokenizer};

use super::Body;
use super::tokens::{expect, object, words};

/// LOCK TABLE.
#[derive(Clone, Debug)]
pub struct Lock {
    pub tables: Vec<ast::ObjectName>,
    /// A mode that lets others change the table, as PostgreSQL's INSERT takes it.
    pub shared: bool,
    pub nowait: bool,
}

/// The modes, and whether others may change the table meanwhile.
const MODES: [(&[&str], bool); 8] = [
    (&["ACCESS", "SHARE"], true),
    (&["ACCESS", "EXCLUSIVE"], false),
    (&["ROW", "SHARE"], true),
    (&["ROW", "EXCLUSIVE"], true),
    (&["SHARE", "UPDATE", "EXCLUSIVE"], false),
    (&["SHARE", "ROW", "EXCLUSIVE"], false),
    (&["SHARE"], false),
    (&["EXCLUSIVE"], false),
];

pub(super) fn lock(p: &mut Parser) -> Result<Body, ParserError> {
    expect(p, "LOCK")?;
    words(p, &["TABLE"]);
    let tables = p.parse_comma_separated(|p| {
        words(p, &["ONLY"]);
        let name = object(p)?;
        // What Postgres calls the descendants; there are none.
        let _ = p.consume_token(&Token::Mul);
        Ok(name)
    })?;
    let mut shared = false;
    if words(p, &["IN"]) {
        let Some((_, known)) = MODES.iter().find(|(mode, _)| words(p, mode)) else {
            return p.expected("the mode of a lock", p.peek_token());
        };
        shared = *known;
        expect(p, "MODE")?;
    }
    let nowait = words(p, &["NOWAIT"]);
    Ok(Body::Lock(Lock { tables, shared, nowait }))
}

/// What kind of statement a query is, as PostgreSQL names it in messages.
pub(super) fn command(query: &ast::Query) -> &'static str {
    match query.locks.first().map(|lock| lock.lock_type) {
        None => "SELECT",
        Some(ast::LockType::Update) => "SELECT FOR UPDATE",
        Some(ast::LockType::Share) => "SELECT FOR SHARE",
    }
}

/// Whether a statement has `FOR NO KEY UPDATE`, which its tree cannot show.
pub fn says_no_key(text: &str) -> bool {
    let tokens = Tokenizer::new(&PostgreSqlDialect {}, text).tokenize().unwrap_or_default();
    let words = Vec::from_iter(
        tokens.iter().filter_map(|token| if let Token::Word(word) = token { Some(word.keyword) } else { None }),
    );
    words.windows(4).any(|words| words == [Keyword::FOR, Keyword::NO, Keyword::KEY, Keyword::UPDATE])
}

/// `FOR NO KEY UPDATE` as `FOR UPDATE`, and `FOR KEY SHARE` as `FOR SHARE`: they lock more than they need to.
pub(super) fn plain(mut tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    let is = |token: &TokenWithSpan, word: &str| matches!(&token.token, Token::Word(w) if w.quote_style.is_none() && w.value.eq_ignore_ascii_case(word));
    let solid = |token: &TokenWithSpan| !matches!(token.token, Token::Whitespace(_));
    let mut at = tokens.len();
    while let Some(key) = tokens[..at].iter().rposition(|t| is(t, "KEY")) {
        at = key;
        let next = tokens[key + 1..].iter().find(|t| solid(t));
        let Some(before) = tokens[..key].iter().rposition(solid) else { continue };
        let first = tokens[..before].iter().rposition(solid);
        if next.is_some_and(|t| is(t, "SHARE")) && is(&tokens[before], "FOR") {
            tokens.remove(key);
        } else if next.is_some_and(|t| is(t, "UPDATE"))
            && is(&tokens[before], "NO")
            && first.is_some_and(|n| is(&tokens[n], "FOR"))
        {
            tokens.remove(key);
            tokens.remove(before);
            at = before;
        }
    }
    tokens
}
