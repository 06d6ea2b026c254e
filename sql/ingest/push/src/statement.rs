//! A request as a statement of its session, which admits, audits, commits and if necessary repeats it like an INSERT.

use std::fmt;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use sightline_context::meter::Size;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_context::registry::Registry;
use sightline_context::resolve::is_temporary;
use sightline_macros::boxed;
use sightline_session::answer::Answer;
use sightline_session::hooks::FeatureStatements;
use sightline_session::session::Session;
use sightline_session::statement::{done, names};
use sightline_syntax::parser::Body;
use sightline_syntax::parser::feature::{Audit, FeatureStatement};
use sightline_syntax::parser::object::object_name;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::TableId;
use sightline_types::keywords::{quote_ident, quote_qualified};

use crate::batch::{Batch, Reject, Rejects};
use crate::dead_letters::{self, store_rejects};
use crate::layout::Layout;
use crate::line::{Precision, parse_lines};
use crate::metrics::{Protocol, record_outcome};
use crate::payload::{Allowance, Compression, Payload};
use crate::prometheus::decode_samples;
use crate::schema::{build_statement, check_name, find_table};
use crate::watermark::update_watermark;
use crate::write::Write;

/// A smaller body is decoded faster than its task is moved to another thread.
const INLINE_BYTES_MAX: usize = 8 << 10;

/// What a committed request has done.
#[derive(Debug, Default)]
pub struct Outcome {
    /// Rows that were added or merged.
    pub stored: u64,
    /// Rows whose key was stored already, and that were not merged.
    pub skipped: u64,
    /// In the order of the body.
    pub rejects: Vec<Reject>,
    /// The table that has them, if the role may store them.
    pub dead_letters: Option<String>,
}

pub(crate) enum Format {
    Lines(Precision),
    /// With the name of the table.
    Samples(String),
    /// A webhook's row. It fails the request if it is rejected.
    Delivery(Batch),
}

struct Decoded {
    decompressed: Option<Payload>,
    batches: Vec<Batch>,
    rejects: Rejects,
    _memory: Allowance,
}

struct Push {
    schema: String,
    format: Format,
    payload: Payload,
    compression: Compression,
    /// Filled by the first attempt.
    decoded: OnceLock<Decoded>,
    attempts: Mutex<Attempts>,
}

/// How many attempts there were, and what the last one did.
#[derive(Default)]
struct Attempts {
    count: usize,
    outcome: Outcome,
    tables: Vec<(TableId, &'static Layout)>,
}

impl fmt::Debug for Push {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Push").field("schema", &self.schema).finish_non_exhaustive()
    }
}

impl FeatureStatement for Push {
    fn command(&self) -> &'static str {
        "PUSH"
    }

    fn audit_event(&self) -> Audit {
        Audit::Write
    }

    fn inserts_rows(&self) -> bool {
        true
    }
}

pub(crate) fn register(registry: &mut Registry) {
    registry.add(FeatureStatements {
        handles: |statement| statement.downcast::<Push>().is_some(),
        run: |session, statement| {
            Box::pin(async move {
                statement.downcast::<Push>().ok_or_else(|| Error::internal("not a push"))?.run(session).await
            })
        },
        columns: |_| None,
    });
}

/// Stores a body of line protocol in the tables of a schema, as one transaction.
///
/// # Errors
/// 3F000, 42501, 22P03 for broken compression, 54000 for a limit, and those of an INSERT. Nothing is stored then.
#[boxed]
pub async fn write_lines(
    session: &mut Session,
    schema: &str,
    precision: Precision,
    (payload, compression): (Payload, Compression),
) -> Result<Outcome> {
    execute(session, schema, Format::Lines(precision), (payload, compression)).await
}

/// Stores a body of remote write in a table, as one transaction.
///
/// # Errors
/// As for [`write_lines`].
#[boxed]
pub async fn write_samples(session: &mut Session, schema: &str, table: &str, payload: Payload) -> Result<Outcome> {
    check_name(table)?;
    execute(session, schema, Format::Samples(table.to_string()), (payload, Compression::Snappy)).await
}

pub(crate) async fn execute(
    session: &mut Session,
    schema: &str,
    format: Format,
    (payload, compression): (Payload, Compression),
) -> Result<Outcome> {
    check_name(schema)?;
    let (decoded, attempts) = (OnceLock::new(), Mutex::default());
    let push = Arc::new(Push { schema: schema.to_string(), format, payload, compression, decoded, attempts });
    let statement = Arc::new(build_statement(push.describe(), Body::Feature(push.clone())));
    session.begin_statement(&statement);
    let executing = async {
        let prepared = session.prepare(statement, &[]).await?;
        session.execute(&prepared, Vec::new()).await
    };
    Box::pin(executing).await.inspect_err(|error| session.count_error(error))?;
    let Attempts { outcome, tables, .. } = std::mem::take(&mut *push.attempts.lock());
    session.count_statement(&format!("PUSH {}", outcome.stored));
    record_outcome(&session.database, push.protocol(), &outcome);
    // Once the rows are flushed, their series are no longer at hand. A failure only makes the next request slower.
    for (table, layout) in tables.into_iter().filter(|(_, layout)| layout.has_series) {
        drop(update_watermark(&session.database, session.identity.tenant, table, layout).await);
    }
    Ok(outcome)
}

