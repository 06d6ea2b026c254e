//! INSERT: VALUES, SELECT and DEFAULT VALUES.
//!
//! VALUES of literals and parameters, which is what applications send all day, never see a planner, nor have a tree of their
//! own: their texts become the columns of the table ([`plain`]). What is not quite as plain is worked out value by value
//! ([`values`]). Everything else is planned as a query whose rows go through a [`TableWriter`]. With ON CONFLICT the rows are
//! gathered and held against those that are there ([`upsert`]).

mod arbiter;
pub mod batch;
mod filled;
pub mod given;
pub mod plain;
mod subscripts;
mod upsert;
mod values;

use std::collections::HashSet;
use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::execution::memory_pool::MemoryConsumer;
use datafusion::logical_expr::{Expr, LogicalPlan};
use datafusion::scalar::ScalarValue;
use datafusion::sql::sqlparser::ast;
use futures::TryStreamExt;
use sightline_analysis::check_insert;
use sightline_context::answer::RowStream;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::error::from_datafusion;
use sightline_context::partition::{find_root, is_in_tree};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::resolve_relation;
use sightline_context::user_types::cast_to;
use sightline_plan::{Planned, column_default, plan_query, run as run_plan};
use sightline_storage::catalog::TableDef;
use sightline_storage::command::Op;
use sightline_syntax::inspect::{is_default, is_row, placeholder};
use sightline_syntax::parser::clause::rows;
use sightline_syntax::parser::conflict::conflict;
use sightline_syntax::parser::insert::Insert;
use sightline_syntax::parser::{self, Statement};
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

pub(super) use self::filled::takes;
use self::upsert::{Proposed, Upsert, placeholders};
pub(super) use self::values::is_text_literal;
use super::made::{DmlResult, Parameters, learn, learned};
use super::reads::{Reads, assigned};
use super::returning::{Bound, Returning};
use super::{names, query};
use crate::answer::Answer;
use crate::exec::write::expect::{finish_screen, open_screen, screen_appended};
use crate::exec::write::unique::{self, Known};
use crate::exec::write::{TableWriter, Written, redirect_to_root};
use crate::hooks::trace_lineage;
use crate::session::row_locks::Attempts;
use crate::session::{Described, PendingWrite, Prepared, Session};

pub(super) async fn run(
    session: &mut Session,
    prepared: &Prepared,
    insert: &Insert,
    parameters: Vec<ScalarValue>,
) -> Result<Answer> {
    let head = insert.head();
    supported(head)?;
    let ctx = session.write_context()?;
    session.transaction().goes_around |= head.on.is_some();
    let table = resolve_table(&ctx, head);
    if let Some(table) = &table {
        // Also without keys: a definition that rows keep overtaking gets its turn like this.
        session.take_turn(ctx.snapshot.catalog.find_root(table.id)).await?;
    }
    // Partitions may have keys of their own.
    let is_keyed =
        table.is_some_and(|t| t.unique_indexes().next().is_some() || is_in_tree(&ctx.snapshot.catalog, t.id));
    // An INSERT by itself commits at once and runs again if it loses, so it only has to respect the keys that others hold.
    let holds_keys = head.on.is_some() || session.shares_transaction();
    if is_keyed && (holds_keys || session.database.advisory.has_locked_keys()) {
        drop(ctx);
        return Box::pin(run_locking(session, prepared, insert, parameters, holds_keys)).await;
    }
    // Keys are held against all rows, the transaction's own included.
    let ctx = session.renewed(ctx, !is_keyed && !reads(head))?;
    check_and_make(&ctx, prepared, insert, parameters).await?.answer(session, "INSERT 0").await
}

/// Runs it until no other transaction has one of its keys or rows.
async fn run_locking(
    session: &mut Session,
    prepared: &Prepared,
    insert: &Insert,
    parameters: Vec<ScalarValue>,
    holds_keys: bool,
) -> Result<Answer> {
    let mut attempts = Attempts::default();
    loop {
        let mut attempt = attempts.begin(session).await?;
        if !holds_keys {
            attempt.hold_nothing();
        }
        let made = check_and_make(&attempt.ctx, prepared, insert, parameters.clone()).await?;
        if let Some(made) = made.lock(session, &mut attempts, attempt).await? {
            return made.answer(session, "INSERT 0").await;
        }
    }
}

