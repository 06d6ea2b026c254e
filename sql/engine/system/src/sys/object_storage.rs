//! `sys.object_storage`: the bucket that parts lie in and how it does: one row if there is one, for superusers.

use arrow::array::RecordBatch;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

pub(super) const SHAPE: &str = "15009\tsys\tobject_storage\tv
    url:text              The bucket and prefix of the parts.
    state:text            `ok`, or `away` if the last request failed.
    away_seconds:int8     For how long no request has succeeded; NULL while `ok`.
    requests:int8         HTTP requests since the node started, including retries.
    errors:int8           Requests without a response, or with status 5xx, 408 or 429.
    repeats:int8          Retries after an error.
    bytes_sent:int8       Bytes uploaded.
    bytes_received:int8   Bytes downloaded.
    cache_hits:int8       Reads served by the cache on local disk.
    cache_misses:int8     Reads that the cache could not serve.
    cache_bytes:int8      The cache's current size.
    cache_max_bytes:int8  Its limit, `part_cache_size`.";

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "url",
            "state",
            "away_seconds",
            "requests",
            "errors",
            "repeats",
            "bytes_sent",
            "bytes_received",
            "cache_hits",
            "cache_misses",
            "cache_bytes",
            "cache_max_bytes",
        ],
    );
    let engine = &ctx.database.engine;
    let shown = (engine.objects_url(), engine.traffic());
    let (Some(url), Some(traffic)) = shown else { return rows.finish() };
    if !ctx.identity.superuser {
        return rows.finish();
    }
    let number = |n: u64| Value::from(i64::try_from(n).unwrap_or(i64::MAX));
    let cache = engine.part_cache().unwrap_or_default();
    rows.push([
        url.into(),
        if traffic.away.is_some() { "away" } else { "ok" }.into(),
        traffic.away.map_or(Value::Null, |away| number(away.as_secs())),
        number(traffic.requests),
        number(traffic.errors),
        number(traffic.repeats),
        number(traffic.bytes_sent),
        number(traffic.bytes_received),
        number(cache.hits),
        number(cache.misses),
        number(cache.bytes),
        number(cache.bytes_max),
    ]);
    rows.finish()
}
