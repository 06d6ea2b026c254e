//! `pg_stat_statements_reset` (<https://www.postgresql.org/docs/15/pgstatstatements.html>).

use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_types::error::{Error, Result, SqlState};

use super::{Arg, Function, returns};

pub(super) const FUNCTIONS: &[Function] = &[Function::new(
    "pg_stat_statements_reset",
    &[Arg::Oid, Arg::Oid, Arg::Int],
    returns::void,
    pg_stat_statements_reset,
)
.required(0)
.volatile()];

/// Forgets statements by role, tenant and `queryid`, each of them any if it is 0 or not given. The owner of a tenant forgets those
/// of his tenant.
fn pg_stat_statements_reset(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let identity = &ctx.identity;
    if !identity.superuser && !identity.owner {
        let text = "permission denied for function pg_stat_statements_reset";
        return Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, text));
    }
    let wanted = |n: usize| args.get(n).and_then(Value::int).unwrap_or_default();
    let (role, tenant, id) = (wanted(0), wanted(1), wanted(2));
    let all = identity.superuser && (role, tenant, id) == (0, 0, 0);
    let is = |wanted: i64, own: i64| wanted == 0 || wanted == own;
    ctx.database.tally.forget(
        |key| {
            (identity.superuser || key.tenant == identity.tenant)
                && is(role, key.role.0.into())
                && is(tenant, key.tenant.0.into())
                && is(id, key.id)
        },
        all,
        ctx.database.engine.clock().now_us(),
    );
    Ok("".into())
}