async fn check_and_make(
    ctx: &Arc<QueryContext>,
    prepared: &Prepared,
    insert: &Insert,
    parameters: Vec<ScalarValue>,
) -> Result<DmlResult> {
    let types = &prepared.parameters;
    // With parameters it has been looked at when it was prepared.
    let plain = is_plain(insert);
    if !plain && types.is_empty() {
        check(ctx, &prepared.statement, insert, &[])?;
    }
    match make(ctx, insert, (types, parameters)).await {
        // Plain values are not analysed, until one is wrong: then its place is found.
        Err(e) if (plain || insert.rows().is_some()) && types.is_empty() && e.get_position().is_none() => {
            check_insert(ctx, &prepared.statement, insert, &[])?;
            Err(e)
        }
        made => made,
    }
}

/// Refuses what PostgreSQL's analysis refuses. Plain values without parameters are not looked at yet, unless something behind them is
/// wrong: what is wrong with a row comes first.
///
/// # Errors
/// As for [`check_insert`].
pub(crate) fn check(
    ctx: &Arc<QueryContext>,
    statement: &Statement,
    insert: &Insert,
    declared: &[Option<SqlType>],
) -> Result<()> {
    let plain = insert.rows().is_some_and(|rows| !rows.have_parameters()) && !subscripts::has_parts(insert);
    if plain && check_insert(ctx, statement, insert.head(), declared).is_ok() {
        return Ok(());
    }
    check_insert(ctx, statement, insert, declared).map(drop)
}

/// True for VALUES of literals and parameters only, which fit or are refused one by one.
pub(crate) fn is_plain(insert: &Insert) -> bool {
    fn plain(item: &ast::Expr) -> bool {
        match item {
            ast::Expr::Value(_) => true,
            ast::Expr::UnaryOp { op: ast::UnaryOperator::Minus, expr } => plain(expr),
            other => is_default(other),
        }
    }
    let head = insert.head();
    match rows_of(head) {
        _ if head.returning.is_some() || head.on.is_some() || subscripts::has_parts(insert) => false,
        Rows::Defaults => true,
        Rows::Values(_) if insert.rows().is_some() => true,
        Rows::Values(rows) => rows.iter().flat_map(|row| &row.content).all(plain),
        Rows::Query => false,
    }
}

