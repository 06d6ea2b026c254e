//! Temporary tables and views (<https://www.postgresql.org/docs/15/sql-createtable.html>): relations of a schema that
//! belongs to one session, `pg_temp_<process id>`, and that goes when the session ends.
//!
//! They are durable like any other relation, so that nothing but the log changes state; what a crash leaves behind is
//! dropped at the next start ([`drop_leftovers`]) or by the next home, or when a later session takes the same number.

use std::collections::HashMap;
use std::sync::Arc;

use sightline_context::authorize::{Action, authorize};
use sightline_context::database::Database;
use sightline_context::resolve::{TEMPORARY, is_temporary};
use sightline_macros::boxed;
use sightline_storage::catalog::{SchemaDef, TableDef, TenantCatalog};
use sightline_storage::cluster::Tenure;
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::engine::Engine;
use sightline_syntax::parser::definition::OnCommit;
use sightline_syntax::parser::function::Function;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{SchemaId, TenantId};

use super::Session;
use super::transaction::serialization_failure;
use crate::integrity::ddl::check_unreferenced;

/// How often the dropping of a session's relations is tried against others who change the same catalog.
const TRIES_MAX: usize = 100;

/// What a session knows of its temporary relations.
#[derive(Debug, Default)]
pub(super) struct Temporary {
    /// It has made some: its schema is its own and no leftover.
    used: bool,
    /// Tables that COMMIT empties or drops, by name.
    on_commit: Vec<(String, OnCommit)>,
    functions: HashMap<String, Arc<Function>>,
}

impl Session {
    /// The session's own schema, made with its first temporary relation.
    ///
    /// # Errors
    /// Those of [`Session::apply`].
    pub(crate) fn temporary_schema(&mut self) -> Result<SchemaId> {
        let ctx = self.context()?;
        let name = ctx.temporary_name();
        let found = ctx.snapshot.catalog.schemas.get(&name).cloned();
        if let Some(schema) = found.as_ref().filter(|_| self.temporary.used) {
            return Ok(schema.id);
        }
        let allowed = authorize(&ctx.identity, Action::CreateTemporary)?;
        let mut ops = found.map(|s| drops(&ctx.snapshot.catalog, &s)).unwrap_or_default();
        ops.push(Op::CreateSchema(SchemaDef {
            id: SchemaId(0),
            name: name.clone(),
            owner: ctx.identity.role,
            comment: None,
        }));
        self.apply(allowed, ops)?;
        self.temporary.used = true;
        let made = self.context()?;
        let schema = made.snapshot.catalog.schemas.get(&name);
        schema.map(|s| s.id).ok_or_else(|| Error::internal("the schema for temporary tables is missing"))
    }

    /// The functions of `pg_temp`, by name. They are stored nowhere, and no rollback touches them.
    pub fn functions(&mut self) -> &mut HashMap<String, Arc<Function>> {
        &mut self.temporary.functions
    }

    /// Notes what COMMIT does with a temporary table that was just made.
    pub(crate) fn on_commit(&mut self, table: String, what: OnCommit) {
        self.temporary.on_commit.retain(|(name, _)| *name != table);
        if what != OnCommit::PreserveRows {
            self.temporary.on_commit.push((table, what));
        }
    }

    /// Adds to the transaction what its end does with temporary tables.
    pub(super) fn temporary_at_commit(&mut self) -> Result<()> {
        if self.temporary.on_commit.is_empty() || !self.transaction.as_ref().is_some_and(|t| t.has_ops()) {
            return Ok(());
        }
        let ctx = self.context()?;
        let catalog = &ctx.snapshot.catalog;
        let schema = catalog.schemas.get(&ctx.temporary_name()).map(|s| s.id);
        let allowed = authorize(&ctx.identity, Action::OwnSession)?;
        for (name, what) in self.temporary.on_commit.clone() {
            let Some(table) = schema.and_then(|s| catalog.tables.get(&(s, name.clone()))) else { continue };
            match what {
                OnCommit::Drop => self.apply(allowed, vec![Op::DropTable(table.id)])?,
                OnCommit::DeleteRows if self.transaction().writes(table.id) => {
                    let is_emptied =
                        |other: &TableDef| self.temporary.on_commit.iter().any(|(name, _)| *name == other.name);
                    check_unreferenced(&ctx, table, "ON COMMIT DELETE ROWS", is_emptied)?;
                    self.apply(allowed, vec![Op::Truncate(table.id)])?;
                }
                OnCommit::DeleteRows | OnCommit::PreserveRows => {}
            }
        }
        Ok(())
    }

