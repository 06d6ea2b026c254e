//! How far one entity's events get through the steps of a funnel.

use sightline_types::error::Result;

use super::CONDITIONS_MAX;
use super::events::Event;
use crate::build_value_error;

#[derive(Debug, Default)]
pub(super) struct Funnel {
    window: i64,
    steps: usize,
    /// After the first step, an event of no step, or of a step that is not due yet, ends the search.
    strict_order: bool,
    /// An event of a later step that was reached already ends the search.
    strict_deduplication: bool,
    /// Each step must be later than the one before.
    strict_increase: bool,
    /// A row serves only one step of a chain.
    strict_once: bool,
}

/// For each reached step, the latest start of a chain that reaches it. That start leaves the most time for the next steps.
type Starts = [i64; CONDITIONS_MAX];

impl Funnel {
    pub(super) fn new(window: i64, steps: usize) -> Funnel {
        Funnel { window, steps, ..Funnel::default() }
    }

    pub(super) fn add_mode(&mut self, mode: &str) -> Result<()> {
        match mode {
            "strict_order" => self.strict_order = true,
            "strict_deduplication" => self.strict_deduplication = true,
            "strict_increase" => self.strict_increase = true,
            "strict_once" => self.strict_once = true,
            _ => {
                return Err(build_value_error(format!("unknown mode \"{mode}\" of window_funnel"))
                    .hint("The modes are strict_order, strict_deduplication, strict_increase and strict_once."));
            }
        }
        Ok(())
    }

    /// Whether rows that meet no condition matter.
    pub(super) fn sees_other_events(&self) -> bool {
        self.strict_order
    }

    /// The number of steps that the best chain reaches.
    pub(super) fn find_level(&self, events: &mut [Event]) -> usize {
        events.sort_unstable_by_key(|event| event.time);
        let (mut level, mut starts): (usize, Starts) = (0, [0; CONDITIONS_MAX]);
        for rows in events.chunk_by(|a, b| a.time == b.time) {
            if self.strict_order && level > 0 && rows.iter().any(|row| row.mask == 0) {
                break;
            }
            let time = rows[0].time;
            let needs_matching = self.strict_once && rows.iter().any(|row| row.mask.count_ones() > 1);
            // These modes cannot simply build on a step that was reached at the same time.
            let earlier = (self.strict_increase || needs_matching).then_some((level, starts));
            let mut due = rows.iter().fold(0, |all, row| all | row.mask);
            while due != 0 {
                let step = due.trailing_zeros() as usize;
                due &= due - 1;
                let is_repeat = self.strict_deduplication && step > 0;
                if (is_repeat && step < level) || (self.strict_order && level > 0 && step > level) {
                    return level;
                }
                let start = match &earlier {
                    _ if step == 0 => Some(time),
                    None => (step <= level).then(|| starts[step - 1]),
                    Some((level, starts)) if self.strict_increase => (step <= *level).then(|| starts[step - 1]),
                    Some((level, starts)) => {
                        let first = (0..=step.min(*level)).find(|first| has_distinct_rows(rows, *first, step));
                        first.map(|first| if first == 0 { time } else { starts[first - 1] })
                    }
                };
                let Some(start) = start.filter(|start| time <= start.saturating_add(self.window)) else { continue };
                starts[step] = start;
                level = level.max(step + 1);
                let has_twin = || rows.iter().filter(|row| row.mask & (1 << step) != 0).count() > 1;
                if level == self.steps || (is_repeat && has_twin()) {
                    return level;
                }
            }
        }
        level
    }

    /// Finds the earliest attempt that gets furthest, taking each step as early as possible. Passes `visit` the time since the
    /// step before for each step that it reaches, and 0 for the first. The modes do not apply, and an event serves only one step.
    pub(super) fn time_best_attempt(&self, events: &mut [Event], mut visit: impl FnMut(i64)) {
        events.sort_unstable_by_key(|event| event.time);
        let (mut best, mut best_level) = ([0_i64; CONDITIONS_MAX], 0);
        // A later start never takes a step earlier, so each step's search resumes where it was.
        let (mut times, mut positions) = ([0_i64; CONDITIONS_MAX], [0_usize; CONDITIONS_MAX]);
        for (start, first) in events.iter().enumerate().filter(|(_, event)| event.mask & 1 != 0) {
            let (mut level, deadline) = (1_usize, first.time.saturating_add(self.window));
            (times[0], positions[0]) = (first.time, start);
            while level < self.steps {
                let is_next = |event: &Event| event.time >= times[level - 1] && event.mask & (1 << level) != 0;
                // A repeated step continues behind the event of its last occurrence.
                if let Some(used) = positions[..level].iter().rfind(|at| events[**at].mask & (1 << level) != 0) {
                    positions[level] = positions[level].max(used + 1);
                }
                let rest = &events[positions[level]..];
                positions[level] += rest.iter().position(is_next).unwrap_or(rest.len());
                let Some(next) = events.get(positions[level]).filter(|next| next.time <= deadline) else { break };
                times[level] = next.time;
                level += 1;
            }
            if level > best_level {
                (best, best_level) = (times, level);
            }
            if level == self.steps {
                break;
            }
        }
        (0..best_level).for_each(|step| visit(best[step].saturating_sub(best[step.saturating_sub(1)])));
    }
}

/// Whether each of the steps from `first` to `last` can have a row of its own: a bipartite matching.
fn has_distinct_rows(rows: &[Event], first: usize, last: usize) -> bool {
    /// Finds a row for a step. It may take that of a step that can move to another row.
    fn assign(rows: &[Event], step: usize, taken: &mut Vec<(usize, usize)>, moving: &mut u32) -> bool {
        *moving |= 1 << step;
        for row in (0..rows.len()).filter(|row| rows[*row].mask & (1 << step) != 0) {
            let Some(at) = taken.iter().position(|(taken, _)| *taken == row) else {
                taken.push((row, step));
                return true;
            };
            let holder = taken[at].1;
            if *moving & (1 << holder) == 0 && assign(rows, holder, taken, moving) {
                taken[at].1 = step;
                return true;
            }
        }
        false
    }
    let mut taken = Vec::new();
    last - first < rows.len() && (first..=last).all(|step| assign(rows, step, &mut taken, &mut 0))
}