/// Makes the rows and holds them against the table's keys.
///
/// # Errors
/// Whatever is wrong with a row, or with the statement as far as its analysis did not find it.
pub(super) async fn make(
    ctx: &Arc<QueryContext>,
    insert: &Insert,
    (types, parameters): Parameters<'_>,
) -> Result<DmlResult> {
    let without_parts = subscripts::without_parts(ctx, insert)?;
    let insert = without_parts.as_ref().unwrap_or(insert);
    let head = insert.head();
    let table = target(ctx, head)?;
    let targets = targets(&table, head)?;
    let allowed = leave(ctx, insert, &table, &targets)?;
    let filled = filled::Filled::of(&table, &targets, insert)?;
    let replaced = filled.replaced(insert);
    let named = !head.columns.is_empty();
    let fits = |rows: &&rows::Rows| check_width(rows.width(), &targets, named).is_ok();
    let rows = insert.rows().filter(|_| replaced.is_none() && matches!(rows_of(head), Rows::Values(_))).filter(fits);
    // Plain rows need no trees, unless one of them proves to be none.
    let whole = || -> &ast::Insert { if let Some(replaced) = &replaced { replaced } else { insert } };
    let said = if rows.is_some() { head } else { whole() };
    let mut returning = returning(ctx, said, &table, Bound::Values(types, &parameters))?;
    if let Some(conflict) = conflict(said) {
        let upsert = Upsert { table: &table, insert: said, conflict };
        upsert.check(ctx)?;
        let few = rows.filter(|rows| rows.count() <= values::ROWS_MAX);
        let (rows, lineage) =
            match plain::written(ctx, &table, &targets, few, values::find_storable(types, &parameters)).await? {
                Some(written) => (at_hand(written), Vec::new()),
                None => Box::pin(proposed(ctx, &table, (targets, &filled), whole(), types, parameters.clone())).await?,
            };
        let written = Box::pin(upsert.run(ctx, rows, types, parameters, returning.as_mut())).await?;
        return DmlResult::new(ctx, allowed, add_lineage(written, lineage), returning).await;
    }
    // More rows than are written at once are not at hand afterwards.
    let returns = returning.is_some();
    let at_once = |rows: usize| !returns || rows <= values::ROWS_MAX;
    let rows = rows.filter(|rows| at_once(rows.count()));
    let direct = match plain::written(ctx, &table, &targets, rows, values::find_storable(types, &parameters)).await? {
        Some(written) => Some((written, rows.map_or(0, rows::Rows::count))),
        None => match rows_of(whole()) {
            Rows::Defaults => Some((values::defaults(ctx, &table)?, 1)),
            Rows::Values(rows) if at_once(rows.len()) => {
                let written = Box::pin(values::direct(
                    ctx,
                    &table,
                    &targets,
                    named,
                    rows,
                    values::find_storable(types, &parameters),
                ))
                .await?;
                written.map(|written| (written, rows.len()))
            }
            Rows::Values(_) | Rows::Query => None,
        },
    };
    let written = match direct {
        // A writer has screened them and checked their keys.
        Some((written, count)) if count > values::ROWS_MAX => written,
        Some((mut written, _)) => {
            let mut screen = open_screen(ctx, &table)?;
            if let Some(screen) = &mut screen {
                Box::pin(screen_appended(screen.as_mut(), &mut written)).await?;
            }
            if let Some(returning) = &mut returning {
                returning.take_appended(&written)?;
            }
            let written = guarded(ctx, &table, written).await?;
            finish_screen(ctx, screen, written).await?
        }
        None => {
            Box::pin(from_query(ctx, &table, (targets, &filled), whole(), types, parameters, returning.as_mut()))
                .await?
        }
    };
    DmlResult::new(ctx, allowed, written, returning).await
}

/// Adds the operations that record where the columns came from, unless nothing was written.
pub(super) fn add_lineage(mut written: Written, lineage: Vec<Op>) -> Written {
    if written.rows > 0 {
        written.arrived.ops.extend(lineage);
    }
    written
}

/// Holds rows against the table's keys, unless a writer has done it.
async fn guarded(ctx: &Arc<QueryContext>, table: &Arc<TableDef>, mut written: Written) -> Result<Written> {
    if !matches!(written.arrived.ops.first(), Some(Op::NewKeys { .. })) {
        let root = find_root(&ctx.snapshot, table);
        if root.id != table.id {
            redirect_to_root(ctx, table, root, &mut written.arrived.ops)?;
        }
        written.arrived.ops =
            unique::guarded(&ctx.with_pending_snapshot(), root, written.arrived.ops, Known::default()).await?;
    }
    Ok(written)
}

/// Asks for the right to write the columns that values are said for, and to read what else the statement names.
fn leave(ctx: &QueryContext, insert: &Insert, table: &TableDef, targets: &[usize]) -> Result<Allowed> {
    let (head, rows) = (insert.head(), insert.rows());
    let name = head.table_alias.as_ref().map_or_else(|| table.name.clone(), |a| fold(&a.alias));
    let mut reads = Reads::new(table, name).returned(head.returning.as_deref());
    if let Some(conflict) = conflict(head) {
        if let Some(assignments) = conflict.assignments {
            authorize(&ctx.identity, Action::UpdateColumns(table, &assigned(table, assignments)))?;
        }
        reads = reads.conflict(&conflict);
    }
    reads.check(&ctx.identity)?;
    let width = match rows_of(head) {
        Rows::Defaults => 0,
        Rows::Values(trees) if head.columns.is_empty() => {
            rows.map_or_else(|| trees.first().map_or(0, |row| row.content.len()), |rows| rows.width())
        }
        Rows::Values(_) | Rows::Query => targets.len(),
    };
    let columns = targets.iter().take(width).map(|at| table.columns[*at].id).collect::<Vec<_>>();
    authorize(&ctx.identity, Action::InsertColumns(table, &columns))
}

