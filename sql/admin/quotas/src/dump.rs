//! The quotas of a tenant's roles as statements, for `pg_dump`.

use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::query::QueryContext;
use sightline_storage::catalog::TableDef;
use sightline_syntax::words::ident;
use sightline_types::error::Result;

use crate::definition::{Unit, name_metric};
use crate::rules::{NamedQuota, list_quotas};
use crate::views::list_role_names;

pub(crate) fn list_statements(ctx: &QueryContext, table: Option<&TableDef>) -> Result<Vec<DumpedStatement>> {
    if table.is_some() {
        return Ok(Vec::new());
    }
    Ok(list_quotas(&ctx.snapshot.catalog.definitions)?.iter().filter_map(|named| write_quota(ctx, named)).collect())
}

/// None if all of its roles have been dropped.
fn write_quota(ctx: &QueryContext, NamedQuota { name, quota }: &NamedQuota) -> Option<DumpedStatement> {
    let windows = String::from_iter(quota.windows.iter().map(|window| {
        let unit = if Unit::of(window.metric) == Unit::Microseconds { " microseconds" } else { "" };
        format!(" FOR '{}' MAX ({} = '{}{unit}')", window.period, name_metric(window.metric), window.max)
    }));
    let limits = Vec::from_iter(quota.limits.iter().map(|(resource, max)| format!("{} = {max}", resource.name())));
    let limits = if limits.is_empty() { String::new() } else { format!(" LIMIT ({})", limits.join(", ")) };
    let roles = Vec::from_iter(list_role_names(ctx, quota).iter().map(|role| ident(role))).join(", ");
    let (name, key) = (ident(name), quota.format_key());
    (!roles.is_empty())
        .then(|| format!("CREATE OR REPLACE QUOTA {name} KEYED BY {key}{windows}{limits} TO ROLE {roles}").into())
}
