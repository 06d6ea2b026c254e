//! CREATE INDEX (<https://www.postgresql.org/docs/15/sql-createindex.html>).

use std::sync::Arc;

use datafusion::common::DFSchema;
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::logical_expr::expr::ScalarFunction;
use datafusion::logical_expr::{Expr, ExprSchemable, Volatility};
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast;
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::indexes::part_names;
use sightline_context::collation::{Collation, check_collatable};
use sightline_context::error::from_datafusion;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::resolve_relation;
use sightline_context::table_columns;
use sightline_passes::walk::Walk;
use sightline_plan::plan_expr;
use sightline_storage::catalog::index::INDEX_COLUMNS_MAX;
use sightline_storage::catalog::{ColumnDef, IndexColumn, IndexDef, IndexKey, TableDef};
use sightline_storage::command::Op;
use sightline_syntax::column_names::column_name;
use sightline_syntax::parser::index::{CreateIndex, IndexPart, PartOf};
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::limits::explain_limits;
use super::method::{self, Method};
use super::{check_unique, options, tablespace, too_many};
use crate::answer::Answer;
use crate::session::Session;
use crate::statement::table::routines::qualify_routines;
use crate::statement::{done, names, no_block, table};

/// Whether the table can keep its version, so that open writes stay valid. Only a unique index binds rows, and OPTIMIZE finds the parts
/// that lack a text search index by their version.
pub(crate) fn spares_writers(create: &CreateIndex) -> bool {
    create.concurrently && !create.unique && !matches!(create.method.as_deref(), Some("gin" | "gist"))
}

pub(super) async fn run(session: &mut Session, create: &CreateIndex) -> Result<Answer> {
    if create.concurrently {
        no_block(session, "CREATE INDEX CONCURRENTLY")?;
    }
    let ctx = session.context()?;
    let table = ctx.snapshot.catalog.find_root(found(&ctx, &create.table)?.id);
    // Behind others who change its rows, if this statement has lost a race.
    session.take_turn(table).await?;
    let ctx = session.context()?;
    let old = found(&ctx, &create.table)?;
    let allowed = authorize(&ctx.identity, Action::ChangeTable(&old))?;
    if old.kind.is_external() {
        let text = format!("cannot create index on {} \"{}\"", old.kind.noun(), old.name);
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text));
    }
    sightline_context::masking::check_clearance(&ctx, &old)?;
    let name = create.name.as_deref().map(names::new_name).transpose()?;
    if let Some(name) = name.as_ref().filter(|n| table::exists(&ctx, old.schema, n)) {
        let text = format!("relation \"{name}\" already exists");
        if create.if_not_exists {
            session.notice(Notice::new(SqlState::DUPLICATE_TABLE, format!("{text}, skipping")));
            return Ok(done("CREATE INDEX"));
        }
        // What else is wrong is told before.
        define(session, &ctx, &old, create)?;
        return Err(Error::new(SqlState::DUPLICATE_TABLE, text));
    }
    let mut index = define(session, &ctx, &old, create)?;
    index.name = match name {
        Some(name) => name,
        None => choose_name(&ctx, &old, &index),
    };
    if let Some(notice) = explain_limits(&ctx, &old, &index) {
        session.notice(notice);
    }
    let mut table = (*old).clone();
    table.version += u32::from(!spares_writers(create));
    let (name, unique) = (index.name.clone(), index.unique);
    table.indexes.push(index);
    session.apply(allowed, vec![Op::PutTable(table)])?;
    table::partition::propagate(session, &ctx, allowed, &old, create.only)?;
    if unique {
        let changed = session.context()?;
        session.apply(allowed, table::no_new_rows(&changed, old.id))?;
        let made = changed.snapshot.catalog.table(old.id).and_then(|t| t.index(&name)).cloned();
        let made = made.ok_or_else(|| Error::internal("an index that was just made is missing"))?;
        check_unique(&ctx, &old, &made).await?;
    }
    Ok(done("CREATE INDEX"))
}

/// The table to index.
fn found(ctx: &QueryContext, name: &ast::ObjectName) -> Result<Arc<TableDef>> {
    if let Ok(Relation::View(view)) = resolve_relation(ctx, name) {
        let text = format!("cannot create index on relation \"{}\"", view.name);
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text).detail("This operation is not supported for views."));
    }
    names::table(ctx, name)
}

