//! Who and where: user, database, schemas, server.

use sightline_context::catalog::objects;
use sightline_context::catalog::rows::Value;
use sightline_context::query::QueryContext;
use sightline_context::resolve::is_temporary;
use sightline_types::encoding::{Encoding, Named};
use sightline_types::error::Result;

use super::{Arg, Function, null, returns};

/// The release of PostgreSQL whose protocol and catalogs we speak.
const POSTGRES_VERSION: &str = "15.18";
/// PostgreSQL's encodings by their numbers, and the most bytes of a character.
const ENCODINGS: [(&str, i32); 42] = [
    ("SQL_ASCII", 1),
    ("EUC_JP", 3),
    ("EUC_CN", 3),
    ("EUC_KR", 3),
    ("EUC_TW", 4),
    ("EUC_JIS_2004", 3),
    ("UTF8", 4),
    ("MULE_INTERNAL", 4),
    ("LATIN1", 1),
    ("LATIN2", 1),
    ("LATIN3", 1),
    ("LATIN4", 1),
    ("LATIN5", 1),
    ("LATIN6", 1),
    ("LATIN7", 1),
    ("LATIN8", 1),
    ("LATIN9", 1),
    ("LATIN10", 1),
    ("WIN1256", 1),
    ("WIN1258", 1),
    ("WIN866", 1),
    ("WIN874", 1),
    ("KOI8R", 1),
    ("WIN1251", 1),
    ("WIN1252", 1),
    ("ISO_8859_5", 1),
    ("ISO_8859_6", 1),
    ("ISO_8859_7", 1),
    ("ISO_8859_8", 1),
    ("WIN1250", 1),
    ("WIN1253", 1),
    ("WIN1254", 1),
    ("WIN1255", 1),
    ("WIN1257", 1),
    ("KOI8U", 1),
    ("SJIS", 2),
    ("BIG5", 2),
    ("GBK", 2),
    ("UHC", 2),
    ("GB18030", 4),
    ("JOHAB", 3),
    ("SHIFT_JIS_2004", 2),
];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("current_database", &[], returns::name, database),
    Function::new("current_catalog", &[], returns::name, database),
    Function::new("current_schema", &[], returns::name, current_schema),
    Function::new("current_schemas", &[Arg::Bool], returns::names, current_schemas),
    Function::new("current_user", &[], returns::name, user),
    Function::new("session_user", &[], returns::name, |ctx, _| Ok((&ctx.identity.session_user).into())),
    Function::new("current_role", &[], returns::name, user),
    Function::new("user", &[], returns::name, user),
    Function::new("pg_get_userbyid", &[Arg::Oid], returns::name, pg_get_userbyid),
    Function::new("pg_backend_pid", &[], returns::int4, |ctx, _| Ok(ctx.pid.into())),
    Function::new("version", &[], returns::text, version),
    Function::new("pg_postmaster_start_time", &[], returns::timestamptz, started),
    Function::new("pg_is_in_recovery", &[], returns::bool, |ctx, _| Ok(ctx.limits.tenure().is_replica().into())),
    Function::new("pg_jit_available", &[], returns::bool, no),
    Function::new("pg_my_temp_schema", &[], returns::oid, temporary),
    Function::new("pg_is_other_temp_schema", &[Arg::Oid], returns::bool, others_temporary),
    Function::new("pg_blocking_pids", &[Arg::Int], returns::int4s, blocking),
    Function::new("inet_server_addr", &[], returns::text, null),
    Function::new("inet_server_port", &[], returns::int4, null),
    Function::new("inet_client_addr", &[], returns::text, |ctx, _| {
        Ok(ctx.limits.peer().map(|p| p.ip().to_string()).into())
    }),
    Function::new("inet_client_port", &[], returns::int4, |ctx, _| {
        Ok(ctx.limits.peer().map(|p| i32::from(p.port())).into())
    }),
    Function::new("getdatabaseencoding", &[], returns::name, |_, _| Ok("UTF8".into())),
    Function::new("pg_client_encoding", &[], returns::name, |ctx, _| {
        Ok(ctx.settings.show("client_encoding")?.to_string().into())
    }),
    Function::new("pg_encoding_to_char", &[Arg::Int], returns::name, encoding_name),
    Function::new("pg_char_to_encoding", &[Arg::Text], returns::int4, encoding_number),
    Function::new("pg_encoding_max_length", &[Arg::Int], returns::int4, |_, args| {
        Ok(encoding(&args[0]).map(|(_, bytes)| bytes).into())
    }),
    Function::new("pg_safe_snapshot_blocking_pids", &[Arg::Int], returns::int4s, |_, _| Ok(Value::List(Vec::new()))),
    Function::new("pg_collation_actual_version", &[Arg::Oid], returns::text, null),
    Function::new("pg_database_collation_actual_version", &[Arg::Oid], returns::text, null),
    Function::new("pg_tablespace_location", &[Arg::Oid], returns::text, |_, _| Ok("".into())),
    Function::new("pg_tablespace_databases", &[Arg::Oid], returns::oid, null),
];