/// What it returns of the rows it writes.
fn returning(
    ctx: &Arc<QueryContext>,
    insert: &ast::Insert,
    table: &TableDef,
    parameters: Bound<'_>,
) -> Result<Option<Returning>> {
    let Some(items) = &insert.returning else { return Ok(None) };
    let name = insert.table_alias.as_ref().map_or_else(|| table.name.clone(), |a| fold(&a.alias));
    Returning::plan(ctx, items, table, &name, &[], parameters).map(Some)
}

enum Rows<'a> {
    Defaults,
    Values(&'a [ast::Parens<Vec<ast::Expr>>]),
    Query,
}

/// What an INSERT inserts; VALUES with ORDER BY, LIMIT or WITH is a query.
fn rows_of(insert: &ast::Insert) -> Rows<'_> {
    let Some(source) = &insert.source else { return Rows::Defaults };
    let plain = source.with.is_none() && source.order_by.is_none() && source.limit_clause.is_none();
    match source.body.as_ref() {
        ast::SetExpr::Values(values) if plain && source.fetch.is_none() => Rows::Values(&values.rows),
        _ => Rows::Query,
    }
}

/// True if it may read rows, its own transaction's included.
fn reads(insert: &ast::Insert) -> bool {
    let any = |_: &ast::ObjectName| ControlFlow::Break(());
    walk::relations(&insert.source, any).is_break() || walk::relations(&insert.returning, any).is_break()
}

/// True if there is no `$1` in it.
pub(crate) fn without_parameters(insert: &Insert) -> bool {
    !insert.rows().is_some_and(|rows| rows.have_parameters()) && placeholders(insert.head()).is_empty()
}

/// The types of its parameters, and of its columns if it returns some.
pub(crate) fn describe(ctx: &Arc<QueryContext>, insert: &Insert, declared: &[Option<SqlType>]) -> Result<Described> {
    let without_parts = subscripts::without_parts(ctx, insert)?;
    let insert = without_parts.as_ref().unwrap_or(insert);
    let types = parameters_of_rows(ctx, insert, declared)?;
    let head = insert.head();
    let (conflict, items) = (conflict(head).filter(|c| c.assignments.is_some()), &head.returning);
    if conflict.is_none() && items.is_none() {
        return Ok((types, None));
    }
    let table = target(ctx, head)?;
    let found = match types.is_empty() {
        true => HashSet::new(),
        false => insert.source.as_deref().map(placeholders).unwrap_or_default(),
    };
    let mut known = declared.to_vec();
    known.resize(known.len().max(types.len()), None);
    // Those that the rows do not name are still to be found out.
    for (n, ty) in types.into_iter().enumerate().filter(|(n, _)| found.contains(n)) {
        known[n].get_or_insert(ty);
    }
    if let Some(conflict) = conflict {
        let found = Upsert { table: &table, insert: head, conflict }.parameters(ctx, &known)?;
        learn(&mut known, found);
    }
    let Some(returning) = returning(ctx, head, &table, Bound::Types(&known))? else {
        return Ok((learned(known), None));
    };
    learn(&mut known, returning.parameters()?);
    Ok((learned(known), Some(returning.columns().clone())))
}

