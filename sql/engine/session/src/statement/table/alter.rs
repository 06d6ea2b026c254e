//! ALTER TABLE, and renaming of relations.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::Schema;
use arrow::ipc::writer::StreamWriter;
use datafusion::common::DFSchema;
use datafusion::sql::sqlparser::ast;
use futures::TryStreamExt;
use sightline_analysis::ColumnRename;
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, authorize, unchangeable};
use sightline_context::error::from_datafusion;
use sightline_context::protect::is_protected;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::{plain_name, resolve_relation};
use sightline_context::sequence::reference;
use sightline_context::table_columns::add_column;
use sightline_plan::{evaluate, plan_expr, plan_query, run as run_plan};
use sightline_storage::catalog::{IndexDef, PartitionExpr, TableDef, TableKind};
use sightline_storage::cluster::CONSTRAINTS_LEVEL;
use sightline_storage::command::Op;
use sightline_syntax::parser;
use sightline_syntax::parser::definition::{AlterAction, AlterTable, Kind, Rename, RenameTo, Tuning};
use sightline_syntax::words::{fold, ident, qualified_ident};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, TableId};
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;

use super::create::{add_check, check_constraint, column_def, default_text, exists};
use super::filled::NewSequences;
use super::rewrite::Rewrite;
use super::{check_views, constraints, filling, generated, ignored, keys, partition, readers, retype};
use crate::answer::Answer;
use crate::session::Session;
use crate::statement::feature::require_level;
use crate::statement::index::check_unique;
use crate::statement::{done, layout, names, no_block, sequence};

/// Rows that must not exist for an ALTER to be right.
struct MustBeEmpty {
    /// A condition on rows of the table.
    condition: String,
    /// It is asked of the table as it was: as it will be, the planner would take the answer for granted.
    before: bool,
    error: Error,
}

/// In which order the actions of a statement are done, whatever order they are written in: what goes, other types, new columns,
/// and what is said of them.
fn pass(action: &AlterAction) -> u8 {
    use datafusion::sql::sqlparser::ast::{AlterColumnOperation as Column, AlterTableOperation as Table};
    let AlterAction::Standard(operation) = action else {
        return if matches!(action, AlterAction::DropConstraint { .. }) { 0 } else { 4 };
    };
    match operation.as_ref() {
        Table::DropColumn { .. } | Table::AlterColumn { op: Column::DropDefault | Column::DropNotNull, .. } => 0,
        Table::AlterColumn { op: Column::SetDataType { .. }, .. } => 1,
        Table::AddColumn { .. } => 2,
        _ => 3,
    }
}

/// Whether an action only changes the names, types or nullability of columns, as it may where the rows are external.
fn only_describes_rows(action: &AlterAction) -> bool {
    use ast::{AlterColumnOperation as Column, AlterTableOperation as Table, ColumnOption};
    let AlterAction::Standard(operation) = action else { return false };
    match operation.as_ref() {
        Table::AddColumn { column_def, .. } => {
            column_def.options.iter().all(|def| matches!(def.option, ColumnOption::Null | ColumnOption::NotNull))
        }
        Table::AlterColumn { op, .. } => {
            matches!(op, Column::SetNotNull | Column::DropNotNull | Column::SetDataType { using: None, .. })
        }
        other => matches!(other, Table::DropColumn { .. }),
    }
}

pub(crate) fn only_validates(alter: &AlterTable) -> bool {
    alter.actions.iter().all(|action| matches!(action, AlterAction::ValidateConstraint(_)))
}

