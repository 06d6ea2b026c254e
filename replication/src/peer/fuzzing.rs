//! The part of the fuzz target `peer` that reads greetings and calls.

use bytes::Bytes;
use prost::Message;
use sightline_storage::cluster::NodeId;
use sightline_storage::error::Error;

use super::Greeting;
use super::greeting::PROTOCOL;
use super::message::{Hello, Request, Response};

/// Reads the frame as each kind of message.
pub(crate) fn check_message(frame: &Bytes) {
    if let Ok(hello) = Hello::decode(frame.clone()) {
        let local = Greeting { cluster: "c".into(), node: NodeId(1), ..Greeting::default() };
        if let Ok(other) = local.check(&hello) {
            assert!(hello.protocol == PROTOCOL && (other.cluster == local.cluster || other.node == super::JOINING));
        }
        assert!(hello.refusal.is_none_or(|refusal| Error::from(refusal).code().as_str().len() == 5));
    }
    if let Ok(request) = Request::decode(frame.clone()) {
        assert!(request.body.len() < frame.len().max(1));
    }
    if let Ok(Err(error)) = Response::decode(frame.clone()).map(Response::into_result) {
        assert_eq!(error.code().as_str().len(), 5);
    }
}
