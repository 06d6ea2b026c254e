//! From a query that has passed the analysis to a lookup. `None` always means that the query is left to the planner.

use sightline_analysis::{Typed, bare};
use sightline_context::catalog::relation::Relation;
use sightline_context::query::QueryContext;
use sightline_context::resolve::resolve_relation;
use sightline_syntax::column_names::column_name;
use sightline_syntax::words::fold;
use sightline_types::column::Column;
use sqlparser::ast::{self, JoinOperator, SelectItem, SetExpr, SetQuantifier, TableFactor};

use super::expr::{Expr, Kind, Pattern, printer};
use super::{Join, Lookup, Query, Rows, SortKey, readable};

/// Sets of slots are the bits of a number.
const SLOTS_MAX: usize = u64::BITS as usize;

pub(super) struct Binder<'a> {
    pub(super) ctx: &'a QueryContext,
    pub(super) typed: &'a Typed,
    pub(super) patterns: Vec<Pattern>,
    relations: Vec<&'static Relation>,
    /// The relations that can be named here and their slots, those of the innermost query last.
    visible: Vec<(String, usize)>,
    /// The slots that the expression at hand has named.
    reads: u64,
}

/// A relation of FROM.
struct Source<'q> {
    name: String,
    slot: usize,
    left: bool,
    on: Option<&'q ast::Expr>,
    /// The first source that its ON sees.
    first: usize,
}

/// One of the conditions that AND joins, and the slots that it reads.
type Condition = (Expr, u64);

pub(super) fn lookup(ctx: &QueryContext, query: &ast::Query, typed: &Typed) -> Option<Lookup> {
    let new = || Binder { ctx, typed, patterns: Vec::new(), relations: Vec::new(), visible: Vec::new(), reads: 0 };
    let kinds = typed.columns.iter().map(|(_, ty)| Kind::of(ty)).collect::<Option<Vec<_>>>()?;
    let mut binder = new();
    let bound = binder.query(query, &kinds)?;
    let origins = new().origins(query).unwrap_or_default().into_iter().chain(std::iter::repeat((0, 0)));
    let column = |((name, ty), (table, number))| Column { name, ty, table, number, collation: None };
    Some(Lookup {
        columns: typed.columns.iter().cloned().zip(origins).map(column).collect(),
        printers: typed.columns.iter().map(|(_, ty)| printer(ty)).collect(),
        query: bound,
        relations: binder.relations,
        patterns: binder.patterns,
    })
}