/// The types of the parameters among the rows: that of the column where one stands alone.
fn parameters_of_rows(ctx: &Arc<QueryContext>, insert: &Insert, declared: &[Option<SqlType>]) -> Result<Vec<SqlType>> {
    let head = insert.head();
    supported(head)?;
    let table = target(ctx, head)?;
    let targets = targets(&table, head)?;
    filled::Filled::of(&table, &targets, insert)?;
    if declared.is_empty() && insert.rows().is_some() && without_parameters(insert) {
        return Ok(Vec::new());
    }
    let Some(source) = &insert.source else { return Ok(Vec::new()) };
    let mut known = declared.to_vec();
    let mut learn = |n: usize, position: Option<&usize>| {
        if let Some(column) = position {
            if known.len() <= n {
                known.resize(n + 1, None);
            }
            known[n].get_or_insert_with(|| table.columns[*column].ty.clone());
        }
    };
    let mut only_alone = true;
    if let Rows::Values(rows) = rows_of(insert) {
        for row in rows {
            for (n, item) in row.content.iter().enumerate() {
                match placeholder(item) {
                    Some(parameter) => {
                        if let (Some(Some(ty)), Some(position)) = (declared.get(parameter), targets.get(n)) {
                            values::check_enum(ty, &table.columns[*position])?;
                        }
                        learn(parameter, targets.get(n));
                    }
                    None => only_alone &= !has_parameter(item),
                }
            }
        }
    } else if let ast::SetExpr::Select(select) = source.body.as_ref() {
        only_alone = false;
        for (n, item) in select.projection.iter().enumerate() {
            if let ast::SelectItem::UnnamedExpr(expr) | ast::SelectItem::ExprWithAlias { expr, .. } = item
                && let Some(parameter) = placeholder(expr)
            {
                learn(parameter, targets.get(n));
            }
        }
    } else {
        only_alone = false;
    }
    if only_alone && known.iter().all(Option::is_some) {
        return Ok(known.into_iter().flatten().collect());
    }
    let query = without_defaults(ctx, source, &table, &targets, &known)?;
    Ok(plan_query(ctx, &query, &known)?.parameters)
}

fn has_parameter(expr: &ast::Expr) -> bool {
    let mut found = false;
    let _: ControlFlow<()> = walk::expressions(expr, |e| {
        found |= placeholder(e).is_some();
        if found { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    found
}

/// Refuses what only other systems have.
fn supported(insert: &ast::Insert) -> Result<()> {
    let refuse = |what: &str| Err(Error::unsupported(format!("{what} is not supported")));
    if insert.overwrite || insert.replace_into || insert.partitioned.is_some() {
        return refuse("this form of INSERT");
    }
    Ok(())
}

/// The table, if it is one.
pub(super) fn resolve_table(ctx: &QueryContext, insert: &ast::Insert) -> Option<Arc<TableDef>> {
    let ast::TableObject::TableName(name) = &insert.table else { return None };
    match resolve_relation(ctx, name) {
        Ok(Relation::Table(table)) => Some(table),
        _ => None,
    }
}

fn target(ctx: &QueryContext, insert: &ast::Insert) -> Result<Arc<TableDef>> {
    let ast::TableObject::TableName(name) = &insert.table else {
        return Err(Error::unsupported("INSERT into a function or query is not supported"));
    };
    match resolve_relation(ctx, name)? {
        Relation::Table(table) => Ok(table),
        Relation::Sequence(sequence) => {
            Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("cannot change sequence \"{}\"", sequence.name)))
        }
        Relation::View(view) => Err(Error::unsupported(format!("cannot insert into view \"{}\"", view.name))
            .hint("Insert into the table that it reads.")),
        Relation::System(..) => names::table(ctx, name),
    }
}

/// The positions of the columns that the values go to, in order.
fn targets(table: &TableDef, insert: &ast::Insert) -> Result<Vec<usize>> {
    let names = insert.columns.iter().chain([]).map(names::last);
    columns(table, names)
}

/// The positions of the named columns; all of them if none is named.
///
/// # Errors
/// 42703, 42701.
pub(super) fn columns(table: &TableDef, names: impl Iterator<Item = String>) -> Result<Vec<usize>> {
    let mut positions = Vec::with_capacity(table.columns.len());
    for name in names {
        let Some(position) = table.columns.iter().position(|c| c.name == name) else {
            let text = format!("column \"{name}\" of relation \"{}\" does not exist", table.name);
            return Err(Error::new(SqlState::UNDEFINED_COLUMN, text));
        };
        if positions.contains(&position) {
            let text = format!("column \"{name}\" specified more than once");
            return Err(Error::new(SqlState::DUPLICATE_COLUMN, text));
        }
        positions.push(position);
    }
    if positions.is_empty() {
        positions = (0..table.columns.len()).collect();
    }
    Ok(positions)
}

/// Refuses rows with more values than columns, or fewer than the columns that are named.
pub(super) fn check_width(width: usize, targets: &[usize], named: bool) -> Result<()> {
    if width > targets.len() {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "INSERT has more expressions than target columns"));
    }
    if width < targets.len() && named {
        return Err(Error::new(SqlState::SYNTAX_ERROR, "INSERT has more target columns than expressions"));
    }
    Ok(())
}

