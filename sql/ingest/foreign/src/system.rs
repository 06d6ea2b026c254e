//! `sys.servers`, PostgreSQL's catalogs of foreign data, and the part of a server that pg_dump cannot write.

use std::collections::BTreeMap;

use arrow::array::RecordBatch;
use sightline_context::catalog::dump::{DumpStatements, DumpedStatement};
use sightline_context::catalog::objects::{self, role_name, schema_name};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::catalog::{Build, access};
use sightline_context::external::ForeignTable;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, PostgresSchema, Registry, SystemRelation};
use sightline_session::statement::server::authorize_change;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser::object::literal;
use sightline_types::error::Result;
use sightline_types::ids::{RoleId, SUPERUSER};
use sightline_types::keywords::quote_ident;

use crate::breaker::Breaker;
use crate::options::{Setting, write_setting};
use crate::server::{Server, WRAPPERS, check_usage};

const SHAPE: &str = "15810\tsys\tservers\tv
    server_id:oid                The server's OID.
    name:name                    The server's name.
    owner:name                   The role that owns it.
    wrapper:text                 The foreign data wrapper, such as `postgres_fdw`.
    options:jsonb                Its options, as an object. Secrets appear by name.
    tables:int8                  The number of its foreign tables.
    state:text                   `unknown`, `ok`, `failing`, or `open` once five failures in a row have opened the \
                                 circuit breaker.
    failures:int4                Consecutive failures to connect.
    last_success_at:timestamptz  When this node last reached it; NULL if never.
    last_error:text              The message of the latest failure, or NULL.
    last_error_at:timestamptz    The time of that failure.
    comment:text                 Its comment, or NULL.";

pub(crate) fn register(registry: &mut Registry) {
    let description = "Foreign servers, with the outcome of this node's last connections to each.";
    registry.add(SystemRelation::declare(Exposure::Nothing, SHAPE, build_servers, description));
    registry.add(PostgresSchema { name: "pg_catalog", find_builder });
    registry.add(PostgresSchema { name: "information_schema", find_builder });
    registry.add(DumpStatements(list_statements));
}

fn find_builder(name: &str) -> Option<Build> {
    Some(match name {
        "pg_foreign_data_wrapper" => build_pg_wrappers,
        "pg_foreign_server" => build_pg_servers,
        "pg_foreign_table" => build_pg_tables,
        "foreign_servers" => build_standard_servers,
        "foreign_tables" => build_standard_tables,
        _ => return None,
    })
}

fn list_visible_servers(ctx: &QueryContext) -> Result<Vec<Server>> {
    let mut servers = Server::list(&ctx.snapshot.catalog)?;
    servers.retain(|server| access::has_role(ctx, RoleId(server.owner)) || check_usage(&ctx.identity, server).is_ok());
    Ok(servers)
}

fn build_servers(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "server_id",
        "name",
        "owner",
        "wrapper",
        "options",
        "tables",
        "state",
        "failures",
        "last_success_at",
        "last_error",
        "last_error_at",
        "comment",
    ];
    let (mut rows, tables) = (Rows::new(relation, names), ForeignTable::list(&ctx.snapshot.catalog)?);
    for server in list_visible_servers(ctx)? {
        let breaker = Breaker::find(ctx, &server).lock().clone();
        let options = server.options.iter().map(|(name, setting)| (name, write_setting(ctx, setting, str::to_string)));
        rows.push([
            server.id.into(),
            Value::from(&server.name),
            role_name(ctx, server.owner).into_owned().into(),
            Value::from(&server.wrapper),
            Value::json(&options.collect::<BTreeMap<_, _>>()),
            Value::Int(tables.iter().filter(|(_, foreign)| foreign.server == server.id).count() as i64),
            breaker.describe_state().into(),
            breaker.failures.into(),
            breaker.last_success_at.into(),
            breaker.last_error.into(),
            breaker.last_error_at.into(),
            server.comment.clone().into(),
        ]);
    }
    rows.finish()
}

