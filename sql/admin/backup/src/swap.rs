//! ALTER TENANT … SWAP WITH: a restored tenant takes the place of its original in one command.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use sightline_context::authorize::{Action, authorize};
use sightline_context::query::QueryContext;
use sightline_context::stored::{Stored, decode_value, encode_value};
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_session::statement::{change_meta, changes_node, done, require_level};
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_storage::catalog::{Definition, MetaCatalog, TenantDef};
use sightline_storage::cluster::SOURCES_LEVEL;
use sightline_storage::command::Op;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::recovery::SwapTenants;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use sightline_types::privileges::privilege;
use tokio::time::{sleep, timeout};

use crate::cluster::list_restored_definitions;
use crate::manifest::name_tenant_location;
use crate::restore::build_warning;
use crate::roles::choose_free_name;
use crate::status::list_locations;

/// Each node ends the sessions of a renamed tenant within a second.
const EXIT_WAIT: Duration = Duration::from_secs(3);
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Marks a tenant that another has replaced.
#[derive(Serialize, Deserialize)]
struct Replaced {
    former_name: String,
}

impl Stored for Replaced {
    const KIND: &'static str = "replaced tenant";
    const IS_RESTORED: bool = true;
}

/// The name that a tenant had before it was replaced. A client that knows only the tenant's id means that name.
pub fn find_former_name(meta: &MetaCatalog, name: &str) -> Option<String> {
    let replaced = Replaced::find(&meta.definitions, meta.tenants.get(name)?.id.0, "").ok()??;
    Some(replaced.former_name).filter(|former| meta.tenants.contains_key(former))
}

/// What an operator has set for one tenant.
pub(crate) fn list_attached(meta: &MetaCatalog, tenant: TenantId) -> impl Iterator<Item = &Arc<Definition>> {
    list_restored_definitions(meta)
        .filter(move |definition| definition.subject == tenant.0 && definition.kind != Replaced::KIND)
}

pub(crate) async fn swap_tenants(session: &mut Session, statement: &SwapTenants) -> Result<Answer> {
    changes_node(session, statement.command())?;
    let ctx = session.write_context()?;
    let allowed = authorize(&ctx.identity, Action::ChangeCluster)
        .map_err(|_| privilege("must be superuser to swap databases"))?;
    require_level(&ctx, SOURCES_LEVEL, "SWAP WITH")?;
    let (original, replacement) =
        (find_renamable(&ctx, &statement.original)?, find_renamable(&ctx, &statement.replacement)?);
    if original.id == replacement.id {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, "a database cannot be swapped with itself"));
    }
    for tenant in [original, replacement] {
        ctx.database.prepare_rename(allowed, tenant).await?;
    }
    let rename = |tenant: &TenantDef, name: &str| Op::PutTenant(TenantDef { name: name.to_string(), ..tenant.clone() });
    let interim = choose_free_name("swap", |name| ctx.meta.tenants.contains_key(name));
    let mut ops =
        vec![rename(original, &interim), rename(replacement, &original.name), rename(original, &replacement.name)];
    ops.extend(copy_definitions(&ctx.meta, original.id, replacement.id)?);
    let definitions = &ctx.meta.definitions;
    ops.push(Replaced { former_name: original.name.clone() }.put(definitions, original.id.0, ""));
    ops.extend(definitions.get(Replaced::KIND, replacement.id.0, "").map(|old| Op::DropDefinition(old.id)));
    change_meta(&ctx, allowed, ops).await?;
    let has_sessions = async || ctx.database.count_sessions_at_home(original.id).await.is_ok_and(|count| count > 0);
    let _remaining = timeout(EXIT_WAIT, async {
        while has_sessions().await {
            sleep(EXIT_POLL_INTERVAL).await;
        }
    })
    .await;
    let mut locations = list_locations(&ctx, original.id).await;
    locations.retain(|location| !location.ends_with(&name_tenant_location("", original.id.0)));
    if !locations.is_empty() {
        let message = format!(
            "the backups in {} stay with the tenant that is now \"{}\"",
            locations.join(", "),
            replacement.name
        );
        session.notice(
            build_warning(message).detail(format!("Tenant \"{}\" needs a location of its own.", original.name)),
        );
    }
    Ok(done(statement.command()))
}

fn find_renamable<'a>(ctx: &'a QueryContext, name: &str) -> Result<&'a TenantDef> {
    match ctx.meta.tenants.get(name) {
        None => Err(Error::new(SqlState::INVALID_CATALOG_NAME, format!("database \"{name}\" does not exist"))),
        Some(_) if name == DEFAULT_TENANT => Err(Error::unsupported("the default tenant cannot be renamed")),
        Some(tenant) if tenant.id == ctx.identity.tenant => {
            Err(Error::unsupported("current database cannot be renamed"))
        }
        Some(tenant) => Ok(tenant),
    }
}

/// Gives a tenant the prices, network policy and quotas that an operator has set for another.
fn copy_definitions(meta: &MetaCatalog, from: TenantId, to: TenantId) -> Result<Vec<Op>> {
    let mut ops = Vec::new();
    for old in list_attached(meta, from) {
        let (id, version) =
            meta.definitions.get(&old.kind, to.0, &old.name).map_or((0, 0), |own| (own.id, own.version));
        ops.push(Op::PutDefinition(Definition { id, version, subject: to.0, ..Definition::clone(old) }));
    }
    for old in meta.definitions.list_kind("quota") {
        let mut quota = decode_value::<Value>(&old.value)?;
        let mut tenants =
            BTreeSet::from_iter(quota["tenants"].as_array().into_iter().flatten().filter_map(Value::as_u64));
        if tenants.contains(&from.0.into()) && tenants.insert(to.0.into()) {
            quota["tenants"] = tenants.into_iter().collect();
            ops.push(Op::PutDefinition(Definition { value: encode_value(&quota), ..Definition::clone(old) }));
        }
    }
    Ok(ops)
}
