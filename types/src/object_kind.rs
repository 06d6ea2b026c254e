//! The kinds of objects, and the other plain enums that both the parser and the stored catalog use.

use crate::privileges::Grantable;

/// What becomes of a referencing row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ForeignKeyAction {
    #[default]
    NoAction,
    Restrict,
    Cascade,
    SetNull,
    SetDefault,
}

/// What an object is. Each kind has its own names in a schema.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum ObjectKind {
    #[default]
    Schedule,
    Alert,
    Probe,
    Segment,
    MaterializedView,
    Entity,
    Channel,
    Template,
    Secret,
    Chart,
    Dashboard,
    Endpoint,
    Model,
    Campaign,
    Report,
    Pipeline,
    Subscription,
    Expectation,
    Delivery,
    Sink,
}

impl ObjectKind {
    /// All, in the order of their numbers on disk.
    pub const ALL: [ObjectKind; 20] = {
        use self::ObjectKind::*;
        [
            Schedule,
            Alert,
            Probe,
            Segment,
            MaterializedView,
            Entity,
            Channel,
            Template,
            Secret,
            Chart,
            Dashboard,
            Endpoint,
            Model,
            Campaign,
            Report,
            Pipeline,
            Subscription,
            Expectation,
            Delivery,
            Sink,
        ]
    };

    /// What messages call it; SQL has the same words.
    pub const fn noun(self) -> &'static str {
        match self {
            ObjectKind::Schedule => "schedule",
            ObjectKind::Alert => "alert",
            ObjectKind::Probe => "probe",
            ObjectKind::Segment => "segment",
            ObjectKind::MaterializedView => "materialized view",
            ObjectKind::Entity => "entity",
            ObjectKind::Channel => "channel",
            ObjectKind::Template => "template",
            ObjectKind::Secret => "secret",
            ObjectKind::Chart => "chart",
            ObjectKind::Dashboard => "dashboard",
            ObjectKind::Endpoint => "endpoint",
            ObjectKind::Model => "model",
            ObjectKind::Campaign => "campaign",
            ObjectKind::Report => "report",
            ObjectKind::Pipeline => "pipeline",
            ObjectKind::Subscription => "subscription",
            ObjectKind::Expectation => "expectation",
            ObjectKind::Delivery => "delivery",
            ObjectKind::Sink => "sink",
        }
    }

    /// Whether it has a trigger, and runs.
    pub const fn runs(self) -> bool {
        self.is_refreshed()
            || self.has_progress()
            || matches!(
                self,
                ObjectKind::Schedule
                    | ObjectKind::Alert
                    | ObjectKind::Probe
                    | ObjectKind::Campaign
                    | ObjectKind::Delivery
            )
    }

    /// Whether a leaf crate runs it in batches, each of which commits with the object's record of progress.
    pub const fn has_progress(self) -> bool {
        matches!(self, ObjectKind::Pipeline | ObjectKind::Subscription | ObjectKind::Expectation | ObjectKind::Sink)
    }

    /// Whether it stores the result of a query, which REFRESH and its trigger compute again.
    pub const fn is_refreshed(self) -> bool {
        self.is_relation() || matches!(self, ObjectKind::Model)
    }

    /// Whether it is a table as well.
    pub const fn is_relation(self) -> bool {
        matches!(self, ObjectKind::Segment | ObjectKind::MaterializedView)
    }

    /// Whether its query takes parameters from its caller.
    pub const fn has_parameters(self) -> bool {
        matches!(self, ObjectKind::Chart | ObjectKind::Endpoint | ObjectKind::Report)
    }

    /// Which privileges there are on it.
    pub const fn grantable(self) -> Grantable {
        match (self.is_relation(), self.runs()) {
            (true, _) => Grantable::Refreshed,
            (false, true) => Grantable::Job,
            (false, false) if self.has_parameters() || matches!(self, ObjectKind::Dashboard) => Grantable::Picture,
            (false, false) => Grantable::Resource,
        }
    }
}

/// What must have become of the others for something to run behind them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Required {
    #[default]
    Success,
    Failure,
    /// Whatever.
    Completion,
}
