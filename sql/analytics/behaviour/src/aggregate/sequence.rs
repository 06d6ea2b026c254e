//! The patterns of `sequence_match` and `sequence_count`. Matching takes time linear in the events, without backtracking.

use std::ops::RangeInclusive;

use sightline_types::error::{Error, Result, SqlState};

use super::events::Event;
use crate::build_value_error;
use crate::clock::Clock;

const ELEMENTS_MAX: usize = 64;
const ANY_DELAY: RangeInclusive<i64> = 0..=i64::MAX;
const NO_MATCH: usize = usize::MAX;

/// One event of a pattern.
#[derive(Debug)]
struct Element {
    /// The conditions of which it must meet one.
    mask: u32,
    /// The allowed time since the element before, with any events between them. None if it must follow at once.
    delay: Option<RangeInclusive<i64>>,
}

#[derive(Debug)]
pub(super) struct Pattern {
    elements: Vec<Element>,
}

impl Pattern {
    pub(super) fn parse(text: &str, conditions: usize, clock: Clock) -> Result<Pattern> {
        let refuse = |problem: &str| {
            build_value_error(format!("invalid sequence pattern: {problem}")).hint(
                "A pattern consists of (?1), (?2) and so on, \".\", \".*\", and time conditions such as (?t<=60).",
            )
        };
        let (mut elements, mut delay, mut is_timed, mut rest) = (Vec::new(), None, false, text);
        while !rest.is_empty() {
            let (token, after) = split_token(rest).ok_or_else(|| refuse(&format!("unexpected \"{rest}\"")))?;
            rest = after;
            let mask = match (token, token.strip_prefix('t')) {
                (".*", _) => {
                    delay.get_or_insert(ANY_DELAY);
                    continue;
                }
                (_, Some(_)) if elements.is_empty() || is_timed => {
                    return Err(refuse("a time condition must stand between two events"));
                }
                (_, Some(comparison)) => {
                    let range = parse_delay(comparison, clock);
                    delay = Some(range.ok_or_else(|| refuse(&format!("\"(?{token})\" is not a time condition")))?);
                    is_timed = true;
                    continue;
                }
                (".", _) => u32::MAX,
                _ => match token.parse::<usize>() {
                    Ok(number) if (1..=conditions).contains(&number) => 1 << (number - 1),
                    _ => return Err(refuse(&format!("\"(?{token})\" names none of the {conditions} conditions"))),
                },
            };
            if elements.len() == ELEMENTS_MAX {
                let message = format!("a sequence pattern can have at most {ELEMENTS_MAX} events");
                return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
            }
            elements.push(Element { mask, delay: delay.take() });
            is_timed = false;
        }
        match (elements.is_empty(), is_timed) {
            (true, _) => Err(refuse("it has no event")),
            (_, true) => Err(refuse("a time condition must stand between two events")),
            _ => Ok(Pattern { elements }),
        }
    }

    /// Each match starts as early as it can after the one before, and takes each element as early as it can.
    pub(super) fn count_matches(&self, events: &mut [Event]) -> i64 {
        events.sort_unstable();
        // For the elements from the current one on: after which event a match ends that starts at each event.
        let (mut ends, mut later_ends) = (Vec::<usize>::new(), Vec::<usize>::new());
        for (n, element) in self.elements.iter().enumerate().rev() {
            std::mem::swap(&mut ends, &mut later_ends);
            ends.clear();
            let mut next = 0;
            for (row, event) in events.iter().enumerate() {
                ends.push(match self.elements.get(n + 1).map(|following| &following.delay) {
                    _ if event.mask & element.mask == 0 => NO_MATCH,
                    None => row + 1,
                    Some(None) => later_ends.get(row + 1).copied().unwrap_or(NO_MATCH),
                    Some(Some(delay)) => {
                        let delay_of = |later: usize| events[later].time.saturating_sub(event.time);
                        next = usize::max(next, row + 1);
                        while next < events.len() && (later_ends[next] == NO_MATCH || delay_of(next) < *delay.start()) {
                            next += 1;
                        }
                        if next < events.len() && delay_of(next) <= *delay.end() { later_ends[next] } else { NO_MATCH }
                    }
                });
            }
        }
        let (mut count, mut row) = (0, 0_usize);
        while let Some(end) = ends.get(row) {
            (count, row) = if *end == NO_MATCH { (count, row + 1) } else { (count + 1, *end) };
        }
        count
    }
}

/// The first token, without the `(?` and `)` around it, and the rest.
fn split_token(text: &str) -> Option<(&str, &str)> {
    match [".*", "."].into_iter().find(|token| text.starts_with(token)) {
        Some(token) => Some(text.split_at(token.len())),
        None => text.strip_prefix("(?")?.split_once(')').filter(|(token, _)| !token.starts_with('.')),
    }
}

/// The delays that a comparison such as `<=60` allows.
fn parse_delay(comparison: &str, clock: Clock) -> Option<RangeInclusive<i64>> {
    let (operator, digits) = comparison.split_at(comparison.find(|c: char| c.is_ascii_digit())?);
    let limit = digits.parse::<i64>().ok()?.saturating_mul(clock.unit());
    Some(match operator {
        "<" => 0..=limit - 1,
        "<=" => 0..=limit,
        "==" => limit..=limit,
        ">=" => limit..=i64::MAX,
        ">" => limit.saturating_add(1)..=i64::MAX,
        _ => return None,
    })
}
