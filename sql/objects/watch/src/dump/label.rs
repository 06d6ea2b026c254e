//! The text of labels, and the names of stand-ins. A label is one line of JSON, followed by SQL.
//!
//! Dumps outlive releases: a field may be added if it has a default, and is never renamed.

use serde::{Deserialize, Serialize};
use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::catalog::objects::derived_oid;
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::NAME_BYTES_MAX;
use sightline_types::error::{Error, Result, SqlState};

use crate::alert::silence::Silence;
use crate::campaign::HiddenTable;
use crate::model::ModelState;
use crate::runner::Progress;

/// The first line of a label.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Header {
    /// The SQL creates the tenant's roles.
    Tenant(TenantHeader),
    /// The SQL is the object's CREATE.
    Object(ObjectHeader),
    /// The SQL adds a table's primary key ahead of the data, since a `GROUP BY` may rely on it.
    PrimaryKey {},
    /// What features store for an ordinary table.
    Table { statements: Vec<DumpedStatement> },
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct TenantHeader {
    /// The role that is to own the database. Only the label of the database has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) owner: Option<String>,
    /// The roles whose passwords the dump was not allowed to read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) omitted_passwords: Vec<String>,
    /// The objects that the dump was not allowed to read, by kind and name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) omitted_objects: Vec<String>,
    /// What features store for the tenant.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) statements: Vec<DumpedStatement>,
    /// The silences of all alerts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) silences: Vec<Silence>,
}

/// What an object's CREATE does not say.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct ObjectHeader {
    /// For whoever reads the dump.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) note: Option<String>,
    pub(super) search_path: Vec<String>,
    pub(super) time_zone: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) paused: Option<Pause>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) grants: Option<Grants>,
    /// None unless it is a segment or materialized view that has been filled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) contents: Option<Contents>,
    /// The version of a model, whose parameters come in a table of their own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) model: Option<Box<ModelState>>,
    /// The state of a campaign, whose enrolments and actions come in tables of their own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) campaign: Option<Box<serde_json::Value>>,
    /// The position and counters of a pipeline, subscription or expectation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) progress: Option<Box<Progress>>,
    /// What features store for its table.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) statements: Vec<DumpedStatement>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) silences: Vec<Silence>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Pause {
    /// Microseconds since 1970.
    pub(super) at: i64,
    pub(super) reason: Option<String>,
}

/// The privileges that PostgreSQL's GRANT cannot express.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Grants {
    /// The name by which the items refer to the owner, who may be another role after the restore.
    pub(super) owner: String,
    /// Items of an access list, as `grantee=letters/grantor`.
    pub(super) items: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Contents {
    pub(super) version: i64,
    pub(super) rows: u64,
    /// The number of a segment's manual inclusions and exclusions.
    pub(super) manual: u64,
}

pub(super) fn encode_label(header: &Header, sql: &str) -> String {
    format!("{}\n{sql}", serde_json::to_string(header).expect("a header has no maps"))
}

/// # Errors
/// 22023 if the text is no label.
pub(super) fn decode_label(label: &str) -> Result<(Header, &str)> {
    let (header, sql) = label.split_once('\n').unwrap_or((label, ""));
    Ok((serde_json::from_str(header).map_err(|_| invalid_label())?, sql))
}

pub(super) fn invalid_label() -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, "invalid security label for provider \"sightline\"")
        .hint("These labels are written by dumps. This one is damaged, or comes from a later version.")
}

/// The name of the view that stands in for an object.
pub(super) fn name_stand_in(def: &ObjectDef) -> String {
    let locale = if def.locale.is_empty() { String::new() } else { format!(" {}", def.locale) };
    fit_name(&format!("{}{locale}", def.name), &format!(" ({})", def.kind.noun()))
}

/// The name of the table that carries the manual inclusions and exclusions of a segment.
pub(super) fn name_manual_table(segment: &ObjectDef) -> String {
    fit_name(&segment.name, " (manual members)")
}

/// The name of the table that carries the parameters of a model.
pub(super) fn name_parameter_table(model: &ObjectDef) -> String {
    fit_name(&model.name, " (model parameters)")
}

/// The name of the table that carries a hidden table of a campaign or entity.
pub(super) fn name_carrier_table(def: &ObjectDef, hidden: &HiddenTable) -> String {
    fit_name(&def.name, &format!(" ({})", hidden.purpose))
}

/// Appends a suffix. If the result is too long for an identifier, a hash replaces the end of the name.
fn fit_name(name: &str, suffix: &str) -> String {
    if name.len() + suffix.len() <= NAME_BYTES_MAX {
        return format!("{name}{suffix}");
    }
    let suffix = format!(" {:08x}{suffix}", derived_oid("stand-in", 0, name));
    format!("{}{suffix}", &name[..name.floor_char_boundary(NAME_BYTES_MAX - suffix.len())])
}
