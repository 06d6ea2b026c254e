//! Finds the names of what a statement has changed in its operations.

use std::collections::BTreeSet;

use serde::Deserialize;
use sightline_storage::catalog::definition::API_KEY_KIND;
use sightline_storage::catalog::{Definition, MetaCatalog, RoleDef, TenantCatalog};
use sightline_storage::command::Op;
use sightline_types::ids::{HIDDEN_SCHEMA, ObjectId, RoleId, SchemaId, SequenceId, TableId, TypeId, ViewId};

use super::{AuditEvent, TEXT_BYTES_MAX, describe_claims, shorten};
use crate::catalog::objects::predefined_roles;
use crate::login::{Claims, Scope};
use crate::stored::decode_value;

/// The most objects that an event names.
const OBJECTS_MAX: usize = 64;

/// Sets the event's `object` and `detail`. `catalog` is the tenant's from before the operations; none for the meta group.
pub fn describe_ops(event: &mut AuditEvent, ops: &[Op], meta: &MetaCatalog, catalog: Option<&TenantCatalog>) {
    let empty = TenantCatalog::default();
    let names = Names { meta, catalog: catalog.unwrap_or(&empty), is_meta: catalog.is_none() };
    let objects = ops.iter().filter_map(|op| names.name_target(op)).take(OBJECTS_MAX).collect::<BTreeSet<_>>();
    let details = ops.iter().filter_map(|op| names.describe_result(op)).take(OBJECTS_MAX).collect::<Vec<_>>();
    event.object = shorten(&objects.into_iter().collect::<Vec<_>>().join(", "), TEXT_BYTES_MAX);
    event.detail = shorten(&details.join("; "), TEXT_BYTES_MAX);
}

/// `schema.name`; none for a hidden table.
pub(super) fn qualify(catalog: &TenantCatalog, schema: SchemaId, name: &str) -> Option<String> {
    (schema != HIDDEN_SCHEMA)
        .then(|| catalog.schema(schema).map_or_else(|| name.to_owned(), |schema| format!("{}.{name}", schema.name)))
}

/// What the log retains of an API key, whose definition is named by a digest.
#[derive(Deserialize)]
struct KeyFacts {
    name: String,
    id: String,
    scope: Scope,
    claims: Claims,
}

impl KeyFacts {
    fn read(definition: &Definition) -> Option<KeyFacts> {
        (definition.kind == API_KEY_KIND).then(|| decode_value(&definition.value).ok())?
    }

    fn describe(&self) -> String {
        format!("key {}, scope {}, {}", self.id, self.scope.name(), describe_claims(&self.claims))
    }
}

struct Names<'a> {
    meta: &'a MetaCatalog,
    catalog: &'a TenantCatalog,
    is_meta: bool,
}

