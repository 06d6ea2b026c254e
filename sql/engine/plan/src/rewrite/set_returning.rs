//! Functions in a select list that return sets (<https://www.postgresql.org/docs/15/functions-srf.html>).
//!
//! Of those that return rows, such as `json_each`, each column is a set of its own here ([`by_columns`]).
//!
//! In a query with an order, `SELECT unnest(a) FROM t ORDER BY b`, PostgreSQL sorts the rows, and then takes their sets
//! apart, so that what comes of one row stays as it was
//! (<https://www.postgresql.org/docs/15/xfunc-sql.html#XFUNC-SQL-FUNCTIONS-RETURNING-SET>). DataFusion takes them apart
//! first, and then knows neither `b` nor how they stood. So the keys, the row and the place in its sets become columns of
//! a query of their own, which is sorted by them, and shows the others ([`in_row_order`]).

use std::collections::HashSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    AccessExpr, Distinct, ExcludeSelectItem, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, GroupByExpr, Ident,
    LimitClause, ObjectName, OrderByExpr, OrderByKind, Query, Select, SelectItem, SetExpr, TableAliasColumnDef,
    TableFactor, Visit, Visitor, VisitorMut, WildcardAdditionalOptions,
};
use sightline_functions::set::SetFunction;
use sightline_passes::lower::set_operations::WITH_TIES;
use sightline_syntax::column_names::column_name;
use sightline_syntax::inspect::{call, quoted_call};
use sightline_syntax::parser::starred;
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::sql_type::SqlType;

use super::calls::strip_schema;
use super::from_functions::{is_number, numbers, series_query, set_returning, table_alias, typed};
use super::select_list::bare;

/// Puts the columns of such functions in the place of their rows, in all select lists.
pub(super) fn by_columns(query: &mut Query) {
    let _: ControlFlow<()> = walk::tree_mut(query, &mut Columns);
}

/// A call of a function that returns rows of several columns.
struct Rows {
    set: &'static SetFunction,
    arguments: Vec<Expr>,
}

impl Rows {
    fn of(expr: &Expr) -> Option<Rows> {
        let f = match expr {
            Expr::Nested(inner) => return Rows::of(inner),
            Expr::Function(f) if f.over.is_none() => f,
            _ => return None,
        };
        let mut name = f.name.clone();
        strip_schema(&mut name);
        let [part] = name.0.as_slice() else { return None };
        let set = sightline_functions::set_function(&fold(part.as_ident()?)).filter(|set| set.columns().len() > 1)?;
        let FunctionArguments::List(list) = &f.args else { return None };
        let argument = |arg: &FunctionArg| match arg {
            FunctionArg::Unnamed(FunctionArgExpr::Expr(e)) => Some(e.clone()),
            _ => None,
        };
        Some(Rows { set, arguments: list.args.iter().map(argument).collect::<Option<_>>()? })
    }

    /// Each column: its name, and its values.
    fn columns(&self) -> impl Iterator<Item = (String, Expr)> + '_ {
        self.set.columns().into_iter().enumerate().map(|(n, field)| {
            let list = quoted_call(&self.set.list_name(n), self.arguments.clone());
            (field.name().clone(), typed(call("unnest", vec![list]), Some(&SqlType::of_field(&field))))
        })
    }
}

struct Columns;

impl VisitorMut for Columns {
    type Break = ();

    fn post_visit_select(&mut self, select: &mut Select) -> ControlFlow<()> {
        let mut items = Vec::with_capacity(select.projection.len());
        for item in std::mem::take(&mut select.projection) {
            let all = match &item {
                SelectItem::UnnamedExpr(expr) => starred(expr).filter(|(_, steps)| steps.is_empty()),
                _ => None,
            };
            if let Some(rows) = all.and_then(|(root, _)| Rows::of(root)) {
                let named = |(name, expr)| SelectItem::ExprWithAlias { expr, alias: Ident::with_quote('"', name) };
                items.extend(rows.columns().map(named));
                continue;
            }
            items.push(match item {
                SelectItem::UnnamedExpr(mut expr) => {
                    let name = column_name(&expr);
                    if taken_apart(&mut expr) {
                        SelectItem::ExprWithAlias { expr, alias: Ident::with_quote('"', name) }
                    } else {
                        SelectItem::UnnamedExpr(expr)
                    }
                }
                SelectItem::ExprWithAlias { mut expr, alias } => {
                    taken_apart(&mut expr);
                    SelectItem::ExprWithAlias { expr, alias }
                }
                other => other,
            });
        }
        select.projection = items;
        ControlFlow::Continue(())
    }
}

/// `(f(x)).a` as the values of a, and `f(x)` as a row of all. False if there is no such call.
fn taken_apart(expr: &mut Expr) -> bool {
    let mut pass = Fields::default();
    let _: ControlFlow<()> = walk::tree_mut(expr, &mut pass);
    pass.found
}

