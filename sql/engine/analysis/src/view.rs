//! Views as PostgreSQL prints them: columns with their relations, casts that go by themselves written out, a line for each
//! column, relation and clause (<https://www.postgresql.org/docs/15/functions-info.html#FUNCTIONS-INFO-CATALOG>).
//!
//! What is not known here (subqueries, named windows, VALUES) makes the whole unknown: it is shown as written.

mod with;

use datafusion::sql::sqlparser::ast::{
    Distinct, Expr, GroupByExpr, Ident, Join, JoinConstraint, LimitClause, ObjectName, OrderBy, OrderByExpr,
    OrderByKind, OrderByOptions, Query, Select, SelectItem, SelectItemQualifiedWildcardKind, SetExpr, SetOperator,
    SetQuantifier, TableFactor, TableWithJoins, Value,
};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::resolve_relation;
use sightline_context::sequence::SEQUENCE_COLUMNS;
use sightline_storage::catalog::ViewDef;
use sightline_syntax::parser::clause::asof_join;
use sightline_syntax::parser::clause::grouping::{CUBE, ROLLUP, SETS};
use sightline_syntax::parser::clause::inherited::is_only;
use sightline_syntax::words::fold;
use sightline_types::keywords::quote_ident;
use sightline_types::sql_type::SqlType;

use crate::grouping::{plain_arguments, set_kind};
use crate::printed::{Shown, known};

/// The view's query; `pretty` leaves out brackets that change nothing. None if something in it is not known here.
pub fn view(ctx: &QueryContext, view: &ViewDef, pretty: bool) -> Option<String> {
    // A routine could be taken for a built-in function of its name.
    if view.depends_on.iter().any(|oid| sightline_context::routine::is_routine(&ctx.snapshot.catalog, *oid)) {
        return None;
    }
    let inside = ctx.of_view(view).ok()?;
    let mut query = sightline_syntax::parser::query(&view.query).ok()?;
    let names = view.columns.iter().map(|(name, _)| name.clone()).collect::<Vec<_>>();
    // Aliases are printed from the view's columns, which a segment does not tell.
    let is_aliased = |item: &SelectItem| matches!(item, SelectItem::ExprWithAlias { .. });
    if names.is_empty() && query.body.as_select().is_none_or(|select| select.projection.iter().any(is_aliased)) {
        return None;
    }
    let mut writer = Writer { ctx, inside: &inside, pretty, named: Vec::new() };
    let with = query.with.take().map_or(Some(String::new()), |with| writer.with(&with))?;
    writer.query(&query, &names).map(|text| format!("{with}{text};"))
}

struct Writer<'a> {
    /// Who looks: it decides which names need a schema.
    ctx: &'a QueryContext,
    /// Where the names in the view are looked up.
    inside: &'a QueryContext,
    pretty: bool,
    /// The WITH queries so far.
    named: Vec<Source>,
}

/// A relation of FROM.
struct Source {
    name: String,
    columns: Columns,
}

type Columns = Vec<(String, SqlType)>;

/// One column of the result.
struct Item {
    text: String,
    /// The column's own name, if it is one.
    column: Option<String>,
    is_call: bool,
    ty: Option<SqlType>,
}

impl Item {
    /// As a key of GROUP BY or ORDER BY: a call stands in brackets, and anything but a column if brackets are left out else.
    fn key(&self, pretty: bool) -> String {
        match self.column.is_none() && (pretty || self.is_call) {
            true => format!("({})", self.text),
            false => self.text.clone(),
        }
    }
}

fn column(sources: &[Source], parts: &[Ident]) -> Option<(String, String, SqlType)> {
    let name = fold(parts.last()?);
    let of = parts.len().checked_sub(2).map(|at| fold(&parts[at]));
    let mut fitting = sources.iter().filter(|s| of.as_ref().is_none_or(|of| s.name == *of));
    let (source, ty) = fitting.find_map(|s| Some((s, &s.columns.iter().find(|(column, _)| *column == name)?.1)))?;
    Some((format!("{}.{}", quote_ident(&source.name), quote_ident(&name)), name, ty.clone()))
}

