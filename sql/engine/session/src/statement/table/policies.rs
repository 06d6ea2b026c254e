//! Row policies follow the relations, columns and roles that they name, or refuse changes that would alter their meaning.

use std::ops::ControlFlow;
use std::sync::Arc;

use sightline_analysis::ColumnRename;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::relation_shown;
use sightline_context::protect::policy::{Policy, Predicate, TablePolicy, is_owner};
use sightline_context::protect::privacy::TablePrivacy;
use sightline_context::query::QueryContext;
use sightline_context::stored::Stored;
use sightline_plan::plan_query;
use sightline_storage::catalog::{TableDef, TenantCatalog};
use sightline_storage::command::Op;
use sightline_syntax::words::fold;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{RoleId, TableId};
use sightline_types::keywords::quote_ident;
use sqlparser::ast::{Expr, Ident, TableFactor, Visitor};

use super::constraints::{still_needed, tell};
use super::readers::Reader;
use super::renamed::renamed;
use crate::session::Session;

fn describe(ctx: &QueryContext, found: &TablePolicy<'_>) -> String {
    format!("policy {} on table {}", found.name, relation_shown(ctx, found.table.id.0))
}

/// The policies of these relations, and those whose subqueries read one of them.
fn list_readers<'a>(catalog: &'a TenantCatalog, oids: &[u32]) -> Result<Vec<TablePolicy<'a>>> {
    let mut all = Policy::list(catalog, None)?;
    all.retain(|found| oids.contains(&found.table.id.0) || find_read(&found.policy, oids).is_some());
    Ok(all)
}

fn find_read(policy: &Policy, oids: &[u32]) -> Option<u32> {
    policy.list_predicates().flat_map(|predicate| &predicate.reads).copied().find(|oid| oids.contains(oid))
}

/// Applies `rewrite` to the predicates that read a relation. It returns none if a predicate cannot be rewritten.
fn rewrite_readers(
    ctx: &QueryContext,
    oid: u32,
    rewrite: impl Fn(&TableDef, &Predicate) -> Result<Option<String>>,
) -> Result<Vec<Op>> {
    let (catalog, mut ops) = (&ctx.snapshot.catalog, Vec::new());
    for found in list_readers(catalog, &[oid])? {
        let mut policy = found.policy.clone();
        for predicate in policy.using.iter_mut().chain(&mut policy.check) {
            predicate.sql = rewrite(found.table, predicate)?.ok_or_else(|| refuse_change(ctx, &found))?;
        }
        if policy != found.policy {
            ops.push(policy.put(&catalog.definitions, found.table.id.0, found.name));
        }
    }
    Ok(ops)
}

fn refuse_change(ctx: &QueryContext, found: &TablePolicy<'_>) -> Error {
    Error::unsupported(format!("cannot make this change because {} depends on it", describe(ctx, found)))
        .hint("Drop the policy first, and create it again in the same transaction.")
}

/// The changes of the policies that name a relation which is about to be called so.
pub(super) fn follow_relation(ctx: &QueryContext, oid: u32, schema: &str, name: &str) -> Result<Vec<Op>> {
    const HEAD: &str = "SELECT ";
    let catalog = &ctx.snapshot.catalog;
    rewrite_readers(ctx, oid, |table, predicate| {
        let sql = match table.id.0 == oid {
            true => requalify(&predicate.sql, &table.name, name)?,
            false => Some(predicate.sql.clone()),
        };
        let Some(sql) = sql else { return Ok(None) };
        let query =
            renamed(&ctx.of_view(&predicate.to_view(catalog, table))?, &format!("{HEAD}{sql}"), oid, schema, name)?;
        Ok(query.strip_prefix(HEAD).map(str::to_owned))
    })
}

