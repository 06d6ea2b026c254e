//! `ALTER TENANT … ROTATE KEY`, and its progress in `sys.encryption`.

use arrow::array::RecordBatch;
use serde::{Deserialize, Serialize};
use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::objects;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_context::stored::Stored;
use sightline_session::statement::{change_meta, require_level};
use sightline_storage::catalog::TenantDef;
use sightline_storage::cluster::ENCRYPTION_LEVEL;
use sightline_storage::encryption::{ROTATION_KIND, find_generation};
use sightline_storage::table::PartMeta;
use sightline_types::error::{Error, Result, SqlState};

pub(crate) const RELATION: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    "15900\tsys\tencryption\tv
    tenant:name             The tenant's name.
    enabled:bool            Whether the node that answers has `encryption` set.
    rotations:int8          How often the tenant's keys have been rotated.
    rotated_at:timestamptz  When the last rotation began; NULL if there was none.
    parts:int8              Its parts, including those of internal tables; NULL if this node does not hold the tenant.
    plain_parts:int8        The parts that are not encrypted; NULL in the same case.
    pending_parts:int8      The parts that are plain or have a key from before the last rotation; NULL in the same case.",
    build_rows,
    "The progress of [encryption](encryption.md) and key rotation. Superusers see all tenants, and an owner sees its own.",
);

#[derive(Serialize, Deserialize)]
pub(crate) struct Rotation {
    /// Microseconds since 1970.
    at: i64,
}

impl Stored for Rotation {
    const KIND: &'static str = ROTATION_KIND;
    /// The restored server has keys of its own.
    const IS_RESTORED: bool = false;
}

pub(crate) async fn rotate_keys(ctx: &QueryContext, name: &str) -> Result<()> {
    let missing = || Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist"));
    let tenant = objects::tenants(ctx).find(|tenant| tenant.name == name).ok_or_else(missing)?;
    let allowed = authorize(&ctx.identity, Action::ChangeTenant(tenant))?;
    require_level(ctx, ENCRYPTION_LEVEL, "ROTATE KEY")?;
    if ctx.database.engine.encryption().is_none() {
        return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, "the server is not encrypted")
            .hint("Set encryption = true, and restart it."));
    }
    let rotation = Rotation { at: ctx.now_us }.put(&ctx.meta.definitions, tenant.id.0, "");
    change_meta(ctx, allowed, vec![rotation]).await.map(drop)
}

fn build_rows(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let identity = &ctx.identity;
    let visible =
        objects::tenants(ctx).filter(|tenant| identity.superuser || (identity.owner && tenant.id == identity.tenant));
    relation.of(visible.map(|tenant| build_row(ctx, tenant)))
}

fn build_row(ctx: &QueryContext, tenant: &TenantDef) -> Result<Vec<Value>> {
    let (snapshot, generation) = (ctx.database.engine.snapshot(tenant.id).ok(), find_generation(&ctx.meta, tenant.id));
    let count_parts = |is_counted: &dyn Fn(&PartMeta) -> bool| {
        let parts = snapshot.as_ref()?.tables.values().flat_map(|table| table.parts.iter());
        Some(parts.filter(|part| is_counted(&part.meta)).count() as i64)
    };
    Ok(vec![
        Value::from(&tenant.name),
        ctx.database.engine.encryption().is_some().into(),
        generation.cast_signed().into(),
        Rotation::find(&ctx.meta.definitions, tenant.id.0, "")?.map(|rotation| rotation.at).into(),
        count_parts(&|_| true).into(),
        count_parts(&|part| part.key.is_none()).into(),
        count_parts(&|part| part.needs_key(generation)).into(),
    ])
}
