//! Questions about another tenant's data. This node answers them if it holds the tenant's group, and otherwise the home does.

use crate::protect::policy::Policy;
use crate::protect::privacy::TablePrivacy;
use std::time::Duration;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sightline_macros::boxed;
use sightline_storage::catalog::{TenantCatalog, TenantDef};
use sightline_storage::cluster::no_majority;
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{META_GROUP, RoleId, TenantId};
use tokio::time::{Instant, sleep};

use super::Database;
use super::calls::{decode, encode};
use crate::authorize::{Allowed, default_roles};
use crate::links;
use crate::query::run_blocking;
use crate::resolve::is_temporary;

/// The name under which the server registers [`Database::serve_question`].
pub const SERVICE: &str = "tenant";

/// How long a question waits for a home, as a login does.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Sent as JSON between nodes of different versions: variants and fields are never renamed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Question {
    /// `u64`: the bytes of parts and hot rows.
    Bytes,
    /// `bool`: whether it has nothing that a copy would need.
    IsEmpty,
    /// `Option<u32>`: the id of one of its own roles.
    RoleId { name: String },
    /// `Option<String>`: the name of one of its own roles.
    RoleName { role: u32 },
    /// `usize`: how many of its objects a role owns or has privileges on.
    Dependents { role: u32 },
    /// `usize`: how many sessions it has on the node that answers.
    Sessions,
    /// `()`: creates its default roles. Only its home answers this.
    CreateDefaultRoles,
    /// `()`: removes its name from its stored SQL. Only its home answers this.
    RemoveQualifiers { name: String },
}

/// Returns the operations that remove a tenant's name from its stored SQL.
pub struct QualifierRemover(pub fn(&TenantCatalog, &str) -> Result<Vec<Op>>);

impl Database {
    /// Answers another node, which has checked the caller's privileges.
    ///
    /// # Errors
    /// 3D000 if the tenant is gone; 57P03 or 57P01 unless this node is its home.
    #[boxed]
    pub async fn serve_question(&self, request: &[u8]) -> Result<Bytes> {
        let (tenant, question): (u32, Question) = decode(request)?;
        let (engine, tenant) = (&self.engine, TenantId(tenant));
        engine.barrier(&[META_GROUP]).await?;
        let tenure = self.find_tenure(tenant)?;
        engine.tenure_barrier(&tenure).await?;
        if engine.snapshot(tenant).is_err() {
            // It may have been created a moment ago.
            engine.reconcile_tenants(&tenure).await?;
        }
        match question {
            Question::CreateDefaultRoles => encode(&default_roles::create_in_tenant(self, tenant).await?),
            Question::RemoveQualifiers { name } => encode(&self.remove_qualifiers(tenant, &name).await?),
            question => self.answer_question(tenant, &question),
        }
    }

    /// Makes a tenant's stored SQL independent of its name. That changes no meaning, so the rename may still fail afterwards.
    ///
    /// # Errors
    /// Those of the log; 57P03 if its home cannot be reached.
    #[boxed]
    pub async fn prepare_rename(&self, _allowed: Allowed, tenant: &TenantDef) -> Result<()> {
        if self.find_tenure(tenant.id).is_ok() {
            return self.remove_qualifiers(tenant.id, &tenant.name).await;
        }
        match self.ask_home(tenant, &Question::RemoveQualifiers { name: tenant.name.clone() }).await {
            // The home runs an older release.
            Err(error) if error.code() == SqlState::PROTOCOL_VIOLATION => Ok(()),
            result => result,
        }
    }

    async fn remove_qualifiers(&self, tenant: TenantId, name: &str) -> Result<()> {
        let snapshot = self.engine.snapshot(tenant)?;
        let ops = run_blocking(true, || (links::get().qualifier_remover.0)(&snapshot.catalog, name))?;
        if ops.is_empty() {
            return Ok(());
        }
        let command = Command::new(Some(tenant), self.engine.clock().now_us(), snapshot.index, ops);
        let outcome =
            self.engine.propose(Command { catalog_version: Some(snapshot.catalog.version), ..command }).await?;
        let conflict = || Error::new(SqlState::SERIALIZATION_FAILURE, "the database was changed concurrently");
        matches!(outcome, Outcome::Applied(_)).then_some(()).ok_or_else(conflict)
    }

    /// Creates the default roles of a new tenant.
    ///
    /// # Errors
    /// Those of the log; 57P03 if its home cannot be reached.
    #[boxed]
    pub async fn create_default_roles(&self, _allowed: Allowed, tenant: &TenantDef) -> Result<()> {
        if self.engine.snapshot(tenant.id).is_ok() {
            default_roles::create_in_tenant(self, tenant.id).await
        } else {
            self.ask_home(tenant, &Question::CreateDefaultRoles).await
        }
    }

