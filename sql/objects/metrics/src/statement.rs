//! CREATE, ALTER, DROP and COMMENT ON METRICS.

use std::collections::HashSet;
use std::sync::Arc;

use datafusion::logical_expr::LogicalPlan;
use sightline_chart::options::Owner;
use sightline_chart::spec::Spec;
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::collation::ViewCollations;
use sightline_context::derived::list_inputs;
use sightline_context::error::from_datafusion;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::{resolve_creation, resolve_relation};
use sightline_context::stored::Stored;
use sightline_passes::walk::Walk;
use sightline_plan::metrics::{MetricsSource, find_stored_table};
use sightline_plan::plan_query;
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_session::statement::table::check_views;
use sightline_session::statement::view::define_view;
use sightline_session::statement::{done, names, require_level};
use sightline_storage::catalog::level::METRICS_LEVEL;
use sightline_storage::catalog::{AccessDef, ViewDef};
use sightline_storage::command::Op;
use sightline_syntax::parser::definition::CreateView;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::metrics::{ChangeMetrics, CreateMetrics, Field};
use sightline_syntax::parser::{self, Body};
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, SchemaId};
use sightline_types::sql_type::SqlType;
use sightline_types::zone::Zone;
use sqlparser::ast::{Expr, Query};

use crate::definition::{Appearance, Metrics, refuse_kind};
use crate::expand::{Blueprint, may_restore};
use crate::formula::{Aggregates, Inliner, guard_divisions};

/// The most dimensions and measures together. Every query of the metrics plans them all.
const FIELDS_MAX: usize = 500;

pub(crate) async fn run_statement(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    match (statement.downcast::<CreateMetrics>(), statement.downcast::<ChangeMetrics>()) {
        (Some(create), _) => create_metrics(session, create)?,
        (_, Some(change)) => change_metrics(session, change).await?,
        _ => return Err(Error::internal("not a statement about metrics")),
    }
    Ok(done(statement.command()))
}

async fn change_metrics(session: &mut Session, change: &ChangeMetrics) -> Result<()> {
    let ctx = session.context()?;
    // The statement about views reports a name that is missing.
    for name in &change.names {
        match resolve_relation(&ctx, name) {
            Ok(Relation::View(view)) if ctx.snapshot.catalog.is_metrics(view.id) => {}
            Ok(_) => return Err(refuse_kind(&names::last(name))),
            Err(_) => {}
        }
    }
    for statement in parser::parse(&change.view_statement)? {
        session.run_nested(Arc::unwrap_or_clone(statement)).await.map_err(remove_position)?;
    }
    Ok(())
}

fn create_metrics(session: &mut Session, create: &CreateMetrics) -> Result<()> {
    let before = session.context()?;
    require_level(&before, METRICS_LEVEL, "CREATE METRICS")?;
    if create.if_not_exists
        && let Ok((schema, name)) = resolve_creation(&before, &create.name)
        && before.snapshot.catalog.has_relation(schema, &name)
    {
        session.notice(Notice::new(SqlState::DUPLICATE_TABLE, format!("relation \"{name}\" already exists, skipping")));
        return Ok(());
    }
    let dimensions = Vec::from_iter(create.time.iter().chain(&create.dimensions));
    if dimensions.len() + create.measures.len() > FIELDS_MAX {
        let message = format!("metrics can have at most {FIELDS_MAX} dimensions and measures");
        return Err(Error::new(SqlState::TOO_MANY_COLUMNS, message));
    }
    if dimensions.iter().any(|field| matches!(field.expr, Expr::Wildcard(_) | Expr::QualifiedWildcard(..))) {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "a dimension cannot be a star").hint("List the columns."));
    }
    let metrics = Metrics {
        has_time: create.time.is_some(),
        dimensions: dimensions.iter().map(|field| read_appearance(field)).collect::<Result<_>>()?,
        measures: create.measures.iter().map(read_appearance).collect::<Result<_>>()?,
    };
    let aggregates = Aggregates::of(&before.snapshot.catalog)?;
    let tables = plan_query(&before, &analyse_query(&before, &format!("SELECT * FROM {}", create.from))?, &[]);
    let columns = HashSet::from_iter(tables.map_err(remove_position)?.columns.iter().map(|column| column.name.clone()));
    let inliner = Inliner { aggregates: &aggregates, columns, dimensions: &dimensions, measures: &create.measures };
    let formulas = inliner.inline_all()?;
    let definition = CreateView {
        name: create.name.clone(),
        or_replace: create.or_replace,
        temporary: false,
        columns: Vec::new(),
        options: Vec::new(),
        query: Box::new(analyse_query(&before, &write_query(create, &dimensions, &formulas))?),
    };
    forget_collations(session, &before, create)?;
    let key = define_view(session, &definition, true).map_err(remove_position)?;
    let view = store_metrics(session, &key, &metrics)?;
    if let Some(old) = before.snapshot.catalog.view(view.id) {
        follow_replacement(session, &before, old, &view)?;
    }
    check_time(&metrics, &view)?;
    let ctx = session.context()?;
    let blueprint = Blueprint::plan(&ctx, &MetricsSource::for_check(&ctx, view.clone()))?;
    if let Some((error, _)) = blueprint.find_fault(&view.name).filter(|_| !may_restore(&ctx)) {
        return Err(error);
    }
    for ((name, ty), mut formula) in view.columns[dimensions.len()..].iter().zip(formulas) {
        let is_integer = matches!(ty, SqlType::SmallInt | SqlType::Integer | SqlType::BigInt);
        if is_integer && guard_divisions(&aggregates, &mut formula)? {
            let message = format!("measure \"{name}\" divides integers, which drops the fraction");
            session.notice(Notice::warning(SqlState::new("01000"), message).hint("Cast one operand to numeric."));
        }
    }
    Ok(())
}

