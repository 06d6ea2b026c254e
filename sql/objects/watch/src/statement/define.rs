//! CREATE, and what ALTER does to clauses. An object is made ready to run: its names, its zone and its settings are those of the session
//! that makes it, and what would fail or never be due is refused at once.

use crate::alert::incidents::close_changed;
use std::ops::ControlFlow;
use std::sync::Arc;

use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::history;
use sightline_context::dependencies::relations_of;
use sightline_context::external::find_external;
use sightline_context::object::{Object, as_owner, endpoint, find};
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::{is_temporary, resolve_creation, resolve_relation};
use sightline_context::secret_key::generate_secret;
use sightline_plan::{has_time, plan_query};
use sightline_session::session::Session;
use sightline_session::statement::{names, plpgsql, table};
use sightline_storage::catalog::{JobOptions, ObjectDef, Trigger};
use sightline_storage::command::Op;
use sightline_storage::jobs::Job;
use sightline_syntax::parser::object::{Clauses, CreateObject, Name, OptionValue, Source, TriggerClause, object_name};
use sightline_syntax::parser::{self, Body};
use sightline_syntax::walk;
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, TableId, ViewId};
use sightline_types::object_kind::ObjectKind;
use sqlparser::ast::Expr;

use super::{alert, chart, command, control, dashboard, definition, graph, options, relation, report};
use crate::alert::observe;
use crate::campaign::{self, CampaignRunner};
use crate::model::{self, ModelTrainer};
use crate::refresh::incremental::reads_clock;
use crate::refresh::{Asked, freeze, view};
use crate::runner::ObjectRunner;
use crate::{rule, template, trigger};

pub(super) async fn create(session: &mut Session, create: &CreateObject) -> Result<()> {
    let (ctx, kind) = (session.context()?, create.kind);
    let (schema, name) = resolve_creation(&ctx, &object_name(&create.name))?;
    let name = names::new_name(&name)?;
    let mut allowed = authorize(&ctx.identity, Action::CreateIn(&*names::schema_by_id(&ctx, schema)?))?;
    let same = ctx.snapshot.catalog.objects_named(kind, schema, &name);
    let old = same.iter().find(|def| def.locale == locale(kind, &create.clauses));
    if old.map_or(kind.is_relation() && table::exists(&ctx, schema, &name), |_| !create.or_replace) {
        let (code, noun) = if kind.is_relation() {
            (SqlState::DUPLICATE_TABLE, "relation")
        } else {
            (SqlState::DUPLICATE_OBJECT, kind.noun())
        };
        let text = format!("{noun} \"{name}\" already exists");
        return if create.if_not_exists {
            session.notice(Notice::new(code, format!("{text}, skipping")));
            Ok(())
        } else {
            Err(Error::new(code, text))
        };
    }
    // A template has one owner in all its locales.
    let mut owner = ctx.identity.role;
    if let Some(other) = same.first() {
        (allowed, owner) = (authorize(&ctx.identity, Action::ChangeObject(other))?, other.owner);
    }
    if let Some(old) = old.filter(|_| kind == ObjectKind::MaterializedView) {
        freeze::check_replacement(&Object::load(old)?, &create.clauses)?;
    }
    let mut clauses = create.clauses.clone();
    if kind.runs() && clauses.trigger.is_none() && !is_trigger_optional(kind, &clauses) {
        return Err(needs(kind, "EVERY, CRON, AT, ON CHANGE, AFTER or MANUAL"));
    }
    clauses.trigger.get_or_insert(TriggerClause::Manual);
    let new =
        || ObjectDef { kind, schema, name, owner, since: ctx.now_us, created_at: ctx.now_us, ..ObjectDef::default() };
    let def = ObjectDef {
        search_path: ctx.search_path(),
        time_zone: ctx.settings.time_zone().to_string(),
        options: JobOptions::default(),
        ..old.map_or_else(new, |old| ObjectDef::clone(old))
    };
    // Replacing a model always trains it, even with the same definition.
    let replaced_model = old.filter(|_| kind == ObjectKind::Model).map(|old| old.id);
    Box::pin(define(session, allowed, def, clauses, create.with_data && replaced_model.is_none())).await?;
    match replaced_model {
        Some(id) => relation::refresh(session, id, Asked::default()).await,
        None => Ok(()),
    }
}

