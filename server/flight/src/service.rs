//! The methods of Flight. Each decodes its Flight SQL command and hands it to the module that runs it.

use std::sync::Arc;

use arrow::datatypes::Schema;
use arrow::ipc::writer::IpcWriteOptions;
use arrow_flight::flight_service_server::FlightService;
use arrow_flight::sql::{
    ActionCreatePreparedStatementRequest, ActionCreatePreparedStatementResult, Any, Command,
    DoPutPreparedStatementResult, DoPutUpdateResult, ProstMessageExt,
};
use arrow_flight::{
    Action, ActionType, Criteria, Empty, FlightData, FlightDescriptor, FlightEndpoint, FlightInfo, HandshakeRequest,
    HandshakeResponse, IpcMessage, PollInfo, PutResult, SchemaAsIpc, SchemaResult, Ticket,
};
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{StreamExt, TryFutureExt};
use parking_lot::Mutex;
use prost::Message;
use sightline_server_http::caller::find_open;
use sightline_server_http::envelope::Failure;
use sightline_server_http::router::Shared;
use sightline_sql::meter::Size;
use sightline_sql::session::Session;
use sightline_storage::error::{Error, Result};
use tonic::{Request, Response, Status, Streaming};

use crate::decode::{BatchReader, receive_message};
use crate::results::{DataStream, stream_batch};
use crate::sealed::Handle;
use crate::statement::Script;
use crate::status::{build_status, refuse_message, refuse_transaction};
use crate::{catalog, ingest, statement};

const CREATE_PREPARED: &str = "CreatePreparedStatement";
const CLOSE_PREPARED: &str = "ClosePreparedStatement";

type Items<T> = BoxStream<'static, Result<T, Status>>;
type Reply<T> = Result<Response<T>, Status>;

/// One call of an admitted client.
pub(crate) struct Call {
    shared: Arc<Shared>,
    /// Until the method takes it.
    session: Mutex<Option<Session>>,
    /// What a handshake returns.
    token: Option<String>,
}

impl Call {
    pub(crate) fn new(shared: Arc<Shared>, session: Session, token: Option<String>) -> Call {
        Call { shared, session: Mutex::new(Some(session)), token }
    }

    /// The session, if its quota allows a request of this size.
    fn take_session(&self, bytes: usize) -> Result<Session, Failure> {
        let session = self.session.lock().take().ok_or_else(|| Error::internal("a call ran twice"))?;
        session.meter().check_size(Size::Request, &|| bytes as u64)?;
        Ok(session)
    }

    async fn plan_flight(&self, descriptor: FlightDescriptor) -> Result<FlightInfo, Failure> {
        let mut session = self.take_session(descriptor.cmd.len())?;
        let command = decode_command(&descriptor.cmd)?;
        let info = match find_handle(&session, &command)? {
            Some(handle) => Box::pin(statement::issue_ticket(&mut session, handle)).await?,
            None => {
                let endpoint = FlightEndpoint::new().with_ticket(Ticket::new(descriptor.cmd.clone()));
                let schema = catalog::describe_command(&command)?;
                FlightInfo::new().with_endpoint(endpoint).try_with_schema(&schema).map_err(Error::from)?
            }
        };
        Ok(info.with_descriptor(descriptor).with_ordered(true))
    }

    async fn describe_flight(&self, descriptor: FlightDescriptor) -> Result<SchemaResult, Failure> {
        let mut session = self.take_session(descriptor.cmd.len())?;
        let command = decode_command(&descriptor.cmd)?;
        let schema = match find_handle(&session, &command)? {
            Some(handle) => Arc::new(Script::parse(&session, &handle)?.describe(&mut session).await?.0),
            None => catalog::describe_command(&command)?,
        };
        Ok(SchemaResult { schema: encode_schema(&schema)? })
    }

    async fn read_flight(&self, ticket: Ticket) -> Result<DataStream, Failure> {
        let mut session = self.take_session(0)?;
        match decode_command(&ticket.ticket)? {
            Command::TicketStatementQuery(ticket) => statement::redeem_ticket(session, &ticket.statement_handle).await,
            command => Box::pin(catalog::run_command(&mut session, command)).await.map(stream_batch),
        }
    }

