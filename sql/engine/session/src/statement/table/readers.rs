//! What a change of a column means for the views and objects that read it. A rename is carried into their stored SQL; other
//! changes are refused or reported if they would alter a result.

use std::sync::Arc;

use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::logical_expr::LogicalPlan;
use sightline_analysis::{ColumnRename, ColumnUses};
use sightline_context::answer::Notice;
use sightline_context::authorize::Allowed;
use sightline_context::catalog::objects;
use sightline_context::catalog::qualified::replaced;
use sightline_context::dependencies::named_relations;
use sightline_context::object::{Object, as_owner};
use sightline_context::partition::list_descendants;
use sightline_context::query::QueryContext;
use sightline_passes::walk::WalkNested;
use sightline_plan::plan_query;
use sightline_storage::catalog::{ObjectDef, TableDef, ViewDef};
use sightline_storage::command::Op;
use sightline_syntax::parser;
use sightline_syntax::parser::object::{Block, Source};
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{TableId, ViewId};
use sightline_types::keywords::quote_ident;
use sightline_types::object_kind::ObjectKind;
use sqlparser::ast::{Expr, Query, Value};
use sqlparser::tokenizer::Span;

use super::constraints::still_needed;
use super::renamed::{find_unaliased, rewrite_levels};
use super::whole_row::reads_whole_row;
use crate::session::Session;

/// The context in which a stored query is read, and the chart or endpoint whose parameters it may name.
pub(super) struct Reader<'a> {
    ctx: Arc<QueryContext>,
    chart: Option<&'a Object>,
}

impl<'a> Reader<'a> {
    pub(super) fn of_view(ctx: &QueryContext, view: &ViewDef) -> Result<Reader<'a>> {
        Ok(Reader { ctx: Arc::new(ctx.of_view(view)?), chart: None })
    }

    fn of_object(ctx: &QueryContext, object: &'a Object) -> Result<Reader<'a>> {
        let has_parameters = object.def.kind.has_parameters() || object.def.kind == ObjectKind::Dashboard;
        Ok(Reader { ctx: as_owner(ctx, &object.def)?, chart: has_parameters.then_some(object) })
    }

    /// Parameters become NULL, so that they are not taken for columns.
    fn parse(&self, text: &str) -> Result<Query> {
        let Some(mut chart) = self.chart.cloned() else { return parser::query(text) };
        chart.clauses.source = Some(Source::Query(text.to_string()));
        chart.bound(chart.parameters().iter().map(|p| (p.name.clone(), Expr::value(Value::Null))).collect(), false)
    }

    pub(super) fn find_uses(&self, text: &str, rename: ColumnRename<'_>) -> Result<ColumnUses> {
        Ok(ColumnUses::find(&self.ctx, text, &self.parse(text)?, rename))
    }

    /// The same query for the column's new name. If that is impossible it is unchanged, and fails the check of readers.
    pub(super) fn rewrite(&self, text: &str, rename: ColumnRename<'_>) -> Result<String> {
        let query = parser::query(text)?;
        if named_relations(&self.ctx, &query).iter().all(|(_, oid)| *oid != rename.relation) {
            return Ok(text.to_string());
        }
        // Printing spells out short forms such as `TABLE t`, but loses the layout.
        for text in [text, &query.to_string()] {
            let candidates = [self.find_uses(text, rename)?.rewrite(text), self.wrap_relation(text, rename)?];
            if let Some(done) = candidates.into_iter().flatten().find(|text| parser::query(text).is_ok()) {
                return Ok(done);
            }
        }
        Ok(text.to_string())
    }

    /// Replaces the relation by a subquery that has its old column names. This also serves USING and NATURAL joins.
    fn wrap_relation(&self, text: &str, rename: ColumnRename<'_>) -> Result<Option<String>> {
        let (ctx, query) = (&*self.ctx, parser::query(text)?);
        let Some(relation) = objects::relation(ctx, rename.relation) else { return Ok(None) };
        let (schema, name) = (objects::schema_name(ctx, relation.schema().0).unwrap_or_default(), relation.name());
        let item = |column: &String| match column == rename.old {
            true => format!("r.{} AS {}", quote_ident(rename.new), quote_ident(column)),
            false => format!("r.{}", quote_ident(column)),
        };
        let items = list_columns(ctx, rename.relation).iter().map(item).collect::<Vec<_>>().join(", ");
        let subquery = format!("(SELECT {items} FROM {}.{} r)", quote_ident(schema), quote_ident(name));
        let (unaliased, mut edits) = (find_unaliased(&query), Vec::new());
        for (span, _) in named_relations(ctx, &query).into_iter().filter(|(_, oid)| *oid == rename.relation) {
            // A position that the parser made up has other text.
            if !is_written(text, span, name) {
                return Ok(None);
            }
            let alias = if unaliased.contains(&span) { format!(" AS {}", quote_ident(name)) } else { String::new() };
            edits.push((span, format!("{subquery}{alias}")));
        }
        Ok(Some(replaced(text, edits)))
    }
}

