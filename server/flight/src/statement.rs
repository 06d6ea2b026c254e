//! Describes and runs a client's statements.
//!
//! A query runs when its ticket is redeemed. Anything else runs when the ticket is requested, and its rows are in the ticket:
//! clients need not redeem a ticket, and may redeem it twice.

use std::sync::Arc;

use arrow::array::RecordBatch;
use arrow::datatypes::{Field, Schema};
use arrow::ipc::reader::StreamReader;
use arrow_flight::sql::{ProstMessageExt, TicketStatementQuery};
use arrow_flight::{FlightEndpoint, FlightInfo, Ticket};
use prost::Message;
use sightline_server_http::encode::{Format, find_arrow_type};
use sightline_server_http::envelope::Failure;
use sightline_server_http::json::Json;
use sightline_server_http::params::{Argument, format_value};
use sightline_server_http::respond::Renderer;
use sightline_server_http::statements::parse_request;
use sightline_server_http::work::{Presentation, Step, Values, Work};
use sightline_sql::answer::Column;
use sightline_sql::parser::Body;
use sightline_sql::session::{Prepared, Session};
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::types::SqlType;

use crate::decode::{BatchReader, convert_rows};
use crate::parameter_types::{ParameterTypes, choose_types};
use crate::results::{DataStream, build_schema, stream_encoded, stream_query};
use crate::sealed::{Handle, Parameter};

/// The most bytes that a statement other than a query can return. Clients accept messages of 4 MiB.
const EMBEDDED_BYTES_MAX: usize = 2 << 20;
/// The most rows of parameters in one call.
const PARAMETER_ROWS_MAX: usize = 100_000;

/// The statements of a text.
pub(crate) struct Script(Vec<Step>);

impl Script {
    pub(crate) fn parse(session: &Session, handle: &Handle) -> Result<Script, Failure> {
        let body = Json::Object(vec![("sql".to_string(), Json::Text(handle.sql.clone()))]);
        let mut script = Script(parse_request(session, body)?);
        if !handle.parameters.is_empty() {
            script.bind(&handle.parameters)?;
        }
        Ok(script)
    }

    fn find_only_step(&mut self) -> Result<&mut Step> {
        match self.0.as_mut_slice() {
            [step] => Ok(step),
            _ => Err(Error::new(SqlState::SYNTAX_ERROR, "a text with parameters must be one statement")),
        }
    }

    fn bind(&mut self, parameters: &[Parameter]) -> Result<()> {
        let name = |(n, parameter): (usize, &Parameter)| {
            (format!("${}", n + 1), parameter.text.clone().map_or(Argument::Json(Json::Null), Argument::Text))
        };
        let declared = parameters
            .iter()
            .map(|parameter| Some(parameter.declared).filter(|oid| *oid != 0).and_then(SqlType::from_oid));
        self.find_only_step()?.values =
            Values::Typed(parameters.iter().enumerate().map(name).collect(), declared.collect());
        Ok(())
    }

    fn is_query(&self) -> bool {
        matches!(self.0.as_slice(), [step] if matches!(step.statement.body, Body::Query(_)))
    }

    /// None for several statements, since each may depend on those before it.
    async fn prepare(&self, session: &mut Session) -> Result<Option<Prepared>, Failure> {
        match self.0.as_slice() {
            [step] => step.prepare(session).await.map(Some),
            _ => Ok(None),
        }
    }

    /// The schemas of the result and of the parameters, as far as they are known before it runs.
    pub(crate) async fn describe(&self, session: &mut Session) -> Result<(Schema, Schema), Failure> {
        let prepared = match self.prepare(session).await {
            // The types of the parameters, which arrive later, may decide between several functions.
            Err(failure) if failure.error.code().as_str() == "42725" && self.0[0].statement.text.contains('$') => None,
            prepared => prepared?,
        };
        let Some(Prepared { columns, parameters, .. }) = prepared else {
            return Ok((Schema::empty(), Schema::empty()));
        };
        let build = |(n, ty): (usize, &SqlType)| {
            Ok(Field::new(format!("${}", n + 1), find_arrow_type(ty, session.settings())?, true))
        };
        let parameters = parameters.iter().enumerate().map(build).collect::<Result<Vec<_>>>()?;
        Ok((build_schema(session, &columns.unwrap_or_default())?, Schema::new(parameters)))
    }

    fn into_work(self) -> Work {
        Work { steps: self.0, presentation: Presentation { format: Format::Arrow, ..Presentation::default() } }
    }
}

/// Returns the ticket for a statement's rows, if it has any.
pub(crate) async fn issue_ticket(session: &mut Session, handle: Handle) -> Result<FlightInfo, Failure> {
    let script = Script::parse(session, &handle)?;
    if script.is_query() {
        let columns = script.prepare(session).await?.and_then(|prepared| prepared.columns).unwrap_or_default();
        let info = FlightInfo::new().with_endpoint(build_endpoint(handle.seal(session)?));
        // Only the values show how many dimensions an array has, and clients compare this schema with theirs.
        let has_array = columns.iter().any(|Column { ty, .. }| matches!(ty.base(), SqlType::Array(_)));
        return Ok(if has_array {
            info
        } else {
            info.try_with_schema(&build_schema(session, &columns)?).map_err(Error::from)?
        });
    }
    // The statement may change the session's role, and the ticket is for the one that has logged in.
    let seal = Handle::prepare_seal(session);
    let Some(result) = Box::pin(run_to_end(session, script.into_work())).await? else {
        return Ok(FlightInfo::new().try_with_schema(&Schema::empty()).map_err(Error::from)?);
    };
    let schema = StreamReader::try_new(result.as_slice(), None).map_err(Error::from)?.schema();
    let ticket = seal(&Handle { result: Some(result.into()), ..Handle::default() })?;
    Ok(FlightInfo::new().with_endpoint(build_endpoint(ticket)).try_with_schema(&schema).map_err(Error::from)?)
}