impl Names<'_> {
    fn name_target(&self, op: &Op) -> Option<String> {
        let catalog = self.catalog;
        match op {
            Op::CreateTenant(def) | Op::PutTenant(def) => Some(def.name.clone()),
            Op::CreateRole(def) | Op::PutRole(def) => Some(def.name.clone()),
            Op::CreateSchema(def) | Op::PutSchema(def) => Some(def.name.clone()),
            Op::CreateTable(def) | Op::PutTable(def) => qualify(catalog, def.schema, &def.name),
            Op::CreateView(def) | Op::PutView(def) => qualify(catalog, def.schema, &def.name),
            Op::CreateSequence(def) | Op::PutSequence(def) => qualify(catalog, def.schema, &def.name),
            Op::CreateType(def) | Op::PutType(def) => qualify(catalog, def.schema, &def.name),
            Op::CreateObject(def) | Op::PutObject(def) => qualify(catalog, def.schema, &def.name),
            Op::PutDefinition(def) => self.name_definition(def),
            Op::DropDefinition(id) => {
                let definitions = if self.is_meta { &self.meta.definitions } else { &catalog.definitions };
                definitions.get_by_id(*id).and_then(|def| self.name_definition(def))
            }
            Op::PutAccess(def) => self.name_oid(def.object),
            Op::DropTenant(id) => self.name_oid(id.0),
            Op::DropRole(RoleId(oid))
            | Op::DropSchema(SchemaId(oid))
            | Op::DropView(ViewId(oid))
            | Op::DropSequence(SequenceId(oid))
            | Op::DropType(TypeId(oid))
            | Op::DropObject(ObjectId(oid)) => self.name_oid(*oid),
            Op::DropTable(table)
            | Op::Truncate(table)
            | Op::Append { table, .. }
            | Op::AddParts { table, .. }
            | Op::Delete { table, .. } => self.name_oid(table.0),
            _ => None,
        }
    }

    fn name_definition(&self, definition: &Definition) -> Option<String> {
        let key = KeyFacts::read(definition);
        let name = key.as_ref().map_or(&definition.name, |key| &key.name).as_str();
        match (self.name_oid(definition.subject), name) {
            (subject, "") => subject,
            (Some(subject), _) => Some(format!("{name} on {subject}")),
            (None, _) => Some(name.to_owned()),
        }
    }

    fn name_oid(&self, oid: u32) -> Option<String> {
        let catalog = self.catalog;
        let member = (catalog.table(TableId(oid)).map(|def| (def.schema, &def.name)))
            .or_else(|| catalog.view(ViewId(oid)).map(|def| (def.schema, &def.name)))
            .or_else(|| catalog.object(ObjectId(oid)).map(|def| (def.schema, &def.name)))
            .or_else(|| catalog.sequences.values().find(|def| def.id.0 == oid).map(|def| (def.schema, &def.name)))
            .or_else(|| catalog.types.values().find(|def| def.id.0 == oid).map(|def| (def.schema, &def.name)));
        if let Some((schema, name)) = member {
            return qualify(catalog, schema, name);
        }
        let mut roles = catalog.roles.values().chain(self.meta.roles.values()).chain(predefined_roles());
        (catalog.schema(SchemaId(oid)).map(|def| &def.name))
            .or_else(|| roles.find(|def| def.id.0 == oid).map(|def| &def.name))
            .or_else(|| self.meta.tenants.values().find(|def| def.id.0 == oid).map(|def| &def.name))
            .cloned()
    }

    /// The powers and audit settings after a change, which the statement's text loses with its password and values.
    fn describe_result(&self, op: &Op) -> Option<String> {
        let (name, mut facts, settings) = match op {
            Op::CreateRole(role) | Op::PutRole(role) => (&role.name, self.list_powers(role), &role.settings),
            Op::PutTenant(tenant) => (&tenant.name, Vec::new(), &tenant.settings),
            Op::PutDefinition(definition) => return KeyFacts::read(definition).map(|key| key.describe()),
            Op::DropDefinition(id) => {
                return KeyFacts::read(self.catalog.definitions.get_by_id(*id)?).map(|key| key.describe());
            }
            _ => return None,
        };
        let audited = settings.iter().filter(|(setting, _)| setting.starts_with("audit"));
        facts.extend(audited.map(|(setting, value)| format!("{setting} = '{value}'")));
        (!facts.is_empty()).then(|| format!("{name}: {}", facts.join(", ")))
    }

    fn list_powers(&self, role: &RoleDef) -> Vec<String> {
        let attributes = [
            (role.superuser, "SUPERUSER"),
            (role.create_db, "CREATEDB"),
            (role.create_role, "CREATEROLE"),
            (role.login, "LOGIN"),
        ];
        let held = attributes.into_iter().filter(|(is_set, _)| *is_set).map(|(_, word)| word.to_owned());
        let groups = role.member_of.iter().filter_map(|id| self.name_oid(id.0));
        held.chain(groups.map(|group| format!("member of {group}"))).collect()
    }
}
