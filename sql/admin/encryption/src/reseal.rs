//! Seals stored secrets with the current master key: the values of `SECRET` objects, and the sealed strings in definitions and
//! in the records of backups and of dropped channels.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use sightline_context::database::Database;
use sightline_context::secret_key::SecretKey;
use sightline_storage::catalog::{Definition, Definitions, ObjectDef, ObjectKind};
use sightline_storage::cluster::run_blocking;
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::engine::Engine;
use sightline_storage::failpoint;
use sightline_storage::records::RecordKind;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::{ObjectId, TenantId};

/// The tenant that server-wide secrets are sealed for.
const SERVER: TenantId = TenantId(0);
/// A round writes for this long, so that a node with thousands of tenants still answers in time.
const ROUND_TIME: Duration = Duration::from_secs(5);

/// Changes the meta catalog and the tenants that this node leads. Returns how many of the catalogs that it holds are left.
pub(crate) async fn reseal_secrets(database: &Database) -> Result<usize> {
    let engine = &database.engine;
    let (planner, key) = (engine.clone(), database.options.secret_key.clone());
    let had_moves = engine.has_moves();
    let (meta_ops, commands) = run_blocking(move || {
        Ok((reseal_definitions(&key, SERVER, &planner.meta().definitions)?, plan_commands(&planner, &key)?))
    })
    .await?;
    let is_applied = |outcome| matches!(outcome, Outcome::Applied(_));
    let is_meta_done = meta_ops.is_empty() || is_applied(engine.propose_meta(meta_ops).await?);
    let (mut pending, started) = (commands.len() + usize::from(!is_meta_done), Instant::now());
    for command in commands {
        if command.tenure.is_some() && started.elapsed() < ROUND_TIME {
            pending -= usize::from(is_applied(engine.propose(command).await?));
            failpoint::pass("encryption::resealed");
        }
    }
    Ok(pending + usize::from(had_moves || engine.has_moves()))
}

/// A command has no tenure if another node leads its tenant.
fn plan_commands(engine: &Arc<Engine>, key: &SecretKey) -> Result<Vec<Command>> {
    let mut commands = Vec::new();
    for tenant in engine.meta().tenants.values() {
        let tenure = engine.homes().open_tenure(tenant.group);
        let Ok(snapshot) = engine.snapshot(tenant.id) else { continue };
        let ops = reseal_tenant(key, &snapshot)?;
        if !ops.is_empty() {
            let command = Command::new(Some(tenant.id), engine.clock().now_us(), snapshot.index, ops);
            commands.push(Command { catalog_version: Some(snapshot.catalog.version), tenure, ..command });
        }
    }
    Ok(commands)
}

fn reseal_tenant(key: &SecretKey, snapshot: &TenantSnapshot) -> Result<Vec<Op>> {
    let TenantSnapshot { tenant, catalog, records, .. } = snapshot;
    let mut ops = reseal_definitions(key, *tenant, &catalog.definitions)?;
    for secret in catalog.objects.values().filter(|object| object.kind == ObjectKind::Secret) {
        let sealed = key.reseal(*tenant, &secret.clauses)?;
        ops.extend(sealed.map(|clauses| Op::PutObject(ObjectDef { clauses, ..ObjectDef::clone(secret) })));
    }
    let kinds = [RecordKind::Backup, RecordKind::Notification, RecordKind::State];
    for (name, record) in kinds.into_iter().flat_map(|kind| records.of(kind, ObjectId(0))) {
        let value = reseal_json(key, *tenant, &record.value)?;
        ops.extend(value.map(|value| Op::PutRecord(records.change(name.clone(), Some(value)))));
    }
    Ok(ops)
}

fn reseal_definitions(key: &SecretKey, tenant: TenantId, definitions: &Definitions) -> Result<Vec<Op>> {
    let mut ops = Vec::new();
    for definition in definitions.list() {
        let value = reseal_json(key, tenant, &definition.value)?;
        ops.extend(value.map(|value| Op::PutDefinition(Definition { value, ..Definition::clone(definition) })));
    }
    Ok(ops)
}

/// Base64 needs no escapes, so the strings are replaced in the text, and all other bytes stay as they are.
fn reseal_json(key: &SecretKey, tenant: TenantId, json: &[u8]) -> Result<Option<Bytes>> {
    let (Ok(text), mut changed) = (std::str::from_utf8(json), None::<String>) else { return Ok(None) };
    for old in text.split('"') {
        if let Some(new) = key.reseal(tenant, old)? {
            changed = Some(changed.as_deref().unwrap_or(text).replace(old, &new));
        }
    }
    Ok(changed.map(Bytes::from))
}
