//! RESTORE TENANT and VERIFY BACKUP: adapts a recovered state, and installs it as a new tenant.

use std::collections::BTreeSet;

use serde_json::Value;
use sightline_auth::keys::restored::{RestoredKeys, find_tenant};
use sightline_context::answer::Notice;
use sightline_context::database::{ALIAS, Database};
use sightline_context::object::RESTORE_PAUSE_REASON;
use sightline_context::query::QueryContext;
use sightline_context::stored::encode_value;
use sightline_session::session::temporary::list_temporary_drops;
use sightline_session::statement::stored_sql::remove_tenant_qualifiers;
use sightline_storage::catalog::{Definition, MetaCatalog, ObjectDef, ObjectKind, Paused, TenantDef, Trigger};
use sightline_storage::command::Op;
use sightline_storage::records::{RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TenantId;
use sightline_types::secret::Secret;

use crate::ledger::import_erasures;
use crate::origin::record_origin;
use crate::progress::Progress;
use crate::reader::Recovered;
use crate::roles::{RoleMap, check_roles, map_operators, revoke_server_privileges};
use crate::secrets::SecretImport;
use crate::statement::report_copy;

/// What was restored or verified.
#[derive(Debug)]
pub(crate) struct Summary {
    pub(crate) name: String,
    pub(crate) at: i64,
    pub(crate) tables: u64,
    pub(crate) rows: u64,
}

impl Recovered {
    pub(crate) async fn apply(&mut self, ops: Vec<Op>) -> Result<()> {
        if ops.is_empty() { Ok(()) } else { self.replay.apply(ops).await }
    }

    /// Checks the roles, and drops what no restore brings back.
    async fn prepare(&mut self, is_whole_server: bool) -> Result<Summary> {
        check_roles(self)?;
        self.apply(list_temporary_drops(&self.replay.snapshot().catalog)).await?;
        let snapshot = self.replay.snapshot();
        let tables = snapshot.tables.values().filter(|table| snapshot.catalog.schema(table.def.schema).is_some());
        let rows = tables.clone().map(|table| table.rows()).fold(0, u64::saturating_add);
        let summary = Summary { name: self.tenant.name.clone(), at: self.at, tables: tables.count() as u64, rows };
        self.apply(list_resets(&snapshot, is_whole_server)).await?;
        Ok(summary)
    }

    fn measure_parts(&self) -> u64 {
        self.replay.list_parts().iter().map(|part| part.size).fold(0, u64::saturating_add)
    }
}

/// Reads and checks all that a restore would.
pub(crate) async fn verify(mut recovered: Recovered, progress: &Progress) -> Result<Summary> {
    let summary = recovered.prepare(false).await?;
    progress.start_phase("reading parts", recovered.measure_parts());
    Box::pin(recovered.replay.verify(&recovered.parts)).await?;
    Ok(summary)
}

/// # Errors
/// 42P04 if a tenant has the name.
pub(crate) fn check_name_is_free(database: &Database, name: &str) -> Result<()> {
    if name == ALIAS || database.engine.meta().tenants.contains_key(name) {
        return Err(Error::new(SqlState::DUPLICATE_DATABASE, format!("database \"{name}\" already exists"))
            .hint("RESTORE creates a new tenant. Name it with INTO."));
    }
    Ok(())
}

/// Installs one tenant.
pub(crate) struct Installer<'a> {
    pub(crate) ctx: &'a QueryContext,
    pub(crate) progress: &'a Progress,
    /// Whether the backup is trusted even without this server's signature.
    pub(crate) is_vouched_for: bool,
    pub(crate) has_api_keys: bool,
    /// The backup's key.
    pub(crate) passphrase: Option<&'a Secret>,
    /// The meta catalog of the backup, if the whole server is restored.
    pub(crate) server: Option<&'a MetaCatalog>,
}

