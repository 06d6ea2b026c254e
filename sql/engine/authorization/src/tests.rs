//! Who may do what, by role, owner and grant.

use std::sync::Arc;

use sightline_storage::catalog::access::{Access, Acl, AclItem, EVERYBODY};
use sightline_storage::catalog::{AccessDef, ColumnDef};
use sightline_types::ids::{SchemaId, SequenceId, TableId, TenantId};
use sightline_types::privileges::Grantable;
use sightline_types::sql_type::SqlType;

use super::privileges;
use super::*;

const TABLE: TableId = TableId(30_000);
const SEQUENCE: SequenceId = SequenceId(30_001);
const SCHEMA: SchemaId = SchemaId(30_002);
const OWNER: u32 = 1;

fn identity(roles: &[u32]) -> Identity {
    Identity {
        tenant: TenantId(20_000),
        tenant_name: "acme".into(),
        role: RoleId(roles[0]),
        role_name: format!("r{}", roles[0]),
        session_user: format!("r{}", roles[0]),
        roles: roles.iter().copied().map(RoleId).collect(),
        access: Arc::default(),
        database: Privileges::CONNECT,
        superuser: false,
        owner: false,
        create_db: false,
        create_role: false,
        read_files: false,
        write_files: false,
        refreshes: false,
        scope: Scope::All,
        user: None,
    }
}

fn table(owner: u32) -> TableDef {
    let column = |id: u16| ColumnDef {
        id: ColumnId(id),
        name: format!("c{id}"),
        stored_name: format!("c{id}"),
        ty: SqlType::Integer,
        not_null: false,
        default: None,
        identity: None,
        generated: None,
        collation: None,
        missing: None,
        comment: None,
    };
    TableDef {
        id: TABLE,
        schema: SchemaId(2200),
        name: "t".into(),
        owner: RoleId(owner),
        version: 1,
        columns: vec![column(1), column(2)],
        next_column: 3,
        checks: vec![],
        indexes: vec![],
        foreign_keys: vec![],
        partition_by: vec![],
        cluster_by: vec![],
        kind: Default::default(),
        retention_us: None,
        history: Default::default(),
        comment: None,
        created_at: 0,
    }
}

fn refusal(identity: &Identity, action: Action) -> String {
    let error = authorize(identity, action).expect_err("refused");
    assert_eq!(error.code(), SqlState::INSUFFICIENT_PRIVILEGE);
    error.message().to_string()
}

/// The owner's grants: privileges by role, on the whole and on columns.
fn granted(object: u32, kind: Grantable, whole: &[(u32, Privileges)], columns: &[(u16, u32, Privileges)]) -> AccessDef {
    let item = |role: u32, privileges| AclItem {
        grantee: RoleId(role),
        grantor: RoleId(OWNER),
        privileges,
        grantable: Privileges::NONE,
    };
    let mut acl = Acl::usual(kind, RoleId(OWNER));
    acl.0.extend(whole.iter().map(|(role, privileges)| item(*role, *privileges)));
    let columns = columns.iter().map(|(id, role, privileges)| (ColumnId(*id), Acl(vec![item(*role, *privileges)])));
    AccessDef { object, acl: Some(acl), columns: columns.collect(), default_for: None }
}

fn with(identity: Identity, defs: impl IntoIterator<Item = AccessDef>) -> Identity {
    let access = defs.into_iter().map(|def| (def.object, Arc::new(def))).collect::<Access>();
    Identity { access: Arc::new(access), ..identity }
}

#[test]
fn tables_belong_to_their_owner() {
    let (t, other) = (table(1), identity(&[2]));
    assert!(authorize(&identity(&[1]), Action::Insert(&t)).is_ok());
    assert_eq!(refusal(&other, Action::Insert(&t)), "permission denied for table t");
    assert_eq!(refusal(&other, Action::ChangeTable(&t)), "must be owner of table t");
    let relation = Relation::Table(Arc::new(t.clone()));
    assert_eq!(refusal(&other, Action::Read(&relation)), "permission denied for table t");
    assert!(authorize(&identity(&[2, 1]), Action::ChangeTable(&t)).is_ok(), "a member has the owner's rights");
    assert!(authorize(&Identity { owner: true, ..other.clone() }, Action::ChangeTable(&t)).is_ok());
    assert!(authorize(&Identity { superuser: true, ..other }, Action::Truncate(&t)).is_ok());
}

