//! In a query that names `ctid`, tables have one more column ([`ctid`](crate::relation::ctid)), which `*` leaves out.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    Expr, Ident, ObjectNamePart, Query, Select, SelectItem, SelectItemQualifiedWildcardKind, SetExpr, TableFactor,
    TableWithJoins, VisitorMut,
};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::find_known;
use sightline_syntax::column_names::column_name;
use sightline_syntax::parser::clause::with::is;
use sightline_syntax::walk;
use sightline_syntax::words::{fold, name_parts};

use super::from_functions::table_alias;
use super::whole_rows::{leave_out_columns, name_of};
use crate::relation::ctid::COLUMN;

/// Asks for the tables with that column, and names it. Also applies ONLY and expands `tableoid`, while the tables still have their own names.
pub(crate) fn named(ctx: &QueryContext, path: &[String], query: &mut Query) {
    super::only::exclude_partitions(ctx, path, query);
    super::tableoid::expand(ctx, path, query);
    if has_ctid(query) {
        let _: ControlFlow<()> = walk::tree_mut(query, &mut Pass { ctx, path, with: Vec::new(), frames: Vec::new() });
    }
}

fn has_ctid(within: &Query) -> bool {
    walk::expressions(within, |e| qualifier(e).map_or(ControlFlow::Continue(()), |_| ControlFlow::Break(()))).is_break()
}

/// What stands in front of `ctid`, if the expression is that name.
fn qualifier(expr: &Expr) -> Option<&[Ident]> {
    let (name, before) = match expr {
        Expr::Identifier(name) => (name, &[][..]),
        Expr::CompoundIdentifier(name_parts) => name_parts.split_last()?,
        _ => return None,
    };
    (name.value.eq_ignore_ascii_case("ctid") && fold(name) == "ctid").then_some(before)
}

/// The relations of a FROM by what they go by, and whether each has got the column.
type Frame = Vec<(String, bool)>;

struct Pass<'a> {
    ctx: &'a QueryContext,
    path: &'a [String],
    /// The names of the WITH queries of each query around.
    with: Vec<Vec<String>>,
    /// A query and its SELECT have one each, since ORDER BY stands outside of the latter.
    frames: Vec<Frame>,
}

impl Pass<'_> {
    fn frame(&self, from: &mut [TableWithJoins]) -> Frame {
        let mut frame = Frame::new();
        for table in from {
            for factor in std::iter::once(&mut table.relation).chain(table.joins.iter_mut().map(|j| &mut j.relation)) {
                if let TableFactor::NestedJoin { table_with_joins, alias: None } = factor {
                    frame.extend(self.frame(std::slice::from_mut(table_with_joins.as_mut())));
                } else {
                    let shown = name_of(factor).unwrap_or_default();
                    let has = self.ask(factor, &shown);
                    frame.push((shown, has));
                }
            }
        }
        frame
    }

    /// False for what is no table.
    fn ask(&self, factor: &mut TableFactor, shown: &str) -> bool {
        let TableFactor::Table { name, alias, args: None, version: None, .. } = factor else { return false };
        let stored =
            |found| matches!(found, Relation::Table(table) if self.ctx.snapshot.tables.contains_key(&table.id));
        let is_table = !self.with.iter().flatten().any(|with| is(name, with))
            && name_parts(name).and_then(|name| find_known(self.ctx, self.path, &name)).is_ok_and(stored);
        let Some(ObjectNamePart::Identifier(last)) = name.0.last_mut() else { return false };
        if is_table {
            (last.value, last.quote_style) = (format!("{}{COLUMN}{shown}", fold(last)), Some('"'));
            alias.get_or_insert_with(|| table_alias(shown));
        }
        last.value.contains(COLUMN)
    }

    /// The table whose `ctid` an expression is. A name by itself must have but one table to choose.
    fn table_of(&self, expr: &Expr) -> Option<&str> {
        let wanted = qualifier(expr)?.last().map(fold);
        let fits = |name: &String| wanted.as_ref().is_none_or(|wanted| wanted == name);
        let frame = self.frames.iter().rfind(|frame| frame.iter().any(|(name, _)| fits(name)))?;
        let mut tables = frame.iter().filter(|(name, has)| *has && fits(name));
        tables.next().filter(|_| tables.next().is_none()).map(|(name, _)| name.as_str())
    }
}

impl VisitorMut for Pass<'_> {
    type Break = ();

    fn pre_visit_query(&mut self, query: &mut Query) -> ControlFlow<()> {
        self.with.push(query.with.iter().flat_map(|w| &w.cte_tables).map(|cte| fold(&cte.alias.name)).collect());
        let frame = match query.body.as_mut() {
            SetExpr::Select(select) => self.frame(&mut select.from),
            _ => Frame::new(),
        };
        self.frames.push(frame);
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &mut Query) -> ControlFlow<()> {
        self.with.pop();
        self.frames.pop();
        ControlFlow::Continue(())
    }

    fn pre_visit_select(&mut self, select: &mut Select) -> ControlFlow<()> {
        let frame = self.frame(&mut select.from);
        for item in &mut select.projection {
            let (only, options) = match item {
                SelectItem::Wildcard(options) => (None, options),
                SelectItem::QualifiedWildcard(SelectItemQualifiedWildcardKind::ObjectName(name), options) => {
                    (name.0.last().and_then(|p| p.as_ident()).map(fold), options)
                }
                SelectItem::UnnamedExpr(expr) if column_name(expr) == "ctid" => {
                    *item = SelectItem::ExprWithAlias { expr: expr.clone(), alias: Ident::new("ctid") };
                    continue;
                }
                _ => continue,
            };
            let tables = frame.iter().filter(|(name, has)| *has && only.as_ref().is_none_or(|only| only == name));
            let columns = tables.map(|(name, _)| format!("{COLUMN}{name}")).collect::<Vec<_>>();
            leave_out_columns(options, columns.iter());
        }
        self.frames.push(frame);
        ControlFlow::Continue(())
    }

    fn post_visit_select(&mut self, _: &mut Select) -> ControlFlow<()> {
        self.frames.pop();
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        if let Some(table) = self.table_of(expr) {
            let parts = [table.to_string(), format!("{COLUMN}{table}")];
            *expr = Expr::CompoundIdentifier(parts.map(|part| Ident::with_quote('"', part)).to_vec());
        }
        ControlFlow::Continue(())
    }
}
