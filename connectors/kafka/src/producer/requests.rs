//! The requests of a producer, and the parsers of their responses.

use std::ops::RangeInclusive;

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{ApiKey, InitProducerIdRequest, ProduceRequest, TopicName};
use sightline_types::error::{Error, Result, SqlState};

use crate::messages::{Request, check_code, copy_text, read_partitions};
use crate::wire::Input;

const ALL_REPLICAS: i16 = -1;
/// How long a leader waits for its replicas. It is below the connection's timeout, so that the leader tells why it failed.
const REPLICATION_TIMEOUT_MS: i32 = 25_000;

#[derive(Clone, Copy)]
pub(crate) struct ProducerId {
    pub(super) id: i64,
    pub(super) epoch: i16,
}

pub(super) fn build_id_request() -> InitProducerIdRequest {
    InitProducerIdRequest::default().with_transactional_id(None).with_transaction_timeout_ms(i32::MAX)
}

impl Request for InitProducerIdRequest {
    const KEY: ApiKey = ApiKey::InitProducerId;
    const VERSIONS: RangeInclusive<i16> = 0..=1;
    type Response = Option<ProducerId>;

    fn parse_response(input: &mut Input, _version: i16) -> Result<Option<ProducerId>> {
        let (_throttle_ms, code) = (input.read_i32()?, input.read_i16()?);
        // Before Kafka 2.8, an id takes a privilege on the whole cluster.
        if code == ResponseError::ClusterAuthorizationFailed.code() {
            return Ok(None);
        }
        check_code(code, "a producer id")?;
        Ok(Some(ProducerId { id: input.read_i64()?, epoch: input.read_i16()? }))
    }
}

pub(super) fn build_produce_request(topic: &str, batches: Vec<(i32, Bytes)>) -> ProduceRequest {
    let build = |(partition, batch)| PartitionProduceData::default().with_index(partition).with_records(Some(batch));
    let topic = TopicProduceData::default()
        .with_name(TopicName(copy_text(topic)))
        .with_partition_data(batches.into_iter().map(build).collect());
    ProduceRequest::default()
        .with_transactional_id(None)
        .with_acks(ALL_REPLICAS)
        .with_timeout_ms(REPLICATION_TIMEOUT_MS)
        .with_topic_data(vec![topic])
}

impl Request for ProduceRequest {
    const KEY: ApiKey = ApiKey::Produce;
    const VERSIONS: RangeInclusive<i16> = 3..=7;
    type Response = Vec<(i32, Result<()>)>;

    fn parse_response(input: &mut Input, version: i16) -> Result<Self::Response> {
        read_partitions(input, |input| {
            let (partition, code) = (input.read_i32()?, input.read_i16()?);
            let (_base_offset, _append_time_ms) = (input.read_i64()?, input.read_i64()?);
            if version >= 5 {
                let _log_start = input.read_i64()?;
            }
            Ok((partition, check_outcome(code, partition)))
        })
    }
}

fn check_outcome(code: i16, partition: i32) -> Result<()> {
    let subject = format!("partition {partition}");
    let refuse = |state: SqlState, error: ResponseError, hint: &str| -> Result<()> {
        Err(Error::new(state, format!("the broker reported {error} for {subject}")).hint(hint))
    };
    match ResponseError::try_from_code(code) {
        // An earlier attempt has stored the batch.
        Some(ResponseError::DuplicateSequenceNumber) => Ok(()),
        Some(error @ (ResponseError::MessageTooLarge | ResponseError::RecordListTooLarge)) => {
            let hint = "The option max_message_bytes must not exceed the topic's max.message.bytes.";
            refuse(SqlState::PROGRAM_LIMIT_EXCEEDED, error, hint)
        }
        Some(error @ ResponseError::TopicAuthorizationFailed) => {
            refuse(SqlState::INSUFFICIENT_PRIVILEGE, error, "Allow the user to write to the topic.")
        }
        Some(error @ (ResponseError::InvalidRecord | ResponseError::PolicyViolation)) => {
            let hint = "The topic must accept JSON without a schema. The broker's log has the cause.";
            refuse(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, error, hint)
        }
        _ => check_code(code, &subject),
    }
}