/// Whether CREATE may omit the trigger, which is then MANUAL.
pub(super) fn is_trigger_optional(kind: ObjectKind, clauses: &Clauses) -> bool {
    kind.is_refreshed()
        || kind == ObjectKind::Subscription
        || campaign::follows_segment(clauses)
        || clauses.data.check.is_some()
}

/// Gives an object these clauses. Its trigger, comment and options of runs stay unless they are among them.
pub(super) async fn define(
    session: &mut Session,
    allowed: Allowed,
    def: ObjectDef,
    clauses: Clauses,
    with_data: bool,
) -> Result<()> {
    session.writable()?;
    let runner = def.kind.has_progress().then(|| ObjectRunner::find(def.kind)).transpose()?;
    if let Some(runner) = runner {
        (runner.before_define)(session, &def, &clauses).await?;
    }
    let ctx = session.context()?;
    session.apply(
        allowed,
        history::of_kind(def.kind).filter_map(|history| history.create(&ctx.snapshot, ctx.now_us)).collect(),
    )?;
    let old = ctx.snapshot.catalog.object(def.id).map(Object::load).transpose()?;
    let mut object = resolved(&ctx, def, clauses)?;
    rule::apply_option(&ctx, &mut object)?;
    check_clauses(&ctx, &mut object)?;
    let columns = check_query(&ctx, &mut object)?;
    graph::check(&ctx.snapshot.catalog, &object.def)?;
    campaign::check_routes(&ctx.snapshot.catalog, &object)?;
    match (object.def.kind, &object.clauses.command) {
        (ObjectKind::Schedule, Some(command)) => {
            let said = |object: &Object| (object.clauses.command.clone(), object.clauses.condition.clone());
            if old.as_ref().map(said) != Some(said(&object)) {
                command::check(session, command, object.clauses.condition.as_deref(), false)?;
            }
            object.clauses.repeat.iter().try_for_each(|text| alert::lasting(text).map(drop))?;
            command::warn_of_circle(session, &object.def, command)?;
        }
        (ObjectKind::Alert, _) => alert::check(session, &ctx, &object)?,
        (ObjectKind::Dashboard, _) => {
            chart::check_dashboard(&object)?;
            dashboard::check_clicks(&ctx, &object)?;
        }
        (kind, _) if kind.is_relation() => relation::prepare(session, allowed, &mut object, old.as_ref(), &columns)?,
        _ => {}
    }
    let mut def = ObjectDef::clone(&object.def);
    match &object.clauses.source {
        // ALTER has left the value as it was.
        Some(Source::Value(value)) if value.reveal().is_empty() && old.is_some() => {}
        Some(Source::Value(value)) => {
            (def.clauses, def.since) = (ctx.database.options.secret_key.seal(ctx.identity.tenant, value)?, ctx.now_us)
        }
        Some(Source::Random) => {
            let sealed = ctx.database.options.secret_key.seal(ctx.identity.tenant, &generate_secret()?)?;
            (def.clauses, def.since) = (sealed, ctx.now_us);
        }
        _ => def.clauses = object.clauses.written(def.kind),
    }
    let def = store(session, allowed, def)?;
    if def.kind == ObjectKind::Model {
        session.apply(allowed, Vec::from_iter(model::create_table(&ctx, &def)?))?;
    }
    if def.kind == ObjectKind::Campaign {
        (CampaignRunner::find()?.prepare)(session, allowed, &def)?;
    }
    if let Some(runner) = runner {
        (runner.after_define)(session, allowed, &Object::load(&def)?, old.as_ref()).await?;
    }
    if let Some(old) = &old {
        campaign::check_dependents(&*session.context()?, old, &object)?;
    }
    // What was there before it is no change to it; an alert looks at that as well.
    if let Some(watched) = ctx.snapshot.fingerprint(&def).filter(|_| old.is_none() && def.kind != ObjectKind::Alert) {
        session
            .apply(allowed, vec![control::decision(&ctx, def.id, &Job { watched, ..Job::default() }, 0, Vec::new())])?;
    }
    let rule = |object: &Object| {
        (
            object.clauses.source.clone(),
            object.def.named.clone(),
            object.def.reads.clone(),
            object.def.time_zone.clone(),
            (def.kind == ObjectKind::Model).then(|| list_training_clauses(object)),
        )
    };
    if def.kind.is_refreshed() && with_data && old.as_ref().map(rule) != Some(rule(&object)) {
        relation::refresh(session, def.id, Asked { full: true, approve: true }).await?;
    }
    Ok(())
}

