//! Which categories are shown, and in which order.

use std::collections::HashMap;

use sightline_types::chart_words::Channel;

use super::Data;
use super::raw::Raw;
use crate::number::Unit;
use crate::spec::{Format, Kind, Mark};
use crate::{Thinning, distinct};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Order {
    /// That of the rows.
    Seen,
    /// The largest first.
    Value,
    /// Numbers and times ascending, texts by [`natural`].
    Natural,
}

/// What becomes of those that are too many.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Rest {
    Other,
    Dropped,
}

pub(super) struct Rule {
    pub order: Order,
    /// "Other" counts as one.
    pub most: usize,
    pub rest: Rest,
    /// These come first, whether rows have them or not.
    pub first: Vec<Option<String>>,
}

struct Category {
    label: String,
    raw: Option<Raw>,
    value: f64,
    total: f64,
}

impl Data {
    /// Makes the values of these channels the places of their categories, and answers the labels.
    pub(super) fn categories(&mut self, channels: &[Channel], rule: &Rule) -> Vec<String> {
        let all = (0..self.rows.len()).flat_map(|n| channels.iter().map(move |channel| (n, *channel)));
        let mapped = Vec::from_iter(
            all.filter(|(n, of)| self.spec.layers[*n].has(*of) && !(*of == Channel::Color && self.is_shaded(*n))),
        );
        if mapped.is_empty() {
            return Vec::new();
        }
        let (found, said) = self.numbered(&mapped, &rule.first);
        let order = chosen(&found, said, rule);
        let (count, kept) = (found.len(), order.len());
        let mut places = vec![kept as f64; count];
        order.iter().enumerate().for_each(|(place, n)| places[*n] = place as f64);
        for (n, channel) in mapped {
            self.rows[n].iter_mut().for_each(|row| row[channel] = places[row[channel] as usize]);
            self.rows[n].retain(|row| rule.rest == Rest::Other || row[channel] < kept as f64);
        }
        self.raw_categories.push((channels[0], order.iter().map(|n| found[*n].raw.clone()).collect()));
        let mut labels = Vec::from_iter(order.into_iter().map(|n| self.name_category(found[n].label.clone())));
        if kept < count {
            self.report_rest(channels[0], kept, count, rule.rest);
        }
        if kept < count && rule.rest == Rest::Other {
            labels.push(self.other(count - kept));
            self.other_x = self.other_x.or((channels[0] == Channel::X).then_some(kept as f64));
        }
        labels
    }

    /// An empty text gets a name, except in formats that programs read.
    pub(super) fn name_category(&self, label: String) -> String {
        let is_named = label.is_empty() && !matches!(self.spec.format, Format::Json | Format::Csv);
        if is_named { self.locale.pick("(empty)", "（空文本）").to_string() } else { label }
    }

    /// Says what became of the categories that are not shown by themselves.
    fn report_rest(&mut self, channel: Channel, kept: usize, count: usize, rest: Rest) {
        let mark = self.spec.mark();
        let non_additive =
            self.non_additive().filter(|_| channel != Channel::Facet && Thinning::of(mark) == Thinning::Sum);
        let fate = match (rest, mark, non_additive) {
            (Rest::Dropped, _, Some(layer)) => format!("are left out, as {}", layer.describe_non_additive()),
            (Rest::Dropped, ..) => "are left out".to_string(),
            (Rest::Other, Mark::Scatter | Mark::Text | Mark::Gantt, _) => "share one colour".to_string(),
            (Rest::Other, Mark::Density | Mark::Box | Mark::Violin, _) => "are drawn as one group".to_string(),
            (Rest::Other, ..) => "are added up".to_string(),
        };
        let name = self.spec.shown(channel);
        self.warn(format!("{name} has {count} categories: {kept} are shown, the others {fate}"));
        if rest == Rest::Dropped {
            let (en, zh) = match channel {
                Channel::Color => ("series", "个系列"),
                Channel::Facet => ("facets", "个分面"),
                _ => ("categories", "类"),
            };
            let count = Unit::Number.exact(count as f64, self.locale);
            let note = self
                .locale
                .pick(format!("{kept} of {count} {en} are shown"), format!("共 {count} {zh}，显示 {kept} {zh}"));
            self.footnotes.push(note);
        }
    }

