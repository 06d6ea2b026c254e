//! Binds the parameters of a stored chart in its query.

use std::ops::ControlFlow;

use sightline_chart::options::is_of_chart;
use sightline_syntax::parser::object::{Parameter, Source};
use sightline_syntax::words::fold;
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sqlparser::ast::{Expr, Query, Value};

use super::Object;
use crate::chart_call;

impl Object {
    /// Those of a chart.
    pub fn parameters(&self) -> &[Parameter] {
        self.clauses.parameters.as_deref().unwrap_or_default()
    }

    /// The query of a chart as CREATE looks at it: parameters that have no default are NULL.
    pub(crate) fn unbound(&self) -> Result<Query> {
        let needed = self.parameters().iter().filter(|parameter| parameter.default.is_none());
        self.bound(needed.map(|parameter| (parameter.name.clone(), Expr::value(Value::Null))).collect(), false)
    }

    /// The query of a chart with values in the places of its parameters, which it names or numbers.
    pub fn bound(&self, mut arguments: Vec<(String, Expr)>, lines: bool) -> Result<Query> {
        let (parameters, mut values) = (self.parameters(), Vec::new());
        let refused = |what: String| {
            let known = Vec::from_iter(parameters.iter().map(ToString::to_string)).join(", ");
            Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("chart \"{}\" {what}", self.def.name))
                .hint(format!("Beside options such as width and theme it takes ({known})."))
        };
        for Parameter { name, ty, default } in parameters {
            let given = arguments.extract_if(.., |(given, _)| given == name).last().map(|(_, value)| Ok(value));
            let value = given.or_else(|| default.as_deref().map(parser::parse_expr));
            values.push(cast_argument(value.ok_or_else(|| refused(format!("needs a value for \"{name}\"")))??, ty)?);
        }
        if let Some((name, _)) = arguments.iter().find(|(name, _)| !is_of_chart(name)) {
            return Err(refused(format!("has no parameter \"{name}\"")));
        }
        let Some(Source::Query(text)) = &self.clauses.source else {
            return Err(Error::internal("a chart has no query"));
        };
        let mut query = chart_call::drawn(&parser::query(text)?, "*", lines, Vec::new())?;
        let _: ControlFlow<()> = walk::expressions_mut(&mut query, |expr| {
            let place = match expr {
                Expr::Identifier(name) => parameters.iter().position(|parameter| parameter.name == fold(name)),
                Expr::Value(value) => {
                    (1..=values.len()).position(|n| value.value == Value::Placeholder(format!("${n}")))
                }
                _ => None,
            };
            place.into_iter().for_each(|place| *expr = values[place].clone());
            ControlFlow::Continue(())
        });
        chart_call::drawn(&query, "*", lines, arguments)
    }
}

/// Casts a value to the type that `ty` names.
pub fn cast_argument(value: Expr, ty: &str) -> Result<Expr> {
    let mut cast = parser::parse_expr(&format!("CAST(NULL AS {ty}\n)"))?;
    if let Expr::Cast { expr, .. } = &mut cast {
        **expr = value;
    }
    Ok(cast)
}
