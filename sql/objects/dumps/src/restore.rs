//! Applies the labels of a dump.

use std::sync::Arc;

use sightline_alerts::alert::silence::{ALL, restore_silences};
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::dump::DumpedStatement;
use sightline_context::catalog::{access, objects};
use sightline_context::object::Object;
use sightline_context::query::{QueryContext, Relation};
use sightline_context::resolve::{resolve_creation, resolve_relation};
use sightline_lifecycle::dump::{FINISH_HINT, Restored, build_warning, invalid_label};
use sightline_lifecycle::kind::{RestorePause, find_handler};
use sightline_lifecycle::record::put_state;
use sightline_lifecycle::statement::restore::{check_restored, store_restored};
use sightline_segments::refresh::Refreshed;
use sightline_session::session::Session;
use sightline_session::statement::restore::run_nested;
use sightline_session::statement::{names, table};
use sightline_storage::catalog::access::{Acl, list_of};
use sightline_storage::catalog::{AccessDef, ObjectDef, Paused, TableDef, TableKind, Trigger};
use sightline_storage::command::Op;
use sightline_syntax::parser::object::{CreateObject, Name, Source, Verb, object_name, written};
use sightline_syntax::parser::{self, Body};
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, RoleId};
use sightline_types::object_kind::ObjectKind;

use crate::finish::{PAUSE_REASON, Pending};
use crate::label::{Contents, Grants, Header, ObjectHeader, TenantHeader, decode_label, name_manual_table};
use crate::roles;

/// The pause reason of an object that stays paused after the restore finishes.
const LASTING_PAUSE_REASON: &str = "restored from a dump";

/// The relation that a label replaces.
struct StandIn {
    oid: u32,
    owner: RoleId,
    /// None for a view.
    table: Option<Arc<TableDef>>,
}

pub(crate) async fn apply_label(session: &mut Session, target: &Name, label: &str) -> Result<()> {
    let (header, sql) = decode_label(label)?;
    let header = match header {
        Header::Tenant(header) => return restore_tenant(session, header, sql).await,
        Header::Object(header) => Some(header),
        Header::PrimaryKey {} => None,
        Header::Table { statements } => return run_statements(session, &statements).await,
    };
    let statements = parser::parse(sql)?;
    let [statement] = statements.as_slice() else { return Err(invalid_label()) };
    match (header, &statement.body) {
        (Some(mut header), Body::Object(object)) => match &object.verb {
            Verb::Create(create) => {
                let statements = std::mem::take(&mut header.statements);
                restore_object(session, target, header, create)?;
                run_statements(session, &statements).await
            }
            _ => Err(invalid_label()),
        },
        (None, Body::AlterTable(_)) => run_nested(session, statement).await,
        _ => Err(invalid_label()),
    }
}

/// Runs feature statements, each with its own search path.
pub(crate) async fn run_statements(session: &mut Session, statements: &[DumpedStatement]) -> Result<()> {
    for dumped in statements {
        let parsed = parser::parse(&dumped.sql)?;
        let [statement] = parsed.as_slice() else { return Err(invalid_label()) };
        if !matches!(statement.body, Body::Feature(_)) {
            return Err(invalid_label());
        }
        let own = session.settings.clone();
        if !dumped.search_path.is_empty() {
            Arc::make_mut(&mut session.settings).set("search_path", Some(&dumped.search_path))?;
        }
        let result = run_nested(session, statement).await;
        session.settings = own;
        result?;
    }
    Ok(())
}