fn has_untyped_literal(body: &SetExpr) -> bool {
    let is_untyped = |item: &SelectItem| {
        let (SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. }) = item else { return false };
        let mut expr = expr;
        while let Expr::Nested(inner) = expr {
            expr = inner;
        }
        matches!(expr, Expr::Value(value) if !matches!(value.value, Value::Number(..) | Value::Boolean(_)))
    };
    match body {
        SetExpr::Select(select) => select.projection.iter().any(is_untyped),
        SetExpr::SetOperation { left, right, .. } => has_untyped_literal(left) || has_untyped_literal(right),
        _ => false,
    }
}

impl Writer<'_> {
    fn query(&self, query: &Query, names: &[String]) -> Option<String> {
        let plain = query.with.is_none() && query.fetch.is_none() && query.locks.is_empty();
        if !plain {
            return None;
        }
        let mut text = match query.body.as_ref() {
            SetExpr::Select(select) => self.select(select, names, query.order_by.as_ref())?,
            united => {
                // Such a literal is printed as text, but takes the type of the other queries.
                if has_untyped_literal(united) {
                    self.has_types(united, &self.columns(united)?)?;
                }
                let mut text = self.arm(united, names)?;
                if let Some(order) = &query.order_by {
                    text.push_str(&positions(order, names)?);
                }
                text
            }
        };
        match &query.limit_clause {
            None => {}
            Some(LimitClause::LimitOffset { limit, offset, limit_by }) if limit_by.is_empty() => {
                if let Some(offset) = offset {
                    text.push_str(&format!("\n OFFSET {}", digits(&offset.value)?));
                }
                if let Some(limit) = limit {
                    text.push_str(&format!("\n LIMIT {}", digits(limit)?));
                }
            }
            Some(_) => return None,
        }
        Some(text)
    }

    /// A query of a UNION, or several.
    fn arm(&self, body: &SetExpr, names: &[String]) -> Option<String> {
        match body {
            SetExpr::Select(select) => self.select(select, names, None),
            SetExpr::SetOperation { op, set_quantifier, left, right } => {
                let word = match op {
                    SetOperator::Union => "UNION",
                    SetOperator::Except => "EXCEPT",
                    SetOperator::Intersect => "INTERSECT",
                    SetOperator::Minus => return None,
                };
                let all = match set_quantifier {
                    SetQuantifier::All => " ALL",
                    SetQuantifier::None | SetQuantifier::Distinct => "",
                    SetQuantifier::ByName | SetQuantifier::AllByName | SetQuantifier::DistinctByName => return None,
                };
                // Brackets around the right side would be needed.
                if !matches!(right.as_ref(), SetExpr::Select(_)) {
                    return None;
                }
                // Only the first query tells the names.
                Some(format!("{}\n{word}{all}\n{}", self.arm(left, names)?, self.arm(right, &[])?))
            }
            _ => None,
        }
    }

    fn select(&self, select: &Select, names: &[String], order: Option<&OrderBy>) -> Option<String> {
        let plain = !crate::needs_column_lists(select)
            && select.qualify.is_none()
            && select.named_window.is_empty()
            && select.into.is_none();
        let distinct = match &select.distinct {
            None | Some(Distinct::All) => "",
            Some(Distinct::Distinct) => " DISTINCT",
            Some(_) => return None,
        };
        if !plain {
            return None;
        }
        let (from, sources) = self.from(&select.from)?;
        let items = self.items(&select.projection, &sources)?;
        if !names.is_empty() && items.len() != names.len() {
            return None;
        }
        let mut text = format!(" SELECT{distinct}");
        for (n, item) in items.iter().enumerate() {
            let name = names.get(n).or(item.column.as_ref());
            let name = name.filter(|name| item.column.as_ref() != Some(*name));
            let name = name.map_or_else(String::new, |name| format!(" AS {}", quote_ident(name)));
            // A CASE begins a line of its own.
            let shown = item.text.replace('\n', "\n        ");
            text.push_str(match (n, shown.starts_with('\n')) {
                (0, true) => "",
                (0, false) => " ",
                (_, true) => ",",
                (_, false) => ",\n    ",
            });
            text.push_str(&format!("{shown}{name}"));
        }
        text.push_str(&from);
        if let Some(condition) = &select.selection {
            text.push_str(&format!("\n  WHERE {}", self.shown(condition, &sources, true)?.text));
        }
        let GroupByExpr::Expressions(groups, modifiers) = &select.group_by else { return None };
        if !modifiers.is_empty() {
            return None;
        }
        if !groups.is_empty() {
            let keys =
                groups.iter().map(|e| grouping_set(e, false, &|key| self.key(key, &items, names, &sources, false)));
            text.push_str(&format!("\n  GROUP BY {}", keys.collect::<Option<Vec<_>>>()?.join(", ")));
        }
        if let Some(condition) = &select.having {
            text.push_str(&format!("\n HAVING {}", self.shown(condition, &sources, true)?.text));
        }
        if let Some(order) = order {
            let OrderByKind::Expressions(keys) = &order.kind else { return None };
            let key = |key: &OrderByExpr| {
                Some(format!("{}{}", self.key(&key.expr, &items, names, &sources, true)?, direction(&key.options)))
            };
            text.push_str(&format!("\n  ORDER BY {}", keys.iter().map(key).collect::<Option<Vec<_>>>()?.join(", ")));
        }
        Some(text)
    }

    fn shown(&self, expr: &Expr, sources: &[Source], top: bool) -> Option<Shown> {
        let find = |parts: &[Ident]| column(sources, parts).map(|(shown, _, ty)| (shown, ty));
        known(expr, &find, self.pretty, top)
    }

    fn item(&self, expr: &Expr, sources: &[Source]) -> Option<Item> {
        let parts: &[Ident] = match expr {
            Expr::Identifier(name) => std::slice::from_ref(name),
            Expr::CompoundIdentifier(parts) => parts.as_slice(),
            _ => &[],
        };
        if !parts.is_empty() {
            let (text, name, ty) = column(sources, parts)?;
            return Some(Item { text, column: Some(name), is_call: false, ty: Some(ty) });
        }
        let Shown { text, is_call, ty } = self.shown(expr, sources, false)?;
        Some(Item { text, column: None, is_call, ty: SqlType::from_oid(ty) })
    }

    fn items(&self, projection: &[SelectItem], sources: &[Source]) -> Option<Vec<Item>> {
        let mut items = Vec::new();
        let all = |source: &Source| {
            let prefix = quote_ident(&source.name).into_owned();
            let item = move |(name, ty): &(String, SqlType)| {
                let text = format!("{prefix}.{}", quote_ident(name));
                Item { text, column: Some(name.clone()), is_call: false, ty: Some(ty.clone()) }
            };
            source.columns.iter().map(item).collect::<Vec<_>>()
        };
        for item in projection {
            match item {
                SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => {
                    items.push(self.item(expr, sources)?);
                }
                SelectItem::Wildcard(_) => items.extend(sources.iter().flat_map(all)),
                SelectItem::QualifiedWildcard(SelectItemQualifiedWildcardKind::ObjectName(name), _) => {
                    let name = fold(name.0.last()?.as_ident()?);
                    items.extend(all(sources.iter().find(|s| s.name == name)?));
                }
                _ => return None,
            }
        }
        Some(items)
    }

    /// A key of GROUP BY or ORDER BY, which may be the number or the name of an item. GROUP BY takes a name for a column first.
    fn key(&self, expr: &Expr, items: &[Item], names: &[String], sources: &[Source], ordering: bool) -> Option<String> {
        if let Some(number) = digits(expr) {
            let at = number.parse::<usize>().ok()?.checked_sub(1)?;
            return Some(items.get(at)?.key(self.pretty));
        }
        if let Expr::Identifier(name) = expr
            && (ordering || column(sources, std::slice::from_ref(name)).is_none())
            && let Some(at) = names.iter().position(|n| *n == fold(name))
        {
            return Some(items.get(at)?.key(self.pretty));
        }
        Some(self.item(expr, sources)?.key(self.pretty))
    }

    /// The clause as text, and its relations.
    fn from(&self, from: &[TableWithJoins]) -> Option<(String, Vec<Source>)> {
        let mut sources = Vec::new();
        let mut texts = Vec::new();
        for item in from {
            let mut text = self.factor(&item.relation, &mut sources)?;
            for join in &item.joins {
                let joined = self.join(join, &mut sources)?;
                text = format!("{text}\n     {joined}");
                if !self.pretty {
                    text = format!("({text})");
                }
            }
            texts.push(text);
        }
        let text = if texts.is_empty() { String::new() } else { format!("\n   FROM {}", texts.join(",\n    ")) };
        Some((text, sources))
    }

    fn join(&self, join: &Join, sources: &mut Vec<Source>) -> Option<String> {
        use datafusion::sql::sqlparser::ast::JoinOperator as J;
        let (word, constraint) = match &join.join_operator {
            J::Join(c) | J::Inner(c) => ("JOIN", c),
            J::Left(c) | J::LeftOuter(c) => ("LEFT JOIN", c),
            J::Right(c) | J::RightOuter(c) => ("RIGHT JOIN", c),
            J::FullOuter(c) => ("FULL JOIN", c),
            J::CrossJoin(c) => ("CROSS JOIN", c),
            _ => return None,
        };
        let right = self.factor(&join.relation, sources)?;
        let condition = match constraint {
            JoinConstraint::On(condition) if condition.to_string().contains(asof_join::MARK) => return None,
            JoinConstraint::On(condition) => {
                let text = self.shown(condition, sources, true)?.text;
                if self.pretty { format!(" ON {text}") } else { format!(" ON ({text})") }
            }
            JoinConstraint::None if word == "CROSS JOIN" => String::new(),
            // Merged columns have no relation that could be named.
            JoinConstraint::None | JoinConstraint::Using(_) | JoinConstraint::Natural => return None,
        };
        Some(format!("{word} {right}{condition}"))
    }

    fn factor(&self, factor: &TableFactor, sources: &mut Vec<Source>) -> Option<String> {
        let TableFactor::Table { name, alias, args: None, version: None, sample: None, .. } = factor else {
            return self.series(factor, sources);
        };
        let bare = fold(name.0.last()?.as_ident()?);
        let (mut text, relation, columns) = match self.named.iter().find(|with| with.name == bare) {
            Some(with) if name.0.len() == 1 => (quote_ident(&bare).into_owned(), bare, with.columns.clone()),
            Some(_) => return None,
            None => self.relation(name)?,
        };
        if is_only(factor) {
            text.insert_str(0, "ONLY ");
        }
        let name = match alias {
            Some(alias) if !alias.columns.is_empty() => return None,
            Some(alias) => {
                let alias = fold(&alias.name);
                text.push_str(&format!(" {}", quote_ident(&alias)));
                alias
            }
            None => relation,
        };
        sources.push(Source { name, columns });
        Some(text)
    }

    /// A relation as it is shown, its own name, and its columns.
    fn relation(&self, name: &ObjectName) -> Option<(String, String, Columns)> {
        let own = |columns: &[(String, SqlType)]| columns.to_vec();
        let (oid, relation, columns) = match resolve_relation(self.inside, name).ok()? {
            Relation::Table(t) => {
                let columns = t.columns.iter().map(|c| (c.name.clone(), c.ty.clone())).collect();
                (t.id.0, t.name.clone(), columns)
            }
            Relation::View(v) => (v.id.0, v.name.clone(), own(&v.columns)),
            Relation::Sequence(s) => {
                let columns = SEQUENCE_COLUMNS.iter().map(|(name, ty)| ((*name).to_string(), ty.clone())).collect();
                (s.id.0, s.name.clone(), columns)
            }
            Relation::System(..) => return None,
        };
        Some((sightline_context::catalog::relation_shown(self.ctx, oid), relation, columns))
    }

    /// `generate_series` in FROM.
    fn series(&self, factor: &TableFactor, sources: &mut Vec<Source>) -> Option<String> {
        let TableFactor::Table { name, alias, args: Some(args), with_ordinality: false, .. } = factor else {
            return None;
        };
        let function = Some(fold(name.0.last()?.as_ident()?)).filter(|name| name == "generate_series")?;
        let arguments = args.args.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let call = self.item(&sightline_syntax::parser::parse_expr(&format!("{function}({arguments})")).ok()?, &[])?;
        let name = alias.as_ref().map_or(function, |alias| fold(&alias.name));
        let column = alias.as_ref().and_then(|a| a.columns.first()).map_or_else(|| name.clone(), |c| fold(&c.name));
        let text = format!("{} {}({})", call.text, quote_ident(&name), quote_ident(&column));
        sources.push(Source { name, columns: vec![(column, call.ty?)] });
        Some(text)
    }
}

