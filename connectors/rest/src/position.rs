//! The position that a pipeline stores for an API. It is durable, so fields may only be added, as optional ones.

use serde::{Deserialize, Serialize};
use sightline_connectors::failure::POSITION_LOST;
use sightline_types::error::{Error, Result};

/// Empty between passes.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Position {
    /// The URL, token, number or offset of the next page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<String>,
    /// The cursor with which the pass began.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) cursor: Option<String>,
    /// How many pages the pass has read.
    #[serde(skip_serializing_if = "is_zero")]
    pub(crate) pages: u32,
    /// The digests of the last pages, so that a reader that resumes still notices a short loop.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) recent: Vec<u64>,
}

impl Position {
    pub(crate) fn parse(text: &str) -> Result<Position> {
        serde_json::from_str(text).map_err(|_| report_lost_position("the stored position is not that of an API"))
    }

    pub(crate) fn format(&self) -> String {
        serde_json::to_string(self).expect("strings and numbers serialise")
    }
}

fn is_zero(count: &u32) -> bool {
    *count == 0
}

pub(crate) fn report_lost_position(message: impl Into<String>) -> Error {
    Error::new(POSITION_LOST, message).hint("Begin a new pass with ALTER PIPELINE … RESTART.")
}
