//! The requests that the connector sends, their versions, and the parsers of their responses.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use bytes::Bytes;
use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use kafka_protocol::messages::{
    ApiKey, ApiVersionsRequest, BrokerId, FetchRequest, FindCoordinatorRequest, GroupId, ListOffsetsRequest,
    MetadataRequest, OffsetCommitRequest, SaslAuthenticateRequest, SaslHandshakeRequest, TopicName,
};
use kafka_protocol::protocol::{Encodable, HeaderVersion, StrBytes};
use sightline_connectors::failure::{REMOTE_ERROR, report_bad_response};
use sightline_types::error::{Error, Result, SqlState};

use crate::position::Offsets;
use crate::settings::Address;
use crate::wire::Input;

/// The times by which ListOffsets names the ends of a partition.
pub(crate) const EARLIEST: i64 = -2;
pub(crate) const LATEST: i64 = -1;
/// The SQLSTATE of errors that end by themselves, such as those of an election.
pub(crate) const TRANSIENT: SqlState = SqlState::CANNOT_CONNECT_NOW;

const READ_COMMITTED: i8 = 1;
const CONSUMER: BrokerId = BrokerId(-1);
/// How long a broker holds a fetch that finds nothing. It responds at once when messages arrive.
const FETCH_WAIT_MS: i32 = 250;
/// The default of Kafka's consumer. A broker exceeds it for a larger batch.
const PARTITION_FETCH_BYTES: i32 = 1 << 20;

pub(crate) trait Request: Encodable + HeaderVersion + Send + Sync {
    const KEY: ApiKey;
    /// The versions that `parse_response` understands. Every Kafka since 1.0 has one of them.
    const VERSIONS: RangeInclusive<i16>;
    type Response: Send;

    fn parse_response(input: &mut Input, version: i16) -> Result<Self::Response>;
}

/// Converts an error code of the broker. `subject` is what the request was about.
pub(crate) fn check_code(code: i16, subject: &str) -> Result<()> {
    let Some(error) = ResponseError::try_from_code(code) else { return Ok(()) };
    let state = match error {
        ResponseError::TopicAuthorizationFailed
        | ResponseError::GroupAuthorizationFailed
        | ResponseError::ClusterAuthorizationFailed => SqlState::INSUFFICIENT_PRIVILEGE,
        ResponseError::UnsupportedVersion | ResponseError::UnsupportedCompressionType => {
            SqlState::FEATURE_NOT_SUPPORTED
        }
        ResponseError::InvalidTopicException => SqlState::INVALID_PARAMETER_VALUE,
        _ if error.is_retriable() => TRANSIENT,
        _ => REMOTE_ERROR,
    };
    Err(Error::new(state, format!("the broker reported {error} for {subject}")))
}

pub(crate) fn copy_text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_string())
}

fn read_address(input: &mut Input) -> Result<Address> {
    let host = input.read_string()?;
    let port = u16::try_from(input.read_i32()?).map_err(|_| report_bad_response("a broker has an invalid port"))?;
    if host.len() > 255 {
        return Err(report_bad_response("a broker has an invalid host name"));
    }
    Ok(Address { host, port })
}

/// Reads the partitions of the only topic of a response.
pub(crate) fn read_partitions<T>(input: &mut Input, read: impl FnMut(&mut Input) -> Result<T>) -> Result<Vec<T>> {
    input.enter_only_element()?;
    input.read_string()?;
    input.read_array(read)
}

impl Request for ApiVersionsRequest {
    const KEY: ApiKey = ApiKey::ApiVersions;
    const VERSIONS: RangeInclusive<i16> = 0..=0;
    type Response = BTreeMap<i16, RangeInclusive<i16>>;

    fn parse_response(input: &mut Input, _version: i16) -> Result<Self::Response> {
        check_code(input.read_i16()?, "the list of versions")?;
        let versions = input.read_array(|input| Ok((input.read_i16()?, input.read_i16()?..=input.read_i16()?)))?;
        Ok(versions.into_iter().collect())
    }
}

impl Request for SaslHandshakeRequest {
    const KEY: ApiKey = ApiKey::SaslHandshake;
    const VERSIONS: RangeInclusive<i16> = 1..=1;
    type Response = ();

    fn parse_response(input: &mut Input, _version: i16) -> Result<()> {
        if input.read_i16()? == 0 {
            return Ok(());
        }
        let offered = input.read_array(Input::read_string)?.join(", ");
        Err(Error::new(SqlState::INVALID_AUTHORIZATION, "the broker does not accept this SASL mechanism")
            .detail(format!("It offers: {offered:.200}.")))
    }
}

