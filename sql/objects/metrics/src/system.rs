//! `sys.metric_views`, `sys.dimensions`, `sys.measures` and `sys.metrics_definition`.

use std::sync::Arc;

use arrow::array::RecordBatch;
use sightline_context::authorize::privileges::unreadable;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects::{self, Object};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::catalog::{names, pg_type, qualified};
use sightline_context::query::{self, QueryContext};
use sightline_context::registry::{Exposure, FunctionDescriptions, Registry, SystemRelation};
use sightline_storage::catalog::ViewDef;
use sightline_syntax::parser::marks;
use sightline_system::functions::{Arg, Function, declare_in_sys, returns};
use sightline_types::error::Result;
use sightline_types::ids::ColumnId;

use crate::definition::{Metrics, refuse_kind};
use crate::written::Clauses;

const METRIC_VIEWS: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    "15920\tsys\tmetric_views\tv
    oid:oid           The OID of their view, as in `pg_class`.
    schema_name:name  Their schema.
    name:name         Their name.
    time_column:name  The dimension of the TIME clause, or NULL.
    dimensions:_text  The names of the other dimensions.
    measures:_text    The names of the measures.
    owner:name        The role that owns them.
    comment:text      Their comment, or NULL.",
    list_metrics,
    "The [metrics](metrics.md) that the current role may read.",
);

const DIMENSIONS: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    "15921\tsys\tdimensions\tv
    schema_name:name   The schema of the metrics.
    metrics_name:name  The name of the metrics.
    name:name          The dimension's name.
    position:int4      The number of its column, from 1.
    type:text          Its data type.
    expression:text    What it is computed from.
    is_time:bool       Whether it is that of the TIME clause.
    label:text         Its LABEL, or NULL.
    comment:text       The comment on its column, or NULL.",
    |ctx, relation| list_columns(ctx, relation, false),
    "The dimensions of [metrics](metrics.md) that the current role may read.",
);

const MEASURES: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    "15922\tsys\tmeasures\tv
    schema_name:name   The schema of the metrics.
    metrics_name:name  The name of the metrics.
    name:name          The measure's name.
    position:int4      The number of its column, from 1.
    type:text          Its data type.
    expression:text    Its formula.
    format:text        Its FORMAT, or NULL.
    label:text         Its LABEL, or NULL.
    comment:text       The comment on its column, or NULL.",
    |ctx, relation| list_columns(ctx, relation, true),
    "The measures of [metrics](metrics.md) that the current role may read.",
);

const FUNCTIONS: &[Function] = &[Function::new("metrics_definition", &[Arg::Named], returns::text, define_metrics)];

const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[(
    "metrics_definition(metrics)",
    "The statement that creates [metrics](metrics.md), given by name or OID, as SHOW CREATE METRICS prints it.",
)]);

pub(crate) fn register(registry: &mut Registry) {
    [METRIC_VIEWS, DIMENSIONS, MEASURES].into_iter().for_each(|relation| registry.add(relation));
    declare_in_sys(registry, Exposure::Nothing, FUNCTIONS);
    registry.add(DESCRIPTIONS);
}

fn list_readable(ctx: &QueryContext) -> impl Iterator<Item = &Arc<ViewDef>> {
    objects::views(ctx).filter(|view| {
        ctx.snapshot.catalog.is_metrics(view.id)
            && authorize(&ctx.identity, Action::Read(&query::Relation::View(Arc::clone(view)))).is_ok()
    })
}

fn name_schema(ctx: &QueryContext, view: &ViewDef) -> Value {
    objects::schema_name(ctx, view.schema.0).map(str::to_owned).into()
}

fn list_metrics(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    relation.of(list_readable(ctx).map(|view| {
        let metrics = Metrics::of(&ctx.snapshot.catalog, view)?;
        let mut dimensions = Vec::from_iter(view.columns.iter().map(|(name, _)| name.clone()));
        let measures = dimensions.split_off(metrics.dimensions.len());
        Ok(vec![
            view.id.0.into(),
            name_schema(ctx, view),
            view.name.clone().into(),
            metrics.has_time.then(|| dimensions.remove(0)).into(),
            dimensions.into(),
            measures.into(),
            objects::role_name(ctx, view.owner.0).into_owned().into(),
            view.comment.clone().into(),
        ])
    }))
}

fn list_columns(ctx: &QueryContext, relation: &'static Relation, lists_measures: bool) -> Result<RecordBatch> {
    let mut rows = Vec::new();
    for view in list_readable(ctx) {
        let Clauses { metrics, columns, .. } = Clauses::read(ctx, view, &view.query)?;
        let refused = unreadable(&ctx.identity, &query::Relation::View(view.clone()));
        let appearances = metrics.dimensions.iter().chain(&metrics.measures);
        for (number, (((name, ty), (_, expr)), appearance)) in
            (1..).zip(view.columns.iter().zip(&columns).zip(appearances))
        {
            let is_measure = usize::from(number) > metrics.dimensions.len();
            if is_measure != lists_measures || refused.contains(&ColumnId(number)) {
                continue;
            }
            rows.push(Ok(vec![
                name_schema(ctx, view),
                view.name.clone().into(),
                name.clone().into(),
                i32::from(number).into(),
                pg_type::format_in(ctx, ty.oid(), Some(ty.typmod())).into(),
                marks::shown(&expr.to_string()).into(),
                if is_measure { appearance.format.clone().into() } else { (metrics.has_time && number == 1).into() },
                appearance.label.clone().into(),
                Object::View(view).column_comment(number.into()).map(str::to_owned).into(),
            ]));
        }
    }
    relation.of(rows)
}

fn define_metrics(ctx: &QueryContext, arguments: &[Value]) -> Result<Value> {
    let oid = arguments[0].text().map_or(Ok(arguments[0].oid()), |name| names::regclass_in(ctx, name).map(Some))?;
    let view = match oid.and_then(|oid| objects::relation(ctx, oid)) {
        Some(Object::View(view)) => view,
        Some(other) => return Err(refuse_kind(other.name())),
        None => return Ok(Value::Null),
    };
    // Without its columns, a view that has renamed some keeps the shape of its query.
    let query = qualified::query(ctx, &ViewDef { columns: Vec::new(), ..ViewDef::clone(view) });
    let (name, clauses) = (names::regclass_out(ctx, view.id.0), Clauses::read(ctx, view, &query)?);
    Ok(format!("CREATE METRICS {name} {}", clauses.write()).into())
}
