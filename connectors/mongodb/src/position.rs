//! The position that a subscription stores for a change stream. It is durable, so fields may only be added, as optional ones.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bson::spec::BinarySubtype;
use bson::{Binary, Document, RawDocument, Timestamp, doc};
use serde::{Deserialize, Serialize};
use sightline_connectors::failure::{POSITION_LOST, report_bad_response};
use sightline_types::error::{Error, Result};

use crate::connection::report_bad_bson;

/// A token is hexadecimal, and begins with this type and the 64 bits of its cluster time.
const TOKEN_PREFIX: &str = "82";

#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Position {
    /// After all changes of a cluster time, such as that of the copy.
    Snapshot { time: u32, increment: u32 },
    /// The fields of a resume token; the second is in Base64.
    ResumeToken {
        data: String,
        type_bits: Option<String>,
        /// A digest of the collections that the stream watched.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        scope: Option<String>,
    },
}

impl Position {
    pub(crate) fn after(at: Timestamp) -> Position {
        Position::Snapshot { time: at.time, increment: at.increment }
    }

    pub(crate) fn parse(text: &str) -> Result<Position> {
        serde_json::from_str(text).map_err(|_| Error::new(POSITION_LOST, "the stored position is invalid"))
    }

    pub(crate) fn parse_token(token: &RawDocument, scope: &str) -> Result<Position> {
        let type_bits = token.get_binary("_typeBits").ok().map(|bits| STANDARD.encode(bits.bytes));
        let data = token.get_str("_data").map_err(report_bad_bson)?.to_string();
        Ok(Position::ResumeToken { data, type_bits, scope: Some(scope.to_string()) })
    }

    pub(crate) fn format(&self) -> String {
        serde_json::to_string(self).expect("strings and numbers are valid JSON")
    }

    pub(crate) fn read_time(&self) -> Result<Timestamp> {
        match self {
            Position::Snapshot { time, increment } => Ok(Timestamp { time: *time, increment: *increment }),
            Position::ResumeToken { data, .. } => {
                let digits = data.strip_prefix(TOKEN_PREFIX).and_then(|rest| rest.get(..16));
                let bits = digits.and_then(|digits| u64::from_str_radix(digits, 16).ok());
                let bits = bits.ok_or_else(|| report_bad_response("a resume token has no time"))?;
                Ok(Timestamp { time: (bits >> 32) as u32, increment: bits as u32 })
            }
        }
    }

    /// The options of a change stream that starts after the position, or at most repeats the changes that it [`covers`](Self::covers).
    pub(crate) fn build_start(&self, scope: &str) -> Result<Document> {
        match self {
            Position::Snapshot { time, increment } => {
                Ok(doc! { "startAtOperationTime": Timestamp { time: *time, increment: increment.saturating_add(1) } })
            }
            Position::ResumeToken { .. } if self.has_other_scope(scope) => {
                Ok(doc! { "startAtOperationTime": self.read_time()? })
            }
            Position::ResumeToken { data, type_bits, .. } => {
                let mut token = doc! { "_data": data.as_str() };
                if let Some(bytes) = type_bits.as_ref().and_then(|bits| STANDARD.decode(bits).ok()) {
                    token.insert("_typeBits", Binary { subtype: BinarySubtype::Generic, bytes });
                }
                Ok(doc! { "resumeAfter": token })
            }
        }
    }

    /// Whether `next` is a token that a stream with another scope has passed already. Tokens sort as their changes do.
    pub(crate) fn covers(&self, next: &Position) -> bool {
        match (self, next) {
            (Position::ResumeToken { data, .. }, Position::ResumeToken { data: next, scope: Some(scope), .. }) => {
                self.has_other_scope(scope) && next <= data
            }
            _ => false,
        }
    }

    /// The server refuses the token of a change that the stream does not have.
    fn has_other_scope(&self, now: &str) -> bool {
        matches!(self, Position::ResumeToken { scope: Some(scope), .. } if scope != now)
    }
}
