//! Times on the calendar of a zone: ticks at whole hours, Mondays and first days, also across a change of the clocks; labels of two
//! levels, of which the second stands only where it changes.

use chrono::{DateTime, Datelike, Months, NaiveDate, NaiveDateTime};
use sightline_types::zone::Zone;

use crate::spec::Locale;

const SECOND: i64 = 1_000_000;
const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;
pub(crate) const DAY: i64 = 24 * HOUR;
const WEEK: i64 = 7 * DAY;

/// A length of time on the wall's clock and calendar.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub(crate) enum Step {
    Micros(i64),
    Months(i32),
}

/// With their names in English and Chinese.
const UNITS: [(Step, &str, &str); 8] = [
    (Step::Months(12), "year", "年"),
    (Step::Months(3), "quarter", "个季度"),
    (Step::Months(1), "month", "个月"),
    (Step::Micros(WEEK), "week", "周"),
    (Step::Micros(DAY), "day", "天"),
    (Step::Micros(HOUR), "hour", "小时"),
    (Step::Micros(MINUTE), "minute", "分钟"),
    (Step::Micros(SECOND), "second", "秒"),
];

impl Step {
    /// The steps that ticks may have, the finest first.
    pub(crate) fn ladder() -> impl Iterator<Item = Step> {
        let tens = |powers: u32| (0..powers).flat_map(|power| [1, 2, 5].map(|n| n * 10_i64.pow(power)));
        let sixty = [SECOND, MINUTE].into_iter().flat_map(|unit| [1, 2, 5, 10, 15, 30].map(|n| n * unit));
        let micros = tens(6).chain(sixty).chain([1, 2, 3, 6, 12, 24, 48, 168, 336].map(|n| n * HOUR));
        let months = [1, 2, 3, 6].into_iter().chain(tens(5).map(|years| 12 * years as i32));
        micros.map(Step::Micros).chain(months.map(Step::Months))
    }

    /// `7 days`, `1 mon`, `month`; and `01:00:00`, as an interval is printed.
    pub(crate) fn parse(text: &str) -> Option<Step> {
        let text = text.trim().to_lowercase();
        if let [Ok(hours), Ok(minutes), Ok(seconds)] = Vec::from_iter(text.split(':').map(str::parse::<u16>))[..] {
            let us = i64::from(hours) * HOUR + i64::from(minutes) * MINUTE + i64::from(seconds) * SECOND;
            return (us > 0).then_some(Step::Micros(us));
        }
        let (count, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit())?);
        let count = if count.is_empty() { 1 } else { count.parse().ok().filter(|n| (1..10_000).contains(n))? };
        let unit = Some(unit.trim().trim_end_matches('s')).filter(|unit| !unit.is_empty()).unwrap_or("s");
        UNITS.iter().rfind(|(_, name, _)| name.starts_with(unit)).map(|(step, ..)| step.times(count))
    }

    pub(crate) fn times(self, count: i32) -> Step {
        match self {
            Step::Micros(us) => Step::Micros(us * i64::from(count)),
            Step::Months(months) => Step::Months(months * count),
        }
    }

    /// On average.
    pub(crate) fn micros(self) -> f64 {
        match self {
            Step::Micros(us) => us as f64,
            Step::Months(months) => f64::from(months) * 30.436_875 * DAY as f64,
        }
    }

    /// `1 week earlier`.
    pub(crate) fn earlier(self, locale: Locale) -> String {
        let counts = UNITS.iter().map(|(unit, en, zh)| ((self.micros() / unit.micros()).round() as i32, unit, en, zh));
        let mut whole = counts.filter(|(count, unit, ..)| unit.times(*count) == self);
        whole.next().map_or_else(String::new, |(count, _, en, zh)| {
            locale.pick(format!("{count} {en}{} earlier", if count == 1 { "" } else { "s" }), format!("{count}{zh}前"))
        })
    }
}

/// Reads and writes microseconds since 1970.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Calendar {
    /// None for dates and times that have none.
    pub zone: Option<Zone>,
    pub locale: Locale,
}

impl Calendar {
    pub(crate) fn local_us(self, us: f64) -> i64 {
        self.zone.and_then(|zone| zone.to_local(us as i64)).unwrap_or(us as i64)
    }

    pub(crate) fn local(self, us: f64) -> NaiveDateTime {
        DateTime::from_timestamp_micros(self.local_us(us)).unwrap_or_default().naive_utc()
    }

    pub(crate) fn instant(self, local_us: i64) -> f64 {
        self.zone.and_then(|zone| zone.to_utc(local_us)).unwrap_or(local_us) as f64
    }

    /// A date or a time of ISO 8601. Its offset counts if there is a zone.
    pub(crate) fn parse(self, text: &str) -> Option<f64> {
        let text = text.trim().replacen('T', " ", 1);
        let forms = ["%F %T%.f", "%F %R"];
        let zoned = forms.iter().find_map(|form| DateTime::parse_from_str(&text, &format!("{form}%#z")).ok());
        if let Some(time) = zoned.filter(|_| self.zone.is_some()) {
            return Some(time.timestamp_micros() as f64);
        }
        let time = forms.iter().find_map(|form| NaiveDateTime::parse_from_str(&text, form).ok());
        let time = time.or(zoned.map(|time| time.naive_local())).or(text.parse::<NaiveDate>().ok().map(Into::into))?;
        Some(self.instant(time.and_utc().timestamp_micros()))
    }

