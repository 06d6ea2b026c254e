//! The option `rule` of a segment: a JSON tree that another crate compiles to the segment's query.

use std::sync::Arc;

use sightline_context::object::{Object, as_owner};
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, ExtensionPoint};
use sightline_storage::catalog::{Every, Span, Trigger};
use sightline_syntax::parser::object::Source;
use sightline_types::error::{Error, Result};
use sightline_types::object_kind::ObjectKind;

pub const OPTION: &str = "rule";

const HOUR_US: i64 = 3_600_000_000;

/// Checks and compiles rules.
pub struct RuleCompiler {
    /// Checks the form of a rule, without looking up its names.
    pub check: fn(&str) -> Result<()>,
    /// Returns the query of a segment with this rule. The context is that of the owner.
    pub compile: fn(&QueryContext, &Object, &str) -> Result<String>,
}

impl ExtensionPoint for RuleCompiler {}

/// Compiles the rule of a segment that has no query. A given query stays, so that a dump restores an outdated rule too.
pub(crate) fn apply_option(ctx: &QueryContext, object: &mut Object) -> Result<()> {
    let Some(rule) = find_rule(object) else { return Ok(()) };
    let compiler = registry::entries::<RuleCompiler>().first();
    let compiler = compiler.ok_or_else(|| Error::unsupported("this build has no segment rules"))?;
    if object.clauses.source.is_some() {
        return (compiler.check)(rule);
    }
    let query = (compiler.compile)(&*as_owner(ctx, &object.def)?, object, rule)?;
    object.clauses.source = Some(Source::Query(query));
    Ok(())
}

/// Adds `AND EVERY '1 hour'` to the ON CHANGE of a segment that has a rule. Returns whether it did.
pub(crate) fn add_hourly_refresh(object: &mut Object) -> bool {
    if find_rule(object).is_none() {
        return false;
    }
    let def = Arc::make_mut(&mut object.def);
    let Trigger::Change { every, .. } = &mut def.trigger else { return false };
    let zone = def.time_zone.clone();
    *every = Some(Every { span: Span::Elapsed(HOUR_US), offset_us: 0, starts: None, ends: None, zone });
    true
}

fn find_rule(object: &Object) -> Option<&str> {
    object.option(OPTION).filter(|_| object.def.kind == ObjectKind::Segment)
}
