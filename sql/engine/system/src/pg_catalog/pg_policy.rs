//! `pg_policy` and `pg_policies`. `polqual` and `polwithcheck` hold SQL text, which `pg_get_expr` returns.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::catalog::{objects, qualified};
use sightline_context::protect::policy::{Command, PUBLIC, Policy, Predicate, TablePolicy};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::marks;
use sightline_types::error::Result;

use crate::indexdef;

/// A command as `polcmd` has it.
fn abbreviate(command: Command) -> &'static str {
    match command {
        Command::All => "*",
        Command::Select => "r",
        Command::Insert => "a",
        Command::Update => "w",
        Command::Delete => "d",
    }
}

fn print_predicate(ctx: &QueryContext, table: &TableDef, predicate: Option<&Predicate>) -> Value {
    let print =
        |own: &Predicate| qualified::types(ctx, &own.search_path, &indexdef::expression(table, &own.sql, false));
    predicate.map(|own| marks::shown(&print(own))).into()
}

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let columns = ["oid", "polname", "polrelid", "polcmd", "polpermissive", "polroles", "polqual", "polwithcheck"];
    let mut rows = Rows::new(relation, columns);
    for TablePolicy { id, name, table, policy } in Policy::list(&ctx.snapshot.catalog, None)? {
        rows.push([
            id.into(),
            name.to_owned().into(),
            table.id.0.into(),
            abbreviate(policy.command).into(),
            policy.permissive.into(),
            policy.roles.into(),
            print_predicate(ctx, table, policy.using.as_ref()),
            print_predicate(ctx, table, policy.check.as_ref()),
        ]);
    }
    rows.finish()
}

pub(super) fn build_view(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let columns = ["schemaname", "tablename", "policyname", "permissive", "roles", "cmd", "qual", "with_check"];
    let mut rows = Rows::new(relation, columns);
    for TablePolicy { name, table, policy, .. } in Policy::list(&ctx.snapshot.catalog, None)? {
        let name_role = |role: &u32| {
            if *role == PUBLIC { "public".to_owned() } else { objects::role_name(ctx, *role).into_owned() }
        };
        let mut roles = policy.roles.iter().map(name_role).collect::<Vec<_>>();
        roles.sort_unstable();
        roles.dedup();
        rows.push([
            objects::schema_name(ctx, table.schema.0).map(str::to_owned).into(),
            (&table.name).into(),
            name.to_owned().into(),
            policy.name_kind().into(),
            roles.into(),
            policy.command.name().into(),
            print_predicate(ctx, table, policy.using.as_ref()),
            print_predicate(ctx, table, policy.check.as_ref()),
        ]);
    }
    rows.finish()
}
