//! Tests of due times: fixed cases around clock changes, and randomized cases over forty years in all time zones.

use chrono::{DateTime, Datelike, NaiveDateTime, Timelike};
use sightline_context::settings::Settings;
use sightline_storage::catalog::{Every, Span};
use sightline_syntax::parser::object::TriggerClause;
use sightline_types::codec::datetime_input::parse_timestamptz;
use sightline_types::ids::ObjectId;
use sightline_types::object_kind::Required;
use sightline_types::random::SeededRandom;
use sightline_types::zone::Tz;

use super::{read, shown, *};

const HOUR: i64 = 3_600_000_000;
const DAY: i64 = 24 * HOUR;
/// 2006-01-01 and 2046-01-01.
const YEARS_TESTED: (i64, i64) = (1_136_073_600_000_000, 2_398_377_600_000_000);

fn us(text: &str) -> i64 {
    parse_timestamptz(text, &Settings::default().style().clone()).expect(text)
}

fn shown_at(zone: Tz, us: i64) -> NaiveDateTime {
    DateTime::from_timestamp_micros(us).expect("in range").with_timezone(&zone).naive_local()
}

fn every(span: Span, zone: &str) -> Every {
    Every { span, offset_us: 0, starts: None, ends: None, zone: zone.to_string() }
}

fn times(trigger: &Trigger) -> Times {
    Times::of(trigger).unwrap_or_else(|e| panic!("{trigger:?}: {e}"))
}

fn cron(expression: &str, zone: &str) -> Times {
    times(&Trigger::Cron { expression: expression.to_string(), zone: zone.to_string() })
}

/// The next `count` due times after `after`, in order.
fn next(times: &Times, after: &str, count: usize) -> Vec<i64> {
    let mut at = us(after);
    let step = |_| {
        at = times.after(at).expect("there is one");
        at
    };
    (0..count).map(step).collect()
}

fn all(texts: &[&str]) -> Vec<i64> {
    texts.iter().map(|t| us(t)).collect()
}

/// Whether the clocks of the zone were set forward at this moment.
fn moved(zone: Tz, us: i64) -> bool {
    (shown_at(zone, us) - shown_at(zone, us - 1)).num_seconds() > 1
}

struct Chance(SeededRandom);

impl Chance {
    fn below(&mut self, bound: u64) -> u64 {
        self.0.below(bound)
    }

    fn moment(&mut self) -> i64 {
        let span = (YEARS_TESTED.1 - YEARS_TESTED.0).unsigned_abs();
        YEARS_TESTED.0 + self.below(span).cast_signed()
    }

    fn zone(&mut self) -> Tz {
        let n = usize::try_from(self.below(Tz::all().count() as u64)).expect("below a usize");
        Tz::all().nth(n).expect("within the list")
    }
}

/// In Berlin, 02:00 to 03:00 is skipped on 2026-03-29 and repeated on 2026-10-25.
#[test]
fn what_falls_into_a_missing_hour_comes_behind_it_and_into_a_double_one_once() {
    let nightly = cron("30 2 * * *", "Europe/Berlin");
    let spring = ["2026-03-28 02:30+01", "2026-03-29 03:00+02", "2026-03-30 02:30+02"];
    assert_eq!(next(&nightly, "2026-03-27 12:00+01", 3), all(&spring));
    let autumn = ["2026-10-24 02:30+02", "2026-10-25 02:30+02", "2026-10-26 02:30+01"];
    assert_eq!(next(&nightly, "2026-10-23 12:00+02", 3), all(&autumn));
    let mut daily = every(Span::Days(1), "Europe/Berlin");
    daily.offset_us = 5 * HOUR / 2;
    let daily = times(&Trigger::Every(daily));
    assert_eq!(next(&daily, "2026-03-27 12:00+01", 3), all(&spring));
    assert_eq!(next(&daily, "2026-10-23 12:00+02", 3), all(&autumn));
}

#[test]
fn what_comes_every_hour_does_so_by_the_time_that_passes() {
    let hourly = cron("0 * * * *", "Europe/Berlin");
    let around = ["2026-10-25 01:00+02", "2026-10-25 02:00+02", "2026-10-25 02:00+01", "2026-10-25 03:00+01"];
    assert_eq!(next(&hourly, "2026-10-25 00:30+02", 4), all(&around));
    let grid = times(&Trigger::Every(every(Span::Elapsed(HOUR), "Europe/Berlin")));
    assert_eq!(next(&grid, "2026-10-25 00:30+02", 4), all(&around));
    assert_eq!(next(&grid, "2026-03-29 01:30+01", 2), all(&["2026-03-29 03:00+02", "2026-03-29 04:00+02"]));
}

