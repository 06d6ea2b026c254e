//! `chart('name', region => 'east')`: a chart of CREATE CHART. As a view it reads with the rights of its owner, for who has SELECT
//! on it. So the caller may give values to its parameters and say how it is to look, but nothing that could name a column.
//!
//! DataFusion's planner tells those who know the catalog nothing but the name of a relation: the call is written into that name.

use std::ops::ControlFlow;
use std::sync::Arc;

use datafusion::common::DFSchema;
use sightline_functions::chart::options::is_of_chart;
use sightline_storage::catalog::{ObjectDef, ObjectKind, ViewDef};
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::ids::ViewId;
use sqlparser::ast::{Expr, Query, TableFactor, Value};

use super::call::{self, Call, Source};
use crate::authorize::{Action, authorize};
use crate::catalog::split_name;
use crate::parser::object::{self, Parameter};
use crate::plan::{QueryContext, fold, plan_expr};
use crate::session::Identity;
use crate::watch::{Object, find_in};
use crate::{parser, walk};

/// What the name of such a relation begins with.
pub(in crate::plan) const MARK: &str = "\u{1}chart ";
/// The argument that names a dashboard by which the caller may see the chart.
pub(crate) const DASHBOARD: &str = "dashboard";

/// Makes a call ready to be planned: its parameters get types. Answers the OID of the chart that it names, if it does.
///
/// # Errors
/// 42883, 42704.
pub(in crate::plan) fn prepare(ctx: &QueryContext, path: &[String], factor: &mut TableFactor) -> Result<Option<u32>> {
    let Some(mut call) = Call::of(factor)? else { return Ok(None) };
    let chart = match &call.source {
        Source::Name(name) if !name.starts_with(MARK) => {
            Some(Object::load(&find(ctx, path, ObjectKind::Chart, name)?)?)
        }
        Source::Name(_) | Source::Query(_) => None,
    };
    for (name, value) in &mut call.arguments {
        if matches!(value, Expr::Value(value) if matches!(value.value, Value::Placeholder(_))) {
            let parameter = chart.iter().flat_map(Object::parameters).find(|parameter| parameter.name == *name);
            *value = typed(value.clone(), parameter.map_or("text", |parameter| &parameter.ty))?;
        }
    }
    if chart.is_some() {
        let mut printed = call.clone().selected("*")?;
        // sqlparser prints a plain literal that has a quote behind a backslash as one that ends there.
        let _: ControlFlow<()> = walk::expressions_mut(&mut printed, |expr| {
            call::string(expr).into_iter().for_each(|text| *expr = call::text(&text));
            ControlFlow::Continue(())
        });
        call.source = Source::Name(format!("{MARK}{printed}"));
    }
    *factor = match factor {
        TableFactor::Function { lateral: true, .. } => TableFactor::Derived {
            lateral: true,
            alias: Some(call.alias.clone()),
            subquery: Box::new(call.selected("*")?),
            sample: None,
        },
        _ => call.factor(),
    };
    Ok(chart.map(|chart| chart.def.id.0))
}

/// The view that a call stands for, and its query. Anybody can write such a name: all is checked here.
///
/// # Errors
/// 42704, 42501, 22023.
pub(in crate::plan) fn view(
    ctx: &Arc<QueryContext>,
    path: &[String],
    reader: &Identity,
    call: &str,
) -> Result<(ViewDef, Query)> {
    let Some(Call { source: Source::Name(name), mut arguments, lines, alias: _ }) =
        Call::alone_in(&parser::query(call)?)?
    else {
        return Err(call::usage("chart"));
    };
    let def = find(ctx, path, ObjectKind::Chart, &name)?;
    let by = arguments.extract_if(.., |(name, _)| name == DASHBOARD).last().and_then(|(_, name)| call::string(&name));
    match by
        .map(|name| find(ctx, path, ObjectKind::Dashboard, &name))
        .transpose()?
        .filter(|by| by.named.contains(&def.id.0))
    {
        Some(by) => authorize(reader, Action::UseObject(&by))
            .and(authorize(&ctx.identity_of(by.owner)?, Action::UseObject(&def))),
        None => authorize(reader, Action::UseObject(&def)),
    }?;
    for (_, value) in arguments.iter().filter(|(_, value)| call::constant(value).is_none()) {
        plan_expr(ctx, value, &DFSchema::empty())?;
    }
    let view = ViewDef {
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
    };
    Ok((view, Object::load(&def)?.bound(arguments, lines)?))
}

fn find(ctx: &QueryContext, path: &[String], kind: ObjectKind, name: &str) -> Result<Arc<ObjectDef>> {
    let found = split_name(name).and_then(|name| find_in(ctx, path, kind, &name)).map(|mut all| all.remove(0));
    found.map_err(|e| if name.to_lowercase().contains("select ") { call::usage("chart") } else { e })
}

fn typed(value: Expr, ty: &str) -> Result<Expr> {
    let mut cast = parser::parse_expr(&format!("CAST(NULL AS {ty}\n)"))?;
    if let Expr::Cast { expr, .. } = &mut cast {
        **expr = value;
    }
    Ok(cast)
}

impl Object {
    /// Those of a chart.
    pub(crate) fn parameters(&self) -> &[Parameter] {
        self.clauses.parameters.as_deref().unwrap_or_default()
    }

    /// The query of a chart as CREATE looks at it: parameters that have no default are NULL.
    pub(crate) fn unbound(&self) -> Result<Query> {
        let needed = self.parameters().iter().filter(|parameter| parameter.default.is_none());
        self.bound(needed.map(|parameter| (parameter.name.clone(), Expr::value(Value::Null))).collect(), false)
    }

    /// The query of a chart with values in the places of its parameters, which it names or numbers.
    fn bound(&self, mut arguments: Vec<(String, Expr)>, lines: bool) -> Result<Query> {
        let (parameters, mut values) = (self.parameters(), Vec::new());
        let refused = |what: String| {
            let known = Vec::from_iter(parameters.iter().map(ToString::to_string)).join(", ");
            Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("chart \"{}\" {what}", self.def.name))
                .hint(format!("Beside options such as width and theme it takes ({known})."))
        };
        for Parameter { name, ty, default } in parameters {
            let given = arguments.extract_if(.., |(given, _)| given == name).last().map(|(_, value)| Ok(value));
            let value = given.or_else(|| default.as_deref().map(parser::parse_expr));
            values.push(typed(value.ok_or_else(|| refused(format!("needs a value for \"{name}\"")))??, ty)?);
        }
        if let Some((name, _)) = arguments.iter().find(|(name, _)| !is_of_chart(name)) {
            return Err(refused(format!("has no parameter \"{name}\"")));
        }
        let Some(object::Source::Query(text)) = &self.clauses.source else {
            return Err(Error::internal("a chart has no query"));
        };
        let mut query = call::drawn(&parser::query(text)?, "*", lines, Vec::new())?;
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
        call::drawn(&query, "*", lines, arguments)
    }
}
