//! `sys.audit_log`, and who may read it.

use std::sync::Arc;

use datafusion::common::Result as PlanResult;
use datafusion::logical_expr::{LogicalPlan, col, lit};
use sightline_context::authorize::members::READ_AUDIT;
use sightline_context::catalog::internal::scan_internal;
use sightline_context::identity::Identity;
use sightline_context::login::Scope;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_functions::error::to_datafusion;
use sightline_storage::audit::AUDIT_TABLE;

use crate::retention::Start;

/// The columns are those of [`sightline_storage::audit::list_columns`].
const SHAPE: &str = "15270\tsys\taudit_log\tv
    seq:int8               The position in the chain, from 1 and without gaps. Order by it.
    at:timestamptz         When the event happened. A queued event can get its `seq` after later ones.
    event_type:text        The [kind of event](audit.md#events), such as `login` or `ddl`.
    result:text            `success`, `denied` or `failure`.
    tenant:text            The name that the tenant had then.
    user_name:text         The login role.
    role_name:text         The current role, which SET ROLE changes.
    session_id:text        The connection's start in seconds and its process ID, both hexadecimal.
    client_addr:text       The client's IP address.
    application:text       The session's `application_name`.
    user_agent:text        The `User-Agent` header of an HTTP request.
    device:text            The ID of an API key or login session, an identity provider's subject, or a token's issuer \
                           and claims.
    command_tag:text       The command, such as `CREATE TABLE`.
    object:text            The object that was changed, or the tables that were read.
    statement:text         Up to 2 kB of the statement, [without its constants](audit.md#columns).
    sqlstate:text          The error code; NULL on success.
    masked_columns:text    The columns of a read that were masked for `role_name`.
    policies_applied:text  The SELECT policies that filtered a read.
    detail:text            Depends on the [event](audit.md#events). A read with claims adds them, and the name of its \
                           API key.
    rows:int8              Rows returned or written. NULL for a read under `audit_sync`, and possibly for one that \
                           takes over half a second to send.
    hash:text              The hexadecimal SHA-256 that [links](audit.md#verification) the event to the previous one.";

pub(crate) const RELATION: SystemRelation = SystemRelation::declare(
    Exposure::Nothing,
    SHAPE,
    |_, relation| relation.of([]),
    "The hash-chained audit log. For superusers, the tenant's owner and members of `sl_read_audit`.",
);

pub(crate) fn may_read(identity: &Identity) -> bool {
    (identity.superuser || identity.owner || identity.roles.contains(&READ_AUDIT))
        && !matches!(identity.scope, Scope::Ingest)
}

/// The events that have not expired. Other roles see none.
pub(crate) fn plan_rows(ctx: &Arc<QueryContext>) -> PlanResult<Option<LogicalPlan>> {
    let Some(scan) = scan_internal(ctx, AUDIT_TABLE)?.filter(|_| may_read(&ctx.identity)) else { return Ok(None) };
    let start = Start::load(&ctx.snapshot.records).map_err(to_datafusion)?;
    scan.filter(col("seq").gt(lit(start.seq)))?.build().map(Some)
}