    /// Returns the metadata of the result.
    async fn write_flight(&self, mut messages: Streaming<FlightData>) -> Result<Vec<u8>, Failure> {
        let mut session = self.take_session(0)?;
        let end = session.end_token().clone();
        let empty = || {
            refuse_message("stream").with_hint("It is empty. For a table without rows, send one empty record batch.")
        };
        let first = receive_message(&mut messages, &end).await?.ok_or_else(empty)?;
        let descriptor = first.flight_descriptor.as_ref().ok_or_else(|| refuse_message("stream"))?;
        session.meter().check_size(Size::Request, &|| descriptor.cmd.len() as u64)?;
        let command = decode_command(&descriptor.cmd)?;
        let (handle, reader) = (find_handle(&session, &command)?, BatchReader::new(&session, first, messages));
        let record_count = match (command, handle) {
            (Command::CommandStatementIngest(command), _) => {
                let uploads = &find_open(&self.shared)?.1.uploads;
                Box::pin(ingest::ingest_batches(&mut session, uploads, command, reader)).await?
            }
            (Command::CommandPreparedStatementQuery(_), Some(handle)) => {
                let bound = Box::pin(statement::bind_parameters(&mut session, handle, reader)).await?;
                let prepared_statement_handle = Some(bound.seal(&session)?);
                return Ok(DoPutPreparedStatementResult { prepared_statement_handle }.encode_to_vec());
            }
            (Command::CommandStatementUpdate(_) | Command::CommandPreparedStatementUpdate(_), Some(handle)) => {
                Box::pin(statement::run_update(&mut session, handle, reader)).await?
            }
            (other, _) => return Err(catalog::refuse_command(&other).into()),
        };
        Ok(DoPutUpdateResult { record_count }.encode_to_vec())
    }

    async fn run_action(&self, action: Action) -> Result<Option<Bytes>, Failure> {
        let mut session = self.take_session(action.body.len())?;
        match action.r#type.as_str() {
            CREATE_PREPARED => {}
            CLOSE_PREPARED => return Ok(None),
            "BeginTransaction" | "EndTransaction" | "BeginSavepoint" | "EndSavepoint" => {
                return Err(refuse_transaction());
            }
            other => return Err(Error::unsupported(format!("the action \"{other}\" is not supported")).into()),
        }
        let request = Any::decode(action.body).ok().and_then(|any| any.unpack().ok()?);
        let request: ActionCreatePreparedStatementRequest = request.ok_or_else(|| refuse_message("action"))?;
        check_no_transaction(request.transaction_id.as_ref())?;
        let handle = Handle::new(request.query);
        let script = Script::parse(&session, &handle)?;
        let (columns, parameters) = script.describe(&mut session).await?;
        let result = ActionCreatePreparedStatementResult {
            prepared_statement_handle: handle.seal(&session)?,
            dataset_schema: encode_schema(&columns)?,
            parameter_schema: encode_schema(&parameters)?,
        };
        Ok(Some(result.as_any().encode_to_vec().into()))
    }
}

fn decode_command(bytes: &Bytes) -> Result<Command, Failure> {
    let command = Any::decode(bytes.clone()).ok().and_then(|any| Command::try_from(any).ok());
    command.ok_or_else(|| refuse_message("Flight SQL command"))
}

/// The statement of a command that has one.
fn find_handle(session: &Session, command: &Command) -> Result<Option<Handle>, Failure> {
    let (sql, transaction) = match command {
        Command::CommandStatementQuery(c) => (&c.query, &c.transaction_id),
        Command::CommandStatementUpdate(c) => (&c.query, &c.transaction_id),
        Command::CommandPreparedStatementQuery(c) => {
            return Ok(Some(Handle::open(session, &c.prepared_statement_handle)?));
        }
        Command::CommandPreparedStatementUpdate(c) => {
            return Ok(Some(Handle::open(session, &c.prepared_statement_handle)?));
        }
        _ => return Ok(None),
    };
    check_no_transaction(transaction.as_ref()).map(|()| Some(Handle::new(sql.clone())))
}

