//! The default roles of a tenant, and the released paths of `sightline-authorization`.

pub mod default_roles;

pub use sightline_authorization::{Action, Allowed, ISSUERS, authorize, members, privileges, unchangeable};
