//! Credentials as values: how a session logged in, the records of login sessions, and the node's key. `sql/admin/auth` verifies them.

pub mod digest;
pub mod login;
pub mod secret_key;
