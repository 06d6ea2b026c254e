//! `CALL sys.install_pack`: creates a schema and runs the pack's script in it, as the caller and in the caller's transaction.

mod arguments;
mod binding;
mod script;

use std::sync::Arc;

use sightline_context::registry::Registry;
use sightline_context::resolve::TEMPORARY;
use sightline_session::answer::Answer;
use sightline_session::hooks::{FeatureStatements, ObjectStatements};
use sightline_session::session::Session;
use sightline_session::statement::done;
use sightline_session::statement::plpgsql::inside;
use sightline_syntax::copy::copy_tree;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::pack::PackCall;
use sightline_syntax::parser::object::{ObjectStatement, Verb};
use sightline_syntax::parser::{self, Statement};
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;

use self::arguments::Arguments;
use self::binding::Bindings;
use crate::build_value_error;
use crate::installed::InstalledPack;
use crate::locale::Locale;

pub(crate) fn register(registry: &mut Registry) {
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<PackCall>().is_some(),
        run: |session, statement| Box::pin(run_call(session, statement)),
        columns: |_| None,
    });
}

async fn run_call(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let call = statement.downcast::<PackCall>().ok_or_else(|| Error::internal("not a call about a pack"))?;
    if call.restores {
        restore_record(session, call)?;
        return Ok(done("CALL"));
    }
    let arguments = Arguments::parse(call)?;
    if arguments.wants_only_alerts() {
        let verb = Verb::InstallPack { pack: arguments.pack.name.to_string(), channel: arguments.channel };
        let statement = ObjectStatement { kind: ObjectKind::Alert, verb };
        return (ObjectStatements::find(statement.kind)?.run)(session, &statement).await;
    }
    Box::pin(install_pack(session, &arguments)).await?;
    Ok(done("CALL"))
}

async fn install_pack(session: &mut Session, arguments: &Arguments) -> Result<()> {
    session.writable()?;
    session.transaction().keep_catalog();
    // The caller's search path applies to the names in the arguments.
    let ctx = session.context()?;
    let bindings = Bindings::resolve(&ctx, arguments)?;
    let statements = parser::parse(&script::render_script(&ctx, arguments, &bindings)?)?;
    let (name, schema) = (arguments.pack.name, arguments.schema());
    let create = parser::parse(&format!("CREATE SCHEMA {}", ident(schema)))?;
    run_statement(session, &create[0]).await.map_err(|error| match error.code() {
        SqlState::DUPLICATE_SCHEMA => error.hint("A pack needs a new schema. Name one with schema => 'name'."),
        _ => error,
    })?;
    let record = InstalledPack {
        name: name.to_string(),
        locale: arguments.locale.unwrap_or_default().code().to_string(),
        installed_us: ctx.now_us,
    };
    record.store(session, schema)?;
    let own_settings = session.settings.clone();
    // Temporary tables come first unless the path names them, and must not hide the pack's.
    let path = [schema.to_string(), TEMPORARY.to_string()];
    let has_temporary = ctx.snapshot.catalog.schemas.contains_key(&ctx.temporary_name());
    Arc::make_mut(&mut session.settings).set("search_path", Some(&path[..1 + usize::from(has_temporary)]))?;
    let own_notices = session.take_notices();
    let result = run_script(session, &statements, &bindings).await;
    // The caller cannot act on the script's notices, such as those about foreign keys.
    session.take_notices();
    own_notices.into_iter().for_each(|notice| session.notice(notice));
    session.settings = own_settings;
    result.map_err(|error| inside(error, &format!("installation of pack \"{name}\"")))
}

async fn run_script(session: &mut Session, statements: &[Arc<Statement>], bindings: &Bindings) -> Result<()> {
    for statement in statements {
        match bindings.replace_table(statement)? {
            Some(view) => run_statement(session, &view).await?,
            None => run_statement(session, statement).await?,
        }
    }
    Ok(())
}

async fn run_statement(session: &mut Session, statement: &Statement) -> Result<()> {
    session.run_nested(copy_tree(statement)).await.map(drop)
}

/// `CALL sys.restore_pack(name, schema, locale, microseconds)`.
fn restore_record(session: &mut Session, call: &PackCall) -> Result<()> {
    let values = Vec::from_iter(call.arguments.iter().map(|argument| argument.value.as_deref()));
    let invalid = || build_value_error("invalid arguments of restore_pack").hint("Only dumps call this procedure.");
    let [Some(name), Some(schema), Some(locale), Some(time)] = values[..] else { return Err(invalid()) };
    let installed_us = time.parse().ok().filter(|us| crate::generate::TIMES.contains(us)).ok_or_else(invalid)?;
    InstalledPack {
        name: parser::cut_name(name).to_string(),
        locale: Locale::parse(locale)?.code().to_string(),
        installed_us,
    }
    .store(session, schema)
}
