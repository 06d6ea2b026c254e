//! Relations that call a routine by its OID, such as a source with a plug-in, and what DROP FUNCTION does about them.

use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, ExtensionPoint};
use sightline_context::routine::Routine;
use sightline_session::session::Session;
use sightline_storage::catalog::{TableDef, TenantCatalog};
use sightline_types::error::{Error, Result, SqlState};

/// Lists the relations of a feature that call routines.
pub struct RoutineUsers(pub fn(&TenantCatalog) -> Result<Vec<RoutineUser>>);

impl ExtensionPoint for RoutineUsers {}

pub struct RoutineUser {
    pub table: Arc<TableDef>,
    pub routine: u32,
}

/// Returns the OIDs of the relations that go with these routines. Without `cascade` there must be none.
pub(crate) fn release_users(
    session: &mut Session,
    ctx: &QueryContext,
    routines: &[u32],
    cascade: bool,
) -> Result<Vec<u32>> {
    let (catalog, mut tables) = (&ctx.snapshot.catalog, Vec::new());
    for list in registry::entries::<RoutineUsers>() {
        for RoutineUser { table, routine } in (list.0)(catalog)?.iter().filter(|user| routines.contains(&user.routine))
        {
            let (routine, user) = (Routine::get(catalog, *routine)?, format!("{} {}", table.kind.noun(), table.name));
            routine.check_owner(ctx)?;
            if !cascade {
                let function = format!("function {}", routine.format_signature(ctx));
                let message = format!("cannot drop {function} because other objects depend on it");
                return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                    .detail(format!("{user} depends on {function}"))
                    .hint("Use DROP ... CASCADE to drop the dependent objects too."));
            }
            session.notice(Notice::new(SqlState::new("00000"), format!("drop cascades to {user}")));
            tables.push(table.id.0);
        }
    }
    Ok(tables)
}
