//! The audit events of statements: changes, exports and refusals. Those of reads are made where plans start.

use std::sync::Arc;

use datafusion::scalar::ScalarValue;
use futures::StreamExt;
use futures::future::BoxFuture;
use sightline_context::answer::RowStream;
use sightline_context::audit::queue::RowCount;
use sightline_context::audit::{self, AuditEvent, Origin, TEXT_BYTES_MAX, shorten};
use sightline_context::session_handle::SessionHandle;
use sightline_storage::catalog::TenantCatalog;
use sightline_storage::catalog::tenant::DEFAULT_TENANT;
use sightline_syntax::parser::copy::CopySource;
use sightline_syntax::parser::feature::Audit;
use sightline_syntax::parser::maintain::Maintain;
use sightline_syntax::parser::{Body, Statement};
use sightline_types::error::{Error, Result, SqlState};

use super::class::classify_statement;
use super::transaction::Transaction;
use super::{Prepared, Session};
use crate::answer::{Answer, RowsTag};

/// Runs a statement.
pub(crate) type Runner = for<'a> fn(&'a mut Session, &'a Prepared, Vec<ScalarValue>) -> BoxFuture<'a, Result<Answer>>;

/// The event that a statement has when it succeeds.
#[derive(Clone, Copy)]
pub(crate) struct EventKind {
    name: &'static str,
    /// It has an event even if it leaves no operation in the transaction.
    is_unconditional: bool,
}

impl Session {
    /// None for a statement without an event of its own. DO and EXECUTE have those of the statements that they run.
    pub(crate) fn classify(&self, body: &Body) -> Option<EventKind> {
        match classify_statement(body).audit {
            Audit::None => None,
            Audit::Change(name) => Some(EventKind { name, is_unconditional: false }),
            Audit::Always(name) => Some(EventKind { name, is_unconditional: true }),
            Audit::Write => self.settings.audit().writes.then_some(EventKind { name: "write", is_unconditional: true }),
        }
    }

    /// Runs a statement that has an event. If it leaves operations in the transaction, the event joins them and shares their fate.
    pub(crate) async fn run_audited(
        &mut self,
        kind: EventKind,
        prepared: &Prepared,
        parameters: Vec<ScalarValue>,
        run: Runner,
    ) -> Result<Answer> {
        if !audit::is_enabled(&self.database) {
            return run(self, prepared, parameters).await;
        }
        let (handle, statement) = (self.limits(), &prepared.statement);
        let event = self.to_origin(&handle).describe(kind.name, statement.body.command(), &statement.text, None);
        let before = self.transaction.as_ref().map_or(0, Transaction::count_added);
        // The names of what it drops are only in the catalog from before.
        let catalog = self.find_catalog()?;
        let outer = swap_change(&handle, (Some(Box::new(event)), false));
        let result = run(self, prepared, parameters).await;
        let (event, is_attached) = swap_change(&handle, outer);
        let (answer, Some(mut event)) = (result?, event.map(|event| *event)) else {
            return Err(Error::internal("the audit event of a statement is missing"));
        };
        let meta = self.database.engine.meta();
        event.rows = count_rows(&answer).filter(|_| matches!(kind.name, "write" | "export"));
        if let Some(transaction) = self.transaction.as_mut().filter(|transaction| transaction.count_added() > before) {
            let first = transaction.ops.len().saturating_sub(transaction.count_added() - before);
            audit::describe_ops(&mut event, &transaction.ops[first..], &meta, Some(&catalog));
            let bytes = event.count_bytes() as u64;
            transaction.push(vec![audit::build_op(event)], bytes, None)?;
            return Ok(answer);
        }
        if is_attached {
            // The meta group's events go to the default tenant.
            if self.identity.tenant_name != DEFAULT_TENANT {
                audit::report(&self.database, self.identity.tenant, event);
            }
        } else if kind.is_unconditional {
            event.object = shorten(&name_target(&statement.body), TEXT_BYTES_MAX);
            let is_streamed = matches!(answer, Answer::CopyOut { .. });
            let rows = is_streamed.then(|| handle.0.running.lock().audit.rows.get_or_insert_default().clone());
            self.to_origin(&handle).record(event, rows).await?;
        }
        Ok(answer)
    }

