//! Views and objects follow a relation that gets another name or schema: their queries are text, which is changed with it.

use std::ops::ControlFlow;

use sightline_context::catalog::qualified::replaced;
use sightline_context::catalog::relation_name;
use sightline_context::dependencies::named_relations;
use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::{ObjectDef, ViewDef};
use sightline_storage::command::Op;
use sightline_syntax::parser::object::Source;
use sightline_syntax::{parser, walk};
use sightline_types::error::Result;
use sightline_types::ids::SchemaId;
use sightline_types::keywords::quote_ident;
use sqlparser::ast::{Spanned, TableFactor, Visitor};
use sqlparser::tokenizer::Span;

use crate::statement::names;

/// The changes of all that reads a relation which is about to be called so.
pub(crate) fn followers(ctx: &QueryContext, oid: u32, schema: SchemaId, name: &str) -> Result<Vec<Op>> {
    let (catalog, schema, mut ops) = (&ctx.snapshot.catalog, names::schema_by_id(ctx, schema)?, Vec::new());
    for view in catalog.views.values().filter(|view| view.depends_on.contains(&oid)) {
        let query = renamed(&ctx.of_view(view)?, &view.query, oid, &schema.name, name)?;
        ops.push(Op::PutView(ViewDef { query, ..ViewDef::clone(view) }));
    }
    for def in catalog.needing(oid).filter(|def| def.reads.contains(&oid)) {
        let mut clauses = Object::load(def)?.clauses;
        let Some(Source::Query(query)) = &mut clauses.source else { continue };
        *query = renamed(&*as_owner(ctx, def)?, query, oid, &schema.name, name)?;
        ops.push(Op::PutObject(ObjectDef { clauses: clauses.written(def.kind), ..ObjectDef::clone(def) }));
    }
    Ok(ops)
}

fn renamed(ctx: &QueryContext, text: &str, oid: u32, schema: &str, name: &str) -> Result<String> {
    let (query, old) = (parser::query(text)?, relation_name(ctx, oid).unwrap_or_default());
    let (mut places, mut bare) = (named_relations(ctx, &query), WithoutAlias(Vec::new()));
    places.retain(|(_, found)| *found == oid);
    let _: ControlFlow<()> = walk::tree(&query, &mut bare);
    // The old name stays as an alias if the query may have a use for it, or another use for the new one.
    let count = |name: &str| text.to_lowercase().matches(&name.to_lowercase()).count();
    let stays = old != name && (count(&old) != places.len() || count(name) > 0);
    let written = |(span, _): (Span, u32)| {
        let alias = if stays && bare.0.contains(&span) { format!(" AS {}", quote_ident(&old)) } else { String::new() };
        (span, format!("{}.{}{alias}", quote_ident(schema), quote_ident(name)))
    };
    Ok(replaced(text, places.into_iter().map(written).collect()))
}

/// Where relations are named without an alias.
struct WithoutAlias(Vec<Span>);

impl Visitor for WithoutAlias {
    type Break = ();

    fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<()> {
        if let TableFactor::Table { name, alias: None, .. } = factor {
            self.0.push(name.span());
        }
        ControlFlow::Continue(())
    }
}