fn read_appearance(field: &Field) -> Result<Appearance> {
    if let Some(format) = &field.format {
        let checked = Spec::new(Zone::UTC).set(Owner::Chart, "y_format", format);
        checked.map_err(|cause| {
            let message = format!("invalid FORMAT of measure \"{}\"", field.name);
            Error::new(SqlState::INVALID_PARAMETER_VALUE, message).detail(format!("As in a chart: {cause}."))
        })?;
    }
    Ok(Appearance { label: field.label.clone(), format: field.format.clone() })
}

fn write_query(create: &CreateMetrics, dimensions: &[&Field], formulas: &[Expr]) -> String {
    let exprs = dimensions.iter().map(|dimension| &dimension.expr).chain(formulas);
    let names = dimensions.iter().copied().chain(&create.measures).map(|field| ident(&field.name));
    let items = Vec::from_iter(exprs.zip(names).map(|(expr, name)| format!("{expr} AS {name}")));
    let mut clauses = vec![format!("SELECT {} FROM {}", items.join(", "), create.from)];
    clauses.extend(create.condition.iter().map(|condition| format!("WHERE {condition}")));
    let keys = Vec::from_iter((1..=dimensions.len()).map(|position| position.to_string()));
    clauses.extend((!keys.is_empty()).then(|| format!("GROUP BY {}", keys.join(", "))));
    clauses.join(" ")
}

/// Parses a query that was put together from the statement, and checks it by PostgreSQL's rules.
fn analyse_query(ctx: &Arc<QueryContext>, text: &str) -> Result<Query> {
    let statements = parser::parse(text).map_err(remove_position)?;
    if let [statement] = statements.as_slice()
        && let Body::Query(query) = &statement.body
    {
        sightline_analysis::check_query(ctx, statement, query, &[]).map_err(remove_position)?;
        return parser::query(text);
    }
    Err(Error::new(SqlState::SYNTAX_ERROR, "metrics can only read tables"))
}

/// A position in a generated text would point to the wrong place of the statement.
fn remove_position(error: Error) -> Error {
    if error.get_position().is_none() {
        return error;
    }
    let mut plain = Error::new(error.code(), error.message());
    plain = error.get_detail().into_iter().fold(plain, Error::detail);
    error.get_hint().into_iter().fold(plain, Error::hint)
}

/// The collations of a view are stored by position, and only if it has some.
fn forget_collations(session: &mut Session, ctx: &QueryContext, create: &CreateMetrics) -> Result<()> {
    let catalog = &ctx.snapshot.catalog;
    let old = resolve_creation(ctx, &create.name).ok().and_then(|key| catalog.views.get(&key));
    let Some(old) = old.filter(|_| create.or_replace) else { return Ok(()) };
    let stored = catalog.definitions.get(ViewCollations::KIND, old.id.0, "");
    let allowed = authorize(&ctx.identity, Action::ChangeView(old))?;
    session.apply(allowed, Vec::from_iter(stored.map(|stored| Op::DropDefinition(stored.id))))
}