pub(crate) async fn alter(session: &mut Session, alter: &AlterTable) -> Result<Answer> {
    let mut ctx = session.context()?;
    if let Ok(Relation::Table(table)) = resolve_relation(&ctx, &alter.name) {
        // Behind others who change its rows, if this statement has lost a race.
        session.take_turn(ctx.snapshot.catalog.find_root(table.id)).await?;
        ctx = session.context()?;
    }
    let Some(old) = found(session, &ctx, &alter.name, alter.if_exists)? else { return Ok(done("ALTER TABLE")) };
    let Relation::Table(old) = old else {
        let text = format!("\"{}\" is not a table", names::last(&alter.name));
        return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text));
    };
    let allowed = authorize(&ctx.identity, Action::ChangeTable(&old))?;
    if old.kind != TableKind::Ordinary && !(old.kind.is_external() && alter.actions.iter().all(only_describes_rows)) {
        return Err(unchangeable(&old));
    }
    sightline_context::masking::check_clearance(&ctx, &old)?;
    match alter.actions.as_slice() {
        [AlterAction::AttachPartition(name, bound)] => {
            Box::pin(partition::attach(session, allowed, &old, (name, bound))).await?;
            return Ok(done("ALTER TABLE"));
        }
        [AlterAction::DetachPartition { name, concurrently }] => {
            if *concurrently {
                no_block(session, "ALTER TABLE ... DETACH CONCURRENTLY")?;
            }
            Box::pin(partition::detach(session, allowed, &old, name)).await?;
            return Ok(done("ALTER TABLE"));
        }
        _ => {}
    }
    let mut table = (*old).clone();
    let now_us = ctx.database.engine.clock().now_us();
    let mut scans = Vec::new();
    let mut added = Vec::new();
    let (mut made, mut more, mut rewrite) = (NewSequences::default(), Vec::new(), Rewrite::default());
    let mut actions = alter.actions.iter().collect::<Vec<_>>();
    actions.sort_by_key(|a| pass(a));
    for action in actions {
        match action {
            // Once all columns are there.
            AlterAction::AddKey(key) => added.push(key),
            AlterAction::AddColumnKey(key, if_not_exists) => {
                let there = key.columns.iter().any(|c| old.column(c).is_some());
                added.extend((!*if_not_exists || !there).then_some(key));
            }
            AlterAction::DropConstraint { name, if_exists, cascade } => {
                constraints::drop(session, &ctx, &mut table, name, *if_exists, *cascade)?;
            }
            AlterAction::ValidateConstraint(name) => {
                let check = table.checks.iter().find(|check| check.name == *name && !check.validated);
                scans.extend(check.map(|check| build_violation_scan(&table, name, &check.expr)));
                constraints::validate(&mut table, name)?;
            }
            AlterAction::AlterConstraint(key) => constraints::alter(&mut table, key)?,
            AlterAction::ClusterOn(index) => constraints::cluster_on(&mut table, index.as_deref())?,
            AlterAction::Tune(name, Tuning::Collation(collation)) => {
                retype::set_collation(&ctx, &mut table, name, collation)?
            }
            AlterAction::Tune(name, how) => crate::statement::tuning::column(&table, name, how)?,
            AlterAction::AttachPartition(..) | AlterAction::DetachPartition { .. } => {
                return Err(Error::internal("ATTACH or DETACH PARTITION is among other actions"));
            }
            AlterAction::Unsupported(text) => return Err(Error::unsupported(*text)),
            AlterAction::SetOptions(options) => layout::set_options(&mut table, options, Some(now_us))?,
            AlterAction::ResetOptions(names) => layout::reset_options(&mut table, names, now_us)?,
            AlterAction::Column(name, action) => {
                let what = (name.as_str(), action);
                more.extend(filling::apply(session, &ctx, allowed, &mut table, what, &mut made)?);
            }
            AlterAction::Standard(operation) => {
                let mut done = Work { scans: &mut scans, made: &mut made, more: &mut more, rewrite: &mut rewrite };
                apply(session, &ctx, (&old, &mut table), operation, &mut done)?
            }
        }
    }
    let asked = keys::add(session, &ctx, &mut table, &added)?;
    scans.extend(asked.not_null.iter().filter_map(|column| new_nulls(&old, &table, column)));
    layout::check(&table)?;
    if !rewrite.retyped.is_empty() {
        retype::index_types(&ctx, &mut table)?;
        rewrite.wanted |= retype::reorders_constraints(&ctx, &old, &table);
    }
    if table == *old && !rewrite.wanted {
        return Ok(done("ALTER TABLE"));
    }
    if rewrite.wanted {
        // All rows have all columns then, and are checked as they are written.
        table.columns.iter_mut().for_each(|c| c.missing = None);
        scans.clear();
    }
    // Writers already obey a constraint that is being validated, so they can go on.
    let spares_writers = only_validates(alter);
    table.version = old.version + u32::from(!spares_writers);
    let mut ops = made.ops(table.id);
    ops.push(Op::PutTable(table.clone()));
    ops.extend(more);
    session.apply(allowed, ops)?;
    partition::propagate(session, &ctx, allowed, &old, alter.only)?;
    super::policies::check_columns(&*session.context()?, &old, &table, session.transaction().applies_subscription)?;
    readers::pin_published(session, &ctx, allowed, old.id.0)?;
    readers::pin_views(session, &ctx, allowed, &old)?;
    readers::check_dropped_columns(&ctx, &*session.context()?, &old, &table)?;
    check_views(&session.context()?, &[table.id.0], |view| {
        Error::unsupported(format!("cannot alter table {} because view {} depends on it", table.name, view.name))
            .hint("Drop the view first, and create it again afterwards.")
    })?;
    readers::check_meanings(session, &ctx, &old, &table)?;
    if rewrite.wanted {
        rewrite.run(session, &ctx, allowed, &old).await?;
    }
    let changed = session.context()?;
    if !spares_writers && (!scans.is_empty() || !asked.unique.is_empty()) {
        session.apply(allowed, no_new_rows(&changed, table.id))?;
    }
    let now = changed.snapshot.catalog.table(table.id).cloned().unwrap_or_else(|| old.clone());
    let new_values = rewrite.wanted && !rewrite.retyped.is_empty();
    let unique = now.unique_indexes().filter(|i| new_values || asked.unique.contains(&i.name)).collect::<Vec<_>>();
    // As it was, if it had the columns: as it will be, the planner may take the answer for granted.
    let had = |i: &IndexDef| {
        !rewrite.wanted && i.key_columns().is_some_and(|ids| ids.iter().all(|id| old.column_by_id(*id).is_some()))
    };
    for index in unique.iter().filter(|i| had(i)) {
        check_unique(&ctx, &old, index).await?;
    }
    for scan in scans {
        let (ctx, table) = if scan.before { (&ctx, &*old) } else { (&changed, &table) };
        if any_row(ctx, table, &scan.condition).await? {
            return Err(scan.error);
        }
    }
    for index in unique.iter().filter(|i| !had(i)) {
        check_unique(&changed, &now, index).await?;
    }
    Ok(done("ALTER TABLE"))
}

