//! What an UPDATE or DELETE changes, and the query that finds it.

use sightline_context::masking::{plan_masks, refuse_masked};
use sightline_context::protect::may_protect;
use sightline_context::protect::policy::Command;
use sightline_context::protect::privacy::check_unbound;
use sightline_integrity::changes::KeyTracker;
use std::sync::Arc;

use datafusion::sql::sqlparser::ast::{
    self, AssignmentTarget, Expr, Ident, ObjectName, ObjectNamePart, SelectItem, SelectItemQualifiedWildcardKind,
    SetExpr, TableAlias, TableFactor, TableWithJoins, WildcardAdditionalOptions,
};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::{policy_name, resolve_relation, stored_column_name, target_name};
use sightline_context::subscript_target::Part;
use sightline_context::user_types::cast_to;
use sightline_plan::column_default;
use sightline_scan::{Place, Places};
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_storage::command::Op;
use sightline_syntax::inspect::{is_default, is_row, placeholder};
use sightline_syntax::parser;
use sightline_syntax::parser::change::Change;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ColumnId;
use sightline_types::sql_type::SqlType;

use super::row_subquery::{may_act, split_subquery};
use crate::statement::insert::{is_null, is_text_literal};
use crate::statement::reads::Reads;

/// The table that a statement changes.
pub(crate) struct Target<'a> {
    pub(crate) table: Arc<TableDef>,
    pub(crate) change: &'a Change,
    /// Whose row policies apply. With none, all rows are read as they are stored.
    pub(crate) commands: Vec<Command>,
}