    /// Reports a refusal, or passes the number of rows to the statement's waiting events.
    pub(crate) fn finish_audit(&self, statement: &Statement, result: Result<Answer>) -> Result<Answer> {
        let answer = result.inspect_err(|error| self.report_refusal(statement, error))?;
        let Some(count) = self.registered.running.lock().audit.rows.take() else { return Ok(answer) };
        let observe = |rows| count_stream(self.report_late_refusal(statement, rows), count.clone());
        Ok(match answer {
            Answer::Rows { columns, rows, tag } => Answer::Rows { columns, rows: observe(rows), tag },
            Answer::CopyOut { columns, options, rows } => Answer::CopyOut { columns, options, rows: observe(rows) },
            other => {
                if let Some(rows) = count_rows(&other) {
                    count.get_or_init(|| rows);
                }
                other
            }
        })
    }

    /// Queues an event if the error is a missing privilege.
    pub(super) fn report_refusal(&self, statement: &Statement, error: &Error) {
        if error.code() != SqlState::INSUFFICIENT_PRIVILEGE {
            return;
        }
        let runs_others = matches!(statement.body, Body::Do { .. } | Body::Execute { .. } | Body::Function(_));
        if std::mem::replace(&mut self.registered.running.lock().audit.has_refusal, true) && runs_others {
            return;
        }
        let handle = self.limits();
        let event = self.to_origin(&handle).describe("refusal", statement.body.command(), &statement.text, Some(error));
        // RAISE can put any value into its message.
        let detail = if runs_others { String::new() } else { shorten(error.message(), TEXT_BYTES_MAX) };
        audit::report(&self.database, self.identity.tenant, AuditEvent { detail, ..event });
    }

    /// A secret column is refused only when a row of it is computed, after the event of the read.
    fn report_late_refusal(&self, statement: &Statement, rows: RowStream) -> RowStream {
        let (handle, denial) = (self.limits(), Error::new(SqlState::INSUFFICIENT_PRIVILEGE, ""));
        let origin = self.to_origin(&handle);
        let mut refusal = Some(origin.describe("refusal", statement.body.command(), &statement.text, Some(&denial)));
        let (database, tenant) = (self.database.clone(), self.identity.tenant);
        Box::pin(rows.inspect(move |batch| {
            if let Err(error) = batch
                && error.code() == SqlState::INSUFFICIENT_PRIVILEGE
                && let Some(event) = refusal.take()
            {
                let (at, detail) = (database.engine.clock().now_us(), shorten(error.message(), TEXT_BYTES_MAX));
                audit::report(&database, tenant, AuditEvent { at, detail, ..event });
            }
        }))
    }

    fn to_origin<'a>(&'a self, session: &'a SessionHandle) -> Origin<'a> {
        Origin { database: &self.database, identity: &self.identity, settings: &self.settings, session }
    }

    /// The catalog before the statement. This fixes no snapshot.
    fn find_catalog(&mut self) -> Result<Arc<TenantCatalog>> {
        let (engine, tenant) = (&self.database.engine, self.identity.tenant);
        let own = self.transaction.as_mut().map(|transaction| transaction.find_own_catalog(engine, tenant));
        own.transpose()?.flatten().map_or_else(|| Ok(engine.snapshot(tenant)?.catalog.clone()), Ok)
    }
}

type Change = (Option<Box<AuditEvent>>, bool);

fn swap_change(session: &SessionHandle, (event, is_attached): Change) -> Change {
    let notes = &mut session.0.running.lock().audit;
    (std::mem::replace(&mut notes.change, event), std::mem::replace(&mut notes.is_attached, is_attached))
}

/// The table of a statement that commits by itself or changes nothing.
fn name_target(body: &Body) -> String {
    match body {
        Body::Copy(copy) if let CopySource::Table(table, _) = &copy.source => table.to_string(),
        Body::Load(load) => load.table.join("."),
        Body::Maintain(Maintain::DropPartition { table, .. }) => table.to_string(),
        _ => String::new(),
    }
}

/// The number at the end of the command tag.
fn count_rows(answer: &Answer) -> Option<i64> {
    let (Answer::Done { tag } | Answer::Rows { tag: RowsTag::Fixed(tag), .. }) = answer else { return None };
    tag.rsplit(' ').next()?.parse().ok()
}

/// Publishes its total when it is dropped.
struct RowCounter(i64, RowCount);

impl RowCounter {
    fn add(&mut self, rows: usize) {
        self.0 += i64::try_from(rows).unwrap_or_default();
    }
}

impl Drop for RowCounter {
    fn drop(&mut self) {
        self.1.get_or_init(|| self.0);
    }
}

fn count_stream(rows: RowStream, count: RowCount) -> RowStream {
    let mut counter = RowCounter(0, count);
    Box::pin(rows.inspect(move |batch| counter.add(batch.as_ref().map_or(0, arrow::array::RecordBatch::num_rows))))
}
