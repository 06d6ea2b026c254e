//! The rows of a layer in bounded memory: all of them while they are few, then as much as the picture can show.
//!
//! Rows that are thinned fall into the cells of a grid whose steps are powers of two. When the grid gets too large its steps are
//! doubled, and cells unite. So no first pass for the range is needed, sketches of parts of the rows can be merged, and what is left
//! does not hang on the order of the rows. For lines a cell keeps its first, last, lowest and highest row: M4 (Jugel et al., VLDB 2014).

pub(crate) mod long_integers;

use std::fmt::{self, Display};
use std::ops::{Index, IndexMut};

use hashbrown::HashMap;
use sightline_types::chart_words::Channel;
use sightline_types::function_error::FunctionError;

use self::long_integers::{encode_label, find_label};
use crate::spec::{Kind, Layer, Locale, Mark, Spec, Transform};
use crate::time::{Calendar, DAY};
use crate::{Result, extent, options};

/// So many rows are drawn as they are.
pub(crate) const EXACT_ROWS: usize = 20_000;
/// A sketch has no more rows than this, 11 MB, and no more labels.
const ROWS_MAX: usize = 128 * 1024;
/// No picture of a table has room for more.
const TABLE_ROWS: usize = 500;
/// Beyond these a number could not be added up, and a time is in no calendar.
pub(crate) const AMOUNT_MAX: f64 = 1e300;
pub(crate) const TIME_US_MAX: f64 = 3e17;

/// A value for each channel. NaN is NULL; a category is its number.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Row {
    values: [f64; Channel::ALL.len()],
    /// How many rows it stands for.
    pub weight: f64,
}

impl Row {
    pub(crate) const NULL: Row = Row { values: [f64::NAN; Channel::ALL.len()], weight: 1.0 };

    /// The order by these channels.
    pub(crate) fn by(&self, other: &Row, channels: &[Channel]) -> std::cmp::Ordering {
        let differs = channels.iter().map(|of| self[*of].total_cmp(&other[*of])).find(|order| order.is_ne());
        differs.unwrap_or(std::cmp::Ordering::Equal)
    }

    /// Takes another in, whose amounts are added to its own.
    pub(crate) fn add(&mut self, other: &Row, value: Channel) {
        for channel in [value, Channel::Low, Channel::High] {
            self[channel] = (self[channel] + other[channel]).clamp(-AMOUNT_MAX, AMOUNT_MAX);
        }
        self.weight += other.weight;
    }

    /// Merges a row of the same mark. Values that cannot be summed yield the highest, so the mark shows a real row.
    pub(crate) fn merge(&mut self, other: &Row, layer: &Layer) {
        let amounts = [layer.mark.value(), Channel::Low, Channel::High];
        if layer.can_sum() {
            return self.add(other, amounts[0]);
        }
        if other.by(self, &amounts).is_gt() {
            amounts.into_iter().for_each(|channel| self[channel] = other[channel]);
        }
        self.weight += other.weight;
    }
}

impl Index<Channel> for Row {
    type Output = f64;

    fn index(&self, channel: Channel) -> &f64 {
        &self.values[channel as usize]
    }
}

impl IndexMut<Channel> for Row {
    fn index_mut(&mut self, channel: Channel) -> &mut f64 {
        &mut self.values[channel as usize]
    }
}

/// What becomes of the rows of a cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Thinning {
    M4,
    /// Those of one x are added up, those of several averaged: the extremes of M4 do not stack.
    Stack,
    /// They are counted.
    Raster,
    /// They are counted; the cells are as fine around small values as the digits of a float are.
    Quantiles,
    /// They are added up, also if they are few.
    Sum,
    /// None can stand for another.
    None,
}

impl Thinning {
    /// That of a layer of a chart.
    pub fn of_layer(spec: &Spec, layer: &Layer) -> Thinning {
        let several =
            layer.has(Channel::Color) || spec.layers.iter().filter(|other| other.is_stacked_area()).count() > 1;
        if several && layer.is_stacked_area() { Thinning::Stack } else { Thinning::of(layer.mark) }
    }

