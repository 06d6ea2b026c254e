//! What a logical dump would lose of the row security of segments, materialized views and foreign tables.

use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::catalog::{objects, relation_shown};
use sightline_context::protect::policy::{PUBLIC, Policy, Predicate, RowSecurity, TablePolicy};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::{TableDef, TableKind};
use sightline_syntax::parser::object::literal;
use sightline_syntax::words::ident;
use sightline_types::error::Result;

pub(super) fn write_statements(ctx: &QueryContext, table: Option<&TableDef>) -> Result<Vec<DumpedStatement>> {
    let Some(table) = table.filter(|table| table.kind != TableKind::Ordinary) else { return Ok(Vec::new()) };
    let (catalog, name) = (&ctx.snapshot.catalog, relation_shown(ctx, table.id.0));
    let write_switch = |word| DumpedStatement::from(format!("ALTER TABLE {name} {word} ROW LEVEL SECURITY"));
    let security = RowSecurity::of(catalog, table.id.0);
    // A segment is dumped as a table, but its FORCE would precede the label that replaces that table.
    let mut statements = Vec::from_iter(security.forced.then(|| write_switch("FORCE")));
    if matches!(table.kind, TableKind::MaterializedView | TableKind::Foreign) {
        statements.extend(security.enabled.then(|| write_switch("ENABLE")));
        for found in Policy::list(catalog, Some(table.id))? {
            statements.push(write_policy(ctx, &found, &name));
            let write_comment =
                |text| format!("COMMENT ON POLICY {} ON {name} IS {}", ident(found.name), literal(text));
            statements.extend(found.policy.comment.as_deref().map(write_comment).map(DumpedStatement::from));
        }
    }
    Ok(statements)
}

fn write_policy(ctx: &QueryContext, found: &TablePolicy<'_>, table: &str) -> DumpedStatement {
    let (name, policy) = (ident(found.name), &found.policy);
    let roles = write_roles(ctx, &policy.roles);
    let write_clause = |keyword: &str, predicate: Option<&Predicate>| {
        predicate.map(|predicate| format!(" {keyword} ({})", predicate.sql)).unwrap_or_default()
    };
    let clauses = write_clause("USING", policy.using.as_ref()) + &write_clause("WITH CHECK", policy.check.as_ref());
    let (kind, command) = (policy.name_kind(), policy.command.name());
    DumpedStatement {
        sql: format!("CREATE POLICY {name} ON {table} AS {kind} FOR {command} TO {roles}{clauses}"),
        search_path: policy.list_predicates().flat_map(|predicate| predicate.search_path.clone()).collect(),
    }
}

pub(crate) fn write_roles(ctx: &QueryContext, roles: &[u32]) -> String {
    let name_role =
        |role: &u32| if *role == PUBLIC { "PUBLIC".to_owned() } else { ident(&objects::role_name(ctx, *role)) };
    roles.iter().map(name_role).collect::<Vec<_>>().join(", ")
}