    /// Numbers the categories as they are met, behind those that were said; answers how many those are.
    fn numbered(&mut self, mapped: &[(usize, Channel)], first: &[Option<String>]) -> (Vec<Category>, usize) {
        let (mut found, mut numbers) = (Vec::new(), HashMap::new());
        let mut number = |found: &mut Vec<Category>, label: &String, value: f64| {
            *numbers.entry((label.clone(), value.is_nan())).or_insert_with(|| {
                found.push(Category { label: label.clone(), raw: None, value, total: 0.0 });
                found.len() - 1
            })
        };
        let null = self.locale.pick("(null)", "（空）");
        let said = first
            .iter()
            .flatten()
            .map(|label| number(&mut found, label, if label == null { f64::NAN } else { 0.0 }) + 1);
        let said = said.max().unwrap_or(0);
        for &(n, channel) in mapped {
            let (mark, kind) = (self.spec.layers[n].mark, self.spec.layers[n].kind(channel));
            let values = distinct(self.rows[n].iter().map(|row| row[channel]));
            let said = [(Channel::X, self.spec.x.unit), (Channel::Y, self.spec.y.unit)]
                .into_iter()
                .find(|(of, unit)| *of == channel && *unit != Unit::Auto);
            let usual = if kind == Some(Kind::Duration) { Unit::Seconds } else { Unit::Plain };
            let read = self.reader(n, channel, said.map_or(usual, |(_, unit)| unit));
            let labels = Vec::from_iter(
                values.iter().map(move |value| if value.is_nan() { null.to_string() } else { read(*value) }),
            );
            let mut raws = Vec::from_iter(values.iter().map(|value| self.write_raw(kind?, *value)));
            let mut known = vec![None; values.len()];
            for row in &mut self.rows[n] {
                let at = values.partition_point(|value| value.total_cmp(&row[channel]).is_lt());
                let own = *known[at].get_or_insert_with(|| {
                    let own = number(&mut found, &labels[at], values[at]);
                    found[own].raw = raws[at].take();
                    own
                });
                let amount = row[mark.value()];
                let counts = amount.is_nan() || !matches!(Thinning::of(mark), Thinning::Sum | Thinning::M4);
                let total = &mut found[own].total;
                match &self.spec.layers[n] {
                    layer if layer.right => {}
                    _ if counts => *total += row.weight,
                    layer if layer.can_sum() => *total += amount,
                    _ if amount.abs() > total.abs() => *total = amount,
                    _ => {}
                }
                row[channel] = own as f64;
            }
        }
        (found, said)
    }
}

/// The numbers of those that are shown by themselves, in their order.
fn chosen(found: &[Category], said: usize, rule: &Rule) -> Vec<usize> {
    let mut order = Vec::from_iter(0..found.len());
    if found.len() > rule.most {
        if rule.order != Order::Seen {
            order[said..].sort_by(|a, b| found[*b].total.abs().total_cmp(&found[*a].total.abs()));
        }
        order.truncate(rule.most - usize::from(rule.rest == Rest::Other));
    }
    let said = said.min(order.len());
    let days = found.iter().all(|category| calendar_place(&category.label).is_some());
    match rule.order {
        Order::Seen => {}
        Order::Natural if days => order[said..].sort_by_key(|n| calendar_place(&found[*n].label)),
        Order::Natural => order[said..].sort_by(|a, b| found[*a].value.total_cmp(&found[*b].value)),
        Order::Value => order[said..].sort_by(|a, b| found[*b].total.total_cmp(&found[*a].total)),
    }
    order
}

/// Whether a text names a stretch of time: `2025-03`, `2025年`, `3月`, `Q1`, `Mon`.
pub(super) fn is_period(label: &str) -> bool {
    let (number, rest) = label.split_at(label.bytes().take_while(u8::is_ascii_digit).count());
    number.len() == 4 && ("1900".."2200").contains(&number)
        || !number.is_empty() && rest.starts_with(['月', '日', '时', ':'])
        || matches!(label.as_bytes(), [b'Q', b'1'..=b'4'])
        || calendar_place(label).is_some()
}

/// The number of a day of the week, or of a month.
fn calendar_place(label: &str) -> Option<usize> {
    let label = label.trim();
    let day = label.parse().ok().map(|day: chrono::Weekday| day as usize);
    let chinese = label.strip_prefix('周').or(label.strip_prefix("星期")).and_then(|day| "一二三四五六日天".find(day));
    day.or(chinese).or(label.parse().ok().map(|month: chrono::Month| month as usize))
}

/// What a text is sorted by, so that `host2` comes before `host10`: each number has its length in front.
pub(super) fn natural(label: &str) -> Vec<u8> {
    let runs = label.as_bytes().chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
    let front = |run: &[u8]| run[0].is_ascii_digit().then_some([b'0', run.len().min(255) as u8]);
    runs.flat_map(|run| front(run).into_iter().flatten().chain(run.iter().copied())).collect()
}

/// Does for the order of a language what [`natural`] does for code points: all numbers get the same length.
pub(super) fn pad_numbers(label: &str) -> String {
    let chars = Vec::from_iter(label.chars());
    let runs = chars.chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit()).map(String::from_iter);
    runs.map(|run| if run.starts_with(|c: char| c.is_ascii_digit()) { format!("{run:0>20}") } else { run }).collect()
}