/// Whom a session waits for. Only advisory locks make one wait for another.
fn blocking(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let pid = args[0].int().and_then(|pid| i32::try_from(pid).ok()).unwrap_or_default();
    let shown = |tenant| objects::tenants(ctx).any(|t| t.id == tenant);
    Ok(Value::List(ctx.database.advisory.blocking(pid, shown).into_iter().map(Value::from).collect()))
}

fn no(_: &QueryContext, _: &[Value]) -> Result<Value> {
    Ok(false.into())
}

/// When the node was started.
fn started(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    Ok(ctx.database.started_us.into())
}

fn database(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    Ok((&ctx.identity.tenant_name).into())
}

/// The schema of the session's temporary relations, 0 if it has none.
fn temporary(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    let own = ctx.snapshot.catalog.schemas.get(&ctx.temporary_name());
    Ok(own.map_or(0, |s| s.id.0).into())
}

fn others_temporary(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let schemas = &ctx.snapshot.catalog.schemas;
    let named = args[0].oid().and_then(|oid| schemas.values().find(|s| s.id.0 == oid));
    Ok(named.is_some_and(|s| is_temporary(&s.name) && s.name != ctx.temporary_name()).into())
}

fn user(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    Ok((&ctx.identity.role_name).into())
}

fn version(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    let ours = &ctx.database.options.version;
    let (arch, os, bits) = (std::env::consts::ARCH, std::env::consts::OS, usize::BITS);
    Ok(format!("PostgreSQL {POSTGRES_VERSION} (Sightline {ours}) on {arch}-{os}, compiled by rustc, {bits}-bit").into())
}

/// The schemas of the search path that exist.
fn path(ctx: &QueryContext) -> Vec<String> {
    let known =
        objects::schemas(ctx).filter(|s| objects::may_use(ctx, s)).map(|s| s.name.to_string()).collect::<Vec<_>>();
    ctx.search_path().into_iter().filter(|s| known.contains(s)).collect()
}

fn current_schema(ctx: &QueryContext, _: &[Value]) -> Result<Value> {
    Ok(path(ctx).into_iter().next().into())
}

fn current_schemas(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    let mut path = path(ctx);
    if args[0] == Value::Bool(true) && !path.iter().any(|s| s == "pg_catalog") {
        path.insert(0, "pg_catalog".to_string());
    }
    Ok(path.into())
}

fn pg_get_userbyid(ctx: &QueryContext, args: &[Value]) -> Result<Value> {
    Ok(args[0].oid().map(|oid| objects::role_name(ctx, oid).into_owned()).into())
}

fn encoding(number: &Value) -> Option<(&'static str, i32)> {
    ENCODINGS.get(usize::try_from(number.int()?).ok()?).copied()
}

fn encoding_name(_: &QueryContext, args: &[Value]) -> Result<Value> {
    Ok(encoding(&args[0]).map_or("", |(name, _)| name).into())
}

fn encoding_number(_: &QueryContext, args: &[Value]) -> Result<Value> {
    let given = args[0].text().unwrap_or_default();
    let name = if let Named::There(known) = Encoding::named(given) { known.name } else { given };
    Ok((0..).zip(ENCODINGS).find(|(_, (known, _))| known.eq_ignore_ascii_case(name)).map_or(-1, |(n, _)| n).into())
}
