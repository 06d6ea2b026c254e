//! Calls of analytic functions as BigQuery and ClickHouse write them, respelled as ordinary calls.

use sightline_types::keywords::quote_ident;
use sqlparser::tokenizer::{Token, TokenWithSpan, Whitespace};

/// ClickHouse's aggregates that take their constants in a first pair of parentheses, and our names for them.
const PARAMETRIC: [(&str, &str); 3] =
    [("windowFunnel", "window_funnel"), ("sequenceMatch", "sequence_match"), ("sequenceCount", "sequence_count")];
const BLANK: Token = Token::Whitespace(Whitespace::Space);

/// Rewrites `ml.predict(MODEL s.m, …)` as `ml.predict('s.m', …)`, and `windowFunnel(60)(t, …)` as `window_funnel(60, t, …)`.
pub(crate) fn respell_calls(mut tokens: Vec<TokenWithSpan>) -> Vec<TokenWithSpan> {
    for at in 0..tokens.len() {
        if is_word(&tokens[at].token, "ml") {
            quote_model_name(&mut tokens[at..]);
        } else if let Some((_, name)) = PARAMETRIC.iter().find(|(written, _)| is_word(&tokens[at].token, written)) {
            join_argument_lists(&mut tokens[at..], name);
        }
    }
    tokens
}

fn is_word(token: &Token, text: &str) -> bool {
    matches!(token, Token::Word(word) if word.quote_style.is_none() && word.value.eq_ignore_ascii_case(text))
}

/// The tokens after the first, with their positions and without blanks.
fn list_following(tokens: &[TokenWithSpan]) -> impl Iterator<Item = (usize, &Token)> {
    tokens
        .iter()
        .map(|token| &token.token)
        .enumerate()
        .skip(1)
        .filter(|(_, token)| !matches!(token, Token::Whitespace(_)))
}

fn quote_model_name(tokens: &mut [TokenWithSpan]) -> Option<()> {
    let mut following = list_following(tokens);
    let [(_, Token::Period), (_, Token::Word(_)), (_, Token::LParen), (start, keyword)] =
        [following.next()?, following.next()?, following.next()?, following.next()?]
    else {
        return None;
    };
    if !is_word(keyword, "model") {
        return None;
    }
    let mut parts = Vec::new();
    let last = loop {
        let (at, Token::Word(word)) = following.next()? else { return None };
        let part = if word.quote_style.is_some() { word.value.clone() } else { word.value.to_ascii_lowercase() };
        parts.push(quote_ident(&part).into_owned());
        if *following.next()?.1 != Token::Period {
            break at;
        }
    };
    drop(following);
    tokens[start..=last].iter_mut().for_each(|token| token.token = BLANK);
    tokens[start].token = Token::SingleQuotedString(parts.join("."));
    tokens[start].span.end = tokens[last].span.end;
    Some(())
}

fn join_argument_lists(tokens: &mut [TokenWithSpan], name: &str) -> Option<()> {
    let mut following = list_following(tokens);
    following.next().filter(|(_, token)| **token == Token::LParen)?;
    let mut depth = 1;
    let (close, _) = following.find(|(_, token)| {
        depth += i32::from(**token == Token::LParen) - i32::from(**token == Token::RParen);
        depth == 0
    })?;
    let (open, _) = following.next().filter(|(_, token)| **token == Token::LParen)?;
    drop(following);
    tokens[0].token = Token::make_word(name, None);
    tokens[close].token = Token::Comma;
    tokens[open].token = BLANK;
    Some(())
}
