//! Tables whose rows are in another system, and the stored definitions of foreign servers and foreign tables.
//!
//! Such a table has a name, columns, privileges, policies and masks like any other, but stores no row. A feature provides the
//! rows of each [kind](TableKind::is_external) through [`ExternalRows`].

use std::collections::BTreeMap;
use std::sync::Arc;

use arrow::datatypes::{Schema, SchemaRef};
use datafusion::catalog::TableProvider;
use serde::{Deserialize, Serialize};
use sightline_storage::catalog::{AccessDef, Definition, TableDef, TableKind, TenantCatalog};
use sightline_storage::command::Op;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{RoleId, TableId};
use sightline_types::privileges::Grantable;

use crate::authorize::privileges::Object;
use crate::query::QueryContext;
use crate::registry::{self, ExtensionPoint};
use crate::stored::{Stored, decode_value};

/// Provides the rows of one kind of table.
pub struct ExternalRows {
    pub kind: TableKind,
    /// Runs during planning, so it must not connect. The provider's schema is that of [`build_schema`].
    pub open: OpenRows,
    /// Whether `*` leaves out the column of this name.
    pub is_hidden: fn(&str) -> bool,
}

pub type OpenRows = fn(&Arc<QueryContext>, &Arc<TableDef>) -> Result<Arc<dyn TableProvider>>;

impl ExtensionPoint for ExternalRows {}

impl ExternalRows {
    pub fn find(kind: TableKind) -> Option<&'static ExternalRows> {
        registry::entries::<ExternalRows>().iter().find(|rows| rows.kind == kind)
    }
}

/// All columns are nullable, because nothing enforces a constraint on the other side.
pub fn build_schema(table: &TableDef) -> SchemaRef {
    Arc::new(Schema::new(table.columns.iter().map(|column| column.ty.field(&column.name, true)).collect::<Vec<_>>()))
}

/// Whether `*` leaves out a column of a relation.
pub fn is_hidden_column(ctx: &QueryContext, relation: u32, column: &str) -> bool {
    let table = ctx.snapshot.tables.get(&TableId(relation)).filter(|table| table.def.kind.is_external());
    table.and_then(|table| ExternalRows::find(table.def.kind)).is_some_and(|rows| (rows.is_hidden)(column))
}

/// Returns the first of these relations whose rows are external.
pub fn find_external(catalog: &TenantCatalog, oids: impl IntoIterator<Item = u32>) -> Option<&Arc<TableDef>> {
    oids.into_iter().filter_map(|oid| catalog.table(TableId(oid))).find(|table| table.kind.is_external())
}

/// The stored value of an option.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Setting {
    Text(String),
    /// The OID of a secret.
    Secret(u32),
}

/// A foreign server. Its name is unique in the tenant.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Server {
    /// 0 until it is stored.
    #[serde(skip)]
    pub id: u32,
    #[serde(skip)]
    pub name: String,
    pub owner: u32,
    pub wrapper: String,
    pub options: BTreeMap<String, Setting>,
    /// TYPE and VERSION, which are only shown.
    pub server_type: Option<String>,
    pub version: Option<String>,
    pub comment: Option<String>,
}

impl Stored for Server {
    const KIND: &'static str = "foreign server";
    const IS_RESTORED: bool = true;
}

impl Server {
    fn load(definition: &Definition) -> Result<Server> {
        Ok(Server { id: definition.id, name: definition.name.clone(), ..decode_value(&definition.value)? })
    }

    pub fn list(catalog: &TenantCatalog) -> Result<Vec<Server>> {
        catalog.definitions.list_kind(Server::KIND).map(|definition| Server::load(definition)).collect()
    }

    /// # Errors
    /// 42704.
    pub fn find_named(catalog: &TenantCatalog, name: &str) -> Result<Server> {
        let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("server \"{name}\" does not exist"));
        Server::load(catalog.definitions.get(Server::KIND, 0, name).ok_or_else(missing)?)
    }

    /// # Errors
    /// 42704.
    pub fn find_by_id(catalog: &TenantCatalog, id: u32) -> Result<Server> {
        let missing = || Error::new(SqlState::UNDEFINED_OBJECT, format!("server with OID {id} does not exist"));
        let found = catalog.definitions.get_by_id(id).filter(|definition| definition.kind == Server::KIND);
        Server::load(found.ok_or_else(missing)?)
    }

    pub fn to_object(&self) -> Object<'_> {
        let (oid, owner) = (self.id, RoleId(self.owner));
        Object { kind: Grantable::Resource, oid, owner, name: &self.name, noun: Server::KIND }
    }

    /// The operation that creates the server, or replaces the one with its OID.
    pub fn store(&self, catalog: &TenantCatalog) -> Op {
        let version = catalog.definitions.get_by_id(self.id).map_or(0, |old| old.version);
        let new = Definition::new(Server::KIND, 0, &self.name, crate::stored::encode_value(self));
        Op::PutDefinition(Definition { id: self.id, version, ..new })
    }

    /// The operations that give the server, and the privileges that its owner has granted, to another role.
    pub fn reassign(self, catalog: &TenantCatalog, owner: RoleId) -> Vec<Op> {
        let acl = catalog.access.get(&self.id).and_then(|def| def.acl.as_ref());
        let acl = acl.map(|acl| acl.with_owner(RoleId(self.owner), owner));
        let access = Op::PutAccess(AccessDef { object: self.id, acl, ..AccessDef::default() });
        vec![Server { owner: owner.0, ..self }.store(catalog), access]
    }
}

/// Where the rows of a foreign table are. It is attached to the table.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ForeignTable {
    pub server: u32,
    pub options: BTreeMap<String, String>,
    /// The option `column_name`, by column number.
    pub columns: BTreeMap<u16, String>,
}

impl Stored for ForeignTable {
    const KIND: &'static str = "foreign table";
    const IS_RESTORED: bool = true;
}

impl ForeignTable {
    pub fn of_table(catalog: &TenantCatalog, table: u32) -> Result<Option<ForeignTable>> {
        ForeignTable::find(&catalog.definitions, table, "")
    }

    pub fn list(catalog: &TenantCatalog) -> Result<Vec<(&Arc<TableDef>, ForeignTable)>> {
        let definitions = catalog.definitions.list_kind(ForeignTable::KIND);
        let attached =
            definitions.filter_map(|definition| Some((catalog.table(TableId(definition.subject))?, definition)));
        attached.map(|(table, definition)| Ok((table, decode_value(&definition.value)?))).collect()
    }
}