impl Binder<'_> {
    /// `kinds` are those that its columns must have, if that matters.
    pub(super) fn query(&mut self, query: &ast::Query, kinds: &[Kind]) -> Option<Query> {
        if query.with.is_some() || query.fetch.is_some() || !query.locks.is_empty() {
            return None;
        }
        let limit = match &query.limit_clause {
            None => usize::MAX,
            Some(ast::LimitClause::LimitOffset { limit: Some(limit), offset: None, .. }) => number(limit)?,
            Some(_) => return None,
        };
        let keys = match query.order_by.as_ref().map(|by| &by.kind) {
            None => &[][..],
            Some(ast::OrderByKind::Expressions(keys)) => keys,
            Some(ast::OrderByKind::All(_)) => return None,
        };
        let names = names(&query.body)?;
        let (mut order, mut hidden) = (Vec::new(), Vec::new());
        for key in keys {
            let shown = match bare(&key.expr) {
                ast::Expr::Identifier(name) => names.iter().position(|known| *known == fold(name)),
                other => number(other).and_then(|n| n.checked_sub(1)),
            };
            let (column, descending) = (shown.unwrap_or(names.len() + hidden.len()), key.options.asc == Some(false));
            hidden.extend(shown.is_none().then_some(&key.expr));
            order.push(SortKey { column, descending, nulls_first: key.options.nulls_first.unwrap_or(descending) });
        }
        Some(Query { rows: self.rows(&query.body, kinds, &hidden)?, order, limit })
    }

    fn rows(&mut self, body: &SetExpr, kinds: &[Kind], hidden: &[&ast::Expr]) -> Option<Rows> {
        let (rows, distinct) = match body {
            SetExpr::Select(select) if matches!(select.distinct, None | Some(ast::Distinct::Distinct)) => {
                (self.select(select, kinds, hidden)?, select.distinct.is_some())
            }
            SetExpr::SetOperation { op: ast::SetOperator::Union, set_quantifier, left, right } if hidden.is_empty() => {
                let both = [self.rows(left, kinds, &[])?, self.rows(right, kinds, &[])?];
                (Rows::Union(Box::new(both)), *set_quantifier != SetQuantifier::All)
            }
            _ => return None,
        };
        Some(if distinct { Rows::Distinct(Box::new(rows)) } else { rows })
    }

    fn select(&mut self, select: &ast::Select, kinds: &[Kind], hidden: &[&ast::Expr]) -> Option<Rows> {
        let sources = self.sources(select).filter(|all| !all.is_empty() && !self.typed.is_grouped(select))?;
        if sources.iter().any(|source| !source.left && self.relations[source.slot].build.is_none()) {
            return Some(Rows::None);
        }
        let around = self.visible.len();
        let (mut filters, mut waiting) = (Vec::new(), Vec::new());
        for (n, source) in sources.iter().enumerate() {
            self.see(around, &sources[source.first..=n]);
            let mut on = Vec::new();
            if let Some(condition) = source.on {
                self.conditions(condition, if source.left { &mut on } else { &mut filters })?;
            }
            waiting.push((source.slot, source.left.then_some(on)));
        }
        self.see(around, &sources);
        if let Some(condition) = &select.selection {
            self.conditions(condition, &mut filters)?;
        }
        let shown = select.projection.iter().map(item).collect::<Option<Vec<_>>>()?;
        let columns = shown.iter().chain(hidden).enumerate();
        let columns = columns.map(|(n, expr)| self.expr(expr, kinds.get(n).copied().or_else(|| self.kind(expr))?));
        let columns = columns.collect::<Option<_>>()?;
        self.visible.truncate(around);
        Some(Rows::Select { joins: ordered(waiting, filters), columns })
    }

    fn see(&mut self, around: usize, sources: &[Source]) {
        self.visible.truncate(around);
        self.visible.extend(sources.iter().map(|source| (source.name.clone(), source.slot)));
    }

    fn sources<'q>(&mut self, select: &'q ast::Select) -> Option<Vec<Source<'q>>> {
        use sqlparser::ast::JoinConstraint::On;
        let mut sources = Vec::new();
        for from in &select.from {
            let first = sources.len();
            sources.push(Source { first, ..self.source(&from.relation)? });
            for join in &from.joins {
                let (left, on) = match &join.join_operator {
                    JoinOperator::Join(On(on)) | JoinOperator::Inner(On(on)) => (false, Some(on)),
                    JoinOperator::Left(On(on)) | JoinOperator::LeftOuter(On(on)) => (true, Some(on)),
                    _ => return None,
                };
                sources.push(Source { left, on, first, ..self.source(&join.relation)? });
            }
        }
        Some(sources)
    }

    fn source(&mut self, factor: &TableFactor) -> Option<Source<'static>> {
        let TableFactor::Table { name, alias, args: None, version: None, sample: None, .. } = factor else {
            return None;
        };
        let (relation, slot) = (readable(self.ctx, &resolve_relation(self.ctx, name).ok()?)?, self.relations.len());
        if slot == SLOTS_MAX || alias.as_ref().is_some_and(|alias| !alias.columns.is_empty()) {
            return None;
        }
        self.relations.push(relation);
        let name = alias.as_ref().map_or_else(|| relation.name.to_string(), |alias| fold(&alias.name));
        Some(Source { name, slot, left: false, on: None, first: 0 })
    }

    fn conditions(&mut self, condition: &ast::Expr, into: &mut Vec<Condition>) -> Option<()> {
        if let ast::Expr::BinaryOp { left, op: ast::BinaryOperator::And, right } = bare(condition) {
            return self.conditions(left, into).and_then(|()| self.conditions(right, into));
        }
        self.reading(condition, Kind::Bool).map(|condition| into.push(condition))
    }

    /// An expression and the slots that it reads.
    pub(super) fn reading(&mut self, expr: &ast::Expr, kind: Kind) -> Option<(Expr, u64)> {
        let before = std::mem::take(&mut self.reads);
        let bound = (self.expr(expr, kind)?, self.reads);
        self.reads |= before;
        Some(bound)
    }

    /// Slot and place of the column that a name means; the analysis has seen to it that it is not ambiguous.
    pub(super) fn column(&mut self, name: &ast::Expr) -> Option<(usize, usize)> {
        let (table, name) = match bare(name) {
            ast::Expr::Identifier(name) => (None, fold(name)),
            ast::Expr::CompoundIdentifier(parts) if parts.len() == 2 => (Some(fold(&parts[0])), fold(&parts[1])),
            _ => return None,
        };
        let mut named =
            self.visible.iter().rev().filter(|(known, _)| table.as_ref().is_none_or(|table| table == known));
        let place = |slot: usize| self.relations[slot].columns.iter().position(|column| column.name == name);
        let (slot, column) = named.find_map(|(_, slot)| Some((*slot, place(*slot)?)))?;
        self.reads |= 1 << slot;
        Some((slot, column))
    }

    /// OID and `attnum` of those columns of the result that are a relation's as they stand.
    fn origins(mut self, query: &ast::Query) -> Option<Vec<(u32, i16)>> {
        let select = query.body.as_select()?;
        let sources = self.sources(select)?;
        self.see(0, &sources);
        let origins = select.projection.iter().map(|shown| {
            let (slot, column) = self.column(item(shown)?)?;
            Some((self.relations[slot].oid, i16::try_from(column + 1).ok()?))
        });
        Some(origins.map(Option::unwrap_or_default).collect())
    }
}

