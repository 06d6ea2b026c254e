//! `a ASOF [LEFT] JOIN b`, which becomes an ordinary join with [`MARK`] at the start of its ON or USING.

use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan, Whitespace};

use crate::parser::spelling::{keyword, significant};

/// A function in ON and a column in USING. Code that does not know it fails, rather than running an ordinary join.
pub const MARK: &str = "__asof";

const JOIN_TYPES: [Keyword; 5] = [Keyword::INNER, Keyword::LEFT, Keyword::RIGHT, Keyword::FULL, Keyword::OUTER];

/// Moves each ASOF into the condition of its join.
pub(crate) fn mark_joins(mut tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    if !tokens.iter().any(|token| keyword(token) == Keyword::ASOF) {
        return tokens;
    }
    let places = (0..tokens.len()).filter(|n| significant(&&tokens[*n])).collect::<Vec<_>>();
    // PostgreSQL reads `t asof JOIN u ON asof.id = u.id` with an alias.
    if places
        .windows(2)
        .any(|pair| keyword(&tokens[pair[0]]) == Keyword::ASOF && tokens[pair[1]].token == Token::Period)
    {
        return tokens;
    }
    let mut marks = Vec::new();
    for at in 1..places.len() {
        if keyword(&tokens[places[at]]) != Keyword::ASOF || expects_name(&tokens[places[at - 1]]) {
            continue;
        }
        let Some(condition) = find_condition(&tokens, &places[at + 1..]) else { continue };
        tokens[places[at]].token = Token::Whitespace(Whitespace::Space);
        marks.push(condition);
    }
    marks.sort_unstable();
    for place in marks.into_iter().rev() {
        let (mark, span) = (Token::make_word(MARK, Some('"')), tokens[place].span);
        let added = match tokens[place].token {
            Token::LParen => vec![mark, Token::Comma],
            _ => vec![mark, Token::LParen, Token::make_keyword("TRUE"), Token::RParen, Token::make_keyword("AND")],
        };
        tokens.splice(place + 1..place + 1, added.into_iter().map(|token| TokenWithSpan::new(token, span)));
    }
    tokens
}

/// Whether the next word is the name of a relation, or an explicit alias.
fn expects_name(token: &TokenWithSpan) -> bool {
    matches!(token.token, Token::Period | Token::Comma | Token::LParen)
        || matches!(keyword(token), Keyword::AS | Keyword::FROM | Keyword::JOIN | Keyword::ONLY | Keyword::USING)
}

/// The position of the ON, or of the parenthesis after USING, of the join that starts at `places`.
fn find_condition(tokens: &[TokenWithSpan], places: &[usize]) -> Option<usize> {
    let mut rest = places.iter().copied().skip_while(|n| JOIN_TYPES.contains(&keyword(&tokens[*n])));
    rest.next().filter(|n| keyword(&tokens[*n]) == Keyword::JOIN)?;
    let mut depth = 0_usize;
    while let Some(place) = rest.next() {
        match (&tokens[place].token, keyword(&tokens[place])) {
            (Token::LParen, _) => depth += 1,
            (Token::RParen, _) => depth = depth.checked_sub(1)?,
            _ if depth > 0 => {}
            (_, Keyword::ON) => return Some(place),
            (_, Keyword::USING) => return rest.next().filter(|n| tokens[*n].token == Token::LParen),
            (Token::Comma, _) | (_, Keyword::JOIN | Keyword::WHERE | Keyword::SELECT) => return None,
            _ => {}
        }
    }
    None
}