/// What would show that a primary key's column holds NULLs.
fn new_nulls(old: &TableDef, table: &TableDef, column: &str) -> Option<MustBeEmpty> {
    let def = table.column(column)?;
    match old.column_by_id(def.id) {
        Some(_) => Some(nulls(table, column)),
        None if def.missing.is_none() => Some(MustBeEmpty { condition: "true".to_string(), ..nulls(table, column) }),
        None => None,
    }
}

/// The relation, or none with a notice if it is missing and may be.
fn found(
    session: &mut Session,
    ctx: &QueryContext,
    name: &ast::ObjectName,
    if_exists: bool,
) -> Result<Option<Relation>> {
    match resolve_relation(ctx, name) {
        Ok(Relation::System(_, name)) => Err(Error::new(
            SqlState::INSUFFICIENT_PRIVILEGE,
            format!("permission denied: \"{name}\" is a system catalog"),
        )),
        Ok(relation) => Ok(Some(relation)),
        Err(e) if if_exists && e.code() == SqlState::UNDEFINED_TABLE => {
            let text = format!("{}, skipping", e.message());
            session.notice(Notice::new(SqlState::new("00000"), text));
            Ok(None)
        }
        Err(e) => Err(e),
    }
}

pub(super) fn no_column(table: &TableDef, name: &str) -> Error {
    let text = format!("column \"{name}\" of relation \"{}\" does not exist", table.name);
    Error::new(SqlState::UNDEFINED_COLUMN, text)
}

