//! Drops foreign servers, for DROP SERVER and DROP OWNED.

use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::relation_shown;
use sightline_context::external::{ForeignTable, Server};
use sightline_context::query::QueryContext;
use sightline_storage::command::Op;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::RoleId;
use sightline_types::keywords::quote_ident;

use super::table;
use crate::session::Session;

/// # Errors
/// 42501 unless the session acts for the server's owner.
pub fn authorize_change(ctx: &QueryContext, server: &Server) -> Result<Allowed> {
    let refusal = format!("must be owner of foreign server {}", server.name);
    authorize(&ctx.identity, Action::ActFor(RoleId(server.owner), &refusal))
}

/// Drops a server and, with `cascade`, its foreign tables and subscriptions.
///
/// # Errors
/// 2BP01 without `cascade` if it has any; 42501.
pub fn drop_server(session: &mut Session, server: &Server, cascade: bool) -> Result<()> {
    session.transaction().keep_catalog();
    let ctx = session.context()?;
    let (allowed, catalog) = (authorize_change(&ctx, server)?, &ctx.snapshot.catalog);
    let tables = ForeignTable::list(catalog)?.into_iter().filter(|(_, foreign)| foreign.server == server.id);
    let tables = tables.map(|(table, _)| (table.id.0, format!("foreign table {}", relation_shown(&ctx, table.id.0))));
    let objects =
        catalog.needing(server.id).map(|def| (def.id.0, format!("{} {}", def.kind.noun(), quote_ident(&def.name))));
    let (oids, dependents): (Vec<u32>, Vec<String>) = tables.chain(objects).unzip();
    if !oids.is_empty() && !cascade {
        let name = &server.name;
        let lines = dependents.iter().map(|dependent| format!("{dependent} depends on server {name}"));
        let message = format!("cannot drop server {name} because other objects depend on it");
        return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
            .detail(lines.collect::<Vec<_>>().join("\n"))
            .hint("Use DROP ... CASCADE to drop the dependent objects too."));
    }
    if !oids.is_empty() {
        table::tell(session, &dependents);
        table::drop_relations(session, &ctx, &oids, true)?;
    }
    session.apply(allowed, vec![Op::DropDefinition(server.id)])
}