/// What the statement says, without a name.
fn define(session: &mut Session, ctx: &Arc<QueryContext>, table: &TableDef, create: &CreateIndex) -> Result<IndexDef> {
    let schema = DFSchema::try_from(table.arrow_schema().as_ref().clone()).map_err(from_datafusion)?;
    let expressions =
        create.columns.iter().map(|part| define_key(ctx, table, &schema, part, "index expression")).collect::<Vec<_>>();
    let condition = create.predicate.as_ref().map(|expr| qualify_routines(ctx, expr, Some(table))).transpose()?;
    let predicate = condition.map(|expr| predicate(ctx, &schema, &expr)).transpose()?;
    if create.columns.len() + create.include.len() > INDEX_COLUMNS_MAX {
        return Err(too_many());
    }
    let named = create.method.as_deref().unwrap_or("btree");
    if named == "rtree" {
        let text = "substituting access method \"gist\" for obsolete method \"rtree\"";
        session.notice(Notice::new(SqlState::new("00000"), text));
    }
    let method = method::find(if named == "rtree" { "gist" } else { named })?;
    let lacks = |what: &str| Error::unsupported(format!("access method \"{}\" does not support {what}", method.name));
    if create.unique && !method.unique {
        return Err(lacks("unique indexes"));
    }
    if !create.include.is_empty() && !method.include {
        return Err(lacks("included columns"));
    }
    if create.columns.len() > 1 && !method.several {
        return Err(lacks("multicolumn indexes"));
    }
    tablespace(create.tablespace.as_deref())?;
    let options = options(&create.options, method.name)?;
    let mut index = IndexDef {
        unique: create.unique,
        nulls_not_distinct: create.nulls_not_distinct,
        method: method.name.to_string(),
        options,
        predicate,
        ..IndexDef::new("")
    };
    for (part, made) in create.columns.iter().zip(expressions) {
        let (key, ty) = made?;
        index.columns.push(column(ctx, method, part, key, &ty)?);
    }
    for part in &create.include {
        index.include.push(included(table, part)?.id);
    }
    Ok(index)
}

/// One part of the key.
fn column(ctx: &QueryContext, method: &Method, part: &IndexPart, key: IndexKey, ty: &SqlType) -> Result<IndexColumn> {
    let lacks = |what: &str| Error::unsupported(format!("access method \"{}\" does not support {what}", method.name));
    let collation = part.collation.as_ref().map(|name| Collation::resolve_text(ctx, name)).transpose()?;
    if collation.is_some() {
        check_collatable(ty)?;
    }
    method::check_type(method.name, ty, part.opclass.as_deref())?;
    if part.descending == Some(true) && !method.order {
        return Err(lacks("ASC/DESC options"));
    }
    if part.nulls_first.is_some() && !method.order {
        return Err(lacks("NULLS FIRST/LAST options"));
    }
    let descending = part.descending.unwrap_or(false);
    Ok(IndexColumn {
        key,
        descending,
        nulls_first: part.nulls_first.unwrap_or(descending),
        opclass: part.opclass.clone(),
        collation: collation.map(|found| found.format_stored_name(&ctx.snapshot.catalog)),
    })
}

fn table_column<'a>(table: &'a TableDef, name: &str) -> Result<&'a ColumnDef> {
    if table.column(name).is_none() && table::is_system_column(name) {
        return Err(Error::unsupported("index creation on system columns is not supported"));
    }
    table
        .column(name)
        .ok_or_else(|| Error::new(SqlState::UNDEFINED_COLUMN, format!("column \"{name}\" does not exist")))
}

/// A column of INCLUDE.
fn included<'a>(table: &'a TableDef, part: &IndexPart) -> Result<&'a ColumnDef> {
    let refused =
        |what: &str| Err(Error::new(SqlState::new("42P17"), format!("including column does not support {what}")));
    let PartOf::Column(name) = &part.of else {
        return Err(Error::unsupported("expressions are not supported in included columns"));
    };
    if part.collation.is_some() {
        return refused("a collation");
    }
    if part.opclass.is_some() {
        return refused("an operator class");
    }
    if part.descending.is_some() {
        return refused("ASC/DESC options");
    }
    if part.nulls_first.is_some() {
        return refused("NULLS FIRST/LAST options");
    }
    table_column(table, name)
}

