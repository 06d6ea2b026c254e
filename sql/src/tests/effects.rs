//! Takes every registered function that acts through the places that decide for which rows it runs.
//! `tests/slt/select/effects.slt` compares two of them with PostgreSQL, by the locks that they leave.

use sightline_context::registry::{self, FunctionFamily};
use sightline_plan::effects::has_effects;
use sightline_session::session::Session;

use super::session::{node, run};

/// Queries over the rows 1 to 6, and the number of calls in each. `{}` is a condition that calls the function and holds.
const PLACES: [(&str, usize); 10] = [
    ("SELECT CASE WHEN n > 4 THEN {} END FROM t", 2),
    ("SELECT n FROM t WHERE n > 5 AND {}", 1),
    ("SELECT n < 4 OR {} FROM t", 3),
    ("SELECT coalesce(nullif(n > 2, false), {}) FROM t", 2),
    ("SELECT count({}) FILTER (WHERE n = 3) FROM t", 1),
    ("SELECT {} FROM t ORDER BY n DESC LIMIT 2", 2),
    ("SELECT n FROM t WHERE {} LIMIT 1", 1),
    ("SELECT n FROM t ORDER BY n = 1 AND {}", 1),
    ("SELECT count(*) FROM (SELECT {} FROM t) s", 6),
    ("SELECT {} FROM t WHERE n > 6", 0),
];

const SETUP: [&str; 6] = [
    "CREATE TABLE t (n int PRIMARY KEY)",
    "INSERT INTO t SELECT generate_series(1, 6)",
    "CREATE ENTITY person ON t KEY (n)",
    "CREATE SEQUENCE s",
    "SELECT nextval('s')",
    "SELECT cron.schedule('job', '0 0 1 1 *', 'SELECT 1')",
];

/// Arguments with which a function succeeds. `{job}` is the id of the schedule.
fn choose_arguments(name: &str) -> &'static str {
    match name {
        "lastval" | "pg_advisory_unlock_all" | "pg_export_snapshot" | "pg_reload_conf" => "",
        "cron_alter_job" => "{job}, '0 0 2 1 *'",
        "pg_notify" => "'channel', 'text'",
        "set_config" => "'application_name', 'test', false",
        "set_consent" => "'person', 1, 'marketing', true",
        "set_suppression" => "'person', 'a@example.com', true",
        "setval" => "'s', 1",
        _ => "NULL",
    }
}

/// The sum of the metric `calls` in the analyzed plan.
async fn count_calls(session: &mut Session, query: &str) -> usize {
    let plan = run(session, &format!("EXPLAIN (ANALYZE, VERBOSE) {query}")).await;
    assert!(plan.contains("output_rows"), "{query}: {plan}");
    let read_number = |rest: &str| rest.split(|c: char| !c.is_ascii_digit()).next()?.parse::<usize>().ok();
    plan.split("calls=").skip(1).filter_map(read_number).sum()
}

#[tokio::test(flavor = "multi_thread")]
async fn functions_act_only_on_the_rows_that_reach_them() {
    let node = node().await;
    let mut session = node.session("sightline", "sightline").await;
    for statement in SETUP {
        let answer = run(&mut session, statement).await;
        assert!(["CREATE", "INSERT", "SELECT 1"].iter().any(|tag| answer.contains(tag)), "{statement}: {answer}");
    }
    let jobs = run(&mut session, "SELECT jobid FROM cron.job").await;
    let (job, _) = jobs.split_once('|').expect("there is a job");
    let ctx = session.context().expect("the session is idle");
    let names = registry::entries::<FunctionFamily>().iter().flat_map(|family| family.names.iter().copied());
    let acts = |name: &&str| registry::bind_function(&ctx, name).is_some_and(|function| has_effects(&function));
    let acting = names.filter(acts).collect::<Vec<_>>();
    for known in ["cron_unschedule", "nextval", "pg_advisory_lock", "pg_notify", "set_config", "set_consent"] {
        assert!(acting.contains(&known), "{known} is not known to act");
    }
    for name in acting {
        let condition = format!("num_nulls({name}({})) >= 0", choose_arguments(name).replace("{job}", job));
        for (place, expected) in PLACES {
            let query = place.replace("{}", &condition);
            assert_eq!(count_calls(&mut session, &query).await, expected, "{query}");
        }
    }
}
