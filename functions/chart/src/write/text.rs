//! A chart for a terminal. It has no colours, which a client would print as escapes: series differ by their glyphs. A character
//! stands for 10 × 25 pixels of the chart's size, and an ideograph is two wide.

mod canvas;

use std::collections::BTreeMap;

use sightline_types::chart_words::Channel::{X, XEnd, Y};
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use crate::data::Data;
use crate::figure::{kpi, table};
use crate::number::Unit;
use crate::spec::{Mark, Position};
use crate::stat::{Geom, Shape};
use crate::time::DAY;
use crate::{extent, largest};

/// What the areas of series are filled with, and from little to much.
const FILLS: [char; 9] = ['█', '░', '▓', '▒', '#', '=', '%', '+', ':'];
const SHADES: [char; 5] = ['·', '░', '▒', '▓', '█'];
const LABEL_COLUMNS: usize = 24;

/// A line of bars: its name, its parts from where to where and with what, and its value.
type Bar = (String, Vec<(f64, f64, char)>, String);

pub(crate) fn text(data: &Data, geoms: &[Geom]) -> String {
    let (spec, columns) = (&data.spec, (data.spec.width / 10.0).clamp(32.0, 300.0) as usize - 2);
    let headed = |text: &String| (!text.is_empty()).then(|| cut(text, columns));
    let mut lines = Vec::from_iter([&spec.title, &spec.subtitle].into_iter().filter_map(headed));
    let barred =
        data.x.is_discrete() && spec.layers.iter().all(|layer| matches!(layer.mark, Mark::Bar | Mark::Waterfall));
    for (facet, name) in data.facets.iter().enumerate() {
        lines.extend(headed(name));
        lines.extend(match spec.mark() {
            _ if data.is_empty() => vec![data.locale.pick("No data", "暂无数据").to_string()],
            Mark::Kpi => cards(data, facet),
            Mark::Table => rows(data, facet),
            Mark::Calendar => calendar(data, facet, columns),
            mark if !mark.has_axes() => bars(&parts(data, facet), columns),
            _ if barred => [bars(&stacks(data, geoms, facet), columns), legend(data, geoms, columns)].concat(),
            _ => [canvas::plot(data, geoms, facet, columns), legend(data, geoms, columns)].concat(),
        });
    }
    lines.extend(headed(&spec.caption));
    lines.extend(
        data.warnings
            .iter()
            .flat_map(|warning| flowed(format!("({warning})").split(' ').map(str::to_string), " ", columns)),
    );
    Vec::from_iter(lines.iter().map(|line| line.trim_end())).join("\n")
}

fn cut(text: &str, columns: usize) -> String {
    let mut used = 1;
    let fits = |c: &char| {
        used += c.width().unwrap_or(0);
        used <= columns
    };
    if text.width() <= columns { text.to_string() } else { text.chars().take_while(fits).chain(['…']).collect() }
}

/// With blanks behind it, or in front.
fn padded(text: &str, columns: usize, right: bool) -> String {
    let text = cut(text, columns);
    let blanks = " ".repeat(columns.saturating_sub(text.width()));
    if right { blanks + &text } else { text + &blanks }
}

fn widest<'a>(texts: impl IntoIterator<Item = &'a String>) -> usize {
    texts.into_iter().map(|text| text.width()).max().unwrap_or(0).min(LABEL_COLUMNS)
}

/// So many characters long, to an eighth.
fn blocks(length: f64) -> String {
    let eighths = (length * 8.0).round() as usize;
    "█".repeat(eighths / 8) + ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"][eighths % 8]
}

fn fill(geom: &Geom) -> char {
    FILLS[geom.tag.series.unwrap_or(0) % FILLS.len()]
}

fn shade(data: &Data, value: f64) -> char {
    let (low, high) = data.shades.as_ref().map_or((0.0, 1.0), |(_, range)| *range);
    SHADES[(((value - low) / (high - low) * SHADES.len() as f64) as usize).min(SHADES.len() - 1)]
}