async fn restore_tenant(session: &mut Session, header: TenantHeader, sql: &str) -> Result<()> {
    let ctx = session.write_context()?;
    let created = roles::restore_roles(session, sql).await?;
    for role in header.omitted_passwords.iter().filter(|role| created.contains(role)) {
        let hint = format!("Set one with ALTER ROLE {} PASSWORD.", ident(role));
        session.notice(build_warning(format!("role \"{role}\" is restored without its password"), hint));
    }
    for title in &header.omitted_objects {
        let text = format!("the definition of {title} is not restored: the role that took the dump could not read it");
        session.notice(build_warning(text, "Take the dump as the owner of the database or as a superuser."));
    }
    if !header.silences.is_empty() {
        match authorize(&ctx.identity, Action::SilenceAll) {
            Ok(allowed) => restore_silences(session, allowed, ALL, &header.silences)?,
            Err(_) => session.notice(build_warning(
                "the silences of all alerts are not restored".to_string(),
                "Restore the dump as the owner of the database or as a superuser.",
            )),
        }
    }
    Pending::record_statements(session, header.statements)?;
    // A tenant's owner is set outside the transaction that creates the roles, so it is deferred to the end of the
    // restore.
    match header.owner {
        Some(owner) => Pending::record_owner(session, owner),
        None => Ok(()),
    }
}

fn restore_object(session: &mut Session, target: &Name, header: ObjectHeader, create: &CreateObject) -> Result<()> {
    let (ctx, kind) = (session.context()?, create.kind);
    let stand_in = find_stand_in(&ctx, target, kind)?;
    let (schema, name) = resolve_creation(&ctx, &object_name(&create.name))?;
    let allowed = authorize(&ctx.identity, Action::CreateIn(&*names::schema_by_id(&ctx, schema)?))?;
    // The object will run as its owner.
    authorize(&ctx.identity, Action::GiveTo(stand_in.owner, &objects::role_name(&ctx, stand_in.owner.0)))?;
    for locale in ctx.snapshot.catalog.objects_named(kind, schema, &name) {
        authorize(&ctx.identity, Action::ChangeObject(locale))?;
    }
    // Check the object as the restoring role, because a dump grants the owner's privileges last.
    let def = ObjectDef {
        kind,
        schema,
        name: names::new_name(&name)?,
        owner: ctx.identity.role,
        search_path: header.search_path,
        time_zone: header.time_zone,
        since: ctx.now_us,
        created_at: ctx.now_us,
        ..ObjectDef::default()
    };
    let (title, is_partial) = (format!("{} {}", kind.noun(), written(&create.name)), !Pending::exists(&ctx));
    let mut checked = match check_restored(&ctx, def, create.clauses.clone()) {
        Err(e) if is_partial && kind.is_relation() && e.code() != SqlState::QUERY_CANCELED => {
            let plain =
                if kind == ObjectKind::Segment { "an ordinary table" } else { "one without its REFRESH clause" };
            let warning = build_warning(format!("{title} is restored as {plain}"), "Restore what it needs first.");
            session.notice(warning.detail(e.message()));
            return Ok(());
        }
        checked => checked?,
    };
    if let Some(e) = &checked.query_error {
        let warning = build_warning(format!("the query of {title} fails"), "Correct it with CREATE OR REPLACE.");
        session.notice(warning.detail(e.message()));
    }
    let def = Arc::make_mut(&mut checked.object.def);
    def.paused = header.paused.map(|pause| Paused { at: pause.at, reason: pause.reason });
    let pause = find_handler(kind).spec().restore_pause;
    if def.paused.is_none() && pause == RestorePause::UntilResumed {
        def.paused = Some(Paused { at: ctx.now_us, reason: Some(LASTING_PAUSE_REASON.to_string()) });
    }
    if def.paused.is_none() && (def.trigger != Trigger::Manual || pause == RestorePause::Always) {
        def.paused = Some(Paused { at: ctx.now_us, reason: Some(PAUSE_REASON.to_string()) });
        if is_partial {
            let text = format!("{title} is paused, since this is not the restore of a whole database");
            session.notice(build_warning(text, FINISH_HINT));
        }
    }
    table::drop_relations(session, &ctx, &[stand_in.oid], false)?;
    let def = store_restored(session, allowed, checked, stand_in.owner)?;
    if let Some(columns) = &stand_in.table {
        restore_contents(session, allowed, def.id, columns, header.contents)?;
    }
    let restored = Restored { allowed, def: &def, state: &header.state, name: &written(&create.name), is_partial };
    find_handler(kind).import_state(session, &restored)?;
    if let Some(grants) = &header.grants {
        restore_grants(session, allowed, &def, grants)?;
    }
    if is_partial && header.contents.is_some_and(|contents| contents.manual > 0) {
        let text = format!("the manual inclusions and exclusions of {title} are not applied yet");
        let hint = format!("Restore table \"{}\" too, and run CALL sys.finish_restore().", name_manual_table(&def));
        session.notice(build_warning(text, hint));
    }
    Ok(())
}