    /// That of a mark alone.
    pub(crate) const fn of(mark: Mark) -> Thinning {
        use crate::spec::Mark::{
            Area, Bar, Box, Calendar, Candlestick, Cohort, Density, Donut, ErrorBar, Funnel, Gantt, Heatmap, Histogram,
            Kpi, Line, Pie, Ribbon, Rule, Sankey, Scatter, Smooth, Step, Table, Text, Treemap, Violin, Waterfall,
        };
        match mark {
            Line | Step | Area | Ribbon | Kpi => Thinning::M4,
            Scatter => Thinning::Raster,
            Smooth => Thinning::Stack,
            Histogram | Density | Box | Violin | Rule => Thinning::Quantiles,
            Bar | Pie | Donut | Heatmap | Calendar | Waterfall | Funnel | Cohort | Treemap | Sankey => Thinning::Sum,
            Candlestick | Gantt | Table | ErrorBar | Text => Thinning::None,
        }
    }

    /// What the aggregate is called in a plan.
    pub const fn name(self) -> &'static str {
        match self {
            Thinning::M4 => "m4",
            Thinning::Stack => "mean_by_column",
            Thinning::Raster => "density_raster",
            Thinning::Quantiles => "quantile_sketch",
            Thinning::Sum => "sum_by_mark",
            Thinning::None => "all_rows",
        }
    }
}

impl Display for Thinning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Thinning::M4 => write!(f, "M4 by pixel column above {EXACT_ROWS} rows"),
            Thinning::Stack => write!(f, "mean by pixel column above {EXACT_ROWS} rows"),
            Thinning::Raster => write!(f, "density raster above {EXACT_ROWS} rows"),
            Thinning::Quantiles => write!(f, "equal values are counted above {EXACT_ROWS} rows"),
            Thinning::Sum => f.write_str("rows of one mark are added up"),
            Thinning::None => f.write_str("none"),
        }
    }
}

/// One direction of the grid.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bins {
    cut: Cut,
    level: i32,
    /// The most steps between the least value and the greatest, and those two.
    most: f64,
    range: (f64, f64),
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Cut {
    /// One for all values.
    Never,
    /// One for each value.
    Exact,
    /// Steps of 2 to the power of the level.
    Linear,
    /// Values without as many of their last bits.
    Digits,
}

impl Bins {
    fn new(cut: Cut, most: f64) -> Bins {
        Bins { cut, level: if cut == Cut::Linear { -1000 } else { 0 }, most, range: (f64::NAN, f64::NAN) }
    }

    fn step(&self) -> f64 {
        f64::from_bits(((1023 + self.level) as u64) << 52)
    }

    fn key(&self, value: f64) -> i64 {
        match self.cut {
            Cut::Never => 0,
            Cut::Exact | Cut::Digits => (value.to_bits() >> self.level).cast_signed(),
            Cut::Linear => {
                // `floor` is a call of libm on most builds.
                let steps = value / self.step();
                (steps as i64).saturating_sub(i64::from((steps as i64) as f64 > steps))
            }
        }
    }

    /// From where to where the bin of a value goes.
    pub(crate) fn around(&self, value: f64) -> (f64, f64) {
        let key = self.key(value);
        match self.cut {
            Cut::Linear => (key as f64 * self.step(), (key + 1) as f64 * self.step()),
            Cut::Digits => [key, key + 1].map(|key| f64::from_bits(key.cast_unsigned() << self.level)).into(),
            Cut::Never | Cut::Exact => (value - 0.4, value + 0.4),
        }
    }

    /// Makes room for values in this range; true if that has changed the steps.
    fn cover(&mut self, (low, high): (f64, f64)) -> bool {
        let (low, high) = if self.cut == Cut::Digits && low <= 0.0 { (high / 1e6, high) } else { (low, high) };
        self.range = (self.range.0.min(low), self.range.1.max(high));
        let before = self.level;
        while self.is_too_fine() && self.coarsen() {}
        self.level != before
    }

