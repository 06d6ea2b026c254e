//! Decides whether a statement that was logged instead of its rows may have written a table, or has only read it.

use super::statements::{Target, remove_groups, skip_words, split_list};
use crate::tokens::Token;

const MODIFIER_WORDS: &[&str] = &["LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED", "QUICK", "IGNORE", "HISTORY", "INTO"];
pub(super) const WRITING_WORDS: &[&str] = &["INSERT", "REPLACE", "UPDATE", "DELETE", "LOAD", "WITH"];

/// The tokens begin with one of [`WRITING_WORDS`].
pub(super) fn may_write(tokens: &[Token], database: &str, target: Target<'_>) -> bool {
    if !target.is_mentioned(tokens, database) {
        return false;
    }
    let tokens = remove_groups(tokens, |first| first.is_any(&["SELECT", "WITH"]));
    let start = tokens.iter().position(|token| token.is_any(WRITING_WORDS) && !token.is("WITH"));
    let Some((verb, rest)) = start.and_then(|start| tokens[start..].split_first()) else { return true };
    let rest = skip_words(rest, MODIFIER_WORDS);
    if verb.is_any(&["INSERT", "REPLACE"]) {
        return target.strip_name(rest, database).is_some();
    }
    if verb.is("UPDATE") {
        let (tables, assignments) = split_at_word(rest, &["SET"]);
        let assignments = split_list(split_at_word(assignments, &["WHERE", "ORDER"]).0);
        let may_assign = |assignment: &&[Token]| match assignment {
            [_, Token::Symbol('.'), table, Token::Symbol('.'), ..] | [table, Token::Symbol('.'), ..] => {
                may_stand_for(table, tables, database, target)
            }
            _ => true,
        };
        return target.is_mentioned(tables, database) && assignments.iter().any(may_assign);
    }
    if verb.is("DELETE") {
        let (written, tables) = match split_at_word(rest, &["WHERE", "ORDER"]).0 {
            [from, rest @ ..] if from.is("FROM") => split_at_word(rest, &["USING"]),
            rest => split_at_word(rest, &["FROM"]),
        };
        return target.is_mentioned(written, database)
            || written.iter().any(|name| may_stand_for(name, tables, database, target));
    }
    true
}

/// Returns the tokens before and after the first of the words.
fn split_at_word<'t>(tokens: &'t [Token], words: &[&str]) -> (&'t [Token], &'t [Token]) {
    // After a dot, a keyword is a name.
    let is_keyword = |at: &usize| tokens[*at].is_any(words) && !tokens[..*at].ends_with(&[Token::Symbol('.')]);
    (0..tokens.len()).find(is_keyword).map_or((tokens, &[][..]), |at| (&tokens[..at], &tokens[at + 1..]))
}

/// Whether `name` may be the target's name or alias in a list of tables.
fn may_stand_for(name: &Token, tables: &[Token], database: &str, target: Target<'_>) -> bool {
    let Some(name) = name.get_text().map(str::to_lowercase) else { return false };
    let mut mentions = (0..tables.len()).filter_map(|at| target.strip_name(&tables[at..], database));
    mentions.any(|rest| match skip_words(rest, &["AS"]).first() {
        _ if name == target.name.to_lowercase() => true,
        // The alias comes after these clauses.
        Some(next) if next.is_any(&["PARTITION", "FOR"]) => true,
        next => next.and_then(Token::get_text).is_some_and(|alias| alias.to_lowercase() == name),
    })
}
