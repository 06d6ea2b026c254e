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
    let Some(pid) = found else { return Ok(false.into()) };
    signal(ctx, pid, false).map(Value::from)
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
    let told = signal(ctx, pid, true)?;
    if !told || timeout == 0 {
        return Ok(told.into());
    }
    // Who waits gives his thread's other work away.
    run_blocking(true, || ended(ctx, pid, timeout)).map(Value::from)
}

fn signal(ctx: &QueryContext, pid: i32, terminate: bool) -> Result<bool> {
    ctx.login().require_full_scope("signalling a session")?;
    ctx.wait_for(ctx.database.signal_session(pid, terminate))
}

/// Waits until a session has ended, for so many milliseconds.
fn ended(ctx: &QueryContext, pid: i32, timeout: u64) -> Result<bool> {
    let begun = Instant::now();
    while ctx.wait_for(ctx.database.find_session_owner(pid))?.is_some() {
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
    let target = match i32::try_from(pid) {
        Ok(pid) => ctx.wait_for(ctx.database.find_session_owner(pid))?.map(|owner| (pid, owner)),
        Err(_) => None,
    };
    let known = |tenant| objects::tenants(ctx).any(|t| t.id == tenant);
    let Some((pid, target)) = target.filter(|(_, owner)| known(owner.tenant)) else {
        warn(ctx, format!("PID {pid} is not a PostgreSQL backend process"));
        return Ok(None);
    };
    let identity = &ctx.identity;
    let refused = |text: &str| Err(Error::new(SqlState::INSUFFICIENT_PRIVILEGE, text));
    let is_own = target.role == identity.role && (target.role.is_operator() || target.tenant == identity.tenant);
    let is_same_user = || ctx.wait_for(ctx.database.has_session_user(pid, ctx.limits.0.info.user.as_deref()));
    if identity.superuser || is_own && is_same_user()? {
        return Ok(Some(pid));
    }
    if target.superuser {
        return refused(superuser);
    }
    let owned = identity.owner && target.tenant == identity.tenant;
    match owned || objects::is_member(ctx, &[SIGNAL_BACKEND]) {
        true => Ok(Some(pid)),
        false => refused(member),
    }
}

fn warn(ctx: &QueryContext, text: String) {
    ctx.limits.push_notice(Notice::warning(SqlState::new("01000"), text));
}