/// # Errors
/// 42809 unless the target is a view, or for a segment or materialized view an empty relation of the matching kind.
fn find_stand_in(ctx: &QueryContext, target: &Name, kind: ObjectKind) -> Result<StandIn> {
    let table_kind = if kind == ObjectKind::Segment { TableKind::Ordinary } else { TableKind::MaterializedView };
    let is_empty = |table: &TableDef| ctx.snapshot.tables.get(&table.id).is_some_and(|stored| stored.rows() == 0);
    match resolve_relation(ctx, &object_name(target))? {
        Relation::View(view) if !kind.is_relation() => Ok(StandIn { oid: view.id.0, owner: view.owner, table: None }),
        Relation::Table(table) if kind.is_relation() && table.kind == table_kind && is_empty(&table) => {
            Ok(StandIn { oid: table.id.0, owner: table.owner, table: Some(table) })
        }
        _ => {
            let text = format!("relation {} cannot be replaced by the {} of a dump", written(target), kind.noun());
            Err(Error::new(SqlState::WRONG_OBJECT_TYPE, text).hint("Restore into an empty database."))
        }
    }
}

/// Prepares a segment or materialized view for its rows, and copies the comments on its columns from the stand-in.
fn restore_contents(
    session: &mut Session,
    allowed: Allowed,
    id: ObjectId,
    stand_in: &TableDef,
    contents: Option<Contents>,
) -> Result<()> {
    let ctx = session.context()?;
    let object = Object::by_oid(&ctx.snapshot.catalog, id.0)?;
    let mut table = TableDef::clone(&ctx.snapshot.tables[&object.def.table()].def);
    for column in &mut table.columns {
        column.comment = stand_in.column(&column.name).and_then(|column| column.comment.clone());
    }
    let mut ops = vec![Op::PutTable(table)];
    let has_state = contents.is_some() || object.clauses.source == Some(Source::Static);
    if object.def.kind == ObjectKind::Segment && has_state {
        let query = object.query(&ctx.snapshot.catalog)?.unwrap_or_default();
        let refreshed = Refreshed::create_restored(contents.unwrap_or_default().version, query, ctx.now_us);
        ops.push(put_state(&ctx.snapshot, id, &refreshed));
    }
    session.apply(allowed, ops)?;
    contents.map_or(Ok(()), |contents| Pending::record_relation(session, id, contents))
}

fn restore_grants(session: &mut Session, allowed: Allowed, def: &ObjectDef, grants: &Grants) -> Result<()> {
    let ctx = session.context()?;
    let mut acl = Acl::default();
    // The dump's own GRANT statements restore the other privileges on a relation.
    if def.kind.is_relation() {
        let known = list_of(&ctx.snapshot.catalog.access, def.id.0, def.owner);
        acl = known.unwrap_or_else(|| Acl::usual(def.kind.grantable(), def.owner));
    }
    for text in &grants.items {
        match access::read(&ctx, text) {
            Ok(item) => acl.0.push(item),
            Err(e) => {
                let text = format!("privilege {text} on {} \"{}\" is not restored", def.kind.noun(), def.name);
                session.notice(build_warning(text, "Grant it again.").detail(e.message()));
            }
        }
    }
    let acl = acl.with_owner(names::owner(&ctx, &grants.owner).unwrap_or(def.owner), def.owner);
    session.apply(allowed, vec![Op::PutAccess(AccessDef { object: def.id.0, acl: Some(acl), ..AccessDef::default() })])
}