/// Whether the text has the relation's name at this position.
fn is_written(text: &str, span: Span, name: &str) -> bool {
    let [start, end] = [span.start, span.end].map(|at| parser::char_position(text, at.line, at.column));
    let written = text.chars().take(end.saturating_sub(1)).skip(start.saturating_sub(1)).collect::<String>();
    written.ends_with(&ident(name)) || written.to_ascii_lowercase().ends_with(name)
}

fn list_columns(ctx: &QueryContext, oid: u32) -> Vec<String> {
    let catalog = &ctx.snapshot.catalog;
    let of_table = catalog.table(TableId(oid)).into_iter().flat_map(|table| table.columns.iter().map(|c| &c.name));
    let of_view = catalog.view(ViewId(oid)).into_iter().flat_map(|view| view.columns.iter().map(|(name, _)| name));
    of_table.chain(of_view).cloned().collect()
}

fn list_views(ctx: &QueryContext, oid: u32) -> impl Iterator<Item = &Arc<ViewDef>> {
    ctx.snapshot.catalog.views.values().filter(move |view| view.depends_on.contains(&oid))
}

/// The changes of all that reads a column which is about to be renamed.
pub(crate) fn follow_column(ctx: &QueryContext, rename: ColumnRename<'_>) -> Result<Vec<Op>> {
    let (catalog, mut ops) = (&ctx.snapshot.catalog, super::policies::follow_column(ctx, rename)?);
    for view in list_views(ctx, rename.relation) {
        let query = Reader::of_view(ctx, view)?.rewrite(&view.query, rename)?;
        ops.extend((query != view.query).then(|| Op::PutView(ViewDef { query, ..ViewDef::clone(view) })));
    }
    // A segment or materialized view also has its own columns in its clauses.
    let own = catalog.objects.values().filter(|def| def.id.0 == rename.relation);
    for def in catalog.needing(rename.relation).chain(own) {
        let object = Object::load(def)?;
        let (reader, mut clauses) = (Reader::of_object(ctx, &object)?, object.clauses.clone());
        let follow = |column: &mut String| {
            if column == rename.old {
                *column = rename.new.to_string();
            }
        };
        if clauses.data.table.as_ref().is_some_and(|table| table.oid == rename.relation) {
            let key = clauses.data.on_conflict.iter_mut().flat_map(|clause| &mut clause.key);
            clauses.data.columns.iter_mut().flatten().chain(key).for_each(follow);
        }
        if let Some(condition) = &mut clauses.data.check {
            let whole = object.query(catalog)?.unwrap_or_default();
            let head = whole.strip_suffix(&format!("{condition}\n)")).unwrap_or(&whole);
            let done = reader.rewrite(&whole, rename)?;
            if let Some(new) = done.strip_prefix(head).and_then(|rest| rest.strip_suffix("\n)")) {
                *condition = new.to_string();
            }
        }
        match &mut clauses.source {
            Some(Source::Static) if def.id.0 == rename.relation => clauses.key.iter_mut().flatten().for_each(follow),
            _ if def.id.0 == rename.relation => {
                clauses.columns.insert(list_columns(ctx, rename.relation)).iter_mut().for_each(follow);
            }
            Some(Source::Query(query)) => *query = reader.rewrite(query, rename)?,
            Some(Source::Blocks(blocks)) => {
                for query in blocks.iter_mut().filter_map(Block::query_mut) {
                    *query = reader.rewrite(query, rename)?;
                }
            }
            Some(Source::Where(predicate)) => {
                let whole = object.query(catalog)?.unwrap_or_default();
                let head = whole.strip_suffix(&format!("{predicate}\n)")).unwrap_or(&whole);
                let done = reader.rewrite(&whole, rename)?;
                // If the key itself is renamed, only a query can give it the name that it has in the segment.
                clauses.source = Some(match done.strip_prefix(head).and_then(|rest| rest.strip_suffix("\n)")) {
                    Some(predicate) => Source::Where(predicate.to_string()),
                    None => Source::Query(done),
                });
            }
            None if matches!(def.kind, ObjectKind::Entity | ObjectKind::Sink) => {
                let contacts = clauses.contact.iter_mut().flatten().map(|(_, column)| column);
                let columns = clauses.key.iter_mut().flatten().chain(contacts);
                columns.chain(&mut clauses.locale).chain(&mut clauses.zone).for_each(follow);
            }
            _ => {}
        }
        rewrite_levels(&mut clauses, |text| reader.rewrite(text, rename))?;
        if clauses != object.clauses {
            ops.push(Op::PutObject(ObjectDef { clauses: clauses.written(def.kind), ..ObjectDef::clone(def) }));
        }
    }
    Ok(ops)
}

