//! An axis: how far it reaches, and its ticks. It has the finest round step whose labels, as they are measured, stay apart.
//!
//! Categories that are too wide are broken into two lines, then thinned out if their order tells what is missing, and turned as the
//! last resort.

use crate::data::{Breaks, Domain};
use crate::number::nice;
use crate::scene::LINE;
use crate::sketch::TIME_US_MAX;
use crate::spec::{Kind, Transform};
use crate::time::Step;
use crate::{extent, font, largest};

/// The smallest type, in pixels, for the categories of a vertical axis.
pub(crate) const LABEL_SIZE_MIN: f64 = 8.0;

/// The room that an axis has, in pixels.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Room {
    pub length: f64,
    /// How far its labels may reach away from it.
    pub depth: f64,
    pub vertical: bool,
    /// The size of their type.
    pub em: f64,
    /// What is kept free before the least value and behind the greatest.
    pub pad: (f64, f64),
    /// It ends at ticks.
    pub rounded: bool,
    /// Unless that wastes room.
    pub tight: bool,
    /// Its labels may use a smaller type, so that all of them fit.
    pub scalable: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Axis {
    transform: Transform,
    /// Its ends, transformed.
    ends: (f64, f64),
    /// Ascending, each with the lines of its label.
    pub ticks: Vec<(f64, Vec<String>)>,
    pub turned: bool,
    room: Room,
}

impl Transform {
    pub(crate) fn forward(self, value: f64) -> f64 {
        match self {
            Transform::Linear | Transform::Discrete => value,
            Transform::Log => value.max(0.0).log10(),
            Transform::SymLog => (value.abs() + 1.0).log10().copysign(value),
            Transform::Sqrt => value.abs().sqrt().copysign(value),
        }
    }

    pub(crate) fn back(self, place: f64) -> f64 {
        match self {
            Transform::Linear | Transform::Discrete => place,
            Transform::Log => 10_f64.powf(place.min(305.0)),
            Transform::SymLog => (10_f64.powf(place.abs().min(305.0)) - 1.0).copysign(place),
            Transform::Sqrt => place * place.abs(),
        }
    }
}

impl Axis {
    /// One that reaches these values.
    pub(crate) fn new(domain: &Domain, values: impl Iterator<Item = f64>, room: Room) -> Axis {
        let room = Room { length: room.length.max(10.0), ..room };
        let mut axis = Axis { transform: domain.transform, ends: (0.0, 1.0), ticks: Vec::new(), turned: false, room };
        if let Some(labels) = &domain.labels {
            axis.categories(labels, domain.kind != Kind::Category);
            return axis;
        }
        axis.reach(domain, values);
        let apart = room.em * if room.vertical { 2.7 } else { 4.4 };
        let most =
            if let Breaks::Count(count) = domain.breaks { count } else { (room.length / apart).clamp(2.5, 14.0) };
        match &domain.breaks {
            Breaks::At(values) => axis.mark(domain, values.clone()),
            _ if domain.kind.is_time() => axis.times(domain, most),
            _ if matches!(domain.transform, Transform::Log | Transform::SymLog) && axis.span() > 0.8 => {
                axis.decades(domain, most)
            }
            _ => axis.numbers(
                domain,
                if room.vertical && most > 8.0 && matches!(domain.breaks, Breaks::Auto) { 8.0 } else { most },
            ),
        }
        axis
    }

    /// How far along it a value is, from 0 to 1; an infinity is at its end.
    pub(crate) fn share(&self, value: f64) -> f64 {
        let place = self.transform.forward(value);
        if place.is_infinite() {
            f64::from(place > 0.0)
        } else {
            ((place - self.ends.0) / self.span()).clamp(-100.0, 100.0)
        }
    }

    /// The value that is so far along it.
    pub(crate) fn value(&self, share: f64) -> f64 {
        self.transform.back(self.ends.0 + share * self.span())
    }

    /// The size of its labels' type.
    pub(crate) fn label_size(&self) -> f64 {
        self.room.em
    }

    /// How far its labels reach away from it.
    pub(crate) fn depth(&self) -> f64 {
        let lines = largest(self.ticks.iter().map(|(_, lines)| lines.len() as f64));
        let widest = largest(self.ticks.iter().map(|(_, lines)| self.width(lines)));
        if self.room.vertical || self.turned { widest } else { lines * LINE * self.room.em }
    }

    /// How far labels reach beyond its start and its end.
    pub(crate) fn overhang(&self) -> (f64, f64) {
        let over = |end: f64| {
            let by = |(value, lines): &(f64, Vec<String>)| {
                self.width(lines) / 2.0 - (self.share(*value) - end).abs() * self.room.length
            };
            largest(self.ticks.iter().filter(|_| !self.turned).map(by))
        };
        (over(0.0), over(1.0))
    }

