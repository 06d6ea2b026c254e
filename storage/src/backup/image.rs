//! Encodes catalogs from memory, in the keys and values of the hot store.

use bytes::Bytes;
use prost::Message;

use super::reservation::KIND;
use crate::catalog::MetaCatalog;
use crate::error::Result;
use crate::format::access::AccessMessage;
use crate::format::backup::{ImageMessage, PairMessage, VERSION, check_version};
use crate::format::catalog::{RoleMessage, SchemaMessage, TableMessage, TenantMessage, ViewMessage};
use crate::format::decode;
use crate::format::definition::DefinitionMessage;
use crate::format::job::{JobMessage, RunMessage};
use crate::format::object::ObjectMessage;
use crate::format::record::RecordMessage;
use crate::format::sequence::{SequenceMessage, SequenceStateMessage};
use crate::format::state::{HeaderMessage, TableMessage as TableStateMessage};
use crate::format::user_type::TypeMessage;
use crate::ids::{GroupId, Index, META_GROUP, TenantId};
use crate::jobs::{Job, Run, RunStatus};
use crate::kv::Family;
use crate::kv::key::{self, Kind};
use crate::moves::is_placement_kind;
use crate::records::{RecordChange, RecordKind};
use crate::snapshot::TenantSnapshot;
use crate::store::tenant::{TenantLoader, load_meta_pairs};

#[derive(Default)]
struct Image(Vec<PairMessage>);

impl Image {
    fn put(&mut self, family: Family, key: &[u8], message: &impl Message) {
        self.0.push(PairMessage::new(family, key, message.encode_to_vec()));
    }

    fn define(&mut self, kind: Kind, id: u32, message: &impl Message) {
        // A pair omits the group and the tenant.
        self.put(Family::Catalog, &key::definition(META_GROUP, TenantId(0), kind, id), message);
    }

    fn encode(self) -> Bytes {
        ImageMessage { version: VERSION, pairs: self.0 }.encode_to_vec().into()
    }
}

/// Encodes the tenants, operator roles and definitions of a meta catalog, without the nodes of its cluster.
pub fn encode_meta(meta: &MetaCatalog) -> Bytes {
    let mut image = Image::default();
    image.define(Kind::Header, 0, &HeaderMessage::of_meta(meta));
    meta.tenants.values().for_each(|def| image.define(Kind::Tenant, def.id.0, &TenantMessage::from(&**def)));
    meta.roles.values().for_each(|def| image.define(Kind::Role, def.id.0, &RoleMessage::from(&**def)));
    for def in meta.definitions.list().filter(|def| def.kind != KIND && !is_placement_kind(&def.kind)) {
        image.define(Kind::Definition, def.id, &DefinitionMessage::from(&**def));
    }
    image.encode()
}

/// Decodes the result of [`encode_meta`].
///
/// # Errors
/// XX001 if it is damaged; 55000 if a newer server wrote it.
pub fn decode_meta(bytes: &[u8]) -> Result<MetaCatalog> {
    let image: ImageMessage = decode(bytes, "a backup")?;
    check_version(image.version)?;
    load_meta_pairs(&image.pairs)
}

/// Encodes everything but rows for [`Op::LoadTenant`](crate::command::Op::LoadTenant).
pub(super) fn encode_tenant(tenant: &TenantSnapshot, now_us: i64) -> Bytes {
    let mut image = Image::default();
    add_catalog(&mut image, tenant);
    let (g, t) = (tenant.group, tenant.tenant);
    for (id, table) in &tenant.tables {
        let state = TableStateMessage { next_row: table.next_row, touched_at: Some(0), ..Default::default() };
        image.put(Family::State, &key::table_state(g, t, *id), &state);
    }
    for (id, state) in tenant.sequences.iter() {
        image.put(Family::State, &key::sequence_state(g, t, *id), &SequenceStateMessage::from(state));
    }
    for (object, job) in &tenant.jobs {
        let job = reset_job(job, now_us);
        image.put(Family::State, &key::job(g, t, *object), &JobMessage::from(&job));
        for run in job.runs.values() {
            let run_key = [key::runs(g, t, *object), run.number.to_be_bytes().to_vec()].concat();
            image.put(Family::State, &run_key, &RunMessage::from(&**run));
        }
    }
    for (name, record) in tenant.records.0.iter().filter(|(name, _)| name.kind != RecordKind::Backup) {
        let (seen, value) = (record.version.saturating_sub(1), Some(record.value.clone()));
        let change = RecordChange { key: name.clone(), seen, value };
        image.put(Family::State, &key::record(g, t, name), &RecordMessage::from(&change));
    }
    image.encode()
}

/// Encodes a tenant's definitions alone.
pub(crate) fn encode_catalog(tenant: &TenantSnapshot) -> Bytes {
    let mut image = Image::default();
    add_catalog(&mut image, tenant);
    image.encode()
}

/// Decodes the result of [`encode_catalog`] as a tenant whose tables are empty.
pub(crate) fn decode_catalog(bytes: &[u8], group: GroupId, tenant: TenantId) -> Result<TenantSnapshot> {
    let mut loader = TenantLoader::new(group, tenant);
    for pair in decode::<ImageMessage>(bytes, "the catalog of a tenant")?.pairs {
        loader.add(pair)?;
    }
    loader.finish(Index(0))
}

fn add_catalog(image: &mut Image, tenant: &TenantSnapshot) {
    let catalog = &tenant.catalog;
    image.define(Kind::Header, 0, &HeaderMessage { version: catalog.version, next_oid: catalog.next_oid, boots: 0 });
    catalog.roles.values().for_each(|def| image.define(Kind::Role, def.id.0, &RoleMessage::from(&**def)));
    catalog.schemas.values().for_each(|def| image.define(Kind::Schema, def.id.0, &SchemaMessage::from(&**def)));
    catalog.views.values().for_each(|def| image.define(Kind::View, def.id.0, &ViewMessage::from(&**def)));
    catalog.types.values().for_each(|def| image.define(Kind::Type, def.id.0, &TypeMessage::from(&**def)));
    catalog.sequences.values().for_each(|def| image.define(Kind::Sequence, def.id.0, &SequenceMessage::from(&**def)));
    catalog.objects.values().for_each(|def| image.define(Kind::Object, def.id.0, &ObjectMessage::from(&**def)));
    catalog.access.values().for_each(|def| image.define(Kind::Access, def.object, &AccessMessage::from(&**def)));
    catalog.definitions.list().for_each(|def| image.define(Kind::Definition, def.id, &DefinitionMessage::from(&**def)));
    for def in tenant.tables.values().map(|table| &table.def) {
        let table_key = key::table_version(tenant.group, tenant.tenant, def.id, def.version);
        image.put(Family::Catalog, &table_key, &TableMessage::from(&**def));
    }
}

/// Cancels unfinished runs and clears the lease, which may be higher than any that the new group will have.
fn reset_job(job: &Job, now_us: i64) -> Job {
    let mut reset = Job { epoch: 0, ..job.clone() };
    for run in job.live() {
        let reason = Some("restore".to_owned());
        reset.put(Run { status: RunStatus::Cancelled, reason, ended_at: Some(now_us), ..Run::clone(run) });
    }
    reset
}