/// A predicate whose columns are qualified by the new name of its table. None if a relation in a subquery has either name.
fn requalify(sql: &str, old: &str, new: &str) -> Result<Option<String>> {
    struct Namesakes<'a>([&'a str; 2]);
    impl Visitor for Namesakes<'_> {
        type Break = ();

        fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<()> {
            let exposed = match factor {
                TableFactor::Table { name, alias: None, .. } => name.0.last().and_then(|part| part.as_ident()),
                TableFactor::Table { alias, .. }
                | TableFactor::Derived { alias, .. }
                | TableFactor::Function { alias, .. }
                | TableFactor::UNNEST { alias, .. }
                | TableFactor::NestedJoin { alias, .. } => alias.as_ref().map(|alias| &alias.name),
                _ => None,
            };
            match exposed.is_some_and(|name| self.0.contains(&fold(name).as_str())) {
                true => ControlFlow::Break(()),
                false => ControlFlow::Continue(()),
            }
        }
    }
    let (mut expr, mut is_changed) = (parser::parse_expr(sql)?, false);
    let _: ControlFlow<()> = walk::expressions_mut(&mut expr, |part| {
        if let Expr::CompoundIdentifier(parts) = part
            && let [.., qualifier, column] = parts.as_slice()
            && fold(qualifier) == old
        {
            *parts = vec![Ident::with_quote('"', new), column.clone()];
            is_changed = true;
        }
        ControlFlow::Continue(())
    });
    if !is_changed {
        return Ok(Some(sql.to_owned()));
    }
    Ok(walk::tree(&expr, &mut Namesakes([old, new])).is_continue().then(|| expr.to_string()))
}

/// The changes of the policies that read a column which is about to be renamed.
pub(super) fn follow_column(ctx: &QueryContext, rename: ColumnRename<'_>) -> Result<Vec<Op>> {
    let catalog = &ctx.snapshot.catalog;
    rewrite_readers(ctx, rename.relation, |table, predicate| {
        let view = predicate.to_view(catalog, table);
        let query = Reader::of_view(ctx, &view)?.rewrite(&view.query, rename)?;
        Ok(query.strip_prefix(&Predicate::write_query_head(catalog, table)).map(str::to_owned))
    })
}

/// The policies that name a column of a table.
fn list_column_readers<'a>(ctx: &'a QueryContext, table: TableId, column: &str) -> Result<Vec<TablePolicy<'a>>> {
    let (catalog, mut readers) = (&ctx.snapshot.catalog, Vec::new());
    for found in list_readers(catalog, &[table.0])? {
        let mut reads = false;
        for predicate in found.policy.list_predicates() {
            let (view, unchanged) =
                (predicate.to_view(catalog, found.table), ColumnRename { relation: table.0, old: column, new: column });
            reads |= Reader::of_view(ctx, &view)?.find_uses(&view.query, unchanged)?.is_named();
        }
        readers.extend(reads.then_some(found));
    }
    Ok(readers)
}

/// With `cascade`, drops the policies that name a column which is about to be dropped.
///
/// # Errors
/// 2BP01 without it.
pub(super) fn release_column(
    session: &mut Session,
    ctx: &QueryContext,
    table: &TableDef,
    column: &str,
    cascade: bool,
) -> Result<()> {
    let readers = list_column_readers(ctx, table.id, column)?;
    if readers.is_empty() {
        return Ok(());
    }
    let column = format!("column {} of table {}", quote_ident(column), relation_shown(ctx, table.id.0));
    let ops = drop_dependents(session, ctx, readers.iter().map(|found| (found, column.clone())).collect(), cascade)?;
    // The statement has checked the right to alter the table, which is enough to drop what depends on it.
    session.apply(authorize(&ctx.identity, Action::OwnSession)?, ops)
}

/// With `cascade`, the drops of the policies on other tables that read one of these relations.
///
/// # Errors
/// 2BP01 without it.
pub(super) fn release_relations(
    session: &mut Session,
    ctx: &QueryContext,
    oids: &[u32],
    cascade: bool,
) -> Result<Vec<Op>> {
    let readers = list_readers(&ctx.snapshot.catalog, oids)?;
    let staying = readers.iter().filter(|found| !oids.contains(&found.table.id.0));
    let name = |oid| match ctx.snapshot.catalog.table(TableId(oid)) {
        Some(table) => format!("{} {}", table.kind.noun(), relation_shown(ctx, oid)),
        None => super::dependents::shown(ctx, oid),
    };
    let needs = staying.filter_map(|found| Some((found, name(find_read(&found.policy, oids)?))));
    drop_dependents(session, ctx, needs.collect(), cascade)
}