    /// Answers from this node's copy as it is now.
    pub(crate) fn answer_question(&self, tenant: TenantId, question: &Question) -> Result<Bytes> {
        let snapshot = self.engine.snapshot(tenant)?;
        let catalog = &snapshot.catalog;
        match question {
            Question::Bytes => encode(&measure_tenant(&snapshot)),
            Question::IsEmpty => encode(&is_empty(catalog)),
            Question::RoleId { name } => encode(&catalog.roles.get(name).map(|role| role.id.0)),
            Question::RoleName { role } => {
                encode(&catalog.roles.values().find(|def| def.id.0 == *role).map(|def| &def.name))
            }
            Question::Dependents { role } => encode(&count_dependents(catalog, RoleId(*role))),
            Question::Sessions => encode(&self.sessions_in(tenant)),
            Question::CreateDefaultRoles | Question::RemoveQualifiers { .. } => {
                Err(Error::internal("a change was asked of a copy"))
            }
        }
    }

    /// Asks the tenant's home, and waits for one during an election or handover.
    ///
    /// # Errors
    /// 3D000 if the tenant is gone; 57P03 if no home answers.
    pub(crate) async fn ask_home<T: DeserializeOwned>(&self, tenant: &TenantDef, question: &Question) -> Result<T> {
        let (request, deadline) = (encode(&(tenant.id.0, question))?, Instant::now() + SEARCH_TIMEOUT);
        let transient = [SqlState::CANNOT_CONNECT_NOW, SqlState::ADMIN_SHUTDOWN, SqlState::CONNECTION_FAILURE];
        let agreement = self.engine.agreement().ok_or_else(no_majority)?;
        while Instant::now() < deadline {
            let group = self.engine.group(tenant.id).unwrap_or(tenant.group);
            if let Some(home) = self.engine.homes().get(group).leader {
                match agreement.call(home, SERVICE, request.clone()).await {
                    Err(error) if transient.contains(&error.code()) => {}
                    response => return decode(&response?),
                }
            }
            sleep(RETRY_PAUSE).await;
        }
        let message = format!("the leader of database \"{}\" cannot be reached", tenant.name);
        Err(Error::new(SqlState::CANNOT_CONNECT_NOW, message)
            .detail("The statement needs that database's data, which this node does not hold.")
            .hint("sys.groups shows the nodes that hold it.")
            .refusal())
    }
}

/// The bytes of a tenant's parts and hot rows, without those of the audit log and other internal tables.
pub fn measure_tenant(snapshot: &TenantSnapshot) -> u64 {
    let tables = snapshot.tables.values().filter(|table| !table.def.is_internal());
    tables.map(|table| table.cold_bytes() + table.hot_bytes()).sum()
}

/// The OIDs of what a role owns: schemas, relations, types and other objects.
pub fn list_owned(catalog: &TenantCatalog, role: RoleId) -> Vec<u32> {
    let schemas = catalog.schemas.values().filter(|s| s.owner == role).map(|s| s.id.0);
    let tables = catalog.tables.values().filter(|t| t.owner == role).map(|t| t.id.0);
    let views = catalog.views.values().filter(|v| v.owner == role).map(|v| v.id.0);
    let sequences = catalog.sequences.values().filter(|s| s.owner == role).map(|s| s.id.0);
    let types = catalog.types.values().filter(|t| t.owner == role).map(|t| t.id.0);
    let objects = catalog.objects.values().filter(|s| !s.kind.is_relation() && s.owner == role).map(|s| s.id.0);
    let routines = crate::routine::Routine::list(catalog).unwrap_or_default().into_iter();
    let routines = routines.filter(|routine| routine.owner == role.0).map(|routine| routine.id);
    let servers = crate::external::Server::list(catalog).unwrap_or_default().into_iter();
    let servers = servers.filter(|server| server.owner == role.0).map(|server| server.id);
    let collations = crate::collation::Collation::list(catalog).unwrap_or_default().into_iter();
    let collations = collations.filter(|collation| collation.owner == role.0).map(|collation| collation.id);
    schemas
        .chain(tables)
        .chain(views)
        .chain(sequences)
        .chain(types)
        .chain(objects)
        .chain(routines)
        .chain(servers)
        .chain(collations)
        .collect()
}

fn count_dependents(catalog: &TenantCatalog, role: RoleId) -> usize {
    let owned = list_owned(catalog, role);
    let granted = catalog.access.values().filter(|def| {
        let has_defaults = def.default_for.is_some_and(|default| default.owner == role);
        !owned.contains(&def.object) && (has_defaults || def.lists().any(|acl| acl.names(role)))
    });
    let policies = Policy::list(catalog, None).unwrap_or_default();
    let private = TablePrivacy::list_naming(catalog, role).unwrap_or_default();
    owned.len()
        + granted.count()
        + private.len()
        + policies.iter().filter(|found| found.policy.roles.contains(&role.0)).count()
}

fn is_empty(catalog: &TenantCatalog) -> bool {
    let relations = catalog.tables.keys().chain(catalog.views.keys()).chain(catalog.sequences.keys());
    let mut schemas_in_use = relations.chain(catalog.types.keys()).filter_map(|(schema, _)| catalog.schema(*schema));
    schemas_in_use.all(|schema| is_temporary(&schema.name))
        && catalog.schemas.keys().all(|schema| schema == "public" || is_temporary(schema))
        && catalog.objects.is_empty()
        && !crate::routine::has_routines(catalog)
        && catalog.roles.is_empty()
}
