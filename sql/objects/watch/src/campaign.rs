//! Campaigns as objects: their hidden tables, the extension point of the crate that runs them, and what that crate needs of
//! segments and templates.

use std::sync::Arc;

use futures::future::BoxFuture;
use serde_json::Value as Json;
use sightline_context::authorize::Allowed;
use sightline_context::catalog::history;
use sightline_context::catalog::rows::Value;
use sightline_context::object::Object;
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, ExtensionPoint};
use sightline_session::session::Session;
use sightline_storage::catalog::{CONSENTS, ObjectDef, TableDef, TenantCatalog};
use sightline_storage::command::Op;
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::object::campaign::Entry;
use sightline_syntax::parser::object::{Clauses, CreateObject};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType::{self, BigInt, Boolean, Text, TimestampTz};

use crate::record::state;
use crate::refresh::Refreshed;

/// The options of EXECUTE.
pub type ExecuteOptions = [(String, Option<String>)];
/// Returns the rows of DRY RUN, with at most so many samples.
pub type DryRun = for<'a> fn(&'a mut Session, &'a Object, Option<u64>) -> BoxFuture<'a, Result<Vec<Vec<Value>>>>;

/// Checks and controls campaigns.
pub struct CampaignRunner {
    /// Checks the clauses as the owner, and sets what the campaign reads.
    pub check: fn(&QueryContext, &mut Object) -> Result<()>,
    /// Checks the statements of a definition that has just been stored, and creates or adapts its state.
    pub prepare: fn(&mut Session, Allowed, &Arc<ObjectDef>) -> Result<()>,
    /// The operations of a run of its trigger.
    pub start_run: fn(&QueryContext, &Object) -> Result<Vec<Op>>,
    /// Handles the options of EXECUTE. Returns whether a run is to be queued too.
    pub execute: fn(&mut Session, Allowed, &Object, &ExecuteOptions) -> Result<bool>,
    pub dry_run: DryRun,
    /// What a dump holds beside the hidden tables.
    pub export_state: fn(&QueryContext, &Arc<ObjectDef>) -> Result<Json>,
    pub import_state: fn(&QueryContext, &Arc<ObjectDef>, Json) -> Result<Vec<Op>>,
}

impl ExtensionPoint for CampaignRunner {}

impl CampaignRunner {
    pub(crate) fn find() -> Result<&'static CampaignRunner> {
        registry::entries::<CampaignRunner>().first().ok_or_else(|| Error::unsupported("this build has no campaigns"))
    }
}

pub(crate) const DRY_RUN_COLUMNS: [(&str, SqlType); 7] = [
    ("step", Text),
    ("outcome", Text),
    ("count", BigInt),
    ("entity_key", Text),
    ("recipient", Text),
    ("subject", Text),
    ("body", Text),
];

/// A hidden table that each object of a kind can have, and that dumps carry. Its columns are stored, and must not change.
#[derive(Debug)]
pub struct HiddenTable {
    pub(crate) kind: ObjectKind,
    pub(crate) purpose: &'static str,
    pub columns: &'static [(&'static str, SqlType)],
}

pub static ENROLMENTS: HiddenTable = HiddenTable {
    kind: ObjectKind::Campaign,
    purpose: "enrolments",
    columns: &[
        ("entity_key", Text),
        ("enrolment_no", BigInt),
        ("campaign_version", BigInt),
        ("arm", Text),
        ("splits", Text),
        ("state", Text),
        ("exit_reason", Text),
        ("enrolled_at", TimestampTz),
        ("ended_at", TimestampTz),
        ("goal_until", TimestampTz),
        ("traits", Text),
        ("sent", BigInt),
        ("cursors", Text),
        ("step", Text),
        ("next_due_at", TimestampTz),
        ("next_step_at", TimestampTz),
        ("next_send_at", TimestampTz),
        ("send_channel", BigInt),
        ("is_sending", Boolean),
    ],
};

pub static ACTIONS: HiddenTable = HiddenTable {
    kind: ObjectKind::Campaign,
    purpose: "actions",
    columns: &[
        ("action_id", Text),
        ("entity_key", Text),
        ("enrolment_no", BigInt),
        ("step", Text),
        ("channel", Text),
        ("state", Text),
        ("skip_reason", Text),
        ("branch", Text),
        ("attempts", BigInt),
        ("due_at", TimestampTz),
        ("sent_at", TimestampTz),
        ("ended_at", TimestampTz),
        ("provider_status", BigInt),
        ("error", Text),
    ],
};

pub static CONSENT_LOG: HiddenTable = HiddenTable {
    kind: ObjectKind::Entity,
    purpose: CONSENTS,
    columns: &[
        ("entity_key", Text),
        ("purpose", Text),
        ("granted", Boolean),
        ("seq", BigInt),
        ("changed_at", TimestampTz),
        ("changed_by", Text),
        ("source", Text),
    ],
};

