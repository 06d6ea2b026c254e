//! Probes as objects. Their runs need sockets, so `server/src/jobs/run.rs` performs them.

use std::sync::Arc;

use sightline_channels::types::{AUTHORIZATION, EXPECT_TEXT, URL};
use sightline_context::catalog::history;
use sightline_context::object::Object;
use sightline_context::object::options::{Omitted, OptionSpec, PORT, Takes};
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::{DumpedState, Restored};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::kind::{BASE_LEVEL, KindSpec, ObjectHandler, RestorePause, require_clause};
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

const HOST: OptionSpec = ("host", Takes::Text, Omitted::Refused);

const TYPES: [(&str, &[OptionSpec]); 3] = [
    ("http", &[URL, AUTHORIZATION, ("expect_status", Takes::Count(599), Omitted::Unset), EXPECT_TEXT]),
    ("tcp", &[HOST, ("port", PORT, Omitted::Refused)]),
    (
        "postgres",
        &[
            HOST,
            ("port", PORT, Omitted::Is("5432")),
            ("username", Takes::Text, Omitted::Is("postgres")),
            ("database", Takes::Text, Omitted::Is("postgres")),
        ],
    ),
];

pub(crate) struct ProbeHandler;

impl ObjectHandler for ProbeHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Probe,
            options: &[],
            histories: &[history::PROBES],
            hidden_tables: &[],
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, _: &QueryContext, object: &mut Object) -> Result<()> {
        require_clause(object.clauses.of_type.as_ref(), ObjectKind::Probe, "TYPE").map(drop)
    }

    fn find_feature_level(&self, _: &Object) -> u32 {
        BASE_LEVEL
    }

    fn export_state(&self, _: &QueryContext, _: &Object) -> Result<DumpedState> {
        Ok(DumpedState::default())
    }

    fn import_state(&self, _: &mut Session, _: &Restored<'_>) -> Result<()> {
        Ok(())
    }

    fn find_personal_data(&self, _: &Arc<ObjectDef>) -> Result<PersonalData> {
        Ok(PersonalData::None)
    }

    fn list_types(&self) -> Vec<(&'static str, &'static [OptionSpec])> {
        TYPES.to_vec()
    }
}