/// The type of a model, and the options that its training depends on.
fn list_training_clauses(model: &Object) -> (String, Vec<(String, OptionValue)>) {
    let mut options = model.clauses.options.clone();
    options.retain(|(key, _)| key != "policies");
    options.sort_by(|a, b| a.0.cmp(&b.0));
    (model.of_type().to_string(), options)
}

/// Stores the next version of a definition, and notes it in `sys.object_definitions`.
pub(super) fn store(session: &mut Session, allowed: Allowed, mut def: ObjectDef) -> Result<Arc<ObjectDef>> {
    let ctx = session.write_context()?;
    if ctx.snapshot.catalog.schema(def.schema).is_some_and(|schema| is_temporary(&schema.name)) {
        return Err(Error::unsupported(format!("the {} cannot be temporary", def.kind.noun())));
    }
    let old =
        ctx.snapshot.catalog.object(def.id).filter(|old| matches!(old.kind, ObjectKind::Alert | ObjectKind::Schedule));
    if let Some(old) = old {
        session.apply(allowed, close_changed(&ctx, &Object::load(old)?, &Object::load(&Arc::new(def.clone()))?)?)?;
    }
    def.version += 1;
    if def.id.0 == 0 {
        def.id.0 = ctx.snapshot.catalog.next_oid;
    }
    session.apply(
        allowed,
        vec![if def.version == 1 { Op::CreateObject(def.clone()) } else { Op::PutObject(def.clone()) }],
    )?;
    let (ctx, def) = (session.write_context()?, Arc::new(def));
    let text = definition(&ctx, &def)?.to_string();
    let row =
        vec![def.id.0.into(), def.version.into(), text.into(), (&ctx.identity.role_name).into(), ctx.now_us.into()];
    session.apply(allowed, Vec::from_iter(history::DEFINITIONS.append(&ctx.snapshot, vec![row])?))?;
    Ok(def)
}

/// Refuses a change of relations after which an object that reads them would fail.
///
/// # Errors
/// 2BP01.
pub(crate) fn check_readers(ctx: &QueryContext, oids: &[u32]) -> Result<()> {
    for def in oids.iter().flat_map(|oid| ctx.snapshot.catalog.needing(*oid)) {
        let mut object = Object::load(def)?;
        let checked = check_clauses(ctx, &mut object).and_then(|()| check_query(ctx, &mut object));
        let checked = checked.and_then(|_| view::check_columns(ctx, &object));
        // What its owner may read is another matter.
        if let Some(e) = checked.err().filter(|e| e.code() != SqlState::INSUFFICIENT_PRIVILEGE) {
            let altered =
                if ctx.limits.0.running.lock().audit.command == "ALTER SCHEMA" { "schema" } else { "relation" };
            let text = format!("cannot alter the {altered} because {} {} depends on it", def.kind.noun(), def.name);
            return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, text)
                .detail(format!("It would fail: {}.", e.message())));
        }
    }
    Ok(())
}