/// The order of the loops: as written, but that a relation whose rows an equality finds goes first. Each filter stands in the
/// outermost loop that it can.
fn ordered(mut waiting: Vec<(usize, Option<Vec<Condition>>)>, mut filters: Vec<Condition>) -> Vec<Join> {
    filters.sort_by_key(|(filter, _)| matches!(filter, Expr::Call(..) | Expr::Exists(_)));
    let mut joins = Vec::with_capacity(waiting.len());
    while !waiting.is_empty() {
        let unknown = waiting.iter().fold(0_u64, |all, (slot, _)| all | (1 << slot));
        let is_ready = |slot: usize, condition: &Condition| condition.1 & unknown & !(1 << slot) == 0;
        let has_key = |slot| filters.iter().any(|filter| is_ready(slot, filter) && filter.0.key(slot).is_some());
        let next = waiting.iter().position(|(slot, left)| left.is_none() && has_key(*slot)).unwrap_or(0);
        let (slot, left) = waiting.remove(next);
        joins.push(Join {
            slot,
            left: left.map(|on| on.into_iter().map(|(condition, _)| condition).collect()),
            filters: filters.extract_if(.., |filter| is_ready(slot, filter)).map(|(filter, _)| filter).collect(),
        });
    }
    joins
}

fn item(item: &SelectItem) -> Option<&ast::Expr> {
    match item {
        SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => Some(expr),
        _ => None,
    }
}

/// What the columns of a query are called.
fn names(body: &SetExpr) -> Option<Vec<String>> {
    let name = |shown: &SelectItem| match shown {
        SelectItem::ExprWithAlias { alias, .. } => Some(fold(alias)),
        other => item(other).map(column_name),
    };
    match body {
        SetExpr::Select(select) if !select.projection.is_empty() => select.projection.iter().map(name).collect(),
        SetExpr::SetOperation { left, .. } => names(left),
        _ => None,
    }
}

fn number(expr: &ast::Expr) -> Option<usize> {
    let ast::Expr::Value(ast::ValueWithSpan { value: ast::Value::Number(digits, _), .. }) = expr else { return None };
    digits.parse::<u32>().ok()?.try_into().ok()
}