impl Push {
    fn protocol(&self) -> Protocol {
        match self.format {
            Format::Lines(_) => Protocol::Lines,
            Format::Samples(_) => Protocol::Samples,
            Format::Delivery(_) => Protocol::Webhook,
        }
    }

    /// The text that stands for the statement in `pg_stat_activity` and the audit log.
    fn describe(&self) -> String {
        let (protocol, schema) = (self.protocol().name(), quote_ident(&self.schema));
        match &self.format {
            Format::Lines(_) => format!("PUSH {protocol} INTO {schema}"),
            Format::Samples(table) | Format::Delivery(Batch { table, .. }) => {
                format!("PUSH {protocol} INTO {schema}.{}", quote_ident(table))
            }
        }
    }

    fn decode(&self, ctx: &QueryContext) -> Result<Decoded> {
        let decompressed = self.payload.decompress(self.compression, &ctx.limits)?;
        let body = decompressed.as_ref().unwrap_or(&self.payload).bytes();
        ctx.limits.meter().check_size(Size::Request, &|| body.len() as u64)?;
        let (mut memory, mut rejects) = (Allowance::new(self.payload.pool()), Rejects::default());
        let check = || ctx.limits.check();
        let mut batches = match &self.format {
            Format::Lines(precision) => {
                let find = |name: &str| find_table(ctx, &object_name(&[self.schema.clone(), name.to_string()])).ok()?;
                parse_lines(body, (*precision, ctx.now_us), &mut memory, &mut rejects, &find, &check)?
            }
            Format::Samples(table) => vec![decode_samples(body, table, &mut memory, &mut rejects, &check)?],
            Format::Delivery(batch) => vec![batch.clone()],
        };
        batches.retain(|batch| batch.count_rows() > 0);
        Ok(Decoded { decompressed, batches, rejects, _memory: memory })
    }

    async fn run(&self, session: &mut Session) -> Result<Answer> {
        session.writable()?;
        let ctx = session.write_context()?;
        if is_temporary(&self.schema) {
            return Err(Error::new(SqlState::INVALID_SCHEMA_NAME, "cannot push to a temporary schema"));
        }
        names::schema(&ctx, &self.schema)?;
        let decoded = match self.decoded.get() {
            Some(decoded) => decoded,
            None => {
                let is_long = self.compression != Compression::None || self.payload.bytes().len() > INLINE_BYTES_MAX;
                let decoded = run_blocking(is_long, || self.decode(&ctx))?;
                self.decoded.get_or_init(|| decoded)
            }
        };
        drop(ctx);
        let body = decoded.decompressed.as_ref().unwrap_or(&self.payload).bytes();
        let (is_single, rejects) = (decoded.batches.len() == 1, decoded.rejects.clone());
        let mut write = Write { session, schema: &self.schema, body, is_single, rejects };
        let (count, mut outcome, mut tables) = (self.attempts.lock().count, Outcome::default(), Vec::new());
        // After a lost race a statement gets a turn at its first table only, so each attempt begins with another.
        let (later, first) = decoded.batches.split_at(count % decoded.batches.len().max(1));
        for batch in first.iter().chain(later) {
            if let Some(written) = write.write_batch(batch.clone()).await? {
                outcome.stored += written.stored;
                outcome.skipped += written.skipped;
                tables.push((written.table, batch.layout));
            }
            tokio::task::consume_budget().await;
        }
        outcome.rejects = std::mem::take(&mut write.rejects.0);
        outcome.rejects.sort_by_key(|reject| reject.number);
        if let Some(first) = outcome.rejects.first() {
            if self.protocol() == Protocol::Webhook {
                return Err(Error::new(first.code, first.reason.clone()));
            }
            write.is_single = false;
            if Box::pin(store_rejects(&mut write, self.protocol().name(), &outcome.rejects)).await? {
                outcome.dead_letters = Some(quote_qualified(&self.schema, dead_letters::TABLE));
            }
        }
        let tag = format!("PUSH {}", outcome.stored);
        *self.attempts.lock() = Attempts { count: count + 1, outcome, tables };
        Ok(done(tag))
    }
}