/// What actions leave to be done.
struct Work<'a> {
    scans: &'a mut Vec<MustBeEmpty>,
    made: &'a mut NewSequences,
    /// Operations behind that which changes the table.
    more: &'a mut Vec<Op>,
    rewrite: &'a mut Rewrite,
}

/// One action on the definition.
fn apply(
    session: &mut Session,
    ctx: &Arc<QueryContext>,
    (old, table): (&TableDef, &mut TableDef),
    operation: &ast::AlterTableOperation,
    work: &mut Work<'_>,
) -> Result<()> {
    use datafusion::sql::sqlparser::ast::AlterTableOperation as Alter;
    match operation {
        Alter::AddColumn { if_not_exists, column_def, .. } => {
            add(session, ctx, table, column_def, *if_not_exists, work)
        }
        Alter::DropColumn { column_names, if_exists, drop_behavior, .. } => {
            let cascade = *drop_behavior == Some(ast::DropBehavior::Cascade);
            let mut drop = |name| drop_column(session, ctx, table, &fold(name), (*if_exists, cascade));
            column_names.iter().try_for_each(&mut drop)
        }
        Alter::AlterColumn { column_name, op } => alter_column(ctx, (old, table), &fold(column_name), op, work),
        Alter::AddConstraint { constraint, not_valid } => {
            let (name, expr, column) = check_constraint(constraint)?;
            if !*not_valid {
                return add_checked(ctx, table, name, &expr, column.as_deref(), work.scans);
            }
            require_level(ctx, CONSTRAINTS_LEVEL, "a CHECK that is NOT VALID")?;
            let name = add_check(ctx, table, name, &expr, column.as_deref())?;
            table.checks.iter_mut().filter(|check| check.name == name).for_each(|check| check.validated = false);
            Ok(())
        }
        Alter::RenameConstraint { old_name, new_name } => {
            constraints::rename(ctx, table, &fold(old_name), &fold(new_name))
        }
        Alter::ReplicaIdentity { identity } => ignored::check_replica_identity(table, identity),
        Alter::EnableTrigger { name } => ignored::check_trigger_name(table, name),
        Alter::DisableTrigger { name } => ignored::check_disabled_triggers(ctx, table, name),
        Alter::EnableRowLevelSecurity
        | Alter::DisableRowLevelSecurity
        | Alter::ForceRowLevelSecurity
        | Alter::NoForceRowLevelSecurity => {
            Err(Error::unsupported("ROW LEVEL SECURITY cannot be combined with other actions")
                .hint("Use a separate ALTER TABLE."))
        }
        other => Err(Error::unsupported(format!("ALTER TABLE … {other} is not supported"))),
    }
}

/// Adds a CHECK, and what would show that present rows break it.
fn add_checked(
    ctx: &Arc<QueryContext>,
    table: &mut TableDef,
    name: Option<String>,
    expr: &ast::Expr,
    column: Option<&str>,
    scans: &mut Vec<MustBeEmpty>,
) -> Result<()> {
    let name = add_check(ctx, table, name, expr, column)?;
    scans.push(build_violation_scan(table, &name, &expr.to_string()));
    Ok(())
}

fn build_violation_scan(table: &TableDef, check: &str, condition: &str) -> MustBeEmpty {
    let text = format!("check constraint \"{check}\" of relation \"{}\" is violated by some row", table.name);
    MustBeEmpty {
        condition: format!("NOT ({condition})"),
        before: false,
        error: Error::new(SqlState::CHECK_VIOLATION, text),
    }
}

fn nulls(table: &TableDef, column: &str) -> MustBeEmpty {
    let text = format!("column \"{column}\" of relation \"{}\" contains null values", table.name);
    MustBeEmpty {
        condition: format!("{} IS NULL", ident(column)),
        before: true,
        error: Error::new(SqlState::NOT_NULL_VIOLATION, text),
    }
}

