//! What a statement that changes rows has made, before its transaction has it.

use datafusion::scalar::ScalarValue;
use sightline_context::authorize::Allowed;
use sightline_context::query::QueryContext;
use sightline_integrity::ledger::Due;
use sightline_macros::boxed;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::done;
use super::returning::{Returned, Returning};
use crate::answer::Answer;
use crate::exec::write::{OrphanPartsGuard, Written};
use crate::session::Session;
use crate::session::row_locks::{Attempt, Attempts};

/// Operations, and rows to return.
pub struct DmlResult {
    pub allowed: Allowed,
    pub written: Written,
    pub(super) returned: Option<Returned>,
}

/// The types of a statement's parameters, and their values.
pub(crate) type Parameters<'a> = (&'a [SqlType], Vec<ScalarValue>);

impl DmlResult {
    /// Ends the list of rows to return.
    ///
    /// # Errors
    /// Those of queries in the list; what was written is deleted then.
    #[boxed]
    pub async fn new(
        ctx: &QueryContext,
        allowed: Allowed,
        written: Written,
        returning: Option<Returning>,
    ) -> Result<DmlResult> {
        let returned = match returning {
            None => None,
            Some(returning) => {
                // Dropped with an error, or if the statement is stopped.
                let unclaimed = OrphanPartsGuard::new(&ctx.database.engine, &written.arrived.ops);
                let returned = returning.finish().await?;
                unclaimed.claim();
                Some(returned)
            }
        };
        Ok(DmlResult { allowed, written, returned })
    }

    /// Locks the rows and keys that it changes. If another transaction is in the way, it is discarded, and none is returned once
    /// the statement may run again.
    ///
    /// # Errors
    /// 40001, 40P01, 55P03.
    pub(crate) async fn lock(
        self,
        session: &mut Session,
        attempts: &mut Attempts,
        attempt: Attempt,
    ) -> Result<Option<DmlResult>> {
        let unclaimed = OrphanPartsGuard::new(&session.database.engine, &self.written.arrived.ops);
        let Some(conflict) = attempt.lock_changes(&self.written).await? else {
            unclaimed.claim();
            return Ok(Some(self));
        };
        drop((self, unclaimed));
        Box::pin(attempts.wait(session, attempt, conflict)).await?;
        Ok(None)
    }

    /// Hands over what was written, and answers how much or what it returns.
    ///
    /// # Errors
    /// 23503, 25006, 53400.
    pub(super) async fn answer(self, session: &mut Session, tag: &'static str) -> Result<Answer> {
        let rows = self.written.rows;
        finish(session, self.allowed, self.written).await?;
        Ok(match self.returned {
            Some(returned) => returned.answer(tag),
            None => done(format!("{tag} {rows}")),
        })
    }
}

/// Hands what was written to the transaction, and checks its keys.
///
/// # Errors
/// As for [`DmlResult::answer`].
pub(super) async fn finish(session: &mut Session, allowed: Allowed, written: Written) -> Result<()> {
    session.stage_write(allowed, written).await?;
    session.enforce_constraints(Due::Immediate).await
}

/// Learns types of parameters. A part of a statement that does not name one takes it for text: another may know better.
pub(super) fn learn(known: &mut Vec<Option<SqlType>>, types: Vec<SqlType>) {
    known.resize(known.len().max(types.len()), None);
    for (known, ty) in known.iter_mut().zip(types).filter(|(_, ty)| *ty != SqlType::Text) {
        known.get_or_insert(ty);
    }
}

/// The types of all parameters: those that nobody knows are text.
pub(super) fn learned(known: Vec<Option<SqlType>>) -> Vec<SqlType> {
    known.into_iter().map(|ty| ty.unwrap_or(SqlType::Text)).collect()
}