/// Looks up what the clauses name, and moves into the definition what it has fields for.
pub(super) fn resolved(ctx: &QueryContext, mut def: ObjectDef, mut clauses: Clauses) -> Result<Object> {
    if let Some(clause) = clauses.trigger.take() {
        let after = matches!(clause, TriggerClause::After { .. });
        let named = |name: &Name| if after { parent(ctx, def.kind, name) } else { readable(ctx, name) };
        let trigger = trigger::read(&clause, &ctx.settings, ctx.now_us, &named)?;
        def.time_zone = trigger.zone().map_or(def.time_zone, str::to_string);
        // What is said once more does not begin anew.
        if trigger != def.trigger {
            (def.trigger, def.since) = (trigger, ctx.now_us);
        }
    }
    def.comment = clauses.comment.take().or(def.comment);
    def.locale = locale(def.kind, &clauses).to_string();
    options::take(&mut def, &mut clauses.options)?;
    def.named.clear();
    for (kind, reference) in clauses.references() {
        if reference.oid == 0 {
            reference.oid = match find(ctx, kind, &reference.name) {
                _ if def.kind.has_progress() && kind == ObjectKind::Entity => {
                    names::table(ctx, &object_name(&reference.name))?.id.0
                }
                Ok(found) if def.kind != ObjectKind::Entity => found.id.0,
                Err(e) if kind != ObjectKind::Entity => {
                    return Err(e.hint(format!("Use CREATE {} first.", kind.noun().to_uppercase())));
                }
                _ => names::table(ctx, &object_name(&reference.name)).and_then(|_| readable(ctx, &reference.name))?,
            };
        }
        if let Some(named) = ctx.snapshot.catalog.object(ObjectId(reference.oid)) {
            authorize(
                &ctx.identity,
                if named.kind.runs() { Action::SeeObject(named) } else { Action::UseObject(named) },
            )?;
        }
        def.named.push(reference.oid);
    }
    Ok(Object { def: Arc::new(def), clauses })
}

fn locale(kind: ObjectKind, clauses: &Clauses) -> &str {
    clauses.locale.as_deref().filter(|_| kind == ObjectKind::Template).unwrap_or_default()
}

/// What AFTER names: relations and models follow relations and models, all else follows schedules.
fn parent(ctx: &QueryContext, kind: ObjectKind, name: &Name) -> Result<u32> {
    let found = match kind.is_refreshed() {
        true => find(ctx, ObjectKind::MaterializedView, name)
            .or_else(|_| find(ctx, ObjectKind::Segment, name))
            .or_else(|e| find(ctx, ObjectKind::Model, name).map_err(|_| e)),
        false => find(ctx, ObjectKind::Schedule, name),
    }?;
    if kind.is_refreshed() {
        authorize(&ctx.identity, Action::SeeObject(&found))?;
    }
    Ok(found.id.0)
}

fn readable(ctx: &QueryContext, name: &Name) -> Result<u32> {
    let relation = resolve_relation(ctx, &object_name(name))?;
    authorize(&ctx.identity, Action::Read(&relation))?;
    match relation {
        Relation::Table(table) => Ok(table.id.0),
        Relation::View(view) => Ok(view.id.0),
        Relation::Sequence(_) | Relation::System(..) => Err(Error::new(
            SqlState::WRONG_OBJECT_TYPE,
            format!("\"{}\" is not a table or view of a user", name.join(".")),
        )),
    }
}

