//! A hash of state, to tell whether two stores that applied the same log hold the same.

use arrow::array::{AsArray, RecordBatch};
use arrow::datatypes::UInt64Type;
use arrow::row::{RowConverter, SortField};
use prost::Message;
use sightline_parts::format::PartMessage;

use crate::apply::GroupState;
use crate::error::Result;
use crate::format::access::AccessMessage;
use crate::format::catalog::{RoleMessage, SchemaMessage, TableMessage, TenantMessage, ViewMessage};
use crate::format::cluster::ClusterMessage;
use crate::format::definition::DefinitionMessage;
use crate::format::job::{JobMessage, RunMessage};
use crate::format::object::ObjectMessage;
use crate::format::record::RecordMessage;
use crate::format::sequence::{SequenceMessage, SequenceStateMessage};
use crate::format::state::{HeaderMessage, TableMessage as TableStateMessage};
use crate::format::user_type::TypeMessage;
use crate::ids::Index;
use crate::snapshot::{TableSnapshot, TenantSnapshot};
use crate::table::ROW_COLUMN;

/// The hash of all groups: definitions, hot rows with their numbers, manifests, positions, how many commands and keys are remembered.
pub(crate) fn state_hash(groups: &[GroupState]) -> Result<u64> {
    let mut hasher = Hasher::default();
    for group in groups {
        hasher.bytes(&start_hash(group)()?.to_le_bytes());
    }
    Ok(hasher.finish())
}

/// Captures a group as it is now. The returned closure reads the rows, and may run on another thread.
pub(crate) fn start_hash(group: &GroupState) -> impl FnOnce() -> Result<u64> + Send + use<> {
    let mut hasher = Hasher::default();
    hasher.message(&group.position());
    hasher.bytes(&group.members.encode());
    hasher.message(&HeaderMessage::of_meta(&group.meta));
    hasher.message(&ClusterMessage::from(&group.meta.cluster));
    for (index, number) in group.seen.entries().chain(group.keys.entries()) {
        hasher.bytes(&index.0.to_le_bytes());
        hasher.bytes(&number.to_le_bytes());
    }
    group.meta.tenants.values().for_each(|t| hasher.message(&TenantMessage::from(t.as_ref())));
    group.meta.roles.values().for_each(|r| hasher.message(&RoleMessage::from(r.as_ref())));
    group.meta.definitions.list().for_each(|d| hasher.message(&DefinitionMessage::from(d.as_ref())));
    group.meta.audit_outbox.values().for_each(|event| hasher.message(event.as_ref()));
    let mut tenants = group.tenants.values().cloned().collect::<Vec<_>>();
    move || {
        tenants.sort_by_key(|t| t.tenant);
        tenants.iter().try_for_each(|t| tenant(&mut hasher, t))?;
        Ok(hasher.finish())
    }
}

fn tenant(hasher: &mut Hasher, tenant: &TenantSnapshot) -> Result<()> {
    let catalog = &tenant.catalog;
    hasher.message(&HeaderMessage { version: catalog.version, next_oid: catalog.next_oid, boots: 0 });
    catalog.schemas.values().for_each(|s| hasher.message(&SchemaMessage::from(s.as_ref())));
    catalog.roles.values().for_each(|r| hasher.message(&RoleMessage::from(r.as_ref())));
    catalog.views.values().for_each(|v| hasher.message(&ViewMessage::from(v.as_ref())));
    catalog.tables.values().for_each(|t| hasher.message(&TableMessage::from(t.as_ref())));
    catalog.types.values().for_each(|t| hasher.message(&TypeMessage::from(t.as_ref())));
    catalog.sequences.values().for_each(|s| hasher.message(&SequenceMessage::from(s.as_ref())));
    catalog.objects.values().for_each(|s| hasher.message(&ObjectMessage::from(s.as_ref())));
    for (object, job) in tenant.jobs.iter() {
        hasher.bytes(&object.to_le_bytes());
        hasher.message(&JobMessage::from(job.as_ref()));
        job.runs.values().for_each(|run| hasher.message(&RunMessage::from(run.as_ref())));
    }
    for (key, record) in &tenant.records.0 {
        hasher.message(&RecordMessage::from(&tenant.records.change(key.clone(), Some(record.value.clone()))));
    }
    catalog.access.values().for_each(|a| hasher.message(&AccessMessage::from(a.as_ref())));
    catalog.definitions.list().for_each(|d| hasher.message(&DefinitionMessage::from(d.as_ref())));
    for (id, state) in tenant.sequences.iter() {
        hasher.bytes(&id.0.to_le_bytes());
        hasher.message(&SequenceStateMessage::from(state));
    }
    if let Some(id) = tenant.transit {
        hasher.bytes(&id.to_le_bytes());
    }
    if let Some(archive) = &tenant.archive {
        hasher.message(&archive.to_message());
        archive.list_paths().for_each(|path| hasher.bytes(path.as_bytes()));
    }
    let mut tables = tenant.tables.values().collect::<Vec<_>>();
    tables.sort_by_key(|t| t.def.id);
    tables.into_iter().try_for_each(|t| table(hasher, t))
}

fn table(hasher: &mut Hasher, table: &TableSnapshot) -> Result<()> {
    hasher.message(&TableMessage::from(table.def.as_ref()));
    hasher.message(&TableStateMessage::from(table));
    for part in table.parts.iter() {
        hasher.message(&PartMessage::new(&part.meta)?);
        let deleted = part.deletion.iter().flat_map(|d| d.positions());
        deleted.for_each(|position| hasher.bytes(&position.to_le_bytes()));
    }
    table.hot()?.iter().try_for_each(|rows| batch(hasher, rows))?;
    table.rows.deleted_through(Index(u64::MAX)).iter().for_each(|row| hasher.bytes(&row.to_le_bytes()));
    for rows in table.rows.through(Index(u64::MAX)) {
        let row = rows.column_by_name(ROW_COLUMN).and_then(|c| c.as_primitive_opt::<UInt64Type>());
        row.into_iter().flat_map(|r| r.values()).for_each(|v| hasher.bytes(&v.to_le_bytes()));
    }
    Ok(())
}

/// Row by row, as chunks may be cut differently.
fn batch(hasher: &mut Hasher, rows: &RecordBatch) -> Result<()> {
    if rows.num_columns() == 0 {
        hasher.bytes(&(rows.num_rows() as u64).to_le_bytes());
        return Ok(());
    }
    let fields = rows.columns().iter().map(|c| SortField::new(c.data_type().clone())).collect();
    let converted = RowConverter::new(fields)?.convert_columns(rows.columns())?;
    converted.iter().for_each(|row| hasher.bytes(row.as_ref()));
    Ok(())
}

/// 64-bit FNV-1a; each item is preceded by its length.
struct Hasher(u64);

impl Default for Hasher {
    fn default() -> Hasher {
        Hasher(0xcbf2_9ce4_8422_2325)
    }
}

impl Hasher {
    fn message(&mut self, message: &impl Message) {
        self.bytes(&message.encode_to_vec());
    }

    fn bytes(&mut self, bytes: &[u8]) {
        let length = (bytes.len() as u64).to_le_bytes();
        for byte in length.iter().chain(bytes) {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3);
        }
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
