//! Properties of windows, token buckets and leases.

use std::collections::BTreeMap;

use proptest::collection::vec;
use proptest::prelude::*;
use sightline_context::meter::Metric;
use sightline_context::stored::{decode_value, encode_value};
use sightline_types::codec::datetime::US_PER_SECOND;

use super::{Counters, LEASE_US};
use crate::definition::Period;
use crate::rules::{BudgetKey, CounterKey, WindowRule};

const METRIC: Metric = Metric::ReadBytes;
const START_US: i64 = 1_800_000_000 * US_PER_SECOND;

fn build_rule(period: Period, max: u64) -> [WindowRule; 1] {
    let budget = BudgetKey { is_operators: false, quota: 1, holder: None, share: None };
    [WindowRule { quota: "q".into(), key: CounterKey { budget, metric: METRIC, period }, label: None, max }]
}

/// Ascending times, each with an amount of up to 50.
fn generate_requests(pause_us: i64) -> impl Strategy<Value = Vec<(i64, u64)>> {
    vec((prop_oneof![Just(0), 0..pause_us], 1..=50_u64), 1..80).prop_map(|mut requests| {
        let mut now = START_US;
        for (time, _) in &mut requests {
            now += *time;
            *time = now;
        }
        requests
    })
}

fn generate_period() -> impl Strategy<Value = Period> {
    let weeks = (1..9_u32).prop_map(|weeks| Period::Seconds(weeks * 604_800));
    prop_oneof![(1..200_000_u32).prop_map(Period::Seconds), weeks, (1..=120_u32).prop_map(Period::Months)]
}

proptest! {
    #[test]
    fn windows_cover_time_without_gaps(period in generate_period(), at in -START_US..3 * START_US) {
        let (start, end) = period.find_bounds(at);
        prop_assert!(start <= at && at < end);
        prop_assert_eq!(period.find_bounds(start), (start, end));
        prop_assert_eq!(period.find_bounds(end - 1), (start, end));
        prop_assert_eq!(period.find_bounds(end).0, end);
    }

    #[test]
    fn a_printed_period_parses_to_itself(period in generate_period()) {
        prop_assert_eq!(Period::parse(&period.to_string()).unwrap(), period);
    }

    #[test]
    fn a_window_admits_exactly_its_limit_across_restarts(
        seconds in 61..600_u32,
        max in 0..400_u64,
        requests in generate_requests(60 * US_PER_SECOND),
        restart_every in 1..30_usize,
    ) {
        let rules = build_rule(Period::Seconds(seconds), max);
        let mut counters = Counters::default();
        let mut used = BTreeMap::<i64, u64>::new();
        for (n, (now, amount)) in requests.into_iter().enumerate() {
            if n % restart_every == 0 {
                counters = Counters::new(decode_value(&encode_value(&counters.list_used(now))).unwrap());
            }
            counters.remove_expired(now);
            let used = used.entry(now / US_PER_SECOND / i64::from(seconds)).or_default();
            let is_admitted = counters.charge(&rules, &[(METRIC, amount)], now).is_none();
            prop_assert_eq!(is_admitted, *used + amount <= max);
            *used += amount * u64::from(is_admitted);
        }
    }

    #[test]
    fn a_bucket_admits_at_most_one_burst_above_its_rate(
        seconds in 1..=60_u32,
        max in 50..400_u64,
        mut requests in generate_requests(US_PER_SECOND),
    ) {
        let rules = build_rule(Period::Seconds(seconds), max);
        let mut counters = Counters::default();
        requests.retain(|(now, amount)| counters.charge(&rules, &[(METRIC, *amount)], *now).is_none());
        prop_assert!(!requests.is_empty());
        for (first, (from, _)) in requests.iter().enumerate() {
            let mut total = 0;
            for (to, amount) in &requests[first..] {
                total += amount;
                let periods = (to - from) as f64 / 1e6 / f64::from(seconds);
                prop_assert!(total as f64 <= max as f64 * (1.0 + periods) + 1e-6);
            }
        }
    }

    #[test]
    fn a_refusal_names_the_time_of_the_next_admission(
        seconds in 1..120_u32,
        max in 50..200_u64,
        requests in generate_requests(US_PER_SECOND),
    ) {
        let rules = build_rule(Period::Seconds(seconds), max);
        let mut counters = Counters::default();
        for (now, amount) in requests {
            let Some(refusal) = counters.charge(&rules, &[(METRIC, amount)], now) else { continue };
            let is_admitted = |at| Counters::new(counters.list_used(now)).check(&rules, &[(METRIC, amount)], at).is_none();
            // Usage is a float, so the time may be off by a microsecond.
            let resets = refusal.resets_us.unwrap();
            prop_assert!(is_admitted(resets + 1) && !is_admitted((resets - 2).max(now)));
        }
    }

    #[test]
    fn leases_total_at_most_a_twentieth_of_the_limit(max in 100..100_000_u64, requests in generate_requests(LEASE_US)) {
        let rules = build_rule(Period::Months(1), max);
        let mut counters = Counters::default();
        let mut leases = BTreeMap::new();
        for (now, node) in requests {
            let amount = counters.grant_lease(&rules, (node % 7, 1, None), now)[METRIC as usize];
            prop_assert!(amount > 0 || !leases.is_empty());
            leases.insert(node % 7, (amount, now + LEASE_US));
            let open: u64 = leases.values().filter(|(_, end)| *end > now).map(|(amount, _)| amount).sum();
            prop_assert!(open * 20 <= max);
        }
    }
}
