//! PostgreSQL's analysis of a statement: what names, functions and operators mean, and of what types all is. It finds
//! faults, with their places in the text, and makes nothing; the planner plans what passes.
//!
//! DataFusion plans more than PostgreSQL allows, casts where PostgreSQL refuses, and names in its errors neither types
//! as PostgreSQL does nor places. So a statement passes through here first:
//!
//! 1. [`from`] puts the tables of FROM into a [`scope`], where names are found.
//! 2. [`select`] goes through the clauses in PostgreSQL's order, since the first fault is the one that is told.
//! 3. [`expression`], [`comparison`] and [`call`] give each expression its type: [`overload`] chooses functions and operators by
//!    PostgreSQL's rules over its own catalog, [`types`] knows its casts. A string literal that gets a type is read at
//!    once, so that a bad one is told with its place.
//! 4. [`parameters`] get the types of what they first stand beside.
//! 5. [`grouping`] looks for columns outside of GROUP BY.
//!
//! What PostgreSQL has not (functions of ours, types of users) has an open type, of which nothing is said: a fault told
//! here is one for sure, and what is not sure is left to the planner.

mod call;
mod change;
mod column_use;
mod comparison;
mod definition;
mod expression;
mod from;
mod grouping;
mod merge;
pub mod overload;
mod parameters;
mod place;
pub mod printed;
mod scope;
mod select;
mod star;
mod typed;
pub mod types;
mod view;
mod write;

use std::cell::RefCell;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use datafusion::sql::sqlparser::ast::{self, Expr, WindowSpec};
use datafusion::sql::sqlparser::tokenizer::Location;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::Statement;
use sightline_syntax::parser::change::Change;
use sightline_syntax::parser::definition::CreateTable;
use sightline_syntax::parser::index::CreateIndex;
use sightline_syntax::parser::merge::Merge;
use sightline_types::codec::Style;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

pub use self::call::routine;
pub use self::column_use::{ColumnRename, ColumnUses};
pub use self::expression::bare;
use self::parameters::Parameters;
use self::place::Places;
pub use self::printed::{is_call, printed, printed_condition};
use self::scope::{Place, Scope};
pub use self::star::{list_excluded, needs_column_lists};
pub use self::typed::{Typed, typed};
pub use self::view::view;

/// The part of a query that an expression stands in, which decides what it may hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Clause {
    Select,
    Join,
    FromFunction,
    /// The time that a table is read as of.
    AsOf,
    Where,
    Having,
    Filter,
    GroupBy,
    OrderBy,
    Limit,
    Offset,
    Values,
    /// PARTITION BY and ORDER BY of a window.
    Window,
    /// Of a table.
    Check,
    Default,
    /// What UPDATE sets.
    Update,
    Returning,
    /// AND of a MERGE's WHEN.
    MergeWhen,
    /// The expression of a generated column.
    Generated,
    /// Of an index.
    Key,
    Predicate,
}

impl Clause {
    fn shown(self) -> &'static str {
        match self {
            Clause::Select => "SELECT",
            Clause::Join => "JOIN conditions",
            Clause::FromFunction => "functions in FROM",
            Clause::AsOf => "FOR SYSTEM_TIME AS OF",
            Clause::Where => "WHERE",
            Clause::Having => "HAVING",
            Clause::Filter => "FILTER",
            Clause::GroupBy => "GROUP BY",
            Clause::OrderBy => "ORDER BY",
            Clause::Limit => "LIMIT",
            Clause::Offset => "OFFSET",
            Clause::Values => "VALUES",
            Clause::Window => "window definitions",
            Clause::Check => "check constraints",
            Clause::Default => "DEFAULT expressions",
            Clause::Update => "UPDATE",
            Clause::Returning => "RETURNING",
            Clause::MergeWhen => "MERGE WHEN conditions",
            Clause::Generated => "column generation expressions",
            Clause::Key => "index expressions",
            Clause::Predicate => "index predicates",
        }
    }
}

