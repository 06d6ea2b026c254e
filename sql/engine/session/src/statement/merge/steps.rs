//! The query of a MERGE, and what becomes of its rows.

use sightline_context::protect::policy::{self, Command};
use sightline_integrity::changes::KeyTracker;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;

use datafusion::sql::sqlparser::ast::helpers::attached_token::AttachedToken;
use datafusion::sql::sqlparser::ast::{
    self, BinaryOperator, CaseWhen, Expr, Ident, Join, JoinConstraint, JoinOperator, SelectItem, SetExpr, Value,
};
use sightline_context::query::QueryContext;
use sightline_plan::Planned;
use sightline_scan::Place;
use sightline_storage::catalog::TableDef;
use sightline_syntax::inspect::is_default;
use sightline_syntax::parser;
use sightline_syntax::parser::change::Change;
use sightline_syntax::parser::merge::{ACTION_NAME, Action, Merge, New, Side, When};
use sightline_types::error::{Error, Result};

use crate::statement::change::{Target, all_of, valued};
use crate::statement::returning::{Bound, Returning};
use crate::statement::{insert, names};

/// The column behind the places that says which clause a row goes to: from 1, 0 for none.
pub(super) const ACTION: usize = 2;

/// A relation of one row that is joined to the source if rows of the target may have none in it: where its column is NULL.
const SOURCE: &str = "\u{2}source";

/// What a clause does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Nothing,
    Insert,
    Update,
    Delete,
}

/// One clause.
#[derive(Debug)]
pub(super) struct Step {
    pub(super) kind: Kind,
    /// Where the query has its values.
    pub(super) columns: Range<usize>,
    /// The positions of the table's columns that they go to.
    pub(super) targets: Vec<usize>,
}

/// The statement made ready.
pub(super) struct Steps<'a> {
    merge: &'a Merge,
    /// The target as UPDATE has it.
    change: Change,
    pub(super) table: Arc<TableDef>,
    pub(super) query: ast::Query,
    pub(super) steps: Vec<Step>,
    /// The columns of the target's row, if row policies or foreign keys need it.
    pub(super) stored: Range<usize>,
    /// The first column behind all values: what RETURNING may want beside the target's columns.
    pub(super) others: usize,
}

/// The table that is merged into.
///
/// # Errors
/// As for an UPDATE.
pub(crate) fn table(ctx: &QueryContext, merge: &Merge) -> Result<Arc<TableDef>> {
    Ok(Target::find(ctx, &as_change(merge))?.table)
}

fn as_change(merge: &Merge) -> Change {
    Change {
        with: None,
        target: merge.target.clone(),
        only: false,
        alias: merge.alias.clone(),
        assignments: Some(Vec::new()),
        from: vec![merge.source.clone()],
        selection: None,
        returning: None,
    }
}

impl<'a> Steps<'a> {
    /// # Errors
    /// As for INSERT and UPDATE: 42703, 42701, 42601, 428C9.
    pub(super) fn of(ctx: &Arc<QueryContext>, merge: &'a Merge) -> Result<Steps<'a>> {
        let change = as_change(merge);
        // The policies of UPDATE and DELETE hide no row from the join. A row that fails them is an error.
        let target = Target { commands: vec![Command::Select], ..Target::find(ctx, &change)? };
        let table = target.table.clone();
        let clauses = sided(ctx, merge);
        let action = chosen(&target, &clauses);
        let mut items = vec![target.column(Place::PART), target.column(Place::POSITION), action.clone()];
        let mut steps = Vec::with_capacity(merge.clauses.len());
        for (number, clause) in (1..).zip(&clauses) {
            let all = || (0..table.columns.len()).collect();
            let (kind, targets, values) = match &clause.action {
                Action::Nothing => (Kind::Nothing, Vec::new(), Vec::new()),
                Action::Delete if merge.returning.is_none() => (Kind::Delete, Vec::new(), Vec::new()),
                Action::Delete => (Kind::Delete, all(), target.list_stored(ctx)?.0),
                Action::Update(set) => (Kind::Update, all(), target.new_values(ctx, set)?),
                Action::Insert(new) => {
                    let (targets, values) = new_row(&table, new)?;
                    (Kind::Insert, targets, values)
                }
            };
            let from = items.len();
            items.extend(values.into_iter().map(|value| only_for(value, &action, number)));
            steps.push(Step { kind, columns: from..items.len(), targets });
        }
        let stored = items.len();
        if policy::is_active(ctx, &table, &ctx.identity) || KeyTracker::new(ctx, &table).width() > 0 {
            items.extend(target.list_stored(ctx)?.0);
        }
        let others = items.len();
        let mut items = items.into_iter().map(SelectItem::UnnamedExpr).collect::<Vec<_>>();
        if merge.returning.is_some() {
            let alias = Ident::with_quote('"', ACTION_NAME);
            items.push(SelectItem::ExprWithAlias { expr: action_shown(&action, &steps), alias });
            items.extend(target.others().into_iter().map(all_of));
        }
        let query = joined(&target, merge, items)?;
        Ok(Steps { merge, change, table, query, steps, stored: stored..others, others })
    }

    /// The target as UPDATE has it.
    pub(super) fn target(&self) -> Target<'_> {
        Target { table: self.table.clone(), change: &self.change, commands: vec![Command::Select] }
    }

