//! What the values along an axis are, and how they are written and read.

use crate::number::Unit;
use crate::options::list;
use crate::sketch::{AMOUNT_MAX, TIME_US_MAX};
use crate::spec::{Guide, Kind, Transform};
use crate::time::{Calendar, Step};
use crate::{Result, distinct, invalid};

/// See the module.
#[derive(Clone, Debug)]
pub(crate) struct Domain {
    pub kind: Kind,
    /// If it is discrete; its values are places among them then.
    pub labels: Option<Vec<String>>,
    pub title: String,
    /// The title was said, and is not just the name of a column.
    pub titled: bool,
    pub unit: Unit,
    pub calendar: Calendar,
    pub grain: Step,
    /// All values are whole numbers.
    pub whole: bool,
    /// The largest magnitude that is drawn, so that labels are abbreviated alike.
    pub largest: f64,
    /// The values are the magnitudes of negative numbers, and are written with their sign.
    pub negated: bool,
    pub transform: Transform,
    pub limits: [Option<f64>; 2],
    pub breaks: Breaks,
}

/// Where ticks are wanted.
#[derive(Clone, Debug)]
pub(crate) enum Breaks {
    Auto,
    Count(f64),
    Every(Step),
    At(Vec<f64>),
}

impl Domain {
    /// A continuous one that has these values.
    pub(crate) fn new(kind: Kind, calendar: Calendar, unit: Unit, mut values: impl Iterator<Item = f64>) -> Domain {
        Domain {
            kind,
            labels: None,
            title: String::new(),
            titled: false,
            unit: if kind == Kind::Duration && unit == Unit::Auto { Unit::Seconds } else { unit },
            calendar,
            grain: if kind.is_time() { calendar.grain(&mut values) } else { Step::Micros(1) },
            whole: unit != Unit::Percent && values.all(|value| value.is_nan() || value.fract() == 0.0),
            largest: 0.0,
            negated: false,
            transform: Transform::Linear,
            limits: [None; 2],
            breaks: Breaks::Auto,
        }
    }

    /// With what was said of it.
    pub(crate) fn guided(mut self, guide: &Guide) -> Result<Domain> {
        if let Some(label) = &guide.label {
            (self.title, self.titled) = (label.clone(), true);
        }
        if self.is_discrete() {
            return Ok(self);
        }
        if !matches!(guide.transform, Transform::Linear | Transform::Discrete) {
            if self.kind.is_time() {
                return Err(invalid(format!("times cannot have a {} scale", guide.transform.name())));
            }
            self.transform = guide.transform;
        }
        for n in 0..2 {
            let said = guide.limits[n].as_ref().or(guide.domain.get(n).and_then(Option::as_ref));
            let placed = |limit: &f64| *limit > 0.0 || self.transform != Transform::Log;
            self.limits[n] = said.map(|text| self.read(text)).transpose()?.filter(placed);
        }
        if matches!(self.limits, [Some(low), Some(high)] if low >= high) {
            return Err(invalid("the lower limit of a scale must be less than its upper limit"));
        }
        self.breaks = guide.breaks.as_deref().map_or(Ok(Breaks::Auto), |text| self.breaks(text))?;
        Ok(self)
    }

    fn breaks(&self, text: &str) -> Result<Breaks> {
        if let Ok(count) = text.parse::<u8>() {
            return Ok(Breaks::Count(f64::from(count.max(1))));
        }
        if let Some(step) = Step::parse(text).filter(|_| self.kind.is_time()) {
            return Ok(Breaks::Every(step));
        }
        Ok(Breaks::At(distinct(list(text).iter().flatten().map(|text| self.read(text)).collect::<Result<Vec<_>>>()?)))
    }

    pub(crate) fn is_discrete(&self) -> bool {
        self.labels.is_some()
    }

    /// The value that an option means; NaN for a category that no row has.
    pub(crate) fn read(&self, text: &str) -> Result<f64> {
        let (value, noun) = match &self.labels {
            Some(labels) => return Ok(labels.iter().position(|label| label == text).map_or(f64::NAN, |at| at as f64)),
            None if self.kind.is_time() => (self.calendar.parse(text).filter(|us| us.abs() <= TIME_US_MAX), "time"),
            None => (text.trim().parse().ok().filter(|number: &f64| number.abs() <= AMOUNT_MAX), "number"),
        };
        value.ok_or_else(|| invalid(format!("\"{text}\" is no {noun}, as the values of its axis are")))
    }

    /// A value in few characters.
    pub(crate) fn short(&self, value: f64) -> String {
        self.named(value)
            .unwrap_or_else(|| self.unit.short_among(self.signed(value), self.largest, self.calendar.locale))
    }

    /// A value in full.
    pub(crate) fn exact(&self, value: f64) -> String {
        self.named(value).unwrap_or_else(|| self.unit.exact(self.signed(value), self.calendar.locale))
    }

    /// The value as the query returned it.
    pub(crate) fn signed(&self, value: f64) -> f64 {
        if self.negated { -value } else { value }
    }

    fn named(&self, value: f64) -> Option<String> {
        match &self.labels {
            _ if !value.is_finite() => Some(String::new()),
            Some(labels) => Some(labels.get(value.round() as usize).cloned().unwrap_or_default()),
            None => self.kind.is_time().then(|| self.calendar.shown(value, self.grain)),
        }
    }
}