    fn is_too_fine(&self) -> bool {
        let (low, high) = (self.key(self.range.0) as f64, self.key(self.range.1) as f64);
        high - low > self.most || self.cut == Cut::Linear && low.abs().max(high.abs()) > 1e15
    }

    fn coarsen(&mut self) -> bool {
        let can = self.cut == Cut::Linear && self.level < 1000 || self.cut == Cut::Digits && self.level < 52;
        self.level += i32::from(can);
        can
    }
}

/// See the module.
#[derive(Clone, Debug)]
pub struct Sketch {
    layer: Layer,
    pub(crate) thinning: Thinning,
    /// Rows of a stack that differ in x have met in a cell.
    pub(crate) blended: bool,
    /// A calendar adds up the days of this one.
    days: Option<Calendar>,
    /// Of a table: how many rows it skips, and how many it keeps after them.
    window: (usize, usize),
    /// Beside x and y these tell cells apart.
    groups: Vec<Channel>,
    /// A row has no place without these.
    needed: Vec<Channel>,
    pub(crate) bins: [Bins; 2],
    pub(crate) rows: Vec<Row>,
    /// Where the rows of each cell begin.
    cells: HashMap<[i64; 4], usize>,
    pub(crate) labels: Vec<String>,
    numbers: HashMap<String, usize>,
    label_bytes: usize,
    /// The channels that keep [long integers](long_integers) exact, and a bit for each that has one.
    naming: Vec<Channel>,
    long_channels: u32,
    pub(crate) read: u64,
    /// Rows with NULL, NaN or an infinity where a value is needed.
    pub(crate) dropped: u64,
}

impl Sketch {
    /// An empty one for a layer of the chart.
    pub fn new(spec: &Spec, layer: usize) -> Sketch {
        use sightline_types::chart_words::Channel::{Color, Facet, High, Low, Open, X, XEnd, Y};
        let (naming, layer) = (long_integers::list_naming_channels(spec, layer), spec.layers[layer].clone());
        let (mark, thinning) = (layer.mark, Thinning::of_layer(spec, &layer));
        let is_measured = |channel: &Channel| layer.kind(*channel).is_some_and(|kind| kind != Kind::Category);
        let bins = |channel, transform, pixels: f64| {
            let even = if transform == Transform::Log { Cut::Digits } else { Cut::Linear };
            match thinning {
                Thinning::M4 | Thinning::Stack | Thinning::Sum if channel == mark.value() => Bins::new(Cut::Never, 0.0),
                _ if !is_measured(&channel) => Bins::new(Cut::Exact, 0.0),
                Thinning::M4 | Thinning::Stack => Bins::new(even, (2.0 * pixels * spec.scale).min(4096.0)),
                Thinning::Raster => Bins::new(even, pixels.min(800.0) / 2.0),
                Thinning::Quantiles if channel != mark.value() => Bins::new(Cut::Exact, 0.0),
                Thinning::Quantiles | Thinning::Sum | Thinning::None => Bins::new(Cut::Digits, f64::INFINITY),
            }
        };
        let shaded = mark.value() == Color || mark == Mark::Scatter && is_measured(&Color);
        let needed: &[Channel] = match mark {
            Mark::Table => &[],
            Mark::Ribbon | Mark::ErrorBar | Mark::Candlestick => &[X, Y, Low, High, Open],
            // NULL is a category like any other on a discrete axis.
            Mark::Bar if layer.kind(X).is_some_and(Kind::is_amount) => &[Y],
            Mark::Pie | Mark::Donut | Mark::Funnel | Mark::Treemap | Mark::Sankey | Mark::Waterfall => &[Y],
            Mark::Box | Mark::Violin => &[Y],
            Mark::Heatmap => &[Color],
            Mark::Gantt => &[X],
            _ => &[X, Y, mark.value()],
        };
        Sketch {
            thinning,
            blended: false,
            days: (mark == Mark::Calendar).then(|| Calendar {
                zone: (layer.kind(X) == Some(Kind::Instant)).then_some(spec.zone),
                locale: Locale::En,
            }),
            window: match (spec.is_paged(), &spec.table.pivot) {
                (false, _) => (0, TABLE_ROWS),
                (true, None) => (spec.table.offset, TABLE_ROWS),
                (true, Some(_)) => (0, EXACT_ROWS),
            },
            groups: [Facet, XEnd, Color].into_iter().filter(|of| layer.has(*of) && !(*of == Color && shaded)).collect(),
            needed: Channel::ALL.iter().copied().filter(|of| needed.contains(of) && is_measured(of)).collect(),
            bins: [bins(X, spec.x.transform, spec.width), bins(Y, spec.y.transform, spec.height)],
            layer,
            rows: Vec::new(),
            cells: HashMap::default(),
            labels: Vec::new(),
            numbers: HashMap::default(),
            label_bytes: 0,
            naming,
            long_channels: 0,
            read: 0,
            dropped: 0,
        }
    }

