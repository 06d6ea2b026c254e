//! Moves tenants between groups for ALTER CLUSTER. The homes of the groups do the work; see [`sightline_storage::moves`].

use std::sync::Arc;

use sightline_macros::boxed;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::catalog::{MetaCatalog, TenantDef};
use sightline_storage::cluster::no_majority;
use sightline_storage::command::{Op, Outcome};
use sightline_storage::engine::Engine;
use sightline_storage::moves::{
    Move, find_default_group, find_isolated, is_isolated, list_shared_groups, plan_isolation,
};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{DATA_GROUPS, GroupId, TenantId};

use crate::authorize::Allowed;
use crate::database::PendingCommit;
use crate::query::QueryContext;

/// Moves a tenant to a group. After an error it is where it was, and dropping the future aborts the move.
///
/// # Errors
/// 22023 for an unknown group; 55006 or 55000 if the tenant may not move there; 40001 after a failover; those of the move.
#[boxed]
pub async fn move_tenant(ctx: &QueryContext, _allowed: Allowed, tenant: TenantId, group: u64) -> Result<()> {
    let Some(target) = u32::try_from(group).ok().filter(|group| (1..=DATA_GROUPS).contains(group)) else {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("group {group} cannot hold databases"))
            .hint(format!("Choose a group from 1 to {DATA_GROUPS}.")));
    };
    run_move(ctx, tenant, GroupId(target)).await
}

/// Gives a tenant a group of its own, by moving the others out. They are usually the smaller ones, and it keeps its sessions.
///
/// # Errors
/// As for [`move_tenant`]. The moves that were done by then stay.
#[boxed]
pub async fn isolate_tenant(ctx: &QueryContext, _allowed: Allowed, tenant: TenantId) -> Result<()> {
    let engine = &ctx.database.engine;
    let meta = engine.meta();
    let def = find_tenant(&meta, tenant)?;
    if def.name == DEFAULT_TENANT {
        return Err(Error::new(SqlState::OBJECT_IN_USE, "cannot isolate the default tenant"));
    }
    let other_isolated = find_isolated(&meta, def.group).filter(|isolated| isolated.id != tenant);
    if find_default_group(&meta) == Some(def.group) || other_isolated.is_some() {
        let own = find_tenant(&meta, ctx.identity.tenant)?.group;
        let free = list_shared_groups(&meta).filter(|group| ![def.group, own].contains(group));
        let free = free.filter(|group| find_default_group(&meta) != Some(*group));
        run_move(ctx, tenant, choose_emptiest(&meta, free)?).await?;
    }
    change_catalog(ctx, |meta| {
        let def = find_tenant(meta, tenant)?;
        list_neighbours(meta, def).try_for_each(|neighbour| check_movable(ctx, meta, neighbour))?;
        let mut moves = Move::list(meta).filter(|each| each.tenant == tenant || each.target == def.group);
        moves.try_for_each(|each| Err(report_moving(find_tenant(meta, each.tenant)?)))?;
        Ok(Vec::from_iter(plan_isolation(meta, tenant, true)))
    })
    .await?;
    loop {
        let meta = engine.meta();
        let def = find_tenant(&meta, tenant)?;
        let Some(neighbour) = list_neighbours(&meta, def).next().filter(|_| is_isolated(&meta, tenant)) else {
            return Ok(());
        };
        let moved = run_move(ctx, neighbour.id, choose_emptiest(&meta, list_shared_groups(&meta))?).await;
        // One that was dropped meanwhile has left too.
        if let Some(error) = moved.err().filter(|_| engine.meta().tenant(neighbour.id).is_some()) {
            let detail = error.get_detail().map(|detail| format!(" {detail}")).unwrap_or_default();
            return Err(
                error.detail(format!("Database \"{}\" is still in group {}.{detail}", neighbour.name, def.group))
            );
        }
    }
}

/// Lets the group of an isolated tenant take others again.
///
/// # Errors
/// Those of the log.
#[boxed]
pub async fn share_group(ctx: &QueryContext, _allowed: Allowed, tenant: TenantId) -> Result<()> {
    change_catalog(ctx, |meta| Ok(Vec::from_iter(plan_isolation(meta, tenant, false)))).await.map(drop)
}

