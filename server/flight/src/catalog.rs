//! The metadata commands. They query `pg_catalog` as the caller, and list the tables on which it has a privilege.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, RecordBatch, StringArray, new_empty_array};
use arrow::compute::{cast, concat_batches};
use arrow::datatypes::{DataType, Field, Int64Type, Schema, SchemaRef};
use arrow_flight::sql::metadata::{SqlInfoData, SqlInfoDataBuilder};
use arrow_flight::sql::{Command, CommandGetTables, SqlInfo, SqlSupportedCaseSensitivity, SqlSupportedTransaction};
use futures::TryStreamExt;
use sightline_server_core::VERSION;
use sightline_server_http::encode::find_arrow_type;
use sightline_server_http::envelope::Failure;
use sightline_server_http::params::Argument;
use sightline_server_http::template::Template;
use sightline_server_http::work::Output;
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result};
use sightline_storage::types::SqlType;

const TABLE_TYPES: [&str; 4] = ["MATERIALIZED VIEW", "SYSTEM TABLE", "TABLE", "VIEW"];

const TABLES: &str = "SELECT n.nspname, c.relname, \
    CASE WHEN n.nspname IN ('pg_catalog', 'information_schema', 'sys') THEN 'SYSTEM TABLE' WHEN c.relkind = 'v' THEN 'VIEW' \
    WHEN c.relkind = 'm' THEN 'MATERIALIZED VIEW' ELSE 'TABLE' END";
const COLUMNS: &str = ", a.attname, a.atttypid::bigint, a.atttypmod, a.attnotnull";
const RELATIONS: &str = " FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace";
const ATTRIBUTES: &str = " JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped";
const IS_VISIBLE: &str = "c.relkind IN ('r', 'p', 'v', 'm', 'f') \
    AND has_any_column_privilege(c.oid, 'SELECT, INSERT, UPDATE')";

const PRIMARY_KEYS: &str = "SELECT current_database(), n.nspname, c.relname, a.attname, k.conname, \
    array_position(k.conkey, a.attnum)";
const FOREIGN_KEYS: &str = "SELECT current_database() AS pk_catalog, pn.nspname AS pk_schema, p.relname AS pk_table, \
    pa.attname AS pk_column, current_database(), n.nspname, c.relname, a.attname, array_position(k.conkey, a.attnum), \
    k.conname, i.relname AS pk_name, strpos('crnad', k.confupdtype::text) - 1 AS on_update, \
    strpos('crnad', k.confdeltype::text) - 1 AS on_delete";
const KEY_COLUMNS: &str = " JOIN pg_constraint k ON k.conrelid = c.oid AND a.attnum = ANY (k.conkey)";
const REFERENCED: &str = " JOIN pg_class p ON p.oid = k.confrelid \
    JOIN pg_namespace pn ON pn.oid = p.relnamespace \
    JOIN pg_attribute pa ON pa.attrelid = p.oid AND pa.attnum = k.confkey[array_position(k.conkey, a.attnum)] \
    LEFT JOIN pg_class i ON i.oid = k.conindid";

/// The catalog, schema and name that a command gives for a table.
type TableName = (Option<String>, Option<String>, String);

/// The schema of a command's result.
///
/// # Errors
/// 0A000 for a command that is not about metadata, or is not supported.
pub(crate) fn describe_command(command: &Command) -> Result<SchemaRef> {
    Ok(match command.clone() {
        Command::CommandGetCatalogs(command) => command.into_builder().schema(),
        Command::CommandGetDbSchemas(command) => command.into_builder().schema(),
        Command::CommandGetTables(command) => command.into_builder().schema(),
        Command::CommandGetTableTypes(_) => Arc::new(Schema::new(vec![text("table_type", false)])),
        Command::CommandGetSqlInfo(command) => command.into_builder(&describe_server()?).schema(),
        Command::CommandGetPrimaryKeys(_) => Arc::new(Schema::new(vec![
            text("catalog_name", true),
            text("db_schema_name", true),
            text("table_name", false),
            text("column_name", false),
            text("key_name", true),
            Field::new("key_sequence", DataType::Int32, false),
        ])),
        Command::CommandGetImportedKeys(_)
        | Command::CommandGetExportedKeys(_)
        | Command::CommandGetCrossReference(_) => describe_foreign_keys(),
        other => return Err(refuse_command(&other)),
    })
}

pub(crate) fn refuse_command(command: &Command) -> Error {
    let name = command.type_url().rsplit('.').next().unwrap_or_default();
    Error::unsupported(format!("the Flight SQL command \"{name}\" is not supported here"))
}

fn text(name: &str, is_nullable: bool) -> Field {
    Field::new(name, DataType::Utf8, is_nullable)
}

