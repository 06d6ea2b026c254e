//! The persisted form of access lists. The bits of privileges are those of [`Privileges`], which never change.

use sightline_types::error::Result;
use sightline_types::ids::{ColumnId, RoleId, SchemaId};

use super::{narrow, required};
use crate::access::{AccessDef, Acl, AclItem, DefaultFor, Grantable, Privileges};

/// An access list; one without items is one of which everything was taken.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct AclMessage {
    #[prost(message, repeated, tag = "1")]
    items: Vec<AclItemMessage>,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct AclItemMessage {
    /// 0 is PUBLIC.
    #[prost(uint32, tag = "1")]
    grantee: u32,
    #[prost(uint32, tag = "2")]
    grantor: u32,
    #[prost(uint32, tag = "3")]
    privileges: u32,
    #[prost(uint32, tag = "4")]
    grantable: u32,
}

/// What was granted of one object.
#[derive(Clone, PartialEq, prost::Message)]
pub struct AccessMessage {
    #[prost(uint32, tag = "1")]
    object: u32,
    #[prost(message, optional, tag = "2")]
    acl: Option<AclMessage>,
    #[prost(message, repeated, tag = "3")]
    columns: Vec<ColumnAclMessage>,
    #[prost(message, optional, tag = "4")]
    default_for: Option<DefaultForMessage>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ColumnAclMessage {
    #[prost(uint32, tag = "1")]
    column: u32,
    #[prost(message, optional, tag = "2")]
    acl: Option<AclMessage>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct DefaultForMessage {
    #[prost(uint32, tag = "1")]
    owner: u32,
    #[prost(uint32, optional, tag = "2")]
    schema: Option<u32>,
    /// As in `pg_default_acl.defaclobjtype`.
    #[prost(string, tag = "3")]
    kind: String,
}

impl From<&Acl> for AclMessage {
    fn from(acl: &Acl) -> AclMessage {
        let item = |i: &AclItem| AclItemMessage {
            grantee: i.grantee.0,
            grantor: i.grantor.0,
            privileges: i.privileges.bits(),
            grantable: i.grantable.bits(),
        };
        AclMessage { items: acl.0.iter().map(item).collect() }
    }
}

impl From<AclMessage> for Acl {
    fn from(acl: AclMessage) -> Acl {
        let item = |i: AclItemMessage| AclItem {
            grantee: RoleId(i.grantee),
            grantor: RoleId(i.grantor),
            privileges: Privileges::of_bits(i.privileges),
            grantable: Privileges::of_bits(i.grantable),
        };
        Acl(acl.items.into_iter().map(item).collect())
    }
}

impl From<&AccessDef> for AccessMessage {
    fn from(def: &AccessDef) -> AccessMessage {
        let column = |(id, acl): &(ColumnId, Acl)| ColumnAclMessage { column: u32::from(id.0), acl: Some(acl.into()) };
        AccessMessage {
            object: def.object,
            acl: def.acl.as_ref().map(AclMessage::from),
            columns: def.columns.iter().map(column).collect(),
            default_for: def.default_for.map(|d| DefaultForMessage {
                owner: d.owner.0,
                schema: d.schema.map(|s| s.0),
                kind: d.kind.letter().map(String::from).unwrap_or_default(),
            }),
        }
    }
}

impl TryFrom<AccessMessage> for AccessDef {
    type Error = sightline_types::error::Error;

    fn try_from(def: AccessMessage) -> Result<AccessDef> {
        const WHAT: &str = "an access list";
        let column = |c: ColumnAclMessage| -> Result<(ColumnId, Acl)> {
            Ok((ColumnId(narrow(c.column, WHAT)?), Acl::from(c.acl.unwrap_or_default())))
        };
        let default_for = |d: DefaultForMessage| -> Result<DefaultFor> {
            let kind = required(d.kind.chars().next().and_then(Grantable::of_letter), WHAT)?;
            Ok(DefaultFor { owner: RoleId(d.owner), schema: d.schema.map(SchemaId), kind })
        };
        Ok(AccessDef {
            object: def.object,
            acl: def.acl.map(Acl::from),
            columns: def.columns.into_iter().map(column).collect::<Result<_>>()?,
            default_for: def.default_for.map(default_for).transpose()?,
        })
    }
}