    /// So much later, or earlier.
    pub(crate) fn shifted(self, us: f64, step: Step) -> f64 {
        match step {
            Step::Micros(by) if by % DAY != 0 => us + by as f64,
            Step::Micros(by) => self.instant(self.local_us(us) + by),
            Step::Months(months) => {
                let (time, by) = (self.local(us), Months::new(months.unsigned_abs()));
                let moved = if months < 0 { time.checked_sub_months(by) } else { time.checked_add_months(by) };
                self.instant(moved.unwrap_or(time).and_utc().timestamp_micros())
            }
        }
    }

    /// The whole steps from the last one before `low` to the first one behind `high`. The caller sees to it that they are few.
    pub(crate) fn around(self, low: f64, high: f64, step: Step) -> Vec<f64> {
        let locals: Vec<i64> = match step {
            Step::Micros(us) => {
                // 1970 began on a Thursday.
                let monday = if us % WEEK == 0 { 4 * DAY } else { 0 };
                let (first, count) = ((self.local_us(low) - monday).div_euclid(us), (high - low) as i64 / us + 3);
                if us <= HOUR {
                    // Hours go on evenly while the clocks are changed.
                    let start = low as i64 - self.local_us(low).rem_euclid(us);
                    return (0..count).map(|n| (start + n * us) as f64).collect();
                }
                (first..first + count).map(|n| n * us + monday).collect()
            }
            Step::Months(months) => {
                let [first, last] = [low, high]
                    .map(|us| self.local(us))
                    .map(|t| (t.year() * 12 + t.month0() as i32).div_euclid(months));
                let day = |n: i32| NaiveDate::from_ymd_opt(n.div_euclid(12), n.rem_euclid(12) as u32 + 1, 1);
                let days = (first..=last + 1).filter_map(|n| day(n * months));
                days.map(|day| NaiveDateTime::from(day).and_utc().timestamp_micros()).collect()
            }
        };
        crate::distinct(locals.into_iter().map(|local| self.instant(local)))
    }

    /// The coarsest unit that all these times are whole in.
    pub(crate) fn grain(self, times: impl Iterator<Item = f64>) -> Step {
        let (mut unit, mut months, mut first, mut several) = (DAY, 12, None, false);
        for us in times.filter(|us| !us.is_nan()) {
            let local = self.local_us(us);
            unit =
                [DAY, MINUTE, SECOND, 1000].into_iter().find(|finer| *finer <= unit && local % finer == 0).unwrap_or(1);
            several |= *first.get_or_insert(local) != local;
            if months > 0 {
                let time = self.local(us);
                months = if time.ordinal() == 1 { months } else { i32::from(time.day() == 1) };
            }
        }
        if unit == DAY && months > 0 && several { Step::Months(months) } else { Step::Micros(unit) }
    }

    /// The label of a tick, and that of the larger unit that it lies in.
    pub(crate) fn labels(self, us: f64, step: Step) -> (String, String) {
        let (day, year) = self.locale.pick(("%b %-d", "%Y"), ("%-m月%-d日", "%Y年"));
        let (own, around) = match step {
            Step::Months(12..) => (year, ""),
            Step::Months(_) => (self.locale.pick("%b", "%-m月"), year),
            Step::Micros(DAY..) => (day, year),
            Step::Micros(us) => (clock(us), day),
        };
        let time = self.local(us);
        (time.format(own).to_string(), time.format(around).to_string())
    }

    /// A time in full, as far as the grain goes.
    pub(crate) fn shown(self, us: f64, grain: Step) -> String {
        let day = self.locale.pick("%b %-d, %Y", "%Y年%-m月%-d日");
        let form = match grain {
            Step::Months(12..) => self.locale.pick("%Y", "%Y年"),
            Step::Months(_) => self.locale.pick("%b %Y", "%Y年%-m月"),
            Step::Micros(DAY..) => day,
            Step::Micros(us) => &format!("{day} {}", clock(us)),
        };
        self.local(us).format(form).to_string()
    }

    /// For programs.
    pub(crate) fn iso(self, us: f64, grain: Step) -> String {
        let offset = self.zone.and_then(|zone| chrono::FixedOffset::east_opt(zone.offset_at(us as i64)));
        match offset {
            Some(offset) => format!("{}{offset}", self.local(us).format("%FT%T%.f")),
            None => self.local(us).format(if grain >= Step::Micros(DAY) { "%F" } else { "%FT%T%.f" }).to_string(),
        }
    }
}

fn clock(step_us: i64) -> &'static str {
    match step_us {
        MINUTE.. => "%R",
        SECOND.. => "%T",
        1000.. => "%T%.3f",
        _ => "%T%.6f",
    }
}
