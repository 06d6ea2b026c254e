//! A statement that is alone before its Sync, and lost a race when that committed it: it has run again, and what it answered
//! before is replaced, as long as nothing of it was sent.

use sightline_sql::answer::Answer;

use super::connection::{Connection, Step, Stop};
use super::wire::Writer;

/// Where in the writer's buffer the answer of a statement stands.
pub(super) struct Answered {
    from: usize,
    to: usize,
    /// How often something had been sent before it.
    flushes: u64,
    formats: Vec<bool>,
}

impl Answered {
    /// Before anything is answered.
    pub(super) fn begin(writer: &Writer) -> Answered {
        Answered { from: writer.buffer.len(), to: 0, flushes: writer.flushes, formats: Vec::new() }
    }

    /// All is answered.
    pub(super) fn end(self, writer: &Writer, formats: Vec<bool>) -> Answered {
        Answered { to: writer.buffer.len(), formats, ..self }
    }

    /// Whether nothing was sent since it began.
    pub(super) fn is_unsent(&self, writer: &Writer) -> bool {
        self.flushes == writer.flushes
    }
}

impl Connection {
    /// Puts the new answer in the place of the one before.
    pub(super) async fn answer_again(&mut self, before: &Answered, answer: Answer) -> Step<()> {
        let behind = self.writer.buffer.split_off(before.to);
        self.writer.buffer.truncate(before.from);
        match self.answer(answer, &before.formats, 0).await {
            Err(Stop::Sql(e)) => self.report(&e)?,
            other => other?,
        }
        self.writer.buffer.extend_from_slice(&behind);
        Ok(())
    }
}