impl<'a> Target<'a> {
    /// # Errors
    /// 42P01; 42809 or 42501 for what is no table.
    pub(crate) fn find(ctx: &QueryContext, change: &'a Change) -> Result<Target<'a>> {
        let verb = if change.assignments.is_some() { "update" } else { "delete from" };
        let table = match resolve_relation(ctx, &change.target)? {
            Relation::Table(table) => table,
            Relation::View(view) => {
                let text = format!("cannot {verb} view \"{}\"", view.name);
                return Err(Error::unsupported(text).hint("Change the table that it reads."));
            }
            Relation::Sequence(sequence) => {
                let text = format!("cannot change sequence \"{}\"", sequence.name);
                return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text));
            }
            Relation::System(_, name) => {
                let text = format!("permission denied for table {name}");
                return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, text));
            }
        };
        let mut target = Target { table, change, commands: Vec::new() };
        if may_protect(ctx) {
            check_unbound(ctx, target.table.id)?;
            let command = if change.assignments.is_some() { Command::Update } else { Command::Delete };
            target.commands = Reads::of_change(&target.table, fold(&target.ident()), change).list_commands(command);
        }
        Ok(target)
    }

    /// What the table goes by in the statement.
    pub(crate) fn name(&self) -> &str {
        match &self.change.alias {
            Some(alias) => &alias.name.value,
            None => &self.table.name,
        }
    }

    /// Where the rows found will be gathered.
    pub(crate) fn places(&self, ctx: &QueryContext) -> Result<Places> {
        let root = ctx.snapshot.catalog.find_root(self.table.id);
        let snapshot = ctx.snapshot.tables.get(&root);
        let snapshot = snapshot.ok_or_else(|| Error::internal("a table without a snapshot"))?;
        let done = ctx.done.iter().flat_map(|done| &done.0);
        let earlier = done.filter_map(|op| match op {
            Op::Delete { table, rows } if *table == root => Some(rows),
            _ => None,
        });
        Ok(Places::new(snapshot.clone(), earlier))
    }

    /// The query: places first, then for UPDATE all columns of the new rows and, if RETURNING may want them, those of the
    /// other relations; for DELETE what it returns.
    ///
    /// # Errors
    /// 42703, 42601, 42804.
    pub(crate) fn query(&self, ctx: &QueryContext) -> Result<ast::Query> {
        let mut items = vec![item(self.column(Place::PART)), item(self.column(Place::POSITION))];
        match &self.change.assignments {
            Some(assignments) => {
                items.extend(self.new_values(ctx, assignments)?.into_iter().map(item));
                if self.change.returning.is_some() {
                    items.extend(self.others().into_iter().map(all_of));
                }
            }
            None => items.extend(self.returned()),
        }
        self.query_of(items)
    }

    /// Appends to a query's columns the stored values that the tracker needs.
    pub(crate) fn add_old_keys(
        &self,
        ctx: &QueryContext,
        mut query: ast::Query,
        keys: &KeyTracker,
    ) -> Result<ast::Query> {
        if let (SetExpr::Select(select), 1..) = (query.body.as_mut(), keys.width()) {
            let name =
                |(n, expr)| SelectItem::ExprWithAlias { expr, alias: Ident::with_quote('"', format!("\u{2}old {n}")) };
            select.projection.extend(keys.pick(&self.list_stored(ctx)?.0).into_iter().enumerate().map(name));
        }
        Ok(query)
    }

    /// These items for each row to be changed.
    ///
    /// # Errors
    /// None that a user could cause.
    pub(crate) fn query_of(&self, items: Vec<SelectItem>) -> Result<ast::Query> {
        let mut query = parser::query("SELECT 1 FROM x AS y")?;
        let SetExpr::Select(select) = query.body.as_mut() else { return Err(Error::internal("no SELECT")) };
        select.projection = items;
        if let Some(TableFactor::Table { name, alias, with_hints, .. }) =
            select.from.first_mut().map(|f| &mut f.relation)
        {
            *name = self.hidden_name();
            with_hints.extend(self.change.only.then(parser::clause::inherited::build_hint));
            *alias = Some(TableAlias { explicit: true, name: self.ident(), columns: Vec::new(), at: None });
        }
        select.from.extend(self.change.from.iter().cloned());
        // The row of a cursor is known only once the statement runs: see `at`.
        select.selection = if self.change.cursor().is_some() { Some(never()) } else { self.change.selection.clone() };
        query.with.clone_from(&self.change.with);
        Ok(query)
    }

    /// The statement for the row with this part and position alone.
    pub(crate) fn at(&self, place: Option<(i64, i64)>) -> Change {
        let both = |left, op, right| Expr::BinaryOp { left: Box::new(left), op, right: Box::new(right) };
        let is = |name, n: i64| {
            both(self.column(name), ast::BinaryOperator::Eq, Expr::value(ast::Value::Number(n.to_string(), false)))
        };
        let there =
            |(part, position)| both(is(Place::PART, part), ast::BinaryOperator::And, is(Place::POSITION, position));
        Change { selection: Some(place.map_or_else(never, there)), ..self.change.clone() }
    }

    /// The name under which the planner finds the table with the places of its rows.
    pub(crate) fn hidden_name(&self) -> ObjectName {
        let span = self.change.target.0.last().and_then(|p| p.as_ident()).map(|i| i.span);
        let id = self.table.id;
        let name = if self.commands.is_empty() { target_name(id) } else { policy_name(id, &self.commands) };
        let mut ident = Ident::with_quote('"', name);
        if let Some(span) = span {
            ident.span = span;
        }
        ObjectName(vec![ObjectNamePart::Identifier(ident)])
    }

    pub(crate) fn ident(&self) -> Ident {
        match &self.change.alias {
            Some(alias) => alias.name.clone(),
            None => Ident::with_quote('"', self.table.name.clone()),
        }
    }

    pub(crate) fn column(&self, name: &str) -> Expr {
        Expr::CompoundIdentifier(vec![self.ident(), Ident::with_quote('"', name)])
    }

    /// The stored value of each column, and the columns that the statement's own expressions see masked.
    pub(crate) fn list_stored(&self, ctx: &QueryContext) -> Result<(Vec<Expr>, Vec<ColumnId>)> {
        let masks = if self.commands.is_empty() { Vec::new() } else { plan_masks(ctx, &self.table, &[&ctx.identity])? };
        let masked = Vec::from_iter(masks.iter().map(|mask| mask.column));
        let read = |column: &ColumnDef| match masked.contains(&column.id) {
            true => self.column(&stored_column_name(self.table.id, column.id)),
            false => self.column(&column.name),
        };
        Ok((self.table.columns.iter().map(read).collect(), masked))
    }

    /// The columns that UPDATE sets.
    pub(super) fn assigned(&self) -> Result<Vec<ColumnId>> {
        let mut assigned = Vec::new();
        for assignment in self.change.assignments.iter().flatten() {
            for (name, _) in pairs(assignment, &|_| false)? {
                assigned.push(self.table.columns[self.position(&name)?].id);
            }
        }
        Ok(assigned)
    }

    /// For each column its value in the new row.
    pub(crate) fn new_values(&self, ctx: &QueryContext, assignments: &[ast::Assignment]) -> Result<Vec<Expr>> {
        let mut values: Vec<Option<Expr>> = vec![None; self.table.columns.len()];
        let mut whole = vec![false; values.len()];
        let (stored, masked) = self.list_stored(ctx)?;
        for assignment in assignments {
            for (name, value) in pairs(assignment, &|value| may_act(ctx, value))? {
                let position = self.position(&name)?;
                let column = &self.table.columns[position];
                // `SET phone = phone` would store the mask.
                if masked.contains(&column.id) {
                    return Err(refuse_masked(&self.table, column.id, "update"));
                }
                whole[position] |= name.0.len() == 1;
                if whole[position] && values[position].is_some() {
                    let text = format!("multiple assignments to same column \"{}\"", column.name);
                    return Err(Error::new(SqlState::SYNTAX_ERROR, text));
                }
                values[position] = Some(if whole[position] {
                    assigned(ctx, value, column)?
                } else {
                    fills_itself(column)?;
                    let old = values[position].take().unwrap_or_else(|| self.column(&column.name));
                    Part::of(column, &name)?.assigned(old, value)?
                });
            }
        }
        Ok(values.into_iter().zip(stored).map(|(value, stored)| value.unwrap_or(stored)).collect())
    }

    fn position(&self, name: &ObjectName) -> Result<usize> {
        let wanted = name.0.first().and_then(|p| p.as_ident()).map(fold).unwrap_or_default();
        let found = self.table.columns.iter().position(|c| c.name == wanted);
        found.ok_or_else(|| self.no_column(&wanted))
    }

    fn no_column(&self, name: &str) -> Error {
        let text = format!("column \"{name}\" of relation \"{}\" does not exist", self.table.name);
        Error::new(SqlState::UNDEFINED_COLUMN, text)
    }

    /// The relations of FROM or USING, by the names they go by.
    pub(crate) fn others(&self) -> Vec<Ident> {
        let mut names = Vec::new();
        for table in &self.change.from {
            names.extend(known_as(&table.relation));
            names.extend(table.joins.iter().flat_map(|join| known_as(&join.relation)));
        }
        names
    }

    /// RETURNING of a DELETE, `*` written out: the places are not part of it.
    fn returned(&self) -> Vec<SelectItem> {
        let own = || self.table.columns.iter().map(|c| item(self.column(&c.name)));
        let mut items = Vec::new();
        for returned in self.change.returning.iter().flatten() {
            match returned {
                SelectItem::Wildcard(_) => {
                    items.extend(own());
                    items.extend(self.others().into_iter().map(all_of));
                }
                SelectItem::QualifiedWildcard(SelectItemQualifiedWildcardKind::ObjectName(name), _)
                    if name.0.last().and_then(|p| p.as_ident()).map(fold) == Some(fold(&self.ident())) =>
                {
                    items.extend(own());
                }
                other => items.push(other.clone()),
            }
        }
        items
    }
}

