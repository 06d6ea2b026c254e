//! User-defined functions in the query of a segment or materialized view.

use std::collections::BTreeMap;

use sightline_context::routine::{Routine, list_possible_reads};
use sightline_storage::catalog::{ObjectDef, TenantCatalog};
use sightline_types::ids::TypeId;
use sightline_types::routine::Volatility;

/// Describes the functions that a query may reach, so that a refresh notices a change of one.
///
/// # Errors
/// The reason why each refresh must be full.
pub(crate) fn describe_routines(catalog: &TenantCatalog, def: &ObjectDef) -> Result<Vec<String>, String> {
    let find = |oid: u32| Routine::find(catalog, oid).ok().flatten();
    let (mut pending, mut described) = (Vec::from_iter(def.reads.iter().copied().filter_map(find)), BTreeMap::new());
    while let Some(routine) = pending.pop() {
        let module = routine.find_module(catalog).map(|module| (module.id, module.version));
        if described.insert(routine.id, format!("{routine:?} {module:?}")).is_some() {
            continue;
        }
        let explain = |why: &str| format!("the query calls {}(), which {why}", routine.name);
        if routine.as_aggregate().is_some() || routine.returns_set {
            return Err(explain("is not a scalar function"));
        }
        if routine.attributes.volatility != Volatility::Immutable {
            return Err(explain("is not IMMUTABLE"));
        }
        for oid in list_possible_reads(catalog, routine.id) {
            if catalog.user_type(TypeId(oid)).is_none() {
                pending.push(find(oid).ok_or_else(|| explain("reads a relation"))?);
            }
        }
    }
    Ok(described.into_values().collect())
}
