//! The ends of queries and changes, where sqlparser reads less than PostgreSQL writes: `WHERE CURRENT OF`, FETCH with an
//! expression or with OFFSET behind it, a SELECT with nothing behind it.

use sqlparser::keywords::Keyword as K;
use sqlparser::tokenizer::{Token, TokenWithSpan};

use crate::parser::change::CURRENT_OF;
use crate::parser::spelling::{keyword, significant};

/// Respells them.
pub(crate) fn plain(mut tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    for at in (0..tokens.len()).rev() {
        let _: Option<()> = match keyword(&tokens[at]) {
            K::CURRENT => current_of(&mut tokens, at),
            K::FETCH => fetch(&mut tokens, at),
            K::SELECT => bare_select(&mut tokens, at),
            _ => None,
        };
    }
    tokens
}

fn next(tokens: &[TokenWithSpan], at: usize) -> Option<usize> {
    (at + 1..tokens.len()).find(|n| significant(&&tokens[*n]))
}

/// The first of the words outside of brackets, or where the query ends.
fn up_to(tokens: &[TokenWithSpan], from: usize, words: &[K]) -> usize {
    let mut depth = 0;
    let end = tokens[from..].iter().position(|t| {
        depth += i32::from(t.token == Token::LParen) - i32::from(t.token == Token::RParen);
        depth < 0 || (depth == 0 && words.contains(&keyword(t)))
    });
    end.map_or(tokens.len(), |n| from + n)
}

/// `CURRENT OF c` becomes one name.
fn current_of(tokens: &mut Vec<TokenWithSpan>, at: usize) -> Option<()> {
    tokens[..at].iter().rfind(significant).filter(|t| keyword(t) == K::WHERE)?;
    let of = next(tokens, at).filter(|n| keyword(&tokens[*n]) == K::OF)?;
    tokens[..at].iter().find(|t| matches!(keyword(t), K::UPDATE | K::DELETE))?;
    let name = next(tokens, of)?;
    let Token::Word(word) = &tokens[name].token else { return None };
    if up_to(tokens, name + 1, &[K::RETURNING]) != next(tokens, name).unwrap_or(tokens.len()) {
        return None;
    }
    let cursor = crate::words::fold(&word.clone().into_ident(tokens[name].span));
    tokens[at].token = Token::make_word(&format!("{CURRENT_OF}{cursor}"), Some('"'));
    tokens.drain(at + 1..=name);
    Some(())
}

/// FETCH goes behind OFFSET. A count that is no plain value becomes a LIMIT, and a FETCH without one is left to ask for ties.
fn fetch(tokens: &mut Vec<TokenWithSpan>, at: usize) -> Option<()> {
    let first = next(tokens, at).filter(|n| matches!(keyword(&tokens[*n]), K::FIRST | K::NEXT))?;
    let rows = up_to(tokens, first, &[K::ROW, K::ROWS, K::PERCENT, K::FETCH]);
    tokens.get(rows).filter(|t| matches!(keyword(t), K::ROW | K::ROWS))?;
    let last = up_to(tokens, rows, &[K::ONLY, K::TIES, K::FETCH]);
    let how = tokens.get(last).map(keyword).filter(|how| matches!(how, K::ONLY | K::TIES))?;
    let offset = next(tokens, last).filter(|n| keyword(&tokens[*n]) == K::OFFSET);
    let behind = [K::FOR, K::ON, K::RETURNING, K::WITH, K::FETCH];
    let end = offset.map_or(last + 1, |offset| up_to(tokens, offset, &behind));
    let (mut said, count) = (tokens[last + 1..end].to_vec(), &tokens[first + 1..rows]);
    if count.iter().filter(significant).count() > 1 {
        said.push(TokenWithSpan::new(Token::make_keyword("LIMIT"), tokens[at].span));
        said.extend_from_slice(count);
        if how == K::TIES {
            said.extend(tokens[at..=first].iter().chain(&tokens[rows..=last]).cloned());
        }
    } else {
        said.extend_from_slice(&tokens[at..=last]);
    }
    tokens.splice(at..end, said);
    Some(())
}

/// Without columns and FROM it is `SELECT FROM (SELECT true) one`.
fn bare_select(tokens: &mut Vec<TokenWithSpan>, at: usize) -> Option<()> {
    let unites = |t: &TokenWithSpan| matches!(keyword(t), K::UNION | K::INTERSECT | K::EXCEPT);
    let begins = |t: &TokenWithSpan| t.token == Token::LParen || unites(t) || keyword(t) == K::ALL;
    let ends = |t: &TokenWithSpan| t.token == Token::RParen || unites(t) || matches!(keyword(t), K::WHERE | K::LIMIT);
    let bare = tokens[at + 1..].iter().find(significant).is_none_or(ends)
        && tokens[..at].iter().rfind(significant).is_none_or(begins);
    bare.then(|| {
        let (word, span) = (Token::make_keyword, tokens[at].span);
        let from = [
            word("FROM"),
            Token::LParen,
            word("SELECT"),
            word("TRUE"),
            Token::RParen,
            Token::make_word("__one", Some('"')),
        ];
        tokens.splice(at + 1..at + 1, from.map(|token| TokenWithSpan { token, span }));
    })
}