impl Request for SaslAuthenticateRequest {
    const KEY: ApiKey = ApiKey::SaslAuthenticate;
    const VERSIONS: RangeInclusive<i16> = 0..=1;
    type Response = Bytes;

    fn parse_response(input: &mut Input, _version: i16) -> Result<Bytes> {
        let code = input.read_i16()?;
        if code == ResponseError::SaslAuthenticationFailed.code() {
            // The broker's message is left out, since it may repeat the password.
            return Err(Error::new(SqlState::INVALID_PASSWORD, "the broker refused the user name or password"));
        }
        check_code(code, "the login")?;
        input.read_string()?;
        input.read_bytes()
    }
}

pub(crate) struct Metadata {
    pub(crate) brokers: BTreeMap<i32, Address>,
    pub(crate) code: i16,
    /// Changes when a topic is created again. Kafka has it since 2.8.
    pub(crate) topic_id: Option<String>,
    /// The id of each partition's leader; -1 during an election.
    pub(crate) leaders: BTreeMap<i32, i32>,
}

impl Metadata {
    pub(crate) fn find_leader(&self, partition: i32) -> Result<&Address> {
        let leader = self.leaders.get(&partition).and_then(|leader| self.brokers.get(leader));
        leader.ok_or_else(|| Error::new(TRANSIENT, format!("partition {partition} has no leader")))
    }
}

pub(crate) fn build_metadata_request(topic: &str, may_create: bool) -> MetadataRequest {
    let topic = MetadataRequestTopic::default().with_name(Some(TopicName(copy_text(topic))));
    MetadataRequest::default().with_topics(Some(vec![topic])).with_allow_auto_topic_creation(may_create)
}

impl Request for MetadataRequest {
    const KEY: ApiKey = ApiKey::Metadata;
    const VERSIONS: RangeInclusive<i16> = 4..=10;
    type Response = Metadata;

    fn parse_response(input: &mut Input, version: i16) -> Result<Metadata> {
        let _throttle_ms = input.read_i32()?;
        let brokers = input.read_array(|input| {
            let broker = (input.read_i32()?, read_address(input)?);
            let _rack = input.read_string()?;
            input.skip_tagged_fields()?;
            Ok(broker)
        })?;
        let (_cluster, _controller) = (input.read_string()?, input.read_i32()?);
        input.enter_only_element()?;
        let (code, _name) = (input.read_i16()?, input.read_string()?);
        let topic_id = if version >= 10 { u128::from_be_bytes(input.read_fixed()?) } else { 0 };
        let [_is_internal] = input.read_fixed()?;
        let leaders = input.read_array(|input| {
            let (_code, partition, leader) = (input.read_i16()?, input.read_i32()?, input.read_i32()?);
            if version >= 7 {
                let _leader_epoch = input.read_i32()?;
            }
            // All replicas, those in sync, and those offline.
            for _ in 0..if version >= 5 { 3 } else { 2 } {
                input.read_array(|input| input.skip(size_of::<i32>()))?;
            }
            input.skip_tagged_fields()?;
            Ok((partition, leader))
        })?;
        Ok(Metadata {
            brokers: brokers.into_iter().collect(),
            code,
            topic_id: (topic_id != 0).then(|| format!("{topic_id:032x}")),
            leaders: leaders.into_iter().collect(),
        })
    }
}

/// Asks for the first offset at or after `time_ms`. The response has -1 if there is none.
pub(crate) fn build_offsets_request(topic: &str, partitions: &[i32], time_ms: i64) -> ListOffsetsRequest {
    let build =
        |partition: &i32| ListOffsetsPartition::default().with_partition_index(*partition).with_timestamp(time_ms);
    let topic = ListOffsetsTopic::default()
        .with_name(TopicName(copy_text(topic)))
        .with_partitions(partitions.iter().map(build).collect());
    ListOffsetsRequest::default()
        .with_replica_id(CONSUMER)
        .with_isolation_level(READ_COMMITTED)
        .with_topics(vec![topic])
}

impl Request for ListOffsetsRequest {
    const KEY: ApiKey = ApiKey::ListOffsets;
    const VERSIONS: RangeInclusive<i16> = 2..=3;
    type Response = BTreeMap<i32, Result<i64>>;

    fn parse_response(input: &mut Input, _version: i16) -> Result<Self::Response> {
        let _throttle_ms = input.read_i32()?;
        let offsets = read_partitions(input, |input| {
            let (partition, code) = (input.read_i32()?, input.read_i16()?);
            let (_time_ms, offset) = (input.read_i64()?, input.read_i64()?);
            Ok((partition, check_code(code, &format!("partition {partition}")).map(|()| offset)))
        })?;
        Ok(offsets.into_iter().collect())
    }
}

