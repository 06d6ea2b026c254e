//! Bulk ingestion. The batches are uploaded as one Parquet file, so types, privileges and the single commit are those of an upload.

use std::collections::HashMap;
use std::io;
use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::compute::cast;
use arrow::datatypes::{DataType, Field, FieldRef, Schema, SchemaRef};
use arrow_flight::sql::{CommandStatementIngest, TableExistsOption, TableNotExistOption};
use axum::body::Body;
use bytes::Bytes;
use parquet::arrow::arrow_writer::ArrowWriterOptions;
use parquet::arrow::{ArrowSchemaConverter, ArrowWriter};
use parquet::basic::LogicalType;
use parquet::errors::ParquetError;
use parquet::file::properties::WriterProperties;
use parquet::schema::types::{SchemaDescriptor, Type, TypePtr};
use sightline_server_http::envelope::Failure;
use sightline_server_http::list::fetch_integer;
use sightline_server_http::params::Argument;
use sightline_server_http::template::{Identifier, Template};
use sightline_server_http::upload::{Upload, Uploads};
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::sync::oneshot;

use crate::decode::{BatchReader, UUID_EXTENSION, refuse_data};
use crate::status::refuse_transaction;

/// A row group is written once it has this many bytes.
const GROUP_BYTES: usize = 16 << 20;

type Writer = ArrowWriter<Vec<u8>>;

/// Returns the number of rows.
pub(crate) async fn ingest_batches(
    session: &mut Session,
    uploads: &Uploads,
    command: CommandStatementIngest,
    reader: BatchReader,
) -> Result<i64, Failure> {
    check_command(session, &command)?;
    let parts = command.schema.iter().filter(|schema| !schema.is_empty()).chain([&command.table]);
    let table = parts.map(|part| Identifier::new("table", part)).collect::<Result<Vec<_>, _>>()?;
    let definition = command.table_definition_options.unwrap_or_default();
    let creates = definition.if_not_exist() == TableNotExistOption::Create;
    let replaces = definition.if_exists() == TableExistsOption::Replace;
    if replaces {
        session.begin_implicit(true);
        let mut statement = Template::default();
        statement.push(if creates { "DROP TABLE IF EXISTS " } else { "DROP TABLE " }).push_names(&table, ".");
        statement.into_step(session)?.run(session).await?.drain(session).await?;
    } else if definition.if_exists() == TableExistsOption::Fail {
        check_absence(session, &table).await?;
    }
    let mut options = HashMap::from([("format".to_string(), "parquet".to_string())]);
    if creates || replaces {
        options.insert("create".to_string(), "true".to_string());
    }
    let upload = Upload::new(uploads, table.into_iter().map(String::from).collect(), options, None)?;
    let (failed, mut failure) = oneshot::channel();
    let loaded = upload.load(session, encode_file(reader, failed), &mut Vec::new()).await;
    let rows =
        loaded.map_err(|refusal| failure.try_recv().map_or_else(|_| replace_hint(refusal.into()), Failure::from))?;
    session.end_implicit(false).await?;
    Ok(rows.cast_signed())
}

/// The hints of an upload name options of HTTP.
fn replace_hint(failure: Failure) -> Failure {
    match failure.error.code() {
        SqlState::UNDEFINED_TABLE => failure.with_hint("The modes create and create_append create the table."),
        SqlState::UNDEFINED_COLUMN => failure.with_hint("Columns are matched by name. Send only those of the table."),
        _ => failure,
    }
}

fn check_command(session: &Session, command: &CommandStatementIngest) -> Result<(), Failure> {
    let identity = session.identity();
    if identity.scope.is_read_only() {
        return Err(identity.scope.refuse("uploading").into());
    }
    if command.transaction_id.as_ref().is_some_and(|id| !id.is_empty()) {
        return Err(refuse_transaction());
    }
    if command.temporary {
        return Err(Error::unsupported("a temporary table would end with the call that fills it").into());
    }
    if command.catalog.as_ref().is_some_and(|catalog| !catalog.is_empty() && *catalog != identity.tenant_name) {
        return Err(Error::unsupported("cross-database references are not implemented").into());
    }
    command.options.keys().next().map_or(Ok(()), |name| Err(Failure::invalid(name, "is not an option of ingestion")))
}

async fn check_absence(session: &mut Session, table: &[Identifier]) -> Result<(), Failure> {
    let name = table.iter().map(Identifier::quote).collect::<Vec<_>>().join(".");
    let mut query = Template::default();
    query.push("SELECT count(to_regclass(").bind("table", Argument::Text(name.clone())).push("::text))");
    let step = query.into_step(session)?;
    if fetch_integer(session, &step).await? == Some(0) {
        return Ok(());
    }
    Err(Error::new(SqlState::new("42P07"), format!("relation {name} already exists")).into())
}