#[test]
fn months_end_where_they_end() {
    let monthly = Every { starts: Some(us("2024-01-31 08:00+00")), ..every(Span::Months(1), "UTC") };
    let monthly = times(&Trigger::Every(monthly));
    let wanted = ["2024-01-31 08:00+00", "2024-02-29 08:00+00", "2024-03-31 08:00+00", "2024-04-30 08:00+00"];
    assert_eq!(next(&monthly, "2020-01-01 00:00+00", 4), all(&wanted));
    let weekly = times(&Trigger::Every(every(Span::Days(7), "Asia/Shanghai")));
    assert_eq!(next(&weekly, "2026-12-18 00:00+08", 2), all(&["2026-12-21 00:00+08", "2026-12-28 00:00+08"]));
    let last = cron("0 0 L * *", "UTC");
    assert_eq!(next(&last, "2027-02-01 00:00+00", 1), all(&["2027-02-28 00:00+00"]));
}

#[test]
fn other_schedulers_spellings_are_understood() {
    // 1 January 2027 is a Friday.
    for (expression, zone, expected) in [
        ("0 9 * * *", "America/Vancouver", ["2027-01-01 16:00+00", "2027-01-02 16:00+00"]),
        ("0 9 * * sun-SUN", "UTC", ["2027-01-03 09:00+00", "2027-01-10 09:00+00"]),
        ("0 0/15 * * * ?", "UTC", ["2027-01-01 00:15+00", "2027-01-01 00:30+00"]),
        ("0 12 $ * *", "UTC", ["2027-01-31 12:00+00", "2027-02-28 12:00+00"]),
        ("@midnight", "UTC", ["2027-01-02 00:00+00", "2027-01-03 00:00+00"]),
        ("0 3 */2 * +3", "UTC", ["2027-01-13 03:00+00", "2027-01-27 03:00+00"]),
        ("0, 9,,17 * * *", "UTC", ["2027-01-01 09:00+00", "2027-01-01 17:00+00"]),
        ("0 9 * * fri/2", "UTC", ["2027-01-01 09:00+00", "2027-01-03 09:00+00"]),
        ("0 9 TUE * *", "UTC", ["2027-01-02 09:00+00", "2027-02-02 09:00+00"]),
    ] {
        assert_eq!(next(&cron(expression, zone), "2027-01-01 00:00+00", 2), all(&expected), "{expression}");
    }
}

#[test]
fn a_grid_begins_and_ends() {
    let (starts, ends) = (Some(us("2026-01-01 00:10+00")), Some(us("2026-01-01 00:30+00")));
    let grid = times(&Trigger::Every(Every { starts, ends, ..every(Span::Elapsed(10 * HOUR / 60), "UTC") }));
    assert_eq!(
        next(&grid, "2000-01-01", 3),
        all(&["2026-01-01 00:10+00", "2026-01-01 00:20+00", "2026-01-01 00:30+00"])
    );
    assert_eq!(grid.after(us("2026-01-01 00:30+00")), None);
    assert_eq!(grid.last(0, i64::MAX), Some(us("2026-01-01 00:30+00")));
}

/// Days and months follow local time in all zones.
#[test]
fn days_and_months_are_those_of_the_zone() {
    let mut chance = Chance(SeededRandom(1));
    for _ in 0..4000 {
        let (zone, from) = (chance.zone(), chance.moment());
        let months = chance.below(2) == 0;
        let span = if months { Span::Months(1) } else { Span::Days(1) };
        let grid = times(&Trigger::Every(every(span, zone.name())));
        let first = grid.after(from).expect("there is one");
        let second = grid.after(first).expect("there is one");
        let (a, b) = (shown_at(zone, first), shown_at(zone, second));
        assert!(first > from && first - from <= if months { 32 * DAY } else { 49 * HOUR }, "{zone} {from}");
        // Midnight or, if a clock change skipped it, the next valid time.
        assert!((a.hour(), a.minute()) == (0, 0) || moved(zone, first), "{zone} {from}: {a}");
        if months {
            assert_eq!((a.month0() + 1) % 12, b.month0(), "{zone} {from}: {a}, {b}");
        } else {
            assert!((1..=2).contains(&(b.date() - a.date()).num_days()), "{zone} {from}: {a}, {b}");
        }
    }
}

