//! Views and objects follow a relation that gets another name or schema: their queries are text, which is changed with it.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use sightline_analysis::ColumnRename;
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::qualified::replaced;
use sightline_context::catalog::{relation_name, relation_shown};
use sightline_context::dependencies::named_relations;
use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::{ObjectDef, ViewDef};
use sightline_storage::command::Op;
use sightline_syntax::parser::object::{Clauses, Source};
use sightline_syntax::words::fold;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Result, SqlState};
use sightline_types::ids::SchemaId;
use sightline_types::keywords::{quote_ident, quote_qualified};
use sightline_types::object_kind::ObjectKind;
use sqlparser::ast::{Expr, Query, Spanned, TableFactor, Visitor};
use sqlparser::tokenizer::Span;

use crate::statement::names;

/// The changes of all that reads a relation which is about to be called so.
pub(crate) fn followers(ctx: &QueryContext, oid: u32, schema: SchemaId, name: &str) -> Result<Vec<Op>> {
    let (catalog, schema, mut ops) = (&ctx.snapshot.catalog, names::schema_by_id(ctx, schema)?, Vec::new());
    ops.extend(super::policies::follow_relation(ctx, oid, &schema.name, name)?);
    for view in catalog.views.values().filter(|view| view.depends_on.contains(&oid)) {
        let query = renamed(&ctx.of_view(view)?, &view.query, oid, &schema.name, name)?;
        ops.push(Op::PutView(ViewDef { query, ..ViewDef::clone(view) }));
    }
    for def in catalog.needing(oid).filter(|def| def.reads.contains(&oid)) {
        let object = Object::load(def)?;
        let mut clauses = object.clauses.clone();
        let owner = as_owner(ctx, def)?;
        let rewrite = |text: &str| renamed(&owner, text, oid, &schema.name, name);
        match &mut clauses.source {
            Some(Source::Query(query)) => *query = rewrite(query)?,
            Some(Source::Blocks(blocks)) => {
                for query in blocks.iter_mut().filter_map(|block| block.query_mut()) {
                    *query = rewrite(query)?;
                }
            }
            // Only a query can give the segment's table its old name as an alias.
            Some(Source::Where(predicate)) if qualifies_by_table(ctx, &object, predicate, oid, name)? => {
                clauses.source = Some(Source::Query(rewrite(&object.query(catalog)?.unwrap_or_default())?));
            }
            Some(Source::Where(predicate)) => rewrite_expression(predicate, rewrite)?,
            Some(Source::Rows(_)) => {}
            _ => continue,
        }
        rewrite_levels(&mut clauses, rewrite)?;
        ops.push(Op::PutObject(ObjectDef { clauses: clauses.written(def.kind), ..ObjectDef::clone(def) }));
    }
    Ok(ops)
}

/// Whether the WHERE of a segment has `table.column` of the segment's own table, whose name changes.
fn qualifies_by_table(ctx: &QueryContext, segment: &Object, predicate: &str, oid: u32, name: &str) -> Result<bool> {
    let entity = segment.entity(&ctx.snapshot.catalog)?;
    let Some((table, _)) = entity.filter(|(table, _)| table.id.0 == oid && table.name != name) else {
        return Ok(false);
    };
    let found = walk::expressions(&parser::parse_expr(predicate)?, |expr| match expr {
        Expr::CompoundIdentifier(parts) if parts.first().is_some_and(|part| fold(part) == table.name) => {
            ControlFlow::Break(())
        }
        _ => ControlFlow::Continue(()),
    });
    Ok(found.is_break())
}

/// Applies a rewrite of queries to the subqueries in the WHEN clauses of an alert, and to the controls of a dashboard.
pub(super) fn rewrite_levels(clauses: &mut Clauses, rewrite: impl Fn(&str) -> Result<String>) -> Result<()> {
    if matches!(clauses.source, Some(Source::Rows(_))) {
        for parameter in clauses.parameters.iter_mut().flatten() {
            parameter.options = parameter.options.as_deref().map(&rewrite).transpose()?;
            for column in parameter.binding.iter_mut().flat_map(|binding| &mut binding.columns) {
                column.follow_query(&rewrite(&column.write_query())?);
            }
            parameter.default.iter_mut().try_for_each(|default| rewrite_expression(default, &rewrite))?;
        }
    }
    clauses.levels.iter_mut().flatten().try_for_each(|(condition, _)| rewrite_expression(condition, &rewrite))
}

