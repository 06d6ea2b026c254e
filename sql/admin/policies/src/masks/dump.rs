//! The statements by which a logical dump restores masking policies and column attributes.

use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::catalog::objects::role_name;
use sightline_context::masking::{ColumnRules, DataClass};
use sightline_context::query::QueryContext;
use sightline_storage::catalog::TableDef;
use sightline_syntax::words::ident;
use sightline_types::error::Result;
use sightline_types::ids::ColumnId;

use super::columns::qualify_name;
use super::policy::NamedPolicy;

/// A table repeats the policies that it uses, so that a dump of that table alone has them.
pub(super) fn write_statements(ctx: &QueryContext, table: Option<&TableDef>) -> Result<Vec<DumpedStatement>> {
    let (catalog, mut statements) = (&ctx.snapshot.catalog, Vec::new());
    let Some(table) = table else {
        for policy in NamedPolicy::list(catalog)?.into_iter().filter(|policy| policy.check_owner(ctx).is_ok()) {
            let (name, owner) = (ident(policy.name()), ident(&role_name(ctx, policy.policy.owner)));
            statements.push(write_policy(policy));
            statements.push(format!("ALTER MASKING POLICY IF EXISTS {name} OWNER TO {owner}").into());
        }
        return Ok(statements);
    };
    let find_name = |id: &u16| table.column_by_id(ColumnId(*id)).map(|column| ident(&column.name)).unwrap_or_default();
    let mut changes = Vec::new();
    for rule in ColumnRules::load(catalog, table)?.columns {
        let (column, mut attributes) = (find_name(&rule.column), rule.clone());
        match rule.mask.as_ref().map(|mask| (mask, NamedPolicy::find_by_oid(catalog, mask.policy))) {
            Some((mask, Ok(policy))) if policy.check_owner(ctx).is_ok() => {
                let (name, using) = (ident(policy.name()), Vec::from_iter(mask.arguments.iter().map(find_name)));
                changes.push(format!("ALTER COLUMN {column} SET MASKING POLICY {name} USING ({})", using.join(", ")));
                statements.push(write_policy(policy));
            }
            // The role may not read the policy. The column must not come back unprotected.
            Some(_) => (attributes.class, attributes.pii) = (DataClass::Secret, None),
            None => {}
        }
        changes.extend(attributes.write_attributes().map(|list| format!("ALTER COLUMN {column} SET ({list})")));
    }
    if !changes.is_empty() {
        statements.push(format!("ALTER TABLE {} {}", qualify_name(ctx, table, &table.name), changes.join(", ")).into());
    }
    Ok(statements)
}

fn write_policy(named: NamedPolicy) -> DumpedStatement {
    let (name, signature) = (ident(named.name()), named.write_signature());
    let sql = format!("CREATE MASKING POLICY IF NOT EXISTS {name} {signature} AS {}", named.policy.body);
    DumpedStatement { sql, search_path: named.policy.search_path }
}
