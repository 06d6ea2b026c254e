//! INSERT: its columns, values that take the types of their columns, ON CONFLICT and RETURNING.

use datafusion::sql::sqlparser::ast::{
    Expr, Insert, ObjectName, Query, Select, SelectItem, SetExpr, Spanned, TableObject,
};
use datafusion::sql::sqlparser::tokenizer::Location;
use sightline_context::query::Relation;
use sightline_context::resolve::resolve_relation;
use sightline_storage::catalog::TableDef;
use sightline_syntax::inspect::is_default;
use sightline_syntax::parser::conflict::{Conflict, Target, conflict};
use sightline_syntax::words::fold;
use sightline_types::error::{Result, SqlState};

use crate::expression::Value;
use crate::scope::{Column, Named, Scope, Table};
use crate::types::{Context, OPEN, RECORD, Ty, UNKNOWN, can_cast, of_sql, shown};
use crate::{Analysis, Clause};

impl<'a> Analysis<'a> {
    /// Looks at an INSERT.
    ///
    /// # Errors
    /// 42P01, 42703, 42701, 42601, 42804, and those of its query.
    pub(crate) fn insert(&mut self, insert: &'a Insert) -> Result<()> {
        let TableObject::TableName(name) = &insert.table else { return Ok(()) };
        let table = match resolve_relation(self.ctx, name) {
            Ok(Relation::Table(table)) => table,
            Ok(_) => return Ok(()),
            Err(e) => return Err(self.placed(e, name.span().start)),
        };
        let Some(targets) = self.targets(&table, &insert.columns)? else { return Ok(()) };
        let named = !insert.columns.is_empty();
        let places = insert.columns.iter().map(|c| c.span().start).collect::<Vec<_>>();
        if let Some(query) = &insert.source {
            // The target cannot be seen, but a hint may name it.
            let hidden = self.written_table(&table, insert);
            self.scopes.push(Scope::new());
            self.scope().tables.push(Table { relation: None, qualifies: false, shows: false, ..hidden });
            let done = self.source(query, &targets, named.then_some(&places));
            self.scopes.pop();
            done?;
        }
        self.scopes.push(Scope::new());
        // The parser has put a WITH that stood in front of the statement in front of its rows.
        if let Some(with) = insert.source.as_ref().and_then(|rows| rows.with.as_ref()).filter(|_| insert.on.is_some()) {
            self.with(with)?;
        }
        let own = self.written_table(&table, insert);
        self.scope().tables.push(own);
        let done = self.behind_rows(insert, &table);
        self.scopes.pop();
        done
    }

    /// What values go to, as [`assigned_column`](Analysis::assigned_column) tells it; none if one is said in a way that others refuse.
    ///
    /// # Errors
    /// 42703, 42701.
    pub(crate) fn targets(&mut self, table: &TableDef, columns: &'a [ObjectName]) -> Result<Option<Vec<(String, Ty)>>> {
        let mut targets: Vec<(String, Ty)> = Vec::new();
        let mut named = Vec::new();
        for column in columns {
            let Some(first) = column.0.first().and_then(|p| p.as_ident()) else { return Ok(None) };
            self.scopes.push(Scope::new());
            let target = self.assigned_column(table, column);
            self.scopes.pop();
            targets.push(target?);
            let (wanted, whole) = (fold(first), column.0.len() == 1);
            if named.iter().any(|(name, was_whole)| *name == wanted && (whole || *was_whole)) {
                let message = format!("column \"{wanted}\" specified more than once");
                return Err(self.error(SqlState::DUPLICATE_COLUMN, message, first.span.start));
            }
            named.push((wanted, whole));
        }
        if targets.is_empty() {
            targets =
                table.columns.iter().map(|c| (format!("column \"{}\" is of type", c.name), of_sql(&c.ty))).collect();
        }
        Ok(Some(targets))
    }

    /// The table that is written to, as it is called behind the rows.
    fn written_table(&self, table: &TableDef, insert: &Insert) -> Table {
        let shown = insert.table_alias.as_ref().map_or_else(|| table.name.clone(), |a| fold(&a.alias));
        let columns = table.columns.iter().map(|c| Column { name: c.name.clone(), ty: of_sql(&c.ty) }).collect();
        let schemas = &self.ctx.snapshot.catalog.schemas;
        let schema = schemas.iter().find(|(_, s)| s.id == table.schema).map(|(name, _)| name.clone());
        let relation = schema.map(|schema| (schema, table.name.clone()));
        Table { relation, ..Named { name: shown, columns, open: false }.table() }
    }

    /// ON CONFLICT and RETURNING.
    fn behind_rows(&mut self, insert: &'a Insert, table: &TableDef) -> Result<()> {
        if let Some(conflict) = conflict(insert) {
            self.conflict(conflict, table)?;
        }
        self.returning(insert.returning.as_deref().unwrap_or_default())
    }