    /// Gives a second axis ticks at the heights of the first one's, so that one grid serves both.
    pub(crate) fn align(&mut self, domain: &Domain, first: &Axis) {
        let steps = first.ticks.len() as f64 - 1.0;
        let even = first
            .ticks
            .iter()
            .zip(0..)
            .all(|((value, _), n)| (first.share(*value) * steps - f64::from(n)).abs() < 1e-6);
        let free = domain.limits == [None; 2]
            && domain.transform == Transform::Linear
            && matches!(domain.breaks, Breaks::Auto);
        if !(even && free && steps >= 2.0 && domain.kind.is_amount()) {
            return;
        }
        let (low, high) = self.ends;
        let unit = domain.unit.multiple(low.abs().max(high.abs()), domain.calendar.locale).0;
        let power = 10_f64.powf((self.span() / steps / unit).log10().floor()) * unit;
        let mut rounds = [1.0, 2.0, 2.5, 4.0, 5.0, 10.0, 20.0].into_iter().map(|factor| factor * power);
        if let Some(step) = rounds.find(|step| ((low / step).floor() + steps) * step >= high) {
            let from = (low / step).floor();
            self.ends = (from * step, (from + steps) * step);
            self.mark(domain, (0..=steps as u32).map(|n| (from + f64::from(n)) * step).collect());
        }
    }

    fn span(&self) -> f64 {
        self.ends.1 - self.ends.0
    }

    fn width(&self, lines: &[String]) -> f64 {
        largest(lines.iter().map(|line| font::width(line, self.room.em)))
    }

    fn reach(&mut self, domain: &Domain, values: impl Iterator<Item = f64>) {
        let (low, high) = extent(values.map(|value| self.transform.forward(value)).filter(|place| place.is_finite()))
            .unwrap_or((0.0, 1.0));
        let [before, behind] = [self.room.pad.0, self.room.pad.1].map(|pad| (pad / self.room.length).min(0.3));
        let whole = (high - low) / (1.0 - before - behind);
        let [from, to] = domain.limits.map(|limit| limit.map(|value| self.transform.forward(value)));
        let (low, high) = (from.unwrap_or(low - before * whole), to.unwrap_or(high + behind * whole));
        // One value has no distance to draw.
        let one = from.or(to).unwrap_or(low);
        let some = if domain.kind.is_time() {
            domain.grain.micros().max(1e6)
        } else if one.abs() < 1e-280 {
            1.0
        } else {
            // Whole numbers get whole ticks.
            (one.abs() / 10.0).max(f64::from(domain.whole && self.transform == Transform::Linear))
        };
        self.ends = match (from, to) {
            _ if high - low > (high.abs() * if domain.kind.is_time() { 1e-15 } else { 1e-11 }).max(1e-290) => {
                (low, high)
            }
            (None, Some(_)) => (one - some, one),
            (None, None) if one != 0.0 => (one - some, one + some),
            _ => (one, one + some),
        };
    }

    fn holds(&self, value: f64) -> bool {
        self.transform.forward(value).is_finite() && (-1e-6..=1.0 + 1e-6).contains(&self.share(value))
    }

    fn mark(&mut self, domain: &Domain, mut values: Vec<f64>) {
        values.retain(|value| self.holds(*value));
        let labels = match domain.transform {
            Transform::Linear if domain.kind.is_amount() => domain.unit.ticks(&values, domain.calendar.locale),
            _ if self.span() < 0.01 => values.iter().map(|value| domain.exact(*value)).collect(),
            _ => values.iter().map(|value| domain.short(*value)).collect(),
        };
        self.ticks = values.into_iter().zip(labels.into_iter().map(|label| vec![label])).collect();
    }

    /// Whether the labels stay apart.
    fn fits(&self) -> bool {
        self.ticks.windows(2).all(|pair| {
            let widths = pair[0]
                .1
                .iter()
                .zip(&pair[1].1)
                .map(|(a, b)| font::width(a, self.room.em).midpoint(font::width(b, self.room.em)));
            let needed = if self.room.vertical { LINE * self.room.em } else { largest(widths) + self.room.em };
            (self.share(pair[1].0) - self.share(pair[0].0)) * self.room.length >= needed
        })
    }

    fn round_to(&mut self, domain: &Domain, low: f64, high: f64) {
        let [low, high] =
            [low, high].map(|end| Some(self.transform.forward(end)).filter(|end| end.is_finite() && self.room.rounded));
        self.ends.0 = low.filter(|_| domain.limits[0].is_none()).unwrap_or(self.ends.0);
        self.ends.1 = high.filter(|_| domain.limits[1].is_none()).unwrap_or(self.ends.1);
    }

