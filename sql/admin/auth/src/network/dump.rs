//! The tenant's network policies and their assignments in a dump.

use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::catalog::objects::role_name;
use sightline_context::query::QueryContext;
use sightline_context::stored::{Stored, decode_value};
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::object::literal;
use sightline_syntax::words::ident;
use sightline_types::error::Result;

use super::policy::{Policy, WHOLE, list_subjects};

pub(super) fn list_statements(ctx: &QueryContext, table: Option<&TableDef>) -> Result<Vec<DumpedStatement>> {
    let (definitions, mut statements) = (&ctx.snapshot.catalog.definitions, Vec::new());
    let is_wanted = table.is_none() && (ctx.identity.superuser || ctx.identity.owner);
    for definition in definitions.list_kind(Policy::KIND).filter(|_| is_wanted) {
        let Policy { allow, deny, allow_countries, deny_countries } = decode_value(&definition.value)?;
        let lists = [
            ("ALLOW", allow),
            ("ALLOW COUNTRIES", allow_countries),
            ("DENY", deny),
            ("DENY COUNTRIES", deny_countries),
        ];
        let clauses = lists.iter().filter(|(_, list)| !list.is_empty()).map(|(words, list)| {
            format!("{words} ({})", list.iter().map(|entry| literal(entry)).collect::<Vec<_>>().join(", "))
        });
        let name = ident(&definition.name);
        statements.push(format!("CREATE NETWORK POLICY {name} {}", clauses.collect::<Vec<_>>().join(" ")).into());
        for subject in list_subjects(definitions, definition.id)? {
            let target = match subject {
                WHOLE => "TENANT CURRENT_CATALOG".to_string(),
                role => format!("ROLE {}", ident(&role_name(ctx, role))),
            };
            statements.push(format!("ALTER {target} SET network_policy = {name}").into());
        }
    }
    Ok(statements)
}