/// The static segments whose key includes this column of their table.
pub(super) fn find_static_segments(ctx: &QueryContext, table: TableId, column: &str) -> Result<Vec<Arc<TableDef>>> {
    let (catalog, mut found) = (&ctx.snapshot.catalog, Vec::new());
    for def in catalog.needing(table.0).filter(|def| def.kind == ObjectKind::Segment && def.reads.contains(&table.0)) {
        let object = Object::load(def)?;
        if object.clauses.source == Some(Source::Static) && object.key().iter().any(|key| key == column) {
            found.extend(catalog.table(def.table()).cloned());
        }
    }
    Ok(found)
}

/// A view has the columns that it was created with. Where new ones would appear under a `*`, it is replaced by the old ones.
pub(super) fn pin_views(session: &mut Session, before: &QueryContext, allowed: Allowed, old: &TableDef) -> Result<()> {
    let (after, mut ops) = (session.context()?, Vec::new());
    if list_columns(&after, old.id.0).iter().all(|name| old.column(name).is_some()) {
        return Ok(());
    }
    for view in list_views(before, old.id.0) {
        let (reader, unchanged) =
            (Reader::of_view(before, view)?, ColumnRename { relation: old.id.0, old: "", new: "" });
        let query = match (outline_view(before, view), outline_view(&after, view)) {
            (then, now) if then == now => continue,
            // PIVOT groups by the columns that it does not mention.
            (Some(then), Some(now)) if then.group_keys != now.group_keys => {
                reader.wrap_relation(&view.query, unchanged)?
            }
            _ => reader.find_uses(&view.query, unchanged)?.expand_stars(&view.query),
        };
        ops.extend(query.map(|query| Op::PutView(ViewDef { query, ..ViewDef::clone(view) })));
    }
    if ops.is_empty() { Ok(()) } else { session.apply(allowed, ops) }
}