pub(crate) struct FetchedPartition {
    pub(crate) partition: i32,
    pub(crate) code: i16,
    /// The offset before which all transactions have ended.
    pub(crate) stable_end: i64,
    pub(crate) aborted: Vec<AbortedTransaction>,
    pub(crate) records: Bytes,
}

pub(crate) struct AbortedTransaction {
    pub(crate) producer: i64,
    pub(crate) first_offset: i64,
}

pub(crate) fn build_fetch_request(topic: &str, offsets: &[(i32, i64)], bytes_max: i32) -> FetchRequest {
    let build = |&(partition, offset): &(i32, i64)| {
        FetchPartition::default()
            .with_partition(partition)
            .with_fetch_offset(offset)
            .with_partition_max_bytes(PARTITION_FETCH_BYTES)
    };
    let topic = FetchTopic::default()
        .with_topic(TopicName(copy_text(topic)))
        .with_partitions(offsets.iter().map(build).collect());
    FetchRequest::default()
        .with_max_wait_ms(FETCH_WAIT_MS)
        .with_min_bytes(1)
        .with_max_bytes(bytes_max)
        .with_isolation_level(READ_COMMITTED)
        .with_topics(vec![topic])
}

impl Request for FetchRequest {
    const KEY: ApiKey = ApiKey::Fetch;
    const VERSIONS: RangeInclusive<i16> = 4..=10;
    type Response = Vec<FetchedPartition>;

    fn parse_response(input: &mut Input, version: i16) -> Result<Self::Response> {
        let _throttle_ms = input.read_i32()?;
        if version >= 7 {
            check_code(input.read_i16()?, "a fetch")?;
            let _session = input.read_i32()?;
        }
        // A broker that throttles the client responds without topics.
        if input.clone().read_i32()? == 0 {
            return Ok(Vec::new());
        }
        read_partitions(input, |input| {
            let (partition, code) = (input.read_i32()?, input.read_i16()?);
            let (high_watermark, stable_end) = (input.read_i64()?, input.read_i64()?);
            if version >= 5 {
                let _log_start = input.read_i64()?;
            }
            let aborted = input.read_array(|input| {
                Ok(AbortedTransaction { producer: input.read_i64()?, first_offset: input.read_i64()? })
            })?;
            let stable_end = if stable_end < 0 { high_watermark } else { stable_end };
            Ok(FetchedPartition { partition, code, stable_end, aborted, records: input.read_bytes()? })
        })
    }
}

pub(crate) fn build_coordinator_request(group: &str) -> FindCoordinatorRequest {
    FindCoordinatorRequest::default().with_key(copy_text(group))
}

impl Request for FindCoordinatorRequest {
    const KEY: ApiKey = ApiKey::FindCoordinator;
    const VERSIONS: RangeInclusive<i16> = 1..=2;
    type Response = Address;

    fn parse_response(input: &mut Input, _version: i16) -> Result<Address> {
        let _throttle_ms = input.read_i32()?;
        check_code(input.read_i16()?, "the consumer group")?;
        let (_message, _broker) = (input.read_string()?, input.read_i32()?);
        read_address(input)
    }
}

/// Commits as a client that is not a member, which a broker accepts while the group has none.
pub(crate) fn build_commit_request(group: &str, topic: &str, offsets: &Offsets) -> OffsetCommitRequest {
    let build = |(partition, offset): (&i32, &i64)| {
        OffsetCommitRequestPartition::default().with_partition_index(*partition).with_committed_offset(*offset)
    };
    let topic = OffsetCommitRequestTopic::default()
        .with_name(TopicName(copy_text(topic)))
        .with_partitions(offsets.iter().map(build).collect());
    OffsetCommitRequest::default().with_group_id(GroupId(copy_text(group))).with_topics(vec![topic])
}

impl Request for OffsetCommitRequest {
    const KEY: ApiKey = ApiKey::OffsetCommit;
    const VERSIONS: RangeInclusive<i16> = 3..=7;
    type Response = ();

    fn parse_response(input: &mut Input, _version: i16) -> Result<()> {
        let _throttle_ms = input.read_i32()?;
        let check = |input: &mut Input| {
            let _partition = input.read_i32()?;
            check_code(input.read_i16()?, "the consumer group")
        };
        read_partitions(input, check).map(drop)
    }
}