/// What a part of the key stands for, and its type.
pub(in crate::statement) fn define_key(
    ctx: &Arc<QueryContext>,
    table: &TableDef,
    schema: &DFSchema,
    part: &IndexPart,
    place: &str,
) -> Result<(IndexKey, SqlType)> {
    let expr = match &part.of {
        PartOf::Column(name) => {
            let column = table_column(table, name)?;
            return Ok((IndexKey::Column(column.id), column.ty.clone()));
        }
        // A column in brackets is a column.
        PartOf::Expr(expr) => match inner(expr) {
            ast::Expr::Identifier(ident) if table.column(&fold(ident)).is_some() => {
                let column = table_column(table, &fold(ident))?;
                return Ok((IndexKey::Column(column.id), column.ty.clone()));
            }
            _ => expr,
        },
    };
    let expr = &qualify_routines(ctx, expr, Some(table))?;
    let planned = planned(ctx, expr, schema, place)?;
    let (_, field) = planned.to_field(schema).map_err(from_datafusion)?;
    let name = match column_name(expr) {
        name if name == "?column?" => "expr".to_string(),
        name => names::new_name(&name)?,
    };
    let ty = SqlType::of_field(&field);
    table_columns::no_row(&name, &ty)?;
    Ok((IndexKey::Expression { sql: expr.to_string(), name, ty: ty.clone() }, ty))
}

fn inner(expr: &ast::Expr) -> &ast::Expr {
    match expr {
        ast::Expr::Nested(nested) => inner(nested),
        other => other,
    }
}

/// WHERE of a partial index, as text.
fn predicate(ctx: &Arc<QueryContext>, schema: &DFSchema, expr: &ast::Expr) -> Result<String> {
    let planned = planned(ctx, expr, schema, "index predicate")?;
    let (_, field) = planned.to_field(schema).map_err(from_datafusion)?;
    let ty = SqlType::of_field(&field);
    if ty != SqlType::Boolean && !matches!(planned, Expr::Literal(ScalarValue::Null, _)) {
        let text = format!("argument of WHERE must be type boolean, not type {ty}");
        return Err(Error::new(SqlState::DATATYPE_MISMATCH, text));
    }
    Ok(expr.to_string())
}

/// Plans an expression of an index, `place` being where it stands; its value must hang on nothing but the row.
fn planned(ctx: &Arc<QueryContext>, expr: &ast::Expr, schema: &DFSchema, place: &str) -> Result<Expr> {
    let planned = plan_expr(ctx, expr, schema).map_err(|e| match e.message() {
        "cannot use subquery in this expression" => Error::unsupported(format!("cannot use subquery in {place}")),
        "aggregate functions are not allowed in this expression" => {
            Error::new(SqlState::GROUPING_ERROR, format!("aggregate functions are not allowed in {place}s"))
        }
        _ => e,
    })?;
    let mut steady = true;
    Walk::apply(&planned, |e: &Expr| {
        if let Expr::ScalarFunction(call) = e {
            steady &= call.func.signature().volatility == Volatility::Immutable || is_immutable_form(call, schema)?;
        }
        Ok(TreeNodeRecursion::Continue)
    })
    .map_err(from_datafusion)?;
    if steady {
        return Ok(planned);
    }
    Err(Error::new(SqlState::new("42P17"), format!("functions in {place} must be marked IMMUTABLE")))
}

/// Whether a stable function is immutable for these arguments, as `date_trunc` is for a `timestamp`.
fn is_immutable_form(call: &ScalarFunction, schema: &DFSchema) -> datafusion::common::Result<bool> {
    let mut types = Vec::new();
    for argument in &call.args {
        if argument
            .exists(|e| Ok(matches!(e, Expr::Cast(cast) if table::generated::hangs_on_settings(cast, schema)?)))?
        {
            return Ok(false);
        }
        types.push(argument.get_type(schema)?);
    }
    Ok(sightline_functions::ignores_time_zone(&call.func, &types))
}

/// The name of an index that was given none.
pub(in crate::statement) fn choose_name(ctx: &QueryContext, table: &TableDef, index: &IndexDef) -> String {
    let columns = table::joined(part_names(table, index).iter().map(String::as_str));
    table::free_name(ctx, table, Some(&columns), "idx", (true, false))
}