/// The same for endpoints, charts and reports, which must not publish a new column of a table or view by themselves.
///
/// # Errors
/// 2BP01 if one cannot keep its columns.
pub(crate) fn pin_published(session: &mut Session, before: &QueryContext, allowed: Allowed, oid: u32) -> Result<()> {
    let (after, partitions) = (session.context()?, list_descendants(&before.snapshot, TableId(oid))?);
    let mut added = Vec::new();
    for relation in partitions.iter().map(|partition| partition.table.id.0).chain([oid]) {
        let (old, new) = (list_columns(before, relation), list_columns(&after, relation));
        let positions = Vec::from_iter((0..new.len()).filter(|position| !old.contains(&new[*position])));
        added.extend((!positions.is_empty()).then_some((relation, positions)));
    }
    for (relation, positions) in added {
        let catalog = session.context()?.snapshot.catalog.clone();
        for def in catalog.needing(relation).filter(|def| def.kind.has_parameters()) {
            let object = Object::load(def)?;
            let mut clauses = object.clauses.clone();
            let queries = match &mut clauses.source {
                Some(Source::Query(query)) => vec![query],
                Some(Source::Blocks(blocks)) => blocks.iter_mut().filter_map(Block::query_mut).collect(),
                _ => continue,
            };
            for query in queries {
                pin_query(before, &after, &object, query, relation, &positions)?;
            }
            if clauses == object.clauses {
                continue;
            }
            let pinned = ObjectDef { clauses: clauses.written(def.kind), ..ObjectDef::clone(def) };
            session.apply(allowed, vec![Op::PutObject(pinned)])?;
            // In earlier releases a chart gained the new columns.
            if def.kind == ObjectKind::Chart {
                let message = format!("chart {} reads only the columns that it had", quote_ident(&def.name));
                let warning = Notice::warning(SqlState::new("01000"), message);
                session.notice(warning.detail("Replace the chart to show the new ones."));
            }
        }
    }
    Ok(())
}

/// `added` are the positions of the relation's new columns.
fn pin_query(
    before: &QueryContext,
    after: &QueryContext,
    object: &Object,
    query: &mut String,
    relation: u32,
    added: &[usize],
) -> Result<()> {
    let (old, new) = (Reader::of_object(before, object)?, Reader::of_object(after, object)?);
    let unchanged = ColumnRename { relation, old: "", new: "" };
    let is_pinned =
        |text: &String| new.find_uses(text, unchanged).is_ok_and(|uses| !added.iter().any(|n| uses.reads(*n)));
    let has_row = reads_whole_row(&old.ctx, &old.parse(query)?, relation);
    if is_pinned(query) && !has_row {
        return Ok(());
    }
    let mut candidates = Vec::new();
    for text in [query.clone(), parser::query(query)?.to_string()] {
        let expanded = old.find_uses(&text, unchanged)?.expand_stars(&text).filter(|_| !has_row);
        candidates.extend([expanded, old.wrap_relation(&text, unchanged)?]);
    }
    *query = candidates.into_iter().flatten().find(is_pinned).ok_or_else(|| {
        let (kind, name) = (object.def.kind.noun(), quote_ident(&object.def.name));
        let message = format!("cannot add a column because {kind} {name} would publish it");
        Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message).hint("Name the columns in place of *.")
    })?;
    Ok(())
}

/// Whether the view's query has result columns of the same names in both catalogs.
fn has_same_columns(before: &QueryContext, after: &QueryContext, view: &ViewDef) -> bool {
    let list_names =
        |ctx| Some(outline_view(ctx, view)?.names.into_iter().take(view.columns.len()).collect::<Vec<_>>());
    list_names(before) == list_names(after)
}

/// What a new column of a table can change in the plan of a view.
#[derive(PartialEq)]
struct Outline {
    names: Vec<String>,
    group_keys: usize,
}

/// None if the view's query cannot be planned.
fn outline_view(ctx: &QueryContext, view: &ViewDef) -> Option<Outline> {
    let view = ctx.snapshot.catalog.view(view.id)?;
    let query = parser::query(&view.query).ok()?;
    let planned = plan_query(&Arc::new(ctx.of_view(view).ok()?), &query, &[]).ok()?;
    let mut group_keys = 0;
    let counted = planned.plan.apply_nested(|node| {
        if let LogicalPlan::Aggregate(aggregate) = node {
            group_keys += aggregate.group_expr.len();
        }
        Ok(TreeNodeRecursion::Continue)
    });
    counted.ok()?;
    Some(Outline { names: planned.columns.iter().map(|column| column.name.clone()).collect(), group_keys })
}

fn refuse_drop(reader: &str, table: &TableDef, column: &str) -> Error {
    let column = format!("column {} of table {}", quote_ident(column), quote_ident(&table.name));
    still_needed(&column, &[format!("{reader} depends on {column}")]).hint(format!("Change or drop {reader} first."))
}

