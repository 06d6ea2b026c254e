//! The target `rules`. An input is the JSON of a segment's rule.

use tokio_postgres::{Client, Error};

use super::Check;
use super::node::{LocalNode, assert_refusal};

const MEMBERS: i64 = 4;
const SCRIPT: &str = r#"CREATE TYPE tier AS ENUM ('free', 'gold')
CREATE TABLE members (id bigint PRIMARY KEY, city text, joined date, seen timestamptz, score float8, age smallint, balance numeric(10, 2), active boolean, tags text[], tier tier, device uuid, ip inet, "it's ""x""" text)
CREATE TABLE purchases (member_id bigint REFERENCES members, at timestamptz, category text, amount numeric, items integer)
INSERT INTO members (id) VALUES (1), (2)
INSERT INTO members VALUES (3, '北京', '2026-01-31', '2026-02-01', 1.5, 30, 9.99, true, '{a,NULL}', 'gold', gen_random_uuid(), '10.0.0.1', 'x'), (4, '', 'infinity', '-infinity', 'NaN', -1, 0, false, '{}', 'free', NULL, '::1', '%')
INSERT INTO purchases VALUES (3, '2026-01-01', 'books', 500, 1), (3, '2026-01-02', 'tea', 700, 2), (2, NULL, NULL, NULL, NULL), (NULL, '2026-01-01', 'tea', 1, 1)
CREATE SEGMENT staff ON members STATIC"#;

pub(super) fn start() -> Check {
    let node = LocalNode::start();
    let client = node.connect("sightline");
    node.run_script(&client, SCRIPT);
    Box::new(move |input| node.runtime.block_on(check_rule(&client, &String::from_utf8_lossy(input))))
}

async fn compile_rule(client: &Client, rule: &str) -> Result<String, Error> {
    Ok(client.query_one("SELECT sys.segment_query('members', $1)", &[&rule]).await?.get(0))
}

async fn count_members(client: &Client, query: &str) -> Result<i64, Error> {
    Ok(client.query_one(&format!("SELECT count(*) FROM ({query}) AS members"), &[]).await?.get(0))
}

/// A rule that compiles must run, and its negation must select the other members.
async fn check_rule(client: &Client, rule: &str) {
    let query = match compile_rule(client, rule).await {
        Ok(query) => query,
        Err(error) => {
            return assert_refusal(&error, &["22", "42602", "42703", "42704", "42P01", "42809", "42804", "54"]);
        }
    };
    let members = count_members(client, &query).await.unwrap_or_else(|error| {
        panic!("{} in {query}", error.as_db_error().map_or("no response", |refusal| refusal.message()))
    });
    // The negation may exceed the nesting that JSON allows.
    if let Ok(negation) = compile_rule(client, &format!("{{\"not\": {rule}}}")).await {
        let others = count_members(client, &negation).await.expect("the negation runs");
        assert_eq!(members + others, MEMBERS, "{negation} is not the complement");
    }
}
