//! Privileges, the kinds of objects that have them, and the error for a missing one.

use crate::error::{Error, SqlState};

/// A set of privileges.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Privileges(pub u16);

impl Privileges {
    pub const NONE: Privileges = Privileges(0);
    pub const INSERT: Privileges = Privileges(1);
    pub const SELECT: Privileges = Privileges(1 << 1);
    pub const UPDATE: Privileges = Privileges(1 << 2);
    pub const DELETE: Privileges = Privileges(1 << 3);
    pub const TRUNCATE: Privileges = Privileges(1 << 4);
    pub const REFERENCES: Privileges = Privileges(1 << 5);
    pub const TRIGGER: Privileges = Privileges(1 << 6);
    pub const EXECUTE: Privileges = Privileges(1 << 7);
    pub const USAGE: Privileges = Privileges(1 << 8);
    pub const CREATE: Privileges = Privileges(1 << 9);
    pub const TEMPORARY: Privileges = Privileges(1 << 10);
    pub const CONNECT: Privileges = Privileges(1 << 11);
    /// To refresh, as PostgreSQL 17 has it.
    pub const MAINTAIN: Privileges = Privileges(1 << 14);

    /// Each by itself with its letter and its name, in the order in which they are printed.
    pub const EACH: [(Privileges, char, &'static str); 13] = [
        (Privileges::INSERT, 'a', "INSERT"),
        (Privileges::SELECT, 'r', "SELECT"),
        (Privileges::UPDATE, 'w', "UPDATE"),
        (Privileges::DELETE, 'd', "DELETE"),
        (Privileges::TRUNCATE, 'D', "TRUNCATE"),
        (Privileges::REFERENCES, 'x', "REFERENCES"),
        (Privileges::TRIGGER, 't', "TRIGGER"),
        (Privileges::EXECUTE, 'X', "EXECUTE"),
        (Privileges::USAGE, 'U', "USAGE"),
        (Privileges::CREATE, 'C', "CREATE"),
        (Privileges::TEMPORARY, 'T', "TEMPORARY"),
        (Privileges::CONNECT, 'c', "CONNECT"),
        (Privileges::MAINTAIN, 'm', "MAINTAIN"),
    ];

    /// Those of one set or the other.
    #[must_use]
    pub const fn and(self, other: Privileges) -> Privileges {
        Privileges(self.0 | other.0)
    }

    /// Those that both have.
    #[must_use]
    pub const fn common(self, other: Privileges) -> Privileges {
        Privileges(self.0 & other.0)
    }

    /// Those that the other has not.
    #[must_use]
    pub const fn without(self, other: Privileges) -> Privileges {
        Privileges(self.0 & !other.0)
    }

    /// Whether all of the other are among them.
    pub const fn has(self, other: Privileges) -> bool {
        self.0 & other.0 == other.0
    }

    /// Whether there is none.
    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// How many there are.
    pub const fn count(self) -> u32 {
        self.0.count_ones()
    }

    /// The privilege of this name, in upper case.
    pub fn named(name: &str) -> Option<Privileges> {
        let name = if name == "TEMP" { "TEMPORARY" } else { name };
        Privileges::EACH.iter().find(|(_, _, known)| *known == name).map(|(privilege, ..)| *privilege)
    }

    /// As they are stored.
    pub fn bits(self) -> u32 {
        u32::from(self.0)
    }

    /// What [`bits`](Privileges::bits) told.
    pub fn of_bits(bits: u32) -> Privileges {
        Privileges(u16::try_from(bits).unwrap_or_default())
    }

    /// Their letters.
    pub fn letters(self) -> String {
        Privileges::EACH.iter().filter(|(one, ..)| self.has(*one)).map(|(_, letter, _)| *letter).collect()
    }

    /// The set with these letters; none for an unknown one.
    pub fn of_letters(letters: &str) -> Option<Privileges> {
        let find = |letter: char| Privileges::EACH.iter().find(|(_, known, _)| *known == letter).map(|(one, ..)| *one);
        letters.chars().try_fold(Privileges::NONE, |all, letter| Some(all.and(find(letter)?)))
    }
}

/// Kinds of what has privileges.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Grantable {
    /// A table or view.
    Table,
    Column,
    Sequence,
    Schema,
    Type,
    Database,
    Function,
    /// A segment or materialized view.
    Refreshed,
    /// A schedule, alert, probe or model.
    Job,
    /// A channel, template, secret or entity.
    Resource,
    /// A chart or dashboard.
    Picture,
}

impl Grantable {
    /// All privileges that there are on such an object: what ALL stands for.
    pub const fn all(self) -> Privileges {
        const CHANGE: Privileges = Privileges::INSERT.and(Privileges::UPDATE);
        const READ: Privileges = Privileges::SELECT.and(Privileges::REFERENCES);
        match self {
            Grantable::Table => {
                CHANGE.and(READ).and(Privileges::DELETE).and(Privileges::TRUNCATE).and(Privileges::TRIGGER)
            }
            Grantable::Column => CHANGE.and(READ),
            Grantable::Sequence => Privileges::USAGE.and(Privileges::SELECT).and(Privileges::UPDATE),
            Grantable::Schema => Privileges::USAGE.and(Privileges::CREATE),
            Grantable::Picture => Privileges::SELECT,
            Grantable::Type | Grantable::Resource => Privileges::USAGE,
            Grantable::Database => Privileges::CREATE.and(Privileges::TEMPORARY).and(Privileges::CONNECT),
            Grantable::Function => Privileges::EXECUTE,
            Grantable::Job => Privileges::SELECT.and(Privileges::EXECUTE),
            Grantable::Refreshed => Grantable::Table.all().and(Privileges::MAINTAIN),
        }
    }

    /// What everybody may do with such an object unless it was revoked.
    pub const fn of_everybody(self) -> Privileges {
        match self {
            Grantable::Database => Privileges::TEMPORARY.and(Privileges::CONNECT),
            Grantable::Type => Privileges::USAGE,
            Grantable::Function => Privileges::EXECUTE,
            Grantable::Table
            | Grantable::Column
            | Grantable::Sequence
            | Grantable::Schema
            | Grantable::Refreshed
            | Grantable::Job
            | Grantable::Resource
            | Grantable::Picture => Privileges::NONE,
        }
    }

    /// `pg_default_acl.defaclobjtype`; none for what has no default privileges.
    pub const fn letter(self) -> Option<char> {
        match self {
            Grantable::Table => Some('r'),
            Grantable::Sequence => Some('S'),
            Grantable::Function => Some('f'),
            Grantable::Type => Some('T'),
            Grantable::Schema => Some('n'),
            Grantable::Column
            | Grantable::Database
            | Grantable::Refreshed
            | Grantable::Job
            | Grantable::Resource
            | Grantable::Picture => None,
        }
    }

    /// The kind with this letter.
    pub fn of_letter(letter: char) -> Option<Grantable> {
        use self::Grantable as G;
        [G::Table, G::Sequence, G::Function, G::Type, G::Schema].into_iter().find(|g| g.letter() == Some(letter))
    }
}

pub fn privilege(message: &str) -> Error {
    Error::new(SqlState::INSUFFICIENT_PRIVILEGE, message)
}

/// 42501 for something that was not granted.
pub fn denied(kind: &str, name: &str) -> Error {
    privilege(&format!("permission denied for {kind} {name}"))
}
