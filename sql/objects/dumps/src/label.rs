//! The text of labels, and the names of stand-ins. A label is one line of JSON, followed by SQL.
//!
//! Dumps outlive releases: a field may be added if it has a default, and is never renamed.

use serde::{Deserialize, Serialize};
use sightline_alerts::alert::silence::Silence;
use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::catalog::objects::derived_oid;
use sightline_lifecycle::dump::{DumpedState, invalid_label};
use sightline_lifecycle::hidden_table::HiddenTable;
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::NAME_BYTES_MAX;
use sightline_types::error::Result;

/// The first line of a label.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Header {
    /// The SQL creates the tenant's roles.
    Tenant(TenantHeader),
    /// The SQL is the object's CREATE.
    Object(ObjectHeader),
    /// The SQL adds a table's primary key ahead of the data, since a `GROUP BY` may rely on it.
    PrimaryKey {},
    /// The statements that features store for an ordinary table or a view.
    Table { statements: Vec<DumpedStatement> },
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct TenantHeader {
    /// The role that is to own the database. Only the label of the database has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) owner: Option<String>,
    /// The roles whose passwords the dump was not allowed to read.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) omitted_passwords: Vec<String>,
    /// The objects that the dump was not allowed to read, by kind and name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) omitted_objects: Vec<String>,
    /// The tenant-level statements that features store.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) statements: Vec<DumpedStatement>,
    /// The silences of all alerts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) silences: Vec<Silence>,
}

/// The properties of an object that its CREATE statement omits.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ObjectHeader {
    pub(crate) search_path: Vec<String>,
    pub(crate) time_zone: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) paused: Option<Pause>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) grants: Option<Grants>,
    /// `None` unless it is a populated segment or materialized view.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) contents: Option<Contents>,
    /// The statements that features store for its table.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) statements: Vec<DumpedStatement>,
    /// The state that its kind exports. Its keys must differ from the fields above.
    #[serde(flatten)]
    pub(crate) state: DumpedState,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Pause {
    /// Microseconds since 1970.
    pub(crate) at: i64,
    pub(crate) reason: Option<String>,
}

/// The privileges that PostgreSQL's GRANT cannot express.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Grants {
    /// The owner's name in `items`. The owner may be a different role after the restore.
    pub(crate) owner: String,
    /// Items of an access list, as `grantee=letters/grantor`.
    pub(crate) items: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Contents {
    pub(crate) version: i64,
    pub(crate) rows: u64,
    /// The number of a segment's manual inclusions and exclusions.
    pub(crate) manual: u64,
}

pub(crate) fn encode_label(header: &Header, sql: &str) -> String {
    format!("{}\n{sql}", serde_json::to_string(header).expect("a header has no maps"))
}

/// # Errors
/// 22023 if the text is not a valid label.
pub(crate) fn decode_label(label: &str) -> Result<(Header, &str)> {
    let (header, sql) = label.split_once('\n').unwrap_or((label, ""));
    Ok((serde_json::from_str(header).map_err(|_| invalid_label())?, sql))
}

/// The name of the view that stands in for an object.
pub(crate) fn name_stand_in(def: &ObjectDef) -> String {
    let locale = if def.locale.is_empty() { String::new() } else { format!(" {}", def.locale) };
    fit_name(&format!("{}{locale}", def.name), &format!(" ({})", def.kind.noun()))
}

/// The name of the table that carries the manual inclusions and exclusions of a segment.
pub(crate) fn name_manual_table(segment: &ObjectDef) -> String {
    fit_name(&segment.name, " (manual members)")
}

/// The name of the table that carries a hidden table of an object.
pub(crate) fn name_carrier_table(def: &ObjectDef, hidden: &HiddenTable) -> String {
    fit_name(&def.name, &format!(" ({})", hidden.carrier_suffix))
}

/// Appends a suffix. If the result is too long for an identifier, a hash replaces the end of the name.
fn fit_name(name: &str, suffix: &str) -> String {
    if name.len() + suffix.len() <= NAME_BYTES_MAX {
        return format!("{name}{suffix}");
    }
    let suffix = format!(" {:08x}{suffix}", derived_oid("stand-in", 0, name));
    format!("{}{suffix}", &name[..name.floor_char_boundary(NAME_BYTES_MAX - suffix.len())])
}