    /// How rows are returned, if they are.
    ///
    /// # Errors
    /// As a select list.
    pub(super) fn returning(
        &self,
        ctx: &Arc<QueryContext>,
        planned: &Planned,
        parameters: Bound<'_>,
    ) -> Result<Option<Returning>> {
        let Some(items) = &self.merge.returning else { return Ok(None) };
        let target = self.target();
        let others = planned.plan.schema().iter().skip(self.others);
        let others = others.map(|(qualifier, field)| (qualifier.cloned(), field.clone())).collect::<Vec<_>>();
        let mut written = Vec::new();
        for item in items {
            match item {
                // The source comes first.
                SelectItem::Wildcard(_) => {
                    written.extend(target.others().into_iter().map(all_of));
                    written.push(all_of(target.ident()));
                }
                other => written.push(other.clone()),
            }
        }
        let sources = planned.columns.get(self.others..).unwrap_or_default();
        Returning::plan_joined(ctx, &written, &self.table, target.name(), (&others, sources), parameters).map(Some)
    }
}

/// The clauses, with the relation in front of each column where only one side is seen: in the join both are.
fn sided(ctx: &Arc<QueryContext>, merge: &Merge) -> Vec<When> {
    let (mut clauses, sides) = (merge.clauses.clone(), sightline_analysis::merge_meanings(ctx, merge).sided);
    let qualify = |expr: &mut Expr| {
        if let Expr::Identifier(column) = expr
            && let Some(table) = sides.get(&column.span.start)
        {
            *expr = Expr::CompoundIdentifier(vec![Ident::with_quote('"', table), column.clone()]);
        }
        ControlFlow::Continue(())
    };
    for clause in &mut clauses {
        let values: Vec<&mut Expr> = match &mut clause.action {
            Action::Nothing | Action::Delete => Vec::new(),
            Action::Update(set) => set.iter_mut().map(|assignment| &mut assignment.value).collect(),
            Action::Insert(new) => new.values.iter_mut().flatten().collect(),
        };
        for value in values.into_iter().chain(&mut clause.condition) {
            let _: ControlFlow<()> = sightline_syntax::walk::expressions_mut(value, qualify);
        }
    }
    clauses
}

/// The source joined with the target, so that rows of one side which have none on the other come as well if a clause wants them.
fn joined(target: &Target<'_>, merge: &Merge, items: Vec<SelectItem>) -> Result<ast::Query> {
    let mut query = target.query_of(items)?;
    query.with.clone_from(&merge.with);
    let SetExpr::Select(select) = query.body.as_mut() else { return Err(Error::internal("no SELECT")) };
    // The target stands first, the source behind it.
    let relation = select.from.remove(0).relation;
    let Some(source) = select.from.first_mut() else { return Err(Error::internal("no source")) };
    let on = JoinConstraint::On(merge.on.clone());
    let join_operator = match (wanted(&merge.clauses, Side::Source), wanted(&merge.clauses, Side::Target)) {
        (false, false) => JoinOperator::Inner(on),
        (true, false) => JoinOperator::LeftOuter(on),
        (false, true) => JoinOperator::RightOuter(on),
        (true, true) => JoinOperator::FullOuter(on),
    };
    if wanted(&merge.clauses, Side::Target) {
        source.joins.extend(marked()?);
    }
    source.joins.push(Join { relation, global: false, join_operator });
    Ok(query)
}

/// Whether a clause is for rows of this side.
fn wanted(clauses: &[When], side: Side) -> bool {
    clauses.iter().any(|clause| clause.side == side)
}