async fn run_move(ctx: &QueryContext, tenant: TenantId, target: GroupId) -> Result<()> {
    let engine = &ctx.database.engine;
    let plan = |meta: &MetaCatalog| {
        let def = find_tenant(meta, tenant)?;
        if def.group == target && Move::find(meta, tenant).is_none() {
            return Ok(Vec::new());
        }
        check_movable(ctx, meta, def)?;
        if let Some(isolated) = find_isolated(meta, target) {
            return Err(report_isolated(isolated));
        }
        let home = engine.homes().get(target);
        home.leader.map(|_| Move::plan(meta, def, target, home.term)).ok_or_else(no_majority)
    };
    let Some(id) = change_catalog(ctx, plan).await? else { return Ok(()) };
    let _guard = AbortGuard(engine, id);
    ctx.set_pending_commit(PendingCommit::None);
    engine.wait_for_move(id).await;
    match find_tenant(&engine.meta(), tenant)?.group == target {
        true => Ok(()),
        false => Err(engine.explain_abort(id, target).await),
    }
}

/// Aborts the move of a statement that is cancelled.
struct AbortGuard<'a>(&'a Arc<Engine>, u32);

impl Drop for AbortGuard<'_> {
    fn drop(&mut self) {
        let (engine, id) = (self.0.clone(), self.1);
        if Move::find_by_id(&engine.meta(), id).is_some() {
            // If this fails, the move runs to its end.
            drop(tokio::spawn(async move { engine.abort_move(id).await }));
        }
    }
}

/// Applies operations to the very catalog that they were planned for. Returns the first OID that they got.
async fn change_catalog(ctx: &QueryContext, plan: impl Fn(&MetaCatalog) -> Result<Vec<Op>>) -> Result<Option<u32>> {
    loop {
        ctx.limits.check()?;
        let meta = ctx.database.engine.meta();
        let ops = plan(&meta)?;
        if ops.is_empty() {
            return Ok(None);
        }
        ctx.set_pending_commit(PendingCommit::Own);
        if let Outcome::Applied(applied) = ctx.database.engine.propose_meta_at(meta.version, ops).await? {
            return Ok(applied.oids.first().copied());
        }
    }
}

fn check_movable(ctx: &QueryContext, meta: &MetaCatalog, tenant: &TenantDef) -> Result<()> {
    if tenant.name == DEFAULT_TENANT {
        Err(Error::new(SqlState::OBJECT_IN_USE, "cannot move the default tenant"))
    } else if tenant.id == ctx.identity.tenant {
        Err(Error::new(SqlState::OBJECT_IN_USE, "cannot move the currently open database")
            .hint(format!("Connect to database \"{DEFAULT_TENANT}\".")))
    } else if Move::find(meta, tenant.id).is_some() {
        Err(report_moving(tenant))
    } else if is_isolated(meta, tenant.id) {
        Err(report_isolated(tenant))
    } else {
        Ok(())
    }
}

fn list_neighbours<'a>(meta: &'a MetaCatalog, of: &'a TenantDef) -> impl Iterator<Item = &'a Arc<TenantDef>> {
    meta.tenants.values().filter(|other| other.group == of.group && other.id != of.id)
}

/// The group with the fewest tenants.
fn choose_emptiest(meta: &MetaCatalog, groups: impl Iterator<Item = GroupId>) -> Result<GroupId> {
    groups.min_by_key(|group| meta.tenants.values().filter(|tenant| tenant.group == *group).count()).ok_or_else(|| {
        Error::new(SqlState::CONFIGURATION_LIMIT_EXCEEDED, "no group is left for another isolated database")
            .hint("ALTER CLUSTER SHARE DATABASE frees one.")
    })
}

fn find_tenant(meta: &MetaCatalog, id: TenantId) -> Result<&Arc<TenantDef>> {
    meta.tenant(id).ok_or_else(|| Error::new(SqlState::INVALID_CATALOG_NAME, "the database was dropped"))
}

fn report_moving(tenant: &TenantDef) -> Error {
    Error::new(SqlState::OBJECT_IN_USE, format!("database \"{}\" is being moved", tenant.name))
}

fn report_isolated(tenant: &TenantDef) -> Error {
    let message = format!("database \"{}\" is isolated in group {}", tenant.name, tenant.group);
    Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).hint("ALTER CLUSTER SHARE DATABASE ends that.")
}