/// It has the clauses that its kind needs, and they make sense. A key that is not said is that of its entity or table.
pub(super) fn check_clauses(ctx: &QueryContext, object: &mut Object) -> Result<()> {
    use sightline_types::object_kind::ObjectKind::{
        Alert, Channel, Chart, Dashboard, Endpoint, Entity, MaterializedView, Model, Probe, Schedule, Secret, Segment,
        Template,
    };
    let (kind, entity) = (object.def.kind, object.entity(&ctx.snapshot.catalog)?);
    let c = &mut object.clauses;
    c.key = c.key.take().or(entity.clone().map(|(_, key)| key).filter(|key| !key.is_empty()));
    let missing = match kind {
        Schedule if c.command.is_none() => Some("DO"),
        Alert | MaterializedView | Secret | Chart | Dashboard | Endpoint | Model if c.source.is_none() => Some("AS"),
        ObjectKind::Report if c.source.is_none() => Some("AS"),
        Segment if c.source.is_none() => Some("WHERE, AS or STATIC"),
        Segment | Entity if c.on.is_none() && !matches!(c.source, Some(Source::Query(_))) => Some("ON"),
        Segment | Entity if c.key.is_none() => Some("KEY, or ON a table with a primary key"),
        Channel | Probe | Model if c.of_type.is_none() => Some("TYPE"),
        Template if c.body.is_none() => Some("BODY"),
        ObjectKind::Pipeline if c.data.table.is_none() => Some("INTO"),
        ObjectKind::Pipeline if c.source.is_none() => Some("AS"),
        ObjectKind::Subscription if c.data.server.is_none() => Some("SERVER"),
        ObjectKind::Subscription if c.data.publications.is_some() == c.data.tables.is_some() => {
            Some("either PUBLICATION or TABLES")
        }
        ObjectKind::Expectation if c.data.table.is_none() => Some("ON"),
        ObjectKind::Expectation if c.data.check.is_some() == c.source.is_some() => Some("either CHECK or AS"),
        _ => None,
    };
    missing.map_or(Ok(()), |clause| Err(needs(kind, clause)))?;
    if let Some(format) = c.format.as_ref().filter(|format| !template::FORMATS.contains(&format.as_str())) {
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("unrecognized format \"{format}\""))
            .hint(format!("Valid formats are {}.", template::FORMATS.join(", "))));
    }
    c.subject.iter().chain(&c.body).try_for_each(|source| template::check(source))?;
    if let (Entity, Some((table, _))) = (kind, entity) {
        let contacts = c.contact.iter().flatten().map(|(_, column)| column);
        let mut columns = c.key.iter().flatten().chain(contacts).chain(&c.locale).chain(&c.zone);
        if let Some(column) = columns.find(|column| table.column(column).is_none()) {
            return Err(Error::new(
                SqlState::UNDEFINED_COLUMN,
                format!("column \"{column}\" of relation \"{}\" does not exist", table.name),
            ));
        }
    }
    match kind {
        Model => (ModelTrainer::find()?.check_options)(object, &options::names(kind)),
        _ if kind.has_progress() => ObjectRunner::find(kind)?.check_options(object, &options::names(kind)),
        _ => object.check_options(&options::names(kind)),
    }
}

fn needs(kind: ObjectKind, clause: &str) -> Error {
    Error::new(SqlState::SYNTAX_ERROR, format!("CREATE {} needs {clause}", kind.noun().to_uppercase()))
}