fn never() -> Expr {
    Expr::value(ast::Value::Boolean(false))
}

fn item(expr: Expr) -> SelectItem {
    SelectItem::UnnamedExpr(expr)
}

/// All columns of a relation, as an item of a list.
pub(crate) fn all_of(relation: Ident) -> SelectItem {
    let name = ObjectName(vec![ObjectNamePart::Identifier(relation)]);
    SelectItem::QualifiedWildcard(
        SelectItemQualifiedWildcardKind::ObjectName(name),
        WildcardAdditionalOptions::default(),
    )
}

/// What a relation of FROM goes by.
fn known_as(factor: &TableFactor) -> Vec<Ident> {
    match factor {
        TableFactor::Table { alias: Some(alias), .. }
        | TableFactor::Derived { alias: Some(alias), .. }
        | TableFactor::Function { alias: Some(alias), .. }
        | TableFactor::UNNEST { alias: Some(alias), .. }
        | TableFactor::TableFunction { alias: Some(alias), .. } => vec![alias.name.clone()],
        TableFactor::Table { name, .. } | TableFactor::Function { name, .. } => {
            name.0.last().and_then(|p| p.as_ident()).cloned().into_iter().collect()
        }
        TableFactor::NestedJoin { table_with_joins, alias: None } => {
            let TableWithJoins { relation, joins } = table_with_joins.as_ref();
            let joined = joins.iter().flat_map(|j| known_as(&j.relation));
            known_as(relation).into_iter().chain(joined).collect()
        }
        _ => Vec::new(),
    }
}

