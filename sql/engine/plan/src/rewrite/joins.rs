//! Names in FROM: none comes twice, and the alias of a USING stands for the merged columns
//! (<https://www.postgresql.org/docs/15/queries-table-expressions.html#QUERIES-FROM>).

use std::collections::HashMap;
use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    Distinct, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments, Ident, Join, JoinConstraint, ObjectName,
    ObjectNamePart, OrderByExpr, OrderByKind, Query, Select, SelectItem, SelectItemQualifiedWildcardKind, SetExpr,
    Spanned, TableFactor, TableWithJoins, Visitor, VisitorMut,
};
use datafusion::sql::sqlparser::tokenizer::Location;
use sightline_syntax::column_names::unhide;
use sightline_syntax::parser::JOIN_ALIAS;
use sightline_syntax::parser::clause::with::is;
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};

use super::calls::plain_name;
use crate::datatype::row_values::ROW;
use crate::relation::join_using::MERGED;

/// By the place of a name, that of the column in a USING which it stands for.
pub(super) type Known = HashMap<Location, Location>;

/// A USING: its number, its alias and its columns.
#[derive(Debug)]
struct Merged {
    qualifier: String,
    alias: Option<String>,
    columns: Vec<Ident>,
}

/// Numbers each USING, and names the merged columns by the number where the query names them by their bare names or by the
/// alias of the USING. `count` is how many there were so far; `known` tells which bare names of subqueries are such columns.
///
/// # Errors
/// 42712 for a name that comes twice in one FROM, 42703 for a column that the alias has not got.
pub(super) fn named(query: &mut Query, count: &mut usize, known: &Known) -> Result<()> {
    let mut none = vec![];
    let order_by = match query.order_by.as_mut().map(|o| &mut o.kind) {
        Some(OrderByKind::Expressions(exprs)) => exprs,
        _ => &mut none,
    };
    in_set(&mut query.body, order_by, count, known)
}

/// Whether there is a NATURAL JOIN, or a USING and a query within that may name its columns.
pub(super) fn may_have(query: &Query) -> bool {
    #[derive(Default)]
    struct Find {
        using: bool,
    }
    impl Visitor for Find {
        type Break = ();

        fn pre_visit_query(&mut self, _: &Query) -> ControlFlow<()> {
            if self.using { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        }

        fn pre_visit_select(&mut self, select: &Select) -> ControlFlow<()> {
            let any = |is: fn(&JoinConstraint) -> bool| select.from.iter().any(|table| has_join(table, is));
            self.using |= any(|by| matches!(by, JoinConstraint::Using(_)));
            if any(|by| *by == JoinConstraint::Natural) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        }
    }
    walk::tree(query, &mut Find::default()).is_break()
}

fn has_join(table: &TableWithJoins, is: fn(&JoinConstraint) -> bool) -> bool {
    use datafusion::sql::sqlparser::ast::JoinOperator as J;
    let inside = |factor: &TableFactor| match factor {
        TableFactor::NestedJoin { table_with_joins, .. } => has_join(table_with_joins, is),
        _ => false,
    };
    let such = |join: &Join| match &join.join_operator {
        J::Join(c) | J::Inner(c) | J::Left(c) | J::LeftOuter(c) | J::Right(c) | J::RightOuter(c) | J::FullOuter(c) => {
            is(c)
        }
        _ => false,
    };
    inside(&table.relation) || table.joins.iter().any(|join| such(join) || inside(&join.relation))
}

/// A NATURAL JOIN says which columns it merges, once they are known.
pub(super) fn natural_as_using(query: &mut Query, known: &HashMap<Location, Vec<String>>) {
    struct Pass<'a>(&'a HashMap<Location, Vec<String>>);
    impl Pass<'_> {
        fn table(&self, table: &mut TableWithJoins) {
            self.factor(&mut table.relation);
            for join in &mut table.joins {
                self.factor(&mut join.relation);
                let at = join.relation.span().start;
                let names = self.0.get(&at).filter(|names| at.line > 0 && !names.is_empty());
                if let (Some(names), Some(natural @ JoinConstraint::Natural)) = (names, constraint(join)) {
                    let name = |n: &String| ObjectName::from(vec![Ident::with_quote('"', n)]);
                    *natural = JoinConstraint::Using(names.iter().map(name).collect());
                }
            }
        }

        fn factor(&self, factor: &mut TableFactor) {
            if let TableFactor::NestedJoin { table_with_joins, .. } = factor {
                self.table(table_with_joins);
            }
        }
    }
    impl VisitorMut for Pass<'_> {
        type Break = ();

        fn pre_visit_select(&mut self, select: &mut Select) -> ControlFlow<()> {
            select.from.iter_mut().for_each(|table| self.table(table));
            ControlFlow::Continue(())
        }
    }
    if !known.is_empty() {
        let _: ControlFlow<()> = walk::tree_mut(query, &mut Pass(known));
    }
}

