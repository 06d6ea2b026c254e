//! `rfm()`: scores entities by the recency, frequency and monetary value of their events.

use datafusion::logical_expr::LogicalPlan;
use sightline_context::registry::Registry;
use sightline_plan::relation_function::{RelationCall, RelationFunction};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use super::Events;

/// `percent_rank` gives ties the same score, where `ntile` would split them.
const SCORES: &str = r#"
    SELECT entity, recency, frequency, monetary, r, f, m,
           CASE WHEN r = 5 AND f >= 4 THEN 'champion'
                WHEN r >= 3 AND f >= 4 THEN 'loyal'
                WHEN r >= 4 AND f >= 2 THEN 'potential loyalist'
                WHEN r = 5 THEN 'new'
                WHEN r = 4 THEN 'promising'
                WHEN r = 3 AND f = 3 THEN 'needs attention'
                WHEN r = 3 THEN 'about to sleep'
                WHEN f = 5 THEN 'cannot lose'
                WHEN f >= 3 THEN 'at risk'
                ELSE 'hibernating' END::text AS class
    FROM (SELECT entity, recency, frequency, monetary,
                 least(5, 1 + floor(5 * percent_rank() OVER (ORDER BY recency DESC))::integer) AS r,
                 least(5, 1 + floor(5 * percent_rank() OVER (ORDER BY frequency))::integer) AS f,
                 least(5, 1 + floor(5 * percent_rank() OVER (ORDER BY monetary))::integer) AS m
          FROM (SELECT entity, coalesce("$as_of"::timestamp::date, max(last_day) OVER ()) - last_day AS recency,
                       frequency, monetary
                FROM (SELECT entity, max("time")::date AS last_day, count(*) AS frequency, coalesce(sum(amount), 0) AS monetary
                      FROM input
                      WHERE isfinite("time") AND ("$as_of"::timestamp IS NULL OR "time" <= "$as_of"::timestamp)
                      GROUP BY entity) totals) measures) scores"#;

pub(super) fn register(registry: &mut Registry) {
    RelationFunction { name: "rfm", parameters: &["query", "entity", "time", "value", "as_of"], required: 4, plan }.register(
        registry,
        "Recency, frequency and monetary value of each entity, with scores from 1 to 5. See [Behaviour](behaviour.md#rfm).",
        "SELECT * FROM rfm((VALUES (1, DATE '2026-01-05', 20), (2, DATE '2026-03-09', 35)), column1, column2, column3)",
    );
}

fn plan(call: &mut RelationCall<'_>) -> Result<LogicalPlan> {
    let events = Events::read_local(call)?;
    // Checks its type, and that it reads no column.
    call.setting("as_of", &SqlType::Timestamp)?;
    let amount = Vec::from_iter(events.read_value(call)?.map(|value| ("amount", value)));
    call.expand(events.into_input(amount)?, SCORES)
}
