//! Rewrites bound calls into what DataFusion can plan.
//!
//! | Call | Becomes |
//! |---|---|
//! | Any | Its arguments are cast to the types of its parameters |
//! | A set in a select list | `unnest` of a list of its rows |
//! | An aggregate that cannot stream | A fold over `array_agg` of its arguments |
//! | In FROM | A lateral function whose name starts with the text of its arguments, if its body can be inlined |

use std::ops::ControlFlow;
use std::sync::Arc;

use datafusion::common::DFSchema;
use sightline_analysis::routine::split_argument;
use sightline_context::query::QueryContext;
use sightline_context::routine::{BoundCall, CallForm, Routine};
use sightline_context::{chart_call, user_types};
use sightline_plan::table_alias;
use sightline_syntax::column_names::column_name;
use sightline_syntax::inspect::{call, quoted_call};
use sightline_syntax::type_names::encode_type_name;
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{
    self, ArrayElemTypeDef, DataType, Expr, FunctionArg, FunctionArgumentClause, FunctionArguments, Ident, ObjectName,
    ObjectNamePart, Query, Select, SelectItem, TableAliasColumnDef, TableFactor, Value, VisitMut, VisitorMut,
    WindowFrameBound, WindowType,
};

use crate::bind::{bind_expr, to_argument};

/// Starts the first part of the name of a call in FROM.
pub(crate) const ARGUMENTS_MARK: &str = "\u{1}arguments ";

pub(crate) fn lower_query(ctx: &QueryContext, path: &[String], query: &mut Query) -> Result<()> {
    lower_tree(ctx, path, query)
}

pub(crate) fn lower_expr(ctx: &Arc<QueryContext>, expr: &mut Expr, schema: &DFSchema) -> Result<()> {
    let columns = schema.fields().iter().map(|field| (field.name().clone(), SqlType::of_field(field)));
    let relation = schema.iter().find_map(|(relation, _)| relation).map_or("", |relation| relation.table());
    bind_expr(ctx, expr, (relation, &columns.collect::<Vec<_>>()))?;
    lower_tree(ctx, &ctx.relation_path(), expr)
}

fn lower_tree(ctx: &QueryContext, path: &[String], tree: &mut impl VisitMut) -> Result<()> {
    walk::tree_mut(tree, &mut Lowering { ctx, path }).break_value().map_or(Ok(()), Err)
}

/// A cast that does not depend on the search path. The commonest types are spelled out, so that the cast can be printed.
pub(crate) fn cast_to(value: Expr, ty: &SqlType) -> Expr {
    let data_type = match ty {
        SqlType::Boolean => DataType::Boolean,
        SqlType::Integer => DataType::Integer(None),
        SqlType::BigInt => DataType::BigInt(None),
        SqlType::Double => DataType::DoublePrecision,
        SqlType::Text => DataType::Text,
        SqlType::Date => DataType::Date,
        SqlType::Array(element) => {
            DataType::Array(ArrayElemTypeDef::SquareBracket(Box::new(encode_type_name(element)), None))
        }
        other => encode_type_name(other),
    };
    Expr::Cast { kind: ast::CastKind::Cast, expr: Box::new(value), data_type, array: false, format: None }
}

/// Whether an aggregate with these parameters gets its input as a list of rows, rather than of plain values.
pub(crate) fn folds_rows(inputs: &[SqlType]) -> bool {
    inputs.len() > 1 || inputs.iter().any(|ty| matches!(ty.base(), SqlType::Array(_)))
}

pub(crate) fn list_input_types(ctx: &QueryContext, routine: &Routine, call: &BoundCall) -> Result<Vec<SqlType>> {
    routine.list_input_types().map(|ty| call.types.resolve(ctx, ty)).collect()
}

pub(crate) fn list_values(arguments: &[FunctionArg]) -> Vec<Expr> {
    arguments.iter().filter_map(split_argument).map(|(_, value)| value.clone()).collect()
}