fn describe_foreign_keys() -> SchemaRef {
    let names = [("catalog_name", true), ("db_schema_name", true), ("table_name", false), ("column_name", false)];
    let sides = ["pk", "fk"].map(|side| names.map(|(name, is_nullable)| text(&format!("{side}_{name}"), is_nullable)));
    let rest = [
        Field::new("key_sequence", DataType::Int32, false),
        text("fk_key_name", true),
        text("pk_key_name", true),
        Field::new("update_rule", DataType::UInt8, false),
        Field::new("delete_rule", DataType::UInt8, false),
    ];
    Arc::new(Schema::new(sides.into_iter().flatten().chain(rest).collect::<Vec<_>>()))
}

fn describe_server() -> Result<SqlInfoData> {
    let mut info = SqlInfoDataBuilder::new();
    info.append(SqlInfo::FlightSqlServerName, "Sightline");
    info.append(SqlInfo::FlightSqlServerVersion, VERSION);
    info.append(SqlInfo::FlightSqlServerArrowVersion, arrow::ARROW_VERSION);
    info.append(SqlInfo::FlightSqlServerTransaction, SqlSupportedTransaction::None as i32);
    info.append(SqlInfo::SqlIdentifierQuoteChar, "\"");
    info.append(SqlInfo::SqlIdentifierCase, SqlSupportedCaseSensitivity::SqlCaseSensitivityLowercase as i32);
    info.append(SqlInfo::SqlSearchStringEscape, "\\");
    info.append(SqlInfo::SqlSchemaTerm, "schema");
    info.append(SqlInfo::SqlCatalogTerm, "database");
    for (name, holds) in [
        (SqlInfo::FlightSqlServerReadOnly, false),
        (SqlInfo::FlightSqlServerSql, true),
        (SqlInfo::FlightSqlServerSubstrait, false),
        (SqlInfo::FlightSqlServerCancel, false),
        (SqlInfo::FlightSqlServerBulkIngestion, true),
        (SqlInfo::FlightSqlServerIngestTransactionsSupported, false),
        (SqlInfo::SqlTransactionsSupported, false),
        (SqlInfo::SqlDdlSchema, true),
        (SqlInfo::SqlDdlTable, true),
    ] {
        info.append(name, holds);
    }
    info.build().map_err(refuse_metadata)
}

fn refuse_metadata(error: arrow_flight::error::FlightError) -> Error {
    Error::internal("metadata cannot be encoded").source(error)
}

pub(crate) async fn run_command(session: &mut Session, command: Command) -> Result<RecordBatch, Failure> {
    let (schema, tenant) = (describe_command(&command)?, session.identity().tenant_name.clone());
    let query = match command {
        Command::CommandGetCatalogs(command) => {
            let mut builder = command.into_builder();
            builder.append(tenant);
            return Ok(builder.build().map_err(refuse_metadata)?);
        }
        Command::CommandGetDbSchemas(command) => {
            let (mut builder, mut query) = (command.into_builder(), Template::default());
            query.push("SELECT nspname FROM pg_namespace WHERE has_schema_privilege(oid, 'USAGE')");
            let columns = fetch_columns(session, query, &[DataType::Utf8]).await?;
            columns[0].as_string::<i32>().iter().flatten().for_each(|name| builder.append(&tenant, name));
            return Ok(builder.build().map_err(refuse_metadata)?);
        }
        Command::CommandGetTables(command) => return Box::pin(list_tables(session, command)).await,
        Command::CommandGetTableTypes(_) => {
            let types = Arc::new(StringArray::from_iter_values(TABLE_TYPES));
            return Ok(RecordBatch::try_new(schema, vec![types]).map_err(Error::from)?);
        }
        Command::CommandGetSqlInfo(command) => {
            return Ok(command.into_builder(&describe_server()?).build().map_err(refuse_metadata)?);
        }
        Command::CommandGetPrimaryKeys(c) => {
            let mut query = Template::default();
            query.push(PRIMARY_KEYS).push(RELATIONS).push(ATTRIBUTES).push(KEY_COLUMNS);
            query.begin_condition().push("k.contype = 'p' AND ").push(IS_VISIBLE);
            push_table(&mut query, ("n", "c"), (c.catalog, c.db_schema, c.table));
            query.push(" ORDER BY 2, 3, 6");
            query
        }
        Command::CommandGetImportedKeys(c) => select_foreign_keys(None, Some((c.catalog, c.db_schema, c.table))),
        Command::CommandGetExportedKeys(c) => select_foreign_keys(Some((c.catalog, c.db_schema, c.table)), None),
        Command::CommandGetCrossReference(c) => select_foreign_keys(
            Some((c.pk_catalog, c.pk_db_schema, c.pk_table)),
            Some((c.fk_catalog, c.fk_db_schema, c.fk_table)),
        ),
        other => return Err(refuse_command(&other).into()),
    };
    let types = schema.fields().iter().map(|field| field.data_type().clone()).collect::<Vec<_>>();
    let columns = fetch_columns(session, query, &types).await?;
    Ok(RecordBatch::try_new(schema, columns).map_err(Error::from)?)
}

