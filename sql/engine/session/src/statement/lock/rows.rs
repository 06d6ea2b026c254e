//! Which rows a query locks: those of the tables of its FROM.

use sightline_context::masking::{list_masked, refuse_masked};
use sightline_context::protect::policy;
use std::sync::Arc;

use datafusion::logical_expr::LogicalPlan;
use datafusion::sql::sqlparser::ast::{
    self, GroupByExpr, Ident, JoinOperator, LockClause, NonBlock, SetExpr, TableAlias, TableFactor, TableWithJoins,
};
use sightline_context::authorize::{Action, authorize};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::{locked_name, resolve_relation};
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::JOIN_ALIAS;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ColumnId;

/// A table of FROM whose rows are locked, and how.
pub(super) struct Locked {
    pub(super) table: Arc<TableDef>,
    /// FOR SHARE.
    pub(super) shared: bool,
    pub(super) wait: Option<NonBlock>,
    /// What it goes by in the query.
    pub(super) name: Ident,
}

/// The query as one that locks nothing.
pub(crate) fn without_locks(query: &ast::Query) -> ast::Query {
    ast::Query { locks: Vec::new(), ..query.clone() }
}

/// Refuses what cannot be locked, also of a query that makes one row of several, or several of one.
///
/// # Errors
/// As for [`locked`].
pub(crate) fn check(ctx: &QueryContext, query: &ast::Query, plan: &LogicalPlan) -> Result<()> {
    locked(ctx, query)?;
    check_plan(query, plan)
}

fn check_plan(query: &ast::Query, plan: &LogicalPlan) -> Result<()> {
    let refused = |what| Err(refused(query, &format!("is not allowed with {what}")));
    match plan {
        LogicalPlan::Aggregate(_) => refused("aggregate functions"),
        LogicalPlan::Window(_) => refused("window functions"),
        LogicalPlan::Unnest(_) => refused("set-returning functions in the target list"),
        LogicalPlan::Projection(_) | LogicalPlan::Filter(_) | LogicalPlan::Sort(_) | LogicalPlan::Limit(_) => {
            plan.inputs().into_iter().try_for_each(|input| check_plan(query, input))
        }
        _ => Ok(()),
    }
}

fn refused(query: &ast::Query, why: &str) -> Error {
    Error::unsupported(format!("{} {why}", clause(query.locks.first())))
}

/// `FOR UPDATE`, or `FOR SHARE`.
fn clause(lock: Option<&LockClause>) -> String {
    format!("FOR {}", lock.map_or(ast::LockType::Update, |lock| lock.lock_type))
}

/// The tables whose rows a query locks.
///
/// # Errors
/// With PostgreSQL's texts, 0A000 for what cannot be locked, 42P01 and 42601 for names behind OF; 42501.
pub(super) fn locked(ctx: &QueryContext, query: &ast::Query) -> Result<Vec<Locked>> {
    let mut sources = Vec::new();
    for from in &plain_select(query)?.from {
        add_sources(ctx, query, from, false, &mut sources)?;
    }
    let mut all: Vec<Locked> = Vec::new();
    for lock in &query.locks {
        if lock.nonblock == Some(NonBlock::SkipLocked) && query.fetch.as_ref().is_some_and(|fetch| fetch.with_ties) {
            return Err(Error::new(
                SqlState::SYNTAX_ERROR,
                "SKIP LOCKED and WITH TIES options cannot be used together",
            ));
        }
        let named = named(lock)?;
        let is_meant = |source: &&Source| named.as_ref().is_none_or(|name| *name == fold(&source.name));
        let mut meant = sources.iter().filter(is_meant).peekable();
        if let Some(name) = named.as_ref().filter(|_| meant.peek().is_none()) {
            let text = format!("relation \"{name}\" in {} clause not found in FROM clause", clause(Some(lock)));
            return Err(Error::new(SqlState::UNDEFINED_TABLE, text));
        }
        for source in meant {
            let Some(table) = source.table(lock, named.is_some())? else { continue };
            let shared = lock.lock_type == ast::LockType::Share;
            if let Some(known) = all.iter_mut().find(|l| l.name == source.name) {
                known.shared &= shared;
                known.wait = known.wait.or(lock.nonblock);
                continue;
            }
            authorize(&ctx.identity, Action::UpdateColumns(table, &[]))?;
            // A role that sees the key masked could hold rows that it cannot name.
            let is_key = |id: &ColumnId| table.primary_key().is_some_and(|key| key.has_column(*id));
            if let Some(column) = list_masked(ctx, table, &ctx.identity).into_iter().find(is_key) {
                return Err(refuse_masked(table, column, "lock rows by"));
            }
            all.push(Locked { table: table.clone(), shared, wait: lock.nonblock, name: source.name.clone() });
        }
    }
    Ok(all)
}

