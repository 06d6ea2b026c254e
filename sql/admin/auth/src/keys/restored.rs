//! Keys in a restored tenant. They still hold the id of the tenant that created them, which may now be another's, so the meta
//! catalog says where a request belongs that names no tenant.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use sightline_context::stored::{Stored, decode_value, encode_value};
use sightline_storage::catalog::{Definition, MetaCatalog, TenantCatalog, TenantDef};
use sightline_storage::command::Op;
use sightline_types::error::Result;
use sightline_types::ids::{RoleId, TenantId};

use super::{ApiKey, RANDOM_BYTES, parse_id};

/// The kind of a definition in the meta catalog. Its subject is the restored tenant, and its name the id in the keys.
pub const ROUTE_KIND: &str = "restored api keys";

#[derive(Serialize, Deserialize)]
pub(crate) struct Route {
    /// Of the tenant that was backed up.
    name: String,
    created_at: i64,
    /// The random parts of the keys' ids, separated by spaces.
    keys: String,
}

impl Stored for Route {
    const KIND: &'static str = ROUTE_KIND;
    /// Each restore builds its own routes.
    const IS_RESTORED: bool = false;
}

fn get_random_part(id: &str) -> &str {
    &id[id.len() - 2 * RANDOM_BYTES..]
}

/// The tenant of the key with this id. Of several that have it, that is the one with the name of the original, else the original.
pub fn find_tenant(meta: &MetaCatalog, id: &str) -> Option<TenantId> {
    let (creator, ..) = parse_id(id)?;
    let name = creator.0.to_string();
    let routes = meta.definitions.list_kind(ROUTE_KIND).filter(|definition| definition.name == name);
    let copies = Vec::from_iter(routes.filter_map(|definition| {
        let route =
            decode_value::<Route>(&definition.value).ok().filter(|route| route.keys.contains(get_random_part(id)))?;
        Some((meta.tenant(TenantId(definition.subject))?, route))
    }));
    let successor = copies.iter().find(|(tenant, route)| tenant.name == route.name);
    let is_original_gone =
        |route: &Route| meta.tenant(creator).is_none_or(|tenant| tenant.created_at != route.created_at);
    let chosen = successor.or_else(|| copies.first().filter(|(_, route)| is_original_gone(route)));
    Some(chosen.map_or(creator, |(tenant, _)| tenant.id))
}

/// The keys of a backup whose roles have been fitted to this server.
pub struct RestoredKeys {
    /// The ids of those that stay.
    pub ids: Vec<String>,
    /// Drops the others.
    pub drops: Vec<Op>,
}

impl RestoredKeys {
    /// A key of an operator role stays only if that role was found, and not replaced by one of the tenant.
    ///
    /// # Errors
    /// XX001 if a key is damaged.
    pub fn select(catalog: &TenantCatalog, is_wanted: bool) -> Result<RestoredKeys> {
        let mut keys = RestoredKeys { ids: Vec::new(), drops: Vec::new() };
        for definition in catalog.definitions.list_kind(ApiKey::KIND) {
            let has_role = |key: &ApiKey| {
                parse_id(&key.id)
                    .is_some_and(|(_, role, _)| role.is_operator() == RoleId(definition.subject).is_operator())
            };
            match is_wanted.then(|| decode_value(&definition.value)).transpose()?.filter(has_role) {
                Some(key) => keys.ids.push(key.id),
                None => keys.drops.push(Op::DropDefinition(definition.id)),
            }
        }
        Ok(keys)
    }

    /// The operations of the meta group by which [`find_tenant`] finds the keys in `restored`.
    pub fn build_routes(&self, original: &TenantDef, restored: TenantId) -> Vec<Op> {
        let mut by_creator = BTreeMap::<TenantId, Vec<&str>>::new();
        for (id, (creator, ..)) in self.ids.iter().filter_map(|id| Some((id, parse_id(id)?))) {
            by_creator.entry(creator).or_default().push(get_random_part(id));
        }
        let build = |(creator, parts): (TenantId, Vec<&str>)| {
            let route = Route { name: original.name.clone(), created_at: original.created_at, keys: parts.join(" ") };
            Op::PutDefinition(Definition::new(ROUTE_KIND, restored.0, &creator.0.to_string(), encode_value(&route)))
        };
        by_creator.into_iter().map(build).collect()
    }
}
