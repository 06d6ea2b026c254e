//! The relations of `sys` that list credentials. A session sees those that it may drop; a narrowed one sees only its own.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::role_name;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::login::list_sessions;
use sightline_context::query::QueryContext;
use sightline_context::registry::{Exposure, SystemRelation};
use sightline_context::stored::{Stored, decode_value};
use sightline_types::error::Result;
use sightline_types::ids::RoleId;

use super::{authorize_credentials, authorize_session};
use crate::factor::SecondFactor;
use crate::keys::ApiKey;
use crate::realm::Realm;
use crate::registration::{count_members, find_registration};
use crate::sessions::SessionRecord;

pub(super) const RELATIONS: [SystemRelation; 5] = [
    SystemRelation::declare(
        Exposure::Nothing,
        "15250\tsys\tapi_keys\tv
        name:name                The key's name.
        role:name                The role that the key acts as.
        key_id:text              The key's public identifier.
        scope:text               `read`, `write`, `ingest`, `endpoints` or `all`.
        claims:jsonb             The key's [claims](authentication.md#claims), as an object.
        valid_until:timestamptz  When the key expires; NULL for never.
        active:bool              False if the key or its role has expired, or the role has lost LOGIN.
        created_at:timestamptz   When the key was created.
        created_by:name          The role that created the key.",
        build_keys,
        "The API keys that the current role may drop, without their secrets.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15251\tsys\tsessions\tv
        id:text                   The identifier that DROP SESSION takes.
        role:name                 The role that logged in.
        subject:text              The user at the identity provider; NULL for other logins.
        device:text               The `device` given at login, or else the `User-Agent` header.
        address:text              The client's IP address, if known.
        created_at:timestamptz    The time of the login.
        refreshed_at:timestamptz  When the newest refresh token was issued.
        expires_at:timestamptz    When its tokens can no longer be refreshed.
        is_current:bool           Whether this statement runs in that session.",
        build_sessions,
        "The login sessions of the HTTP API that the current role may end. Connections are in `pg_stat_activity`.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15252\tsys\tsecond_factors\tv
        role:name                The role that has enrolled.
        confirmed:bool           Whether CONFIRM TOTP has completed the enrolment.
        recovery_codes:int4      The number of unused recovery codes.
        enrolled_at:timestamptz  The time of ENROLL TOTP.",
        build_factors,
        "The roles that have enrolled a TOTP device, and how many recovery codes each has left.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15253\tsys\tregistration\tv
        role:name         The role that new users become members of.
        members:int8      How many members it has now.
        max_members:int8  The number of members at which registration stops.",
        build_registration,
        "The role that self-registered users join. It has no row while registration is off.",
    ),
    SystemRelation::declare(
        Exposure::Nothing,
        "15254\tsys\tusers\tv
        name:name                The role's name.
        login:bool               Whether it has LOGIN.
        superuser:bool           Whether it has SUPERUSER.
        create_role:bool         Whether it has CREATEROLE.
        connection_limit:int4    The most connections that it may have; -1 for no limit.
        valid_until:timestamptz  When its password expires; NULL for never.
        roles:_text              The roles that it is a direct member of, sorted.",
        build_users,
        "The roles of `pg_roles` that are not predefined, each with the roles that were granted to it.",
    ),
];

fn build_keys(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = ["name", "role", "key_id", "scope", "claims", "valid_until", "active", "created_at", "created_by"];
    let (mut rows, realm, login) = (Rows::new(relation, names), Realm::of_statement(ctx), ctx.login());
    for definition in ctx.snapshot.catalog.definitions.list_kind(ApiKey::KIND) {
        let role = realm.find_role_by_id(RoleId(definition.subject));
        let Some(role) = role.filter(|role| authorize_credentials(ctx, role).is_ok()) else { continue };
        let key: ApiKey = decode_value(&definition.value)?;
        if is_confined(ctx) && login.key.as_ref() != Some(&key.id) {
            continue;
        }
        rows.push([
            (&key.name).into(),
            (&role.name).into(),
            (&key.id).into(),
            key.scope.name().into(),
            Value::json(&key.claims),
            key.valid_until.into(),
            key.is_active(&realm, role).into(),
            key.created_at.into(),
            key.created_by.into(),
        ]);
    }
    rows.finish()
}

/// Keys of one role may belong to different customers, who must not learn of each other.
fn is_confined(ctx: &QueryContext) -> bool {
    (ctx.login().key.is_some() || ctx.login().delegation.is_some()) && ctx.login().is_narrowed()
}

fn build_sessions(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names =
        ["id", "role", "subject", "device", "address", "created_at", "refreshed_at", "expires_at", "is_current"];
    let (mut rows, realm) = (Rows::new(relation, names), Realm::of_statement(ctx));
    for (id, stored) in list_sessions(&ctx.snapshot.records).filter(|_| !is_confined(ctx)) {
        ctx.limits.check()?;
        let record: SessionRecord = decode_value(&stored.value)?;
        let role = record.find_role(&realm)?;
        let Some(role) = role.filter(|role| authorize_session(ctx, role, record.provider.as_ref()).is_ok()) else {
            continue;
        };
        rows.push([
            id.to_string().into(),
            (&role.name).into(),
            record.provider.map(|external| external.subject).into(),
            record.device.into(),
            record.address.map(|address| address.to_string()).into(),
            record.created_at.into(),
            record.refreshed_at.into(),
            record.expires_at.into(),
            (ctx.login().session.as_deref() == Some(id)).into(),
        ]);
    }
    rows.finish()
}

fn build_factors(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["role", "confirmed", "recovery_codes", "enrolled_at"]);
    let realm = Realm::of_statement(ctx);
    let catalogs = [&ctx.meta.definitions, &ctx.snapshot.catalog.definitions];
    for definition in catalogs.into_iter().flat_map(|definitions| definitions.list_kind(SecondFactor::KIND)) {
        let role = realm.find_role_by_id(RoleId(definition.subject));
        let Some(role) = role.filter(|role| authorize_credentials(ctx, role).is_ok()) else { continue };
        let factor: SecondFactor = decode_value(&definition.value)?;
        let left = u32::try_from(factor.recovery_codes.len()).ok();
        rows.push([(&role.name).into(), factor.confirmed.into(), left.into(), factor.enrolled_at.into()]);
    }
    rows.finish()
}

fn build_registration(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let (mut rows, realm) = (Rows::new(relation, ["role", "members", "max_members"]), Realm::of_statement(ctx));
    if let Some((role, registration)) = find_registration(&realm)? {
        let members = u32::try_from(count_members(&realm, role.id)).ok();
        rows.push([(&role.name).into(), members.into(), registration.max_members.into()]);
    }
    rows.finish()
}

fn build_users(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = ["name", "login", "superuser", "create_role", "connection_limit", "valid_until", "roles"];
    let mut rows = Rows::new(relation, names);
    for role in ctx.meta.roles.values().chain(ctx.snapshot.catalog.roles.values()) {
        let mut granted = role.member_of.iter().map(|id| role_name(ctx, id.0).into_owned()).collect::<Vec<_>>();
        granted.sort();
        rows.push([
            (&role.name).into(),
            role.login.into(),
            role.superuser.into(),
            role.create_role.into(),
            role.connection_limit.into(),
            role.valid_until.into(),
            granted.into(),
        ]);
    }
    rows.finish()
}