    fn numbers(&mut self, domain: &Domain, most: f64) {
        let (ends, low, high) = (self.ends, self.value(0.0), self.value(1.0));
        // Round in KiB or minutes, where those are written.
        let size = low.abs().max(high.abs());
        let unit = domain.unit.multiple(size, domain.calendar.locale).0;
        let least = if domain.whole && high - low >= 1.0 { 1.0 } else { (size * 1e-13).max(1e-300) };
        let mut step = nice(((high - low) / most).max(least) / unit) * unit;
        loop {
            let (first, last) = ((low / step + 1e-9).floor(), (high / step - 1e-9).ceil());
            self.ends = ends;
            // A step that would be nearly empty is only begun.
            let spare = if self.room.tight && last - first > 4.0 { 0.7 * step } else { step };
            let (from, to) = (first * step, last.max(first + 1.0) * step);
            self.round_to(
                domain,
                if low - from > spare && first != 0.0 { low - step / 8.0 } else { from },
                if to - high > spare { high + step / 8.0 } else { to },
            );
            self.mark(domain, (0..=(last - first) as u32).map(|n| (first + f64::from(n)) * step).collect());
            if self.fits() || step > high - low {
                return;
            }
            step = nice(step / unit * 1.5) * unit;
        }
    }

    /// Powers of ten; with 2 and 5 between them if they are few, and only some if they are many.
    fn decades(&mut self, domain: &Domain, most: f64) {
        let factors: &[f64] = if self.span() * 3.0 <= most.max(5.0) { &[1.0, 2.0, 5.0] } else { &[1.0] };
        let (every, signed) = ((self.span() / most).ceil() as i32, self.transform == Transform::SymLog);
        let reach = (self.ends.0.abs().max(self.ends.1.abs()) as i32 + every).min(305);
        let powers = (if signed { 1 } else { -reach }..=reach).filter(|power| power % every == 0);
        let mut values =
            Vec::from_iter(powers.flat_map(|power| factors.iter().map(move |factor| factor * 10_f64.powi(power))));
        if signed {
            values = values.iter().rev().map(|value| -value).chain([0.0]).chain(values.iter().copied()).collect();
        }
        let below = values.iter().rfind(|value| self.share(**value) <= 1e-9).copied();
        let above = values.iter().find(|value| self.share(**value) >= 1.0 - 1e-9).copied();
        self.round_to(domain, below.unwrap_or(f64::NAN), above.unwrap_or(f64::NAN));
        self.mark(domain, values);
    }

    fn times(&mut self, domain: &Domain, most: f64) {
        let (span, [low, high]) =
            (self.span(), [self.ends.0, self.ends.1].map(|end| end.clamp(-2.0 * TIME_US_MAX, 2.0 * TIME_US_MAX)));
        let said = if let Breaks::Every(step) = domain.breaks { Some(step) } else { None };
        let usual = Step::ladder().filter(|step| {
            span / step.micros() <= most.max(4.0) * 1.1 && (*step >= domain.grain || span < domain.grain.micros() * 0.7)
        });
        for step in said.filter(|step| span / step.micros() < 200.0).into_iter().chain(usual) {
            let mut before = String::new();
            let values = domain.calendar.around(low, high, step).into_iter().filter(|value| self.holds(*value));
            let ticks = values.map(|value| {
                let (own, around) = domain.calendar.labels(value, step);
                let new = (std::mem::replace(&mut before, around.clone()) != around).then_some(around);
                let lines = Vec::from_iter([own].into_iter().chain(new));
                (value, if self.room.vertical { vec![lines.join(" ")] } else { lines })
            });
            self.ticks = ticks.collect();
            if self.fits() {
                return;
            }
        }
    }

    fn categories(&mut self, labels: &[String], in_sequence: bool) {
        let Room { length, depth, vertical, em, .. } = self.room;
        // One or two bars would be as wide as the picture.
        let (count, spare) = (
            labels.len().max(1) as f64,
            if self.room.rounded { 0.0 } else { (3.0 - labels.len().max(1) as f64).max(0.0) / 2.0 },
        );
        self.ends = (-0.5 - spare, count - 0.5 + spare);
        let (slot, widest) = (length / self.span(), self.width(labels));
        let broken = |label: &String| font::wrapped(label, em, slot - 4.0);
        let is_whole = |label: &String| {
            broken(label).last().is_some_and(|last| label.ends_with(last) && last.is_empty() == label.is_empty())
        };
        if !vertical && (labels.iter().all(is_whole) || slot > 7.0 * em) {
            self.ticks = (0..).map(f64::from).zip(labels.iter().map(broken)).collect();
            return;
        }
        // A name cannot be guessed from its neighbours, so small labels are better than skipped ones.
        let smaller = (slot / LINE * 10.0).floor() / 10.0;
        if vertical && !in_sequence && self.room.scalable && slot < 1.21 * em && smaller >= 0.9 * LABEL_SIZE_MIN {
            self.room.em = smaller;
        }
        let em = self.room.em;
        self.turned = !vertical && !in_sequence && (slot >= LINE * em || widest > 8.0 * em);
        let across = vertical || self.turned;
        let every = (if across { 1.21 * em } else { widest + em } / slot).ceil() as usize;
        let label = |label: &String| vec![if across { font::cut(label, em, depth) } else { label.clone() }];
        self.ticks =
            (0..).map(f64::from).zip(labels).step_by(every).map(|(place, text)| (place, label(text))).collect();
    }
}
