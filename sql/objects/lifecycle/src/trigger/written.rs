//! Converts triggers between their SQL clause and their stored form. A printed trigger parses back to the same value.

use sightline_context::duration::{parse_duration_us, parse_interval};
use sightline_context::settings::Settings;
use sightline_storage::catalog::{Every, Span, Trigger};
use sightline_syntax::parser::object::{Name, TriggerClause};
use sightline_types::codec::datetime::{US_PER_SECOND, write_timestamp};
use sightline_types::codec::{Style, datetime_input};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ObjectId;
use sightline_types::zone::Zone;

use super::Times;
use super::grid::zone;

/// The shortest interval. A job that was due more often would leave no time for other work.
const SHORTEST_US: i64 = US_PER_SECOND;

/// Converts a clause to a trigger. The session's settings supply the defaults, and the time zone is stored with the
/// trigger. `now_us` is the reference time for `'tomorrow'`; `find` resolves the names in the clause to OIDs.
///
/// # Errors
/// 22023 for an invalid time zone, interval or expression, or a trigger that would never be due; input errors of the
/// date and time types; any error of `find`.
pub fn read(
    clause: &TriggerClause,
    settings: &Settings,
    now_us: i64,
    find: &dyn Fn(&Name) -> Result<u32>,
) -> Result<Trigger> {
    let zone_of = |written: &Option<String>| {
        let name = written.as_deref().unwrap_or_else(|| settings.time_zone());
        zone(name).map(|zone| zone.name().to_string())
    };
    let moment = |text: &str, zone: &str| {
        let zone = Zone::named(zone).unwrap_or(Zone::UTC);
        let style = Style { zone, now_us: Some(now_us), ..settings.style().clone() };
        let at = datetime_input::parse_timestamptz(text, &style)?;
        let finite = at != i64::MAX && at != i64::MIN;
        let refused = || Error::new(SqlState::DATETIME_FIELD_OVERFLOW, format!("nothing is due at \"{text}\""));
        if finite { Ok(at) } else { Err(refused()) }
    };
    let trigger = match clause {
        TriggerClause::Every { every, offset, starts, ends, zone } => {
            let zone = zone_of(zone)?;
            let at = |text: &Option<String>| text.as_deref().map(|text| moment(text, &zone)).transpose();
            Trigger::Every(Every {
                span: span(every)?,
                offset_us: offset.as_deref().map_or(Ok(0), parse_duration_us)?,
                starts: at(starts)?,
                ends: at(ends)?,
                zone,
            })
        }
        TriggerClause::Cron { expression, zone } => {
            Trigger::Cron { expression: expression.clone(), zone: zone_of(zone)? }
        }
        TriggerClause::At(at) => Trigger::At(moment(at, settings.time_zone())?),
        TriggerClause::After { parents, on } => {
            let mut found = parents.iter().map(|name| find(name).map(ObjectId)).collect::<Result<Vec<_>>>()?;
            found.sort_unstable();
            found.dedup();
            Trigger::After { parents: found, on: *on }
        }
        TriggerClause::Change { of, every } => {
            let by_time = every.as_ref().map(|every| read(every, settings, now_us, find)).transpose()?;
            let every = if let Some(Trigger::Every(every)) = by_time { Some(every) } else { None };
            Trigger::Change { of: of.iter().map(find).collect::<Result<_>>()?, every }
        }
        TriggerClause::Manual => Trigger::Manual,
    };
    let times = Times::of(&trigger)?;
    // A time in the past is also an error: otherwise the trigger would silently never fire.
    if trigger.is_by_time() && !super::is_at_start(&trigger) && times.after(now_us).is_none() {
        let text = "the trigger would never be due";
        return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, text)
            .detail(format!("{clause} matches no time in the future."))
            .hint("Use MANUAL to run it only on request."));
    }
    Ok(trigger)
}

/// The clause for a trigger.
pub(crate) fn shown(trigger: &Trigger, name: &dyn Fn(u32) -> Name) -> TriggerClause {
    match trigger {
        Trigger::Every(every) => TriggerClause::Every {
            every: width(every.span),
            offset: (every.offset_us != 0).then(|| duration(every.offset_us)),
            starts: every.starts.map(moment_shown),
            ends: every.ends.map(moment_shown),
            zone: Some(every.zone.clone()),
        },
        Trigger::Cron { expression, zone } => {
            TriggerClause::Cron { expression: expression.clone(), zone: Some(zone.clone()) }
        }
        Trigger::At(at) => TriggerClause::At(moment_shown(*at)),
        Trigger::After { parents, on } => {
            TriggerClause::After { parents: parents.iter().map(|id| name(id.0)).collect(), on: *on }
        }
        Trigger::Change { of, every } => TriggerClause::Change {
            of: of.iter().copied().map(name).collect(),
            every: every.clone().map(|every| Box::new(shown(&Trigger::Every(every), name))),
        },
        Trigger::Manual => TriggerClause::Manual,
    }
}

/// Formats an instant in UTC, so that every session parses it the same way.
fn moment_shown(us: i64) -> String {
    let mut out = Vec::new();
    write_timestamp(&mut out, us, true, &Style::default());
    String::from_utf8_lossy(&out).into_owned()
}

fn refused(text: &str, why: &str) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("invalid interval \"{text}\" for a trigger")).detail(why)
}

/// Parses the interval of a grid: elapsed time, days or months, but not a mixture.
fn span(text: &str) -> Result<Span> {
    let interval = parse_interval(text)?;
    let us = interval.nanoseconds / 1000;
    let positive = |n: i32| u32::try_from(n).ok().filter(|n| *n > 0);
    match (interval.months, interval.days, us) {
        (0, 0, us) if us >= SHORTEST_US => Ok(Span::Elapsed(us)),
        (0, 0, _) => Err(refused(text, "It must be a second at least.")),
        (0, days, 0) => positive(days).map(Span::Days).ok_or_else(|| refused(text, "It must not be negative.")),
        (months, 0, 0) => positive(months).map(Span::Months).ok_or_else(|| refused(text, "It must not be negative.")),
        _ => Err(refused(text, "Months, days and hours cannot be mixed: they are not of one length.")
            .hint("Write '36 hours' for '1 day 12 hours'.")),
    }
}

fn width(span: Span) -> String {
    match span {
        Span::Elapsed(us) => duration(us),
        Span::Days(days) if days % 7 == 0 => counted((days / 7).into(), "week"),
        Span::Days(days) => counted(days.into(), "day"),
        Span::Months(months) if months % 12 == 0 => counted((months / 12).into(), "year"),
        Span::Months(months) => counted(months.into(), "month"),
    }
}

/// Formats a duration in the largest unit that represents it exactly, from seconds to hours.
pub fn duration(us: i64) -> String {
    const UNITS: [(i64, &str); 3] = [(3_600_000_000, "hour"), (60_000_000, "minute"), (US_PER_SECOND, "second")];
    if us == 0 {
        return "0 seconds".to_string();
    }
    if let Some((size, unit)) = UNITS.iter().find(|(size, _)| us % size == 0) {
        return counted(us / size, unit);
    }
    let (sign, all) = (if us < 0 { "-" } else { "" }, us.unsigned_abs());
    let fraction = format!("{:06}", all % 1_000_000);
    format!("{sign}{}.{} seconds", all / 1_000_000, fraction.trim_end_matches('0'))
}

fn counted(n: i64, unit: &str) -> String {
    format!("{n} {unit}{}", if n == 1 { "" } else { "s" })
}
