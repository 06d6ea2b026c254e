//! The list of signed URLs, and `CALL sys.revoke_link`.
//!
//! A signature is valid without being listed, so signing also works on a replica, and for any number of customers. The list is kept in
//! records, which unlike definitions do not outdate cached plans. It holds neither signatures nor the values of parameters.

use arrow::array::RecordBatch;
use serde::{Deserialize, Serialize};
use sightline_context::answer::Notice;
use sightline_context::authorize::{Action, Allowed, authorize};
use sightline_context::catalog::objects::role;
use sightline_context::catalog::relation::Relation;
use sightline_context::database::find_role;
use sightline_context::digest::identity;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, Registry, SystemRelation};
use sightline_context::stored::{Stored, decode_value, encode_value};
use sightline_session::answer::Answer;
use sightline_session::chart::token::{self, Revocation, Terms};
use sightline_session::chart::{Request, full_name, is_reserved};
use sightline_session::hooks::FeatureStatements;
use sightline_session::session::Session;
use sightline_session::statement::done;
use sightline_storage::catalog::ObjectDef;
use sightline_storage::cluster::SAFEGUARDS_LEVEL;
use sightline_storage::command::{Command, Op, Outcome};
use sightline_storage::records::{Record, RecordKey, RecordKind};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::feature::FeatureStatement;
use sightline_syntax::parser::feature::link::RevokeLink;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ObjectId, RoleId};
use sightline_types::object_kind::ObjectKind;

const PREFIX: &str = "link:";
/// For each role. Records are held in memory, and each costs a commit.
const LISTED_MAX: usize = 1000;
/// A link that lasts less than this is made for one page view. It is just under an hour, which has begun when the link is listed.
const LISTED_LIFETIME_US: i64 = 59 * 60_000_000;
const REVOKING: &str = "revoking a link";
const KINDS: [ObjectKind; 3] = [ObjectKind::Chart, ObjectKind::Dashboard, ObjectKind::Report];

const SHAPE: &str = "15622\tsys\tshared_links\tv
    link_id:text            The argument of `sys.revoke_link`.
    kind:text               `chart`, `dashboard` or `report`.
    schema_name:name        The schema of the object that it shows.
    name:name               That object's name when the link was made.
    fixed:_text             The parameters that have a value in the URL, which the viewer cannot change.
    free:_text              The parameters that the viewer may choose.
    role:name               The role that signed it, and as which it acts.
    created_at:timestamptz  When it was signed.
    expires_at:timestamptz  When it ends at the latest.";

/// The value of a link's record. It names the object as the signature does, since that also opens a new object of the same name.
#[derive(Serialize, Deserialize)]
struct Link {
    kind: String,
    schema: String,
    name: String,
    fixed: Vec<String>,
    free: Vec<String>,
    /// [`token::digest_role`] when it was signed.
    role_digest: String,
    created_us: i64,
    /// [`identify_subject`] when it was signed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    subject: Option<String>,
}

/// A link's record, with the parts of its name: `link:role:expiry:id`.
struct Entry<'a> {
    key: &'a RecordKey,
    record: &'a Record,
    role: RoleId,
    expires_us: i64,
    id: &'a str,
}

pub(crate) fn register(registry: &mut Registry) {
    let description =
        "The [signed URLs](dashboards.md#listing-and-revoking-links) that the role has made, and those of its objects.";
    registry.add(SystemRelation::declare(Exposure::Nothing, SHAPE, build_rows, description));
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<RevokeLink>().is_some(),
        run: |session, statement| Box::pin(async move { revoke_link(session, statement) }),
        columns: |_| None,
    });
}

fn list_entries(snapshot: &TenantSnapshot) -> impl Iterator<Item = Entry<'_>> {
    let prefix = RecordKey { kind: RecordKind::State, object: ObjectId(0), name: PREFIX.to_string() };
    snapshot.records.list_prefixed(prefix).filter_map(|(key, record)| {
        let mut parts = key.name.strip_prefix(PREFIX)?.split(':');
        let (role, expires_us) = (RoleId(parts.next()?.parse().ok()?), parts.next()?.parse().ok()?);
        Some(Entry { key, record, role, expires_us, id: parts.next()? })
    })
}