fn legend(data: &Data, geoms: &[Geom], columns: usize) -> Vec<String> {
    let listed = data.series.iter().enumerate().filter(|(_, series)| series.listed && data.series.len() > 1);
    // Facets that were made from the layers already name the series.
    let listed = listed
        .filter(|_| data.series.iter().map(|series| &series.name).ne(&data.facets) || data.spec.legend != Some(false));
    let key = |n: usize| geoms.iter().rfind(|geom| geom.tag.series == Some(n)).map_or(' ', canvas::glyph);
    let series = listed.map(|(n, series)| format!("{} {}", key(n), cut(&series.name, LABEL_COLUMNS)));
    let notes = geoms
        .iter()
        .filter(|geom| matches!(geom.shape, Shape::Note(..)) && geom.paint.stroke.is_some() && !geom.label.is_empty());
    let shades = data.shades.iter().filter(|_| data.spec.mark() != Mark::Scatter);
    let shades = shades.map(|(domain, (low, high))| {
        format!("{} {} {}", domain.short(*low), String::from_iter(SHADES), domain.short(*high))
    });
    flowed(
        series.chain(shades).chain(notes.map(|geom| format!("╌ {}", cut(&geom.label, LABEL_COLUMNS)))),
        "  ",
        columns,
    )
}

/// As many to a line as fit.
fn flowed(entries: impl Iterator<Item = String>, gap: &str, columns: usize) -> Vec<String> {
    let mut lines = Vec::<String>::new();
    for entry in entries {
        match lines.last_mut().filter(|line| line.width() + gap.len() + entry.width() <= columns) {
            Some(line) => *line += &format!("{gap}{entry}"),
            None => lines.push(entry),
        }
    }
    lines
}

fn parts(data: &Data, facet: usize) -> Vec<Bar> {
    let rows = data.of_facet(0, facet);
    let whole =
        rows.iter().take(if data.spec.mark() == Mark::Funnel { 1 } else { usize::MAX }).map(|row| row[Y]).sum::<f64>();
    let has_shares = data.spec.mark() == Mark::Funnel || data.non_additive().is_none();
    let bars = rows.iter().map(|row| {
        let target = if row[XEnd].is_nan() { String::new() } else { format!(" → {}", data.x.short(row[XEnd])) };
        let shared = has_shares && target.is_empty() && whole > row[Y].abs() / 1e6;
        let share =
            if shared { format!(" ({})", Unit::Percent.short(row[Y] / whole, data.locale)) } else { String::new() };
        (data.x.short(row[X]) + &target, vec![(0.0, row[Y], FILLS[0])], data.y.short(row[Y]) + &share)
    });
    bars.collect()
}

/// Bars that stand on each other share a line.
fn stacks(data: &Data, geoms: &[Geom], facet: usize) -> Vec<Bar> {
    let mut places = BTreeMap::<i64, Vec<_>>::new();
    for geom in geoms.iter().filter(|geom| geom.is_in(facet)) {
        if let Shape::Bar(foot, head) | Shape::Tile(foot, head) = geom.shape {
            places.entry((foot.0.midpoint(head.0) * 1e3).round() as i64).or_default().push((
                foot.1,
                head.1,
                fill(geom),
            ));
        }
    }
    let mut before = f64::NAN;
    let bars = places.into_iter().map(|(place, parts)| {
        let (category, sizes) = ((place as f64 / 1e3).round(), parts.iter().map(|part| part.1 - part.0));
        // Overlaid bars have no total.
        let value = match data.spec.layers[0].position {
            Position::Identity => Vec::from_iter(sizes.map(|size| data.y.short(size))).join(" / "),
            _ => data.y.short(sizes.sum()),
        };
        (
            if std::mem::replace(&mut before, category) == category { String::new() } else { data.x.short(category) },
            parts,
            value,
        )
    });
    bars.collect()
}