    /// The number that stands for a category.
    ///
    /// # Errors
    /// 54000 for too many.
    pub fn number(&mut self, label: &str) -> Result<f64> {
        if let Some(number) = self.numbers.get(label) {
            return Ok(*number as f64);
        }
        if self.labels.len() == ROWS_MAX {
            return Err(too_many(format!("a chart can tell at most {ROWS_MAX} categories apart")));
        }
        self.label_bytes += 2 * (label.len() + size_of::<String>());
        self.numbers.insert(label.to_string(), self.labels.len());
        self.labels.push(options::text(label));
        Ok((self.labels.len() - 1) as f64)
    }

    /// Takes rows in: a column for each field of the layer, NaN for NULL, categories by [`number`](Sketch::number).
    ///
    /// # Errors
    /// 54000 if they are too many, and cannot be thinned.
    pub fn push(&mut self, columns: Vec<Vec<f64>>) -> Result<()> {
        let count = columns.first().map_or(0, Vec::len);
        let mut batch = Batch::default();
        for ((channel, field), mut values) in self.layer.fields.iter().zip(columns) {
            let most = if field.kind.is_time() { TIME_US_MAX } else { AMOUNT_MAX };
            // Adding makes one zero of the two.
            values.iter_mut().for_each(|value| *value = if value.abs() <= most { *value + 0.0 } else { f64::NAN });
            if let Some(days) = self.days.filter(|_| *channel == Channel::X) {
                values
                    .iter_mut()
                    .filter(|us| !us.is_nan())
                    .for_each(|us| *us = days.instant(days.local_us(*us).div_euclid(DAY) * DAY));
            }
            batch.0[*channel as usize] = values;
        }
        self.count(count as u64)?;
        if !self.is_thinned() {
            let rows = Vec::from_iter((0..count).map(|at| batch.row(at)));
            self.dropped += rows.iter().filter(|row| !self.is_whole(row)).count() as u64;
            return self.extend(rows);
        }
        let left = batch.retain_whole(&self.needed, count);
        self.dropped += (count - left) as u64;
        self.cover([Channel::X, Channel::Y].map(|of| batch.extent(of)));
        if self.thinning == Thinning::M4 && self.groups.is_empty() && self.bins[0].cut == Cut::Linear {
            self.offer_runs(&batch);
        } else {
            (0..left).for_each(|at| self.offer(batch.row(at)));
        }
        self.shrink()
    }