    fn conflict(&mut self, conflict: Conflict<'a>, table: &TableDef) -> Result<()> {
        match conflict.target {
            Target::All if conflict.assignments.is_some() => {
                let text = "ON CONFLICT DO UPDATE requires inference specification or constraint name";
                let error = self.error(SqlState::SYNTAX_ERROR, text, conflict.place.unwrap_or(Location::new(0, 0)));
                return Err(error.hint("For example, ON CONFLICT (column_name)."));
            }
            Target::All | Target::Constraint(_) => {}
            Target::Keys { keys, filter } => {
                for key in keys {
                    self.within(Clause::Key, |a| a.expression(key))?;
                }
                if let Some(filter) = filter {
                    self.within(Clause::Predicate, |a| a.condition(filter, "WHERE"))?;
                }
            }
        }
        let Some(assignments) = conflict.assignments else { return Ok(()) };
        let columns = table.columns.iter().map(|c| Column { name: c.name.clone(), ty: of_sql(&c.ty) }).collect();
        let excluded = Named { name: "excluded".to_string(), columns, open: false }.table();
        self.scope().tables.push(excluded);
        self.assignments(assignments, table)?;
        if let Some(condition) = conflict.selection {
            self.within(Clause::Where, |a| a.condition(condition, "WHERE"))?;
        }
        // RETURNING does not see it.
        if let Some(excluded) = self.scope().tables.last_mut() {
            (excluded.qualifies, excluded.shows) = (false, false);
        }
        Ok(())
    }

    fn source(&mut self, query: &'a Query, targets: &[(String, Ty)], named: Option<&Vec<Location>>) -> Result<()> {
        let plain = query.with.is_none() && query.order_by.is_none() && query.limit_clause.is_none();
        if let SetExpr::Values(values) = query.body.as_ref()
            && plain
        {
            self.scopes.push(Scope::new());
            self.scope().clause = Clause::Values;
            let width = values.rows.first().map_or(0, |r| r.content.len());
            for row in &values.rows {
                if row.content.len() != width {
                    let at = row.content.first().map_or(Location::new(0, 0), |e| self.places.start(e));
                    let message = "VALUES lists must all be the same length";
                    return Err(self.error(SqlState::SYNTAX_ERROR, message, at));
                }
                self.row(&row.content, targets, named)?;
            }
            self.scopes.pop();
            return Ok(());
        }
        let Some(columns) = self.query_as_it_is(query)? else { return Ok(()) };
        let exprs = match query.body.as_ref() {
            SetExpr::Select(select) => listed(select),
            _ => None,
        };
        let value = |(n, ty): (usize, Ty)| match &exprs {
            Some(exprs) => Value { ty, expr: Some(exprs[n]) },
            // What no longer is a literal of the text is text.
            None => Value { ty: if ty == UNKNOWN { OPEN } else { ty }, expr: None },
        };
        let values = columns.iter().map(|c| c.ty).enumerate().map(value).collect::<Vec<_>>();
        let places = values.iter().map(|v| self.at(v)).collect::<Vec<_>>();
        self.assigned(&values, &places, targets, named)
    }

    /// Looks at the values of one row, and gives them to columns.
    ///
    /// # Errors
    /// 42601, 42804, and those of the expressions.
    pub(crate) fn row(
        &mut self,
        row: &'a [Expr],
        targets: &[(String, Ty)],
        named: Option<&Vec<Location>>,
    ) -> Result<()> {
        let value = |item| if is_default(item) { Ok(Value { ty: OPEN, expr: None }) } else { self.expression(item) };
        let values = row.iter().map(value).collect::<Result<Vec<_>>>()?;
        let places = row.iter().map(|e| self.places.start(e)).collect::<Vec<_>>();
        self.assigned(&values, &places, targets, named)
    }

    /// Gives values to columns.
    fn assigned(
        &self,
        values: &[Value<'a>],
        places: &[Location],
        targets: &[(String, Ty)],
        named: Option<&Vec<Location>>,
    ) -> Result<()> {
        if values.len() > targets.len() {
            let message = "INSERT has more expressions than target columns";
            return Err(self.error(SqlState::SYNTAX_ERROR, message, places[targets.len()]));
        }
        if let Some(columns) = named
            && values.len() < targets.len()
        {
            let message = "INSERT has more target columns than expressions";
            let error = self.error(SqlState::SYNTAX_ERROR, message, columns[values.len()]);
            return Err(error);
        }
        for ((value, at), (wants, ty)) in values.iter().zip(places).zip(targets) {
            if matches!(value.ty, OPEN | RECORD) || *ty == OPEN {
                continue;
            }
            if !can_cast(value.ty, *ty, Context::Assignment) {
                let message = format!("{wants} {} but expression is of type {}", shown(*ty), shown(value.ty));
                let hint = "You will need to rewrite or cast the expression.";
                return Err(self.error(SqlState::DATATYPE_MISMATCH, message, *at).hint(hint));
            }
            self.give(value, *ty)?;
        }
        Ok(())
    }
}

/// The expressions of a select list without `*`.
fn listed(select: &Select) -> Option<Vec<&Expr>> {
    let expr = |item| match item {
        &SelectItem::UnnamedExpr(ref e) | &SelectItem::ExprWithAlias { expr: ref e, .. } => Some(e),
        _ => None,
    };
    select.projection.iter().map(expr).collect()
}