fn drop_dependents(
    session: &mut Session,
    ctx: &QueryContext,
    needs: Vec<(&TablePolicy<'_>, String)>,
    cascade: bool,
) -> Result<Vec<Op>> {
    let Some((_, first)) = needs.first() else { return Ok(Vec::new()) };
    if !cascade {
        let lines = needs.iter().map(|(found, on)| format!("{} depends on {on}", describe(ctx, found)));
        return Err(still_needed(first, &lines.collect::<Vec<_>>()));
    }
    tell(session, &needs.iter().map(|(found, _)| describe(ctx, found)).collect::<Vec<_>>());
    Ok(needs.iter().map(|(found, _)| Op::DropDefinition(found.id)).collect())
}

/// Refuses a new type for a column that a policy names, unless `may_retype`, and a new column that would take over a name in a policy.
///
/// # Errors
/// 0A000.
pub(super) fn check_columns(after: &QueryContext, old: &TableDef, new: &TableDef, may_retype: bool) -> Result<()> {
    for column in &new.columns {
        let was = old.column_by_id(column.id);
        if was.is_some_and(|was| may_retype || was.ty == column.ty) {
            continue;
        }
        let readers = list_column_readers(after, new.id, &column.name)?;
        let Some(found) = readers.first() else { continue };
        return Err(match was {
            Some(_) => Error::unsupported("cannot alter type of a column used in a policy definition").detail(format!(
                "{} depends on column \"{}\"",
                describe(after, found),
                column.name
            )),
            None => {
                refuse_change(after, found).detail(format!("Its name \"{}\" would mean the new column.", column.name))
            }
        });
    }
    Ok(())
}

/// Checks that the policies which read these relations still plan.
///
/// # Errors
/// 0A000.
pub(super) fn check_readers(ctx: &QueryContext, oids: &[u32]) -> Result<()> {
    let catalog = &ctx.snapshot.catalog;
    for found in list_readers(catalog, oids)? {
        for predicate in found.policy.list_predicates() {
            let view = predicate.to_view(catalog, found.table);
            let planned = plan_query(&Arc::new(ctx.of_view(&view)?), &parser::query(&view.query)?, &[]);
            planned.map_err(|e| {
                if e.code() == SqlState::QUERY_CANCELED { e } else { refuse_change(ctx, &found).source(e) }
            })?;
        }
    }
    Ok(())
}

/// A line for each policy that names a role, by the policy's OID.
pub(crate) fn list_targets(ctx: &QueryContext, role: RoleId) -> Result<Vec<(u32, String)>> {
    let all = Policy::list(&ctx.snapshot.catalog, None)?;
    let naming = all.iter().filter(|found| found.policy.roles.contains(&role.0));
    let mut lines = Vec::from_iter(naming.map(|found| (found.id, format!("target of {}", describe(ctx, found)))));
    for TablePrivacy { id, name, table, .. } in TablePrivacy::list_naming(&ctx.snapshot.catalog, role)? {
        lines.push((id, format!("target of privacy policy {name} on table {}", relation_shown(ctx, table.id.0))));
    }
    Ok(lines)
}

/// Removes a role from policies, and drops those that name no other. Any role may run DROP OWNED for itself, so only the owner of a
/// table lifts its restrictions.
pub(crate) fn remove_role(ctx: &QueryContext, role: RoleId) -> Result<Vec<Op>> {
    let catalog = &ctx.snapshot.catalog;
    let naming = Policy::list(catalog, None)?.into_iter().filter(|found| found.policy.roles.contains(&role.0));
    let naming = naming.filter(|found| found.policy.permissive || is_owner(&ctx.identity, found.table.owner));
    let remove = |mut found: TablePolicy<'_>| {
        found.policy.roles.retain(|named| *named != role.0);
        match found.policy.roles.is_empty() {
            true => Op::DropDefinition(found.id),
            false => found.policy.put(&catalog.definitions, found.table.id.0, found.name),
        }
    };
    let mut ops = Vec::from_iter(naming.map(remove));
    for TablePrivacy { id, name, table, mut policy } in TablePrivacy::list_naming(catalog, role)? {
        if is_owner(&ctx.identity, table.owner) {
            policy.roles.retain(|named| *named != role.0);
            ops.push(match policy.roles.is_empty() {
                true => Op::DropDefinition(id),
                false => policy.put(&catalog.definitions, table.id.0, &name),
            });
        }
    }
    Ok(ops)
}
