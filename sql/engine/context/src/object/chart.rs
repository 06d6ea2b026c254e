//! Binds the parameters of a stored chart or endpoint in its query.

use std::ops::ControlFlow;

use sightline_chart::options::is_of_chart;
use sightline_storage::catalog::{ObjectDef, ViewDef};
use sightline_syntax::parser::object::{Parameter, Source};
use sightline_syntax::words::fold;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ViewId;
use sightline_types::object_kind::ObjectKind;
use sqlparser::ast::{Expr, Query, Value};

use super::{Object, endpoint};
use crate::chart_call;

impl Object {
    /// Those of a chart, dashboard or endpoint.
    pub fn parameters(&self) -> &[Parameter] {
        self.clauses.parameters.as_deref().unwrap_or_default()
    }

    /// The names of the parameters that a query mentions, in their order.
    pub fn list_parameters_in(&self, query: &Query) -> Vec<&str> {
        let mut is_used = vec![false; self.parameters().len()];
        let _: ControlFlow<()> = walk::expressions(query, |expr| {
            find_parameter(self.parameters(), expr).into_iter().for_each(|place| is_used[place] = true);
            ControlFlow::Continue(())
        });
        let used = self.parameters().iter().zip(is_used).filter(|(_, is_used)| *is_used);
        used.map(|(parameter, _)| parameter.name.as_str()).collect()
    }

    /// The names of the parameters that the object's own query mentions.
    pub fn list_read_parameters(&self) -> Result<Vec<&str>> {
        match &self.clauses.source {
            Some(Source::Query(text)) if !self.parameters().is_empty() => {
                Ok(self.list_parameters_in(&parser::query(text)?))
            }
            _ => Ok(Vec::new()),
        }
    }

    /// The query of a chart as CREATE looks at it: parameters that have no default are NULL.
    pub(crate) fn unbound(&self) -> Result<Query> {
        let needed = self.parameters().iter().filter(|parameter| parameter.default.is_none());
        self.bound(needed.map(|parameter| (parameter.name.clone(), Expr::value(Value::Null))).collect(), false)
    }

    /// The query of a chart or endpoint with values in the places of its parameters, which it names or numbers.
    pub fn bound(&self, arguments: Vec<(String, Expr)>, lines: bool) -> Result<Query> {
        self.bind_query(self.parse_query()?, arguments, lines)
    }

    /// The stored query of a chart or endpoint.
    pub fn parse_query(&self) -> Result<Query> {
        match &self.clauses.source {
            Some(Source::Query(text)) => parser::query(text),
            _ => Err(Error::internal("an object with parameters has no query")),
        }
    }

    /// As [`bound`](Self::bound), for a query that was made of the stored one.
    pub fn bind_query(&self, mut query: Query, mut arguments: Vec<(String, Expr)>, lines: bool) -> Result<Query> {
        self.check_arguments(&Vec::from_iter(arguments.iter().map(|(name, _)| name.as_str())))?;
        let (parameters, mut values) = (self.parameters(), Vec::new());
        for Parameter { name, ty, default, .. } in parameters {
            let given = arguments.extract_if(.., |(given, _)| given == name).last().map(|(_, value)| Ok(value));
            let value = given.unwrap_or_else(|| parser::parse_expr(default.as_deref().unwrap_or_default()));
            values.push(cast_argument(value?, ty)?);
        }
        let is_chart = self.def.kind == ObjectKind::Chart;
        if is_chart {
            query = chart_call::drawn(&query, "*", lines, Vec::new())?;
        } else {
            endpoint::alias_parameters(&mut query, parameters);
        }
        let _: ControlFlow<()> = walk::expressions_mut(&mut query, |expr| {
            find_parameter(parameters, expr).into_iter().for_each(|place| *expr = values[place].clone());
            ControlFlow::Continue(())
        });
        if is_chart { chart_call::drawn(&query, "*", lines, arguments) } else { Ok(query) }
    }

    /// The OPTIONS query of a dashboard's parameter. `values` has the dashboard's parameters in order; missing ones are NULL.
    pub fn bind_options(&self, text: &str, values: &[Option<String>]) -> Result<Query> {
        let bind = |(n, parameter): (usize, &Parameter)| {
            let value = values.get(n).and_then(Option::as_deref);
            (parameter.name.clone(), value.map_or_else(|| Expr::value(Value::Null), chart_call::text))
        };
        let mut object = self.clone();
        object.clauses.source = Some(Source::Query(text.to_string()));
        object.bound(self.parameters().iter().enumerate().map(bind).collect(), false)
    }

    /// Checks the names of a call's arguments.
    ///
    /// # Errors
    /// 22023 if one is missing or unknown, or for an endpoint repeated.
    pub fn check_arguments(&self, names: &[&str]) -> Result<()> {
        let (parameters, is_chart) = (self.parameters(), self.def.kind == ObjectKind::Chart);
        let is_known = |name: &str| parameters.iter().any(|known| known.name == name) || is_chart && is_of_chart(name);
        let count = |parameter: &Parameter| names.iter().filter(|name| **name == parameter.name).count();
        let missing = parameters.iter().find(|parameter| parameter.default.is_none() && count(parameter) == 0);
        let repeated = parameters.iter().find(|parameter| !is_chart && count(parameter) > 1);
        let problem = match (missing, names.iter().find(|name| !is_known(name)), repeated) {
            (Some(parameter), ..) => format!("needs a value for \"{}\"", parameter.name),
            (_, Some(name), _) => format!("has no parameter \"{name}\""),
            (.., Some(parameter)) => format!("takes only one value for \"{}\"", parameter.name),
            _ => return Ok(()),
        };
        let known = Vec::from_iter(parameters.iter().map(ToString::to_string)).join(", ");
        let subject = if is_chart { "Beside options such as width and theme it" } else { "It" };
        let message = format!("{} \"{}\" {problem}", self.def.kind.noun(), self.def.name);
        Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message).hint(format!("{subject} takes ({known}).")))
    }
}

/// The view as which an object's query is planned: with the object's owner and search path.
pub fn as_view(def: &ObjectDef) -> ViewDef {
    ViewDef {
        id: ViewId(def.id.0),
        schema: def.schema,
        name: def.name.clone(),
        owner: def.owner,
        query: String::new(),
        search_path: def.search_path.clone(),
        columns: Vec::new(),
        depends_on: def.reads.clone(),
        comment: None,
        column_comments: Vec::new(),
    }
}

/// The position of the parameter that an expression names or numbers.
fn find_parameter(parameters: &[Parameter], expr: &Expr) -> Option<usize> {
    match expr {
        Expr::Identifier(name) => parameters.iter().position(|parameter| parameter.name == fold(name)),
        Expr::Value(value) => (1..=parameters.len()).position(|n| value.value == Value::Placeholder(format!("${n}"))),
        _ => None,
    }
}

/// The query that returns a parameter's default as text; none if it has no default.
pub fn write_default_query(parameter: &Parameter) -> Option<String> {
    Some(format!("SELECT CAST(CAST(({}\n) AS {}\n) AS text)", parameter.default.as_ref()?, parameter.ty))
}

/// Casts a value to the type that `ty` names.
pub fn cast_argument(value: Expr, ty: &str) -> Result<Expr> {
    let mut cast = parser::parse_expr(&format!("CAST(NULL AS {ty}\n)"))?;
    if let Expr::Cast { expr, .. } = &mut cast {
        **expr = value;
    }
    Ok(cast)
}