fn select_foreign_keys(referenced: Option<TableName>, referencing: Option<TableName>) -> Template {
    let mut query = Template::default();
    query.push(FOREIGN_KEYS).push(RELATIONS).push(ATTRIBUTES).push(KEY_COLUMNS).push(REFERENCED);
    query.begin_condition().push("k.contype = 'f' AND ").push(IS_VISIBLE);
    for (aliases, table) in [(("pn", "p"), referenced), (("n", "c"), referencing)] {
        if let Some(table) = table {
            push_table(&mut query, aliases, table);
        }
    }
    query.push(" ORDER BY 2, 3, 6, 7, 10, 9");
    query
}

fn push_table(query: &mut Template, (namespace, class): (&str, &str), (catalog, schema, name): TableName) {
    push_condition(query, "current_database()::text =", catalog);
    push_condition(query, &format!("{namespace}.nspname::text ="), schema);
    push_condition(query, &format!("{class}.relname::text ="), Some(name));
}

fn push_condition(query: &mut Template, comparison: &str, value: Option<String>) {
    if let Some(value) = value {
        query.begin_condition().push(comparison).push(" ").bind("filter", Argument::Text(value));
    }
}

async fn list_tables(session: &mut Session, command: CommandGetTables) -> Result<RecordBatch, Failure> {
    use DataType::{Boolean, Int64, Utf8};

    let (has_columns, mut query) = (command.include_schema, Template::default());
    let (columns, attributes) = if has_columns { (COLUMNS, ATTRIBUTES) } else { ("", "") };
    query.push(TABLES).push(columns).push(RELATIONS).push(attributes).begin_condition().push(IS_VISIBLE);
    push_condition(&mut query, "n.nspname::text LIKE", command.db_schema_filter_pattern.clone());
    push_condition(&mut query, "c.relname::text LIKE", command.table_name_filter_pattern.clone());
    query.push(if has_columns { " ORDER BY 1, 2, a.attnum" } else { "" });
    let found = fetch_columns(
        session,
        query,
        &[Utf8, Utf8, Utf8, Utf8, Int64, Int64, Boolean][..if has_columns { 7 } else { 3 }],
    )
    .await?;
    let read_text = |column: usize, row: usize| found[column].as_string::<i32>().value(row);
    let read_integer = |column: usize, row: usize| found[column].as_primitive::<Int64Type>().value(row);
    let (tenant, rows) = (session.identity().tenant_name.clone(), (0..found[0].len()).collect::<Vec<_>>());
    let mut builder = command.into_builder();
    for table in rows.chunk_by(|a, b| (0..2).all(|column| read_text(column, *a) == read_text(column, *b))) {
        let mut fields = Vec::new();
        for row in table.iter().copied().filter(|_| has_columns) {
            let ty = find_type(session, read_integer(4, row) as u32, read_integer(5, row))?;
            fields.push(Field::new(
                read_text(3, row),
                find_arrow_type(&ty, session.settings())?,
                !found[6].as_boolean().value(row),
            ));
        }
        let [schema, name, kind] = [0, 1, 2].map(|column| read_text(column, table[0]));
        builder.append(&tenant, schema, name, kind, &Schema::new(fields)).map_err(refuse_metadata)?;
    }
    Ok(builder.build().map_err(refuse_metadata)?)
}

/// Only the modifier of `numeric` changes the Arrow type.
fn find_type(session: &mut Session, oid: u32, modifier: i64) -> Result<SqlType> {
    // The scale is a signed number of 11 bits.
    let limits = (modifier >= 4).then(|| (((modifier - 4) >> 16) as u16, ((modifier - 4) as i16) << 5 >> 5));
    Ok(match SqlType::from_oid(oid) {
        Some(SqlType::Numeric(_)) => SqlType::Numeric(limits),
        Some(SqlType::Array(item)) if matches!(*item, SqlType::Numeric(_)) => {
            SqlType::Array(Box::new(SqlType::Numeric(limits)))
        }
        Some(ty) => ty,
        None => session.user_type(oid)?.unwrap_or(SqlType::Text),
    })
}

/// The whole result of a query, with these types.
async fn fetch_columns(session: &mut Session, query: Template, types: &[DataType]) -> Result<Vec<ArrayRef>, Failure> {
    let step = query.into_step(session)?;
    let Output { rows, tag, .. } = step.run(session).await?;
    let batches = rows.try_collect::<Vec<_>>().await.inspect_err(|e| session.count_error(e))?;
    let Some(first) = batches.first() else {
        session.count_statement(&Output::format_tag(&tag, 0));
        return Ok(types.iter().map(new_empty_array).collect());
    };
    let batch = concat_batches(first.schema_ref(), &batches).map_err(Error::from)?;
    session.count_statement(&Output::format_tag(&tag, batch.num_rows() as u64));
    let columns = batch.columns().iter().zip(types).map(|(column, ty)| cast(column, ty));
    Ok(columns.collect::<Result<_, _>>().map_err(Error::from)?)
}
