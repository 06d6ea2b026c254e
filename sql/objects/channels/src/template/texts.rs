//! NULL counts as '' where a template computes a text. minijinja would write `None`, as in `'Dear ' ~ name` or `name | upper`.

use std::borrow::Cow;
use std::collections::BTreeMap;

use minijinja::machinery::{Span, Token, tokenize};
use minijinja::syntax::SyntaxConfig;
use minijinja::{Environment, Value};

use super::nulls::is_null;

/// For an operand of `~`. It also drops the mark of a blank, which would get the other operand escaped too early.
const OPERAND: &str = "_null_operand";
/// For the input of a filter. A blank stays one, so that a later `default` replaces it.
const INPUT: &str = "_null_input";
const TEXT_FILTERS: [&str; 8] = ["capitalize", "length", "lower", "replace", "string", "title", "trim", "upper"];

pub(super) fn add_text_rules(environment: &mut Environment<'_>) {
    environment.add_filter(OPERAND, |value: Value| if is_null(&value) { Value::from("") } else { value });
    environment.add_filter(INPUT, |value: Value| if value.is_none() { Value::from("") } else { value });
}

/// The source with a filter after each such operand. Line numbers stay the same.
pub(super) fn guard_texts(source: &str) -> Cow<'_, str> {
    let Ok(tokens) = tokenize(source, false, SyntaxConfig::default()).collect::<Result<Vec<_>, _>>() else {
        return source.into();
    };
    // By the place of the operand's last token.
    let mut filters = BTreeMap::new();
    for place in 1..tokens.len() {
        match (&tokens[place].0, tokens.get(place + 1)) {
            (Token::Tilde, _) => {
                filters.insert(place - 1, OPERAND);
                filters.extend(find_operand_end(&tokens, place + 1).map(|last| (last, OPERAND)));
            }
            (Token::Pipe, Some((Token::Ident(name), _))) if TEXT_FILTERS.contains(name) => {
                filters.insert(place - 1, INPUT);
            }
            _ => {}
        }
    }
    let (mut guarded, mut copied) = (String::new(), 0);
    for (place, filter) in filters {
        let end = tokens[place].1.end_offset as usize;
        guarded.extend([&source[copied..end], "|", filter, " "]);
        copied = end;
    }
    if copied == 0 { source.into() } else { (guarded + &source[copied..]).into() }
}

/// The last token of a name or a bracket, with its attributes, subscripts, calls and filters.
fn find_operand_end(tokens: &[(Token<'_>, Span)], first: usize) -> Option<usize> {
    use Token::*;
    let mut depth = 0_usize;
    for place in first..tokens.len() {
        match &tokens[place].0 {
            ParenOpen | BracketOpen | BraceOpen => depth += 1,
            ParenClose | BracketClose | BraceClose => depth = depth.checked_sub(1)?,
            Ident(_) | Dot | Pipe => {}
            _ if depth == 0 => return None,
            _ => {}
        }
        let is_open = depth > 0 || matches!(tokens[place].0, Dot | Pipe);
        if !is_open && !matches!(tokens.get(place + 1)?.0, Dot | Pipe | ParenOpen | BracketOpen) {
            return Some(place);
        }
    }
    None
}
