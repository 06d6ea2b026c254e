//! The target `values`: the types and functions that parse a text or bytes. An input is a letter that chooses one, and the value.

use bytes::BytesMut;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{Format, IsNull, ToSql, Type, to_sql_checked};
use tokio_postgres::{Client, Error, Statement};

use super::Check;
use super::node::{LocalNode, assert_refusal};

/// A lower-case letter chooses a type's text form, and a capital its binary form. The lists grow only at their ends.
const TYPES: [&str; 12] = [
    "tsvector",
    "tsquery",
    "vector",
    "geometry",
    "geography",
    "inet",
    "cidr",
    "timetz",
    "int4range",
    "numrange",
    "tstzrange",
    "daterange",
];
/// The characters from `0` on choose these. `$1` is sent in binary form.
const CALLS: [&str; 12] = [
    "to_tsquery('english', $1::text)",
    "websearch_to_tsquery('english', $1::text) @@ to_tsvector('english', $1::text)",
    "ts_headline('english', 'the fat cats sat on a mat', to_tsquery('cat'), $1::text)",
    "st_geomfromgeojson($1::text)",
    "st_geomfromgeohash($1::text)",
    "parse_number($1::text)",
    "parse_timestamp($1::text, ARRAY['YYYY-MM-DD HH24:MI:SS', 'DD Mon YY', 'MM/DD/YYYY HH12:MI AM TZH'])",
    "normalize_phone($1::text, 86) || clean_text($1::text)",
    "SELECT sequence_match($1::text, to_timestamp(n), n = 1, n > 1) FROM generate_series(1, 5) AS n",
    "SELECT hll_sketch_estimate(hll_union_agg($1::bytea)) + hll_sketch_estimate($1::bytea)",
    "SELECT theta_sketch_estimate(theta_union_agg($1::bytea)) + theta_sketch_estimate(theta_intersection_agg($1::bytea))",
    "SELECT tdigest_sketch_quantile(tdigest_union_agg($1::bytea), 0.5) + tdigest_sketch_rank($1::bytea, 1)",
];
const REFUSALS: [&str; 6] = ["22", "08P01", "0A000", "42601", "53200", "54"];

/// A parameter as it goes over the wire.
#[derive(Debug)]
struct RawValue<'a>(&'a [u8], Format);

impl ToSql for RawValue<'_> {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn std::error::Error + Sync + Send>> {
        out.extend_from_slice(self.0);
        Ok(IsNull::No)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    fn encode_format(&self, _: &Type) -> Format {
        self.1
    }

    to_sql_checked!();
}

pub(super) fn start() -> Check {
    let node = LocalNode::start();
    let client = node.connect("sightline");
    let prepare = |value: &str| {
        let prepared = node.runtime.block_on(client.prepare(&format!("SELECT ({value})::text")));
        prepared.unwrap_or_else(|error| panic!("{value}: {error:?}"))
    };
    let (casts, calls) = (TYPES.map(|name| prepare(&format!("$1::{name}"))), CALLS.map(prepare));
    Box::new(move |input| {
        let [choice, value @ ..] = input else { return };
        let find = |statements: &[Statement], first| statements.get(usize::from(choice.wrapping_sub(first))).cloned();
        node.runtime.block_on(async {
            if let Some(cast) = find(&casts, b'a') {
                check_cast(&client, &cast, RawValue(value, Format::Text)).await;
            } else if let Some(cast) = find(&casts, b'A') {
                check_cast(&client, &cast, RawValue(value, Format::Binary)).await;
            } else if let Some(call) = find(&calls, b'0')
                && let Err(error) = evaluate(&client, &call, RawValue(value, Format::Binary)).await
            {
                assert_refusal(&error, &REFUSALS);
            }
        });
    })
}

async fn evaluate(client: &Client, statement: &Statement, value: RawValue<'_>) -> Result<Option<String>, Error> {
    Ok(client.query_one(statement, &[&value]).await?.get(0))
}

/// A dump holds the text of a value, so that text must be read as the same value.
async fn check_cast(client: &Client, cast: &Statement, value: RawValue<'_>) {
    let text = match evaluate(client, cast, value).await {
        Ok(text) => text.expect("a cast of a value is not NULL"),
        Err(error) => return assert_refusal(&error, &REFUSALS),
    };
    let name = cast.params()[0].name();
    match evaluate(client, cast, RawValue(text.as_bytes(), Format::Text)).await {
        Ok(again) => assert_eq!(again.as_ref(), Some(&text), "{name} reads its own text as another value"),
        // As in PostgreSQL, a zone such as `X42` gives an offset that is refused as a number.
        Err(error) if error.code() == Some(&SqlState::INVALID_TIME_ZONE_DISPLACEMENT_VALUE) && name == "timetz" => {}
        Err(error) => panic!("{name} refuses its own text {text:?}: {error:?}"),
    }
}