/// The columns of an assignment with their values.
fn pairs(assignment: &ast::Assignment, may_act: &dyn Fn(&Expr) -> bool) -> Result<Vec<(ObjectName, Expr)>> {
    let names = match &assignment.target {
        AssignmentTarget::ColumnName(name) => return Ok(vec![(name.clone(), assignment.value.clone())]),
        AssignmentTarget::Tuple(names) => names,
    };
    let values = match &assignment.value {
        Expr::Tuple(values) => values.clone(),
        Expr::Nested(value) => vec![value.as_ref().clone()],
        Expr::Function(function) if is_row(&assignment.value) => row_items(function),
        Expr::Subquery(query) => split_subquery(query, names.len(), may_act)?,
        value if names.len() == 1 && !is_row(value) => vec![value.clone()],
        _ => {
            let text = "source for a multiple-column UPDATE item must be a sub-SELECT or ROW() expression";
            return Err(Error::unsupported(text));
        }
    };
    if values.len() != names.len() {
        let text = "number of columns does not match number of values";
        return Err(Error::new(SqlState::SYNTAX_ERROR, text));
    }
    Ok(names.iter().cloned().zip(values).collect())
}

fn row_items(function: &ast::Function) -> Vec<Expr> {
    let ast::FunctionArguments::List(list) = &function.args else { return Vec::new() };
    let value = |arg: &ast::FunctionArg| match arg {
        ast::FunctionArg::Unnamed(ast::FunctionArgExpr::Expr(value)) => Some(value.clone()),
        _ => None,
    };
    list.args.iter().filter_map(value).collect()
}

/// Refuses another value than DEFAULT for a column that takes none.
fn fills_itself(column: &ColumnDef) -> Result<()> {
    let detail = match (&column.identity, &column.generated) {
        (Some(identity), _) if identity.always => {
            format!("Column \"{}\" is an identity column defined as GENERATED ALWAYS.", column.name)
        }
        (_, Some(_)) => format!("Column \"{}\" is a generated column.", column.name),
        _ => return Ok(()),
    };
    let text = format!("column \"{}\" can only be updated to DEFAULT", column.name);
    Err(Error::new(SqlState::GENERATED_ALWAYS, text).detail(detail))
}

/// The value of a column as the query says it.
fn assigned(ctx: &QueryContext, value: Expr, column: &ColumnDef) -> Result<Expr> {
    if is_default(&value) {
        return match column_default(ctx, column) {
            Some(text) => parser::parse_expr(&text),
            None => Ok(Expr::value(ast::Value::Null)),
        };
    }
    fills_itself(column)?;
    Ok(valued(value, column))
}

/// A value as a query says it whose result goes to a column.
pub(crate) fn valued(value: Expr, column: &ColumnDef) -> Expr {
    let timed = matches!(column.ty.plain(), SqlType::Date | SqlType::Time | SqlType::Timestamp | SqlType::TimestampTz);
    let users = !column.ty.users().is_empty();
    if (timed && is_text_literal(&value)) || (users && (is_row(&value) || is_null(&value))) {
        return cast_to(value, &column.ty);
    }
    // A parameter that stands alone is of its column's type, without a length that would cut it.
    if placeholder(&value).is_some() {
        let ty = match column.ty.base() {
            SqlType::Varchar(_) | SqlType::Char(_) => SqlType::Text,
            _ if users => column.ty.clone(),
            SqlType::Numeric(_) => SqlType::Numeric(None),
            other => other.plain(),
        };
        return cast_to(value, &ty);
    }
    value
}