/// Rows that were made to be written.
fn at_hand(Written { arrived: PendingWrite { ops, reservation: memory, .. }, .. }: Written) -> Proposed {
    let rows = ops.into_iter().filter_map(|op| if let Op::Append { rows, .. } = op { Some(rows) } else { None });
    (rows.collect(), memory)
}

/// The rows that ON CONFLICT is to look at, and the operations that record their lineage.
async fn proposed(
    ctx: &Arc<QueryContext>,
    table: &Arc<TableDef>,
    (targets, filled): (Vec<usize>, &filled::Filled),
    insert: &ast::Insert,
    types: &[SqlType],
    parameters: Vec<ScalarValue>,
) -> Result<(Proposed, Vec<Op>)> {
    let direct = match rows_of(insert) {
        Rows::Defaults => Some(values::defaults(ctx, table)?),
        Rows::Values(rows) if rows.len() <= values::ROWS_MAX => {
            Box::pin(values::direct(
                ctx,
                table,
                &targets,
                !insert.columns.is_empty(),
                rows,
                values::find_storable(types, &parameters),
            ))
            .await?
        }
        Rows::Values(_) | Rows::Query => None,
    };
    if let Some(written) = direct {
        return Ok((at_hand(written), Vec::new()));
    }
    let mut source = Source::run(ctx, table, (targets, filled), insert, (types, parameters), true).await?;
    let memory = MemoryConsumer::new("rows of ON CONFLICT").register(&ctx.memory.loads());
    let mut batches = Vec::new();
    while let Some(rows) = source.next().await? {
        memory.try_grow(rows.get_array_memory_size()).map_err(from_datafusion)?;
        batches.push(rows);
    }
    Ok(((batches, Some(memory)), source.lineage))
}

/// Runs the source as a query, and writes its rows.
async fn from_query(
    ctx: &Arc<QueryContext>,
    table: &Arc<TableDef>,
    targets: (Vec<usize>, &filled::Filled),
    insert: &ast::Insert,
    types: &[SqlType],
    parameters: Vec<ScalarValue>,
    mut returning: Option<&mut Returning>,
) -> Result<Written> {
    let mut source = Source::run(ctx, table, targets, insert, (types, parameters), returning.is_some()).await?;
    while let Some(rows) = source.next().await? {
        let rows = source.writer.divert(rows).await?;
        if let Some(returning) = &mut returning {
            returning.take(&rows, &[])?;
        }
        source.writer.write_shaped(rows).await?;
    }
    let written = source.writer.finish().await?;
    Ok(add_lineage(written, source.lineage))
}

/// The source of an INSERT as a query that runs.
struct Source {
    pub(crate) rows: RowStream,
    columns: Vec<Column>,
    writer: TableWriter,
    lineage: Vec<Op>,
}

impl Source {
    /// Unless the caller `needs_rows`, other nodes may write them.
    async fn run(
        ctx: &Arc<QueryContext>,
        table: &Arc<TableDef>,
        (mut targets, filled): (Vec<usize>, &filled::Filled),
        insert: &ast::Insert,
        (types, parameters): Parameters<'_>,
        needs_rows: bool,
    ) -> Result<Source> {
        let source = insert.source.as_ref().ok_or_else(|| Error::internal("an INSERT without rows"))?;
        let source = runnable(ctx, source, table, &targets, types)?;
        let planned = query::plan(ctx, &source, types)?;
        let columns = source_columns(&planned);
        check_width(planned.columns.len(), &targets, !insert.columns.is_empty())?;
        targets.truncate(planned.columns.len());
        let lineage = trace_lineage(ctx, table, &targets, &source, &planned);
        filled.leave_out(&mut targets);
        let mut writer = TableWriter::new(ctx, table, targets)?;
        let rows = match needs_rows {
            true => run_plan(ctx, planned, parameters).await?,
            false => writer.run_source(ctx, (planned, parameters), &columns, Box::new(drop)).await?,
        };
        Ok(Source { rows, columns, writer, lineage })
    }