/// Looks through one statement.
struct Analysis<'a> {
    ctx: &'a Arc<QueryContext>,
    places: Places<'a>,
    /// Characters of the text before the statement.
    skipped: usize,
    parameters: Parameters,
    style: Style,
    scopes: Vec<Scope>,
    /// What columns' names were found to mean, by the address of the expression.
    meant: HashMap<usize, Place>,
    /// Aggregates by the address of their call, and the level of the query that they belong to.
    aggregates: HashMap<usize, usize>,
    /// Windows of OVER, looked at once all else of their query has been.
    windows: Vec<&'a WindowSpec>,
    /// The columns of the first terms of recursive queries, by the address of the term, until the whole is looked at.
    first_terms: HashMap<usize, select::Columns>,
    /// Where the last set-returning function stands.
    last_set: Option<Location>,
    /// What is found out for the planner.
    meanings: RefCell<ResolvedNames>,
    /// Only if somebody asks for the types of all expressions.
    typed: Option<RefCell<Typed>>,
    /// For each aggregate around: the level of the innermost column in it, and whether another aggregate is in it.
    around: Vec<call::Around>,
    /// Only while the uses of one column are searched for.
    column_uses: Option<ColumnUses>,
    routines: routine::RoutineState,
}

/// Refuses a query that PostgreSQL refuses. The answer is `declared` with the types that it gives the other parameters, as
/// far as they are known here; so it is of the checks below.
///
/// # Errors
/// PostgreSQL's of its analysis, with their places.
pub fn check_query(
    ctx: &Arc<QueryContext>,
    statement: &Statement,
    query: &ast::Query,
    declared: &[Option<SqlType>],
) -> Result<Vec<Option<SqlType>>> {
    let text = format!("{}{}", statement.before, statement.text);
    let mut analysis = Analysis::new(ctx, &statement.before, &text, declared);
    analysis.query(query)?;
    analysis.told(declared)
}

/// What names mean that the planner would not find out, by their places.
#[derive(Debug, Default)]
pub struct ResolvedNames {
    /// Names that stand for whole rows of a relation.
    pub rows: HashSet<Location>,
    /// Columns of queries further out, as items of a select list.
    pub outer: HashSet<Location>,
    /// Columns of queries further out whose relation is called as a column at hand, each with the relation's schema, or a
    /// name that stands for none.
    pub further: HashMap<Location, String>,
    /// Calls of aggregates that belong to a query further out.
    pub aggregates: HashSet<Location>,
    /// Of the queries that these belong to, by the place of SELECT: all aggregates and keys that are named once there are groups.
    pub of_groups: HashMap<Location, Vec<Expr>>,
    /// The columns of each `*` in their select lists, by its place.
    pub grouped_stars: HashMap<Location, Vec<Expr>>,
    /// The items of their select lists that GROUP BY names by a number or an alias.
    pub group_keys: HashMap<Location, Expr>,
    /// The columns of WITH queries that have a SEARCH or CYCLE clause, without those that it adds.
    pub searched: HashMap<Location, Vec<String>>,
    /// The columns of `t.*` where t is a relation of a query further out.
    pub stars: HashMap<Location, Vec<String>>,
    /// The columns that a NATURAL JOIN merges, by the place of its right side.
    pub natural: HashMap<Location, Vec<String>>,
    /// Names that stand for a column which a join merges, each with the place where its USING names that; nowhere, if it is NATURAL.
    pub merged: HashMap<Location, Location>,
    /// The columns that GROUP BY need not name, since the primary key of their table is grouped by. The key is the address of
    /// the SELECT, because the expansions of macros repeat positions.
    pub dependent_columns: HashMap<usize, Vec<Expr>>,
    /// The columns of each `*` in a SELECT with EXCLUDE or GROUP BY ALL, by the address of the item.
    pub column_lists: HashMap<usize, Vec<Expr>>,
    /// Columns beside a `*` whose names no other column has.
    pub alone: HashSet<Location>,
    /// The types of literals that were written without one, as far as the planner would not find them out.
    pub literals: HashMap<Location, SqlType>,
    /// The columns of tables and views that are read: the relation's OID, and the place among its columns.
    pub read: HashSet<(u32, usize)>,
    /// The relations of columns that are named alone where other relations are hidden, as one side of a MERGE is.
    pub sided: HashMap<Location, String>,
}

/// What names mean in a query that PostgreSQL does not refuse.
/// `declared` are the types of its parameters, as far as they are known.
pub fn meanings(ctx: &Arc<QueryContext>, query: &ast::Query, declared: &[Option<SqlType>]) -> ResolvedNames {
    let mut analysis = Analysis::new(ctx, "", "", declared);
    // What is wrong with it is found by others.
    let _: Result<()> = analysis.query(query).map(drop);
    analysis.meanings.into_inner()
}

/// As [`meanings`], of a MERGE.
pub fn merge_meanings(ctx: &Arc<QueryContext>, merge: &Merge) -> ResolvedNames {
    let mut analysis = Analysis::new(ctx, "", "", &[]);
    let _: Result<()> = analysis.merge(merge);
    analysis.meanings.into_inner()
}

