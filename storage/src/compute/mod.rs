//! The storage of a compute node: copies of the catalogs and manifest entries that its queries have needed.
//!
//! A compute node replicates nothing. A query names its tenant's catalog version and the parts to read, and the node asks the
//! query's home for those that it lacks. The files come from the bucket.
//!
//! | Module | Runs on | Job |
//! |---|---|---|
//! | `copies` | A compute node | Fetches, keeps and expires the copies |
//! | `source` | A member | Answers from its newest state |
//! | `scratch` | A compute node | Its directory |

mod copies;
mod messages;
mod scratch;
mod source;

pub use self::copies::Copies;
pub use self::scratch::Scratch;
pub use self::source::serve_request;

use std::sync::Arc;

use crate::engine::Engine;

/// The name under which a member registers [`serve_request`].
pub const SERVICE: &str = "manifests";

impl Engine {
    /// None unless this is a compute node.
    pub fn copies(&self) -> Option<&Arc<Copies>> {
        self.copies.as_ref()
    }
}
