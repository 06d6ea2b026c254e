//! Integers that name a mark, such as ids, and are too long for a float.
//!
//! Such an integer is stored as a label, and its row has the label's number times [`MARK`], which no integer reaches. Once all rows
//! are known, the column becomes a category, or else the labels become floats after all.

use sightline_types::chart_words::Channel::{self, Color, Facet, X, XEnd, Y};

use super::{Sketch, Thinning};
use crate::distinct;
use crate::spec::{Field, Kind, Mark, Measure, Spec};

/// From here on, a float no longer distinguishes adjacent integers.
pub(crate) const EXACT_MAX: f64 = 9_007_199_254_740_992.0;
/// 2^100, so that its multiples are exact.
const MARK: f64 = (1_u128 << 100) as f64;
/// An axis with more values stays numeric if it can, which suits times in nanoseconds.
const NAMED_MAX: usize = 24;

/// The number of the label that a value stands for.
pub(super) fn find_label(value: f64) -> Option<usize> {
    (value >= MARK).then(|| (value / MARK) as usize - 1)
}

pub(super) fn encode_label(number: f64) -> f64 {
    (number + 1.0) * MARK
}

/// The channels of a layer whose values name its marks.
pub(super) fn list_naming_channels(spec: &Spec, layer: usize) -> Vec<Channel> {
    let (fields, mark) = (&spec.layers[layer].fields, spec.layers[layer].mark);
    let is_naming = |(channel, field): &&(Channel, Field)| match channel {
        Y if mark == Mark::Table => spec.measure(field) != Measure::Additive,
        X | XEnd => Thinning::of(mark) == Thinning::Sum,
        Color => mark.value() != Color && mark != Mark::Scatter,
        Y => mark.value() == Color,
        channel => *channel == Facet,
    };
    // Layers share their axes, so x must have the same kind in all.
    let is_shared = spec.layers.iter().any(|other| Thinning::of(other.mark) != Thinning::Sum);
    Vec::from_iter(fields.iter().filter(is_naming).map(|(channel, _)| *channel).filter(|of| *of != X || !is_shared))
}

impl Sketch {
    /// The value to [`push`](Sketch::push) for an integer in a channel.
    #[inline]
    pub fn encode_integer(&mut self, channel: Channel, integer: i64) -> f64 {
        let rounded = integer as f64;
        if rounded.abs() < EXACT_MAX || !self.naming.contains(&channel) {
            return rounded;
        }
        self.long_channels |= 1 << channel as u32;
        // Beyond the limit on labels, they are rounded.
        self.number(&integer.to_string()).map_or(rounded, encode_label)
    }

    pub(super) fn has_long_integers(&self, channel: Channel) -> bool {
        self.long_channels & (1 << channel as u32) != 0
    }

    fn round_value(&self, value: f64) -> f64 {
        find_label(value).map_or(value, |number| self.labels[number].parse().unwrap_or(f64::NAN))
    }

    /// Whether floats would tell all values of a crowded axis apart.
    fn can_round(&self, channel: Channel) -> bool {
        let values = distinct(self.rows.iter().map(|row| row[channel]));
        let rounded = distinct(values.iter().map(|value| self.round_value(*value)));
        let is_axis = matches!((self.layer.mark, channel), (Mark::Bar, X) | (Mark::Heatmap, X | Y));
        is_axis && values.len() > NAMED_MAX && rounded.len() == values.len()
    }

    fn decode_channel(&mut self, channel: Channel, is_rounded: bool) {
        for at in 0..self.rows.len() {
            let value = self.rows[at][channel];
            self.rows[at][channel] = match find_label(value) {
                _ if is_rounded || value.is_nan() => self.round_value(value),
                Some(number) => number as f64,
                None => {
                    self.labels.push(value.to_string());
                    (self.labels.len() - 1) as f64
                }
            };
        }
    }
}

/// Turns each column with long integers into a category, in all layers that it names marks of.
pub(crate) fn decode_long_integers(spec: &mut Spec, sketches: &mut [Sketch]) {
    let mut sources = Vec::new();
    for sketch in &*sketches {
        let long = sketch.layer.fields.iter().filter(|(of, _)| sketch.has_long_integers(*of) && !sketch.can_round(*of));
        sources.extend(long.map(|(_, field)| field.source));
    }
    for (layer, sketch) in spec.layers.iter_mut().zip(sketches) {
        for (channel, field) in &mut layer.fields {
            if sources.contains(&field.source) && sketch.naming.contains(channel) {
                sketch.decode_channel(*channel, false);
                field.kind = Kind::Category;
            } else if sketch.has_long_integers(*channel) {
                sketch.decode_channel(*channel, true);
            }
        }
    }
}
