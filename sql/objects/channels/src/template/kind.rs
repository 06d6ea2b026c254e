//! Templates as objects.

use std::sync::Arc;

use futures::future::BoxFuture;
use sightline_context::object::{Object, find_all};
use sightline_context::query::QueryContext;
use sightline_lifecycle::dump::{DumpedState, Restored, build_warning};
use sightline_lifecycle::erasure::PersonalData;
use sightline_lifecycle::kind::{BASE_LEVEL, Change, KindSpec, ObjectHandler, RestorePause, require_clause};
use sightline_lifecycle::statement::run_common;
use sightline_session::answer::Answer;
use sightline_session::session::Session;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::CONSOLE_LEVEL;
use sightline_syntax::parser::object::{AlterObject, Clauses, ObjectStatement, Verb};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

/// The valid values of FORMAT.
const FORMATS: [&str; 4] = ["text", "markdown", "html", "json"];

/// The clauses of a template.
pub(crate) struct Template<'a> {
    pub(crate) format: &'a str,
    pub(crate) subject: Option<&'a str>,
    pub(crate) body: &'a str,
}

impl<'a> Template<'a> {
    pub(crate) fn read(object: &'a Object) -> Result<Template<'a>> {
        let clauses = &object.clauses;
        Ok(Template {
            format: clauses.format.as_deref().unwrap_or("text"),
            subject: clauses.subject.as_deref(),
            body: require_clause(clauses.body.as_deref(), ObjectKind::Template, "BODY")?,
        })
    }
}

pub(crate) struct TemplateHandler;

impl ObjectHandler for TemplateHandler {
    fn spec(&self) -> KindSpec {
        KindSpec {
            kind: ObjectKind::Template,
            options: &[],
            histories: &[],
            hidden_tables: &[],
            restore_pause: RestorePause::IfTriggered,
        }
    }

    fn check_clauses(&self, _: &QueryContext, object: &mut Object) -> Result<()> {
        let Template { format, subject, body } = Template::read(object)?;
        if !FORMATS.contains(&format) {
            return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized format \"{format}\""))
                .hint(format!("Valid formats are {}.", FORMATS.join(", "))));
        }
        subject.into_iter().chain([body]).try_for_each(super::check)
    }

    /// Only a warning, because a dump may hold such a template.
    fn after_define<'a>(&self, session: &'a mut Session, change: Change<'a>) -> BoxFuture<'a, Result<()>> {
        let Clauses { subject, body, .. } = &change.object.clauses;
        if let Some(unknown) = subject.iter().chain(body).find_map(|text| super::find_unknown_operation(text)) {
            let message = format!("template \"{}\" uses the {unknown}, which does not exist", change.object.def.name);
            session.notice(build_warning(message, "Messages that need it cannot be sent."));
        }
        Box::pin(std::future::ready(Ok(())))
    }

    fn find_feature_level(&self, object: &Object) -> u32 {
        if object.clauses.for_campaign.is_some() { CONSOLE_LEVEL } else { BASE_LEVEL }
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

    fn find_locale<'a>(&self, clauses: &'a Clauses) -> &'a str {
        clauses.locale.as_deref().unwrap_or_default()
    }

    fn run_statement<'a>(
        &self,
        session: &'a mut Session,
        statement: &'a ObjectStatement,
    ) -> BoxFuture<'a, Result<Answer>> {
        Box::pin(run_statement(session, statement))
    }
}

async fn run_statement(session: &mut Session, statement: &ObjectStatement) -> Result<Answer> {
    if let Verb::Alter { name, change: AlterObject::Set(_) | AlterObject::ResetClause(_), .. } = &statement.verb
        && let Ok([first, _, ..]) = find_all(&*session.context()?, statement.kind, name).as_deref()
    {
        let text = format!("template \"{}\" has several locales", first.name);
        return Err(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, text)
            .hint("Use CREATE OR REPLACE TEMPLATE … LOCALE."));
    }
    run_common(session, statement, statement.kind).await
}
