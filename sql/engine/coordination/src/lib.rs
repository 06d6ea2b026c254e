//! How the sessions of a node wait for each other and signal each other. All of it is in memory, and none of it needs a statement's
//! context or DataFusion: a session is only a tenant and a process id here.
//!
//! Writers first take locks ([`advisory`]). One that still loses a race at commit waits for its turn ([`conflict_queue`]).
//! Committed transactions send messages to listening sessions ([`notify`]).

pub mod advisory;
pub mod conflict_queue;
pub mod notify;
