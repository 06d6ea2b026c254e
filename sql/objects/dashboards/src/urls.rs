//! The functions that sign URLs and tokens for charts and dashboards.

use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_context::registry::FunctionDescriptions;
use sightline_session::chart::{Request, token};
use sightline_session::delegation::Delegate;
use sightline_system::functions::{Arg, Function, returns};
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

use crate::links::record_link;

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::new("chart_url", &[Arg::Text; 4], returns::text, |ctx, args| {
        sign_address(ctx, ObjectKind::Chart, &args[0], &token::Terms::from_arguments(ctx, &args[1..])?)
    })
    .required(1)
    .volatile(),
    Function::new(
        "dashboard_url",
        &[Arg::Text, Arg::Text, Arg::Texts, Arg::Text, Arg::Text],
        returns::text,
        sign_dashboard,
    )
    .required(1)
    .volatile(),
    Function::new("chart_token", &[Arg::Text; 3], returns::text, |ctx, args| {
        Ok(token::issue_pass(ctx, None, &token::Terms::from_arguments(ctx, args)?)?.into())
    })
    .required(0),
];

pub(crate) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[
    (
        "chart_url(chart [, valid_for, role, claims])",
        "The signed URL, without a host, of a [chart](dashboards.md) given as `name.png?parameter=value`. It lasts 7 \
         days by default, and acts as the caller or [for a \
         customer](authentication.md#tokens-and-urls-for-customers).",
    ),
    (
        "dashboard_url(dashboard [, valid_for, free, role, claims])",
        "As `chart_url`, for a dashboard. `free` is an array of the parameters that the viewer may change.",
    ),
    (
        "chart_token([valid_for, role, claims])",
        "A bearer token for charts and dashboards that is not tied to one URL. The arguments are as for `chart_url`.",
    ),
]);

fn sign_dashboard(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let free = match args.get(2) {
        Some(Value::List(names)) => names.iter().map(|name| name.text().unwrap_or_default().to_string()).collect(),
        _ => Vec::new(),
    };
    let lifetime = args.get(1).and_then(Value::text);
    let terms = token::Terms { lifetime, free, delegate: Delegate::from_arguments(ctx, args, 3)? };
    sign_address(ctx, ObjectKind::Dashboard, &args[0], &terms)
}

fn sign_address(ctx: &QueryContext, kind: ObjectKind, wanted: &Value, terms: &token::Terms) -> Result<Value> {
    let wanted = wanted.text().unwrap_or_default();
    let url = token::sign_address(ctx, kind, wanted, terms)?;
    Ok(record_link(ctx, &Request::parse(kind, wanted), terms, url)?.into())
}