    /// DISCARD TEMP.
    pub(crate) fn discard_temporary(&mut self) -> Result<()> {
        self.temporary.functions.clear();
        if !self.temporary.used {
            return Ok(());
        }
        let ctx = self.context()?;
        let Some(schema) = ctx.snapshot.catalog.schemas.get(&ctx.temporary_name()) else { return Ok(()) };
        let allowed = authorize(&ctx.identity, Action::OwnSession)?;
        self.temporary.on_commit.clear();
        self.apply(allowed, drops(&ctx.snapshot.catalog, schema))
    }

    /// Drops what the session has made, in the background.
    pub(super) fn leave_temporary(&self) {
        // After a failover the next home drops them.
        if !self.temporary.used || self.tenure().closed.is_cancelled() {
            return;
        }
        let (engine, tenure, tenant) = (self.database.engine.clone(), self.tenure().clone(), self.identity.tenant);
        let name = format!("{TEMPORARY}_{}", self.registered.pid);
        // Without a runtime the node is on its way down: the next start drops it.
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            drop(runtime.spawn(async move {
                let dropped = drop_schemas(&engine, &tenure, tenant, |schema| schema == name).await;
                if !tenure.closed.is_cancelled() {
                    log_failure(dropped, tenant);
                }
            }));
        }
    }
}

/// Drops the temporary relations that a crash has left behind. To be called before the first session.
#[boxed]
pub async fn drop_leftovers(database: &Database) {
    for tenant in database.engine.meta().tenants.values() {
        if let Some(tenure) = database.engine.homes().tenure(tenant.group) {
            log_failure(drop_all_schemas(database, &tenure, tenant.id).await, tenant.id);
        }
    }
}

/// Drops every temporary schema of a tenant that has no sessions.
///
/// # Errors
/// Those of the log; 40001 if the catalog keeps changing.
#[boxed]
pub async fn drop_all_schemas(database: &Database, tenure: &Tenure, tenant: TenantId) -> Result<()> {
    drop_schemas(&database.engine, tenure, tenant, is_temporary).await
}

fn log_failure(dropped: Result<()>, tenant: TenantId) {
    if let Err(error) = dropped {
        tracing::warn!(%error, %tenant, "temporary tables of an ended session stay until the next start");
    }
}

/// Drops the chosen schemas with their contents.
async fn drop_schemas(engine: &Engine, tenure: &Tenure, tenant: TenantId, chosen: impl Fn(&str) -> bool) -> Result<()> {
    for _ in 0..TRIES_MAX {
        let Ok(snapshot) = engine.snapshot(tenant) else { return Ok(()) };
        let catalog = &snapshot.catalog;
        let schemas = catalog.schemas.values().filter(|s| chosen(&s.name));
        let ops = schemas.flat_map(|s| drops(catalog, s)).collect::<Vec<_>>();
        if ops.is_empty() {
            return Ok(());
        }
        let mut command = Command::new(Some(tenant), engine.clock().now_us(), snapshot.index, ops).within(Some(tenure));
        command.catalog_version = Some(catalog.version);
        if let Outcome::Applied(_) = engine.propose(command).await? {
            return Ok(());
        }
    }
    Err(serialization_failure())
}

/// The operations that drop every temporary schema of a catalog.
pub fn list_temporary_drops(catalog: &TenantCatalog) -> Vec<Op> {
    catalog.schemas.values().filter(|s| is_temporary(&s.name)).flat_map(|s| drops(catalog, s)).collect()
}

/// What drops a schema with all it holds.
fn drops(catalog: &TenantCatalog, schema: &SchemaDef) -> Vec<Op> {
    let views = catalog.views.values().filter(|v| v.schema == schema.id).map(|v| Op::DropView(v.id));
    let tables = catalog.tables.values().filter(|t| t.schema == schema.id).map(|t| Op::DropTable(t.id));
    // Those that columns own go with their tables.
    let sequences = catalog.sequences.values().filter(|s| s.schema == schema.id && s.owned_by.is_none());
    let sequences = sequences.map(|s| Op::DropSequence(s.id));
    // A type comes before those it is made of: it is younger, and has a greater number.
    let mut types = catalog.types.values().filter(|t| t.schema == schema.id).map(|t| t.id).collect::<Vec<_>>();
    types.sort_unstable_by(|a, b| b.cmp(a));
    views
        .chain(tables)
        .chain(sequences)
        .chain(types.into_iter().map(Op::DropType))
        .chain([Op::DropSchema(schema.id)])
        .collect()
}
