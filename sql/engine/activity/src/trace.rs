//! Distributed tracing: the W3C trace context, spans, sampling, and the queue of finished spans.
//!
//! Nothing is recorded until an exporter enables the [`Tracer`]. A span that is not recorded is one null pointer.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};

use parking_lot::Mutex;
use sightline_macros::boxed;
use sightline_storage::clock::{Clock, SystemClock};
use sightline_types::error::{Result, SqlState};
use tokio::sync::Notify;

/// The sampling rate that records every trace. Rates are in parts per million.
pub const SAMPLE_ALL: u32 = 1_000_000;
/// The most spans that wait for the exporter. Later ones are dropped.
const QUEUE_SPANS_MAX: usize = 8192;
/// The most spans that the exporter takes at once.
const BATCH_SPANS_MAX: usize = 512;
/// A longer attribute is truncated.
const TEXT_BYTES_MAX: usize = 2048;

tokio::task_local! {
    static ORIGIN: Origin;
}

/// A position in a trace, as in a `traceparent` (<https://www.w3.org/TR/trace-context/>).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TraceContext {
    pub trace_id: TraceId,
    pub span_id: u64,
    pub is_sampled: bool,
}

/// Displayed as 32 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TraceId(pub [u8; 16]);

impl TraceContext {
    /// None if the text is not a valid `traceparent`.
    pub fn parse(text: &str) -> Option<TraceContext> {
        let mut fields = text.split('-');
        let mut read_hex = |digits: usize| {
            let is_hex = |field: &&str| field.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
            u128::from_str_radix(fields.next().filter(|field| field.len() == digits).filter(is_hex)?, 16).ok()
        };
        let (version, trace_id, span_id, flags) = (read_hex(2)?, read_hex(32)?, read_hex(16)?, read_hex(2)?);
        // Later versions may add fields.
        let is_valid = version != 0xff && (version != 0 || fields.next().is_none()) && trace_id != 0 && span_id != 0;
        let (trace_id, span_id) = (TraceId(trace_id.to_be_bytes()), u64::try_from(span_id).ok()?);
        is_valid.then_some(TraceContext { trace_id, span_id, is_sampled: flags & 1 == 1 })
    }
}

impl fmt::Display for TraceContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "00-{}-{:016x}-{:02x}", self.trace_id, self.span_id, u8::from(self.is_sampled))
    }
}

impl fmt::Display for TraceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", u128::from_be_bytes(self.0))
    }
}

/// The request or run that work is done for.
#[derive(Clone, Debug, Default)]
pub struct Origin {
    /// The id of an HTTP request.
    pub request_id: Option<Arc<str>>,
    /// The parent of the work's spans.
    pub trace: Option<TraceContext>,
}

impl Origin {
    /// The origin of the current task. Sessions that the task opens inherit it.
    pub fn current() -> Origin {
        ORIGIN.try_with(Origin::clone).unwrap_or_default()
    }

    /// Makes this the current origin while `work` is polled.
    pub fn scope<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        ORIGIN.scope(self, work)
    }
}

/// Where the spans of a session belong.
#[derive(Debug, Default)]
pub struct SessionTrace {
    pub origin: Origin,
    /// The `execute` span of the running statement.
    pub executing: Option<TraceContext>,
}

impl SessionTrace {
    /// The parent of a span that starts now.
    pub fn parent(&self) -> Option<TraceContext> {
        self.executing.or(self.origin.trace)
    }
}

/// The value of an attribute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Attribute {
    Text(String),
    Integer(i64),
}

/// What is exported of a span. Times are microseconds since 1970.
#[derive(Clone, Debug)]
pub struct SpanRecord {
    pub name: &'static str,
    pub context: TraceContext,
    pub parent_id: Option<u64>,
    pub started_us: i64,
    pub ended_us: i64,
    pub attributes: Vec<(&'static str, Attribute)>,
    pub has_failed: bool,
}

/// An operation in a trace. It ends when it is dropped. The default records nothing.
#[derive(Debug, Default)]
pub struct Span(Option<Box<(Arc<Tracer>, SpanRecord)>>);

impl Span {
    /// None unless the span is recorded.
    pub fn context(&self) -> Option<TraceContext> {
        self.0.as_ref().map(|recording| recording.1.context)
    }

    pub fn is_recorded(&self) -> bool {
        self.0.is_some()
    }

    /// Adds an attribute. It must hold no value of a statement.
    pub fn add_text(&mut self, key: &'static str, text: &str) {
        if let Some(recording) = &mut self.0 {
            let text = &text[..text.floor_char_boundary(TEXT_BYTES_MAX)];
            recording.1.attributes.push((key, Attribute::Text(text.to_owned())));
        }
    }

    pub fn add_integer(&mut self, key: &'static str, value: i64) {
        if let Some(recording) = &mut self.0 {
            recording.1.attributes.push((key, Attribute::Integer(value)));
        }
    }

    /// Marks the span as failed. Only the first error counts, and only its code, because messages quote values.
    pub fn fail(&mut self, code: Option<SqlState>) {
        let Some(recording) = &mut self.0 else { return };
        if !std::mem::replace(&mut recording.1.has_failed, true)
            && let Some(code) = code
        {
            self.add_text("db.response.status_code", code.as_str());
        }
    }