/// The signature in a URL, or else the whole text.
fn extract_pass(link: &str) -> &str {
    let find_signature = |argument| str::strip_prefix(argument, token::SIGNATURE)?.strip_prefix('=');
    link.trim().split(['?', '&', '#']).filter_map(find_signature).next_back().unwrap_or(link.trim())
}

/// Adds a URL that has just been signed to `sys.shared_links`, and returns it. It is listed even if the transaction rolls back,
/// because it is valid even then. If it cannot be listed, the client gets a warning.
///
/// # Errors
/// 57014.
pub fn record_link(ctx: &QueryContext, request: &Request, terms: &Terms, url: String) -> Result<String> {
    let now_us = ctx.database.engine.clock().now_us();
    let pass = token::summarize_pass(ctx, extract_pass(&url));
    let Some(pass) = pass.filter(|pass| terms.delegate.is_none() && pass.expires_us - now_us > LISTED_LIFETIME_US)
    else {
        return Ok(url);
    };
    let signer = find_role(&ctx.meta, Some(&ctx.snapshot.catalog), &pass.role_name)?;
    let def = request.object(ctx)?;
    let is_fixed =
        |(name, value): &&(String, String)| !value.is_empty() && !is_reserved(name) && !terms.free.contains(name);
    let link = Link {
        kind: def.kind.noun().to_string(),
        schema: full_name(ctx, &def).swap_remove(0),
        name: def.name.clone(),
        fixed: request.arguments.iter().filter(is_fixed).map(|(name, _)| name.clone()).collect(),
        free: terms.free.clone(),
        role_digest: token::digest_role(&signer),
        created_us: now_us,
        subject: identify_subject(ctx),
    };
    let name = format!("{PREFIX}{}:{}:{}", signer.id.0, pass.expires_us, pass.id);
    let key = RecordKey { kind: RecordKind::State, object: ObjectId(0), name };
    if let Err(e) = ctx.wait_for(store_link(ctx, key, signer.id, &link)) {
        ctx.limits.check()?;
        let warning = Notice::warning(SqlState::new("01000"), "the link works, but is not listed in sys.shared_links");
        let hint = "To revoke it, pass its URL to sys.revoke_link.";
        ctx.limits.push_notice_once(warning.detail(format!("The cause is: {}.", e.message())).hint(hint));
    }
    Ok(url)
}

/// Also removes the records of expired links.
async fn store_link(ctx: &QueryContext, key: RecordKey, signer: RoleId, link: &Link) -> Result<()> {
    ctx.limits.require_home("the listing of a link")?;
    let (engine, tenant) = (&ctx.database.engine, ctx.identity.tenant);
    // Only a removal can lose a race, and then another session has made it.
    loop {
        let snapshot = engine.snapshot(tenant)?;
        let (expired, current): (Vec<_>, Vec<_>) =
            list_entries(&snapshot).partition(|entry| entry.expires_us <= link.created_us);
        if current.iter().filter(|entry| entry.role == signer).count() >= LISTED_MAX {
            let message = format!("at most {LISTED_MAX} links of a role are listed");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
        }
        let removals = expired.iter().take(LISTED_MAX).map(|entry| snapshot.records.change(entry.key.clone(), None));
        let changes = removals.chain([snapshot.records.change(key.clone(), Some(encode_value(link)))]);
        let command = Command::new(Some(tenant), link.created_us, snapshot.index, changes.map(Op::PutRecord).collect());
        if let Outcome::Applied(_) = engine.propose(command.within(Some(ctx.limits.tenure()))).await? {
            return Ok(());
        }
    }
}

fn find_object<'a>(ctx: &'a QueryContext, link: &Link) -> Option<&'a ObjectDef> {
    let (catalog, kind) = (&ctx.snapshot.catalog, KINDS.into_iter().find(|kind| kind.noun() == link.kind)?);
    let id = catalog.objects_named(kind, catalog.schemas.get(&link.schema)?.id, &link.name).first()?.id;
    catalog.object(id).map(AsRef::as_ref)
}

