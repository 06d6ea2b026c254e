//! The messages of OTLP that carry spans (<https://opentelemetry.io/docs/specs/otlp/>), with the fields that we use.

use prost::Message;
use sightline_sql::trace::{Attribute, SpanRecord};

const KIND_INTERNAL: i32 = 1;
const KIND_SERVER: i32 = 2;
const STATUS_ERROR: i32 = 2;

#[derive(Message)]
struct ExportRequest {
    #[prost(message, repeated, tag = "1")]
    resource_spans: Vec<ResourceSpans>,
}

#[derive(Message)]
struct ResourceSpans {
    #[prost(message, optional, tag = "1")]
    resource: Option<Resource>,
    #[prost(message, repeated, tag = "2")]
    scope_spans: Vec<ScopeSpans>,
}

#[derive(Message)]
struct Resource {
    #[prost(message, repeated, tag = "1")]
    attributes: Vec<KeyValue>,
}

#[derive(Message)]
struct ScopeSpans {
    #[prost(message, optional, tag = "1")]
    scope: Option<Scope>,
    #[prost(message, repeated, tag = "2")]
    spans: Vec<Span>,
}

#[derive(Message)]
struct Scope {
    #[prost(string, tag = "1")]
    name: String,
}

#[derive(Message)]
struct Span {
    #[prost(bytes = "vec", tag = "1")]
    trace_id: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    span_id: Vec<u8>,
    #[prost(bytes = "vec", tag = "4")]
    parent_span_id: Vec<u8>,
    #[prost(string, tag = "5")]
    name: String,
    #[prost(int32, tag = "6")]
    kind: i32,
    #[prost(fixed64, tag = "7")]
    start_time_unix_nano: u64,
    #[prost(fixed64, tag = "8")]
    end_time_unix_nano: u64,
    #[prost(message, repeated, tag = "9")]
    attributes: Vec<KeyValue>,
    #[prost(message, optional, tag = "15")]
    status: Option<Status>,
}

#[derive(Message)]
struct Status {
    #[prost(int32, tag = "3")]
    code: i32,
}

#[derive(Message)]
struct KeyValue {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(message, optional, tag = "2")]
    value: Option<AnyValue>,
}

/// A `oneof` in the protocol: exactly one field is set.
#[derive(Message)]
struct AnyValue {
    #[prost(string, optional, tag = "1")]
    text: Option<String>,
    #[prost(int64, optional, tag = "3")]
    integer: Option<i64>,
}

#[derive(Message)]
struct ExportResponse {
    #[prost(message, optional, tag = "1")]
    partial_success: Option<PartialSuccess>,
}

#[derive(Message)]
struct PartialSuccess {
    #[prost(int64, tag = "1")]
    rejected_spans: i64,
}

/// The body of a request. `resource` describes the node.
pub(super) fn encode_request(resource: &[(&'static str, Attribute)], spans: Vec<SpanRecord>) -> Vec<u8> {
    let resource = Some(Resource { attributes: resource.iter().cloned().map(convert_attribute).collect() });
    let scope = Some(Scope { name: "sightline".to_owned() });
    let scope_spans = vec![ScopeSpans { scope, spans: spans.into_iter().map(convert_span).collect() }];
    ExportRequest { resource_spans: vec![ResourceSpans { resource, scope_spans }] }.encode_to_vec()
}

/// How many spans a successful response reports as rejected.
pub(super) fn count_rejected(response: &[u8]) -> u64 {
    let partial = ExportResponse::decode(response).ok().and_then(|response| response.partial_success);
    partial.and_then(|partial| u64::try_from(partial.rejected_spans).ok()).unwrap_or_default()
}

fn convert_span(record: SpanRecord) -> Span {
    let to_nanoseconds = |us: i64| u64::try_from(us).unwrap_or_default().saturating_mul(1000);
    Span {
        trace_id: record.context.trace_id.0.to_vec(),
        span_id: record.context.span_id.to_be_bytes().to_vec(),
        parent_span_id: record.parent_id.map(|id| id.to_be_bytes().to_vec()).unwrap_or_default(),
        name: record.name.to_owned(),
        kind: if record.name == "request" { KIND_SERVER } else { KIND_INTERNAL },
        start_time_unix_nano: to_nanoseconds(record.started_us),
        end_time_unix_nano: to_nanoseconds(record.ended_us),
        attributes: record.attributes.into_iter().map(convert_attribute).collect(),
        status: record.has_failed.then_some(Status { code: STATUS_ERROR }),
    }
}

fn convert_attribute((key, value): (&'static str, Attribute)) -> KeyValue {
    let value = match value {
        Attribute::Text(text) => AnyValue { text: Some(text), integer: None },
        Attribute::Integer(integer) => AnyValue { text: None, integer: Some(integer) },
    };
    KeyValue { key: key.to_owned(), value: Some(value) }
}
