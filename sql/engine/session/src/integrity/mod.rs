//! The parts of [foreign keys and deferred checks](sightline_integrity) that need a session.

mod actions;
pub(crate) mod ddl;
pub(crate) mod timing;

pub(crate) use self::actions::run_actions;