fn check_no_transaction(id: Option<&Bytes>) -> Result<(), Failure> {
    if id.is_some_and(|id| !id.is_empty()) { Err(refuse_transaction()) } else { Ok(()) }
}

fn encode_schema(schema: &Schema) -> Result<Bytes> {
    Ok(IpcMessage::try_from(SchemaAsIpc::new(schema, &IpcWriteOptions::default()))?.0)
}

fn list_items<T: Send + 'static>(items: impl IntoIterator<Item = T>) -> Response<Items<T>> {
    Response::new(futures::stream::iter(items.into_iter().map(Ok).collect::<Vec<_>>()).boxed())
}

fn refuse_method<T>() -> Result<T, Failure> {
    Err(Error::unsupported("this method of Flight is not supported").into())
}

/// Expands to the signatures that `#[async_trait]` declares, with each body in an inner function. Under the lifetime bounds of
/// those signatures rustc does not cache its proof that a session is `Send`, and repeating it takes minutes.
macro_rules! methods {
    ($(async fn $name:ident($call:ident, $request:ident: $input:ty) -> $output:ty $body:block)*) => {$(
        fn $name<'call, 'future>(&'call self, request: Request<$input>) -> BoxFuture<'future, Reply<$output>>
        where
            'call: 'future,
            Self: 'future,
        {
            fn start($call: &Call, $request: $input) -> BoxFuture<'_, Reply<$output>> {
                Box::pin(async move { $body }.map_err(build_status))
            }
            start(self, request.into_inner())
        }
    )*};
}

impl FlightService for Call {
    type HandshakeStream = Items<HandshakeResponse>;
    type ListFlightsStream = Items<FlightInfo>;
    type DoGetStream = DataStream;
    type DoPutStream = Items<PutResult>;
    type DoExchangeStream = DataStream;
    type DoActionStream = Items<arrow_flight::Result>;
    type ListActionsStream = Items<ActionType>;

    methods! {
        async fn handshake(call, _messages: Streaming<HandshakeRequest>) -> Items<HandshakeResponse> {
            let mut response = list_items([HandshakeResponse::default()]);
            if let Some(token) = call.token.as_ref().and_then(|token| token.parse().ok()) {
                response.metadata_mut().insert("authorization", token);
            }
            Ok(response)
        }

        async fn get_flight_info(call, descriptor: FlightDescriptor) -> FlightInfo {
            Ok(Response::new(Box::pin(call.plan_flight(descriptor)).await?))
        }

        async fn get_schema(call, descriptor: FlightDescriptor) -> SchemaResult {
            Ok(Response::new(Box::pin(call.describe_flight(descriptor)).await?))
        }

        async fn do_get(call, ticket: Ticket) -> DataStream {
            Ok(Response::new(Box::pin(call.read_flight(ticket)).await?))
        }

        async fn do_put(call, messages: Streaming<FlightData>) -> Items<PutResult> {
            let app_metadata = Box::pin(call.write_flight(messages)).await?.into();
            Ok(list_items([PutResult { app_metadata }]))
        }

        async fn do_action(call, action: Action) -> Items<arrow_flight::Result> {
            Ok(list_items(Box::pin(call.run_action(action)).await?.map(arrow_flight::Result::new)))
        }

        async fn list_actions(_call, _empty: Empty) -> Items<ActionType> {
            let actions =
                [(CREATE_PREPARED, "Prepares a statement."), (CLOSE_PREPARED, "Does nothing: no handle is stored.")];
            Ok(list_items(actions.map(|(name, text)| ActionType { r#type: name.into(), description: text.into() })))
        }

        async fn list_flights(_call, _criteria: Criteria) -> Items<FlightInfo> {
            refuse_method()
        }

        async fn poll_flight_info(_call, _descriptor: FlightDescriptor) -> PollInfo {
            refuse_method()
        }

        async fn do_exchange(_call, _messages: Streaming<FlightData>) -> DataStream {
            refuse_method()
        }
    }
}
