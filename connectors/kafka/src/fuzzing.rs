//! Kafka's part of the fuzz target `connectors`. See `fuzz/README.md`.

use bytes::Bytes;
use kafka_protocol::messages::{
    ApiVersionsRequest, FetchRequest, FindCoordinatorRequest, ListOffsetsRequest, MetadataRequest, OffsetCommitRequest,
    SaslAuthenticateRequest, SaslHandshakeRequest,
};
use sightline_connectors::memory::{Memory, Reservation};
use sightline_types::error::{Error, Result, SqlState};

use crate::messages::{FetchedPartition, Request};
use crate::records::split_batches;
use crate::wire::Input;

struct SmallPool;

impl Memory for SmallPool {
    fn open_reservation(&self) -> Box<dyn Reservation> {
        Box::new(SmallPool)
    }
}

impl Reservation for SmallPool {
    fn resize(&mut self, bytes: usize) -> Result<()> {
        if bytes <= 1 << 20 { Ok(()) } else { Err(Error::new(SqlState::OUT_OF_MEMORY, "out of memory")) }
    }
}

/// Panics if the input shows a fault. It is a letter for the kind of request, a version, and the response.
pub fn check_response(input: &[u8]) {
    let [kind, version, body @ ..] = input else { return };
    let outcome = match kind {
        b'a' => parse::<SaslAuthenticateRequest>(*version, body).map(drop),
        b'b' => read_records(wrap_batch(body)),
        b'c' => parse::<FindCoordinatorRequest>(*version, body).map(drop),
        b'f' => parse::<FetchRequest>(*version, body).and_then(|all| all.into_iter().try_for_each(read_records)),
        b'h' => parse::<SaslHandshakeRequest>(*version, body),
        b'l' => parse::<ListOffsetsRequest>(*version, body).map(drop),
        b'm' => parse::<MetadataRequest>(*version, body).map(drop),
        b'o' => parse::<OffsetCommitRequest>(*version, body),
        _ => parse::<ApiVersionsRequest>(*version, body).map(drop),
    };
    assert_ne!(outcome.err().map(|error| error.code()), Some(SqlState::INTERNAL_ERROR));
}

fn parse<R: Request>(version: u8, body: &[u8]) -> Result<R::Response> {
    let version = i16::from(version).clamp(*R::VERSIONS.start(), *R::VERSIONS.end());
    R::parse_response(&mut Input::new(Bytes::copy_from_slice(body), R::header_version(version) >= 2), version)
}

/// Adds the header of a batch, with the checksum that a fuzzer cannot guess.
fn wrap_batch(checked: &[u8]) -> FetchedPartition {
    let batch = [&[0, 0, 0, 0, 2][..], &crc32c::crc32c(checked).to_be_bytes(), checked].concat();
    let records = [&[0; 8][..], &(batch.len() as u32).to_be_bytes(), &batch].concat().into();
    FetchedPartition { partition: 0, code: 0, stable_end: 0, aborted: Vec::new(), records }
}

fn read_records(fetched: FetchedPartition) -> Result<()> {
    for batch in split_batches(fetched)? {
        let (offsets, mut records) = (batch.base_offset..batch.next_offset, batch.open(&SmallPool)?);
        while let Some(record) = records.read_record()? {
            assert!(offsets.contains(&record.offset));
        }
    }
    Ok(())
}
