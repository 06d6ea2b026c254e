//! Who may do what with an object: PostgreSQL's access lists (<https://www.postgresql.org/docs/15/ddl-priv.html>).
//!
//! What was granted lies beside the definitions, by the OID of the object: an object that nobody has granted anything of
//! has no entry, and its privileges are those of its kind ([`Acl::usual`]). So a directory from before GRANT is one in
//! which nothing was granted. The rules of GRANT and REVOKE are here as well, since apply needs them, too: a new object
//! takes what its owner's defaults say, and a change of the owner changes the list.

use std::collections::BTreeMap;
use std::sync::Arc;

use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{ColumnId, PUBLIC_SCHEMA, RoleId, SchemaId};
pub use sightline_types::privileges::{Grantable, Privileges};

use super::TenantCatalog;

/// PUBLIC in an access list.
pub const EVERYBODY: RoleId = RoleId(0);
/// PostgreSQL's `invalid_grant_operation`.
pub const INVALID_GRANT: SqlState = SqlState::new("0LP01");

/// What one role has given to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AclItem {
    /// Who has it; [`EVERYBODY`] for PUBLIC.
    pub grantee: RoleId,
    pub grantor: RoleId,
    pub privileges: Privileges,
    /// Those that he may give to others: WITH GRANT OPTION.
    pub grantable: Privileges,
}

/// An access list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Acl(pub Vec<AclItem>);

impl Acl {
    /// The list of an object of which nothing was granted or revoked.
    pub fn usual(kind: Grantable, owner: RoleId) -> Acl {
        let item = |grantee, privileges| AclItem { grantee, grantor: owner, privileges, grantable: Privileges::NONE };
        let own = if kind == Grantable::Column { Privileges::NONE } else { kind.all() };
        let items = [item(EVERYBODY, kind.of_everybody()), item(owner, own)];
        Acl(items.into_iter().filter(|i| !i.privileges.is_empty()).collect())
    }

    /// What somebody may do who is `any` of the roles, and what of it he may give to others. An owner may give all, also
    /// what he has taken from himself.
    pub fn held(&self, owner: RoleId, any: impl Fn(RoleId) -> bool) -> (Privileges, Privileges) {
        let own = if any(owner) { Privileges(u16::MAX) } else { Privileges::NONE };
        let items = self.0.iter().filter(|i| i.grantee == EVERYBODY || any(i.grantee));
        items.fold((Privileges::NONE, own), |(held, grantable), i| (held.and(i.privileges), grantable.and(i.grantable)))
    }

    /// Adds to what somebody has given.
    ///
    /// # Errors
    /// 0LP01 for options that would go back to who they come from.
    pub fn grant(&self, item: AclItem, owner: RoleId) -> Result<Acl> {
        if !item.grantable.is_empty() {
            self.no_circle(item, owner)?;
        }
        let mut acl = self.clone();
        match acl.0.iter_mut().find(|i| i.grantee == item.grantee && i.grantor == item.grantor) {
            Some(known) => {
                known.privileges = known.privileges.and(item.privileges);
                known.grantable = known.grantable.and(item.grantable);
            }
            None => acl.0.push(item),
        }
        acl.0.retain(|i| !i.privileges.is_empty() || !i.grantable.is_empty());
        Ok(acl)
    }

    /// Takes away what somebody has given, and with `cascade` what was given on by virtue of it.
    ///
    /// # Errors
    /// 2BP01 without `cascade` if something was given on.
    pub fn revoke(&self, item: AclItem, owner: RoleId, cascade: bool) -> Result<Acl> {
        let mut acl = self.clone();
        let Some(known) = acl.0.iter_mut().find(|i| i.grantee == item.grantee && i.grantor == item.grantor) else {
            return Ok(acl);
        };
        let lost = known.grantable.common(item.grantable);
        known.privileges = known.privileges.without(item.privileges);
        known.grantable = known.grantable.without(item.grantable);
        acl.0.retain(|i| !i.privileges.is_empty() || !i.grantable.is_empty());
        acl.without_given_on(item.grantee, lost, owner, cascade)
    }

    /// What a role has given to others goes with its options.
    fn without_given_on(self, role: RoleId, lost: Privileges, owner: RoleId, cascade: bool) -> Result<Acl> {
        if role == owner {
            return Ok(self);
        }
        // It may have them from somebody else as well.
        let lost = lost.without(self.held(owner, |r| r == role).1);
        let given = self.0.iter().find(|i| i.grantor == role && !i.privileges.common(lost).is_empty()).copied();
        let Some(given) = given else { return Ok(self) };
        if !cascade {
            return Err(Error::new(SqlState::DEPENDENT_OBJECTS_STILL_EXIST, "dependent privileges exist")
                .hint("Use CASCADE to revoke them too."));
        }
        let item = AclItem { privileges: lost, grantable: lost, ..given };
        self.revoke(item, owner, cascade)?.without_given_on(role, lost, owner, cascade)
    }