fn add(
    session: &mut Session,
    ctx: &Arc<QueryContext>,
    table: &mut TableDef,
    column: &ast::ColumnDef,
    if_not_exists: bool,
    work: &mut Work<'_>,
) -> Result<()> {
    if if_not_exists && table.column(&fold(&column.name)).is_some() {
        let text = format!("column \"{}\" of relation \"{}\" already exists, skipping", fold(&column.name), table.name);
        session.notice(Notice::new(SqlState::DUPLICATE_COLUMN, text));
        return Ok(());
    }
    let (mut def, checks) = column_def(ctx, table, column, false, work.made)?;
    // Values that differ from row to row are written into each.
    let mut differs = def.identity.is_some() || def.generated.is_some();
    if let Some(text) = def.default.as_ref().filter(|_| !differs) {
        let expr = parser::parse_expr(text)?;
        differs = reference::only(text).is_some() || plan_expr(ctx, &expr, &DFSchema::empty())?.is_volatile();
        if !differs {
            def.missing = Some(one_value(&evaluate(ctx, &expr, &def.ty)?, &def.ty)?);
        }
    }
    work.rewrite.wanted |= differs;
    let computed = def.generated.is_some();
    let (name, empty_only) = (def.name.clone(), def.not_null && def.missing.is_none() && !differs);
    add_column(table, def)?;
    if computed {
        super::routines::qualify_generated(ctx, table)?;
        generated::check(ctx, table)?;
    }
    if empty_only {
        work.scans.push(MustBeEmpty { condition: "true".to_string(), ..nulls(table, &name) });
    }
    for (given, expr, column) in checks {
        add_checked(ctx, table, given, &expr, column.as_deref(), work.scans)?;
    }
    Ok(())
}

/// A value as an Arrow IPC stream of one row and one column.
fn one_value(value: &datafusion::scalar::ScalarValue, ty: &SqlType) -> Result<Vec<u8>> {
    let array = value.to_array().map_err(from_datafusion)?;
    let batch = RecordBatch::try_new(Arc::new(Schema::new(vec![ty.field("value", true)])), vec![array])?;
    let mut writer = StreamWriter::try_new(Vec::new(), &batch.schema())?;
    writer.write(&batch)?;
    Ok(writer.into_inner()?)
}

/// Takes a column out of the definition, and what rests on it.
///
/// # Errors
/// 42703, 42P16 for a column that decides where rows lie, 0A000 for the last one; 2BP01 without `cascade` if a generated
/// column is computed of it.
pub(crate) fn drop_column(
    session: &mut Session,
    ctx: &Arc<QueryContext>,
    table: &mut TableDef,
    name: &str,
    (if_exists, cascade): (bool, bool),
) -> Result<()> {
    let Some(column) = table.column(name) else {
        let e = no_column(table, name);
        if !if_exists {
            return Err(e);
        }
        session.notice(Notice::new(SqlState::new("00000"), format!("{}, skipping", e.message())));
        return Ok(());
    };
    let id = column.id;
    if in_layout(table, id) {
        let text = format!("cannot drop column \"{name}\" named in partition or cluster key");
        return Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, text));
    }
    let depending = generated::depending(table, name)?.into_iter().map(|c| c.name.clone()).collect::<Vec<_>>();
    drop_depending(session, ctx, table, (name, id), &depending, cascade)?;
    // An earlier action of the statement may have dropped some of the policies.
    let current = session.context()?;
    super::policies::release_column(session, &current, table, name, cascade)?;
    // As in PostgreSQL, the constraints on a column go with it.
    let schema = DFSchema::try_from(table.arrow_schema().as_ref().clone()).map_err(from_datafusion)?;
    let mut kept = Vec::with_capacity(table.checks.len());
    for check in std::mem::take(&mut table.checks) {
        let planned = plan_expr(ctx, &parser::parse_expr(&check.expr)?, &schema)?;
        if !planned.column_refs().iter().any(|c| c.name == name) {
            kept.push(check);
        }
    }
    table.checks = kept;
    table.columns.retain(|c| c.id != id);
    if table.columns.is_empty() {
        return Err(Error::unsupported("tables without columns are not supported"));
    }
    constraints::without_column(session, ctx, table, (id, name), cascade)
}

