//! Resolves the model of each `predict` and `predict_proba` before planning, and reports the models that a query depends on.

use std::ops::ControlFlow;

use sightline_context::query::QueryContext;
use sightline_context::registry;
use sightline_context::relation_call::{find_call, split_argument};
use sightline_context::routine::Routine;
use sightline_syntax::words::fold;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::privileges::Privileges;
use sqlparser::ast::{self, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, Ident, TableFactor, VisitorMut};

use super::predict::{Output, name_function};
use crate::handle::{authorize_model, find_model, wrong_model_type};
use crate::stored::{ModelColumn, Signature};

pub(super) const NAMES: [&str; 2] = ["predict", "predict_proba"];

/// Returns the OIDs of the models that the query uses.
pub(super) fn expand(ctx: &QueryContext, path: &[String], query: &mut ast::Query) -> Result<Vec<u32>> {
    let mut expansion = Expansion { ctx, path, models: Vec::new() };
    walk::tree_mut(query, &mut expansion).break_value().map_or(Ok(expansion.models), Err)
}

struct Expansion<'a> {
    ctx: &'a QueryContext,
    path: &'a [String],
    models: Vec<u32>,
}

fn find_macro(call: &ast::Function) -> Option<&'static str> {
    registry::find_macro(&call.name).filter(|name| NAMES.contains(name))
}

fn read_literal(value: &Expr) -> Option<String> {
    if let Expr::Value(value) = value { value.value.clone().into_string() } else { None }
}

impl VisitorMut for Expansion<'_> {
    type Break = Error;

    fn pre_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<Error> {
        let Some((function, arguments)) = find_call(factor).filter(|(name, _)| name.starts_with("ml.")) else {
            return ControlFlow::Continue(());
        };
        let mut arguments = arguments.iter().filter_map(split_argument);
        // Planning reports a missing argument or model.
        let Some((_, value)) = arguments.find(|(name, _)| name.is_none_or(|name| fold(name) == "model")) else {
            return ControlFlow::Continue(());
        };
        let Some(name) = read_literal(value) else {
            let text = format!("the first argument of {function} must be MODEL and a name");
            return ControlFlow::Break(Error::new(SqlState::UNDEFINED_FUNCTION, text));
        };
        self.models.extend(find_model(self.ctx, self.path, &name).map(|def| def.id.0));
        ControlFlow::Continue(())
    }

    fn pre_visit_select(&mut self, select: &mut ast::Select) -> ControlFlow<Error> {
        // The column has the name of the function that was written.
        for item in &mut select.projection {
            if let ast::SelectItem::UnnamedExpr(Expr::Function(call)) = item
                && let Some(name) = find_macro(call)
            {
                *item = ast::SelectItem::ExprWithAlias { expr: Expr::Function(call.clone()), alias: Ident::new(name) };
            }
        }
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<Error> {
        if let Expr::Function(call) = expr
            && let Some(function) = find_macro(call)
            && !self.is_routine_call(function, call)
            && let Err(error) = self.resolve_call(function, call)
        {
            return ControlFlow::Break(error);
        }
        ControlFlow::Continue(())
    }
}

