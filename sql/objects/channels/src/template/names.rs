//! Finds the names in a template that mean nothing, whatever its data.

use minijinja::machinery::{Token, tokenize};
use minijinja::syntax::SyntaxConfig;
use minijinja::tests::{is_filter, is_test};
use sightline_types::error::Result;

use super::{create_environment, with_deep_stack};

/// Describes the first filter, test or method that does not exist, such as `filter "money"`.
pub fn find_unknown_operation(source: &str) -> Option<String> {
    let tokens = tokenize(source, false, SyntaxConfig::default()).map_while(|token| Some(token.ok()?.0));
    let (tokens, environment) = (tokens.collect::<Vec<_>>(), create_environment());
    let state = environment.empty_state();
    (0..tokens.len()).find_map(|place| match &tokens[place..] {
        [Token::Pipe, Token::Ident(name), ..] | [Token::BlockStart, Token::Ident("filter"), Token::Ident(name), ..] => {
            (!is_filter(&state, name)).then(|| format!("filter \"{name}\""))
        }
        // Only a loop has methods.
        [object, Token::Dot, Token::Ident(name), Token::ParenOpen, ..] if !matches!(object, Token::Ident("loop")) => {
            Some(format!("method \"{name}\""))
        }
        _ if place > 0 && matches!(tokens[place - 1], Token::Dot) => None,
        [Token::Ident("is"), Token::Ident("not"), Token::Ident(name), ..]
        | [Token::Ident("is"), Token::Ident(name), ..] => (!is_test(&state, name)).then(|| format!("test \"{name}\"")),
        _ => None,
    })
}

/// The variables and functions that a template uses without setting them, in alphabetical order. Blocks while it is parsed.
///
/// # Errors
/// XX000 if no thread can be spawned.
pub fn list_variables(source: &str) -> Result<Vec<String>> {
    with_deep_stack(|| {
        let environment = create_environment();
        let used = environment.template_from_str(source).map(|template| template.undeclared_variables(false));
        let is_global = |name: &String| environment.globals().any(|(global, _)| global == name);
        let mut names = used.into_iter().flatten().filter(|name| !is_global(name)).collect::<Vec<_>>();
        names.sort();
        names
    })
}