/// Drops generated columns that a column is computed into, with `cascade`; and refuses to drop a sequence that others use.
fn drop_depending(
    session: &mut Session,
    ctx: &Arc<QueryContext>,
    table: &mut TableDef,
    (name, id): (&str, ColumnId),
    depending: &[String],
    cascade: bool,
) -> Result<()> {
    let shown = |column: &str| format!("column {column} of table {}", quote_ident(&table.name));
    let owned = sequence::owned(ctx, table.id).filter(|s| s.owned_by.is_some_and(|o| o.column == id));
    let owned = owned.map(|s| s.id).collect::<Vec<_>>();
    let mut lines =
        depending.iter().map(|other| format!("{} depends on {}", shown(other), shown(name))).collect::<Vec<_>>();
    for (other, column, _) in sequence::defaults_of(ctx, &owned) {
        if (other.id, column.id) != (table.id, id) {
            lines.push(format!(
                "default value for column {} of table {} depends on {}",
                column.name,
                quote_ident(&other.name),
                shown(name)
            ));
        }
    }
    if lines.is_empty() {
        return Ok(());
    }
    if !cascade || lines.len() > depending.len() {
        let text = format!("cannot drop {} because other objects depend on it", shown(name));
        return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, text)
            .detail(lines.join("\n"))
            .hint("Use DROP ... CASCADE to drop the dependent objects too."));
    }
    let cascades = depending.iter().map(|other| format!("drop cascades to {}", shown(other))).collect::<Vec<_>>();
    session.notice(match cascades.as_slice() {
        [one] => Notice::new(SqlState::new("00000"), one.clone()),
        many => Notice::new(SqlState::new("00000"), format!("drop cascades to {} other objects", many.len()))
            .detail(many.join("\n")),
    });
    depending.iter().try_for_each(|other| drop_column(session, ctx, table, other, (false, true)))
}

/// True if the column decides where rows lie.
fn in_layout(table: &TableDef, id: ColumnId) -> bool {
    table.cluster_by.contains(&id) || partitions_by(table, id)
}

/// True if the column decides which part a row lies in.
pub(super) fn partitions_by(table: &TableDef, id: ColumnId) -> bool {
    let of = |e: &PartitionExpr| match e {
        PartitionExpr::Value(id)
        | PartitionExpr::Hour(id)
        | PartitionExpr::Day(id)
        | PartitionExpr::Month(id)
        | PartitionExpr::Year(id)
        | PartitionExpr::Hash(id, _) => *id,
    };
    table.partition_by.iter().any(|e| of(e) == id)
}

fn alter_column(
    ctx: &Arc<QueryContext>,
    (old, table): (&TableDef, &mut TableDef),
    name: &str,
    op: &ast::AlterColumnOperation,
    work: &mut Work<'_>,
) -> Result<()> {
    use datafusion::sql::sqlparser::ast::AlterColumnOperation as Alter;
    let Some(at) = table.columns.iter().position(|c| c.name == name) else { return Err(no_column(table, name)) };
    match op {
        Alter::SetNotNull => {
            table.columns[at].not_null = true;
            work.scans.push(nulls(table, name));
        }
        Alter::DropNotNull if table.columns[at].identity.is_some() => {
            let text = format!("column \"{name}\" of relation \"{}\" is an identity column", table.name);
            return Err(Error::new(SqlState::SYNTAX_ERROR, text));
        }
        Alter::DropNotNull => {
            if table.primary_key().is_some_and(|k| k.has_column(table.columns[at].id)) {
                let text = format!("column \"{name}\" is in a primary key");
                return Err(Error::new(SqlState::INVALID_TABLE_DEFINITION, text));
            }
            table.columns[at].not_null = false;
        }
        Alter::SetDefault { value } => {
            filling::refuse_default(table, at, false)?;
            table.columns[at].default = default_text(ctx, value, &table.columns[at].ty, name)?;
        }
        Alter::DropDefault => {
            filling::refuse_default(table, at, true)?;
            table.columns[at].default = None;
        }
        Alter::SetDataType { data_type, using, .. } => {
            retype::retype(ctx, (old, table), at, (data_type, using.as_ref()), work.rewrite, work.more)?;
        }
        Alter::AddGenerated { .. } => return Err(Error::unsupported("generated columns are not supported")),
    }
    Ok(())
}