    /// What it holds, for [`merge`](Sketch::merge) of another sketch of the same layer. It is never stored.
    pub fn to_bytes(&self) -> Vec<u8> {
        let [x, y] = self.bins.map(|bins| f64::from(bins.level));
        let (count, long) = (self.rows.len() as f64, self.long_channels.into());
        let head = [self.read as f64, self.dropped as f64, x, y, self.blended.into(), count, long];
        let mut bytes = Vec::from_iter(head.into_iter().flat_map(f64::to_le_bytes));
        for row in &self.rows {
            self.layer.fields.iter().for_each(|(channel, _)| bytes.extend(row[*channel].to_le_bytes()));
            bytes.extend(row.weight.to_le_bytes());
        }
        self.labels.iter().for_each(|label| bytes.extend(label.bytes().chain(*b"\n")));
        bytes
    }

    /// Takes in what another one holds.
    ///
    /// # Errors
    /// As [`push`](Sketch::push).
    pub fn merge(&mut self, mut bytes: &[u8]) -> Result<()> {
        let mut next = || {
            let (number, rest) = bytes.split_first_chunk().expect("to_bytes has made them");
            bytes = rest;
            f64::from_le_bytes(*number)
        };
        let [read, dropped, x, y, blended, count, long] = std::array::from_fn(|_| next());
        let mut rows = vec![Row::NULL; count as usize];
        for row in &mut rows {
            self.layer.fields.iter().for_each(|(channel, _)| row[*channel] = next());
            row.weight = next();
        }
        let own = self.emptied();
        let numbers =
            String::from_utf8_lossy(bytes).lines().map(|label| self.number(label)).collect::<Result<Vec<_>>>()?;
        renumber(&self.layer, &mut rows, &numbers);
        self.long_channels |= long as u32;
        for channel in self.naming.iter().copied().filter(|channel| self.has_long_integers(*channel)) {
            for row in &mut rows {
                row[channel] = find_label(row[channel]).map_or(row[channel], |number| encode_label(numbers[number]));
            }
        }
        self.dropped += dropped as u64;
        self.bins.iter_mut().zip([x, y]).for_each(|(bins, level)| bins.level = bins.level.max(level as i32));
        self.blended |= blended > 0.0;
        self.read += read as u64;
        rows.splice(..0, own);
        self.extend(rows)
    }

    /// The memory that it holds.
    pub fn bytes(&self) -> usize {
        self.rows.capacity() * size_of::<Row>() + self.cells.capacity() * size_of::<[i64; 5]>() + self.label_bytes
    }

    pub(crate) fn is_thinned(&self) -> bool {
        self.thinning == Thinning::Sum || self.thinning != Thinning::None && self.read > EXACT_ROWS as u64
    }

    /// Whether values were rounded that would be kept exactly if there were fewer.
    pub(crate) fn is_rounded(&self) -> bool {
        self.bins.iter().any(|bins| bins.cut == Cut::Digits && bins.level > 0)
    }

    /// No more rows come: the sums of a blended stack become means, at places that all series share.
    pub(crate) fn finish(&mut self) {
        let across = self.bins[0];
        self.blended |= self.layer.mark == Mark::Smooth && self.is_thinned();
        for row in self.rows.iter_mut().filter(|_| self.blended) {
            row[Channel::X] = across.around(row[Channel::X]).0.max(across.range.0);
            row[Channel::Y] /= row.weight;
        }
    }

    /// Keeps the first rows of a table, and only their labels.
    fn keep_first(&mut self) -> Result<()> {
        self.rows.sort_by(|a, b| a.by(b, &[Channel::Order]));
        self.rows.truncate(self.window.1);
        let labels = std::mem::take(&mut self.labels);
        (self.numbers, self.label_bytes) = Default::default();
        for (channel, field) in self.layer.fields.clone() {
            for at in 0..self.rows.len() {
                let old = self.rows[at][channel];
                self.rows[at][channel] = match find_label(old).filter(|_| self.has_long_integers(channel)) {
                    Some(number) => encode_label(self.number(&labels[number])?),
                    None if field.kind == Kind::Category && !old.is_nan() => self.number(&labels[old as usize])?,
                    None => old,
                };
            }
        }
        Ok(())
    }

