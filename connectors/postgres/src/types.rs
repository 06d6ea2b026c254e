//! Maps the types of the remote server to local ones.

use std::collections::HashMap;

use sightline_types::error::Result;
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::{Precise, SqlType};

use crate::connection::Connection;

/// From here on, an OID means different types on different servers.
const FIRST_UNSTABLE_OID: u32 = 8000;
/// What PostgreSQL adds to the modifier of a variable-length type.
const MODIFIER_OFFSET: i32 = 4;

#[derive(Clone, Copy)]
pub(crate) struct RemoteType {
    pub(crate) oid: u32,
    pub(crate) modifier: i32,
}

impl RemoteType {
    /// Returns the same type, if both sides have it built in.
    pub(crate) fn find_builtin(self) -> Option<SqlType> {
        let ty = SqlType::from_oid(self.oid).filter(|_| self.oid < FIRST_UNSTABLE_OID)?;
        Some(apply_modifier(ty, self.modifier))
    }

    /// Returns the type of a local column that can store all values.
    pub(crate) fn map_to_local(self) -> SqlType {
        self.find_builtin().map_or(SqlType::Text, replace_catalog_type)
    }
}

fn apply_modifier(ty: SqlType, modifier: i32) -> SqlType {
    let size = u32::try_from(modifier.saturating_sub(MODIFIER_OFFSET)).ok();
    let digits = u8::try_from(modifier).ok().filter(|digits| *digits <= 6);
    match (ty, digits) {
        (SqlType::Array(item), _) => SqlType::Array(Box::new(apply_modifier(*item, modifier))),
        (SqlType::Varchar(_), _) => SqlType::Varchar(size),
        (SqlType::Char(_), _) => SqlType::Char(size),
        // The scale is an 11-bit signed number.
        (SqlType::Numeric(_), _) => {
            SqlType::Numeric(size.map(|size| ((size >> 16) as u16, ((size & 0x7ff) as i16 ^ 0x400) - 0x400)))
        }
        (SqlType::Time, Some(digits)) => SqlType::Precise(Precise::Time(digits)),
        (SqlType::Timestamp, Some(digits)) => SqlType::Precise(Precise::Timestamp(digits)),
        (SqlType::TimestampTz, Some(digits)) => SqlType::Precise(Precise::TimestampTz(digits)),
        (ty, _) => ty,
    }
}

/// Replaces the types that a user's table cannot have, or whose values name remote objects.
fn replace_catalog_type(ty: SqlType) -> SqlType {
    match ty {
        SqlType::Array(item) => SqlType::Array(Box::new(replace_catalog_type(*item))),
        SqlType::Oid => SqlType::BigInt,
        // Its text and its number of decimals depend on the remote locale.
        SqlType::Extension(ExtensionType::Money, _) => SqlType::Text,
        SqlType::Reg(_) | SqlType::Name | SqlType::InternalChar | SqlType::Unknown | SqlType::Void => SqlType::Text,
        ty => ty,
    }
}

/// The base type of each domain.
pub(crate) struct Domains(HashMap<u32, RemoteType>);

impl Domains {
    pub(crate) async fn load(connection: &mut Connection) -> Result<Domains> {
        let mut bases = HashMap::new();
        for row in connection.query("SELECT oid, typbasetype, typtypmod FROM pg_type WHERE typtype = 'd'").await? {
            bases.insert(row.parse(0)?, RemoteType { oid: row.parse(1)?, modifier: row.parse(2)? });
        }
        Ok(Domains(bases))
    }

    pub(crate) fn resolve(&self, ty: RemoteType) -> RemoteType {
        let bases = std::iter::successors(Some(ty), |ty| self.0.get(&ty.oid).copied());
        bases.take(self.0.len() + 1).last().unwrap_or(ty)
    }
}
