//! Plain queries of the system catalog, answered without a plan of DataFusion.
//!
//! A client that describes one table asks ten questions, each for a few rows. To plan one takes milliseconds, to find its rows
//! microseconds. So a query that only joins, filters and sorts relations of the system is a *lookup*:
//!
//! 1. The analysis tells the type of each expression.
//! 2. [`bind`] orders the joins and makes [`expr`]essions; at the first thing that it does not know, the query is the planner's.
//! 3. [`run`] goes through nested loops, by the indexes of the [kept rows](super::kept_rows). If that takes long, it gives up, and
//!    the query is the planner's after all.

mod bind;
mod expr;
mod run;

use std::ops::ControlFlow;
use std::sync::Arc;

use arrow::array::RecordBatch;
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::relation::{self, Relation};
use sightline_context::catalog::rows::batch;
use sightline_context::query::{self, QueryContext};
use sightline_context::resolve::resolve_relation;
use sightline_syntax::{walk, words};
use sightline_types::column::Column;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;
use sqlparser::ast;

use self::expr::{Expr, Pattern};
use crate::functions::Function;

/// Such a query. It holds nothing of the statement that it was made in.
#[derive(Debug)]
pub struct Lookup {
    pub columns: Arc<[Column]>,
    /// For each column of a `reg*` type, what makes a name of it.
    printers: Vec<Option<&'static Function>>,
    query: Query,
    /// Of all its FROM clauses; a *slot* is a place in here.
    relations: Vec<&'static Relation>,
    patterns: Vec<Pattern>,
}

#[derive(Debug)]
struct Query {
    rows: Rows,
    order: Vec<SortKey>,
    limit: usize,
}

#[derive(Debug)]
enum Rows {
    /// Of a join with a relation that is always empty.
    None,
    /// Behind the columns of the result may stand others, which are sorted by.
    Select {
        joins: Vec<Join>,
        columns: Vec<Expr>,
    },
    Union(Box<[Rows; 2]>),
    Distinct(Box<Rows>),
}

/// One of the nested loops.
#[derive(Debug)]
struct Join {
    slot: usize,
    /// The conditions of a LEFT JOIN.
    left: Option<Vec<Expr>>,
    /// Those that can be told once this relation has a row.
    filters: Vec<Expr>,
}

#[derive(Debug)]
struct SortKey {
    column: usize,
    descending: bool,
    nulls_first: bool,
}

impl Lookup {
    /// Whether the first relation of a query is called as those of the system are, which takes no catalog to tell.
    pub fn is_like(query: &ast::Query) -> bool {
        let first = walk::relations(query, |name| {
            ControlFlow::Break(name.0.first().and_then(|p| p.as_ident()).map(words::fold))
        });
        first.break_value().flatten().is_some_and(|name| name.starts_with("pg_") || name == "information_schema")
    }

    /// None if the query is no lookup, or is wrong.
    pub fn of(ctx: &Arc<QueryContext>, query: &ast::Query) -> Option<Lookup> {
        reads_only_catalog(ctx, query).then(|| bind::lookup(ctx, query, &sightline_analysis::typed(ctx, query)?))?
    }

    /// Its rows; none if the planner is to find them.
    ///
    /// # Errors
    /// Those of the functions that it calls, and 21000.
    pub fn rows(&self, ctx: &QueryContext) -> Result<Option<RecordBatch>> {
        let held = self.columns.iter().zip(&self.printers);
        let held = held.map(|(c, printer)| (c.name.as_str(), if printer.is_some() { &SqlType::Text } else { &c.ty }));
        run::rows(ctx, self)?.map(|rows| batch(held, rows)).transpose()
    }
}

/// Whether all relations of a query are the system's. That may change: a table of the user can take the name of one.
pub fn reads_only_catalog(ctx: &QueryContext, query: &ast::Query) -> bool {
    let mut any = false;
    let other = walk::relations(query, |name| match resolve_relation(ctx, name) {
        // A function; or a fault, which the analysis finds.
        Err(_) if any => ControlFlow::Continue(()),
        Ok(found) if readable(ctx, &found).is_some() => {
            any = true;
            ControlFlow::Continue(())
        }
        _ => ControlFlow::Break(()),
    });
    any && other.is_continue()
}

/// Those of `sys` may have stored rows.
fn readable(ctx: &QueryContext, found: &query::Relation) -> Option<&'static Relation> {
    let query::Relation::System(schema @ ("pg_catalog" | "information_schema"), name) = found else { return None };
    authorize(&ctx.identity, Action::Read(found)).ok().and(relation::find(schema, name))
}