fn build_endpoint(statement_handle: bytes::Bytes) -> FlightEndpoint {
    FlightEndpoint::new().with_ticket(Ticket::new(TicketStatementQuery { statement_handle }.as_any().encode_to_vec()))
}

/// Runs statements as one transaction, and returns the encoded rows of the last.
async fn run_to_end(session: &mut Session, work: Work) -> Result<Option<Vec<u8>>, Failure> {
    work.defer_commit(session).await?;
    let output = work.run(session).await?;
    if output.columns.is_none() {
        output.drain(session).await?;
        session.end_implicit(false).await?;
        return Ok(None);
    }
    let mut renderer = Renderer::new(session, output, work.presentation)?;
    if !renderer.fill(session, EMBEDDED_BYTES_MAX).await? {
        let message = format!("only a query by itself can return more than {EMBEDDED_BYTES_MAX} bytes");
        let error = Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message);
        session.count_error(&error);
        return Err(error.into());
    }
    session.end_implicit(false).await?;
    Ok(Some(renderer.take_buffer()))
}

/// Returns the rows of a ticket.
pub(crate) async fn redeem_ticket(session: Session, sealed: &[u8]) -> Result<DataStream, Failure> {
    let handle = Handle::open(&session, sealed)?;
    if let Some(result) = handle.result {
        return Ok(stream_encoded(result));
    }
    let script = Script::parse(&session, &handle)?;
    // The handle of a prepared write is no ticket.
    if !script.is_query() {
        return Err(crate::status::refuse_message("ticket"));
    }
    Box::pin(stream_query(session, script.into_work())).await
}

/// Returns the handle with the one row of parameters that the client sends.
pub(crate) async fn bind_parameters(
    session: &mut Session,
    mut handle: Handle,
    reader: BatchReader,
) -> Result<Handle, Failure> {
    let mut script = Script::parse(session, &Handle::new(handle.sql.clone()))?;
    let mut rows = read_parameters(session, &mut script, reader).await?;
    if rows.len() > 1 {
        let error = Error::unsupported("a query takes one row of parameters");
        return Err(error.hint("Several rows can be bound to an update.").into());
    }
    handle.parameters = rows.pop().unwrap_or_default();
    Ok(handle)
}

/// Runs a text once for each row of parameters, all in one transaction. Returns the number of rows that were written.
pub(crate) async fn run_update(session: &mut Session, handle: Handle, reader: BatchReader) -> Result<i64, Failure> {
    let mut script = Script::parse(session, &handle)?;
    let memory = Arc::clone(&reader.memory);
    let rows = read_parameters(session, &mut script, reader).await?;
    if rows.len() > 1 || script.0.len() > 1 {
        session.begin_implicit(true);
    }
    let mut count = 0;
    for parameters in rows.iter().map(Some).chain(rows.is_empty().then_some(None)) {
        if let Some(parameters) = parameters {
            script.bind(parameters)?;
        }
        for step in &script.0 {
            count += step.run(session).await?.drain(session).await?;
        }
        tokio::task::consume_budget().await;
    }
    session.end_implicit(false).await?;
    drop(memory);
    Ok(count.cast_signed())
}

async fn read_parameters(
    session: &mut Session,
    script: &mut Script,
    mut reader: BatchReader,
) -> Result<Vec<Vec<Parameter>>, Failure> {
    let (mut rows, mut types) = (Vec::new(), None);
    while let Some(batch) = reader.read_batch().await? {
        if batch.num_columns() == 0 {
            continue;
        }
        if rows.len() + batch.num_rows() > PARAMETER_ROWS_MAX {
            let message = format!("a call can have at most {PARAMETER_ROWS_MAX} rows of parameters");
            let error = Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message);
            return Err(error.hint("Use bulk ingestion.").into());
        }
        reader.retain_batch()?;
        let types: &Arc<ParameterTypes> = match &mut types {
            Some(types) => types,
            none => none.insert(Arc::new(choose_types(session, script.find_only_step()?, batch.schema_ref()).await?)),
        };
        let types = Arc::clone(types);
        let converting = tokio::task::spawn_blocking(move || format_rows(&batch, &types));
        rows.extend(converting.await.map_err(|_| Error::internal("converting parameters ended early"))??);
    }
    Ok(rows)
}

fn format_rows(batch: &RecordBatch, types: &ParameterTypes) -> Result<Vec<Vec<Parameter>>> {
    let format = |(n, value): (usize, Json)| {
        let text = match value {
            // For a `json` parameter too, a string is the value's text.
            Json::Text(text) => Some(text),
            value => format_value(&value, types.resolved.get(n).unwrap_or(&SqlType::Text))?.map(String::from),
        };
        Ok(Parameter { text, declared: types.declared[n].as_ref().map_or(0, SqlType::oid) })
    };
    convert_rows(batch)?.into_iter().map(|row| row.into_iter().enumerate().map(format).collect()).collect()
}