impl Expansion<'_> {
    /// Whether the call names no model, and a user has a function of that name.
    fn is_routine_call(&self, function: &str, call: &ast::Function) -> bool {
        let catalog = &self.ctx.snapshot.catalog;
        let first = if let FunctionArguments::List(list) = &call.args { list.args.first() } else { None };
        let name = first.and_then(split_argument).and_then(|(_, value)| read_literal(value));
        let mut schemas = self.path.iter().filter_map(|schema| catalog.schemas.get(schema));
        schemas.any(|schema| Routine::list_overloads(catalog, schema.id.0, function).is_ok_and(|all| !all.is_empty()))
            && name.is_none_or(|name| find_model(self.ctx, self.path, &name).is_err())
    }

    /// Turns the call into one of the model's own function, with the features in order and in their types.
    fn resolve_call(&mut self, function: &str, call: &mut ast::Function) -> Result<()> {
        let usage = || {
            let text = format!("the first argument of {function} must be the name of a model, as a string literal");
            Error::new(SqlState::UNDEFINED_FUNCTION, text)
        };
        let FunctionArguments::List(list) = &mut call.args else { return Err(usage()) };
        let arguments = list.args.iter().map(split_argument).collect::<Option<Vec<_>>>().ok_or_else(usage)?;
        let Some(((None, name), arguments)) = arguments.split_first() else { return Err(usage()) };
        let def = find_model(self.ctx, self.path, &read_literal(name).ok_or_else(usage)?)?;
        let signature = authorize_model(self.ctx, &def, Privileges::EXECUTE)?.signature;
        let output = if function == "predict" { Output::Column(0) } else { Output::Probability };
        if output.find_type(&signature).is_none() {
            return Err(wrong_model_type(function, &def, &signature));
        }
        let values = match_arguments(arguments, &signature, output).ok_or_else(|| {
            let features = Vec::from_iter(signature.features.iter().map(|feature| feature.name.as_str()));
            let text = format!("the arguments of {function} do not match the features of model \"{}\"", def.name);
            Error::new(SqlState::UNDEFINED_FUNCTION, text).hint(format!("Its features are {}.", features.join(", ")))
        })?;
        // A class has the type of the predicted label.
        let columns = signature.features.iter().chain(signature.outputs.first());
        list.args =
            values.into_iter().zip(columns).map(|(value, column)| cast(value, column)).collect::<Result<_>>()?;
        call.name = ast::ObjectName::from(vec![Ident::with_quote('"', name_function(def.id, output))]);
        self.models.push(def.id.0);
        Ok(())
    }
}

/// Returns the values of the features, and then the class if one is given. Columns that have the features' names may come in any
/// order.
fn match_arguments(arguments: &[(Option<&Ident>, &Expr)], signature: &Signature, output: Output) -> Option<Vec<Expr>> {
    let find_feature = |name: &Ident| {
        let name = fold(name);
        signature.features.iter().position(|feature| feature.name == name)
    };
    let (mut values, mut class) = (vec![None; signature.features.len()], None);
    let mut arguments = arguments;
    if let [features @ .., (Some(name), value)] = arguments
        && output == Output::Probability
        && fold(name) == "class"
        && features.len() == values.len()
    {
        (arguments, class) = (features, Some(Expr::clone(value)));
    }
    let find_by_column = |value: &Expr| match value {
        Expr::Identifier(name) => find_feature(name),
        Expr::CompoundIdentifier(parts) => find_feature(parts.last()?),
        _ => None,
    };
    let by_column = arguments.iter().map(|(name, value)| name.map_or_else(|| find_by_column(value), &find_feature));
    let by_column = by_column.collect::<Option<Vec<_>>>();
    let by_column = by_column.filter(|all| (0..values.len()).all(|feature| all.contains(&feature)));
    for (position, (name, value)) in arguments.iter().enumerate() {
        let feature = match (&by_column, name) {
            (Some(features), _) => features[position],
            (None, Some(name)) => find_feature(name)?,
            // Taking it by position would swap two features in silence.
            (None, None) if find_by_column(value).is_some_and(|feature| feature != position) => return None,
            (None, None) => position,
        };
        if values.get_mut(feature)?.replace(Expr::clone(value)).is_some() {
            return None;
        }
    }
    values.into_iter().chain(class.map(Some)).collect()
}

fn cast(value: Expr, column: &ModelColumn) -> Result<FunctionArg> {
    let (mut cast, mut value) = (parser::parse_expr(&format!("CAST(x AS {})", column.kind.sql_type()))?, Some(value));
    let _: ControlFlow<()> = walk::expressions_mut(&mut cast, |expr| {
        if matches!(expr, Expr::Identifier(_))
            && let Some(value) = value.take()
        {
            *expr = value;
        }
        ControlFlow::Continue(())
    });
    Ok(FunctionArg::Unnamed(FunctionArgExpr::Expr(cast)))
}
