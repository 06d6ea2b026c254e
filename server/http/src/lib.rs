//! What all HTTP interfaces share. Each of them is a crate beside this one, which declares an [`interface::Interface`].
//!
//! A request passes [`listener`], [`observe`], [`edge`], [`router`] and, in a cluster, [`relay`]. Its handler opens a session
//! ([`call`]), translates the request to statements ([`work`], [`template`]) and hands them to [`respond`]. It checks no privilege
//! itself.

pub mod body;
pub mod call;
pub mod caller;
pub mod cookie;
mod cors;
pub mod destination;
pub mod drawing;
pub mod edge;
pub mod encode;
pub mod envelope;
pub mod error;
mod idempotency;
pub mod interface;
pub mod json;
pub mod list;
pub mod listener;
pub mod observe;
pub mod params;
pub mod relay;
pub mod respond;
pub mod route;
pub mod router;
pub mod schema;
pub mod statements;
pub mod status;
pub mod stop;
pub mod tasks;
pub mod template;
pub mod upload;
pub mod work;