    /// Rows in the table's columns, checked.
    async fn next(&mut self) -> Result<Option<RecordBatch>> {
        let Some(batch) = self.rows.try_next().await? else { return Ok(None) };
        self.writer.shaped(super::table::typed(batch, &self.columns)?).map(Some)
    }
}

/// The columns of the source; a bare string or NULL has no type of its own yet and takes that of its target.
pub(super) fn source_columns(planned: &Planned) -> Vec<Column> {
    let exprs = outputs(&planned.plan);
    let untyped = |n: usize| {
        exprs.get(n).is_some_and(|expr| {
            let expr = (*expr).clone().unalias_nested().data;
            matches!(&expr, Expr::Literal(value, _) if value.data_type().is_string() || value.data_type().is_null())
        })
    };
    let columns = planned.columns.iter().cloned().enumerate();
    columns.map(|(n, c)| if untyped(n) { Column { ty: SqlType::Unknown, ..c } } else { c }).collect()
}

/// The expressions of a plan's columns, if it ends in a projection.
pub(super) fn outputs(plan: &LogicalPlan) -> &[Expr] {
    match plan {
        LogicalPlan::Projection(projection) => &projection.expr,
        LogicalPlan::Sort(sort) => outputs(&sort.input),
        LogicalPlan::Limit(limit) => outputs(&limit.input),
        _ => &[],
    }
}

/// The query that makes its rows, for EXPLAIN.
pub(super) fn source(ctx: &QueryContext, insert: &Insert, types: &[SqlType]) -> Result<ast::Query> {
    let table = target(ctx, insert)?;
    match &insert.source {
        Some(source) => runnable(ctx, source, &table, &targets(&table, insert)?, types),
        None => parser::query("SELECT"),
    }
}

fn runnable(
    ctx: &QueryContext,
    source: &ast::Query,
    table: &TableDef,
    targets: &[usize],
    types: &[SqlType],
) -> Result<ast::Query> {
    let types = types.iter().cloned().map(Some).collect::<Vec<_>>();
    let mut query = without_defaults(ctx, source, table, targets, &types)?;
    values_as_selects(&mut query)?;
    Ok(query)
}