/// The SELECT of a query that locks, if its rows are rows of tables.
fn plain_select(query: &ast::Query) -> Result<&ast::Select> {
    let refused = |what| Err(refused(query, what));
    let select = match query.body.as_ref() {
        SetExpr::Select(select) => select,
        SetExpr::SetOperation { .. } => return refused("is not allowed with UNION/INTERSECT/EXCEPT"),
        SetExpr::Values(_) => return refused("cannot be applied to VALUES"),
        _ => return refused("behind a query in brackets is not supported"),
    };
    let grouped = !matches!(&select.group_by, GroupByExpr::Expressions(groups, _) if groups.is_empty());
    match (select.distinct.is_some(), grouped, select.having.is_some()) {
        (true, ..) => refused("is not allowed with DISTINCT clause"),
        (_, true, _) => refused("is not allowed with GROUP BY clause"),
        (.., true) => refused("is not allowed with HAVING clause"),
        _ => Ok(select),
    }
}

/// The name behind OF.
fn named(lock: &LockClause) -> Result<Option<String>> {
    let Some(name) = &lock.of else { return Ok(None) };
    match name.0.as_slice() {
        [part] => Ok(part.as_ident().map(fold)),
        _ => {
            let text = format!("{} must specify unqualified relation names", clause(Some(lock)));
            Err(Error::new(SqlState::SYNTAX_ERROR, text))
        }
    }
}

/// A relation of FROM.
struct Source {
    name: Ident,
    kind: Kind,
    /// An outer join may have no row of it.
    nullable: bool,
}

enum Kind {
    Table(Arc<TableDef>),
    /// A relation of the system.
    System,
    With,
    Function,
    Subquery,
    /// A join with an alias, which hides its tables.
    Join,
    /// The alias of a USING.
    Using,
}

impl Source {
    /// The table to be locked; none for what has no rows that anybody changes.
    fn table(&self, lock: &LockClause, named: bool) -> Result<Option<&Arc<TableDef>>> {
        let refused = |why: &str| Err(Error::unsupported(format!("{} {why}", clause(Some(lock)))));
        match &self.kind {
            Kind::Table(_) if self.nullable => refused("cannot be applied to the nullable side of an outer join"),
            Kind::Table(table) => Ok(Some(table)),
            Kind::With if named => refused("cannot be applied to a WITH query"),
            Kind::Function if named => refused("cannot be applied to a function"),
            Kind::Join | Kind::Using if named => refused("cannot be applied to a join"),
            Kind::Join => refused("of a join with an alias is not supported"),
            Kind::System | Kind::With | Kind::Function | Kind::Using => Ok(None),
            Kind::Subquery => refused("of a view or a subquery is not supported"),
        }
    }
}

fn add_sources(
    ctx: &QueryContext,
    query: &ast::Query,
    from: &TableWithJoins,
    nullable: bool,
    sources: &mut Vec<Source>,
) -> Result<()> {
    let mut factors = vec![(&from.relation, nullable)];
    for join in &from.joins {
        let (left, right) = match join.join_operator {
            JoinOperator::Left(_) | JoinOperator::LeftOuter(_) => (false, true),
            JoinOperator::Right(_) | JoinOperator::RightOuter(_) => (true, false),
            JoinOperator::FullOuter(_) => (true, true),
            _ => (false, false),
        };
        factors.iter_mut().for_each(|(_, nullable)| *nullable |= left);
        factors.push((&join.relation, nullable || right));
        sources.extend(using_alias(&join.join_operator).map(|name| Source { name, kind: Kind::Using, nullable }));
    }
    for (factor, nullable) in factors {
        if let TableFactor::NestedJoin { table_with_joins, alias: None } = factor {
            add_sources(ctx, query, table_with_joins, nullable, sources)?;
            continue;
        }
        let (name, kind) = source(ctx, query, factor)?;
        sources.push(Source { name, kind, nullable });
    }
    Ok(())
}

