//! Validates the dependency graph of objects: it has no cycles, and the parents of a schedule share one root.

use std::collections::BTreeSet;

use sightline_session::statement::table::dependents::with_dependents;
use sightline_storage::catalog::{ObjectDef, TenantCatalog, Trigger};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;

/// Checks that the graph stays valid with this definition: no object depends on itself, and all parents of a schedule
/// descend from the same root schedule.
///
/// # Errors
/// 42P17.
pub(super) fn check(catalog: &TenantCatalog, def: &ObjectDef) -> Result<()> {
    let parents = |id: ObjectId| match catalog.object(id) {
        _ if id == def.id => def.trigger.parents(),
        Some(other) => other.trigger.parents(),
        None => &[],
    };
    let mut needed = def.depends_on().peekable();
    if def.id != ObjectId(0) && needed.peek().is_some() {
        let needing = with_dependents(catalog, &[def.id.0]);
        if needed.any(|oid| needing.contains(&oid)) {
            let text = format!("{} \"{}\" would wait for itself", def.kind.noun(), def.name);
            return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, text)
                .hint("It names itself, or something that needs it."));
        }
    }
    let others = catalog.objects.values().map(|s| s.as_ref()).filter(|s| s.id != def.id);
    for schedule in others.chain([def]).filter(|s| matches!(s.trigger, Trigger::After { .. }) && !s.kind.is_refreshed())
    {
        let roots = roots(&parents, schedule.trigger.parents());
        if roots.len() > 1 {
            let names = roots.iter().filter_map(|id| catalog.object(*id)).map(|s| format!("\"{}\"", s.name));
            let names = names.collect::<Vec<_>>().join(" and ");
            let text = format!("schedule \"{}\" waits for schedules that do not run together", schedule.name);
            return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, text)
                .detail(format!("They are started by {names}."))
                .hint("All schedules that it waits for must descend from the same root schedule."));
        }
    }
    Ok(())
}

/// The objects in `from` and all their ancestors.
fn behind<'a>(parents: &impl Fn(ObjectId) -> &'a [ObjectId], from: &[ObjectId]) -> BTreeSet<ObjectId> {
    let (mut seen, mut left) = (BTreeSet::new(), from.to_vec());
    while let Some(id) = left.pop() {
        if seen.insert(id) {
            left.extend(parents(id));
        }
    }
    seen
}

/// The objects among `from` and its ancestors that have no parents.
fn roots<'a>(parents: &impl Fn(ObjectId) -> &'a [ObjectId], from: &[ObjectId]) -> Vec<ObjectId> {
    behind(parents, from).into_iter().filter(|id| parents(*id).is_empty()).collect()
}