fn rewrite_expression(expression: &mut String, rewrite: impl Fn(&str) -> Result<String>) -> Result<()> {
    // The function stands for a row whose columns are unknown.
    const HEAD: &str = "SELECT 1 FROM alert_rows() WHERE (";
    const TAIL: &str = "\n)";
    let query = rewrite(&format!("{HEAD}{expression}{TAIL}"))?;
    if let Some(done) = query.strip_prefix(HEAD).and_then(|rest| rest.strip_suffix(TAIL)) {
        *expression = done.to_string();
    }
    Ok(())
}

/// A notice that names the objects which follow a relation to its new name, directly or through views.
pub(crate) fn describe_followers(ctx: &QueryContext, oid: u32, schema: SchemaId, name: &str) -> Option<Notice> {
    let views = super::dependent_views(ctx, &[oid]);
    let read = views.iter().map(|view| view.id.0).chain([oid]);
    let objects = read.flat_map(|oid| ctx.snapshot.catalog.needing(oid)).map(AsRef::as_ref);
    let (old, schema) = (relation_shown(ctx, oid), ctx.snapshot.catalog.schema(schema)?);
    let new = quote_qualified(&schema.name, name);
    let detail = format!("They now read {new}, and would not read a new relation named {old}.");
    Some(describe(ctx, objects, "relation")?.detail(detail))
}

/// A notice that names the objects which these operations rewrite for a renamed column.
pub(crate) fn describe_rewritten(ctx: &QueryContext, ops: &[Op], rename: ColumnRename<'_>) -> Option<Notice> {
    let objects = ops.iter().filter_map(|op| if let Op::PutObject(def) = op { Some(def) } else { None });
    let detail = format!("They now read {}. Their own columns keep their names.", quote_ident(rename.new));
    Some(describe(ctx, objects.filter(|def| def.id.0 != rename.relation), "column")?.detail(detail))
}

fn describe<'a>(ctx: &QueryContext, objects: impl Iterator<Item = &'a ObjectDef>, renamed: &str) -> Option<Notice> {
    // The command of a schedule finds relations by name.
    let shown = objects.filter(|def| def.kind != ObjectKind::Schedule).map(|def| {
        match authorize(&ctx.identity, Action::SeeObject(def)) {
            Ok(_) => format!("{} {}", def.kind.noun(), quote_ident(&def.name)),
            Err(_) => "objects of other roles".to_string(),
        }
    });
    let shown = Vec::from_iter(shown.collect::<BTreeSet<_>>());
    let message = format!("objects that follow the renamed {renamed}: {}", shown.join(", "));
    (!shown.is_empty()).then(|| Notice::new(SqlState::new("00000"), message))
}

/// Where a query names relations without an alias.
pub(super) fn find_unaliased(query: &Query) -> Vec<Span> {
    let mut found = WithoutAlias(Vec::new());
    let _: ControlFlow<()> = walk::tree(query, &mut found);
    found.0
}

pub(super) fn renamed(ctx: &QueryContext, text: &str, oid: u32, schema: &str, name: &str) -> Result<String> {
    let (query, old) = (parser::query(text)?, relation_name(ctx, oid).unwrap_or_default());
    let (mut places, bare) = (named_relations(ctx, &query), find_unaliased(&query));
    places.retain(|(_, found)| *found == oid);
    // The old name stays as an alias if the query may have a use for it, or another use for the new one.
    let count = |name: &str| text.to_lowercase().matches(&name.to_lowercase()).count();
    let stays = old != name && (count(&old) != places.len() || count(name) > 0);
    let written = |(span, _): (Span, u32)| {
        let alias = if stays && bare.contains(&span) { format!(" AS {}", quote_ident(&old)) } else { String::new() };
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