/// The Parquet file. If it breaks off, the reason goes to `failed`.
fn encode_file(reader: BatchReader, failed: oneshot::Sender<Error>) -> Body {
    let chunks = futures::stream::try_unfold(Some((reader, None, failed)), |state| async move {
        let Some((mut reader, writer, failed)) = state else { return Ok(None) };
        match encode_next(&mut reader, writer).await {
            Ok((chunk, writer)) => Ok(Some((chunk, writer.map(|writer| (reader, Some(writer), failed))))),
            Err(error) => {
                let _unread = failed.send(error);
                Err(io::Error::other("the data was refused"))
            }
        }
    });
    Body::from_stream(chunks)
}

/// Returns the bytes that are ready, and the writer unless they are the last.
async fn encode_next(reader: &mut BatchReader, writer: Option<Writer>) -> Result<(Bytes, Option<Writer>)> {
    let batch = reader.read_batch().await?;
    let schema = reader.schema().filter(|schema| !schema.fields().is_empty());
    let schema = schema.ok_or_else(|| refuse_data("it has no columns"))?;
    let writing = tokio::task::spawn_blocking(move || write_batch(writer, schema, batch));
    let written = writing.await.map_err(|_| Error::unsupported("a column has a type that cannot be ingested"))?;
    written.map_err(|e| Error::unsupported(format!("the data cannot be ingested: {e}")))
}

fn write_batch(
    writer: Option<Writer>,
    schema: SchemaRef,
    batch: Option<RecordBatch>,
) -> Result<(Bytes, Option<Writer>), ParquetError> {
    let mut writer = writer.map_or_else(|| create_writer(&schema), Ok)?;
    let Some(batch) = batch else { return Ok((writer.into_inner()?.into(), None)) };
    let columns = batch.columns().iter().map(|column| cast(column, &find_written_type(column.data_type())));
    writer.write(&RecordBatch::try_new(convert_schema(&schema), columns.collect::<Result<_, _>>()?)?)?;
    if writer.memory_size() >= GROUP_BYTES {
        writer.flush()?;
    }
    Ok((std::mem::take(writer.inner_mut()).into(), Some(writer)))
}

/// Parquet's own intervals have neither a sign nor microseconds. Its writer cannot take a dictionary of views.
fn find_written_type(ty: &DataType) -> DataType {
    let convert_item =
        |item: &FieldRef| Arc::new(Field::clone(item).with_data_type(find_written_type(item.data_type())));
    match ty {
        DataType::Interval(_) => DataType::Utf8,
        DataType::Dictionary(_, values) => find_written_type(values),
        DataType::List(item) => DataType::List(convert_item(item)),
        DataType::LargeList(item) => DataType::LargeList(convert_item(item)),
        DataType::FixedSizeList(item, size) => DataType::FixedSizeList(convert_item(item), *size),
        other => other.clone(),
    }
}

fn convert_schema(schema: &Schema) -> SchemaRef {
    let convert = |field: &FieldRef| Field::clone(field).with_data_type(find_written_type(field.data_type()));
    Arc::new(Schema::new(schema.fields().iter().map(convert).collect::<Vec<_>>()))
}

/// Columns of Arrow's extension types for UUIDs and JSON get Parquet's annotations.
fn create_writer(schema: &Schema) -> Result<Writer, ParquetError> {
    let schema = convert_schema(schema);
    let plain = ArrowSchemaConverter::new().convert(&schema)?;
    let annotate = |(column, field): (&TypePtr, &FieldRef)| {
        let (logical, length) = match (field.extension_type_name(), field.data_type()) {
            (Some(UUID_EXTENSION), DataType::FixedSizeBinary(16)) => (LogicalType::Uuid, 16),
            (Some("arrow.json"), ty) if ty.is_string() => (LogicalType::Json, -1),
            _ => return Ok(Arc::clone(column)),
        };
        let leaf = Type::primitive_type_builder(column.name(), column.get_physical_type()).with_length(length);
        leaf.with_repetition(column.get_basic_info().repetition())
            .with_logical_type(Some(logical))
            .build()
            .map(Arc::new)
    };
    let columns = plain.root_schema().get_fields().iter().zip(schema.fields()).map(annotate);
    let root = Type::group_type_builder(plain.name()).with_fields(columns.collect::<Result<_, _>>()?).build()?;
    let options = ArrowWriterOptions::new()
        .with_properties(WriterProperties::builder().set_dictionary_enabled(false).build())
        .with_parquet_schema(SchemaDescriptor::new(Arc::new(root)));
    Writer::try_new_with_options(Vec::new(), schema, options)
}
