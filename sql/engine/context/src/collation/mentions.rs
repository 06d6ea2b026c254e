//! The names that follow COLLATE, in syntax trees and in stored SQL.

use std::ops::ControlFlow;

use sightline_storage::catalog::{IndexDef, TenantCatalog};
use sightline_syntax::walk;
use sightline_syntax::words::{fold, name_parts};
use sightline_types::ids::FIRST_TENANT_OID;
use sightline_types::keywords::quote_ident;
use sqlparser::ast::{Expr, Ident, ObjectName, Query};
use sqlparser::dialect::PostgreSqlDialect;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Span, Token, Tokenizer};

use super::{Collation, find_oid, find_stored, has_collations};
use crate::catalog::qualified::replaced;
use crate::query::QueryContext;

/// How a name begins once it is bound. The OID follows.
const BOUND: &str = "\u{1}collation ";
/// The second part of a bound name that is only as strong as the collation of a column.
const IMPLICIT: &str = "implicit";

/// Replaces a name by its OID, for the steps of planning that have no search path. An unknown name stays.
pub(crate) fn bind_name(catalog: &TenantCatalog, path: &[String], name: &mut ObjectName) {
    if let Some(oid) = name_parts(name).ok().and_then(|parts| find_oid(catalog, path, &parts)) {
        *name = Ident::with_quote('"', format!("{BOUND}{oid}")).into();
    }
}

/// The OID that a name was bound to.
pub fn find_bound(name: &ObjectName) -> Option<u32> {
    name.0.first()?.as_ident()?.value.strip_prefix(BOUND)?.parse().ok()
}

/// The name by which COLLATE gives a parameter or a variable its implicit collation.
pub fn build_implicit_name(oid: u32) -> ObjectName {
    vec![Ident::with_quote('"', format!("{BOUND}{oid}")), Ident::new(IMPLICIT)].into()
}

/// Whether a bound name comes from [`build_implicit_name`].
pub fn is_implicit(name: &ObjectName) -> bool {
    name.0.get(1).and_then(|part| part.as_ident()).is_some_and(|part| part.value == IMPLICIT)
}

/// Gives the users' collations in an expression their schemas, so that it can be stored without a search path.
pub fn qualify_names(ctx: &QueryContext, expr: &mut Expr) {
    let to_ident = |name: &str| if quote_ident(name) == name { Ident::new(name) } else { Ident::with_quote('"', name) };
    let _: ControlFlow<()> = walk::expressions_mut(expr, |part| {
        if let Expr::Collate { collation: name, .. } = part
            && let Ok(found) = Collation::resolve(ctx, name)
            && !found.is_predefined()
        {
            *name = vec![to_ident(found.schema_name(&ctx.snapshot.catalog)), to_ident(&found.name)].into();
        }
        ControlFlow::Continue(())
    });
}

/// The OIDs of the users' collations that a query of the session names.
pub(crate) fn list_in_query(ctx: &QueryContext, query: &Query) -> Vec<u32> {
    let catalog = &ctx.snapshot.catalog;
    if has_collations(catalog) { list_in_text(catalog, &ctx.search_path(), &query.to_string()) } else { Vec::new() }
}

/// The OIDs of the users' collations that a text names.
pub fn list_in_text(catalog: &TenantCatalog, path: &[String], text: &str) -> Vec<u32> {
    let mut oids = Vec::from_iter(locate_names(catalog, path, text).into_iter().map(|(_, oid)| oid));
    oids.sort_unstable();
    oids.dedup();
    oids
}

/// The OIDs of the users' collations that follow the keys of an index.
pub fn list_in_index(catalog: &TenantCatalog, index: &IndexDef) -> Vec<u32> {
    let named = index.columns.iter().filter_map(|column| find_stored(catalog, column.collation.as_ref()?));
    named.filter(|oid| *oid >= FIRST_TENANT_OID).collect()
}

/// The text with the names that `rename` returns for the OIDs of users' collations.
pub fn replace_names(
    catalog: &TenantCatalog,
    path: &[String],
    text: &str,
    rename: &dyn Fn(u32) -> Option<String>,
) -> String {
    let edits = locate_names(catalog, path, text).into_iter().filter_map(|(span, oid)| Some((span, rename(oid)?)));
    replaced(text, edits.collect())
}

fn locate_names(catalog: &TenantCatalog, path: &[String], text: &str) -> Vec<(Span, u32)> {
    if !has_collations(catalog) {
        return Vec::new();
    }
    let tokens = Tokenizer::new(&PostgreSqlDialect {}, text).tokenize_with_location().unwrap_or_default();
    let mut tokens = tokens.into_iter().filter(|token| !matches!(token.token, Token::Whitespace(_))).peekable();
    let mut found = Vec::new();
    while tokens.any(|token| matches!(token.token, Token::Word(word) if word.keyword == Keyword::COLLATE)) {
        let (mut parts, mut span) = (Vec::new(), Span::empty());
        while (parts.is_empty() || tokens.next_if(|next| next.token == Token::Period).is_some())
            && let Some(token) = tokens.next()
            && let Token::Word(word) = token.token
        {
            parts.push(fold(&word.into_ident(token.span)));
            span = span.union(&token.span);
        }
        found.extend(find_oid(catalog, path, &parts).filter(|oid| *oid >= FIRST_TENANT_OID).map(|oid| (span, oid)));
    }
    found
}
