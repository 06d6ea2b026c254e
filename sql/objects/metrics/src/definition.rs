//! What is stored for metrics beside their view.

use serde::{Deserialize, Serialize};
use sightline_context::stored::Stored;
use sightline_storage::catalog::definition::METRICS_KIND;
use sightline_storage::catalog::{TenantCatalog, ViewDef};
use sightline_types::error::{Error, Result, SqlState};

/// Describes the view's columns by position: first the dimensions, then the measures. The view has their names and expressions.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Metrics {
    /// Whether the first dimension is the time.
    pub(crate) has_time: bool,
    pub(crate) dimensions: Vec<Appearance>,
    pub(crate) measures: Vec<Appearance>,
}

/// How a tool is to show a column.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Appearance {
    pub(crate) label: Option<String>,
    pub(crate) format: Option<String>,
}

impl Stored for Metrics {
    const KIND: &'static str = METRICS_KIND;
    const IS_RESTORED: bool = true;
}

impl Metrics {
    /// # Errors
    /// 42809 for an ordinary view.
    pub(crate) fn of(catalog: &TenantCatalog, view: &ViewDef) -> Result<Metrics> {
        Metrics::find(&catalog.definitions, view.id.0, "")?.ok_or_else(|| refuse_kind(&view.name))
    }
}

pub(crate) fn refuse_kind(name: &str) -> Error {
    Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{name}\" is not metrics"))
}