/// The FROM item for all stored rows of a table that is being altered, whatever policies and masks bind the session.
///
/// # Errors
/// 3F000 if its schema is gone.
pub(crate) fn name_all_rows(ctx: &QueryContext, table: &TableDef) -> Result<String> {
    if is_protected(ctx, table) || table.kind.is_external() {
        return Ok(format!("{} AS {}", ident(&plain_name(table.id)), ident(&table.name)));
    }
    Ok(qualified_ident(&names::schema_by_id(ctx, table.schema)?.name, &table.name))
}

/// True if the table has a row that fulfils the condition.
///
/// # Errors
/// Those of planning and running it.
pub(crate) async fn any_row(ctx: &Arc<QueryContext>, table: &TableDef, condition: &str) -> Result<bool> {
    let text = format!("SELECT 1 FROM {} WHERE {condition} LIMIT 1", name_all_rows(ctx, table)?);
    let planned = plan_query(ctx, &parser::query(&text)?, &[])?;
    let mut rows = run_plan(ctx, planned, Vec::new()).await?;
    while let Some(batch) = rows.try_next().await? {
        if batch.num_rows() > 0 {
            return Ok(true);
        }
    }
    Ok(false)
}

/// What a definition is proposed with that was held against the rows of this snapshot: rows that came meanwhile make it
/// be worked out again.
pub(crate) fn no_new_rows(ctx: &QueryContext, table: TableId) -> Vec<Op> {
    let table = ctx.snapshot.catalog.find_root(table);
    let snapshot = ctx.snapshot.tables.get(&table);
    snapshot.map(|t| Op::NoNewRows { table, next_row: t.next_row() }).into_iter().collect()
}

/// RENAME TO, RENAME COLUMN, OWNER TO and SET SCHEMA of tables and views.
pub fn rename(session: &mut Session, rename: &Rename) -> Result<Answer> {
    let tag = if rename.kind == Kind::View { "ALTER VIEW" } else { "ALTER TABLE" };
    let ctx = session.context()?;
    match found(session, &ctx, &rename.name, rename.if_exists)? {
        None => {}
        Some(Relation::Table(table)) if rename.kind == Kind::Table => {
            let allowed = authorize(&ctx.identity, Action::ChangeTable(&table))?;
            partition::check_rename(&ctx, &table, &rename.to)?;
            rename_table(session, &ctx, &table, &rename.to)?;
            partition::follow_rename(session, &ctx, allowed, table.id, &rename.to)?;
        }
        Some(Relation::Table(table)) => {
            let text = format!("\"{}\" is not a view", table.name);
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text));
        }
        Some(Relation::View(view)) => crate::statement::view::rename(session, &ctx, &view, &rename.to)?,
        Some(Relation::Sequence(def)) if rename.kind == Kind::Table => {
            sequence::rename_to(session, &ctx, &def, &rename.to)?;
        }
        Some(Relation::Sequence(def)) => {
            let text = format!("\"{}\" is not a view", def.name);
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text));
        }
        Some(Relation::System(..)) => {}
    }
    Ok(done(tag))
}

