//! Stored SQL for a session with another `search_path` than it was written under: a name that would not be found gets its schema.

use sightline_storage::catalog::{TypeDef, ViewDef};
use sightline_syntax::column_names::column_name;
use sightline_syntax::parser::{self, char_position};
use sightline_syntax::words::fold;
use sightline_types::extension::ExtensionType;
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{SelectItem, SetExpr};
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Span, Token, Tokenizer};

use super::{names, objects, pg_type};
use crate::collation::{Collation, mentions};
use crate::dependencies::named_relations;
use crate::query::QueryContext;
use crate::routine::{Lookup, Routine, list_calls};

/// The text with the users' types that it casts to. They are looked for in `path`, then in `public`, then anywhere.
pub fn types(ctx: &QueryContext, path: &[String], text: &str) -> String {
    let all = &ctx.snapshot.catalog.types;
    if all.is_empty() {
        return text.to_string();
    }
    let rank = |def: &TypeDef| {
        let schema = objects::schema_name(ctx, def.schema.0);
        let place = path.iter().map(String::as_str).chain(["public"]).position(|s| Some(s) == schema);
        place.unwrap_or(usize::MAX)
    };
    let shown = |(span, name): (Span, String)| {
        let def = all.values().filter(|def| def.name == name).min_by_key(|def| rank(def))?;
        Some((span, names::regtype_out(ctx, def.id.0)))
    };
    // A user's type on the path hides an extension type.
    let is_hidden = |name: &str| {
        ExtensionType::from_name(name).is_some() && all.values().any(|def| def.name == name && rank(def) < usize::MAX)
    };
    let own = cast_to(text).into_iter().filter(|(_, name)| pg_type::by_name(name).is_none() || is_hidden(name));
    replaced(text, own.filter_map(shown).collect())
}

/// The names without a schema behind `::` and the AS of a CAST.
fn cast_to(text: &str) -> Vec<(Span, String)> {
    let mut tokens = Tokenizer::new(&PostgreSqlDialect {}, text).tokenize_with_location().unwrap_or_default();
    tokens.retain(|t| !matches!(t.token, Token::Whitespace(_)));
    let (mut found, mut casts) = (Vec::new(), Vec::new());
    for (n, token) in tokens.iter().enumerate().skip(1) {
        let before = &tokens[n - 1].token;
        let behind = |keyword| matches!(before, Token::Word(word) if word.keyword == keyword);
        let is_type = *before == Token::DoubleColon || (behind(Keyword::AS) && casts.last() == Some(&true));
        match &token.token {
            Token::LParen => casts.push(behind(Keyword::CAST)),
            Token::RParen => {
                casts.pop();
            }
            Token::Word(word) if is_type && tokens.get(n + 1).is_none_or(|next| next.token != Token::Period) => {
                found.push((token.span, fold(&word.clone().into_ident(token.span))));
            }
            _ => {}
        }
    }
    found
}

/// The query of a view as it was written, with its relations, routines, types and collations.
pub fn query(ctx: &QueryContext, view: &ViewDef) -> String {
    let (Ok(query), Ok(own)) = (parser::query(&view.query), ctx.of_view(view)) else { return view.query.clone() };
    let shown = named_relations(&own, &query).into_iter().map(|(span, oid)| (span, names::regclass_out(ctx, oid)));
    let calls = list_calls(&own, &Lookup::Recorded(view.depends_on.clone()), &query).into_iter();
    let name_call = |(span, oid)| Some((span, Routine::get(&ctx.snapshot.catalog, oid).ok()?.format_name(ctx)));
    let shown = shown.chain(calls.filter_map(name_call));
    let text = types(ctx, &view.search_path, &replaced(&view.query, shown.collect()));
    let name_collation = |oid| Some(Collation::get(&ctx.snapshot.catalog, oid).ok()?.format_name(ctx));
    let text = mentions::replace_names(&ctx.snapshot.catalog, &view.search_path, &text, &name_collation);
    if !renames(view, &query.body) {
        return text;
    }
    let columns = view.columns.iter().map(|(name, _)| quote_ident(name).into_owned()).collect::<Vec<_>>();
    format!("SELECT * FROM ({text}) {}({})", quote_ident(&view.name), columns.join(", "))
}

/// Whether the view calls a column otherwise than its query does, as far as no star hides that.
fn renames(view: &ViewDef, body: &SetExpr) -> bool {
    let differs = |(own, (name, _)): (String, &(String, SqlType))| own != *name;
    let name = |item: &SelectItem| match item {
        SelectItem::UnnamedExpr(expr) => Some(column_name(expr)),
        SelectItem::ExprWithAlias { alias, .. } => Some(fold(alias)),
        _ => None,
    };
    match body {
        SetExpr::Select(select) => select.projection.iter().map_while(name).zip(&view.columns).any(differs),
        SetExpr::Values(_) => (1..).map(|n: usize| format!("column{n}")).zip(&view.columns).any(differs),
        SetExpr::SetOperation { left, .. } => renames(view, left),
        SetExpr::Query(query) => renames(view, &query.body),
        _ => false,
    }
}

/// The text with these names in their places.
pub fn replaced(text: &str, mut names: Vec<(Span, String)>) -> String {
    names.retain(|(span, _)| span.start.line > 0);
    names.sort();
    names.dedup();
    let mut chars = text.chars().collect::<Vec<_>>();
    for (span, name) in names.into_iter().rev() {
        let [start, end] = [span.start, span.end].map(|at| char_position(text, at.line, at.column) - 1);
        chars.splice(start..end, name.chars());
    }
    chars.into_iter().collect()
}