fn in_set(body: &mut SetExpr, order_by: &mut [OrderByExpr], count: &mut usize, known: &Known) -> Result<()> {
    match body {
        SetExpr::Select(select) => in_select(select, order_by, count, known),
        SetExpr::SetOperation { left, right, .. } => {
            in_set(left, &mut [], count, known)?;
            in_set(right, &mut [], count, known)
        }
        _ => Ok(()),
    }
}

fn in_select(select: &mut Select, order_by: &mut [OrderByExpr], count: &mut usize, known: &Known) -> Result<()> {
    let mut found = Found { merged: vec![], seen: vec![], natural: false, count: *count };
    for table in &mut select.from {
        in_table(table, true, &mut found)?;
    }
    *count = found.count;
    if found.merged.is_empty() {
        return Ok(());
    }
    expand(select, &found.merged);
    let mut pass = Names { found, known, depth: 0, failed: None };
    let _: ControlFlow<()> = walk::tree_mut(&mut select.projection, &mut pass);
    let _: ControlFlow<()> = walk::tree_mut(&mut select.selection, &mut pass);
    // Conditions of joins.
    let _: ControlFlow<()> = walk::tree_mut(&mut select.from, &mut pass);
    let _: ControlFlow<()> = walk::tree_mut(&mut select.group_by, &mut pass);
    let _: ControlFlow<()> = walk::tree_mut(&mut select.having, &mut pass);
    let output = select.projection.iter().filter_map(output_name).collect::<Vec<_>>();
    let starred = select.projection.iter().any(|item| matches!(item, SelectItem::QualifiedWildcard(..)));
    let distinct_on = match &mut select.distinct {
        Some(Distinct::On(keys)) => keys.as_mut_slice(),
        _ => &mut [],
    };
    for key in order_by.iter_mut().map(|by| &mut by.expr).chain(distinct_on) {
        // A bare name is one of the select list first, and only the planner knows those of `t.*`.
        if !matches!(key, Expr::Identifier(i) if starred || output.contains(&fold(i))) {
            let _: ControlFlow<()> = walk::tree_mut(key, &mut pass);
        }
    }
    pass.failed.map_or(Ok(()), Err)
}

fn output_name(item: &SelectItem) -> Option<String> {
    match item {
        SelectItem::ExprWithAlias { alias, .. } => Some(unhide(&fold(alias)).to_string()),
        SelectItem::UnnamedExpr(Expr::Identifier(ident)) => Some(fold(ident)),
        SelectItem::UnnamedExpr(Expr::CompoundIdentifier(parts)) => parts.last().map(fold),
        _ => None,
    }
}

/// What a FROM has.
#[derive(Debug)]
struct Found {
    merged: Vec<Merged>,
    /// The names of its relations; of a table without an alias also the full one.
    seen: Vec<(String, Option<String>)>,
    /// Whether only the planner knows what a bare name means.
    natural: bool,
    count: usize,
}