impl Installer<'_> {
    /// `on_reserved` gets the new tenant's id before anything is stored.
    pub(crate) async fn install(
        &self,
        mut recovered: Recovered,
        name: &str,
        on_reserved: impl FnOnce(TenantId),
    ) -> Result<Summary> {
        let (ctx, engine) = (self.ctx, &self.ctx.database.engine);
        let summary = recovered.prepare(self.server.is_some()).await?;
        import_erasures(ctx, &mut recovered).await?;
        let mut warnings = Vec::new();
        if self.server.is_none() && !recovered.server_kinds.is_empty() {
            let kinds = Vec::from_iter(recovered.server_kinds.iter().map(String::as_str)).join(", ");
            let warning = build_warning(format!("what an operator had set for it must be set again: {kinds}"));
            warnings.push(warning.detail(
                "The same goes for quotas that name the original tenant. ALTER TENANT … SWAP WITH copies them all.",
            ));
        }
        let (roles, withheld) = self.adapt_roles(&mut recovered, &mut warnings).await?;
        let reservation = engine.reserve_tenant().await?;
        let id = reservation.tenant();
        on_reserved(id);
        let mut secrets = SecretImport {
            key: &ctx.database.options.secret_key,
            values: &recovered.secrets,
            old_tenant: recovered.get_sealing_tenant(),
            new_tenant: id,
            lost: BTreeSet::new(),
        };
        let mut ops = list_adaptations(&recovered.replay.snapshot(), &roles, &withheld, &mut secrets, ctx.now_us)?;
        ops.extend(record_origin(&recovered, self.passphrase, &secrets)?);
        warnings.extend(warn_of_lost_secrets(&secrets));
        recovered.apply(ops).await?;
        let routes = self.adapt_keys(&mut recovered, id, &mut warnings).await?;
        if recovered.tenant.name != name {
            let ops = remove_tenant_qualifiers(&recovered.replay.snapshot().catalog, &recovered.tenant.name)?;
            recovered.apply(ops).await?;
        }
        self.progress.start_phase("copying parts", recovered.measure_parts());
        let def = TenantDef { name: name.to_string(), created_at: engine.clock().now_us(), ..recovered.tenant };
        Box::pin(recovered.replay.install(reservation, def, routes, &recovered.parts)).await?;
        report_copy(ctx, id, "RESTORE", &recovered.parts.repository.location.name, summary.at);
        for warning in warnings {
            let message = format!("tenant \"{}\": {}", summary.name, warning.message);
            ctx.limits.push_notice(Notice { message, ..warning });
        }
        Ok(Summary { name: name.to_string(), ..summary })
    }

    /// Returns the operations of the meta group that lead the restored keys to their tenant.
    async fn adapt_keys(&self, recovered: &mut Recovered, id: TenantId, warnings: &mut Vec<Notice>) -> Result<Vec<Op>> {
        let mut keys = RestoredKeys::select(&recovered.replay.snapshot().catalog, self.has_api_keys)?;
        if !keys.drops.is_empty() {
            let reason = match self.has_api_keys {
                true => "They belong to server-wide roles that were replaced.",
                false => "They may have been dropped since the backup. WITH (api_keys = true) restores them.",
            };
            warnings
                .push(build_warning(format!("API keys that were not restored: {}", keys.drops.len())).detail(reason));
        }
        if !keys.ids.is_empty() {
            let notice =
                Notice::new(SqlState::new("00000"), format!("API keys that were restored: {}", keys.ids.len()));
            warnings.push(notice.detail("They include any that were dropped or changed after the restored time."));
        }
        recovered.apply(std::mem::take(&mut keys.drops)).await?;
        // The old server may have had several copies of a key.
        keys.ids.retain(|key| self.server.is_none_or(|meta| find_tenant(meta, key) == Some(recovered.tenant.id)));
        Ok(keys.build_routes(&recovered.tenant, id))
    }

    /// Also returns the OIDs of the secrets that must lose their values, because the tenant's owner could not use them before.
    async fn adapt_roles(
        &self,
        recovered: &mut Recovered,
        warnings: &mut Vec<Notice>,
    ) -> Result<(RoleMap, BTreeSet<u32>)> {
        let (meta, is_trusted) = (self.ctx.database.engine.meta(), self.is_vouched_for || recovered.is_signed);
        let (before, old_owner) = (recovered.replay.snapshot(), recovered.tenant.owner);
        let reason = match is_trusted {
            true => "This server has no role of that name.",
            false => {
                "The backup was written with another secret key. If it is authentic, restore it WITH (trusted = true)."
            }
        };
        if !is_trusted {
            let revoked = revoke_server_privileges(recovered).await?;
            let message =
                format!("privileges that only a superuser can give were not restored: {}", revoked.join(", "));
            warnings.extend((!revoked.is_empty()).then(|| build_warning(message).detail(reason)));
        }
        let (roles, stand_ins) = map_operators(recovered, &meta, is_trusted).await?;
        for (old, new) in stand_ins {
            warnings.push(build_warning(format!("role \"{new}\" replaces operator role \"{old}\"")).detail(reason));
        }
        // A login finds a tenant's role before an operator role of the same name.
        if let Some(role) =
            meta.roles.values().find(|r| !is_trusted && r.superuser && before.catalog.roles.contains_key(&r.name))
        {
            let message = format!("role \"{}\" of the backup has the name of a superuser", role.name);
            return Err(Error::new(SqlState::DUPLICATE_OBJECT, message).detail(reason));
        }
        let owner = recovered.tenant.owner;
        if !owner.is_operator() && recovered.replay.snapshot().catalog.role(owner).is_none() {
            recovered.tenant.owner = self.ctx.identity.role;
            warnings.push(build_warning("its owner did not exist at that time, so you own it".to_string()));
        }
        let secrets = before.catalog.objects.values().filter(|object| object.kind == ObjectKind::Secret);
        let withheld =
            secrets.filter(|s| s.owner != old_owner && s.owner.is_operator() && !roles.get(s.owner).is_operator());
        let withheld = withheld.map(|secret| secret.id.0).collect();
        Ok((roles, withheld))
    }
}

