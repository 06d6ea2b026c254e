//! Objects: what Sightline has beside PostgreSQL's relations and types. Some run by themselves, as their owner (schedules, alerts,
//! probes, segments, materialized views); charts and dashboards are looked at; the others serve these.
//!
//! All have one definition. What only one kind says is SQL text here, as the query of a view is. What became of runs is beside the
//! catalog (`jobs` and `records` of `storage`): a run changes no definition.

use sightline_types::ids::{ObjectId, RoleId, SchemaId, TableId};
pub use sightline_types::object_kind::ObjectKind;

use super::trigger::Trigger;

/// One object. A segment or materialized view is a table as well: both have one OID, and the object follows the table's name, schema,
/// owner and comment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObjectDef {
    pub id: ObjectId,
    pub kind: ObjectKind,
    pub schema: SchemaId,
    pub name: String,
    /// Tells templates of one name apart; empty for all else.
    pub locale: String,
    pub owner: RoleId,
    /// Set if it belongs to one of the users who share the owning role, and runs with that user's claims.
    pub user: Option<String>,
    pub trigger: Trigger,
    /// The clauses of its CREATE that have no field here, as text that parses again.
    pub clauses: String,
    /// OIDs of what those clauses name, in their order: names may change.
    pub named: Vec<u32>,
    /// OIDs of the relations that its query reads.
    pub reads: Vec<u32>,
    /// The settings that its SQL was written for.
    pub search_path: Vec<String>,
    pub time_zone: String,
    pub options: JobOptions,
    pub paused: Option<Paused>,
    /// Nothing before this moment is due: when it was made, resumed, or got another trigger. Microseconds since 1970.
    pub since: i64,
    /// Raised by each change of what it does and when.
    pub version: u32,
    pub created_at: i64,
    pub comment: Option<String>,
}

impl ObjectDef {
    /// OIDs of all that cannot be dropped before it.
    pub fn depends_on(&self) -> impl Iterator<Item = u32> {
        let parents = self.trigger.parents().iter().map(|parent| parent.0);
        parents.chain([&self.named, &self.reads, self.trigger.changes_of()].into_iter().flatten().copied())
    }

    /// Whether it follows its source continuously, instead of having runs: a subscription, a sink, or a pipeline with a plain ON CHANGE.
    pub fn is_follower(&self) -> bool {
        match self.kind {
            ObjectKind::Pipeline => matches!(&self.trigger, Trigger::Change { of, every: None } if of.is_empty()),
            kind => matches!(kind, ObjectKind::Subscription | ObjectKind::Sink),
        }
    }

    /// The table with the rows of a segment or materialized view.
    pub fn table(&self) -> TableId {
        TableId(self.id.0)
    }

    /// The name of a hidden table that belongs to it, and goes with it.
    pub fn hidden_name(&self, purpose: &str) -> String {
        format!("{purpose} {}", self.id)
    }
}

/// Why nothing is due.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Paused {
    /// Microseconds since 1970.
    pub at: i64,
    /// Why the server did it; none if somebody said PAUSE.
    pub reason: Option<String>,
}

/// How an object runs whose trigger says when: the same for all that have one. Times are in microseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobOptions {
    pub on_overlap: Overlap,
    pub catch_up: CatchUp,
    /// How late a run may be; none for the usual.
    pub catch_up_window_us: Option<i64>,
    /// The most that a run is put off, so that not all begin at once; none for the usual.
    pub jitter_us: Option<i64>,
    pub timeout_us: Option<i64>,
    /// How often a run is tried again that failed.
    pub retries: u32,
    pub retry_backoff_us: i64,
    pub retry_max_backoff_us: i64,
    /// After so many failed runs in a row the object is paused; 0 for never.
    pub pause_after_failures: u32,
    /// ON CHANGE begins no run sooner after the last one.
    pub min_interval_us: i64,
    /// Of runs that wait for room, those with the higher one begin first.
    pub priority: u32,
}

impl Default for JobOptions {
    fn default() -> JobOptions {
        JobOptions {
            on_overlap: Overlap::Skip,
            catch_up: CatchUp::Latest,
            catch_up_window_us: None,
            jitter_us: None,
            timeout_us: None,
            retries: 0,
            retry_backoff_us: 30_000_000,
            retry_max_backoff_us: 600_000_000,
            pause_after_failures: 0,
            min_interval_us: 200_000,
            priority: 0,
        }
    }
}

/// What happens to a run that is due while another one goes on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Overlap {
    #[default]
    Skip,
    /// It waits; one at most.
    Queue,
    Allow,
    /// The one that goes on is stopped.
    Cancel,
}

/// What happens to runs that were due while nobody was there.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CatchUp {
    /// The last of them is made up for.
    #[default]
    Latest,
    None,
    All,
}