fn using_alias(join: &JoinOperator) -> Option<Ident> {
    use datafusion::sql::sqlparser::ast::JoinOperator as J;
    let (J::Join(on)
    | J::Inner(on)
    | J::Left(on)
    | J::LeftOuter(on)
    | J::Right(on)
    | J::RightOuter(on)
    | J::FullOuter(on)) = join
    else {
        return None;
    };
    let ast::JoinConstraint::Using(names) = on else { return None };
    Some(Ident::with_quote('"', names.last()?.0.last()?.as_ident()?.value.strip_prefix(JOIN_ALIAS)?))
}

/// What a relation goes by, and what it is.
fn source(ctx: &QueryContext, query: &ast::Query, factor: &TableFactor) -> Result<(Ident, Kind)> {
    let unnamed = || Ident::new("");
    match factor {
        TableFactor::Table { name, alias, args: None, .. } => {
            let last = name.0.last().and_then(|part| part.as_ident()).cloned();
            let shown = alias.as_ref().map(|a| a.name.clone()).or_else(|| last.clone()).unwrap_or_else(unnamed);
            let with = query.with.iter().flat_map(|with| &with.cte_tables);
            let is_with =
                name.0.len() == 1 && with.map(|cte| fold(&cte.alias.name)).any(|n| last.as_ref().map(fold) == Some(n));
            if is_with {
                return Ok((shown, Kind::With));
            }
            let renames = alias.as_ref().is_some_and(|a| !a.columns.is_empty());
            Ok((
                shown,
                match resolve_relation(ctx, name)? {
                    Relation::Table(table) if !renames => Kind::Table(table),
                    Relation::Table(_) | Relation::View(_) => Kind::Subquery,
                    Relation::Sequence(_) | Relation::System(..) => Kind::System,
                },
            ))
        }
        TableFactor::Table { alias, .. }
        | TableFactor::Function { alias, .. }
        | TableFactor::TableFunction { alias, .. }
        | TableFactor::UNNEST { alias, .. } => {
            Ok((alias.as_ref().map_or_else(unnamed, |a| a.name.clone()), Kind::Function))
        }
        TableFactor::Derived { alias, .. } => {
            Ok((alias.as_ref().map_or_else(unnamed, |a| a.name.clone()), Kind::Subquery))
        }
        TableFactor::NestedJoin { alias: Some(alias), .. } => Ok((alias.name.clone(), Kind::Join)),
        _ => Ok((unnamed(), Kind::Subquery)),
    }
}

/// The query without its locking clauses, and with the row policies of UPDATE on the locked tables.
pub(super) fn with_policies(ctx: &QueryContext, query: &ast::Query, locked: &[Locked]) -> ast::Query {
    let mut query = without_locks(query);
    if let SetExpr::Select(select) = query.body.as_mut() {
        for bound in locked.iter().filter(|l| policy::is_active(ctx, &l.table, &ctx.identity)) {
            select.from.iter_mut().for_each(|from| add_update_policies(from, bound));
        }
    }
    query
}

/// Renames a locked table, so that only rows which the role may update are found.
fn add_update_policies(from: &mut TableWithJoins, locked: &Locked) {
    for factor in std::iter::once(&mut from.relation).chain(from.joins.iter_mut().map(|join| &mut join.relation)) {
        match factor {
            TableFactor::NestedJoin { table_with_joins, alias: None } => add_update_policies(table_with_joins, locked),
            TableFactor::Table { name, alias, args: None, .. } => {
                let exposed = alias.as_ref().map(|alias| &alias.name).or_else(|| name.0.last()?.as_ident());
                // Identifiers compare equal wherever they stand, and two schemas may have tables of one name.
                if exposed.is_some_and(|exposed| *exposed == locked.name && exposed.span == locked.name.span) {
                    *name = vec![Ident::with_quote('"', locked_name(locked.table.id))].into();
                    *alias =
                        Some(TableAlias { explicit: true, name: locked.name.clone(), columns: Vec::new(), at: None });
                }
            }
            _ => {}
        }
    }
}

/// How many rows of these tables others have locked, at most.
pub(super) fn count_locked(ctx: &QueryContext, locked: &[Locked]) -> usize {
    let roots = locked.iter().map(|l| ctx.snapshot.catalog.find_root(l.table.id));
    let rows = roots.map(|root| ctx.database.advisory.count_locked_rows(ctx.identity.tenant, root, ctx.pid));
    usize::try_from(rows.sum::<u64>()).unwrap_or(usize::MAX)
}
