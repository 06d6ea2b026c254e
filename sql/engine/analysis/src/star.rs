//! The columns of `* EXCLUDE (…)`, and of any `*` that the planner must see as a list.

use std::collections::HashSet;

use datafusion::sql::sqlparser::ast::{
    ExcludeSelectItem, Expr, GroupByExpr, Ident, ObjectName, Select, SelectItem, Spanned, Value,
};
use sightline_context::external::is_hidden_column;
use sightline_syntax::column_names::is_hidden;
use sightline_syntax::words::fold;
use sightline_types::error::{Result, SqlState};

use crate::Analysis;
use crate::scope::{Column, Table};

/// The names after the EXCLUDE of a select item.
pub fn list_excluded(item: &SelectItem) -> &[ObjectName] {
    let (SelectItem::Wildcard(options) | SelectItem::QualifiedWildcard(_, options)) = item else { return &[] };
    match &options.opt_exclude {
        Some(ExcludeSelectItem::Single(name)) => std::slice::from_ref(name),
        Some(ExcludeSelectItem::Multiple(names)) => names,
        None => &[],
    }
}

/// Whether a SELECT has EXCLUDE or GROUP BY ALL, or groups by a position that depends on a `*`.
pub fn needs_column_lists(select: &Select) -> bool {
    matches!(select.group_by, GroupByExpr::All(_))
        || groups_by_starred(select)
        || select.projection.iter().any(|item| !list_excluded(item).is_empty())
}

/// Whether GROUP BY has the position of a column in or after a `*`.
pub(crate) fn groups_by_starred(select: &Select) -> bool {
    let is_star = |item: &SelectItem| matches!(item, SelectItem::Wildcard(_) | SelectItem::QualifiedWildcard(..));
    let GroupByExpr::Expressions(items, _) = &select.group_by else { return false };
    let Some(before) = select.projection.iter().position(is_star) else { return false };
    let mut keys = Vec::new();
    items.iter().for_each(|item| crate::select::flatten(item, &mut keys));
    keys.into_iter().any(|key| {
        let Expr::Value(literal) = crate::bare(key) else { return false };
        matches!(&literal.value, Value::Number(digits, _) if digits.parse().is_ok_and(|at: usize| at > before))
    })
}

/// Whether `c` or `t.c` means this column.
pub(crate) fn names_column(name: &ObjectName, table: &str, column: &str) -> bool {
    let mut parts = name.0.iter().rev().filter_map(|part| part.as_ident()).map(fold);
    parts.next().is_some_and(|last| last == column) && parts.next().is_none_or(|qualifier| qualifier == table)
}

/// A column under a `*`.
struct Starred<'t> {
    column: &'t Column,
    /// The name of the relation that it comes from.
    source: &'t str,
    /// Whether it must be named without that.
    is_bare: bool,
}

impl Starred<'_> {
    fn build_reference(&self) -> Expr {
        name_column((!self.is_bare).then_some(self.source), &self.column.name)
    }
}

/// The columns of one entry of FROM. Those of a join with USING are traced to its sides.
fn list_starred(tables: &[Table], number: usize) -> impl Iterator<Item = Starred<'_>> {
    let table = &tables[number];
    table.columns.iter().enumerate().map(move |(n, column)| {
        if table.qualifies {
            return Starred { column, source: &table.name, is_bare: false };
        }
        let is_same = |other: &&Column| other.name == column.name;
        let mut sides =
            tables[..number].iter().filter(|t| t.qualifies && !t.shows && t.columns.iter().any(|c| is_same(&c)));
        let source = sides.nth(table.columns[..n].iter().filter(is_same).count()).map_or("", |side| side.name.as_str());
        let is_unique = tables.iter().filter(|t| t.shows).flat_map(|t| &t.columns).filter(is_same).count() == 1;
        Starred { column, source, is_bare: is_unique || source.is_empty() }
    })
}

impl Analysis<'_> {
    /// As [`starred`](Analysis::starred), without the columns that `item` excludes.
    ///
    /// # Errors
    /// 42703 for an excluded column that is not among them.
    pub(crate) fn expand_star(
        &self,
        (select, item): (&Select, &SelectItem),
        level: usize,
        only: Option<usize>,
    ) -> Result<Option<Vec<Column>>> {
        let all = self.starred(level, only);
        let tables = &self.scopes[level].tables;
        let hides = |table: &Table, column: &str| table.oid.is_some_and(|oid| is_hidden_column(self.ctx, oid, column));
        let has_hidden = |table: &Table| table.columns.iter().any(|column| hides(table, &column.name));
        if all.is_none() || !(needs_column_lists(select) || tables.iter().any(has_hidden)) {
            return Ok(all);
        }
        let covered = (0..tables.len()).filter(|n| only.map_or(tables[*n].shows, |only| only == *n));
        let mut columns = covered.flat_map(|n| list_starred(tables, n)).collect::<Vec<_>>();
        let means = |name: &ObjectName, starred: &Starred| names_column(name, starred.source, &starred.column.name);
        let excluded = list_excluded(item);
        if let Some(name) = excluded.iter().find(|name| !columns.iter().any(|starred| means(name, starred))) {
            let shown = name.0.iter().filter_map(|part| part.as_ident()).map(fold).collect::<Vec<_>>().join(".");
            let message = format!("column \"{shown}\" in EXCLUDE list does not exist");
            return Err(self.error(SqlState::UNDEFINED_COLUMN, message, name.span().start));
        }
        columns.retain(|starred| !is_hidden(&starred.column.name) && !excluded.iter().any(|name| means(name, starred)));
        columns.retain(|starred| !tables.iter().any(|t| t.name == starred.source && hides(t, &starred.column.name)));
        // No reference tells two columns of one name apart, so their `*` is left to the planner.
        let mut names = HashSet::new();
        let are_distinct = columns.iter().all(|starred| names.insert((starred.source, &starred.column.name)));
        if are_distinct && level == self.scopes.len() - 1 {
            let address = std::ptr::from_ref(item).addr();
            self.meanings
                .borrow_mut()
                .column_lists
                .insert(address, columns.iter().map(Starred::build_reference).collect());
        }
        Ok(Some(columns.into_iter().map(|starred| starred.column.clone()).collect()))
    }

    /// Notes the columns of a `*` over these tables as values of the groups, if a subquery needs one of their aggregates.
    pub(crate) fn lend_star(&self, (select, item): (&Select, &SelectItem), covered: &[usize]) {
        let Some(scope) = self.scopes.last().filter(|scope| scope.lends && !covered.is_empty()) else { return };
        let columns = covered.iter().flat_map(|n| list_starred(&scope.tables, *n));
        let shown = columns.filter(|starred| !is_hidden(&starred.column.name));
        let columns = Vec::from_iter(shown.map(|starred| starred.build_reference()));
        let mut meanings = self.meanings.borrow_mut();
        meanings.of_groups.entry(select.select_token.0.span.start).or_default().extend(columns.iter().cloned());
        meanings.grouped_stars.insert(item.span().start, columns);
    }
}

/// A reference to a column, without a position.
pub(crate) fn name_column(table: Option<&str>, column: &str) -> Expr {
    let quote = |name: &str| Ident::with_quote('"', name);
    match table {
        Some(table) => Expr::CompoundIdentifier(vec![quote(table), quote(column)]),
        None => Expr::Identifier(quote(column)),
    }
}