/// Lists only the wrappers in use, so that the dump of a database without servers mentions none.
fn build_pg_wrappers(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let (mut rows, servers) =
        (Rows::new(relation, ["oid", "fdwname", "fdwowner"]), Server::list(&ctx.snapshot.catalog)?);
    for (oid, wrapper) in WRAPPERS {
        if servers.iter().any(|server| server.wrapper == wrapper.name()) {
            rows.push([oid.into(), wrapper.name().into(), SUPERUSER.0.into()]);
        }
    }
    rows.finish()
}

/// Omits the options that name secrets, since pg_dump would write them as strings.
fn build_pg_servers(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = ["oid", "srvname", "srvowner", "srvfdw", "srvtype", "srvversion", "srvacl", "srvoptions"];
    let mut rows = Rows::new(relation, names);
    for server in Server::list(&ctx.snapshot.catalog)? {
        let options = server.options.iter().filter_map(|(name, setting)| match setting {
            Setting::Text(text) => Some((name, text)),
            Setting::Secret(_) => None,
        });
        rows.push([
            server.id.into(),
            Value::from(&server.name),
            server.owner.into(),
            WRAPPERS.iter().find(|(_, wrapper)| wrapper.name() == server.wrapper).map_or(0, |(oid, _)| *oid).into(),
            server.server_type.clone().into(),
            server.version.clone().into(),
            access::of_object(ctx, server.id, RoleId(server.owner)),
            write_options(options),
        ]);
    }
    rows.finish()
}

fn build_pg_tables(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["ftrelid", "ftserver", "ftoptions"]);
    for (table, foreign) in ForeignTable::list(&ctx.snapshot.catalog)? {
        rows.push([table.id.0.into(), foreign.server.into(), write_options(foreign.options.iter())]);
    }
    rows.finish()
}

fn write_options<'a>(options: impl Iterator<Item = (&'a String, &'a String)>) -> Value {
    let options = options.map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>();
    if options.is_empty() { Value::Null } else { options.into() }
}

fn build_standard_servers(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "foreign_server_catalog",
        "foreign_server_name",
        "foreign_data_wrapper_catalog",
        "foreign_data_wrapper_name",
        "foreign_server_type",
        "foreign_server_version",
        "authorization_identifier",
    ];
    let (mut rows, database) = (Rows::new(relation, names), &ctx.identity.tenant_name);
    for server in list_visible_servers(ctx)? {
        rows.push([
            database.into(),
            server.name.into(),
            database.into(),
            server.wrapper.into(),
            server.server_type.into(),
            server.version.into(),
            role_name(ctx, server.owner).into_owned().into(),
        ]);
    }
    rows.finish()
}

fn build_standard_tables(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "foreign_table_catalog",
        "foreign_table_schema",
        "foreign_table_name",
        "foreign_server_catalog",
        "foreign_server_name",
    ];
    let (mut rows, database, catalog) = (Rows::new(relation, names), &ctx.identity.tenant_name, &ctx.snapshot.catalog);
    for (table, foreign) in ForeignTable::list(catalog)? {
        if access::may_know(ctx, &objects::Object::Table(table)) {
            rows.push([
                database.into(),
                schema_name(ctx, table.schema.0).map(str::to_string).into(),
                Value::from(&table.name),
                database.into(),
                Server::find_by_id(catalog, foreign.server)?.name.into(),
            ]);
        }
    }
    rows.finish()
}

/// The statements run last, when the secrets exist.
fn list_statements(ctx: &QueryContext, table: Option<&TableDef>) -> Result<Vec<DumpedStatement>> {
    if table.is_some() {
        return Ok(Vec::new());
    }
    let mut statements = Vec::new();
    for server in Server::list(&ctx.snapshot.catalog)?.iter().filter(|server| authorize_change(ctx, server).is_ok()) {
        let name = quote_ident(&server.name);
        let secrets = server.options.iter().filter(|(_, setting)| matches!(setting, Setting::Secret(_)));
        let secrets = secrets.filter_map(|(key, setting)| Some((key, write_setting(ctx, setting, literal)?)));
        statements.extend(secrets.map(|(key, secret)| format!("ALTER SERVER {name} OPTIONS (ADD {key} {secret})")));
        statements.extend(server.comment.as_ref().map(|text| format!("COMMENT ON SERVER {name} IS {}", literal(text))));
    }
    Ok(statements.into_iter().map(DumpedStatement::from).collect())
}