    /// Whoever gives options must have them also without what comes from whom he gives them to.
    fn no_circle(&self, item: AclItem, owner: RoleId) -> Result<()> {
        if item.grantor == owner {
            return Ok(());
        }
        let mut rest = self.clone();
        while let Some(known) = rest.0.iter().find(|i| i.grantee == item.grantee && !i.grantable.is_empty()).copied() {
            rest = rest.revoke(known, owner, true)?;
        }
        let (_, own) = rest.held(owner, |role| role == item.grantor);
        if own.has(item.grantable) {
            return Ok(());
        }
        Err(Error::new(INVALID_GRANT, "grant options cannot be granted back to your own grantor"))
    }

    /// The list for another owner, who takes the place of the old one.
    #[must_use]
    pub fn with_owner(&self, old: RoleId, new: RoleId) -> Acl {
        let role = |role: RoleId| if role == old { new } else { role };
        let mut acl = Acl::default();
        for item in &self.0 {
            let item = AclItem { grantee: role(item.grantee), grantor: role(item.grantor), ..*item };
            match acl.0.iter_mut().find(|i| i.grantee == item.grantee && i.grantor == item.grantor) {
                Some(known) => {
                    known.privileges = known.privileges.and(item.privileges);
                    known.grantable = known.grantable.and(item.grantable);
                }
                None => acl.0.push(item),
            }
        }
        acl
    }

    /// In the order of default privileges, and of what comes from them: by who has something, PUBLIC first.
    #[must_use]
    pub fn sorted(mut self) -> Acl {
        self.0.sort_by_key(|i| (i.grantee, i.grantor));
        self
    }

    /// Whether a role has, or has given, something.
    pub fn names(&self, role: RoleId) -> bool {
        self.0.iter().any(|i| i.grantee == role || i.grantor == role)
    }

    /// Whether both say the same, in whatever order.
    fn is_like(&self, other: &Acl) -> bool {
        self.0.len() == other.0.len() && self.0.iter().all(|i| other.0.contains(i))
    }
}

/// What was granted of one object, or what is to be granted of new ones.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AccessDef {
    /// The OID of the object; of default privileges their own, 0 for new ones.
    pub object: u32,
    /// None as long as nobody has changed it: then it is that of its kind.
    pub acl: Option<Acl>,
    /// Those of columns that have one, by their numbers.
    pub columns: Vec<(ColumnId, Acl)>,
    /// ALTER DEFAULT PRIVILEGES.
    pub default_for: Option<DefaultFor>,
}

/// Which new objects get default privileges.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DefaultFor {
    /// Who makes them.
    pub owner: RoleId,
    /// In this schema, beside those that they get anywhere; none for all schemas.
    pub schema: Option<SchemaId>,
    pub kind: Grantable,
}

/// What was granted in a tenant, by the OID of the object.
pub type Access = BTreeMap<u32, Arc<AccessDef>>;

impl AccessDef {
    /// Whether it says nothing.
    pub fn is_empty(&self) -> bool {
        self.acl.is_none() && self.columns.is_empty()
    }

    /// The list of a column.
    pub fn column(&self, id: ColumnId) -> Option<&Acl> {
        self.columns.iter().find(|(known, _)| *known == id).map(|(_, acl)| acl)
    }

    /// All of its lists.
    pub fn lists(&self) -> impl Iterator<Item = &Acl> {
        self.acl.iter().chain(self.columns.iter().map(|(_, acl)| acl))
    }

    /// The same for another owner.
    pub fn with_owner(&self, old: RoleId, new: RoleId) -> AccessDef {
        let column = |(id, acl): &(ColumnId, Acl)| (*id, acl.with_owner(old, new));
        AccessDef {
            acl: self.acl.as_ref().map(|acl| acl.with_owner(old, new)),
            columns: self.columns.iter().map(column).collect(),
            ..self.clone()
        }
    }
}

/// The access list of an object, if it has one. Everybody may use the schema `public`, which nobody had to grant.
pub fn list_of(access: &Access, object: u32, owner: RoleId) -> Option<Acl> {
    let known = access.get(&object).and_then(|def| def.acl.clone());
    known.or_else(|| {
        let item = |grantee, privileges| AclItem { grantee, grantor: owner, privileges, grantable: Privileges::NONE };
        let all = item(owner, Grantable::Schema.all());
        (object == PUBLIC_SCHEMA.0).then(|| Acl(vec![all, item(EVERYBODY, Privileges::USAGE)]))
    })
}

