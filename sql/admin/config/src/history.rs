//! `sys.config_history`.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_types::error::Result;

use crate::stored::{Change, StoredSettings, Version, redact_value};

pub(crate) const RELATION: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    "15330\tsys\tconfig_history\tv
    version:int8            The number that ALTER SYSTEM RESTORE VERSION takes.
    changed_at:timestamptz  When the version was stored.
    changed_by:name         The role that ran ALTER SYSTEM.
    action:text             `SET`, `RESET`, `RESET ALL` or `RESTORE VERSION n`.
    name:text               The setting that changed.
    old_value:text          The stored value before; NULL if there was none.
    new_value:text          The stored value afterwards; NULL if it was removed.",
    build,
    "The last 200 versions that `ALTER SYSTEM` has stored, one row for each changed setting. NULL is no stored value, and \
     secrets are redacted. Only superusers see rows.",
);

fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let history = if ctx.identity.superuser { StoredSettings::load(&ctx.meta)?.history } else { Vec::new() };
    let changes = history.iter().flat_map(|version| version.changes.iter().map(move |change| (version, change)));
    relation.of(changes.map(|(version, change)| Ok(build_row(version, change))))
}

fn build_row(version: &Version, Change { name, old, new }: &Change) -> Vec<Value> {
    vec![
        version.number.cast_signed().into(),
        version.at.into(),
        Value::from(&version.role),
        Value::from(&version.action),
        Value::from(name),
        redact_value(name, old.as_deref()).into(),
        redact_value(name, new.as_deref()).into(),
    ]
}