#[derive(Default)]
struct Fields {
    depth: usize,
    found: bool,
}

impl VisitorMut for Fields {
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
        if self.depth > 0 {
            return ControlFlow::Continue(());
        }
        let made = match &*expr {
            Expr::CompoundFieldAccess { root, access_chain } => match access_chain.as_slice() {
                [AccessExpr::Dot(Expr::Identifier(field))] => Rows::of(root).and_then(|rows| {
                    let name = fold(field);
                    rows.columns().find(|(column, _)| *column == name).map(|(_, values)| values)
                }),
                _ => None,
            },
            Expr::Function(_) => Rows::of(expr).map(|rows| Expr::Tuple(rows.columns().map(|(_, e)| e).collect())),
            _ => None,
        };
        if let Some(made) = made {
            *expr = made;
            self.found = true;
        }
        ControlFlow::Continue(())
    }
}

/// How the columns of the keys are called; no user can write it.
const KEY: &str = "\u{1}key";
/// The same of columns whose names are put apart.
const NAMED: &str = "\u{1}named";

/// Sorts the rows of such a query, whose sets are calls of `unnest` by now, as PostgreSQL does.
pub(super) fn in_row_order(query: &mut Query) {
    let SetExpr::Select(select) = query.body.as_ref() else { return };
    let Some(OrderByKind::Expressions(order)) = query.order_by.as_mut().map(|o| &mut o.kind) else { return };
    order.iter_mut().for_each(|by| taken_apart_as(&mut by.expr, &select.projection));
    let mut lists = order.iter().flat_map(|by| lists_of(&by.expr)).collect::<Vec<_>>();
    if lists.is_empty() && lists_of(&select.projection).is_empty() || order.is_empty() || select.distinct.is_some() {
        return;
    }
    if query.limit_clause.as_ref().is_some_and(with_ties) {
        return;
    }
    // What is grouped by has been taken apart before there were groups.
    let later = select.projection.iter().enumerate().filter(|(n, item)| !is_grouped(select, *n, item));
    lists.extend(later.flat_map(|(_, item)| lists_of(item)));
    let mut keys = Vec::new();
    if !lists.is_empty() {
        let Some(row) = row_number() else { return };
        keys.push(row);
        // A set within the arguments of another is taken apart first.
        for level in 1..=lists.iter().map(|list| list.level).max().unwrap_or_default() {
            keys.push(numbers(lists.iter().filter(|l| l.level == level).map(|l| l.expr.clone()).collect()));
        }
    }
    sorted_outside(query, keys);
}

/// A set that is sorted by: the item of the select list that says the same, or one of its own.
fn taken_apart_as(key: &mut Expr, items: &[SelectItem]) {
    let mut set = bare(key).clone();
    set_returning(&mut set);
    if lists_of(&set).is_empty() {
        return;
    }
    let same = |item: &SelectItem| match item {
        SelectItem::ExprWithAlias { expr, alias } if *expr == set => Some(Expr::Identifier(alias.clone())),
        _ => None,
    };
    *key = items.iter().find_map(same).unwrap_or(set);
}

/// Whether GROUP BY names an item of the select list: by its number, its name, or as it is written.
fn is_grouped(select: &Select, n: usize, item: &SelectItem) -> bool {
    let GroupByExpr::Expressions(keys, _) = &select.group_by else { return false };
    let (expr, name) = match item {
        SelectItem::UnnamedExpr(expr) => (expr, None),
        SelectItem::ExprWithAlias { expr, alias } => (expr, Some(fold(alias))),
        _ => return false,
    };
    keys.iter().any(|key| match key {
        Expr::Identifier(key) if name.as_ref().is_some_and(|name| *name == fold(key)) => true,
        key if is_number(key) => key.to_string() == (n + 1).to_string(),
        key => bare(key) == bare(expr),
    })
}

/// Sorts a query from outside of its select list: what it is ordered by becomes columns that are not shown, `further` keys
/// behind the others.
pub(super) fn sorted_outside(query: &mut Query, further: Vec<Expr>) {
    let SetExpr::Select(select) = query.body.as_ref() else { return };
    let Some(OrderByKind::Expressions(order)) = query.order_by.as_ref().map(|o| &o.kind) else { return };
    let (mut select, mut order) = ((**select).clone(), order.clone());
    let mut hidden = Vec::new();
    for by in &mut order {
        if !is_number(&by.expr) && !is_output(&by.expr, &select) {
            let key = Expr::Identifier(column(hidden.len()));
            hidden.push(std::mem::replace(&mut by.expr, key));
        }
    }
    for key in further {
        order.push(OrderByExpr::from(column(hidden.len())));
        hidden.push(key);
    }
    let names = (0..hidden.len()).map(|n| ObjectName::from(vec![column(n)])).collect();
    let keys = hidden.into_iter().enumerate();
    select.projection.extend(keys.map(|(n, expr)| SelectItem::ExprWithAlias { expr, alias: column(n) }));
    let Some(sorted) = around(select, names) else { return };
    *query.body = sorted;
    if let Some(by) = &mut query.order_by {
        by.kind = OrderByKind::Expressions(order);
    }
}

