//! The option `rule` of a segment: a JSON tree that `sightline-rules` compiles to the segment's query.

use std::sync::Arc;

use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_rules::{OPTION, check_rule, compile_segment};
use sightline_storage::catalog::{Every, Span, Trigger};
use sightline_syntax::parser::object::Source;
use sightline_types::error::Result;

const HOUR_US: i64 = 3_600_000_000;

/// Compiles the rule of a segment that has no query. A given query stays, so that a dump restores an outdated rule too.
pub(crate) fn apply_option(ctx: &QueryContext, object: &mut Object) -> Result<()> {
    let Some(rule) = object.option(OPTION) else { return Ok(()) };
    if object.clauses.source.is_some() {
        return check_rule(rule);
    }
    let query = compile_segment(&*as_owner(ctx, &object.def)?, object, rule)?;
    object.clauses.source = Some(Source::Query(query));
    Ok(())
}

/// Adds `AND EVERY '1 hour'` to the ON CHANGE of a segment that has a rule. Returns whether it did.
pub(crate) fn add_hourly_refresh(object: &mut Object) -> bool {
    if object.option(OPTION).is_none() {
        return false;
    }
    let def = Arc::make_mut(&mut object.def);
    let Trigger::Change { every, .. } = &mut def.trigger else { return false };
    let zone = def.time_zone.clone();
    *every = Some(Every { span: Span::Elapsed(HOUR_US), offset_us: 0, starts: None, ends: None, zone });
    true
}
