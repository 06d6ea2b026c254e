//! NOTIFY, LISTEN and UNLISTEN: they hold once the transaction has committed.

use sightline_context::notify::Change;
use sightline_syntax::parser::notify::Notify;
use sightline_types::error::Result;

use super::done;
use crate::answer::Answer;
use crate::session::Session;

pub(super) fn run(session: &mut Session, notify: &Notify) -> Result<Answer> {
    match notify {
        Notify::Notify { channel, payload } => {
            session.notify(channel, payload)?;
        }
        Notify::Listen(channel) => {
            session.listen(Change::Listen(channel.as_str().into()))?;
        }
        Notify::Unlisten(Some(channel)) => {
            session.listen(Change::Unlisten(channel.as_str().into()))?;
        }
        Notify::Unlisten(None) => session.listen(Change::UnlistenAll)?,
    }
    Ok(done(notify.command()))
}