pub(crate) fn build_warning(message: String) -> Notice {
    Notice::warning(SqlState::new("01000"), message)
}

pub(crate) fn warn_of_lost_secrets(secrets: &SecretImport) -> Option<Notice> {
    let lost = secrets.lost.iter().map(String::as_str).collect::<Vec<_>>();
    let warning = build_warning(format!("secret values were not restored and must be set again: {}", lost.join(", ")));
    let detail = "They need the server's original secret key, or a backup that a superuser made with a key.";
    (!lost.is_empty()).then(|| warning.detail(detail))
}

fn is_record_restored(key: &RecordKey, is_whole_server: bool) -> bool {
    match key.kind {
        RecordKind::State | RecordKind::Silence | RecordKind::Lineage | RecordKind::PrivacyBudget => true,
        RecordKind::Erasure | RecordKind::Purge => true,
        RecordKind::Notification | RecordKind::Login | RecordKind::Backup | RecordKind::Task => false,
        // The statements of closed months. A copy of a tenant must not be billed for the original's open month.
        RecordKind::Quota => key.name.starts_with("statement ") || (is_whole_server && key.name == "usage"),
        // That one is a position in the old server's meta group.
        RecordKind::Audit => key.name != "outbox",
    }
}

/// Drops sessions and undelivered notifications, and makes the next refreshes full ones.
fn list_resets(snapshot: &TenantSnapshot, is_whole_server: bool) -> Vec<Op> {
    let (catalog, records) = (&snapshot.catalog, &snapshot.records);
    let mut ops = Vec::new();
    for kind in RecordKind::ALL {
        let all = records.objects(kind).flat_map(|object| records.of(kind, object));
        let dropped = all.filter(|(key, _)| !is_record_restored(key, is_whole_server));
        ops.extend(dropped.map(|(key, _)| Op::PutRecord(records.change(key.clone(), None))));
    }
    for object in catalog.objects.values().filter(|object| object.kind.is_relation()) {
        let key = RecordKey::first(RecordKind::State, object.id);
        let state = records.get(&key).and_then(|record| serde_json::from_slice(&record.value).ok());
        if let Some(Value::Object(mut state)) = state {
            // An incremental refresh would continue from an index of the old log.
            state.insert("sources".to_string(), Value::Object(serde_json::Map::new()));
            ops.push(Op::PutRecord(records.change(key, Some(encode_value(&state)))));
        }
    }
    for sink in catalog.objects.values().filter(|object| object.kind == ObjectKind::Sink) {
        let key = RecordKey::of_progress(sink.id);
        let progress = records.get(&key).and_then(|record| serde_json::from_slice(&record.value).ok());
        if let Some(Value::Object(mut progress)) = progress {
            // Its position is an index of the old log too.
            progress.remove("position");
            ops.push(Op::PutRecord(records.change(key, Some(encode_value(&progress)))));
        }
    }
    ops
}

/// Pauses jobs, seals secrets again, and maps the roles that definitions name.
fn list_adaptations(
    snapshot: &TenantSnapshot,
    roles: &RoleMap,
    withheld: &BTreeSet<u32>,
    secrets: &mut SecretImport,
    now_us: i64,
) -> Result<Vec<Op>> {
    let mut ops = Vec::new();
    for old in snapshot.catalog.objects.values() {
        let mut object = ObjectDef::clone(old);
        if object.kind == ObjectKind::Secret && !object.clauses.is_empty() {
            if withheld.contains(&object.id.0) {
                object.clauses.clear();
            }
            secrets.reseal_object(&mut object)?;
        }
        // The original may still be sending, or using its replication slot.
        let is_marked = matches!(object.kind, ObjectKind::Campaign | ObjectKind::Subscription);
        if is_marked {
            let mark = snapshot.records.change(RecordKey::of_restore(object.id), Some(encode_value(&now_us)));
            ops.push(Op::PutRecord(mark));
        }
        let is_active = object.is_follower() || object.kind.runs() && object.trigger != Trigger::Manual;
        if (is_marked || is_active) && object.paused.is_none() {
            object.paused = Some(Paused { at: now_us, reason: Some(RESTORE_PAUSE_REASON.to_string()) });
        }
        ops.extend((object != **old).then_some(Op::PutObject(object)));
    }
    for old in snapshot.catalog.definitions.list() {
        let definition = adapt_definition(old, roles, secrets)?;
        ops.extend((definition != **old).then_some(Op::PutDefinition(definition)));
    }
    Ok(ops)
}

pub(crate) fn adapt_definition(old: &Definition, roles: &RoleMap, secrets: &mut SecretImport) -> Result<Definition> {
    let Ok(before) = serde_json::from_slice::<Value>(&old.value) else { return Ok(old.clone()) };
    let mut value = before.clone();
    roles.map_value(&mut value);
    secrets.reseal_definition(&old.kind, &mut value)?;
    Ok(if value == before { old.clone() } else { Definition { value: encode_value(&value), ..old.clone() } })
}
