//! When something is due by itself: all objects that run have the same trigger.
//!
//! Plain data. Which moments a trigger means hangs on time zones, and is worked out in `sql/objects/lifecycle/src/trigger`.

use sightline_types::ids::ObjectId;
pub use sightline_types::object_kind::Required;

/// A trigger. Its zone is the name of an IANA zone, fixed when the object is made: never that of the server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Trigger {
    Every(Every),
    Cron {
        expression: String,
        zone: String,
    },
    /// Once; microseconds since 1970.
    At(i64),
    /// Behind others, in each of their common runs.
    After {
        parents: Vec<ObjectId>,
        on: Required,
    },
    /// After a commit to one of these relations, by OID; if none is named, to one that the object reads.
    Change {
        of: Vec<u32>,
        /// Also by time, for what ages without a commit.
        every: Option<Every>,
    },
    /// Only when somebody asks for it.
    #[default]
    Manual,
}

/// A grid of moments that hangs on the clock alone, not on when something was made or ended: nothing drifts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Every {
    pub span: Span,
    /// By how much the grid is moved, microseconds.
    pub offset_us: i64,
    /// Where the grid begins, microseconds since 1970; without it at a midnight of the zone.
    pub starts: Option<i64>,
    /// Nothing is due behind it.
    pub ends: Option<i64>,
    pub zone: String,
}

/// The width of a grid. What is shorter than a day is time that passes, and takes no notice of clocks that are changed; days and
/// months are those of the zone's calendar.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Span {
    /// Microseconds.
    Elapsed(i64),
    Days(u32),
    Months(u32),
}

impl Trigger {
    /// What it waits for.
    pub fn parents(&self) -> &[ObjectId] {
        match self {
            Trigger::After { parents, .. } => parents,
            Trigger::Every(_) | Trigger::Cron { .. } | Trigger::At(_) | Trigger::Change { .. } | Trigger::Manual => &[],
        }
    }

    /// The relations that ON CHANGE OF names.
    pub fn changes_of(&self) -> &[u32] {
        if let Trigger::Change { of, every: _ } = self { of } else { &[] }
    }

    /// Whether time alone makes it due.
    pub fn is_by_time(&self) -> bool {
        !matches!(self, Trigger::After { .. } | Trigger::Change { every: None, .. } | Trigger::Manual)
    }

    /// The zone of its times, if it has one.
    pub fn zone(&self) -> Option<&str> {
        match self {
            Trigger::Every(every) => Some(&every.zone),
            Trigger::Change { every, of: _ } => every.as_ref().map(|every| every.zone.as_str()),
            Trigger::Cron { zone, .. } => Some(zone),
            Trigger::At(_) | Trigger::After { .. } | Trigger::Manual => None,
        }
    }
}
