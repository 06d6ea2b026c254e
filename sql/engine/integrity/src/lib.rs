//! Enforced foreign keys and deferrable unique constraints.
//!
//! A write leaves the keys that it has added or removed in its transaction's [`ledger`]. When the statement ends, the referential
//! actions run in the session, and then the checks that are not deferred. A check asks about the state, not about the change: does one of these
//! keys have a referencing row but no referenced one? So it can run late, and more than once.
//!
//! Against concurrent writers, a passed check becomes a guard of the COMMIT's command:
//!
//! | The transaction has | Apply refuses the command if, since the check, |
//! |---|---|
//! | added references | a key has left the referenced table |
//! | removed keys | a row has come to the referencing table |
//!
//! The checks then run again on the latest state. Of two transactions that would leave an orphan, the second in the log therefore
//! always sees the first. [`locks`] only make it wait and fail earlier.

pub mod changes;
pub mod constraint;
pub mod keys;
pub mod ledger;
pub mod locks;
pub mod verify;
pub mod violation;
