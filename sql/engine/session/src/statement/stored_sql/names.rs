//! Carries a renamed type, collation or tenant into stored SQL. The tokens show where such a name stands.

use std::ops::Range;

use sightline_context::catalog::qualified::replaced;
use sightline_context::collation::{Collation, find_stored, mentions};
use sightline_context::query::QueryContext;
use sightline_context::resolve::SYSTEM_SCHEMAS;
use sightline_context::user_types;
use sightline_storage::catalog::{TenantCatalog, TypeDef};
use sightline_storage::command::Op;
use sightline_syntax::parser;
use sightline_syntax::words::ident;
use sightline_types::error::Result;
use sightline_types::ids::TypeId;
use sightline_types::keywords::quote_qualified;
use sqlparser::keywords::Keyword;
use sqlparser::tokenizer::{Span, Token, TokenWithSpan};

use super::{BuildProbes, Rewriter, Site, list_tokens, rewrite_catalog};

/// The changes of `catalog`, in which a type has a new name or schema. `before` still has the old ones.
pub(crate) fn follow_type(before: &QueryContext, catalog: &TenantCatalog, new: &TypeDef) -> Result<Vec<Op>> {
    let schema = catalog.schema(new.schema).map_or("", |schema| &schema.name);
    let name = quote_qualified(schema, &new.name);
    rewrite_catalog(catalog, &mut TypeRename { before, oid: new.id.0, name })
}

struct TypeRename<'a> {
    before: &'a QueryContext,
    oid: u32,
    name: String,
}

impl Rewriter for TypeRename<'_> {
    fn rewrite_sql(&mut self, site: &Site<'_>, text: &mut String, _: BuildProbes<'_>) -> Result<()> {
        let path = site.search_path.map_or_else(|| self.before.search_path(), <[String]>::to_vec);
        let old = self.before.snapshot.catalog.user_type(TypeId(self.oid)).map(|def| &def.name);
        let (tokens, mut edits) = (list_tokens(text), Vec::new());
        for (range, parts) in list_names(&tokens) {
            if parts.last() != old || !is_cast_target(&tokens[..range.start]) {
                continue;
            }
            let name = Vec::from_iter(parts.iter().map(|part| ident(part))).join(".");
            if user_types::resolve(self.before, &path, &mut parser::parse_expr(&format!("NULL::{name}"))?) == [self.oid]
            {
                edits.push((tokens[range.start].span.union(&tokens[range.end - 1].span), self.name.clone()));
            }
        }
        *text = replaced(text, edits);
        Ok(())
    }
}

/// Whether these tokens end with `::`, or with the `AS` of a CAST.
fn is_cast_target(before: &[TokenWithSpan]) -> bool {
    let (mut tokens, mut depth) = (before.iter().rev().map(|token| &token.token), 0);
    match tokens.next() {
        Some(Token::Word(word)) if word.keyword == Keyword::AS => {}
        last => return last == Some(&Token::DoubleColon),
    }
    let mut outside = tokens.skip_while(|token| {
        depth += i32::from(**token == Token::RParen) - i32::from(**token == Token::LParen);
        depth >= 0
    });
    matches!(outside.nth(1), Some(Token::Word(word)) if matches!(word.keyword, Keyword::CAST | Keyword::TRY_CAST))
}

/// The changes of `catalog`, in which collations have new names or schemas. `before` still has the old ones.
pub(crate) fn follow_collations(before: &QueryContext, catalog: &TenantCatalog) -> Result<Vec<Op>> {
    rewrite_catalog(catalog, &mut CollationRename { before, after: catalog })
}

struct CollationRename<'a> {
    before: &'a QueryContext,
    after: &'a TenantCatalog,
}

impl CollationRename<'_> {
    fn find_new_name(&self, oid: u32) -> Option<String> {
        let name_in = |catalog: &TenantCatalog| Some(Collation::get(catalog, oid).ok()?.format_stored_name(catalog));
        name_in(self.after).filter(|new| name_in(&self.before.snapshot.catalog).as_ref() != Some(new))
    }
}

impl Rewriter for CollationRename<'_> {
    fn rewrite_sql(&mut self, site: &Site<'_>, text: &mut String, _: BuildProbes<'_>) -> Result<()> {
        let path = site.search_path.map_or_else(|| self.before.search_path(), <[String]>::to_vec);
        *text = mentions::replace_names(&self.before.snapshot.catalog, &path, text, &|oid| self.find_new_name(oid));
        Ok(())
    }

    fn rewrite_collation(&self, name: &mut String) {
        if let Some(new) = find_stored(&self.before.snapshot.catalog, name).and_then(|oid| self.find_new_name(oid)) {
            *name = new;
        }
    }
}

/// The changes that turn `tenant.schema.name` into `schema.name`, which means the same under any name of the tenant.
///
/// # Errors
/// XX001 if a definition is damaged.
pub fn remove_tenant_qualifiers(catalog: &TenantCatalog, tenant: &str) -> Result<Vec<Op>> {
    rewrite_catalog(catalog, &mut TenantRename { catalog, tenant })
}

struct TenantRename<'a> {
    catalog: &'a TenantCatalog,
    tenant: &'a str,
}

impl Rewriter for TenantRename<'_> {
    fn rewrite_sql(&mut self, _: &Site<'_>, text: &mut String, _: BuildProbes<'_>) -> Result<()> {
        let (tokens, schemas) = (list_tokens(text), &self.catalog.schemas);
        let is_qualified = |parts: &[String]| match parts {
            [tenant, schema, _, ..] if tenant == self.tenant => {
                // A schema may have the tenant's name, as in `schema.table.column`.
                let is_column = schemas.get(tenant).is_some_and(|own| self.catalog.has_relation(own.id, schema));
                !is_column && (schemas.contains_key(schema) || SYSTEM_SCHEMAS.contains(&schema.as_str()))
            }
            _ => false,
        };
        let starts = list_names(&tokens).into_iter().filter(|(_, parts)| is_qualified(parts)).map(|(r, _)| r.start);
        let spans = starts.map(|first| Span::new(tokens[first].span.start, tokens[first + 2].span.start));
        // The space keeps a quoted qualifier's neighbours apart.
        *text = replaced(text, spans.map(|span| (span, " ".to_string())).collect());
        Ok(())
    }
}

/// The positions and folded parts of all dotted names.
fn list_names(tokens: &[TokenWithSpan]) -> Vec<(Range<usize>, Vec<String>)> {
    let mut names: Vec<(Range<usize>, Vec<String>)> = Vec::new();
    for (position, token) in tokens.iter().enumerate() {
        let Token::Word(word) = &token.token else { continue };
        let part = if word.quote_style.is_some() { word.value.clone() } else { word.value.to_ascii_lowercase() };
        match names.last_mut() {
            Some((range, parts)) if range.end + 1 == position && tokens[range.end].token == Token::Period => {
                range.end = position + 1;
                parts.push(part);
            }
            _ => names.push((position..position + 1, vec![part])),
        }
    }
    names
}