impl TenantCatalog {
    /// The default privileges that a role has said for new objects of a kind, for a schema or for all.
    pub fn default_access(&self, wanted: &DefaultFor) -> Option<&Arc<AccessDef>> {
        self.access.values().find(|def| def.default_for.as_ref() == Some(wanted))
    }

    /// The access list of an object that this role makes now; none for the usual one.
    pub fn acl_of_new(&self, owner: RoleId, schema: Option<SchemaId>, kind: Grantable) -> Option<Acl> {
        let of = |schema| {
            let def = self.default_access(&DefaultFor { owner, schema, kind });
            def.and_then(|def| def.acl.clone())
        };
        let everywhere = of(None);
        let here = schema.and_then(|schema| of(Some(schema)));
        if everywhere.is_none() && here.is_none() {
            return None;
        }
        let usual = Acl::usual(kind, owner);
        let mut acl = everywhere.unwrap_or_else(|| usual.clone());
        for item in here.iter().flat_map(|acl| &acl.0) {
            // Who gives something by default is the owner: that is no circle.
            acl = acl.grant(*item, owner).unwrap_or(acl);
        }
        (!acl.is_like(&usual)).then(|| acl.sorted())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWNER: RoleId = RoleId(1);

    fn item(grantor: u32, grantee: u32, privileges: Privileges, option: bool) -> AclItem {
        let grantable = if option { privileges } else { Privileges::NONE };
        AclItem { grantee: RoleId(grantee), grantor: RoleId(grantor), privileges, grantable }
    }

    #[test]
    fn what_was_given_on_goes_with_its_option() {
        let acl = Acl::usual(Grantable::Table, OWNER);
        let acl = acl.grant(item(1, 2, Privileges::SELECT, true), OWNER).unwrap();
        let acl = acl.grant(item(2, 3, Privileges::SELECT, true), OWNER).unwrap();
        let acl = acl.grant(item(3, 4, Privileges::SELECT, false), OWNER).unwrap();
        assert!(acl.held(OWNER, |r| r == RoleId(4)).0.has(Privileges::SELECT));
        let taken = item(1, 2, Privileges::SELECT, true);
        let refused = acl.revoke(taken, OWNER, false).unwrap_err();
        assert_eq!(refused.code(), SqlState::DEPENDENT_OBJECTS_STILL_EXIST);
        assert_eq!(acl.revoke(taken, OWNER, true).unwrap(), Acl::usual(Grantable::Table, OWNER));
        let back = acl.grant(item(3, 2, Privileges::SELECT, true), OWNER).unwrap_err();
        assert_eq!(back.code(), INVALID_GRANT);
    }

    #[test]
    fn a_second_giver_keeps_what_was_given_on() {
        let acl = Acl::usual(Grantable::Table, OWNER);
        let acl = acl.grant(item(1, 2, Privileges::SELECT, true), OWNER).unwrap();
        let acl = acl.grant(item(1, 3, Privileges::SELECT, true), OWNER).unwrap();
        let acl = acl.grant(item(3, 2, Privileges::SELECT, true), OWNER).unwrap();
        let acl = acl.grant(item(2, 4, Privileges::SELECT, false), OWNER).unwrap();
        let acl = acl.revoke(item(1, 2, Privileges::SELECT, true), OWNER, false).unwrap();
        assert!(acl.names(RoleId(4)));
    }

    #[test]
    fn an_owner_gives_what_he_has_taken_from_himself() {
        let acl = Acl::usual(Grantable::Table, OWNER);
        let acl = acl.revoke(item(1, 1, Privileges::SELECT, true), OWNER, false).unwrap();
        let (held, grantable) = acl.held(OWNER, |r| r == OWNER);
        assert!(!held.has(Privileges::SELECT) && grantable.has(Privileges::SELECT));
    }

    #[test]
    fn a_new_owner_takes_the_place_of_the_old_one() {
        let acl = Acl::usual(Grantable::Table, OWNER).grant(item(1, 2, Privileges::SELECT, false), OWNER).unwrap();
        let acl = acl.with_owner(OWNER, RoleId(2));
        assert_eq!(acl, Acl::usual(Grantable::Table, RoleId(2)));
    }

    #[test]
    fn letters_are_read_again() {
        for kind in [Grantable::Table, Grantable::Sequence, Grantable::Schema, Grantable::Database] {
            assert_eq!(Privileges::of_letters(&kind.all().letters()), Some(kind.all()));
        }
        assert_eq!(Grantable::Table.all().letters(), "arwdDxt");
        assert_eq!(Privileges::of_letters("?"), None);
    }
}