    /// Marks the span as failed if the result is an error.
    pub fn record_result<T>(&mut self, result: &Result<T>) {
        if let Err(error) = result {
            self.fail(Some(error.code()));
        }
    }
}

impl Drop for Span {
    fn drop(&mut self) {
        if let Some(recording) = self.0.take() {
            let (tracer, record) = *recording;
            tracer.enqueue(SpanRecord { ended_us: SystemClock.now_us().max(record.started_us), ..record });
        }
    }
}

/// Starts the spans of a node, and queues those that have ended.
#[derive(Debug, Default)]
pub struct Tracer {
    is_enabled: AtomicBool,
    sampling: AtomicU32,
    /// The state of the generator of ids.
    sequence: AtomicU64,
    queue: Mutex<Vec<SpanRecord>>,
    batch_ready: Notify,
    exported: AtomicU64,
    dropped: AtomicU64,
}

impl Tracer {
    /// Starts recording. The caller must drain the queue.
    pub fn enable(&self) {
        self.sequence.store(uuid::Uuid::new_v4().as_u64_pair().1, Ordering::Relaxed);
        self.is_enabled.store(true, Ordering::Release);
    }

    pub fn is_enabled(&self) -> bool {
        self.is_enabled.load(Ordering::Acquire)
    }

    /// Sets how many of a million traces that start on this node are recorded.
    pub fn set_sampling(&self, rate: u32) {
        self.sampling.store(rate, Ordering::Relaxed);
    }

    /// Starts the span of a request or run. A parent decides whether it is recorded; without one the sampling rate does.
    pub fn start_entry(self: &Arc<Self>, name: &'static str, parent: Option<TraceContext>) -> Span {
        if parent.is_some() || !self.is_enabled() {
            return self.start_child(name, parent);
        }
        if self.draw_id() % u64::from(SAMPLE_ALL) >= u64::from(self.sampling.load(Ordering::Relaxed)) {
            return Span::default();
        }
        self.start(name, TraceId(uuid::Uuid::new_v4().into_bytes()), None)
    }

    /// Starts a span that is recorded only if its parent is.
    pub fn start_child(self: &Arc<Self>, name: &'static str, parent: Option<TraceContext>) -> Span {
        match parent.filter(|parent| parent.is_sampled && self.is_enabled()) {
            Some(parent) => self.start(name, parent.trace_id, Some(parent.span_id)),
            None => Span::default(),
        }
    }

    fn start(self: &Arc<Self>, name: &'static str, trace_id: TraceId, parent_id: Option<u64>) -> Span {
        let context = TraceContext { trace_id, span_id: self.draw_id().max(1), is_sampled: true };
        // Spans are compared with those of other programs, so the engine's clock, which a test may set, will not do.
        let started_us = SystemClock.now_us();
        let record =
            SpanRecord { name, context, parent_id, started_us, ended_us: 0, attributes: Vec::new(), has_failed: false };
        Span(Some(Box::new((Arc::clone(self), record))))
    }

    /// SplitMix64. Ids need not be secret, and a system call for each would cost more than a small query.
    fn draw_id(&self) -> u64 {
        let mut bits = self.sequence.fetch_add(0x9e37_79b9_7f4a_7c15, Ordering::Relaxed);
        bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        bits ^ (bits >> 31)
    }

    fn enqueue(&self, record: SpanRecord) {
        let mut queue = self.queue.lock();
        if queue.len() >= QUEUE_SPANS_MAX {
            return self.add_dropped(1);
        }
        queue.push(record);
        if queue.len() == BATCH_SPANS_MAX {
            self.batch_ready.notify_one();
        }
    }

    /// Returns when a full batch is queued.
    #[boxed]
    pub async fn wait_for_batch(&self) {
        while self.queue.lock().len() < BATCH_SPANS_MAX {
            self.batch_ready.notified().await;
        }
    }

    /// Removes the oldest spans from the queue.
    pub fn take_batch(&self) -> Vec<SpanRecord> {
        let mut queue = self.queue.lock();
        let count = queue.len().min(BATCH_SPANS_MAX);
        queue.drain(..count).collect()
    }

    pub fn add_exported(&self, spans: u64) {
        self.exported.fetch_add(spans, Ordering::Relaxed);
    }

    pub fn add_dropped(&self, spans: u64) {
        self.dropped.fetch_add(spans, Ordering::Relaxed);
    }

    /// Spans that were exported, and spans that were dropped.
    pub fn count_spans(&self) -> (u64, u64) {
        (self.exported.load(Ordering::Relaxed), self.dropped.load(Ordering::Relaxed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARENT: &str = "00-0af7651916cd43dd8448eb211c80319c-00ad6b7169203331-01";

    #[test]
    fn only_valid_traceparents_are_parsed() {
        assert_eq!(TraceContext::parse(PARENT).unwrap().to_string(), PARENT);
        assert!(TraceContext::parse(&format!("01{}-more", &PARENT[2..])).is_some());
        let zero = PARENT.replace("00ad6b7169203331", "0000000000000000");
        let (longer, last_version) = (format!("{PARENT}-more"), format!("ff{}", &PARENT[2..]));
        for text in
            ["", &PARENT[1..], &PARENT.to_uppercase(), &PARENT.replace("-01", "-+1"), &zero, &longer, &last_version]
        {
            assert_eq!(TraceContext::parse(text), None, "{text}");
        }
    }

    #[test]
    fn the_queue_is_bounded() {
        let tracer = Arc::new(Tracer::default());
        assert!(!tracer.start_entry("request", TraceContext::parse(PARENT)).is_recorded());
        tracer.enable();
        tracer.set_sampling(SAMPLE_ALL);
        (0..QUEUE_SPANS_MAX + 7).for_each(|_| drop(tracer.start_entry("request", None)));
        assert_eq!((tracer.count_spans(), tracer.take_batch().len()), ((0, 7), BATCH_SPANS_MAX));
    }
}
