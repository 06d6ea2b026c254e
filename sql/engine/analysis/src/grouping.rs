//! Columns outside of GROUP BY, and expressions told apart by what they mean rather than how they are written.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    self, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, Ident, Query, Select, SelectItem,
    SelectItemQualifiedWildcardKind, Spanned, Visitor,
};
use datafusion::sql::sqlparser::tokenizer::Location;
use sightline_syntax::parser::clause::grouping::{CUBE, EMPTY, ROLLUP, SETS};
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ViewId;

use crate::Analysis;
use crate::scope::Place;
use crate::star::{list_excluded, name_column, names_column};

/// An expression's text, its columns by what they mean. Two of the same text mean the same.
pub(crate) type Meaning = String;

fn address(expr: &Expr) -> usize {
    std::ptr::from_ref(expr) as usize
}

fn bare(expr: &Expr) -> &Expr {
    match expr {
        Expr::Nested(inner) => bare(inner),
        other => other,
    }
}

impl<'a> Analysis<'a> {
    /// What an expression means, as text.
    pub(crate) fn meaning(&self, expr: &Expr) -> Meaning {
        let expr = bare(expr);
        let mut places = Vec::new();
        let _ = walk::expressions(expr, |e| {
            if matches!(e, Expr::Identifier(_) | Expr::CompoundIdentifier(_)) {
                places.push(self.meant.get(&address(e)).copied());
            }
            ControlFlow::<()>::Continue(())
        });
        let mut copy = expr.clone();
        let mut next = places.into_iter();
        let _ = walk::expressions_mut(&mut copy, |e| {
            match e {
                Expr::Identifier(_) | Expr::CompoundIdentifier(_) => {
                    if let Some(Some(place)) = next.next() {
                        let name = format!("{}.{}.{}", place.level, place.table, place.column);
                        *e = Expr::Identifier(Ident::with_quote('"', name));
                    }
                }
                Expr::Function(f) => {
                    let name = f.name.to_string().to_lowercase();
                    f.name = ast::ObjectName::from(vec![Ident::new(name)]);
                }
                _ => {}
            }
            ControlFlow::<()>::Continue(())
        });
        copy.to_string()
    }

