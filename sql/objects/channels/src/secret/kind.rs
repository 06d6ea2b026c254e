//! Secrets as objects. In place of clauses, the catalog stores the sealed value.

use std::sync::Arc;

use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::secret_key::generate_secret;
use sightline_lifecycle::dump::{DumpedState, Restored, build_warning};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::kind::{BASE_LEVEL, KindSpec, ObjectHandler, RestorePause, require_clause};
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_syntax::parser::object::Source;
use sightline_types::error::Result;
use sightline_types::object_kind::ObjectKind;

pub(crate) struct SecretHandler;

impl ObjectHandler for SecretHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Secret,
            options: &[],
            histories: &[],
            hidden_tables: &[],
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, _: &QueryContext, object: &mut Object) -> Result<()> {
        require_clause(object.clauses.source.as_ref(), ObjectKind::Secret, "AS").map(drop)
    }

    fn find_feature_level(&self, _: &Object) -> u32 {
        BASE_LEVEL
    }

    /// A dump never has the value. The note is for whoever reads it.
    fn export_state(&self, _: &QueryContext, _: &Object) -> Result<DumpedState> {
        let note = "This is a placeholder: a dump has no secret values. Set the value with ALTER SECRET.";
        Ok(DumpedState::new("note", Some(note)))
    }

    fn import_state(&self, session: &mut Session, restored: &Restored<'_>) -> Result<()> {
        let hint = format!("Set its value with ALTER SECRET {} AS '…'.", restored.name);
        session.notice(build_warning(format!("secret {} is restored as a placeholder", restored.name), hint));
        Ok(())
    }

    fn find_personal_data(&self, _: &Arc<ObjectDef>) -> Result<PersonalData> {
        Ok(PersonalData::None)
    }

    fn prepare_definition(&self, session: &mut Session, object: &mut Object, old: Option<&Object>) -> Result<()> {
        let value = match &object.clauses.source {
            // ALTER has left the value as it was.
            Some(Source::Value(value)) if value.reveal().is_empty() && old.is_some() => return Ok(()),
            Some(Source::Value(value)) => value.clone(),
            _ => generate_secret()?,
        };
        let (ctx, def) = (session.context()?, Arc::make_mut(&mut object.def));
        (def.clauses, def.since) = (ctx.database.options.secret_key.seal(ctx.identity.tenant, &value)?, ctx.now_us);
        Ok(())
    }

    /// Returns the value that `prepare_definition` sealed. A restore skips that step, and leaves it empty.
    fn write_clauses(&self, object: &Object) -> String {
        object.def.clauses.clone()
    }
}
