//! `INSERT INTO t (VALUES (1))`: sqlparser takes the parenthesis for a list of columns unless SELECT follows it.

use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan, Whitespace};

use crate::parser::spelling::{keyword, significant};

/// Removes the parentheses around the source of an INSERT.
pub(in crate::parser) fn unwrap_source(mut tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    let inserts = Vec::from_iter((0..tokens.len()).filter(|at| keyword(&tokens[*at]) == Keyword::INSERT));
    for insert in inserts {
        for at in find_parentheses(&tokens[insert + 1..]).into_iter().flatten() {
            tokens[insert + 1 + at].token = Token::Whitespace(Whitespace::Space);
        }
    }
    tokens
}

/// `tokens` follow the word INSERT.
fn find_parentheses(tokens: &[TokenWithSpan]) -> Option<[usize; 2]> {
    let mut words = tokens.iter().enumerate().filter(|(_, token)| significant(token));
    words.next().filter(|(_, token)| keyword(token) == Keyword::INTO)?;
    let is_name = |token: &TokenWithSpan| {
        matches!(token.token, Token::Word(_) | Token::Period)
            && !matches!(keyword(token), Keyword::INSERT | Keyword::SELECT | Keyword::VALUES | Keyword::WITH)
    };
    let (open, _) = words.find(|(_, token)| !is_name(token)).filter(|(_, token)| token.token == Token::LParen)?;
    let mut inside = words.clone().map(|(_, token)| token);
    match (keyword(inside.next()?), &inside.next()?.token) {
        (Keyword::VALUES, Token::LParen) | (Keyword::WITH, Token::Word(_)) => {}
        _ => return None,
    }
    let mut depth = 1;
    let (close, _) = words.find(|(_, token)| {
        depth += i32::from(token.token == Token::LParen) - i32::from(token.token == Token::RParen);
        depth == 0
    })?;
    let ends_source = |token: &TokenWithSpan| {
        matches!(token.token, Token::SemiColon | Token::RParen | Token::EOF)
            || matches!(keyword(token), Keyword::ON | Keyword::RETURNING)
    };
    words.next().is_none_or(|(_, token)| ends_source(token)).then_some([open, close])
}