    fn count(&mut self, more: u64) -> Result<()> {
        let before = self.is_thinned();
        self.read += more;
        // The labels of the coming rows are numbered already, and a table must not drop them as unused.
        if self.is_thinned() == before {
            return Ok(());
        }
        let rows = self.emptied();
        self.extend(rows)
    }

    fn emptied(&mut self) -> Vec<Row> {
        self.cells.clear();
        std::mem::take(&mut self.rows)
    }

    fn is_whole(&self, row: &Row) -> bool {
        self.needed.iter().all(|channel| !row[*channel].is_nan())
    }

    fn extend(&mut self, mut rows: Vec<Row>) -> Result<()> {
        // A line is broken where it has no value.
        let keeps_gaps = self.layer.mark.is_line() && !self.is_thinned();
        rows.retain(|row| self.is_whole(row) || keeps_gaps && !row[Channel::X].is_nan());
        if self.is_thinned() {
            self.cover([Channel::X, Channel::Y].map(|of| extent(rows.iter().map(|row| row[of]))));
            rows.into_iter().for_each(|row| self.offer(row));
            return self.shrink();
        }
        let (skipped, kept) = self.window;
        rows.retain(|row| skipped == 0 || row[Channel::Order] > skipped as f64);
        self.rows.extend(rows);
        if self.layer.mark == Mark::Table && self.rows.len().max(self.labels.len()) > kept {
            self.keep_first()?;
        }
        if self.rows.len() > EXACT_ROWS {
            return Err(too_many(format!("mark \"{}\" can draw at most {EXACT_ROWS} rows", self.layer.mark.name())));
        }
        Ok(())
    }

    fn cover(&mut self, ranges: [Option<(f64, f64)>; 2]) {
        let [x, y] = [0, 1].map(|n| ranges[n].is_some_and(|range| self.bins[n].cover(range)));
        if x || y {
            self.regrid();
        }
    }

    fn regrid(&mut self) {
        self.emptied().into_iter().for_each(|row| self.offer(row));
    }

    fn shrink(&mut self) -> Result<()> {
        while self.rows.len() > ROWS_MAX {
            let before = self.rows.len();
            if self.bins.each_mut().map(Bins::coarsen) == [false; 2] {
                return Err(too_many(format!("a chart can have at most {ROWS_MAX} marks")));
            }
            self.regrid();
            // One cell for each series is left, and coarser steps would gain nothing.
            let spanned = |bins: &Bins| bins.key(bins.range.1).abs_diff(bins.key(bins.range.0)) <= 1;
            if self.rows.len() == before && self.bins.iter().all(spanned) {
                return Err(too_many("the chart has too many series".to_string()));
            }
        }
        Ok(())
    }

    fn offer(&mut self, row: Row) {
        use sightline_types::chart_words::Channel::{High, Low, X, Y};
        let group = |n: usize| self.groups.get(n).map_or(0, |of| row[*of].to_bits().cast_signed());
        let key = [self.bins[0].key(row[X]), self.bins[1].key(row[Y]), group(0), group(1)];
        let at = *self.cells.entry(key).or_insert(self.rows.len());
        if at == self.rows.len() {
            return self.rows.extend(std::iter::repeat_n(row, if self.thinning == Thinning::M4 { 4 } else { 1 }));
        }
        match (self.thinning, &mut self.rows[at..]) {
            (Thinning::M4, [first, last, lowest, highest, ..]) => {
                let keep = |kept: &mut Row, better: bool| better.then(|| *kept = row);
                keep(first, row.by(first, &[X, Y]).is_lt());
                keep(last, row.by(last, &[X, Y]).is_gt());
                keep(lowest, row.by(lowest, &[Y, Low, X]).is_lt());
                keep(highest, row.by(highest, &[Y, High, X]).is_gt());
            }
            (Thinning::Sum | Thinning::Stack, [kept, ..]) => {
                self.blended |= self.thinning == Thinning::Stack && row.by(kept, &[X]).is_ne();
                match self.thinning {
                    Thinning::Stack => kept.add(&row, self.layer.mark.value()),
                    _ => kept.merge(&row, &self.layer),
                }
                [X, Y, Channel::Order]
                    .into_iter()
                    .filter(|of| *of != self.layer.mark.value())
                    .for_each(|of| kept[of] = kept[of].min(row[of]));
            }
            (_, cell) => {
                let least = if row.by(&cell[0], Channel::ALL).is_lt() { row } else { cell[0] };
                cell[0] = Row { weight: cell[0].weight + row.weight, ..least };
            }
        }
    }

