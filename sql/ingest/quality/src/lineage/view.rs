//! `sys.column_lineage`. A role sees an edge if it may read both ends.

use std::collections::HashMap;
use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::logical_expr::LogicalPlan;
use sightline_context::answer::Notice;
use sightline_context::authorize::privileges::unreadable;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects::schema_name;
use sightline_context::catalog::relation;
use sightline_context::catalog::rows::Value;
use sightline_context::error::from_datafusion;
use sightline_context::object::Object;
use sightline_context::query::{QueryContext, Relation, run_blocking};
use sightline_context::registry::{Exposure, Registry, SystemRelation};
use sightline_context::resolve::is_temporary;
use sightline_plan::plan_for_inspection;
use sightline_storage::catalog::{ObjectDef, ViewDef};
use sightline_syntax::parser;
use sightline_types::error::{Result, SqlState};
use sightline_types::ids::{ColumnId, TableId};
use sightline_types::object_kind::ObjectKind;

use super::derivation::list_targets;
use super::trace::trace_plan;
use super::{ALL_COLUMNS, Edge, build_scope, stored};

pub(super) fn register(registry: &mut Registry) {
    registry.add(SystemRelation::declare(
        Exposure::Nothing,
        "15842\tsys\tcolumn_lineage\tv
        target_id:oid       The OID of the derived table or view.
        target_schema:name  Its schema.
        target_name:name    Its name.
        target_column:name  The derived column; NULL for the relation as a whole.
        source_id:oid       The OID of the relation that is read.
        source_schema:name  Its schema.
        source_name:name    Its name.
        source_column:name  The column that is read; NULL for the relation as a whole.
        kind:text           `copy`, `computed`, or `filter` if the source selects, joins or groups rows.
        origin:text         `statement`, `view`, `materialized view`, `segment` or `pipeline`.
        pipeline:name       The pipeline's name; NULL for other origins.",
        |ctx, relation| run_blocking(true, || build_lineage(ctx, relation)),
        "The stored columns that each column is computed from. See [Data quality](quality.md#lineage).",
    ));
}

/// A table or view that the role may read.
struct Readable {
    schema: String,
    name: String,
    /// The names of the columns that it may read, by number.
    columns: HashMap<u16, String>,
}

impl Readable {
    fn of(ctx: &QueryContext, relation: &Relation) -> Option<(u32, Readable)> {
        authorize(&ctx.identity, Action::Read(relation)).ok()?;
        let (oid, schema, name, mut columns): (_, _, _, HashMap<u16, String>) = match relation {
            Relation::Table(t) => {
                (t.id.0, t.schema, &t.name, t.columns.iter().map(|c| (c.id.0, c.name.clone())).collect())
            }
            Relation::View(v) => {
                (v.id.0, v.schema, &v.name, (1..).zip(v.columns.iter().map(|c| c.0.clone())).collect())
            }
            Relation::Sequence(_) | Relation::System(..) => return None,
        };
        let schema = schema_name(ctx, schema.0).filter(|schema| !is_temporary(schema))?.to_string();
        for ColumnId(number) in unreadable(&ctx.identity, relation) {
            columns.remove(&number);
        }
        Some((oid, Readable { schema, name: name.clone(), columns }))
    }

    fn describe_column(&self, oid: u32, number: u16) -> Option<[Value; 4]> {
        let column = if number == ALL_COLUMNS { None } else { Some(self.columns.get(&number)?) };
        Some([oid.into(), (&self.schema).into(), (&self.name).into(), column.into()])
    }
}

struct Rows {
    readable: HashMap<u32, Readable>,
    rows: Vec<Vec<Value>>,
}

impl Rows {
    fn add_edges(&mut self, target: u32, edges: Vec<Edge>, origin: &'static str, pipeline: Option<&String>) {
        let describe = |oid: u32, column: u16| self.readable.get(&oid)?.describe_column(oid, column);
        for (column, source) in edges {
            if let Some((target, own)) = describe(target, column).zip(describe(source.table, source.column)) {
                let rest: [Value; 3] = [source.usage.name().into(), origin.into(), pipeline.into()];
                self.rows.push(target.into_iter().chain(own).chain(rest).collect());
            }
        }
    }
}

fn build_lineage(ctx: &QueryContext, relation: &'static relation::Relation) -> Result<RecordBatch> {
    let catalog = &ctx.snapshot.catalog;
    let tables = catalog.tables.values().cloned().map(Relation::Table);
    let relations = tables.chain(catalog.views.values().cloned().map(Relation::View));
    let mut all = Rows { readable: relations.filter_map(|one| Readable::of(ctx, &one)).collect(), rows: Vec::new() };
    for table in catalog.tables.values() {
        all.add_edges(table.id.0, stored::list_edges(&ctx.snapshot, table.id), "statement", None);
    }
    for view in catalog.views.values() {
        if all.readable.contains_key(&view.id.0) {
            let edges = trace_query(ctx, view, |_| (1..).zip(&view.columns).map(|(number, _)| number).collect())?;
            all.add_edges(view.id.0, edges, "view", None);
        }
    }
    for def in catalog.objects.values().filter(|def| def.kind.is_relation() || def.kind == ObjectKind::Pipeline) {
        add_object(ctx, def, &mut all)?;
    }
    relation.of(all.rows.into_iter().map(Ok))
}

/// Adds the edges of a materialized view, segment or pipeline.
fn add_object(ctx: &QueryContext, def: &Arc<ObjectDef>, all: &mut Rows) -> Result<()> {
    let (catalog, object) = (&ctx.snapshot.catalog, Object::load(def)?);
    let (data, pipeline) = (&object.clauses.data, (def.kind == ObjectKind::Pipeline).then_some(&def.name));
    let target = data.table.as_ref().map_or(def.id.0, |table| table.oid);
    let is_visible = pipeline.is_none() || authorize(&ctx.identity, Action::SeeObject(def)).is_ok();
    let table = catalog.table(TableId(target)).filter(|_| is_visible && all.readable.contains_key(&target));
    let Some((table, query)) = table.zip(object.query(catalog)?) else { return Ok(()) };
    let targets = |plan: &LogicalPlan| list_targets(&object, table, plan);
    let scope = build_scope(def.owner, def.search_path.clone(), def.reads.clone());
    let edges = trace_query(ctx, &ViewDef { name: def.name.clone(), query, ..scope }, targets)?;
    all.add_edges(target, edges, def.kind.noun(), pipeline);
    Ok(())
}

/// One query that cannot be planned must not hide the lineage of all others, so it only causes a warning.
fn trace_query(ctx: &QueryContext, view: &ViewDef, targets: impl Fn(&LogicalPlan) -> Vec<u16>) -> Result<Vec<Edge>> {
    let traced = ctx.of_view(view).map(Arc::new).and_then(|ctx| {
        let plan = plan_for_inspection(&ctx, view, parser::packed_query(&view.query)?, &[])?;
        Ok(trace_plan(&ctx, &plan).map_err(from_datafusion)?.list_edges(targets(&plan).into_iter()))
    });
    ctx.limits.check()?;
    Ok(match traced {
        Ok(edges) => edges,
        Err(error) => {
            let message = format!("the lineage of \"{}\" is unknown, due to error {}", view.name, error.code());
            ctx.limits.push_notice_once(Notice::warning(SqlState::new("01000"), message));
            Vec::new()
        }
    })
}
