//! DuckDB's additions to PIVOT, respelled as the standard clause that sqlparser reads: the statement
//! `PIVOT t ON c [IN (…)] [USING …] [GROUP BY …]`, and GROUP BY inside the clause.

use std::ops::Range;

use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Token, TokenWithSpan};

use crate::parser::spelling::{keyword, significant};

/// The last aggregate of a PIVOT is a call of this if there is a GROUP BY. Its arguments are the keys.
pub const GROUP_BY: &str = "__pivot_groups";

/// Words that end the statement's own clauses.
const ENDS: [&str; 9] = ["ORDER", "LIMIT", "OFFSET", "FETCH", "UNION", "INTERSECT", "EXCEPT", "VISUALISE", "VISUALIZE"];

/// Respells each PIVOT, the innermost first.
pub(crate) fn respell(mut tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    let mut end = tokens.len();
    while let Some(at) = tokens[..end].iter().rposition(|token| keyword(token) == Keyword::PIVOT) {
        end = at;
        let respelled = respell_statement(&tokens, at).or_else(|| move_group_by(&tokens, at));
        if let Some((range, replacement)) = respelled {
            tokens.splice(range, replacement);
        }
    }
    tokens
}

type Edit = (Range<usize>, Vec<TokenWithSpan>);

/// The positions of the tokens from `start` to the end of the enclosing parentheses, without what nested ones contain.
pub(crate) fn list_outer_tokens(tokens: &[TokenWithSpan], start: usize) -> Vec<usize> {
    let (mut places, mut depth) = (Vec::new(), 0_usize);
    for (place, token) in tokens.iter().enumerate().skip(start).filter(|(_, token)| significant(token)) {
        match token.token {
            Token::RParen | Token::RBracket | Token::SemiColon | Token::EOF if depth == 0 => break,
            Token::RParen | Token::RBracket => depth -= 1,
            _ => {}
        }
        places.extend((depth == 0).then_some(place));
        depth += usize::from(matches!(token.token, Token::LParen | Token::LBracket));
    }
    places
}

fn starts_query(tokens: &[TokenWithSpan], at: usize) -> bool {
    tokens[..at].iter().rev().find(significant).is_none_or(|before| {
        matches!(before.token, Token::LParen | Token::RParen)
            || matches!(keyword(before), Keyword::AS | Keyword::EXPLAIN | Keyword::ANALYZE | Keyword::DESCRIBE)
    })
}

/// Whether these tokens are a name, a function call or a subquery.
fn is_source(tokens: &[TokenWithSpan], places: &[usize]) -> bool {
    let is_name = |places: &[usize]| {
        places.len() % 2 == 1
            && places.iter().enumerate().all(|(n, place)| match tokens[*place].token {
                Token::Word(_) => n % 2 == 0,
                Token::Period => n % 2 == 1,
                _ => false,
            })
    };
    match places {
        [open, _] | [open, _, _] | [open, _, _, _] if tokens[*open].token == Token::LParen => {
            let first = tokens[open + 1..].iter().find(significant).map(keyword);
            matches!(first, Some(Keyword::SELECT | Keyword::WITH | Keyword::VALUES | Keyword::TABLE))
        }
        [name @ .., open, _] if tokens[*open].token == Token::LParen => is_name(name),
        name => is_name(name),
    }
}

fn respell_statement(tokens: &[TokenWithSpan], at: usize) -> Option<Edit> {
    if !starts_query(tokens, at) {
        return None;
    }
    let mut places = list_outer_tokens(tokens, at + 1);
    let is_end = |place: &usize| {
        matches!(&tokens[*place].token,
            Token::Word(word) if word.quote_style.is_none() && ENDS.iter().any(|end| word.value.eq_ignore_ascii_case(end)))
    };
    let count = places.iter().position(is_end).unwrap_or(places.len());
    places.truncate(count);
    let find = |wanted: Keyword| places.iter().copied().find(|place| keyword(&tokens[*place]) == wanted);
    let (on, end) = (find(Keyword::ON)?, places.last()? + 1);
    if !is_source(tokens, &places[..places.partition_point(|place| *place < on)]) {
        return None;
    }
    let group = find(Keyword::GROUP).unwrap_or(end);
    let using = find(Keyword::USING).unwrap_or(group);
    let values = find(Keyword::IN).filter(|place| *place < using).unwrap_or(using);
    if !(on < values && using <= group) {
        return None;
    }
    let word = Token::make_keyword;
    let mut edit = Writer { tokens: Vec::new(), at: &tokens[at] };
    edit.add([word("SELECT"), Token::Mul, word("FROM")]).copy(&tokens[at + 1..on]).add([word("PIVOT"), Token::LParen]);
    match using < group {
        true => edit.copy(&tokens[using + 1..group]),
        false => edit.add([word("count"), Token::LParen, Token::Mul, Token::RParen]),
    };
    if group < end {
        let by = places.iter().find(|place| **place > group).filter(|by| keyword(&tokens[**by]) == Keyword::BY)?;
        edit.add_keys(&tokens[by + 1..end]);
    }
    edit.add([word("FOR"), Token::LParen]).copy(&tokens[on + 1..values]).add([Token::RParen]);
    match values < using {
        true => edit.copy(&tokens[values..using]),
        false => edit.add([word("IN"), Token::LParen, word("ANY"), Token::RParen]),
    };
    // A stored query's text is cut at the end of its last token.
    edit.at = &tokens[end - 1];
    edit.add([Token::RParen]);
    Some((at..end, edit.tokens))
}

/// `PIVOT (sum(x) FOR c IN (…) GROUP BY k)`.
fn move_group_by(tokens: &[TokenWithSpan], at: usize) -> Option<Edit> {
    let open =
        (at + 1..tokens.len()).find(|n| significant(&&tokens[*n])).filter(|n| tokens[*n].token == Token::LParen)?;
    let places = list_outer_tokens(tokens, open + 1);
    let find = |wanted: Keyword| places.iter().copied().find(|place| keyword(&tokens[*place]) == wanted);
    let (start, group, by) = (find(Keyword::FOR)?, find(Keyword::GROUP)?, find(Keyword::BY)?);
    if !(start < group && group < by) {
        return None;
    }
    let end = places.last()? + 1;
    let mut edit = Writer { tokens: Vec::new(), at: &tokens[group] };
    edit.add_keys(&tokens[by + 1..end]).copy(&tokens[start..group]);
    Some((start..end, edit.tokens))
}

struct Writer<'a> {
    tokens: Vec<TokenWithSpan>,
    /// Added tokens get its position.
    at: &'a TokenWithSpan,
}

impl Writer<'_> {
    fn add(&mut self, tokens: impl IntoIterator<Item = Token>) -> &mut Self {
        let span = self.at.span;
        self.tokens.extend(tokens.into_iter().map(|token| TokenWithSpan::new(token, span)));
        self
    }

    fn copy(&mut self, tokens: &[TokenWithSpan]) -> &mut Self {
        self.tokens.extend_from_slice(tokens);
        self
    }

    fn add_keys(&mut self, keys: &[TokenWithSpan]) -> &mut Self {
        self.add([Token::Comma, Token::make_word(GROUP_BY, Some('"')), Token::LParen]).copy(keys).add([Token::RParen])
    }
}