/// The join that tells rows of the source from those that an outer join fills in, whatever NULLs they have.
fn marked() -> Result<Vec<Join>> {
    let query = parser::query(&format!("SELECT 1 FROM x CROSS JOIN (SELECT 1 AS \"{SOURCE}\") AS \"{SOURCE}\""))?;
    let SetExpr::Select(mut select) = *query.body else { return Err(Error::internal("no SELECT")) };
    Ok(select.from.pop().map(|from| from.joins).unwrap_or_default())
}

fn number(n: i32) -> Expr {
    Expr::value(Value::Number(n.to_string(), false))
}

fn case(conditions: Vec<(Expr, Expr)>, otherwise: Option<Expr>) -> Expr {
    Expr::Case {
        case_token: AttachedToken::empty(),
        end_token: AttachedToken::empty(),
        operand: None,
        conditions: conditions.into_iter().map(|(condition, result)| CaseWhen { condition, result }).collect(),
        else_result: otherwise.map(Box::new),
    }
}

/// The number of the clause that a row goes to.
fn chosen(target: &Target<'_>, clauses: &[When]) -> Expr {
    let first = |side: Side| {
        let mut conditions = Vec::new();
        for (n, clause) in (1..).zip(clauses).filter(|(_, clause)| clause.side == side) {
            match &clause.condition {
                Some(condition) => conditions.push((condition.clone(), number(n))),
                None if conditions.is_empty() => return number(n),
                None => return case(conditions, Some(number(n))),
            }
        }
        if conditions.is_empty() { number(0) } else { case(conditions, Some(number(0))) }
    };
    let mut alone = Vec::new();
    if wanted(clauses, Side::Source) {
        alone.push((Expr::IsNull(Box::new(target.column(Place::PART))), first(Side::Source)));
    }
    if wanted(clauses, Side::Target) {
        let source = Expr::CompoundIdentifier(vec![Ident::with_quote('"', SOURCE); 2]);
        alone.push((Expr::IsNull(Box::new(source)), first(Side::Target)));
    }
    if alone.is_empty() { first(Side::Both) } else { case(alone, Some(first(Side::Both))) }
}

/// The value where the row goes to this clause: elsewhere it may not even have one, such as `1 / 0`.
fn only_for(value: Expr, action: &Expr, clause: i32) -> Expr {
    let simple = matches!(value, Expr::Identifier(_) | Expr::CompoundIdentifier(_) | Expr::Value(_));
    if simple || matches!(action, Expr::Value(_)) {
        return value;
    }
    let (left, right) = (Box::new(Expr::Nested(Box::new(action.clone()))), Box::new(number(clause)));
    case(vec![(Expr::BinaryOp { left, op: BinaryOperator::Eq, right }, value)], None)
}

/// The new row of an INSERT: its values, and the columns they go to. DEFAULT is left to the table.
fn new_row(table: &TableDef, new: &New) -> Result<(Vec<usize>, Vec<Expr>)> {
    let Some(values) = &new.values else { return Ok((Vec::new(), Vec::new())) };
    if new.columns.iter().any(|name| name.0.len() > 1) {
        return Err(Error::unsupported("parts of columns are not supported in the INSERT of MERGE"));
    }
    let targets = insert::columns(table, new.columns.iter().map(names::last))?;
    insert::check_width(values.len(), &targets, !new.columns.is_empty())?;
    let mut row = (Vec::new(), Vec::new());
    for (position, value) in targets.into_iter().zip(values) {
        let column = &table.columns[position];
        if !is_default(value) && insert::takes(column, new.overriding)? {
            row.0.push(position);
            row.1.push(valued(value.clone(), column));
        }
    }
    Ok(row)
}

/// What `merge_action()` tells of a row.
fn action_shown(action: &Expr, steps: &[Step]) -> Expr {
    let shown = |kind| match kind {
        Kind::Insert => "INSERT",
        Kind::Update => "UPDATE",
        Kind::Delete => "DELETE",
        Kind::Nothing => "",
    };
    let conditions = (1..).zip(steps).map(|(n, step)| {
        let (left, right) = (Box::new(Expr::Nested(Box::new(action.clone()))), Box::new(number(n)));
        let text = Value::SingleQuotedString(shown(step.kind).to_string());
        (Expr::BinaryOp { left, op: BinaryOperator::Eq, right }, Expr::value(text))
    });
    case(conditions.collect(), None)
}
