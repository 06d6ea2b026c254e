//! `pg_cancel_backend` and `pg_terminate_backend`: sessions by their process id
//! (<https://www.postgresql.org/docs/15/functions-admin.html#FUNCTIONS-ADMIN-SIGNAL>).

use std::time::{Duration, Instant};

use sightline_context::answer::Notice;
use sightline_context::catalog::objects;
use sightline_context::catalog::rows::Value;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::SIGNAL_BACKEND;

use super::{Arg, Function, returns};

/// How often it is looked whether a session has ended.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pg_cancel_backend", &[Arg::Int], returns::bool, cancel).volatile(),
    Function::new("pg_terminate_backend", &[Arg::Int, Arg::Int], returns::bool, terminate).required(1).volatile(),
];

fn cancel(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let refused = [
        "must be a superuser to cancel superuser query",
        "must be a member of the role whose query is being canceled or member of pg_signal_backend",
    ];
    let found = find(ctx, &args[0], refused)?;
    Ok(found.is_some_and(|pid| ctx.database.cancel_backend(pid)).into())
}

fn terminate(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let timeout = args.get(1).and_then(Value::int).unwrap_or_default();
    let Ok(timeout) = u64::try_from(timeout) else {
        return Err(Error::new(SqlState::NUMERIC_VALUE_OUT_OF_RANGE, "\"timeout\" must not be negative"));
    };
    let refused = [
        "must be a superuser to terminate superuser process",
        "must be a member of the role whose process is being terminated or member of pg_signal_backend",
    ];
    let Some(pid) = find(ctx, &args[0], refused)? else { return Ok(false.into()) };
    let told = ctx.database.terminate_backend(pid);
    if !told || timeout == 0 {
        return Ok(told.into());
    }
    // Who waits gives his thread's other work away.
    run_blocking(true, || ended(ctx, pid, timeout)).map(Value::from)
}

/// Waits until a session has ended, for so many milliseconds.
fn ended(ctx: &QueryContext, pid: i32, timeout: u64) -> Result<bool> {
    let begun = Instant::now();
    while ctx.database.has_session(pid) {
        ctx.limits.check()?;
        if begun.elapsed() >= Duration::from_millis(timeout) {
            let unit = if timeout == 1 { "millisecond" } else { "milliseconds" };
            warn(ctx, format!("backend with PID {pid} did not terminate within {timeout} {unit}"));
            return Ok(false);
        }
        #[expect(clippy::disallowed_methods, reason = "the function is called aside of the async threads")]
        std::thread::sleep(LOOK_INTERVAL);
    }
    Ok(true)
}

/// The session with this process id, if there is one that the session's tenant may know of. It must be one's own, or that of a
/// tenant that one owns, unless one is a superuser or a member of `pg_signal_backend`; a superuser's only a superuser stops.
fn find(ctx: &QueryContext, pid: &Value, [superuser, member]: [&str; 2]) -> Result<Option<i32>> {
    let pid = pid.int().unwrap_or_default();
    let known = |tenant| objects::tenants(ctx).any(|t| t.id == tenant);
    let target = ctx.database.activity().into_iter().find(|a| i64::from(a.pid) == pid && known(a.info.tenant));
    let Some(target) = target else {
        warn(ctx, format!("PID {pid} is not a PostgreSQL backend process"));
        return Ok(None);
    };
    let identity = &ctx.identity;
    let refused = |text: &str| Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, text));
    if identity.superuser || target.info.is(identity.tenant, identity.role) {
        return Ok(Some(target.pid));
    }
    if target.info.superuser {
        return refused(superuser);
    }
    let owned = identity.owner && target.info.tenant == identity.tenant;
    match owned || objects::is_member(ctx, &[SIGNAL_BACKEND]) {
        true => Ok(Some(target.pid)),
        false => refused(member),
    }
}

fn warn(ctx: &QueryContext, text: String) {
    ctx.limits.push_notice(Notice::warning(SqlState::new("01000"), text));
}
