//! Admits each statement under the quotas, and meters its time and its result.

use std::sync::Arc;

use arrow::array::RecordBatch;
use datafusion::scalar::ScalarValue;
use futures::{StreamExt, TryStreamExt};
use sightline_context::answer::RowStream;
use sightline_context::meter::{Meter, Metric, ReadMeter, Size, Weight, estimate_batch_bytes};
use sightline_macros::boxed;
use sightline_syntax::parser::Body;
use sightline_types::error::{Error, Result};

use super::class::classify_statement;
use super::{Prepared, Session};
use crate::answer::Answer;

impl Session {
    /// Measures what the session uses.
    pub fn meter(&self) -> &Arc<Meter> {
        &self.registered.meter
    }

    /// Counts a statement, or work that stands for one, against the quotas of the role that logged in.
    ///
    /// # Errors
    /// 53400; 57P03 if only the tenant's home can decide, and there is none.
    #[boxed]
    pub async fn admit_work(&mut self, weight: Weight) -> Result<()> {
        let meter = &self.registered.meter;
        meter.set_timed(false);
        let Some(account) = meter.account().filter(|_| weight != Weight::Free) else { return Ok(()) };
        let warnings = match account.try_admit(weight)? {
            Some(warnings) => warnings,
            None => Box::pin(self.limits().race(account.admit_at_home(weight))).await??,
        };
        if weight == Weight::Query {
            self.enforce_time_quota();
        }
        self.notices.extend(warnings);
        Ok(())
    }

    /// Stops the running statement once its quotas have no execution time left.
    pub(crate) fn enforce_time_quota(&self) {
        let meter = self.meter();
        meter.set_timed(meter.account().is_some_and(|account| account.has_limit(Metric::ExecutionTime)));
    }

    /// Admits, runs and meters a statement.
    pub(super) async fn run_metered(&mut self, prepared: &Prepared, parameters: Vec<ScalarValue>) -> Result<Answer> {
        let (meter, weight) = (self.meter().clone(), classify_statement(&prepared.statement.body).weight);
        // A statement that runs again after a lost race has been admitted already.
        if self.losses == 0 || self.in_block() {
            self.admit_work(weight).await?;
        }
        if weight != Weight::Free {
            meter.check_size(Size::Request, &|| measure_request(prepared, &parameters))?;
        }
        let timing = meter.start_timing();
        let mut answer = Box::pin(self.run(prepared, parameters)).await?;
        drop(timing);
        if weight != Weight::Free
            && let Answer::Rows { rows, .. } | Answer::Fetched { rows, .. } | Answer::CopyOut { rows, .. } = &mut answer
        {
            *rows = meter_result(std::mem::replace(rows, Box::pin(futures::stream::empty())), meter);
        }
        Ok(answer)
    }

    /// Counts a statement that could not be prepared. Returns the error for its client.
    pub(super) async fn count_failure(&mut self, body: &Body, error: Error) -> Error {
        self.admit_work(classify_statement(body).weight).await.err().unwrap_or(error)
    }
}

fn measure_request(prepared: &Prepared, parameters: &[ScalarValue]) -> u64 {
    let text = prepared.shared.as_ref().map_or(prepared.statement.text.as_str(), |shared| shared.text());
    let values = parameters.iter().map(|value| value.size().saturating_sub(size_of::<ScalarValue>()));
    (text.len() + values.sum::<usize>()) as u64
}

fn meter_result(rows: RowStream, meter: Arc<Meter>) -> RowStream {
    let leased = meter.is_leased().then(|| meter.clone());
    let charge =
        move |batch: RecordBatch| meter.charge(Metric::ResultBytes, estimate_batch_bytes(&batch)).map(|()| batch);
    let rows = rows.map(move |batch| charge(batch?));
    let Some(meter) = leased else { return Box::pin(rows) };
    Box::pin(rows.and_then(move |batch| {
        let meter = meter.clone();
        async move { meter.renew_lease().await.map(|()| batch) }
    }))
}
