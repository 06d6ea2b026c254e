//! Network policies: from which addresses a client may log in.
//!
//! A policy belongs to a tenant or to the server, and has no effect until it is assigned. An assignment is a definition in the
//! catalog of its policy and not a setting, so that no SET can change it.

mod dump;
mod policy;
pub(crate) mod statement;
mod system;

use std::collections::HashMap;
use std::net::IpAddr;
use std::path::Path;
use std::sync::{Arc, OnceLock, Weak};

use ipnet::IpNet;
use maxminddb::{PathElement, Reader};
use parking_lot::Mutex;
use sightline_context::catalog::dump::DumpStatements;
use sightline_context::database::{Database, SessionInfo, find_role, find_tenant};
use sightline_context::registry::{AddressCheck, NodeState, Registry};
use sightline_context::stored::{Stored, decode_value};
use sightline_session::hooks::FeatureStatements;
use sightline_storage::catalog::{Definition, Definitions, MetaCatalog};
use sightline_syntax::parser::feature::network::{NetworkPolicyStatement, PolicyAssignment};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{RoleId, TenantId};

use self::policy::{Assignment, Policy, Rules, WHOLE};

pub(crate) fn register(registry: &mut Registry) {
    registry.add(NodeState::new(|_| Ok(Network::default())));
    registry.add(AddressCheck(check_address));
    registry.add(FeatureStatements {
        handles: |s| s.downcast::<NetworkPolicyStatement>().is_some() || s.downcast::<PolicyAssignment>().is_some(),
        run: |session, statement| Box::pin(statement::run(session, statement)),
        columns: |_| None,
    });
    registry.add(system::RELATION);
    registry.add(DumpStatements(dump::list_statements));
}

/// The node's settings for network policies.
#[derive(Default)]
pub struct NetworkOptions {
    countries: Option<Reader<Vec<u8>>>,
    bypass: Vec<IpNet>,
}

impl NetworkOptions {
    /// Reads the GeoIP database. No policy applies to the addresses in `bypass`.
    ///
    /// # Errors
    /// F0000 if the file cannot be read, or is not in MaxMind's format.
    pub fn load(geoip_file: Option<&Path>, bypass: &[IpNet]) -> Result<NetworkOptions> {
        let open = |path: &Path| {
            Reader::open_readfile(path).map_err(|e| {
                Error::new(SqlState::new("F0000"), format!("cannot read geoip_file \"{}\": {e}", path.display()))
            })
        };
        Ok(NetworkOptions { countries: geoip_file.map(open).transpose()?, bypass: bypass.to_vec() })
    }

    /// Gives the options to a node that serves nobody yet.
    pub fn install(self, database: &Database) {
        database.extension::<Network>().options.get_or_init(|| self);
    }
}

/// Parsed policies by the address of their definition, which the weak reference reserves.
type RuleCache = HashMap<usize, (Weak<Definition>, Arc<Rules>)>;

#[derive(Default)]
struct Network {
    options: OnceLock<NetworkOptions>,
    rules: Mutex<RuleCache>,
}

impl Network {
    fn countries(&self) -> Option<&Reader<Vec<u8>>> {
        self.options.get()?.countries.as_ref()
    }

    /// The code of an address's country: empty if it has none, and `None` if this node cannot tell.
    fn find_country(&self, address: IpAddr) -> Option<&str> {
        let reader = self.countries()?;
        if address.is_ipv6() && reader.metadata().ip_version == 4 {
            return None;
        }
        let path = [PathElement::Key("country"), PathElement::Key("iso_code")];
        Some(reader.lookup(address).ok()?.decode_path::<&str>(&path).ok()?.unwrap_or_default())
    }

    fn admits(&self, rules: &Rules, address: IpAddr) -> bool {
        let address = address.to_canonical();
        let is_exempt = self.options.get().is_some_and(|o| o.bypass.iter().any(|range| range.contains(&address)));
        is_exempt || rules.admit(address, || self.find_country(address))
    }