/// Cron always has a next due time, never goes backwards, and fires at the specified local time if that exists.
#[test]
fn cron_keeps_to_the_clocks_of_the_zone() {
    let mut chance = Chance(SeededRandom(2));
    for _ in 0..4000 {
        let (zone, from) = (chance.zone(), chance.moment());
        let (hour, minute) = (chance.below(24), chance.below(60));
        let daily = cron(&format!("{minute} {hour} * * *"), zone.name());
        let mut at = from;
        for _ in 0..4 {
            let next = daily.after(at).expect("there is one");
            assert!(next > at && next - at <= 49 * HOUR, "{zone} {hour}:{minute} after {at}: {next}");
            let clock = shown_at(zone, next);
            let same = (u64::from(clock.hour()), u64::from(clock.minute())) == (hour, minute);
            assert!(same || moved(zone, next), "{zone} {hour}:{minute} after {at}: {clock}");
            at = next;
        }
    }
}

/// The last due time in a range and the count match those found by iterating over the range.
#[test]
fn the_last_moment_is_found_without_walking() {
    let mut chance = Chance(SeededRandom(3));
    let expressions = ["*/7 * * * * *", "* * * * *", "13 */5 * * *", "0 4 * * MON", "0 0 1 */3 *"];
    for n in 0..60 {
        let (zone, from) = (chance.zone(), chance.moment());
        let times = cron(expressions[n % expressions.len()], zone.name());
        let until = from + chance.below(if n % 5 == 0 { 900_000_000 } else { 2 * DAY.unsigned_abs() }).cast_signed();
        let walked = std::iter::successors(times.after(from), |at| times.after(*at)).take_while(|at| *at <= until);
        let walked = walked.collect::<Vec<_>>();
        assert_eq!(times.last(from, until), walked.last().copied(), "{zone} {from} {until}");
        assert_eq!(times.count(from, until, u64::MAX), walked.len() as u64);
    }
    let secondly = times(&Trigger::Every(every(Span::Elapsed(1_000_000), "UTC")));
    assert_eq!(secondly.last(YEARS_TESTED.0, YEARS_TESTED.1), Some(YEARS_TESTED.1));
    assert_eq!(secondly.count(YEARS_TESTED.0, YEARS_TESTED.1, 50), 50);
}

#[test]
fn a_trigger_is_shown_as_it_is_read() {
    let mut chance = Chance(SeededRandom(4));
    let settings = Settings::default();
    for n in 0..2000 {
        let zone = chance.zone().name().to_string();
        let span = match chance.below(3) {
            0 => Span::Elapsed(1_000_000 + chance.below(1 << 40).cast_signed()),
            1 => Span::Days(1 + chance.below(400) as u32),
            _ => Span::Months(1 + chance.below(400) as u32),
        };
        let trigger = match n % 4 {
            0 => Trigger::Every(Every {
                span,
                offset_us: chance.below(1 << 36).cast_signed() - (1 << 35),
                starts: Some(chance.moment()),
                ends: None,
                zone,
            }),
            1 => Trigger::Cron { expression: "0 0 * * *".to_string(), zone },
            2 => Trigger::At(chance.moment()),
            _ => Trigger::After { parents: vec![ObjectId(7), ObjectId(9)], on: Required::Completion },
        };
        let clause = shown(&trigger, &|id| vec![id.to_string()]);
        let find = |name: &sightline_syntax::parser::object::Name| Ok(name[0].parse().expect("a number"));
        let again = read(&clause, &settings, 0, &find).unwrap_or_else(|e| panic!("{clause}: {e}"));
        assert_eq!(again, trigger, "{clause}");
    }
}

#[test]
fn what_never_comes_is_refused() {
    let settings = Settings::default();
    let find = |_: &sightline_syntax::parser::object::Name| Ok(1);
    let every = |text: &str| TriggerClause::Every {
        every: text.to_string(),
        offset: None,
        starts: None,
        ends: None,
        zone: None,
    };
    let cron = |text: &str| TriggerClause::Cron { expression: text.to_string(), zone: None };
    let wrong = [
        every("0.5 seconds"),
        every("-1 day"),
        every("1 day 1 hour"),
        every("soon"),
        cron("0 0 30 2 *"),
        cron("0 0 30"),
        cron("61 * * * *"),
        TriggerClause::At("2020-01-01".to_string()),
        TriggerClause::At("infinity".to_string()),
        TriggerClause::Cron { expression: "@daily".to_string(), zone: Some("+02".to_string()) },
    ];
    for clause in wrong {
        assert!(read(&clause, &settings, us("2026-01-01"), &find).is_err(), "{clause}");
    }
    assert_eq!(shown_at(Tz::UTC, us("2026-01-01")).year(), 2026);
}
