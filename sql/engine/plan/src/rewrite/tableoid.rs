//! `tableoid` of a user's table: its OID, or for a partitioned one a CASE that finds the partition of each row.

use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    Expr, Ident, JoinOperator, Query, Select, SelectItem, SetExpr, TableFactor, TableWithJoins, VisitorMut,
};
use sightline_context::partition::{Bound, PartitionKey, list_partitions};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::find_known;
use sightline_storage::catalog::TableDef;
use sightline_syntax::column_names::column_name;
use sightline_syntax::parser::clause::with::is;
use sightline_syntax::words::{fold, name_parts};
use sightline_syntax::{parser, walk};

use super::whole_rows::name_of;

const NAME: &str = "tableoid";

/// Replaces the column wherever it means a user's table that has a row. The planner reports the others as unknown.
pub(super) fn expand(ctx: &QueryContext, path: &[String], query: &mut Query) {
    let find = |expr: &Expr| find_qualifier(expr).map_or(ControlFlow::Continue(()), |_| ControlFlow::Break(()));
    if walk::expressions(&*query, find).is_break() {
        let _: ControlFlow<()> = walk::tree_mut(query, &mut Pass { ctx, path, with: Vec::new(), frames: Vec::new() });
    }
}

/// What precedes the name, if the expression is this column.
fn find_qualifier(expr: &Expr) -> Option<&[Ident]> {
    let (name, before) = match expr {
        Expr::Identifier(name) => (name, &[][..]),
        Expr::CompoundIdentifier(parts) => parts.split_last()?,
        _ => return None,
    };
    (name.value.eq_ignore_ascii_case(NAME) && fold(name) == NAME).then_some(before)
}

/// The relations of a FROM by their aliases, each with its `tableoid` if it has one.
type Frame = Vec<(String, Option<Expr>)>;

struct Pass<'a> {
    ctx: &'a QueryContext,
    path: &'a [String],
    /// The names of the WITH queries of each enclosing query.
    with: Vec<Vec<String>>,
    /// A query and its SELECT have one each, since ORDER BY is outside the latter.
    frames: Vec<Frame>,
}

impl Pass<'_> {
    fn list_relations(&self, from: &[TableWithJoins]) -> Frame {
        use JoinOperator::{CrossJoin, FullOuter, Inner, Join, Right, RightOuter};
        let mut frame = Frame::new();
        for table in from {
            let mut factors = vec![(&table.relation, true)];
            for join in &table.joins {
                if matches!(join.join_operator, Right(_) | RightOuter(_) | FullOuter(_)) {
                    factors.iter_mut().for_each(|(_, has_row)| *has_row = false);
                }
                let has_row =
                    matches!(join.join_operator, Join(_) | Inner(_) | CrossJoin(_) | Right(_) | RightOuter(_));
                factors.push((&join.relation, has_row));
            }
            for (factor, has_row) in factors {
                let alias = name_of(factor).unwrap_or_default();
                let value = self.build_value(factor, &alias).filter(|_| has_row);
                frame.push((alias, value));
            }
        }
        frame
    }

    fn build_value(&self, factor: &TableFactor, exposed: &str) -> Option<Expr> {
        let TableFactor::Table { name, alias, args: None, .. } = factor else { return None };
        if alias.iter().any(|alias| !alias.columns.is_empty()) || self.with.iter().flatten().any(|cte| is(name, cte)) {
            return None;
        }
        let Relation::Table(table) = find_known(self.ctx, self.path, &name_parts(name).ok()?).ok()? else {
            return None;
        };
        let mut value = parser::parse_expr(&format!("({})::oid", self.write_case(&table)?)).ok()?;
        let _: ControlFlow<()> = walk::expressions_mut(&mut value, |expr| {
            if let Expr::Identifier(column) = expr {
                *expr = Expr::CompoundIdentifier(vec![Ident::with_quote('"', exposed), column.clone()]);
            }
            ControlFlow::Continue(())
        });
        Some(value)
    }

    fn write_case(&self, table: &TableDef) -> Option<String> {
        let own = table.id.to_string();
        let Some(key) = PartitionKey::of(&self.ctx.snapshot.catalog, table.id).ok()? else { return Some(own) };
        let (mut arms, mut otherwise) = (Vec::new(), own);
        for partition in list_partitions(&self.ctx.snapshot, table.id).ok()? {
            let value = self.write_case(&partition.table)?;
            match &partition.bound {
                Bound::Default => otherwise = value,
                bound => arms.push(format!("WHEN {} THEN {value}", key.build_condition(table, bound, &[]))),
            }
        }
        Some(if arms.is_empty() { otherwise } else { format!("CASE {} ELSE {otherwise} END", arms.join(" ")) })
    }

    /// An unqualified name needs a FROM with one relation.
    fn find_value(&self, expr: &Expr) -> Option<Expr> {
        let wanted = find_qualifier(expr)?.last().map(fold);
        let fits = |name: &String| wanted.as_ref().is_none_or(|wanted| wanted == name);
        let frame = self.frames.iter().rfind(|frame| frame.iter().any(|(name, _)| fits(name)))?;
        let mut relations = frame.iter().filter(|(name, _)| fits(name));
        relations.next().filter(|_| relations.next().is_none())?.1.clone()
    }
}

impl VisitorMut for Pass<'_> {
    type Break = ();

    fn pre_visit_query(&mut self, query: &mut Query) -> ControlFlow<()> {
        self.with.push(query.with.iter().flat_map(|with| &with.cte_tables).map(|cte| fold(&cte.alias.name)).collect());
        let frame = match query.body.as_ref() {
            SetExpr::Select(select) => self.list_relations(&select.from),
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
        let frame = self.list_relations(&select.from);
        if frame.iter().any(|(_, value)| value.is_some()) {
            for item in &mut select.projection {
                if let SelectItem::UnnamedExpr(expr) = item
                    && column_name(expr) == NAME
                {
                    *item = SelectItem::ExprWithAlias { expr: expr.clone(), alias: Ident::new(NAME) };
                }
            }
        }
        self.frames.push(frame);
        ControlFlow::Continue(())
    }

    fn post_visit_select(&mut self, _: &mut Select) -> ControlFlow<()> {
        self.frames.pop();
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        if let Some(value) = self.find_value(expr) {
            *expr = value;
        }
        ControlFlow::Continue(())
    }
}