/// Whether an expression means the same inside a function's body, and can be printed.
pub(crate) fn is_portable(value: &Expr) -> bool {
    let found = walk::expressions(value, |part| match part {
        Expr::Identifier(_)
        | Expr::CompoundIdentifier(_)
        | Expr::QualifiedWildcard(..)
        | Expr::Subquery(_)
        | Expr::Exists { .. }
        | Expr::InSubquery { .. }
        | Expr::Function(ast::Function { args: FunctionArguments::Subquery(_), .. }) => ControlFlow::Break(()),
        Expr::Cast { data_type, .. } | Expr::TypedString(ast::TypedString { data_type, .. })
            if is_encoded(data_type) =>
        {
            ControlFlow::Break(())
        }
        _ => ControlFlow::Continue(()),
    });
    found.is_continue()
}

fn is_encoded(ty: &DataType) -> bool {
    match ty {
        DataType::Array(ArrayElemTypeDef::SquareBracket(element, _)) => is_encoded(element),
        DataType::Custom(name, _) => matches!(name.0.first(), Some(ObjectNamePart::Function(_))),
        _ => false,
    }
}

/// Whether one state per group is enough for a call of an aggregate.
fn can_stream(function: &ast::Function, can_combine: bool) -> bool {
    let FunctionArguments::List(list) = &function.args else { return false };
    let only_grows = |frame: &ast::WindowFrame| frame.start_bound == WindowFrameBound::Preceding(None);
    list.clauses.is_empty()
        && list.duplicate_treatment != Some(ast::DuplicateTreatment::Distinct)
        && match &function.over {
            None => can_combine,
            Some(WindowType::WindowSpec(window)) => window.window_frame.as_ref().is_none_or(only_grows),
            Some(WindowType::NamedWindow(_)) => false,
        }
}

struct Lowering<'a> {
    ctx: &'a QueryContext,
    path: &'a [String],
}