fn column(n: usize) -> Ident {
    Ident::with_quote('"', format!("{KEY}{n}"))
}

/// `SELECT * FROM` the select, without columns of these names.
fn around(select: Select, names: Vec<ObjectName>) -> Option<SetExpr> {
    let mut body = SetExpr::Select(Box::new(select));
    names_apart(&mut body);
    let mut outer = around_body(body)?;
    let SetExpr::Select(shown) = &mut outer else { return None };
    let opt_exclude = Some(ExcludeSelectItem::Multiple(names));
    shown.projection = vec![SelectItem::Wildcard(WildcardAdditionalOptions { opt_exclude, ..Default::default() })];
    Some(outer)
}

/// `SELECT * FROM` the body of a query.
pub(super) fn around_body(body: SetExpr) -> Option<SetExpr> {
    let mut inner = sightline_syntax::parser::query("SELECT 1").ok()?;
    *inner.body = body;
    let alias = Some(table_alias("sets"));
    let relation = TableFactor::Derived { lateral: false, subquery: Box::new(inner), alias, sample: None };
    Some(*series_query(relation)?.body)
}

/// `SELECT lower(name) AS name, unnest(tags) FROM t`: beside a set the planner would take the name of the first column for
/// that of the table's, too. So what is called as a column that the list reads gets its name from a query around.
pub(super) fn named(query: &mut Query) {
    let outputs = |select: &Select, by: &OrderByExpr| is_number(&by.expr) || is_output(&by.expr, select);
    let sorted = match (query.order_by.as_ref().map(|o| &o.kind), query.body.as_ref()) {
        (None, _) => true,
        (Some(OrderByKind::Expressions(order)), SetExpr::Select(select)) => order.iter().all(|by| outputs(select, by)),
        // The columns of a UNION are sorted by their names.
        (_, body) => !matches!(body, SetExpr::Select(_)),
    };
    if sorted {
        names_apart(&mut query.body);
    }
}

/// `unnest((SELECT a FROM t)), unnest((SELECT a FROM u))`: the planner tells sets apart by their names, and calls a subquery as its
/// column. So that gets a name which only the same query has.
pub(super) fn subqueries_apart(within: &mut Expr) {
    if lists_of(within).is_empty() {
        return;
    }
    let _: ControlFlow<()> = walk::expressions_mut(within, |expr| {
        let Expr::Subquery(query) = expr else { return ControlFlow::Continue(()) };
        let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(query.to_string());
        let name = format!("{NAMED}{hash}");
        if query.order_by.is_none()
            && let SetExpr::Select(select) = query.body.as_mut()
            && let [SelectItem::UnnamedExpr(expr)] = select.projection.as_slice()
        {
            select.projection =
                vec![SelectItem::ExprWithAlias { expr: expr.clone(), alias: Ident::with_quote('"', name) }];
        } else {
            let mut alias = table_alias("sets");
            alias.columns.push(TableAliasColumnDef::from_name(name));
            let relation =
                TableFactor::Derived { lateral: false, subquery: query.clone(), alias: Some(alias), sample: None };
            if let Some(named) = series_query(relation) {
                **query = named;
            }
        }
        ControlFlow::Continue(())
    });
}

/// Makes a WITH query with sets or several group keys a relation in FROM. Its wrong functional dependencies are then cleared
/// before the planner adds keys to a GROUP BY above it.
pub(super) fn as_relations(query: &mut Query) {
    let Some(with) = query.with.as_mut() else { return };
    for cte in &mut with.cte_tables {
        let mut body = cte.query.body.as_ref();
        while let SetExpr::Query(nested) = body {
            body = &nested.body;
        }
        // A recursive query is a UNION.
        let SetExpr::Select(select) = body else { continue };
        let has_keys = matches!(&select.group_by, GroupByExpr::Expressions(keys, _) if keys.len() > 1);
        if !has_keys && lists_of(&select.projection).is_empty() {
            continue;
        }
        let alias = Some(table_alias("sets"));
        let relation = TableFactor::Derived { lateral: false, subquery: cte.query.clone(), alias, sample: None };
        if let Some(query) = series_query(relation) {
            *cte.query = query;
        }
    }
}