/// A digest of the session's user at an identity provider. Unlike the claims, it stays the same from login to login.
fn identify_subject(ctx: &QueryContext) -> Option<String> {
    ctx.login().provider.as_ref().map(identity)
}

/// A link is managed by the role that signed it, and by the owner of what it shows.
fn authorize_link(ctx: &QueryContext, signer: RoleId, link: Option<&Link>) -> Result<Allowed> {
    // The customers who share a role must not learn of each other's links.
    match identify_subject(ctx) {
        Some(own) if link.is_some_and(|link| link.subject.as_ref() == Some(&own)) => {
            ctx.login().require_full_scope(REVOKING)?
        }
        _ => ctx.login().require_unnarrowed(REVOKING)?,
    }
    let owner = link.and_then(|link| find_object(ctx, link)).map_or(signer, |def| def.owner);
    let act_for = |role| authorize(&ctx.identity, Action::ActFor(role, "permission denied to revoke this link"));
    act_for(signer).or_else(|_| act_for(owner))
}

fn build_rows(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Vec::new();
    for Entry { record, role: signer, expires_us, id, .. } in list_entries(&ctx.snapshot) {
        let link: Link = decode_value(&record.value)?;
        let Some(signer) = role(ctx, signer.0).filter(|signer| token::digest_role(signer) == link.role_digest) else {
            continue;
        };
        if expires_us > ctx.now_us && authorize_link(ctx, signer.id, Some(&link)).is_ok() {
            rows.push(Ok(vec![
                id.to_string().into(),
                link.kind.into(),
                link.schema.into(),
                link.name.into(),
                link.fixed.into(),
                link.free.into(),
                (&signer.name).into(),
                link.created_us.into(),
                expires_us.into(),
            ]));
        }
    }
    relation.of(rows)
}

/// Also forgets the revocations of links that have expired since.
fn revoke_link(session: &mut Session, statement: &dyn FeatureStatement) -> Result<Answer> {
    let call = statement.downcast::<RevokeLink>().ok_or_else(|| Error::internal("not a call of revoke_link"))?;
    let given = call.link.as_ref().map_or("", |link| extract_pass(link.reveal()));
    let ctx = session.write_context()?;
    if ctx.login().provider.is_none() {
        ctx.login().require_unnarrowed(REVOKING)?;
    }
    // An older node would go on accepting the link.
    ctx.meta.require_level(SAFEGUARDS_LEVEL)?;
    let pass = token::summarize_pass(&ctx, given);
    let id = pass.as_ref().map_or(given, |pass| &pass.id);
    let entry = list_entries(&ctx.snapshot).find(|entry| entry.id == id);
    let (allowed, expires_us) = match (&entry, &pass) {
        (Some(entry), _) => {
            (authorize_link(&ctx, entry.role, Some(&decode_value(&entry.record.value)?))?, entry.expires_us)
        }
        (None, Some(pass)) => {
            let signer =
                find_role(&ctx.meta, Some(&ctx.snapshot.catalog), &pass.role_name).map_err(|_| refuse_unknown())?;
            (authorize_link(&ctx, signer.id, None)?, pass.expires_us)
        }
        (None, None) => return Err(refuse_unknown()),
    };
    let definitions = &ctx.snapshot.catalog.definitions;
    let mut ops = vec![Revocation { expires_us }.put(definitions, 0, id)];
    ops.extend(entry.map(|entry| Op::PutRecord(ctx.snapshot.records.change(entry.key.clone(), None))));
    for old in definitions.list_kind(Revocation::KIND).filter(|old| old.name != id) {
        if decode_value::<Revocation>(&old.value)?.expires_us <= ctx.now_us {
            ops.push(Op::DropDefinition(old.id));
        }
    }
    session.apply(allowed, ops)?;
    Ok(done("CALL"))
}

fn refuse_unknown() -> Error {
    Error::new(SqlState::UNDEFINED_OBJECT, "the link does not exist")
        .hint("Pass a link_id of sys.shared_links, or a whole signed URL of this database.")
}
