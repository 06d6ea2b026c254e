//! The targets that read what comes over the wire, beside the files of `server/src/pg`, which show nothing to outsiders.

mod choices;
pub(crate) mod copy;
pub(crate) mod protocol;

#[path = "../../../server/src/pg/startup_packet.rs"]
mod startup_packet;
#[path = "../../../server/src/pg/message.rs"]
mod message;
#[path = "../../../server/src/pg/sasl.rs"]
mod sasl;
#[path = "../../../server/src/pg/wire.rs"]
mod wire;
