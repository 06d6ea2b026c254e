//! The catalog that a session sees while it takes a logical dump.
//!
//! Dump programs write only PostgreSQL's kinds of objects. So this catalog shows each of Sightline's own as a table or view with a
//! security label, and running the label replaces that stand-in with the object. A feature builds it ([`DumpCatalogBuilder`]).

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sightline_storage::catalog::{TableDef, ViewDef};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::Result;
use sightline_types::ids::SchemaId;
use sightline_types::secret::Secret;

use crate::answer::Notice;
use crate::query::QueryContext;
use crate::registry::ExtensionPoint;

/// `pg_proc.oid` of the procedure that the final event trigger names.
pub const FINISH_RESTORE_OID: u32 = 15099;

/// A tenant as a dump is to see it.
#[derive(Debug)]
pub struct DumpCatalog {
    /// The tenant's state with the stand-ins.
    pub snapshot: Arc<TenantSnapshot>,
    /// The schema that is restored before everything else, and its label.
    pub marker: (SchemaId, Secret),
    /// The label of the database, if one of its own roles owns it.
    pub database_label: Option<Secret>,
    /// Labels by the OID of their relation.
    pub labels: Vec<(u32, String)>,
    /// Pairs of relations of which the first must be restored after the second.
    pub dependencies: Vec<(u32, u32)>,
}

/// Builds the dump catalog, and adds a warning for whatever it leaves out. Returns none if the ordinary catalog shows everything.
pub struct DumpCatalogBuilder(pub fn(&Arc<QueryContext>, &mut Vec<Notice>) -> Result<Option<DumpCatalog>>);

/// Lists the statements that restore what a feature stores for a table, or without one for the tenant. Those of a table run
/// before its rows are loaded. Those of the tenant run at the end, and only warn if they fail.
pub struct DumpStatements(pub ListStatements);

pub type ListStatements = fn(&QueryContext, Option<&TableDef>) -> Result<Vec<DumpedStatement>>;

impl ExtensionPoint for DumpStatements {}

/// Lists the statements that restore what a feature stores for a view. They run before the view's readers are created.
pub struct DumpViewStatements(pub fn(&QueryContext, &ViewDef) -> Result<Vec<DumpedStatement>>);

impl ExtensionPoint for DumpViewStatements {}

/// A statement of a feature in a dump.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct DumpedStatement {
    pub sql: String,
    /// The search path that it runs with.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub search_path: Vec<String>,
}

impl From<String> for DumpedStatement {
    fn from(sql: String) -> DumpedStatement {
        DumpedStatement { sql, search_path: Vec::new() }
    }
}

/// The dump catalogs that transactions of this node hold.
#[derive(Debug, Default)]
pub(crate) struct OpenDumps(Mutex<Vec<Weak<DumpCatalog>>>);

impl DumpCatalog {
    /// Lets [`find`](DumpCatalog::find) return it for as long as the caller holds the result.
    pub fn publish(self, ctx: &QueryContext) -> Arc<DumpCatalog> {
        let (dump, mut open) = (Arc::new(self), ctx.database.catalog_rows.dumps.0.lock());
        open.retain(|other| other.strong_count() > 0);
        open.push(Arc::downgrade(&dump));
        dump
    }

    /// The dump catalog that a statement sees, if it sees one.
    pub fn find(ctx: &QueryContext) -> Option<Arc<DumpCatalog>> {
        let open = ctx.database.catalog_rows.dumps.0.lock();
        open.iter().filter_map(Weak::upgrade).find(|dump| Arc::ptr_eq(&dump.snapshot.catalog, &ctx.snapshot.catalog))
    }
}