    /// Refuses columns of this query that are neither grouped nor in an aggregate.
    ///
    /// # Errors
    /// 42803 at the first such column.
    pub(crate) fn grouped(
        &self,
        select: &'a Select,
        exprs: &[&'a Expr],
        groups: &[&'a Expr],
        determined: &[usize],
    ) -> Result<()> {
        let level = self.scopes.len() - 1;
        let mut columns = Vec::new();
        let mut others = Vec::new();
        for group in groups {
            match self.meant.get(&address(bare(group))) {
                Some(place) => columns.push(*place),
                None => others.push(self.meaning(group)),
            }
        }
        for expr in exprs {
            let mut search = Search {
                analysis: self,
                select,
                level,
                columns: &columns,
                others: &others,
                determined,
                inside: 0,
                queries: 0,
            };
            if let ControlFlow::Break(error) = walk::tree(*expr, &mut search) {
                return Err(error);
            }
        }
        Ok(())
    }

    /// The tables of this query whose primary key is grouped by: their other columns hang on it.
    pub(crate) fn determined(&self, groups: &[&'a Expr]) -> Vec<usize> {
        let level = self.scopes.len() - 1;
        let grouped = groups.iter().filter_map(|g| self.meant.get(&address(bare(g)))).filter(|p| p.level == level);
        let grouped = grouped.map(|p| self.find_source(*p)).map(|p| (p.table, p.column)).collect::<Vec<_>>();
        let tables = self.scopes[level].tables.iter().enumerate();
        let whole = tables.filter(|(n, t)| !t.key.is_empty() && t.key.iter().all(|c| grouped.contains(&(*n, *c))));
        whole.map(|(n, _)| n).collect()
    }

    /// The column of a table that a column of a join with USING equals, or the column itself.
    fn find_source(&self, place: Place) -> Place {
        let scope = &self.scopes[place.level];
        let table = &scope.tables[place.table];
        if !table.join || table.qualifies {
            return place;
        }
        let name = &table.columns[place.column].name;
        let sides = scope.tables[..place.table].iter().enumerate().filter(|(_, side)| side.qualifies && !side.shows);
        let mut sources = sides.filter_map(|(table, side)| {
            Some(Place { table, column: side.columns.iter().position(|column| column.name == *name)?, ..place })
        });
        match (sources.next(), sources.next()) {
            (Some(only), None) => only,
            (Some(left), Some(_)) if !scope.merges_right => left,
            _ => place,
        }
    }

    /// Notes a column for GROUP BY if its table is one of `determined`.
    fn add_if_dependent(&self, select: &Select, place: Place, determined: &[usize]) -> bool {
        let is_dependent = determined.contains(&self.find_source(place).table);
        if is_dependent {
            let table = &self.scopes[place.level].tables[place.table];
            let qualifier = table.qualifies.then_some(table.name.as_str());
            self.add_dependent(select, name_column(qualifier, &table.columns[place.column].name));
        }
        is_dependent
    }

    fn add_dependent(&self, select: &Select, key: Expr) {
        self.meanings.borrow_mut().dependent_columns.entry(std::ptr::from_ref(select).addr()).or_default().push(key);
    }

    /// Refuses a `*` with a column that is not grouped. Other select items pass.
    pub(crate) fn check_star_is_grouped(
        &self,
        (select, star): (&Select, &SelectItem),
        groups: &[&'a Expr],
        determined: &[usize],
    ) -> Result<()> {
        let only = match star {
            SelectItem::Wildcard(_) => None,
            SelectItem::QualifiedWildcard(SelectItemQualifiedWildcardKind::ObjectName(name), _) => {
                name.0.last().and_then(|part| part.as_ident()).map(fold)
            }
            _ => return Ok(()),
        };
        let level = self.scopes.len() - 1;
        let keys = groups.iter().filter_map(|key| self.meant.get(&address(bare(key)))).collect::<Vec<_>>();
        let mut covered = Vec::new();
        for (table, entry) in self.scopes[level].tables.iter().enumerate() {
            if !only.as_ref().map_or(entry.shows, |name| entry.qualifies && *name == entry.name) {
                continue;
            }
            covered.push(table);
            for (column, c) in entry.columns.iter().enumerate() {
                let place = Place { level, table, column };
                let is_excluded = list_excluded(star).iter().any(|name| names_column(name, &entry.name, &c.name));
                if is_excluded || keys.contains(&&place) || self.add_if_dependent(select, place, determined) {
                    continue;
                }
                // The planner checks the columns of joins.
                if entry.shows && !entry.join {
                    let message = format!(
                        "column \"{}.{}\" must appear in the GROUP BY clause or be used in an aggregate function",
                        entry.name, c.name
                    );
                    return Err(self.error(SqlState::GROUPING_ERROR, message, star.span().start));
                }
            }
        }
        self.lend_star((select, star), &covered);
        Ok(())
    }

    /// Whether an item of GROUP BY has a key in each of its sets.
    pub(crate) fn always_groups(&self, item: &Expr, key: &Expr) -> bool {
        match bare(item) {
            Expr::Tuple(items) => items.iter().any(|item| self.always_groups(item, key)),
            Expr::Function(f) if set_kind(f) == Some(SETS) => {
                plain_arguments(f).all(|set| self.always_groups(set, key))
            }
            other => self.meaning(other) == self.meaning(key),
        }
    }

    /// Where the first column of a query stands in an expression.
    pub(crate) fn first_column(&self, expr: &Expr, level: usize) -> Option<Location> {
        let found = walk::expressions(expr, |e| match self.meant.get(&address(e)) {
            Some(place) if place.level == level => ControlFlow::Break(self.places.start(e)),
            _ => ControlFlow::Continue(()),
        });
        found.break_value()
    }
}

/// Walks through an expression, past what is grouped or aggregated.
#[derive(Clone)]
struct Search<'s, 'a> {
    select: &'a Select,
    analysis: &'s Analysis<'a>,
    level: usize,
    columns: &'s [Place],
    others: &'s [String],
    /// Tables whose columns all hang on what is grouped.
    determined: &'s [usize],
    /// How deep in something that may hold any column.
    inside: usize,
    /// How many subqueries deep.
    queries: usize,
}

impl Search<'_, '_> {
    /// The argument of a GROUPING that is not grouped by.
    fn not_grouped<'e>(&self, expr: &'e Expr) -> Option<&'e Expr> {
        let Expr::Function(f) = expr else { return None };
        if !f.name.to_string().eq_ignore_ascii_case("grouping")
            || self.analysis.aggregates.get(&address(expr)) != Some(&self.level)
        {
            return None;
        }
        let mut arguments = plain_arguments(f).filter(|e| match self.analysis.meant.get(&address(bare(e))) {
            Some(place) => place.level == self.level && !self.columns.contains(place),
            None => !self.others.contains(&self.analysis.meaning(e)),
        });
        arguments.next()
    }

    /// Notes a value of the groups, if a subquery needs one of their aggregates.
    fn lend(&self, expr: &Expr) {
        if self.analysis.scopes[self.level].lends {
            let at = self.select.select_token.0.span.start;
            self.analysis.meanings.borrow_mut().of_groups.entry(at).or_default().push(expr.clone());
        }
    }

    /// Those of an ordered-set aggregate are computed once for a group.
    fn direct_arguments(&self, expr: &Expr) -> ControlFlow<Error> {
        match expr {
            Expr::Function(f) if !f.within_group.is_empty() => {
                let detail = "Direct arguments of an ordered-set aggregate must use only grouped columns.";
                walk::tree(&f.args, &mut self.clone()).map_break(|error| error.detail(detail))
            }
            _ => ControlFlow::Continue(()),
        }
    }

    /// Whether it is the whole row of a table whose primary key is grouped by.
    fn is_dependent_row(&self, expr: &Expr) -> bool {
        let Expr::Identifier(name) = expr else { return false };
        let tables = &self.analysis.scopes[self.level].tables;
        self.determined.iter().any(|table| tables[*table].name == fold(name))
            && self.analysis.meanings.borrow().rows.contains(&name.span.start)
    }

    fn is_closed(&self, expr: &Expr) -> bool {
        if self.analysis.aggregates.get(&address(expr)) == Some(&self.level) {
            return true;
        }
        let leaf = matches!(expr, Expr::Identifier(_) | Expr::CompoundIdentifier(_) | Expr::Value(_) | Expr::Nested(_));
        !leaf && !self.others.is_empty() && self.others.contains(&self.analysis.meaning(expr))
    }
}

impl Visitor for Search<'_, '_> {
    type Break = Error;

    fn pre_visit_query(&mut self, _: &Query) -> ControlFlow<Error> {
        self.queries += 1;
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &Query) -> ControlFlow<Error> {
        self.queries -= 1;
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<Error> {
        if self.inside == 0
            && let Some(argument) = self.not_grouped(expr)
        {
            let message = "arguments to GROUPING must be grouping expressions of the associated query level";
            return ControlFlow::Break(self.analysis.error_at(SqlState::GROUPING_ERROR, message, argument));
        }
        if self.inside == 0 && self.is_closed(expr) {
            self.direct_arguments(expr)?;
            self.lend(expr);
            self.inside = 1;
            return ControlFlow::Continue(());
        }
        if self.inside > 0 {
            self.inside += 1;
            return ControlFlow::Continue(());
        }
        let Some(place) = self.analysis.meant.get(&address(expr)) else {
            if self.is_dependent_row(expr) {
                self.analysis.add_dependent(self.select, expr.clone());
            }
            return ControlFlow::Continue(());
        };
        if place.level == self.level {
            self.lend(expr);
        }
        if place.level != self.level || self.columns.contains(place) {
            return ControlFlow::Continue(());
        }
        if self.analysis.add_if_dependent(self.select, *place, self.determined) {
            return ControlFlow::Continue(());
        }
        let table = &self.analysis.scopes[place.level].tables[place.table];
        let column = &table.columns[place.column].name;
        // The columns of a join that is not named are those of its tables; which is not kept here.
        if table.join || !table.qualifies {
            return ControlFlow::Continue(());
        }
        let shown = format!("{}.{column}", table.name);
        let message = if self.queries > 0 {
            format!("subquery uses ungrouped column \"{shown}\" from outer query")
        } else {
            format!("column \"{shown}\" must appear in the GROUP BY clause or be used in an aggregate function")
        };
        let error = self.analysis.error_at(SqlState::GROUPING_ERROR, message, expr);
        let is_metrics = table.oid.is_some_and(|oid| self.analysis.ctx.snapshot.catalog.is_metrics(ViewId(oid)));
        ControlFlow::Break(if is_metrics { error.hint("If it is a measure, write it in MEASURE().") } else { error })
    }

    fn post_visit_expr(&mut self, _: &Expr) -> ControlFlow<Error> {
        self.inside = self.inside.saturating_sub(1);
        ControlFlow::Continue(())
    }
}

/// Which kind of grouping set the parser has made this call of.
pub(crate) fn set_kind(f: &ast::Function) -> Option<&'static str> {
    let name = &f.name.0.first()?.as_ident()?.value;
    [SETS, ROLLUP, CUBE, EMPTY].into_iter().find(|kind| kind == name)
}

/// The arguments of a call that are expressions without a name.
pub(crate) fn plain_arguments(f: &ast::Function) -> impl Iterator<Item = &Expr> {
    let all = if let FunctionArguments::List(list) = &f.args { list.args.as_slice() } else { &[] };
    all.iter().filter_map(|argument| match argument {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(e)) => Some(e),
        _ => None,
    })
}