fn names_apart(body: &mut SetExpr) {
    let select = match body {
        SetExpr::Select(select) => select,
        SetExpr::SetOperation { left, right, .. } => {
            names_apart(left);
            return names_apart(right);
        }
        _ => return,
    };
    if lists_of(&select.projection).is_empty() {
        return;
    }
    let mut read = HashSet::new();
    let _ = walk::expressions(&select.projection, |expr| {
        read.extend(match expr {
            Expr::Identifier(name) => Some(fold(name)),
            Expr::CompoundIdentifier(parts) => parts.last().map(fold),
            _ => None,
        });
        ControlFlow::<()>::Continue(())
    });
    let is_column = |expr: &Expr| matches!(expr, Expr::Identifier(_) | Expr::CompoundIdentifier(_));
    let hidden = |item: &SelectItem| match item {
        SelectItem::ExprWithAlias { expr, alias } => {
            !is_column(expr) && read.contains(&fold(alias)) && lists_of(expr).is_empty()
        }
        _ => false,
    };
    let apart = select.projection.iter().map(hidden).collect::<Vec<_>>();
    if !apart.contains(&true) || matches!(select.distinct, Some(Distinct::On(_))) {
        return;
    }
    let mut inner = select.clone();
    let mut shown = Vec::with_capacity(apart.len());
    for (n, (item, apart)) in inner.projection.iter_mut().zip(apart).enumerate() {
        let alias = match &*item {
            SelectItem::ExprWithAlias { alias, .. } => alias.clone(),
            SelectItem::UnnamedExpr(expr) if is_column(expr) => Ident::with_quote('"', column_name(expr)),
            // What a star stands for, nobody knows here.
            _ => return,
        };
        let mut name = alias.clone();
        if let SelectItem::ExprWithAlias { alias, .. } = item
            && apart
        {
            name = Ident::with_quote('"', format!("{NAMED}{n}"));
            alias.clone_from(&name);
        }
        shown.push(SelectItem::ExprWithAlias { expr: Expr::Identifier(name), alias });
    }
    if let Some(mut outer) = around_body(SetExpr::Select(inner))
        && let SetExpr::Select(select) = &mut outer
    {
        select.projection = shown;
        *body = outer;
    }
}

/// The number of a row; the cast hides from the planner that no other row has it, which is over once its sets are taken
/// apart.
fn row_number() -> Option<Expr> {
    let query = sightline_syntax::parser::query("SELECT CAST(row_number() OVER () AS bigint)").ok()?;
    let SetExpr::Select(select) = *query.body else { return None };
    match select.projection.into_iter().next()? {
        SelectItem::UnnamedExpr(expr) => Some(expr),
        _ => None,
    }
}

/// Whether it is a column of the select list by its name.
fn is_output(expr: &Expr, select: &Select) -> bool {
    let Expr::Identifier(name) = expr else { return false };
    let named =
        |item: &SelectItem| matches!(item, SelectItem::ExprWithAlias { alias, .. } if fold(alias) == fold(name));
    select.projection.iter().any(named)
}

fn with_ties(limit: &LimitClause) -> bool {
    matches!(limit, LimitClause::LimitOffset { limit: Some(Expr::Function(f)), .. } if f.name.to_string() == WITH_TIES)
}

/// A list that is taken apart, and of how many levels of such lists it is the outermost.
struct List {
    expr: Expr,
    level: usize,
}

/// The lists that are taken apart, those of subqueries aside.
fn lists_of(within: &impl Visit) -> Vec<List> {
    let mut lists = Lists::default();
    let _: ControlFlow<()> = walk::tree(within, &mut lists);
    lists.found
}

/// What `unnest` takes apart.
fn list_of(expr: &Expr) -> Option<&Expr> {
    let Expr::Function(f) = expr else { return None };
    let FunctionArguments::List(arguments) = &f.args else { return None };
    match arguments.args.as_slice() {
        [FunctionArg::Unnamed(FunctionArgExpr::Expr(list))] if f.name.to_string().eq_ignore_ascii_case("unnest") => {
            Some(list)
        }
        _ => None,
    }
}

#[derive(Default)]
struct Lists {
    depth: usize,
    /// For each list around: how many levels there are within.
    around: Vec<usize>,
    found: Vec<List>,
}

impl Visitor for Lists {
    type Break = ();

    fn pre_visit_query(&mut self, _: &Query) -> ControlFlow<()> {
        self.depth += 1;
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &Query) -> ControlFlow<()> {
        self.depth -= 1;
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<()> {
        if self.depth == 0 && list_of(expr).is_some() {
            self.around.push(0);
        }
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expr: &Expr) -> ControlFlow<()> {
        if self.depth == 0
            && let Some(list) = list_of(expr)
        {
            let level = self.around.pop().unwrap_or_default() + 1;
            if let Some(within) = self.around.last_mut() {
                *within = level.max(*within);
            }
            self.found.push(List { expr: list.clone(), level });
        }
        ControlFlow::Continue(())
    }
}