/// Each privilege opens what it is for, and nothing else.
#[test]
fn each_privilege_opens_its_own_action() {
    let t = table(OWNER);
    let relation = Relation::Table(Arc::new(t.clone()));
    let (one, both) = ([ColumnId(1)], [ColumnId(1), ColumnId(2)]);
    let actions = [
        (Privileges::SELECT, vec![Action::Read(&relation), Action::ReadColumns(&t, &both)]),
        (Privileges::INSERT, vec![Action::Insert(&t), Action::InsertColumns(&t, &one), Action::InsertColumns(&t, &[])]),
        (Privileges::UPDATE, vec![Action::UpdateColumns(&t, &both)]),
        (Privileges::DELETE, vec![Action::Delete(&t)]),
        (Privileges::TRUNCATE, vec![Action::Truncate(&t)]),
        (Privileges::REFERENCES, vec![Action::Refer(&t, &one)]),
    ];
    for grantee in [2, EVERYBODY.0] {
        for (privilege, _) in &actions {
            let who = with(identity(&[2]), [granted(TABLE.0, Grantable::Table, &[(grantee, *privilege)], &[])]);
            for (needed, actions) in &actions {
                for action in actions {
                    assert_eq!(authorize(&who, *action).is_ok(), needed == privilege, "{privilege:?} {action:?}");
                }
            }
            assert!(authorize(&who, Action::ChangeTable(&t)).is_err());
        }
    }
}

#[test]
fn columns_are_granted_one_by_one() {
    let t = table(OWNER);
    let relation = Relation::Table(Arc::new(t.clone()));
    let grants = [(1, 2, Privileges::SELECT.and(Privileges::UPDATE))];
    let who = with(identity(&[2]), [granted(TABLE.0, Grantable::Table, &[], &grants)]);
    assert!(authorize(&who, Action::Read(&relation)).is_ok(), "some of it may be read");
    assert_eq!(privileges::unreadable(&who, &relation), [ColumnId(2)]);
    assert!(authorize(&who, Action::ReadColumns(&t, &[ColumnId(1)])).is_ok());
    assert!(authorize(&who, Action::ReadColumns(&t, &[ColumnId(1), ColumnId(2)])).is_err());
    assert!(authorize(&who, Action::UpdateColumns(&t, &[ColumnId(1)])).is_ok());
    assert!(authorize(&who, Action::UpdateColumns(&t, &[ColumnId(2)])).is_err());
    assert!(authorize(&who, Action::InsertColumns(&t, &[ColumnId(1)])).is_err());
    // Nobody needs a right to read nothing.
    assert!(authorize(&identity(&[3]), Action::ReadColumns(&t, &[])).is_ok());
    assert!(privileges::unreadable(&identity(&[OWNER]), &relation).is_empty());
}