/// Plans its query, if it has one, as its owner will; notes what it reads, and answers its columns.
pub(super) fn check_query(ctx: &QueryContext, object: &mut Object) -> Result<Arc<[Column]>> {
    let (catalog, noun) = (&ctx.snapshot.catalog, object.def.kind.noun());
    if !object.clauses.blocks().is_empty() {
        report::check_blocks(ctx, object)?;
    }
    let text = if object.def.kind == ObjectKind::Alert {
        Some(observe::query(ctx, object)?)
    } else {
        object.query(catalog)?
    };
    let mut columns = Arc::default();
    if let Some(text) = text {
        let inside = |e| plpgsql::inside(e, &format!("query of {noun} {}", object.def.name));
        let (owner, statement) = (as_owner(ctx, &object.def)?, parser::parse(&text).map_err(inside)?.remove(0));
        let query = match &statement.body {
            Body::Query(query) if query.locks.is_empty() => query,
            _ => return Err(Error::unsupported(format!("the query of the {noun} must only read"))),
        };
        sightline_plan::check_fixed_columns(query)?;
        let planned = sightline_analysis::check_query(&owner, &statement, query, &[])
            .and_then(|_| plan_query(&owner, query, &[]))
            .map_err(inside)?;
        if !planned.parameters.is_empty() {
            return Err(Error::new(SqlState::UNDEFINED_PARAMETER, "there is no parameter $1"));
        }
        (Arc::make_mut(&mut object.def).reads, columns) = (relations_of(&owner, query), planned.columns);
        endpoint::check_stored_reads(catalog, &object.def.reads)?;
        chart::check_parameters(ctx, object)?;
        if object.def.kind == ObjectKind::Model {
            (ModelTrainer::find()?.check_columns)(object, &columns)?;
        }
        if object.def.kind == ObjectKind::Endpoint {
            chart::check_endpoint_columns(&columns)?;
        }
        if matches!(object.def.trigger, Trigger::Change { every: None, .. })
            && !object.def.is_follower()
            && ages(ctx, query, &object.def.reads)?
            && !rule::add_hourly_refresh(object)
        {
            return Err(Error::new(
                SqlState::INVALID_OBJECT_DEFINITION,
                format!(
                    "the query of {noun} \"{}\" changes with time, and ON CHANGE would not see that",
                    object.def.name
                ),
            )
            .hint("Add AND EVERY '1 hour' behind ON CHANGE."));
        }
    }
    if object.def.kind == ObjectKind::Dashboard {
        dashboard::check_controls(ctx, object)?;
    }
    if object.def.kind == ObjectKind::Campaign {
        (CampaignRunner::find()?.check)(ctx, object)?;
    }
    if object.def.kind.has_progress() {
        (ObjectRunner::find(object.def.kind)?.check)(ctx, object, &columns)?;
    }
    let schema =
        |oid| catalog.table(TableId(oid)).map(|t| t.schema).or_else(|| catalog.view(ViewId(oid)).map(|v| v.schema));
    if object.def.depends_on().filter_map(|oid| catalog.schema(schema(oid)?)).any(|schema| is_temporary(&schema.name)) {
        return Err(Error::unsupported(format!("{noun}s must not use temporary tables or views")));
    }
    if matches!(object.def.trigger, Trigger::Change { every: None, .. })
        && let Some(table) = find_external(catalog, catalog.watched_by(&object.def).into_iter().map(|id| id.0))
    {
        let message = format!("ON CHANGE does not see the changes of {} \"{}\"", table.kind.noun(), table.name);
        return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, message)
            .hint("Use EVERY, or load the rows into a table with a pipeline or subscription."));
    }
    if matches!(object.def.trigger, Trigger::Change { .. })
        && !object.def.is_follower()
        && catalog.watched_by(&object.def).into_iter().all(|id| catalog.table(id).is_none())
    {
        return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, "ON CHANGE has no table to watch")
            .hint("Name one with ON CHANGE OF, or use EVERY."));
    }
    Ok(columns)
}

/// Whether a query, or a view among what it reads, asks what time it is.
fn ages(ctx: &QueryContext, query: &sqlparser::ast::Query, reads: &[u32]) -> Result<bool> {
    let clock = |expr: &Expr| {
        if matches!(expr, Expr::Function(call) if reads_clock(call)) {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    };
    for view in reads.iter().filter_map(|oid| ctx.snapshot.catalog.view(ViewId(*oid))) {
        if ages(ctx, &parser::query(&view.query)?, &view.depends_on)? {
            return Ok(true);
        }
    }
    Ok(has_time(query) || walk::expressions(query, clock).is_break())
}