/// An item of GROUP BY. Among GROUPING SETS, `listed`, one key by itself stands in brackets, too.
fn grouping_set(item: &Expr, listed: bool, key: &dyn Fn(&Expr) -> Option<String>) -> Option<String> {
    let (word, items, listed) = match item {
        Expr::Nested(inner) => return grouping_set(inner, listed, key),
        Expr::Tuple(items) => ("", items.iter().collect(), false),
        Expr::Function(f) if let Some(kind) = set_kind(f) => {
            let word = match kind {
                SETS => "GROUPING SETS ",
                ROLLUP => "ROLLUP",
                CUBE => "CUBE",
                _ => "",
            };
            (word, plain_arguments(f).collect(), kind == SETS)
        }
        _ if listed => ("", vec![item], false),
        _ => return key(item),
    };
    let items = items.into_iter().map(|item| grouping_set(item, listed, key));
    Some(format!("{word}({})", items.collect::<Option<Vec<_>>>()?.join(", ")))
}

/// A whole number as written.
pub(crate) fn digits(expr: &Expr) -> Option<String> {
    match expr {
        Expr::Value(value) => match &value.value {
            Value::Number(digits, _) if digits.bytes().all(|b| b.is_ascii_digit()) => Some(digits.clone()),
            _ => None,
        },
        _ => None,
    }
}

/// NULLs come last, with DESC first, unless something else is said.
pub(crate) fn direction(options: &OrderByOptions) -> &'static str {
    match (options.asc == Some(false), options.nulls_first) {
        (false, None | Some(false)) => "",
        (false, Some(true)) => " NULLS FIRST",
        (true, None | Some(true)) => " DESC",
        (true, Some(false)) => " DESC NULLS LAST",
    }
}

/// ORDER BY of united queries: by the numbers of their columns.
fn positions(order: &OrderBy, names: &[String]) -> Option<String> {
    let OrderByKind::Expressions(keys) = &order.kind else { return None };
    let key = |key: &OrderByExpr| {
        let number = match &key.expr {
            Expr::Identifier(name) => (names.iter().position(|n| *n == fold(name))? + 1).to_string(),
            other => digits(other)?,
        };
        Some(format!("{number}{}", direction(&key.options)))
    };
    Some(format!("\n  ORDER BY {}", keys.iter().map(key).collect::<Option<Vec<_>>>()?.join(", ")))
}