    fn load_rules(&self, definition: &Arc<Definition>) -> Result<Arc<Rules>> {
        let key = Arc::as_ptr(definition).addr();
        if let Some((_, rules)) = self.rules.lock().get(&key) {
            return Ok(rules.clone());
        }
        let rules = Arc::new(decode_value::<Policy>(&definition.value)?.parse_rules()?);
        let mut cache = self.rules.lock();
        if cache.len().is_power_of_two() {
            cache.retain(|_, (definition, _)| definition.strong_count() > 0);
        }
        cache.insert(key, (Arc::downgrade(definition), rules.clone()));
        Ok(rules)
    }

    /// Checks the policies that one catalog assigns to these subjects.
    fn check_subjects(&self, definitions: &Definitions, subjects: &[Option<u32>], address: IpAddr) -> Result<()> {
        for subject in subjects.iter().flatten() {
            let Some(assignment) = Assignment::find(definitions, *subject, "")? else { continue };
            let rules = definitions.get_by_id(assignment.policy).map(|policy| self.load_rules(policy)).transpose()?;
            if !rules.is_some_and(|rules| self.admits(&rules, address)) {
                let message = format!("a network policy rejects connections from host \"{}\"", address.to_canonical());
                return Err(Error::new(SqlState::INVALID_AUTHORIZATION, message));
            }
        }
        Ok(())
    }
}

/// A client, as far as it is known.
struct Client {
    tenant: Option<TenantId>,
    role: Option<RoleId>,
    superuser: bool,
    address: IpAddr,
}

fn check_client(database: &Database, meta: &MetaCatalog, own: Option<&Definitions>, client: &Client) -> Result<()> {
    // A tenant must not be able to lock out the server's operators.
    let own = own.filter(|own| !client.superuser && !own.is_empty());
    if own.is_none() && meta.definitions.is_empty() {
        return Ok(());
    }
    let network = database.extension::<Network>();
    let select_role = |operator| client.role.filter(|role| role.is_operator() == operator).map(|role| role.0);
    let subjects = [Some(WHOLE), client.tenant.map(|tenant| tenant.0), select_role(true)];
    network.check_subjects(&meta.definitions, &subjects, client.address)?;
    own.map_or(Ok(()), |own| network.check_subjects(own, &[Some(WHOLE), select_role(false)], client.address))
}

/// Checks an address against the policies of the server, the tenant and the role. Unknown names have no policy.
///
/// # Errors
/// 28000, which does not name the policy.
pub fn check_address(database: &Database, tenant: &str, user: Option<&str>, address: IpAddr) -> Result<()> {
    let meta = database.engine.meta();
    let tenant = find_tenant(&meta, tenant).map(|tenant| tenant.id);
    let snapshot = tenant.map(|tenant| database.engine.snapshot(tenant)).transpose()?;
    let catalog = snapshot.as_ref().map(|snapshot| &*snapshot.catalog);
    let role = user.and_then(|user| find_role(&meta, catalog, user).ok());
    let superuser = role.as_ref().is_some_and(|role| role.superuser);
    let client = Client { tenant, role: role.map(|role| role.id), superuser, address };
    check_client(database, &meta, catalog.map(|catalog| &catalog.definitions), &client)
}

/// Checks that the policies still admit an open session.
///
/// # Errors
/// 28000.
pub fn check_session(database: &Database, session: &SessionInfo) -> Result<()> {
    let Some(peer) = session.peer else { return Ok(()) };
    // Without its tenant the session ends for another reason.
    let Ok(snapshot) = database.engine.snapshot(session.tenant) else { return Ok(()) };
    let (tenant, role) = (Some(session.tenant), Some(session.role));
    let client = Client { tenant, role, superuser: session.superuser, address: peer.ip() };
    check_client(database, &database.engine.meta(), Some(&snapshot.catalog.definitions), &client)
}