/// Notes a name; tables without an alias may share theirs if their schemas differ.
fn note(seen: &mut Vec<(String, Option<String>)>, name: String, table: Option<String>) -> Result<()> {
    let clash = |(other, of): &(String, Option<String>)| {
        *other == name && !matches!((of, &table), (Some(a), Some(b)) if a != b)
    };
    if seen.iter().any(clash) {
        let text = format!("table name \"{name}\" specified more than once");
        return Err(Error::new(SqlState::DUPLICATE_ALIAS, text));
    }
    seen.push((name, table));
    Ok(())
}

fn in_table(table: &mut TableWithJoins, visible: bool, found: &mut Found) -> Result<()> {
    in_factor(&mut table.relation, visible, found)?;
    for join in &mut table.joins {
        in_factor(&mut join.relation, visible, found)?;
        found.natural |= matches!(constraint(join), Some(JoinConstraint::Natural));
        let Some(merged) = merged(join, found.count) else { continue };
        found.count += 1;
        if visible {
            if let Some(alias) = &merged.alias {
                note(&mut found.seen, alias.clone(), None)?;
            }
            found.merged.push(merged);
        }
    }
    Ok(())
}

fn in_factor(factor: &mut TableFactor, visible: bool, found: &mut Found) -> Result<()> {
    match factor {
        TableFactor::NestedJoin { table_with_joins, alias } => {
            if let Some(alias) = alias {
                note(&mut found.seen, fold(&alias.name), None)?;
                // What is inside can't be seen, and has names of its own.
                let mut inside = Found { merged: vec![], seen: vec![], natural: false, count: found.count };
                in_table(table_with_joins, false, &mut inside)?;
                found.count = inside.count;
                return Ok(());
            }
            in_table(table_with_joins, visible, found)
        }
        TableFactor::Table { name, alias: None, .. } => {
            let last = name.0.last().and_then(|p| p.as_ident()).map(fold);
            last.map_or(Ok(()), |last| note(&mut found.seen, last, Some(full(name))))
        }
        TableFactor::Table { alias: Some(alias), .. }
        | TableFactor::Derived { alias: Some(alias), .. }
        | TableFactor::Function { alias: Some(alias), .. }
        | TableFactor::UNNEST { alias: Some(alias), .. } => note(&mut found.seen, fold(&alias.name), None),
        _ => Ok(()),
    }
}

fn full(name: &ObjectName) -> String {
    name.0.iter().filter_map(|p| p.as_ident()).map(fold).collect::<Vec<_>>().join(".")
}

fn constraint(join: &mut Join) -> Option<&mut JoinConstraint> {
    use datafusion::sql::sqlparser::ast::JoinOperator as J;
    match &mut join.join_operator {
        J::Join(c) | J::Inner(c) | J::Left(c) | J::LeftOuter(c) | J::Right(c) | J::RightOuter(c) | J::FullOuter(c) => {
            Some(c)
        }
        _ => None,
    }
}

/// The conditions behind ON.
pub(super) fn conditions(table: &mut TableWithJoins, change: &impl Fn(&mut Expr)) {
    let factor = |factor: &mut TableFactor| {
        if let TableFactor::NestedJoin { table_with_joins, .. } = factor {
            conditions(table_with_joins, change);
        }
    };
    factor(&mut table.relation);
    for join in &mut table.joins {
        factor(&mut join.relation);
        if let Some(JoinConstraint::On(condition)) = constraint(join) {
            change(condition);
        }
    }
}

/// Takes the alias off a USING, and puts its number there.
fn merged(join: &mut Join, number: usize) -> Option<Merged> {
    let Some(JoinConstraint::Using(columns)) = constraint(join) else { return None };
    let last = |columns: &[ObjectName]| columns.last()?.0.last()?.as_ident().map(|i| i.value.clone());
    if last(columns).is_some_and(|l| l.starts_with(MERGED)) {
        return None;
    }
    let alias = last(columns).and_then(|l| l.strip_prefix(JOIN_ALIAS).map(str::to_string));
    if alias.is_some() {
        columns.pop();
    }
    let named = columns.iter().filter_map(|c| c.0.last().and_then(|p| p.as_ident()).cloned()).collect();
    let qualifier = format!("{MERGED}{number}");
    columns.push(ObjectName(vec![ObjectNamePart::Identifier(Ident::with_quote('"', &qualifier))]));
    Some(Merged { qualifier, alias, columns: named })
}