fn bars(bars: &[Bar], columns: usize) -> Vec<String> {
    let names = widest(bars.iter().map(|bar| &bar.0)).min(columns / 3);
    let room = columns.saturating_sub(names + widest(bars.iter().map(|bar| &bar.2)) + 3) as f64;
    let (low, high) = extent(bars.iter().flat_map(|bar| &bar.1).flat_map(|part| [part.0, part.1])).unwrap_or_default();
    let at = |value: f64| if high > low { (value - low) / (high - low) * room } else { 0.0 };
    let line = |(name, parts, value): &Bar| {
        let end = largest(parts.iter().map(|part| at(part.0.max(part.1))));
        let glyph = |n: u32| {
            parts
                .iter()
                .find(|(a, b, _)| (at(a.min(*b))..at(a.max(*b))).contains(&(f64::from(n) + 0.5)))
                .map_or(' ', |part| part.2)
        };
        let fine = matches!(parts[..], [(from, _, '█')] if from == low);
        format!(
            "{} │{} {value}",
            padded(name, names, true),
            if fine { blocks(end) } else { (0..end.round() as u32).map(glyph).collect() }
        )
    };
    bars.iter().map(line).collect()
}

fn cards(data: &Data, facet: usize) -> Vec<String> {
    let cards = kpi::cards(data, facet);
    let names = cards.iter().map(|card| card.heading(data, true).width()).max().unwrap_or(0).min(2 * LABEL_COLUMNS);
    let values = widest(cards.iter().map(|card| &card.value));
    let changes = cards.iter().map(|card| card.change.width()).max().unwrap_or(0);
    let line = |card: &kpi::Card| {
        let trend = card.trend.rchunks(card.trend.len().div_ceil(24).max(1)).rev().map(|some| some[some.len() - 1].1);
        let (low, high) = extent(trend.clone()).unwrap_or_default();
        let spark = String::from_iter(
            trend.filter_map(|y| "▁▂▃▄▅▆▇█".chars().nth(((y - low) / (high - low) * 7.0).round() as usize)),
        );
        format!(
            "{}  {}  {}  {spark}",
            padded(&card.heading(data, true), names, false),
            padded(&card.value, values, true),
            padded(&card.change, changes, false)
        )
    };
    cards.iter().map(line).collect()
}

fn rows(data: &Data, facet: usize) -> Vec<String> {
    let (columns, more) = table::columns(data, facet, (data.spec.height / 25.0) as usize);
    let cell = |column: &table::Column, row: Option<usize>| {
        let text = padded(
            row.map_or(&column.name, |row| &column.cells[row]),
            widest(column.cells.iter().chain([&column.name])),
            column.shares.is_some(),
        );
        let bar = column
            .shares
            .as_ref()
            .map(|shares| format!(" {}", padded(&blocks(row.map_or(0.0, |row| shares[row] * 8.0)), 8, false)));
        text + &bar.unwrap_or_default()
    };
    let rows = [None].into_iter().chain((0..columns.first().map_or(0, |column| column.cells.len())).map(Some));
    rows.map(|row| Vec::from_iter(columns.iter().map(|column| cell(column, row))).join("  ")).chain(more).collect()
}

/// As many of the last weeks as fit.
fn calendar(data: &Data, facet: usize, columns: usize) -> Vec<String> {
    let days = BTreeMap::from_iter(
        data.of_facet(0, facet).into_iter().map(|row| (data.x.calendar.local_us(row[X]).div_euclid(DAY) + 3, row)),
    );
    let Some((last, end)) = days.last_key_value() else { return Vec::new() };
    let (first, start) = days.range((last.div_euclid(7) + 6 - columns as i64) * 7..).next().unwrap_or((last, end));
    let names = data.locale.pick(
        ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"],
        ["周一", "周二", "周三", "周四", "周五", "周六", "周日"],
    );
    let line = |(weekday, name): (i64, &str)| {
        let weeks = (first.div_euclid(7)..=last.div_euclid(7))
            .map(|week| days.get(&(week * 7 + weekday)).map_or(' ', |row| shade(data, row[Y])));
        format!("{name} {}", String::from_iter(weeks))
    };
    [format!("{} – {}", data.x.short(start[X]), data.x.short(end[X]))]
        .into_iter()
        .chain((0..).zip(names).map(line))
        .chain(legend(data, &[], columns))
        .collect()
}
