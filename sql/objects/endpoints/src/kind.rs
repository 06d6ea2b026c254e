//! Endpoints as objects.

use std::collections::HashSet;
use std::sync::Arc;

use sightline_context::object::Object;
use sightline_context::object::options::POLICIES;
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::{DumpedState, Restored};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::kind::{KindSpec, ObjectHandler, RestorePause, require_query};
use sightline_lifecycle::statement::query::{REQUEST_OPTIONS, check_parameters, plan_own_query};
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::API_LEVEL;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

pub(crate) struct EndpointHandler;

impl ObjectHandler for EndpointHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Endpoint,
            options: &[POLICIES],
            histories: &[],
            hidden_tables: &[],
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, _: &QueryContext, object: &mut Object) -> Result<()> {
        require_query(object).map(drop)
    }

    fn find_feature_level(&self, _: &Object) -> u32 {
        API_LEVEL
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

    fn check_query(&self, ctx: &QueryContext, endpoint: &mut Object) -> Result<Arc<[Column]>> {
        let columns = plan_own_query(ctx, endpoint)?;
        check_parameters(ctx, endpoint, REQUEST_OPTIONS)?;
        check_columns(&columns).map(|()| columns)
    }
}

/// The columns of an endpoint become the keys of JSON objects.
fn check_columns(columns: &[Column]) -> Result<()> {
    let mut names = HashSet::new();
    match columns.iter().find(|column| !names.insert(&column.name)) {
        Some(Column { name, .. }) => {
            Err(Error::new(SqlState::new("42701"), format!("column \"{name}\" specified more than once"))
                .hint("Give each column of an endpoint its own name with AS."))
        }
        None => Ok(()),
    }
}