/// `j.*` as its columns.
fn expand(select: &mut Select, merged: &[Merged]) {
    let items = std::mem::take(&mut select.projection);
    for item in items {
        let named = match &item {
            SelectItem::QualifiedWildcard(SelectItemQualifiedWildcardKind::ObjectName(name), _) => {
                match name.0.as_slice() {
                    [ObjectNamePart::Identifier(ident)] => {
                        merged.iter().find(|m| m.alias.as_deref() == Some(fold(ident).as_str()))
                    }
                    _ => None,
                }
            }
            _ => None,
        };
        match named {
            Some(found) => {
                let columns = found.columns.iter().map(|c| found.column(c));
                select.projection.extend(columns.map(SelectItem::UnnamedExpr));
            }
            None => select.projection.push(item),
        }
    }
}

impl Merged {
    fn column(&self, name: &Ident) -> Expr {
        Expr::CompoundIdentifier(vec![Ident::with_quote('"', &self.qualifier), name.clone()])
    }

    fn has(&self, name: &str) -> bool {
        self.columns.iter().any(|c| fold(c) == name)
    }
}

struct Names<'a> {
    found: Found,
    known: &'a Known,
    /// How many queries deep: what a subquery names may be its own.
    depth: usize,
    failed: Option<Error>,
}

impl Names<'_> {
    /// `ROW(j.*)` has the merged columns as fields.
    fn spread(&self, f: &mut Function) {
        let FunctionArguments::List(list) = &mut f.args else { return };
        let value = |e| FunctionArg::Unnamed(FunctionArgExpr::Expr(e));
        for argument in std::mem::take(&mut list.args) {
            let is_meant = |m: &&Merged| match (&argument, &m.alias) {
                (FunctionArg::Unnamed(FunctionArgExpr::QualifiedWildcard(name)), Some(alias)) => is(name, alias),
                _ => false,
            };
            match self.found.merged.iter().find(is_meant) {
                Some(merged) => list.args.extend(merged.columns.iter().map(|c| value(merged.column(c)))),
                None => list.args.push(argument),
            }
        }
    }

    fn meant(&mut self, parts: &[Ident]) -> Option<Expr> {
        match parts {
            [column] if self.depth == 0 && !self.found.natural => {
                let name = fold(column);
                // The join around the others has the column.
                self.found.merged.iter().rev().find(|m| m.has(&name)).map(|m| m.column(column))
            }
            [column] => {
                let (at, name) = (self.known.get(&column.span.start)?, fold(column));
                let is_it = |c: &Ident| c.span.start == *at && fold(c) == name;
                self.found.merged.iter().rev().find(|m| m.columns.iter().any(is_it)).map(|m| m.column(column))
            }
            [table, column] => {
                let (table, name) = (fold(table), fold(column));
                let found = self.found.merged.iter().find(|m| m.alias.as_deref() == Some(table.as_str()))?;
                if !found.has(&name) {
                    let error = Error::new(SqlState::UNDEFINED_COLUMN, format!("column {table}.{name} does not exist"));
                    self.failed.get_or_insert(error);
                    return None;
                }
                Some(found.column(column))
            }
            _ => None,
        }
    }
}

impl VisitorMut for Names<'_> {
    type Break = ();

    fn pre_visit_query(&mut self, _: &mut Query) -> ControlFlow<()> {
        self.depth += 1;
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &mut Query) -> ControlFlow<()> {
        self.depth -= 1;
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        if let Expr::Function(f) = expr
            && plain_name(f) == ROW
        {
            self.spread(f);
        }
        let meant = match expr {
            Expr::Identifier(ident) => self.meant(std::slice::from_ref(ident)),
            Expr::CompoundIdentifier(parts) => self.meant(parts),
            _ => None,
        };
        if let Some(meant) = meant {
            *expr = meant;
        }
        ControlFlow::Continue(())
    }
}