pub(super) fn rename_table(
    session: &mut Session,
    ctx: &Arc<QueryContext>,
    old: &Arc<TableDef>,
    to: &RenameTo,
) -> Result<()> {
    let allowed = authorize(&ctx.identity, Action::ChangeTable(old))?;
    let mut table = (**old).clone();
    match to {
        RenameTo::Name(name) => {
            table.name = names::new_name(name)?;
            if exists(ctx, table.schema, &table.name) {
                let text = format!("relation \"{}\" already exists", table.name);
                return Err(Error::new(SqlState::DUPLICATE_TABLE, text));
            }
        }
        RenameTo::Owner(role) => {
            table.owner = names::new_owner(ctx, role, table.schema)?;
        }
        RenameTo::Schema(name) => table.schema = new_schema(ctx, old.schema, name, &table.name)?,
        RenameTo::Column(..) if matches!(old.kind, TableKind::Segment | TableKind::StaticSegment) => {
            return Err(unchangeable(old));
        }
        RenameTo::Column(from, to) => rename_column(&mut table, from, to)?,
    }
    let mut ops = sequence::follow(ctx, &table);
    let (mut oids, mut notice) = (vec![old.id.0], None);
    if let RenameTo::Column(from, to) = to {
        let to = names::new_name(to)?;
        // A static segment has no query that could preserve the name of its key, so that is renamed too.
        for segment in readers::find_static_segments(ctx, old.id, from)? {
            let mut renamed = TableDef::clone(&segment);
            rename_column(&mut renamed, from, &to)?;
            let rename = ColumnRename { relation: segment.id.0, old: from, new: &to };
            let followers = readers::follow_column(&*session.context()?, rename)?;
            session.apply(allowed, std::iter::once(Op::PutTable(renamed)).chain(followers).collect())?;
            let text = format!("the key column \"{from}\" of segment {} is also renamed", quote_ident(&segment.name));
            session.notice(Notice::new(SqlState::new("00000"), text));
            oids.push(segment.id.0);
        }
        let rename = ColumnRename { relation: old.id.0, old: from, new: &to };
        ops.extend(readers::follow_column(&*session.context()?, rename)?);
        notice = super::describe_rewritten(ctx, &ops, rename);
    }
    if matches!(to, RenameTo::Name(_) | RenameTo::Schema(_)) {
        ops.extend(super::followers(ctx, table.id.0, table.schema, &table.name)?);
        notice = super::describe_followers(ctx, table.id.0, table.schema, &table.name);
    }
    ops.insert(0, Op::PutTable(table));
    session.apply(allowed, ops)?;
    let changed = session.context()?;
    check_views(&changed, &oids, |view| {
        Error::unsupported(format!("cannot rename in table {} because view {} depends on it", old.name, view.name))
            .hint("Drop the view first, and create it again afterwards.")
    })?;
    notice.into_iter().for_each(|notice| session.notice(notice));
    Ok(())
}

/// The schema that a relation moves to.
///
/// # Errors
/// 3F000, 42P07, 42501.
pub(crate) fn new_schema(
    ctx: &QueryContext,
    old: sightline_types::ids::SchemaId,
    name: &str,
    relation: &str,
) -> Result<sightline_types::ids::SchemaId> {
    let schema = names::schema(ctx, name)?;
    authorize(&ctx.identity, Action::CreateIn(&schema))?;
    if schema.id != old && exists(ctx, schema.id, relation) {
        let text = format!("relation \"{relation}\" already exists in schema \"{name}\"");
        return Err(Error::new(SqlState::DUPLICATE_TABLE, text));
    }
    Ok(schema.id)
}

fn rename_column(table: &mut TableDef, from: &str, to: &str) -> Result<()> {
    let to = names::new_name(to)?;
    if table.column(&to).is_some() {
        let text = format!("column \"{to}\" of relation \"{}\" already exists", table.name);
        return Err(Error::new(SqlState::DUPLICATE_COLUMN, text));
    }
    let Some(column) = table.columns.iter_mut().find(|c| c.name == from) else {
        return Err(Error::new(SqlState::UNDEFINED_COLUMN, format!("column \"{from}\" does not exist")));
    };
    column.name = to.clone();
    table.version += 1;
    let checks = table.checks.iter_mut().map(|c| &mut c.expr);
    let generated = table.columns.iter_mut().filter_map(|c| c.generated.as_mut());
    for text in checks.chain(generated) {
        *text = constraints::renamed(text, from, &to)?;
    }
    constraints::rename_in_indexes(table, from, &to)
}