/// Refuses an INSERT that PostgreSQL refuses.
///
/// # Errors
/// As [`check_query`].
pub fn check_insert(
    ctx: &Arc<QueryContext>,
    statement: &Statement,
    insert: &ast::Insert,
    declared: &[Option<SqlType>],
) -> Result<Vec<Option<SqlType>>> {
    let text = format!("{}{}", statement.before, statement.text);
    let mut analysis = Analysis::new(ctx, &statement.before, &text, declared);
    analysis.insert(insert)?;
    analysis.told(declared)
}

/// Refuses an UPDATE or DELETE that PostgreSQL refuses.
///
/// # Errors
/// As [`check_query`].
pub fn check_change(
    ctx: &Arc<QueryContext>,
    statement: &Statement,
    change: &Change,
    declared: &[Option<SqlType>],
) -> Result<Vec<Option<SqlType>>> {
    let text = format!("{}{}", statement.before, statement.text);
    let mut analysis = Analysis::new(ctx, &statement.before, &text, declared);
    analysis.change(change)?;
    analysis.told(declared)
}

/// Refuses a MERGE that PostgreSQL refuses.
///
/// # Errors
/// As [`check_query`].
pub fn check_merge(
    ctx: &Arc<QueryContext>,
    statement: &Statement,
    merge: &Merge,
    declared: &[Option<SqlType>],
) -> Result<Vec<Option<SqlType>>> {
    let text = format!("{}{}", statement.before, statement.text);
    let mut analysis = Analysis::new(ctx, &statement.before, &text, declared);
    analysis.merge(merge)?;
    analysis.told(declared)
}

/// Refuses a CREATE TABLE that PostgreSQL refuses.
///
/// # Errors
/// As [`check_query`].
pub fn check_table(ctx: &Arc<QueryContext>, statement: &Statement, table: &CreateTable) -> Result<()> {
    let text = format!("{}{}", statement.before, statement.text);
    Analysis::new(ctx, &statement.before, &text, &[]).table_definition(table)
}

/// Refuses a CREATE INDEX that PostgreSQL refuses.
///
/// # Errors
/// As [`check_query`].
pub fn check_index(
    ctx: &Arc<QueryContext>,
    statement: &Statement,
    index: &CreateIndex,
    table: &TableDef,
) -> Result<()> {
    let text = format!("{}{}", statement.before, statement.text);
    Analysis::new(ctx, &statement.before, &text, &[]).index_definition(index, table)
}

impl<'a> Analysis<'a> {
    fn new(ctx: &'a Arc<QueryContext>, before: &str, text: &'a str, declared: &[Option<SqlType>]) -> Analysis<'a> {
        Analysis {
            ctx,
            places: Places::new(text),
            skipped: before.chars().count(),
            parameters: Parameters::new(declared),
            style: Style { now_us: Some(ctx.now_us), ..ctx.settings.style().clone() },
            scopes: vec![],
            meant: HashMap::new(),
            aggregates: HashMap::new(),
            windows: vec![],
            first_terms: HashMap::new(),
            last_set: None,
            meanings: RefCell::default(),
            typed: None,
            around: vec![],
            column_uses: None,
            routines: routine::RoutineState::default(),
        }
    }

    fn error(&self, code: SqlState, message: impl Into<String>, at: Location) -> Error {
        self.placed(Error::new(code, message), at)
    }

    /// An error of others, with its place.
    fn placed(&self, error: Error, at: Location) -> Error {
        match self.places.position(at) {
            Some(position) => error.position(position.saturating_sub(self.skipped).max(1)),
            None => error,
        }
    }

    /// An error at an expression.
    fn error_at(&self, code: SqlState, message: impl Into<String>, expr: &Expr) -> Error {
        self.error(code, message, self.places.start(expr))
    }

    fn scope(&mut self) -> &mut Scope {
        self.scopes.last_mut().expect("a query is being looked at")
    }

    fn clause(&self) -> Clause {
        self.scopes.last().map_or(Clause::Select, |s| s.clause)
    }

    /// Does something in a clause.
    fn within<T>(&mut self, clause: Clause, work: impl FnOnce(&mut Analysis<'a>) -> Result<T>) -> Result<T> {
        let before = std::mem::replace(&mut self.scope().clause, clause);
        let done = work(self);
        self.scope().clause = before;
        done
    }
}
