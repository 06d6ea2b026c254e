//! Looks for damaged parts in the background. The checks and repairs are those of [`sightline_parts::integrity`].

pub(crate) mod scrub;

// Released paths.
pub use sightline_parts::integrity::{Damage, IntegrityReport, resume_crc};
