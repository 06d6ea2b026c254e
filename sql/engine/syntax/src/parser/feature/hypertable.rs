//! The functions of TimescaleDB that change a table. A query that only calls one of them is a statement of its own.

use sqlparser::ast::{
    Expr, FunctionArg, FunctionArguments, GroupByExpr, ObjectName, Query, SelectItem, SetExpr, TableFactor,
};

use super::{Audit, FeatureStatement};
use crate::words::fold;

const NAMES: [&str; 3] = ["create_hypertable", "add_retention_policy", "remove_retention_policy"];

/// `SELECT f(…)` or `SELECT … FROM f(…)`.
#[derive(Clone, Debug)]
pub struct HypertableCall {
    pub function: &'static str,
    pub arguments: Vec<FunctionArg>,
    pub output: Output,
}

/// What the query returns of the function's result.
#[derive(Clone, Debug)]
pub enum Output {
    /// The result as one column of this name.
    Value(String),
    /// These fields, or all if there are none.
    Fields(Vec<String>),
}

impl FeatureStatement for HypertableCall {
    fn command(&self) -> &'static str {
        "ALTER TABLE"
    }

    fn audit_event(&self) -> Audit {
        Audit::Always("ddl")
    }
}

/// The call that a query consists of.
pub(crate) fn find_call(query: &Query) -> Option<HypertableCall> {
    let SetExpr::Select(select) = query.body.as_ref() else { return None };
    let is_grouped = !matches!(&select.group_by, GroupByExpr::Expressions(groups, _) if groups.is_empty());
    if is_grouped || select.selection.is_some() || query.with.is_some() || query.limit_clause.is_some() {
        return None;
    }
    match (select.projection.as_slice(), select.from.as_slice()) {
        ([item], []) => {
            let (call, alias) = match item {
                SelectItem::UnnamedExpr(Expr::Function(call)) => (call, None),
                SelectItem::ExprWithAlias { expr: Expr::Function(call), alias } => (call, Some(fold(alias))),
                _ => return None,
            };
            let (function, FunctionArguments::List(list)) = (find_name(&call.name)?, &call.args) else { return None };
            let output = Output::Value(alias.unwrap_or_else(|| function.to_owned()));
            Some(HypertableCall { function, arguments: list.args.clone(), output })
        }
        (items, [from]) if from.joins.is_empty() => {
            let TableFactor::Table { name, args: Some(arguments), .. } = &from.relation else { return None };
            let function = find_name(name)?;
            let name_field = |item: &SelectItem| match item {
                SelectItem::UnnamedExpr(Expr::Identifier(field)) => Some(fold(field)),
                _ => None,
            };
            let fields = match items {
                [SelectItem::Wildcard(_)] => Vec::new(),
                items => items.iter().map(name_field).collect::<Option<_>>()?,
            };
            Some(HypertableCall { function, arguments: arguments.args.clone(), output: Output::Fields(fields) })
        }
        _ => None,
    }
}

/// The extension is installed in `public`.
fn find_name(name: &ObjectName) -> Option<&'static str> {
    let (last, schema) = name.0.split_last()?;
    let last = last.as_ident()?;
    let found = NAMES.into_iter().find(|known| last.value.eq_ignore_ascii_case(known))?;
    schema.iter().all(|part| part.as_ident().is_some_and(|part| fold(part) == "public")).then_some(found)
}