fn store_metrics(session: &mut Session, key: &(SchemaId, String), metrics: &Metrics) -> Result<Arc<ViewDef>> {
    let ctx = session.context()?;
    let view = ctx.snapshot.catalog.views.get(key).ok_or_else(|| Error::internal("new metrics are missing"))?;
    let allowed = authorize(&ctx.identity, Action::ChangeView(view))?;
    session.apply(allowed, vec![metrics.put(&ctx.snapshot.catalog.definitions, view.id.0, "")])?;
    Ok(view.clone())
}

fn check_time(metrics: &Metrics, view: &ViewDef) -> Result<()> {
    let Some((name, ty)) = view.columns.first().filter(|_| metrics.has_time) else { return Ok(()) };
    if matches!(ty.base(), SqlType::Date | SqlType::Timestamp | SqlType::TimestampTz) {
        return Ok(());
    }
    let message = format!("TIME must be a date or a timestamp, but \"{name}\" is of type {ty}");
    Err(Error::new(SqlState::DATATYPE_MISMATCH, message))
}

/// Moves the comments and privileges of columns to their new positions, and checks that every reader still works.
fn follow_replacement(session: &mut Session, before: &QueryContext, old: &ViewDef, new: &ViewDef) -> Result<()> {
    let catalog = &before.snapshot.catalog;
    // A dump creates a view first, which has the same columns.
    if !catalog.is_metrics(old.id)
        && !old.columns.iter().map(|(name, _)| name).eq(new.columns.iter().map(|(name, _)| name))
    {
        return Err(refuse_kind(&old.name));
    }
    let renumber = |number: u16| {
        let (name, _) = old.columns.get(usize::from(number).checked_sub(1)?)?;
        (1..).zip(&new.columns).find_map(|(number, (other, _))| (other == name).then_some(number))
    };
    let comments = old.column_comments.iter().filter_map(|(number, text)| Some((renumber(*number)?, text.clone())));
    let mut ops = vec![Op::PutView(ViewDef { column_comments: comments.collect(), ..new.clone() })];
    if let Some(access) = catalog.access.get(&old.id.0).filter(|access| !access.columns.is_empty()) {
        let columns = access.columns.iter().filter_map(|(id, acl)| Some((ColumnId(renumber(id.0)?), acl.clone())));
        ops.push(Op::PutAccess(AccessDef { columns: columns.collect(), ..AccessDef::clone(access) }));
    }
    session.apply(authorize(&before.identity, Action::ChangeView(old))?, ops)?;
    let refuse = |reader: &ViewDef| {
        let message = format!("cannot replace metrics {} because view {} depends on them", old.name, reader.name);
        Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
            .hint("Keep the columns that it reads, with their types.")
    };
    let after = session.context()?;
    check_views(&after, &[old.id.0], refuse)?;
    // Under a star, other columns of the same types could have taken the places.
    let mut readers = catalog.views.values().filter(|view| view.depends_on.contains(&old.id.0));
    readers.find(|view| list_names(before, view) != list_names(&after, view)).map_or(Ok(()), |view| Err(refuse(view)))
}

fn list_names(ctx: &QueryContext, view: &ViewDef) -> Option<Vec<String>> {
    let planned = plan_query(&Arc::new(ctx.of_view(view).ok()?), &parser::query(&view.query).ok()?, &[]).ok()?;
    Some(planned.columns.iter().map(|column| column.name.clone()).collect())
}

/// Refuses a change of a joined table after which the join could multiply rows.
pub(crate) fn check_keys(ctx: &QueryContext, changed: &[u32]) -> Result<()> {
    let catalog = &ctx.snapshot.catalog;
    let is_affected = |view: &ViewDef| {
        list_inputs(catalog, &view.depends_on, |_| true).iter().any(|table| changed.contains(&table.id.0))
    };
    let reads_changed = |node: &LogicalPlan| {
        let table = if let LogicalPlan::TableScan(scan) = node { find_stored_table(scan) } else { None };
        Ok(table.is_some_and(|(table, _)| changed.contains(&table.id.0)))
    };
    for view in
        catalog.views.values().filter(|view| catalog.is_metrics(view.id) && !may_restore(ctx) && is_affected(view))
    {
        let inside = Arc::new(ctx.of_view(view)?);
        // The check of views reports a query that no longer plans.
        if let Ok(blueprint) = Blueprint::plan(&inside, &MetricsSource::for_check(&inside, view.clone()))
            && let Some((cause, joined)) = blueprint.find_fault(&view.name)
            && joined.exists(reads_changed).map_err(from_datafusion)?
        {
            let message = format!("cannot leave metrics {} without a key that they join by", view.name);
            let error = Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message);
            return Err(error.detail(format!("Then {}.", cause.message())).hint("Replace or drop the metrics first."));
        }
    }
    Ok(())
}