/// The OIDs of the views that read a column.
pub(super) fn list_column_views(ctx: &QueryContext, table: &TableDef, name: &str) -> Result<Vec<u32>> {
    let (position, mut oids) = (table.columns.iter().position(|column| column.name == name), Vec::new());
    for view in list_views(ctx, table.id.0) {
        let unchanged = ColumnRename { relation: table.id.0, old: name, new: name };
        let uses = Reader::of_view(ctx, view)?.find_uses(&view.query, unchanged)?;
        if uses.is_named() || position.is_some_and(|position| uses.reads(position)) {
            oids.push(view.id.0);
        }
    }
    Ok(oids)
}

/// Fails with 2BP01 if a view needs a column that ALTER TABLE has dropped.
pub(super) fn check_dropped_columns(
    before: &QueryContext,
    after: &QueryContext,
    old: &TableDef,
    new: &TableDef,
) -> Result<()> {
    for (position, column) in old.columns.iter().enumerate().filter(|(_, column)| new.column(&column.name).is_none()) {
        for view in list_views(before, old.id.0) {
            let unchanged = ColumnRename { relation: old.id.0, old: &column.name, new: &column.name };
            let uses = Reader::of_view(before, view)?.find_uses(&view.query, unchanged)?;
            if uses.is_named() || uses.reads(position) && !has_same_columns(before, after, view) {
                return Err(refuse_drop(&format!("view {}", quote_ident(&view.name)), old, &column.name));
            }
        }
    }
    Ok(())
}

/// Looks at readers that still plan after ALTER TABLE, but may return something else.
///
/// # Errors
/// 2BP01 if one of them names a dropped column: the name would mean a whole row, or a column of an outer query.
pub(super) fn check_meanings(
    session: &mut Session,
    before: &QueryContext,
    old: &TableDef,
    new: &TableDef,
) -> Result<()> {
    let mut changed = old.columns.iter().enumerate().collect::<Vec<_>>();
    changed.retain(|(_, column)| {
        new.column_by_id(column.id).is_none_or(|now| now.ty != column.ty || now.collation != column.collation)
    });
    let grew = new.columns.iter().any(|column| old.column(&column.name).is_none());
    if changed.is_empty() && !grew {
        return Ok(());
    }
    let (after, catalog, table) = (session.context()?, &before.snapshot.catalog, quote_ident(&old.name));
    let unchanged = |name| ColumnRename { relation: old.id.0, old: name, new: name };
    for view in list_views(before, old.id.0) {
        let shown = format!("view {}", quote_ident(&view.name));
        if grew && !has_same_columns(before, &after, view) {
            let message = format!("cannot add a column to table {table} because it would move the columns of {shown}");
            return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                .hint("Use CREATE OR REPLACE VIEW, and name the columns in place of *."));
        }
    }
    for def in catalog.needing(old.id.0) {
        let (object, shown) = (Object::load(def)?, format!("{} {}", def.kind.noun(), quote_ident(&def.name)));
        let text = match &object.clauses.source {
            Some(Source::Query(text)) => text.clone(),
            Some(Source::Where(_)) => object.query(catalog)?.unwrap_or_default(),
            _ => continue,
        };
        let reader = Reader::of_object(before, &object)?;
        let mut warn = |what: String| {
            let message = format!("{shown} reads {what}");
            session.notice(Notice::warning(SqlState::new("01000"), message).detail("Its result may change."));
        };
        for (position, column) in &changed {
            let (uses, name) = (reader.find_uses(&text, unchanged(&column.name))?, quote_ident(&column.name));
            match new.column(&column.name) {
                None if uses.is_named() => return Err(refuse_drop(&shown, old, &column.name)),
                _ if !uses.reads(*position) => {}
                None => warn(format!("column {name} of table {table}, which is dropped")),
                Some(now) if now.ty == column.ty => {
                    warn(format!("column {name} of table {table}, whose collation changes"))
                }
                Some(now) => warn(format!("column {name} of table {table}, whose type is now {}", now.ty)),
            }
        }
        if grew && def.kind == ObjectKind::Model && reader.find_uses(&text, unchanged(""))?.has_star() {
            warn(format!("all columns of table {table}, including new ones"));
        }
    }
    Ok(())
}