impl Lowering<'_> {
    /// The call that a name stands for, if it is bound and not lowered yet.
    fn find_call(&self, name: &ObjectName) -> Result<Option<(BoundCall, Routine)>> {
        let call = BoundCall::of(name).filter(|call| call.form == CallForm::Value && name.0.len() == 1);
        call.map(|call| Routine::get(&self.ctx.snapshot.catalog, call.oid).map(|routine| (call, routine))).transpose()
    }

    fn cast_arguments(&self, routine: &Routine, call: &BoundCall, values: Vec<Expr>) -> Result<Vec<Expr>> {
        let inputs = list_input_types(self.ctx, routine, call)?;
        if inputs.len() != values.len() {
            let message = format!("function {} takes {} arguments", routine.name, inputs.len());
            return Err(Error::new(SqlState::UNDEFINED_FUNCTION, message));
        }
        Ok(values.into_iter().zip(&inputs).map(|(value, ty)| cast_to(value, ty)).collect())
    }

    fn lower_call(&self, expr: &mut Expr) -> Result<()> {
        let Expr::Function(function) = expr else { return Ok(()) };
        let Some((bound, routine)) = self.find_call(&function.name)? else { return Ok(()) };
        let is_folded =
            routine.as_aggregate().is_some_and(|aggregate| !can_stream(function, aggregate.combine.is_some()));
        let FunctionArguments::List(list) = &mut function.args else { return Ok(()) };
        let written = list_values(&list.args);
        let mut values = self.cast_arguments(&routine, &bound, written.clone())?;
        if routine.returns_set {
            if matches!(bound.types.resolve_result(self.ctx, &routine)?.base(), SqlType::Array(_)) {
                return Err(Error::unsupported("a function that returns a set of arrays can only be called in FROM"));
            }
            *expr = call("unnest", vec![quoted_call(&BoundCall { form: CallForm::Rows, ..bound }.encode(), values)]);
            return Ok(());
        }
        if routine.as_aggregate().is_some() && values.is_empty() {
            values.push(Expr::value(Value::Boolean(true)));
        }
        if !is_folded {
            list.args = values.into_iter().map(to_argument).collect();
            return Ok(());
        }
        let item = if folds_rows(&list_input_types(self.ctx, &routine, &bound)?) {
            call("row", values)
        } else {
            values.remove(0)
        };
        // With DISTINCT, a sort key must be the argument itself.
        for clause in &mut list.clauses {
            if let (FunctionArgumentClause::OrderBy(keys), [only]) = (clause, written.as_slice()) {
                keys.iter_mut().filter(|key| key.expr == *only).for_each(|key| key.expr = item.clone());
            }
        }
        list.args = vec![to_argument(item)];
        function.name = ObjectName::from(vec![Ident::new("array_agg")]);
        *expr = quoted_call(&BoundCall { form: CallForm::Fold, ..bound }.encode(), vec![expr.clone()]);
        Ok(())
    }

    /// `SELECT` and the arguments, if a body can take them in place of its parameters.
    fn print_arguments(&self, values: &[Expr]) -> Option<String> {
        let mut values = values.to_vec();
        user_types::resolve(self.ctx, self.path, &mut values);
        if !values.iter().all(is_portable) {
            return None;
        }
        // sqlparser prints a plain literal that has a quote after a backslash as one that ends there.
        let _: ControlFlow<()> = walk::expressions_mut(&mut values, |part| {
            chart_call::string(part).into_iter().for_each(|text| *part = chart_call::text(&text));
            ControlFlow::Continue(())
        });
        Some(values.iter().fold("SELECT NULL".to_owned(), |text, value| format!("{text}, {value}")))
    }

    fn lower_relation(&self, factor: &mut TableFactor) -> Result<()> {
        let (name, arguments, alias, with_ordinality) = match &*factor {
            TableFactor::Table { name, args: Some(list), alias, with_ordinality, .. } => {
                (name, &list.args, alias, *with_ordinality)
            }
            TableFactor::Function { name, args, alias, with_ordinality, .. } => (name, args, alias, *with_ordinality),
            _ => return Ok(()),
        };
        let Some((bound, routine)) = self.find_call(name)? else { return Ok(()) };
        let mut alias = alias.clone().unwrap_or_else(|| table_alias(&routine.name));
        if alias.columns.iter().any(|column| column.data_type.is_some()) {
            let message = "a column definition list is only allowed for functions returning \"record\"";
            return Err(Error::new(SqlState::SYNTAX_ERROR, message));
        }
        let own = bound.types.list_columns(self.ctx, &routine, &fold(&alias.name))?.into_iter().map(|(name, _)| name);
        let rest = own.chain(with_ordinality.then(|| "ordinality".to_owned())).skip(alias.columns.len());
        alias
            .columns
            .extend(rest.map(|name| TableAliasColumnDef { name: Ident::with_quote('"', name), data_type: None }));
        let values = list_values(arguments);
        let printed = (routine.returns_set && !with_ordinality).then(|| self.print_arguments(&values)).flatten();
        let head = Ident::with_quote('"', format!("{ARGUMENTS_MARK}{}", printed.unwrap_or_default()));
        let args = self.cast_arguments(&routine, &bound, values)?.into_iter().map(to_argument).collect();
        let name = ObjectName::from(vec![head, bound.to_ident()]);
        *factor = TableFactor::Function { lateral: true, name, args, alias: Some(alias), with_ordinality };
        Ok(())
    }
}

impl VisitorMut for Lowering<'_> {
    type Break = Error;

    /// A column is named after the function, and not after `unnest`.
    fn pre_visit_select(&mut self, select: &mut Select) -> ControlFlow<Error> {
        let is_set = |part: &Expr| match part {
            Expr::Function(function) if matches!(self.find_call(&function.name), Ok(Some((_, routine))) if routine.returns_set) => {
                ControlFlow::Break(())
            }
            _ => ControlFlow::Continue(()),
        };
        for item in &mut select.projection {
            if let SelectItem::UnnamedExpr(expr) = item
                && walk::expressions(&*expr, is_set).is_break()
            {
                *item =
                    SelectItem::ExprWithAlias { alias: Ident::with_quote('"', column_name(expr)), expr: expr.clone() };
            }
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<Error> {
        self.lower_relation(factor).map_or_else(ControlFlow::Break, ControlFlow::Continue)
    }

    fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<Error> {
        self.lower_call(expr).map_or_else(ControlFlow::Break, ControlFlow::Continue)
    }
}
