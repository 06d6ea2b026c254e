//! The versions of a segment, and `segment_version`.

use sightline_context::catalog::names;
use sightline_context::catalog::rows::Value;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::registry::FunctionDescriptions;
use sightline_lifecycle::record::state;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_system::functions::{Arg, Function, returns};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;

use crate::refresh::Refreshed;

pub(crate) const FUNCTIONS: &[Function] =
    &[Function::new("segment_version", &[Arg::Named, Arg::Int], returns::int8, segment_version).required(1)];

pub(crate) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[(
    "segment_version(segment [, version])",
    "The current version of a segment, given by name or OID. With `version`, it returns that number if the \
         version can be read, and fails otherwise.",
)]);

/// The current version of a segment, or the given version if it can be read.
fn segment_version(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let oid = args[0].text().map_or(Ok(args[0].oid().unwrap_or_default()), |name| names::regclass_in(ctx, name))?;
    let def = ctx.snapshot.catalog.object(ObjectId(oid)).filter(|def| def.kind == ObjectKind::Segment);
    let def = def.ok_or_else(|| {
        Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a segment", names::regclass_out(ctx, oid)))
    })?;
    let refreshed: Refreshed = state(&ctx.snapshot, def.id)?.unwrap_or_default();
    let Some(version) = args.get(1).and_then(Value::int) else { return Ok(refreshed.version.into()) };
    let (oldest, name) = (refreshed.oldest_version(&Object::load(def)?, ctx.now_us), &def.name);
    let known = format!("Segment \"{name}\" has versions {oldest} to {}.", refreshed.version);
    if !(0..=refreshed.version).contains(&version) {
        return Err(Error::new(
            SqlState::INVALID_PARAMETER_VALUE,
            format!("segment \"{name}\" has no version {version}"),
        )
        .detail(known));
    }
    if version < oldest {
        Err(Error::new(SqlState::SNAPSHOT_TOO_OLD, "snapshot too old").detail(known))
    } else {
        Ok(version.into())
    }
}

/// The current version; 0 before the first.
///
/// # Errors
/// XX001 if the segment's record is damaged.
pub fn read_segment_version(snapshot: &TenantSnapshot, segment: ObjectId) -> Result<i64> {
    Ok(state::<Refreshed>(snapshot, segment)?.map_or(0, |refreshed| refreshed.version))
}
