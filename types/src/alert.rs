//! The severities, events and fallbacks that the definition of an alert names.

use serde::{Deserialize, Serialize};

/// How bad it is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    Info,
    #[default]
    Warning,
    Critical,
    P0,
}

/// What somebody is to be told.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Event {
    Firing,
    Escalated,
    Deescalated,
    Repeat,
    Resolved,
    NoData,
    Error,
}

/// What ON NO DATA and ON ERROR say.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Fallback {
    /// Instances stay as they are.
    #[default]
    Keep,
    /// As if all were false.
    Ok,
    /// Instances stay, and the alert fires for this very reason.
    Firing,
}

impl Severity {
    /// One scale in two spellings.
    pub const NAMES: [(&str, Severity); 7] = [
        ("info", Severity::Info),
        ("warning", Severity::Warning),
        ("critical", Severity::Critical),
        ("p0", Severity::P0),
        ("p1", Severity::Critical),
        ("p2", Severity::Warning),
        ("p3", Severity::Info),
    ];

    /// As it is shown.
    pub fn name(self) -> &'static str {
        name_of(&Severity::NAMES, self)
    }
}

impl Event {
    pub const NAMES: [(&str, Event); 7] = [
        ("firing", Event::Firing),
        ("escalated", Event::Escalated),
        ("deescalated", Event::Deescalated),
        ("repeat", Event::Repeat),
        ("resolved", Event::Resolved),
        ("nodata", Event::NoData),
        ("error", Event::Error),
    ];

    /// As it is shown.
    pub fn name(self) -> &'static str {
        name_of(&Event::NAMES, self)
    }
}

impl Fallback {
    pub const NAMES: [(&str, Fallback); 3] =
        [("KEEP", Fallback::Keep), ("OK", Fallback::Ok), ("FIRING", Fallback::Firing)];
}

/// The first name that a table of names has for a value.
pub fn name_of<T: PartialEq>(names: &[(&'static str, T)], value: T) -> &'static str {
    names.iter().find(|(_, v)| *v == value).map_or("", |(name, _)| name)
}