/// VALUES with subqueries in them as SELECTs, which DataFusion can run.
fn values_as_selects(query: &mut ast::Query) -> Result<()> {
    let ast::SetExpr::Values(values) = query.body.as_mut() else { return Ok(()) };
    let has_subquery = |item: &ast::Expr| {
        let mut found = false;
        let _: ControlFlow<()> = walk::expressions(item, |e| {
            found |= matches!(e, ast::Expr::Subquery(_) | ast::Expr::Exists { .. } | ast::Expr::InSubquery { .. });
            if found { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        found
    };
    if !values.rows.iter().flat_map(|row| &row.content).any(has_subquery) {
        return Ok(());
    }
    if values.rows.len() > parser::SET_OPERATORS_MAX {
        return Err(parser::too_deep());
    }
    let mut selects = None;
    for row in std::mem::take(&mut values.rows) {
        let mut one = parser::query("SELECT 1")?;
        if let ast::SetExpr::Select(select) = one.body.as_mut() {
            select.projection = row.content.into_iter().map(ast::SelectItem::UnnamedExpr).collect();
        }
        selects = Some(match selects {
            None => one.body,
            Some(left) => Box::new(ast::SetExpr::SetOperation {
                left,
                op: ast::SetOperator::Union,
                set_quantifier: ast::SetQuantifier::All,
                right: one.body,
            }),
        });
    }
    if let Some(selects) = selects {
        query.body = selects;
    }
    Ok(())
}

/// The query with the DEFAULT expressions in place of the word DEFAULT in VALUES.
fn without_defaults(
    ctx: &QueryContext,
    source: &ast::Query,
    table: &TableDef,
    targets: &[usize],
    types: &[Option<SqlType>],
) -> Result<ast::Query> {
    let mut query = source.clone();
    if let ast::SetExpr::Select(select) = query.body.as_mut() {
        times_of_columns(select, table, targets);
    }
    if let ast::SetExpr::Values(values) = query.body.as_mut() {
        let parameter =
            |n| values.rows.iter().find_map(|row| types.get(placeholder(row.content.get::<usize>(n)?)?)?.as_ref());
        // Without a length that would cut it.
        let uncut = |ty: &SqlType| match ty.base() {
            SqlType::Varchar(_) | SqlType::Char(_) => SqlType::Varchar(None),
            SqlType::Array(item) if matches!(**item, SqlType::Varchar(_) | SqlType::Char(_)) => {
                SqlType::Array(Box::new(SqlType::Varchar(None)))
            }
            other => other.clone(),
        };
        let parameters = (0..targets.len()).map(|n| parameter(n).map(uncut)).collect::<Vec<_>>();
        let several = values.rows.len() > 1;
        for row in &mut values.rows {
            check_width(row.content.len(), targets, false)?;
            for ((item, position), parameter) in row.content.iter_mut().zip(targets).zip(&parameters) {
                let column = &table.columns[*position];
                let default = is_default(item);
                if default {
                    *item = parser::parse_expr(column_default(ctx, column).as_deref().unwrap_or("NULL"))?;
                }
                let users = !column.ty.users().is_empty() && (is_row(item) || is_null(item));
                let text = default && matches!(column.ty, SqlType::Text | SqlType::Varchar(_) | SqlType::Char(_));
                let own = placeholder(item).filter(|_| several).and_then(|n| types.get(n)?.as_ref()).map(uncut);
                let ty = match is_text_literal(item) {
                    // Like PostgreSQL: a bare string takes the type of its column, row by row.
                    literal if users || (literal && !text) => Some(&column.ty),
                    // A cast to `varchar` would drop the trailing spaces, which this column keeps.
                    _ if column.ty == SqlType::Char(None) && parameter.is_some() => Some(&column.ty),
                    // The planner wants one type of all rows.
                    literal if literal || is_null(item) => parameter.as_ref(),
                    _ => own.as_ref(),
                };
                if let Some(ty) = ty {
                    *item = cast_to(std::mem::replace(item, ast::Expr::value(ast::Value::Null)), ty);
                }
            }
        }
    }
    Ok(query)
}

/// `INSERT … SELECT 'today'`: a bare literal in the list is of its column's type, and `now` a time of the transaction.
fn times_of_columns(select: &mut ast::Select, table: &TableDef, targets: &[usize]) {
    let plain = |item: &ast::SelectItem| {
        matches!(item, ast::SelectItem::UnnamedExpr(_) | ast::SelectItem::ExprWithAlias { .. })
    };
    if select.distinct.is_some() || !select.projection.iter().all(plain) {
        return;
    }
    for (item, position) in select.projection.iter_mut().zip(targets) {
        let (ast::SelectItem::UnnamedExpr(expr) | ast::SelectItem::ExprWithAlias { expr, .. }) = item else { continue };
        let ty = &table.columns[*position].ty;
        let timed = matches!(ty.plain(), SqlType::Date | SqlType::Time | SqlType::Timestamp | SqlType::TimestampTz);
        if timed && is_text_literal(expr) {
            let literal = std::mem::replace(expr, ast::Expr::value(ast::Value::Null));
            *expr = cast_to(literal, ty);
        }
    }
}

/// Names of the columns an INSERT or COPY lists.
pub(super) fn folded(columns: &[ast::Ident]) -> impl Iterator<Item = String> {
    columns.iter().map(fold)
}

/// A bare NULL, which has no type yet.
pub(crate) fn is_null(expr: &ast::Expr) -> bool {
    matches!(expr, ast::Expr::Value(v) if v.value == ast::Value::Null)
}
