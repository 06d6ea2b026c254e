//! `pg_settings`: the session's settings, from the one table of settings, and for a superuser those of the node.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_context::settings::system::{Parameter, Source};
use sightline_context::settings::{self, Context, Kind, Setting, Unit};
use sightline_types::error::Result;

const NO_EFFECT: &str = "Accepted for compatibility, and has no effect.";

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "name",
            "setting",
            "unit",
            "category",
            "short_desc",
            "extra_desc",
            "context",
            "vartype",
            "source",
            "min_val",
            "max_val",
            "enumvals",
            "boot_val",
            "reset_val",
            "pending_restart",
        ],
    );
    // PostgreSQL keeps these two to SHOW.
    let hidden = ["is_superuser", "session_authorization"];
    let system = ctx.settings.system();
    let of_node = system.parameters.iter().filter(|p| ctx.identity.superuser && settings::find(&p.name).is_none());
    let mut of_node = of_node.peekable();
    for (setting, value) in ctx.settings.all().filter(|(s, _)| !hidden.contains(&s.name)) {
        while let Some(parameter) = of_node.next_if(|parameter| parameter.name < setting.name.to_lowercase()) {
            rows.push(build_node_row(parameter));
        }
        let reset = ctx.settings.reset_value(setting.name).unwrap_or_default();
        let kind = Shape::of(setting);
        let parameter = system.find_parameter(setting.name).filter(|_| setting.context == Context::Postmaster);
        let system_source = parameter.map(|p| p.source).or_else(|| ctx.settings.find_system_source(setting.name));
        rows.push([
            setting.name.into(),
            settings::in_unit(setting, value).into(),
            kind.unit.into(),
            setting.category.into(),
            setting.description.into(),
            (!setting.effect && parameter.is_none()).then_some(NO_EFFECT).into(),
            parameter.map_or(context(setting.context), name_node_context).into(),
            kind.name.into(),
            system_source.map_or_else(|| source(setting, value, reset), Source::name).into(),
            kind.min.into(),
            kind.max.into(),
            kind.words,
            settings::in_unit(setting, setting.default).into(),
            settings::in_unit(setting, reset).into(),
            parameter.is_some_and(|parameter| parameter.is_restart_pending).into(),
        ]);
    }
    for parameter in of_node {
        rows.push(build_node_row(parameter));
    }
    rows.finish()
}

fn build_node_row(parameter: &Parameter) -> [Value; 15] {
    [
        Value::from(&parameter.name),
        Value::from(&parameter.value),
        Value::Null,
        "Node".into(),
        Value::from(&parameter.description),
        Value::Null,
        name_node_context(parameter).into(),
        "string".into(),
        parameter.source.name().into(),
        Value::Null,
        Value::Null,
        Value::Null,
        Value::from(&parameter.default),
        Value::from(&parameter.value),
        parameter.is_restart_pending.into(),
    ]
}

fn name_node_context(parameter: &Parameter) -> &'static str {
    if parameter.is_live { "sighup" } else { "postmaster" }
}

fn context(context: Context) -> &'static str {
    match context {
        Context::Internal => "internal",
        Context::Postmaster => "postmaster",
        Context::Superuser => "superuser",
        Context::User => "user",
    }
}

/// Where the present value comes from.
fn source(setting: &Setting, value: &str, reset: &str) -> &'static str {
    let same = |a: &str, b: &str| settings::in_unit(setting, a) == settings::in_unit(setting, b);
    match setting.context {
        _ if !same(value, reset) => "session",
        _ if same(reset, setting.default) => "default",
        Context::Internal => "override",
        Context::Postmaster => "configuration file",
        Context::Superuser | Context::User => "client",
    }
}

/// A kind in the words of `pg_settings`.
struct Shape {
    name: &'static str,
    unit: Option<&'static str>,
    min: Option<String>,
    max: Option<String>,
    words: Value,
}

impl Shape {
    fn of(setting: &Setting) -> Shape {
        let plain = |name| Shape { name, unit: None, min: None, max: None, words: Value::Null };
        match setting.kind {
            Kind::Bool => plain("bool"),
            Kind::Integer(min, max, unit) => Shape {
                unit: unit_name(unit),
                min: Some(min.to_string()),
                max: Some(max.to_string()),
                ..plain("integer")
            },
            Kind::Real(min, max, unit) => Shape {
                unit: unit_name(unit),
                min: Some(settings::significant(min)),
                max: Some(settings::significant(max)),
                ..plain("real")
            },
            Kind::Enum(words) => Shape { words: words.to_vec().into(), ..plain("enum") },
            Kind::Text | Kind::Names | Kind::TimeZone | Kind::DateStyle | Kind::Encoding | Kind::ApplicationName => {
                plain("string")
            }
        }
    }
}

fn unit_name(unit: Unit) -> Option<&'static str> {
    match unit {
        Unit::None => None,
        Unit::Milliseconds => Some("ms"),
        Unit::Seconds => Some("s"),
        Unit::Minutes => Some("min"),
        Unit::Megabytes => Some("MB"),
        Unit::Bytes => Some("B"),
        Unit::Kilobytes => Some("kB"),
        Unit::Pages => Some("8kB"),
    }
}
