//! Adds the schema to names in string literals, as in `in_segment('vip', id)`: a dump is restored with an empty search
//! path.

use sightline_context::catalog::{objects, qualified, split_name};
use sightline_context::chart_call;
use sightline_context::object::find_in;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::find_known;
use sightline_syntax::parser::object::{literal, object_name, written};
use sightline_syntax::words::fold;
use sightline_types::object_kind::ObjectKind;
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::tokenizer::{Token, Tokenizer};

/// Returns the query with qualified names, and the OIDs that they resolve to; `None` if it has no such name.
pub(crate) fn qualify_literals(ctx: &QueryContext, path: &[String], query: &str) -> Option<(String, Vec<u32>)> {
    let mut tokens = Tokenizer::new(&PostgreSqlDialect {}, query).tokenize_with_location().ok()?;
    tokens.retain(|token| !matches!(token.token, Token::Whitespace(_)));
    let token_at = |n: usize| tokens.get(n).map(|token| &token.token);
    let word_at = |n: usize| match token_at(n) {
        Some(Token::Word(word)) => word.value.to_lowercase(),
        _ => String::new(),
    };
    // The names of the calls around the current token.
    let (mut calls, mut replacements, mut oids) = (Vec::new(), Vec::new(), Vec::new());
    for (n, token) in tokens.iter().enumerate() {
        let before = n.wrapping_sub(1);
        match &token.token {
            Token::LParen => calls.push(word_at(before)),
            Token::RParen => drop(calls.pop()),
            // `ml.predict(MODEL m, …)`
            Token::Word(word)
                if word_at(before) == "model"
                    && word_at(n.wrapping_sub(5)) == "ml"
                    && token_at(n.wrapping_sub(2)) == Some(&Token::LParen)
                    && token_at(n + 1) != Some(&Token::Period) =>
            {
                let name = written(&[fold(&word.to_ident(token.span))]);
                if let Some((name, oid)) = resolve_literal(ctx, path, "predict", &name) {
                    replacements.push((token.span, name));
                    oids.push(oid);
                }
            }
            Token::SingleQuotedString(text) | Token::EscapedStringLiteral(text) => {
                let is_name = token_at(before) == Some(&Token::LParen)
                    || (token_at(before) == Some(&Token::RArrow) && word_at(n.wrapping_sub(2)) == "name");
                let is_cast = token_at(n + 1) == Some(&Token::DoubleColon) || word_at(n + 1) == "as";
                let user = match calls.last() {
                    _ if is_cast && word_at(n + 2) == "regclass" => "regclass",
                    _ if is_name && word_at(n.wrapping_sub(4)) == "ml" => "predict",
                    Some(function) if is_name => function,
                    _ => continue,
                };
                if let Some((name, oid)) = resolve_literal(ctx, path, user, text) {
                    replacements.push((token.span, literal(&name)));
                    oids.push(oid);
                }
            }
            _ => {}
        }
    }
    (!oids.is_empty()).then(|| (qualified::replaced(query, replacements), oids))
}

/// Returns the qualified name and the OID of what a literal names, given the function or type that uses it.
fn resolve_literal(ctx: &QueryContext, path: &[String], user: &str, text: &str) -> Option<(String, u32)> {
    let name = split_name(text).ok()?;
    let find_object = |kind| find_in(ctx, path, kind, &name).ok()?.first().map(|def| (def.schema, def.id.0));
    let (schema, oid) = match user {
        "in_segment" | "segment" | "segment_changes" | "segment_version" => find_object(ObjectKind::Segment)?,
        "has_consent" => find_object(ObjectKind::Entity)?,
        "predict" | "predict_proba" => find_object(ObjectKind::Model)?,
        "regclass" | "nextval" | "currval" | "setval" => match find_known(ctx, path, &name).ok()? {
            Relation::Table(table) => (table.schema, table.id.0),
            Relation::View(view) => (view.schema, view.id.0),
            Relation::Sequence(sequence) => (sequence.schema, sequence.id.0),
            Relation::System(..) => return None,
        },
        _ => chart_call::function(&object_name(&[user.to_string()])).and_then(|_| find_object(ObjectKind::Chart))?,
    };
    Some((written(&[objects::schema_name(ctx, schema.0)?.to_string(), name.last()?.clone()]), oid))
}
