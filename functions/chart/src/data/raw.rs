//! The values that a mark stands for, as text that SQL can cast back. A page uses them as parameters after a click.

use sightline_types::chart_words::Channel::{self, Color, Facet, X, Y};

use super::Data;
use crate::options::TEXT_CHARS_MAX;
use crate::sketch::Row;
use crate::sketch::long_integers::EXACT_MAX;
use crate::spec::{Format, Kind, Mark, Spec};
use crate::time::{DAY, Step};

const CLICK_CHANNELS: [Channel; 4] = [X, Y, Color, Facet];

#[derive(Clone, Debug)]
pub(crate) enum Raw {
    Null,
    Text(String),
}

impl Spec {
    /// The channels that a mark of this layer has one value for.
    fn list_click_channels(&self, layer: usize) -> impl Iterator<Item = Channel> {
        let layer = &self.layers[layer];
        CLICK_CHANNELS.into_iter().filter(move |channel| match (layer.mark, *channel) {
            (Mark::Table | Mark::Kpi | Mark::Density | Mark::Rule | Mark::Smooth, _)
            | (Mark::Histogram, X)
            | (Mark::Box | Mark::Violin, Y) => false,
            (Mark::Sankey, channel) => channel == X,
            (mark, channel) => layer.has(channel) || channel == mark.value(),
        })
    }

    /// The columns that are mapped to such a channel, each with the channel's name.
    pub(crate) fn list_click_columns(&self) -> Vec<(&str, &'static str)> {
        let list_layer = |n: usize| {
            let channels = self.list_click_channels(n);
            channels
                .filter_map(move |channel| Some((self.layers[n].field(channel)?.name.as_str(), self.shown(channel))))
        };
        (0..self.layers.len()).flat_map(list_layer).collect()
    }

    /// What a click can supply: channels and their columns, or the columns of a table.
    pub fn list_click_sources(&self) -> Vec<String> {
        let channels = (0..self.layers.len()).flat_map(|n| self.list_click_channels(n)).map(|of| self.shown(of));
        let mut sources = Vec::from_iter(channels.map(str::to_string));
        sources.extend(self.list_click_columns().into_iter().map(|(column, _)| column.to_string()));
        if self.mark() == Mark::Table {
            sources.extend(self.layers.iter().filter_map(|layer| Some(layer.field(Y)?.name.clone())));
        }
        sources.sort();
        sources.dedup();
        sources
    }
}

impl Data {
    /// None for a value that was cut or rounded on its way here, and if the chart is not for a page.
    pub(crate) fn write_raw(&self, kind: Kind, value: f64) -> Option<Raw> {
        let text = match kind {
            _ if self.spec.format != Format::Html || value.is_infinite() => None,
            _ if value.is_nan() => return Some(Raw::Null),
            Kind::Category => {
                let is_whole = |label: &&String| label.chars().count() < TEXT_CHARS_MAX;
                self.labels.get(value as usize).filter(is_whole).cloned()
            }
            Kind::Local | Kind::Instant => {
                let grain = Step::Micros(if value % DAY as f64 == 0.0 { DAY } else { 1 });
                Some(self.calendar(kind).iso(value, grain))
            }
            Kind::Duration => Some(format!("{value} seconds")),
            Kind::Number => (value.abs() < EXACT_MAX).then(|| value.to_string()),
        };
        text.map(Raw::Text)
    }

    /// The values of a row's mark by channel, and under `null` the channels whose category is NULL. "Other" has neither.
    pub(crate) fn list_raw_values(&self, layer: usize, row: &Row) -> Vec<(&'static str, String)> {
        let own = &self.spec.layers[layer];
        let write = |channel: Channel| {
            let is_continuous = channel == Y && own.right || channel == Color && self.is_shaded(layer);
            let categories = self.raw_categories.iter().find(|(of, _)| *of == channel).filter(|_| !is_continuous);
            match categories {
                _ if row[channel].is_nan() => None,
                Some((_, values)) => values.get(row[channel] as usize)?.clone(),
                None => {
                    let value = if channel == Y { self.y.signed(row[Y]) } else { row[channel] };
                    self.write_raw(own.kind(channel).unwrap_or(Kind::Number), value)
                }
            }
        };
        let (mut values, mut nulls) = (Vec::new(), Vec::new());
        for channel in self.spec.list_click_channels(layer) {
            match write(channel) {
                Some(Raw::Text(text)) => values.push((self.spec.shown(channel), text)),
                Some(Raw::Null) => nulls.push(self.spec.shown(channel)),
                None => {}
            }
        }
        values.extend((!nulls.is_empty()).then(|| ("null", nulls.join(" "))));
        values
    }
}
