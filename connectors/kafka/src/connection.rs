//! One connection to a broker: TLS, version negotiation and framing, with one request at a time.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use kafka_protocol::messages::{ApiKey, ApiVersionsRequest, RequestHeader};
use kafka_protocol::protocol::{Encodable, StrBytes};
use sightline_connectors::Context;
use sightline_connectors::failure::{report_bad_response, report_lost_connection};
use sightline_connectors::memory::{MESSAGE_BYTES_MAX, Memory};
use sightline_connectors::network::tls::TlsMode;
use sightline_connectors::network::{Socket, connect};
use sightline_types::error::{Error, Result, SqlState};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::messages::Request;
use crate::sasl;
use crate::settings::{Address, Settings};
use crate::wire::{Input, attach_reservation};

/// The default of Kafka's own clients.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const CLIENT_ID: &str = "sightline";

pub(crate) struct Connection {
    socket: Box<dyn Socket>,
    memory: Arc<dyn Memory>,
    /// What the broker supports, by API key.
    versions: BTreeMap<i16, RangeInclusive<i16>>,
    correlation_id: i32,
}

impl Connection {
    pub(crate) async fn open(context: &Context, settings: &Settings, address: &Address) -> Result<Connection> {
        let plain = connect(context.network.as_ref(), &address.host, address.port).await?;
        let socket: Box<dyn Socket> = if settings.tls.mode == TlsMode::Disable {
            Box::new(plain)
        } else {
            Box::new(settings.tls.encrypt(plain, &address.host).await?)
        };
        let versions = BTreeMap::from([(ApiKey::ApiVersions as i16, 0..=0)]);
        let mut connection = Connection { socket, memory: context.memory.clone(), versions, correlation_id: 0 };
        let versions = connection.send(&ApiVersionsRequest::default()).await;
        connection.versions =
            versions.map_err(|error| error.hint("Check that this is a Kafka broker, and whether it expects TLS."))?;
        if let Some(login) = &settings.login {
            sasl::authenticate(&mut connection, login).await?;
        }
        Ok(connection)
    }

    /// After an error the connection must be dropped.
    pub(crate) async fn send<R: Request>(&mut self, request: &R) -> Result<R::Response> {
        let version = self.choose_version::<R>()?;
        self.correlation_id = self.correlation_id.wrapping_add(1);
        let frame = encode_frame(request, version, self.correlation_id)?;
        let response = tokio::time::timeout(REQUEST_TIMEOUT, self.exchange(&frame)).await;
        let response = response.map_err(|_| report_lost_connection("the broker did not respond in time"))??;
        let is_flexible = R::header_version(version) >= 2;
        let mut input = Input::new(response, is_flexible);
        if input.read_i32()? != self.correlation_id {
            return Err(report_bad_response("it belongs to another request"));
        }
        input.skip_tagged_fields()?;
        R::parse_response(&mut input, version)
    }

    fn choose_version<R: Request>(&self) -> Result<i16> {
        let offered = self.versions.get(&(R::KEY as i16));
        let common = offered.and_then(|offered| R::VERSIONS.rev().find(|version| offered.contains(version)));
        common.ok_or_else(|| {
            Error::unsupported(format!("the broker has no supported version of the {:?} request", R::KEY))
                .hint("Kafka 1.0 or newer is required.")
        })
    }

    async fn exchange(&mut self, frame: &[u8]) -> Result<Bytes> {
        self.socket.write_all(frame).await.map_err(report_lost_connection)?;
        self.socket.flush().await.map_err(report_lost_connection)?;
        let length = self.socket.read_u32().await.map_err(report_lost_connection)? as usize;
        if length > MESSAGE_BYTES_MAX {
            let message = format!("a response of {length} bytes exceeds the limit of {MESSAGE_BYTES_MAX}");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        let mut reservation = self.memory.open_reservation();
        reservation.resize(length)?;
        let mut buffer = vec![0; length];
        self.socket.read_exact(&mut buffer).await.map_err(report_lost_connection)?;
        Ok(attach_reservation(buffer, reservation))
    }
}

fn encode_frame<R: Request>(request: &R, version: i16, correlation_id: i32) -> Result<Vec<u8>> {
    let header = RequestHeader::default()
        .with_request_api_key(R::KEY as i16)
        .with_request_api_version(version)
        .with_correlation_id(correlation_id)
        .with_client_id(Some(StrBytes::from_static_str(CLIENT_ID)));
    let mut frame = vec![0_u8; 4];
    let encoded =
        header.encode(&mut frame, R::header_version(version)).and_then(|()| request.encode(&mut frame, version));
    encoded.map_err(|cause| Error::internal(format!("could not encode a Kafka request: {cause}")))?;
    let length = (frame.len() - 4) as u32;
    frame[..4].copy_from_slice(&length.to_be_bytes());
    Ok(frame)
}