#[test]
fn sequences_and_schemas_have_privileges_of_their_own() {
    let sequence = SequenceDef {
        id: SEQUENCE,
        schema: SCHEMA,
        name: "s".into(),
        owner: RoleId(OWNER),
        ty: SqlType::BigInt,
        start: 1,
        increment: 1,
        min: 1,
        max: 9,
        cache: 1,
        cycle: false,
        owned_by: None,
        comment: None,
    };
    let may = |privilege, action| {
        let who = with(identity(&[2]), [granted(SEQUENCE.0, Grantable::Sequence, &[(2, privilege)], &[])]);
        authorize(&who, action).is_ok()
    };
    let (next, now, set) = (Action::Draw(&sequence), Action::UseSequence(&sequence), Action::SetSequence(&sequence));
    assert_eq!([next, now, set].map(|a| may(Privileges::USAGE, a)), [true, true, false]);
    assert_eq!([next, now, set].map(|a| may(Privileges::SELECT, a)), [false, true, false]);
    assert_eq!([next, now, set].map(|a| may(Privileges::UPDATE, a)), [true, false, true]);
    let schema = SchemaDef { id: SCHEMA, name: "x".into(), owner: RoleId(OWNER), comment: None };
    assert_eq!(refusal(&identity(&[2]), Action::UseSchema(&schema)), "permission denied for schema x");
    let who = with(identity(&[2]), [granted(SCHEMA.0, Grantable::Schema, &[(2, Privileges::USAGE)], &[])]);
    assert!(authorize(&who, Action::UseSchema(&schema)).is_ok());
    assert_eq!(refusal(&who, Action::CreateIn(&schema)), "permission denied for schema x");
    let public = SchemaDef { id: sightline_types::ids::PUBLIC_SCHEMA, name: "public".into(), ..schema };
    assert!(authorize(&identity(&[2]), Action::UseSchema(&public)).is_ok(), "everybody may use it");
    assert!(authorize(&identity(&[2]), Action::CreateIn(&public)).is_err());
}

#[test]
fn the_system_catalog_is_for_all() {
    assert!(authorize(&identity(&[9]), Action::Read(&Relation::System("pg_catalog", "pg_class".into()))).is_ok());
}

#[test]
fn tenants_are_made_by_operators() {
    let owner = Identity { owner: true, ..identity(&[1]) };
    assert_eq!(refusal(&owner, Action::CreateTenant), "permission denied to create database");
    assert!(authorize(&Identity { create_db: true, ..identity(&[1]) }, Action::CreateTenant).is_ok());
}

fn role(id: u32, superuser: bool) -> RoleDef {
    RoleDef {
        id: RoleId(id),
        name: "x".into(),
        superuser,
        login: true,
        create_role: false,
        create_db: false,
        verifier: None,
        valid_until: None,
        connection_limit: -1,
        settings: Vec::new(),
        comment: None,
        member_of: Vec::new(),
        admin_of: Vec::new(),
        inherit: true,
    }
}

#[test]
fn only_superusers_make_superusers() {
    let owner = Identity { owner: true, ..identity(&[1]) };
    assert!(authorize(&owner, Action::CreateRole(&role(0, false))).is_ok());
    assert_eq!(refusal(&owner, Action::CreateRole(&role(0, true))), "must be superuser to create or alter superusers");
    assert_eq!(refusal(&identity(&[1]), Action::CreateRole(&role(0, false))), "permission denied to create role");
    let operator = RoleDef { create_db: true, ..role(0, false) };
    let known = "must be superuser to create roles that all databases know";
    assert_eq!(refusal(&owner, Action::CreateRole(&operator)), known);
    assert_eq!(refusal(&owner, Action::GiveTo(RoleId(10), "x")), "must be member of role \"x\"");
    assert!(authorize(&owner, Action::GiveTo(RoleId(1_048_700), "x")).is_ok());
}

#[test]
fn roles_of_the_server_are_granted_by_superusers() {
    let own = role(1_048_700, false);
    let files = RoleDef { name: "pg_read_server_files".into(), ..role(READ_SERVER_FILES.0, false) };
    let owner = Identity { owner: true, ..identity(&[1]) };
    assert!(authorize(&owner, Action::GrantRole(&own, false)).is_ok());
    assert_eq!(
        refusal(&owner, Action::GrantRole(&files, false)),
        "must have admin option on role \"pg_read_server_files\""
    );
    assert!(authorize(&identity(&[1]), Action::GrantRole(&own, true)).is_ok(), "WITH ADMIN OPTION");
    assert!(authorize(&identity(&[1]), Action::GrantRole(&own, false)).is_err());
    assert_eq!(refusal(&owner, Action::BecomeRole(&role(10, true), false)), "permission denied to set role \"x\"");
    assert!(authorize(&owner, Action::BecomeRole(&own, false)).is_ok());
}
