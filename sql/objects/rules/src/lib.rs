//! Segment rules as JSON, compiled to SQL.
//!
//! `tree` parses a rule, `resolve` looks up its names, and `query` and `preview` write SQL from the result. `fields` lists what a
//! rule builder can offer.

mod comparison;
mod entity;
mod fields;
mod nested;
mod place;
mod preview;
mod query;
mod rename;
mod resolve;
mod system;
mod tree;

use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, FunctionDescriptions, Registry};
use sightline_session::hooks::AfterCatalogChange;
use sightline_system::functions::{Arg, Function, declare_in_sys, returns};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use self::entity::Entity;

pub use self::query::compile_segment;

/// The option of a segment that has its rule.
pub const OPTION: &str = "rule";

const CATALOG_FUNCTIONS: &[Function] = &[
    Function::new("segment_query", &[Arg::Text, Arg::Text], returns::text, call_query),
    Function::new("segment_fields", &[Arg::Text], || SqlType::Jsonb, call_fields),
];

const ROW_FUNCTIONS: &[Function] = &[
    Function::new("segment_preview", &[Arg::Text, Arg::Text, Arg::Text], || SqlType::Jsonb, call_preview).required(2),
    Function::new("segment_values", &[Arg::Text, Arg::Text, Arg::Text], returns::texts, call_values).required(2),
];

const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[
    ("segment_query(entity, rule)", "The SQL that a JSON [rule](segments.md#rules) compiles to."),
    (
        "segment_preview(entity, rule [, segment])",
        "[Counts and sample members](segments.md#functions-for-rule-builders) of a rule, as `jsonb`. Given a segment, \
         it also counts who would enter and leave it.",
    ),
    (
        "segment_fields(entity)",
        "The columns, related tables and segments that the role can name in a rule, as `jsonb`.",
    ),
    (
        "segment_values(table, column [, search])",
        "An array of up to 20 frequent values that contain `search`, to suggest in a rule. It offers none of a \
         personal, confidential or masked column.",
    ),
]);

/// Registers the functions for rule builders and `sys.segment_rules`.
pub fn register(registry: &mut Registry) {
    registry.add(system::SEGMENT_RULES);
    declare_in_sys(registry, Exposure::Arguments, ROW_FUNCTIONS);
    declare_in_sys(registry, Exposure::Nothing, CATALOG_FUNCTIONS);
    registry.add(DESCRIPTIONS);
    registry.add(AfterCatalogChange(rename::follow_renames));
}

/// Checks the form of a rule, without looking up its names.
pub fn check_rule(rule: &str) -> Result<()> {
    tree::parse_rule(rule).map(drop)
}

/// The text of an argument; empty if it was left out.
fn get_text(args: &[Value], index: usize) -> &str {
    args.get(index).and_then(Value::text).unwrap_or_default()
}

fn call_query(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    Ok(query::compile_rule(ctx, &Entity::find(ctx, get_text(args, 0))?, get_text(args, 1))?.into())
}

fn call_preview(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let (entity, saved) = (Entity::find(ctx, get_text(args, 0))?, args.get(2).and_then(Value::text));
    Ok(Value::json(&preview::preview_rule(ctx, &entity, get_text(args, 1), saved)?))
}

fn call_fields(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    Ok(Value::json(&fields::describe_entity(ctx, &Entity::find(ctx, get_text(args, 0))?)?))
}

fn call_values(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    Ok(fields::suggest_values(ctx, get_text(args, 0), get_text(args, 1), get_text(args, 2))?.into())
}
