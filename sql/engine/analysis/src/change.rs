//! UPDATE and DELETE, in the order in which PostgreSQL looks at them: the tables, WHERE, RETURNING, and what is set.

use datafusion::sql::sqlparser::ast::{Assignment, AssignmentTarget, Expr, ObjectName, SelectItem, Spanned};
use sightline_context::query::Relation;
use sightline_context::resolve::resolve_relation;
use sightline_context::subscript_target::Part;
use sightline_storage::catalog::TableDef;
use sightline_syntax::inspect::{is_default, is_row};
use sightline_syntax::parser::change::Change;
use sightline_syntax::words::fold;
use sightline_types::error::{Result, SqlState};

use crate::expression::Value;
use crate::scope::Scope;
use crate::types::{Context, INTEGER, OPEN, RECORD, TEXT, Ty, UNKNOWN, can_cast, of_sql, shown};
use crate::{Analysis, Clause};

impl<'a> Analysis<'a> {
    /// Looks at an UPDATE or DELETE.
    ///
    /// # Errors
    /// 42P01, 42703, 42601, 42804, and those of its expressions.
    pub(crate) fn change(&mut self, change: &'a Change) -> Result<()> {
        let table = match resolve_relation(self.ctx, &change.target) {
            Ok(Relation::Table(table)) => table,
            // Refused by others.
            Ok(_) => return Ok(()),
            Err(e) => return Err(self.placed(e, change.target.span().start)),
        };
        self.scopes.push(Scope::new());
        let done = self.change_in_scope(change, &table);
        self.scopes.pop();
        done
    }

    fn change_in_scope(&mut self, change: &'a Change, table: &TableDef) -> Result<()> {
        if let Some(with) = &change.with {
            self.with(with)?;
        }
        self.relation(&change.target, change.alias.as_ref())?;
        self.scope().changes = true;
        self.from(&change.from)?;
        if let Some(condition) = change.selection.as_ref().filter(|_| change.cursor().is_none()) {
            self.within(Clause::Where, |a| a.condition(condition, "WHERE"))?;
        }
        self.returning(change.returning.as_deref().unwrap_or_default())?;
        self.assignments(change.assignments.as_deref().unwrap_or_default(), table)
    }

    /// Looks at what is set, in the scope of the statement's relations.
    ///
    /// # Errors
    /// 42703, 42804, and those of the expressions.
    pub(crate) fn assignments(&mut self, assignments: &'a [Assignment], table: &TableDef) -> Result<()> {
        for assignment in assignments {
            match (&assignment.target, &assignment.value) {
                (AssignmentTarget::ColumnName(name), value) => self.assignment(table, name, value)?,
                (AssignmentTarget::Tuple(names), Expr::Tuple(values)) if names.len() == values.len() => {
                    names.iter().zip(values).try_for_each(|(name, value)| self.assignment(table, name, value))?;
                }
                (AssignmentTarget::Tuple(names), value) => {
                    names.iter().try_for_each(|name| self.assigned_column(table, name).map(drop))?;
                    if !is_row(value) {
                        self.within(Clause::Update, |a| a.expression(value)).or_else(|e| {
                            // A query of several columns is a value here.
                            if matches!(value, Expr::Subquery(_)) && e.message().contains("one column") {
                                return Ok(Value { ty: OPEN, expr: None });
                            }
                            Err(e)
                        })?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Looks at RETURNING of a statement whose relations are in the scope.
    ///
    /// # Errors
    /// Those of its expressions.
    pub(crate) fn returning(&mut self, items: &'a [SelectItem]) -> Result<()> {
        for item in items {
            if let SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } = item {
                self.within(Clause::Returning, |a| a.expression(expr))?;
            }
        }
        Ok(())
    }

    /// What a message says before the type of a column, or of the part of it that is set; and that type.
    pub(crate) fn assigned_column(&mut self, table: &TableDef, name: &'a ObjectName) -> Result<(String, Ty)> {
        let Some(first) = name.0.first().and_then(|p| p.as_ident()) else { return Ok((String::new(), OPEN)) };
        let (wanted, at) = (fold(first), first.span.start);
        let Some(column) = table.column(&wanted) else {
            let message = format!("column \"{wanted}\" of relation \"{}\" does not exist", table.name);
            return Err(self.error(SqlState::UNDEFINED_COLUMN, message, at));
        };
        let part = Part::of(column, name).map_err(|e| self.placed(e, at))?;
        for &subscript in &part.subscripts {
            let value = self.within(Clause::Update, |a| a.expression(subscript))?;
            if !matches!(value.ty, OPEN | UNKNOWN) && !can_cast(value.ty, INTEGER, Context::Assignment) {
                return Err(self.error_at(
                    SqlState::DATATYPE_MISMATCH,
                    "array subscript must have type integer",
                    subscript,
                ));
            }
            self.give(&value, INTEGER)?;
        }
        for &key in &part.keys {
            let value = self.within(Clause::Update, |a| a.expression(key))?;
            let becomes = |ty| can_cast(value.ty, ty, Context::Implicit);
            if !matches!(value.ty, OPEN | UNKNOWN) && !becomes(INTEGER) && !becomes(TEXT) {
                let message = format!("subscript type {} is not supported", shown(value.ty));
                let hint = "jsonb subscript must be coercible to either integer or text.";
                return Err(self.error_at(SqlState::DATATYPE_MISMATCH, message, key).hint(hint));
            }
            self.give(&value, TEXT)?;
        }
        Ok((part.wants(), of_sql(&part.ty)))
    }

    fn assignment(&mut self, table: &TableDef, name: &'a ObjectName, value: &'a Expr) -> Result<()> {
        let (wants, ty) = self.assigned_column(table, name)?;
        if is_default(value) {
            return Ok(());
        }
        let value = self.within(Clause::Update, |a| a.expression(value))?;
        if matches!(value.ty, OPEN | RECORD) || ty == OPEN {
            return Ok(());
        }
        if !can_cast(value.ty, ty, Context::Assignment) {
            let message = format!("{wants} {} but expression is of type {}", shown(ty), shown(value.ty));
            let hint = "You will need to rewrite or cast the expression.";
            return Err(self.error(SqlState::DATATYPE_MISMATCH, message, self.at(&value)).hint(hint));
        }
        self.give(&value, ty)
    }
}
