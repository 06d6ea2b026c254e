//! The state of one tenant at one moment, against which credentials are checked.

use std::sync::Arc;

use sightline_context::catalog::objects::predefined_roles;
use sightline_context::database::{Database, find_role, find_tenant, identity_of, may_connect};
use sightline_context::identity::Identity;
use sightline_context::login::{Login, LoginEvent, LoginObserver};
use sightline_context::query::QueryContext;
use sightline_context::registry;
use sightline_storage::catalog::{Definitions, MetaCatalog, RoleDef};
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{RoleId, TenantId};

/// How often a change that lost a race is derived again.
pub(crate) const TRIES_MAX: usize = 100;

/// A tenant's roles, definitions and records, with the operators' roles.
#[derive(Clone)]
pub struct Realm {
    pub meta: Arc<MetaCatalog>,
    pub snapshot: Arc<TenantSnapshot>,
    pub now_us: i64,
}

/// A verified credential and the role that it stands for.
#[derive(Clone, Debug)]
pub struct Proof {
    pub role: Arc<RoleDef>,
    pub login: Login,
}

impl Realm {
    /// None if there is no such tenant.
    ///
    /// # Errors
    /// 57P03 if only other nodes hold it.
    pub fn find(database: &Database, tenant: &str) -> Result<Option<Realm>> {
        find_tenant(&database.engine.meta(), tenant).map(|tenant| Realm::load(database, tenant.id)).transpose()
    }

    /// # Errors
    /// 3D000 if the tenant is gone, 57P03 if only other nodes hold it.
    pub fn load(database: &Database, tenant: TenantId) -> Result<Realm> {
        let engine = &database.engine;
        Ok(Realm { snapshot: engine.snapshot(tenant)?, meta: engine.meta(), now_us: engine.clock().now_us() })
    }

    /// What a statement sees.
    pub(crate) fn of_statement(ctx: &QueryContext) -> Realm {
        Realm { meta: ctx.meta.clone(), snapshot: ctx.snapshot.clone(), now_us: ctx.database.engine.clock().now_us() }
    }

    pub fn tenant(&self) -> TenantId {
        self.snapshot.tenant
    }

    pub fn find_role(&self, name: &str) -> Option<Arc<RoleDef>> {
        find_role(&self.meta, Some(&self.snapshot.catalog), name).ok()
    }

    pub fn find_role_by_id(&self, id: RoleId) -> Option<&Arc<RoleDef>> {
        let roles = if id.is_operator() { &self.meta.roles } else { &self.snapshot.catalog.roles };
        roles.values().find(|role| role.id == id)
    }

    /// The names of the roles whose privileges an identity inherits.
    pub fn list_role_names(&self, identity: &Identity) -> Vec<String> {
        let find =
            |id: &RoleId| self.find_role_by_id(*id).or_else(|| predefined_roles().iter().find(|role| role.id == *id));
        identity
            .roles
            .iter()
            .filter(|id| **id != identity.role)
            .filter_map(find)
            .map(|role| role.name.clone())
            .collect()
    }

    /// The definitions of the catalog that holds a role.
    pub(crate) fn definitions_of(&self, role: RoleId) -> &Definitions {
        if role.is_operator() { &self.meta.definitions } else { &self.snapshot.catalog.definitions }
    }

    pub(crate) fn is_past(&self, time_us: Option<i64>) -> bool {
        time_us.is_some_and(|time_us| time_us <= self.now_us)
    }

    /// Checks LOGIN and CONNECT, as opening a session would.
    ///
    /// # Errors
    /// 28000, 42501.
    pub fn admit(&self, proof: &Proof) -> Result<Identity> {
        let identity = identity_of(&self.meta, &self.snapshot, proof.role.id)?;
        let tenant = self.meta.tenant(self.tenant()).expect("an identity was found in it");
        may_connect(tenant, &proof.role, &identity, &proof.login).map(|()| identity)
    }

    /// Commits operations that were derived from this state. Returns false if they lost a race.
    ///
    /// # Errors
    /// 57P03 unless this node is the tenant's home; those of the log.
    pub(crate) async fn commit(&self, database: &Database, ops: Vec<Op>) -> Result<bool> {
        let tenure = database.find_tenure(self.tenant())?;
        let command = Command::new(Some(self.tenant()), self.now_us, self.snapshot.index, ops).within(Some(&tenure));
        Ok(matches!(database.engine.propose(command).await?, Outcome::Applied(_)))
    }
}

/// As [`Realm::commit`], for the meta group. Either way, this node sees the current state afterwards.
pub(crate) async fn commit_meta(database: &Database, op: Op) -> Result<bool> {
    let outcome = database.engine.propose_meta(vec![op]).await?;
    if database.engine.is_clustered() {
        database.engine.barrier(&[sightline_types::ids::META_GROUP]).await?;
    }
    Ok(matches!(outcome, Outcome::Applied(_)))
}

/// 40001 after [`TRIES_MAX`] lost races.
pub(crate) fn report_contention() -> Error {
    Error::new(SqlState::new("40001"), "could not serialize access due to concurrent logins")
}

/// Tells every observer of a login or refusal. `event.tenant` is filled in from the name.
pub fn report_login(database: &Database, tenant: &str, event: LoginEvent) {
    let event = LoginEvent { tenant: find_tenant(&database.engine.meta(), tenant).map(|tenant| tenant.id), ..event };
    registry::entries::<LoginObserver>().iter().for_each(|observer| (observer.0)(database, &event));
}