impl HiddenTable {
    /// Those that an object can have.
    pub(crate) fn list(def: &ObjectDef) -> impl Iterator<Item = &'static HiddenTable> + use<> {
        let kind = def.kind;
        [&ENROLMENTS, &ACTIONS, &CONSENT_LOG].into_iter().filter(move |table| table.kind == kind)
    }

    pub fn find<'a>(&self, catalog: &'a TenantCatalog, def: &ObjectDef) -> Option<&'a Arc<TableDef>> {
        catalog.hidden_table(&def.hidden_name(self.purpose))
    }

    /// 0 if it does not exist.
    pub fn count_rows(&self, snapshot: &TenantSnapshot, def: &ObjectDef) -> u64 {
        let stored = self.find(&snapshot.catalog, def).and_then(|table| snapshot.tables.get(&table.id));
        stored.map_or(0, |table| table.rows())
    }

    /// The operation that creates it, unless it exists.
    ///
    /// # Errors
    /// None for the tables of this module.
    pub fn create(&self, ctx: &QueryContext, def: &ObjectDef) -> Result<Option<Op>> {
        if self.find(&ctx.snapshot.catalog, def).is_some() {
            return Ok(None);
        }
        let table = history::hidden_table(&def.hidden_name(self.purpose), self.list_columns(), None, ctx.now_us)?;
        Ok(Some(Op::CreateTable(table)))
    }

    pub(crate) fn list_columns(&self) -> impl Iterator<Item = (String, SqlType)> {
        self.columns.iter().map(|(name, ty)| ((*name).to_string(), ty.clone()))
    }
}

/// Whether the clauses are those of a campaign ON SEGMENT, which has no trigger.
pub(crate) fn follows_segment(clauses: &Clauses) -> bool {
    clauses.campaign.as_ref().is_some_and(|campaign| !matches!(campaign.entry, Some((Entry::Members, _))))
}

/// Refuses a NOTIFY that names a channel or template which only campaigns can use.
pub(crate) fn check_routes(catalog: &TenantCatalog, object: &Object) -> Result<()> {
    for route in object.clauses.notify.iter().flatten() {
        check_recipients(&Object::by_oid(catalog, route.channel.oid)?)?;
        if let Some(template) = &route.template
            && let template = Object::by_oid(catalog, template.oid)?
            && template.clauses.for_campaign.is_some()
        {
            let message = format!("template \"{}\" is for campaigns", template.def.name);
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, message));
        }
    }
    Ok(())
}

/// Refuses a new definition, which `ctx` already has, of an object that a campaign or a consent log could then no longer use.
pub(crate) fn check_dependents(ctx: &QueryContext, old: &Object, new: &Object) -> Result<()> {
    let (catalog, id) = (&ctx.snapshot.catalog, new.def.id.0);
    let is_used = |oid: &u32| *oid == id || catalog.object(ObjectId(*oid)).is_some_and(|def| def.named.contains(&id));
    let campaigns = catalog.objects.values().filter(|def| def.kind == ObjectKind::Campaign);
    // Enrolments and consent are stored by key, and would come to mean other people.
    let identify = |object: &Object| (object.clauses.on.as_ref().map(|on| on.oid), object.clauses.key.clone());
    for def in campaigns.filter(|def| def.named.iter().any(is_used)) {
        let problem = match identify(old) == identify(new) {
            true => (CampaignRunner::find()?.check)(ctx, &mut Object::load(def)?).err(),
            false => Some(Error::unsupported("its keys would change")),
        };
        if let Some(e) = problem.filter(|e| e.code() != SqlState::INSUFFICIENT_PRIVILEGE) {
            let (noun, name) = (new.def.kind.noun(), &new.def.name);
            let message = format!("cannot change {noun} {name} because campaign {} depends on it", def.name);
            return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
                .detail(format!("It would fail: {}.", e.message())));
        }
    }
    let has_consents = new.def.kind == ObjectKind::Entity && CONSENT_LOG.count_rows(&ctx.snapshot, &old.def) > 0;
    if has_consents && identify(old) != identify(new) {
        let message = format!("cannot change the table or key of entity {} because it has a consent log", new.def.name);
        return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, message)
            .hint("Create another entity, and copy the consents from sys.consents with sys.set_consent."));
    }
    Ok(())
}

/// # Errors
/// 22023 for a channel that needs addresses and has none of its own.
pub fn check_recipients(channel: &Object) -> Result<()> {
    if (channel.of_type() == "email" || channel.is_gateway()) && channel.option("recipients").is_none() {
        let message = format!("channel \"{}\" has no recipients", channel.def.name);
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
            .hint("Only campaigns can use it. Set the option \"recipients\" with ALTER CHANNEL."));
    }
    Ok(())
}

/// # Errors
/// XX001 if the segment's record is damaged.
pub fn read_segment_version(snapshot: &TenantSnapshot, segment: ObjectId) -> Result<i64> {
    Ok(state::<Refreshed>(snapshot, segment)?.map_or(0, |refreshed| refreshed.version))
}

/// The statement that creates an object, with names for the session's search path.
///
/// # Errors
/// 42601 if a later version has written its clauses.
pub fn show_definition(ctx: &QueryContext, def: &Arc<ObjectDef>) -> Result<CreateObject> {
    crate::statement::definition(ctx, def)
}
