//! What a query for one row by its key looks like: `SELECT columns FROM table WHERE key = value [AND key = value …]`, and
//! nothing else.

use datafusion::sql::sqlparser::ast;
use sightline_syntax::words::fold;

/// Words that are functions although they look like columns.
const FUNCTIONS: [&str; 11] = [
    "current_catalog",
    "current_date",
    "current_role",
    "current_schema",
    "current_time",
    "current_timestamp",
    "current_user",
    "localtime",
    "localtimestamp",
    "session_user",
    "user",
];

/// A query of this form.
pub(super) struct Shape<'a> {
    pub(super) table: &'a ast::ObjectName,
    alias: Option<String>,
    projection: &'a [ast::SelectItem],
    /// Columns, and the parameters or literals that they are to equal.
    pub(super) equal: Vec<(String, &'a ast::Expr)>,
}

/// A column of the result.
pub(super) enum Item {
    /// All columns.
    All,
    /// One, and what it is called.
    One(String, String),
}

impl<'a> Shape<'a> {
    pub(super) fn of(query: &'a ast::Query) -> Option<Shape<'a>> {
        let select = plain_select(query)?;
        let [ast::TableWithJoins { relation, joins }] = select.from.as_slice() else { return None };
        let (table, alias) = plain_table(relation).filter(|_| joins.is_empty())?;
        let mut shape = Shape { table, alias, projection: &select.projection, equal: Vec::new() };
        shape.add_equal(select.selection.as_ref()?)?;
        Some(shape)
    }

    /// The columns of the result.
    pub(super) fn items(&self) -> Option<Vec<Item>> {
        let item = |item: &ast::SelectItem| match item {
            ast::SelectItem::Wildcard(options) if *options == ast::WildcardAdditionalOptions::default() => {
                Some(Item::All)
            }
            ast::SelectItem::UnnamedExpr(expr) => self.column(expr).map(|name| Item::One(name.clone(), name)),
            ast::SelectItem::ExprWithAlias { expr, alias } => Some(Item::One(self.column(expr)?, fold(alias))),
            _ => None,
        };
        self.projection.iter().map(item).collect()
    }

    fn add_equal(&mut self, condition: &'a ast::Expr) -> Option<()> {
        let ast::Expr::BinaryOp { left, op, right } = condition else { return None };
        match op {
            ast::BinaryOperator::And => {
                self.add_equal(left)?;
                self.add_equal(right)
            }
            ast::BinaryOperator::Eq => {
                let (column, value) = match (self.column(left), self.column(right)) {
                    (Some(column), None) => (column, right),
                    (None, Some(column)) => (column, left),
                    _ => return None,
                };
                self.equal.push((column, value));
                Some(())
            }
            _ => None,
        }
    }

    /// The name, if the expression is a column of the table.
    fn column(&self, expr: &ast::Expr) -> Option<String> {
        match expr {
            ast::Expr::Identifier(name) => {
                let function = name.quote_style.is_none() && FUNCTIONS.contains(&name.value.to_lowercase().as_str());
                (!function).then(|| fold(name))
            }
            ast::Expr::CompoundIdentifier(parts) => match parts.as_slice() {
                [table, name] if Some(fold(table)) == self.name() => Some(fold(name)),
                _ => None,
            },
            _ => None,
        }
    }

    /// What the table is called in the query.
    fn name(&self) -> Option<String> {
        self.alias.clone().or_else(|| self.table.0.last()?.as_ident().map(fold))
    }
}

/// The SELECT, if the query has nothing but columns, a table and a condition. All fields are named, so that what a later
/// version of the parser adds is looked at.
fn plain_select(query: &ast::Query) -> Option<&ast::Select> {
    let ast::Query {
        with: None,
        body,
        order_by: None,
        limit_clause: None,
        fetch: None,
        locks,
        for_clause: None,
        settings: None,
        format_clause: None,
        pipe_operators,
    } = query
    else {
        return None;
    };
    let ast::SetExpr::Select(select) = body.as_ref() else { return None };
    let ast::Select {
        select_token: _,
        optimizer_hints,
        distinct: None,
        select_modifiers: None,
        top: None,
        top_before_distinct: _,
        projection: _,
        exclude: None,
        into: None,
        from: _,
        lateral_views,
        prewhere: None,
        selection: Some(_),
        connect_by,
        group_by: ast::GroupByExpr::Expressions(groups, modifiers),
        cluster_by,
        distribute_by,
        sort_by,
        having: None,
        named_window,
        qualify: None,
        window_before_qualify: _,
        value_table_mode: None,
        flavor: ast::SelectFlavor::Standard,
    } = select.as_ref()
    else {
        return None;
    };
    let plain = locks.is_empty()
        && pipe_operators.is_empty()
        && optimizer_hints.is_empty()
        && lateral_views.is_empty()
        && connect_by.is_empty()
        && groups.is_empty()
        && modifiers.is_empty()
        && cluster_by.is_empty()
        && distribute_by.is_empty()
        && sort_by.is_empty()
        && named_window.is_empty();
    plain.then_some(select)
}

/// The table and its alias, if nothing else is said of it.
fn plain_table(relation: &ast::TableFactor) -> Option<(&ast::ObjectName, Option<String>)> {
    let ast::TableFactor::Table {
        name,
        alias,
        args: None,
        with_hints,
        version: None,
        with_ordinality: false,
        partitions,
        json_path: None,
        sample: None,
        index_hints,
    } = relation
    else {
        return None;
    };
    if !with_hints.is_empty() || !partitions.is_empty() || !index_hints.is_empty() {
        return None;
    }
    match alias {
        None => Some((name, None)),
        Some(alias) if alias.columns.is_empty() && alias.at.is_none() => Some((name, Some(fold(&alias.name)))),
        Some(_) => None,
    }
}