    /// One series, which mostly comes in the order of x: of each rising run within a cell only four rows are offered.
    fn offer_runs(&mut self, batch: &Batch) {
        let (xs, ys) = (batch.of(Channel::X), batch.of(Channel::Y));
        let mut first = 0;
        while first < xs.len() {
            let end = self.bins[0].around(xs[first]).1;
            let (mut last, mut lowest, mut highest) = (first, first, first);
            if let Some(&y) = ys.get(first) {
                let (mut before, mut low, mut high) = (xs[first], y, y);
                for (&x, &y) in xs[first + 1..].iter().zip(&ys[first + 1..]) {
                    if x <= before || x >= end {
                        break;
                    }
                    (last, before) = (last + 1, x);
                    (low, lowest) = if y < low { (y, last) } else { (low, lowest) };
                    (high, highest) = if y >= high { (y, last) } else { (high, highest) };
                }
            }
            self.offer(batch.row(first));
            [last, lowest, highest].into_iter().filter(|at| *at != first).for_each(|at| self.offer(batch.row(at)));
            first = last + 1;
        }
    }
}

/// Rows by channel; one that the layer has not is empty.
#[derive(Default)]
struct Batch([Vec<f64>; Channel::ALL.len()]);

impl Batch {
    fn of(&self, channel: Channel) -> &[f64] {
        &self.0[channel as usize]
    }

    fn row(&self, at: usize) -> Row {
        Row { values: std::array::from_fn(|n| self.0[n].get(at).copied().unwrap_or(f64::NAN)), weight: 1.0 }
    }

    /// As [`extent`], eight at a time.
    fn extent(&self, channel: Channel) -> Option<(f64, f64)> {
        let (chunks, rest) = self.of(channel).as_chunks::<8>();
        let (mut low, mut high) = ([f64::INFINITY; 8], [f64::NEG_INFINITY; 8]);
        for chunk in chunks {
            low = std::array::from_fn(|n| if chunk[n] < low[n] { chunk[n] } else { low[n] });
            high = std::array::from_fn(|n| if chunk[n] > high[n] { chunk[n] } else { high[n] });
        }
        extent(low.iter().chain(&high).chain(rest).copied().filter(|value| value.is_finite()))
    }

    /// Leaves out the rows that lack one of these; answers how many are left of `count`.
    fn retain_whole(&mut self, needed: &[Channel], count: usize) -> usize {
        if needed.iter().all(|of| self.of(*of).iter().filter(|value| value.is_nan()).count() == 0) {
            return count;
        }
        let whole = Vec::from_iter((0..count).filter(|at| needed.iter().all(|of| !self.of(*of)[*at].is_nan())));
        for values in self.0.iter_mut().filter(|values| !values.is_empty()) {
            *values = whole.iter().map(|at| values[*at]).collect();
        }
        whole.len()
    }
}

/// Gives the categories of rows other numbers.
pub(crate) fn renumber(layer: &Layer, rows: &mut [Row], numbers: &[f64]) {
    for (channel, _) in layer.fields.iter().filter(|(_, field)| field.kind == Kind::Category) {
        rows.iter_mut()
            .filter(|row| !row[*channel].is_nan())
            .for_each(|row| row[*channel] = numbers[row[*channel] as usize]);
    }
}

fn too_many(message: String) -> FunctionError {
    FunctionError::new("54000", message).hint("Group or filter the rows in the query.")
}
