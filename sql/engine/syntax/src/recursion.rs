//! PostgreSQL's rules for where a recursive WITH query may refer to itself.

use std::ops::ControlFlow;

use sightline_types::error::{Error, Result, SqlState};
use sqlparser::ast::{
    Cte, Expr, Function, JoinOperator, LimitClause, Query, Select, SetExpr, SetOperator, TableFactor, Visitor, With,
};

use crate::parser::clause::with::{is, references};
use crate::walk;
use crate::words::fold;

/// Checks each query of the clause.
///
/// # Errors
/// 42P19 for what can't be computed step by step, 0A000 for what PostgreSQL has not got either.
pub fn check_recursion(with: &With) -> Result<()> {
    if !with.recursive {
        return Ok(());
    }
    mutual(with)?;
    with.cte_tables.iter().try_for_each(check_one)
}

/// Refuses queries that need each other.
fn mutual(with: &With) -> Result<()> {
    let tables = &with.cte_tables;
    let names = tables.iter().map(|cte| fold(&cte.alias.name)).collect::<Vec<_>>();
    let needs = |n: usize, m: usize| references(tables[n].query.as_ref(), &names[m]) > 0;
    let count = tables.len();
    let mut reaches =
        (0..count).map(|n| (0..count).map(|m| n != m && needs(n, m)).collect()).collect::<Vec<Vec<bool>>>();
    for by in 0..count {
        for n in 0..count {
            if reaches[n][by] {
                let further = reaches[by].clone();
                reaches[n].iter_mut().zip(further).for_each(|(known, more)| *known |= more);
            }
        }
    }
    match (0..count).any(|n| reaches[n][n]) {
        true => Err(Error::unsupported("mutual recursion between WITH items is not implemented")),
        false => Ok(()),
    }
}

fn invalid(text: String) -> Error {
    Error::new(SqlState::new("42P19"), text)
}

fn misplaced(name: &str, place: &str) -> Error {
    invalid(format!("recursive reference to query \"{name}\" must not appear {place}"))
}

fn check_one(cte: &Cte) -> Result<()> {
    let name = fold(&cte.alias.name);
    let query = &cte.query;
    if references(query.as_ref(), &name) == 0 {
        return Ok(());
    }
    let SetExpr::SetOperation { op: SetOperator::Union, left, right, .. } = query.body.as_ref() else {
        let text =
            format!("recursive query \"{name}\" does not have the form non-recursive-term UNION [ALL] recursive-term");
        return Err(invalid(text));
    };
    if references(&query.with, &name) > 0 {
        return Err(misplaced(&name, "within a subquery"));
    }
    if references(left.as_ref(), &name) > 0 {
        return Err(misplaced(&name, "within its non-recursive term"));
    }
    let clause = match &query.limit_clause {
        _ if query.order_by.is_some() => Some("ORDER BY"),
        Some(LimitClause::LimitOffset { offset: Some(_), .. }) => Some("OFFSET"),
        Some(_) => Some("LIMIT"),
        None if query.fetch.is_some() => Some("LIMIT"),
        None if !query.locks.is_empty() => Some("FOR UPDATE/SHARE"),
        None => None,
    };
    if let Some(clause) = clause {
        return Err(Error::unsupported(format!("{clause} in a recursive query is not implemented")));
    }
    check_term(right, &name)
}

fn check_term(term: &SetExpr, name: &str) -> Result<()> {
    match term {
        SetExpr::Select(select) => check_select(select, name),
        SetExpr::SetOperation { op, left, right, .. } => {
            let place = match op {
                SetOperator::Intersect => Some("within INTERSECT"),
                SetOperator::Except | SetOperator::Minus => Some("within EXCEPT"),
                SetOperator::Union => None,
            };
            let named = |side: &SetExpr| references(side, name);
            match place {
                Some(place) if named(left) + named(right) > 0 => Err(misplaced(name, place)),
                _ if named(left) + named(right) > 1 => Err(misplaced(name, "more than once")),
                _ => {
                    check_term(left, name)?;
                    check_term(right, name)
                }
            }
        }
        SetExpr::Query(query) if query.with.is_none() => check_term(&query.body, name),
        _ => Ok(()),
    }
}

fn check_select(select: &Select, name: &str) -> Result<()> {
    let mut own = 0;
    for table in &select.from {
        own += check_factor(&table.relation, name)?;
        let mut before = own;
        for join in &table.joins {
            let joined = check_factor(&join.relation, name)?;
            let (nullable_left, nullable_right) = match join.join_operator {
                JoinOperator::Left(_) | JoinOperator::LeftOuter(_) => (false, true),
                JoinOperator::Right(_) | JoinOperator::RightOuter(_) => (true, false),
                JoinOperator::FullOuter(_) => (true, true),
                _ => (false, false),
            };
            if (nullable_left && before > 0) || (nullable_right && joined > 0) {
                return Err(misplaced(name, "within an outer join"));
            }
            before += joined;
            own += joined;
        }
    }
    if own > 1 {
        return Err(misplaced(name, "more than once"));
    }
    if references(select, name) > own {
        return Err(misplaced(name, "within a subquery"));
    }
    if own > 0 && aggregates(select) {
        return Err(invalid("aggregate functions are not allowed in a recursive query's recursive term".to_string()));
    }
    Ok(())
}

/// How often a factor names the query, itself and below.
fn check_factor(factor: &TableFactor, name: &str) -> Result<usize> {
    match factor {
        TableFactor::Table { name: table, .. } => Ok(usize::from(is(table, name))),
        TableFactor::NestedJoin { table_with_joins, .. } => {
            let mut found = check_factor(&table_with_joins.relation, name)?;
            for join in &table_with_joins.joins {
                found += check_factor(&join.relation, name)?;
            }
            Ok(found)
        }
        TableFactor::Derived { subquery, .. } => Ok(references(subquery.as_ref(), name)),
        _ => Ok(0),
    }
}

/// Whether a select list has an aggregate of its own, of the usual ones.
fn aggregates(select: &Select) -> bool {
    struct Find {
        depth: usize,
        found: bool,
    }
    impl Visitor for Find {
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
            if let Expr::Function(Function { name, over: None, .. }) = expr
                && self.depth == 0
            {
                let name = name.0.last().and_then(|p| p.as_ident()).map(fold).unwrap_or_default();
                self.found |= matches!(
                    name.as_str(),
                    "count"
                        | "sum"
                        | "avg"
                        | "min"
                        | "max"
                        | "array_agg"
                        | "string_agg"
                        | "bool_and"
                        | "bool_or"
                        | "every"
                        | "arg_max"
                        | "arg_min"
                        | "count_if"
                        | "median"
                        | "first"
                        | "last"
                );
            }
            ControlFlow::Continue(())
        }
    }
    let mut find = Find { depth: 0, found: false };
    let _: ControlFlow<()> = walk::tree(&select.projection, &mut find);
    find.found
}
