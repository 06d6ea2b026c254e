//! The rows as they are drawn. Whatever is discrete gets its order, and is from then on its place in it: categories of an axis,
//! facets, series. What does not fit becomes "Other" or is left out, and a warning says so.

mod categories;
mod domain;
mod measures;
mod pivot;
pub(crate) mod raw;

use sightline_types::chart_words::Channel::{self, Color, Facet, High, Low, X, XEnd, Y};

use self::categories::{Order, Rest, Rule};
pub(crate) use self::domain::{Breaks, Domain};
use crate::number::{self, CurrencyLocale, Unit};
use crate::sketch::long_integers::decode_long_integers;
use crate::sketch::{Bins, Row, renumber};
use crate::spec::{Dash, Format, Guide, Kind, Layer, Locale, Mark, Position, Sort, Spec, Transform};
use crate::theme::{self, Theme};
use crate::time::Calendar;
use crate::{Result, Sketch, Thinning, distinct, extent, font, invalid, largest};

const FACETS_MAX: usize = 24;
/// More lines than this are a grey mass.
const LINES_MAX: usize = 60;
/// Rows and columns of a heat map.
const TILES_MAX: usize = 200;
/// Bars over a numeric x are inferred before the rows are known. More of them than this are drawn as a line.
const INFERRED_BARS_MAX: usize = 200;

/// See the module.
pub(crate) struct Data {
    pub spec: Spec,
    pub theme: Theme,
    pub locale: Locale,
    /// Of each layer, by facet, series and x. `Color` is the number of a series, unless the layer [is shaded](Data::is_shaded).
    pub rows: Vec<Vec<Row>>,
    /// The grid of each layer that was thinned.
    pub grids: Vec<Option<[Bins; 2]>>,
    /// What the numbers of categories stand for in channels that have no domain.
    pub labels: Vec<String>,
    /// The raw value of each category of a channel, by its place.
    raw_categories: Vec<(Channel, Vec<Option<raw::Raw>>)>,
    pub x: Domain,
    pub y: Domain,
    pub y2: Domain,
    /// What colours measure in the first layer, from where to where.
    pub shades: Option<(Domain, (f64, f64))>,
    /// One without a name if there are none.
    pub facets: Vec<String>,
    pub series: Vec<Series>,
    /// The place of "Other" on x.
    pub other_x: Option<f64>,
    /// Negative parts are left out, so the others do not add up to the total.
    pub lacks_parts: bool,
    /// x goes down, and y to the right.
    pub flipped: bool,
    pub read: u64,
    /// The names of the columns by which a table can be pivoted.
    pub pivots: Vec<String>,
    pub warnings: Vec<String>,
    /// What is left out, for the picture itself: most readers of a picture never see its warnings.
    pub footnotes: Vec<String>,
}

/// Marks of one colour.
#[derive(Clone, Debug)]
pub(crate) struct Series {
    pub name: String,
    pub color: theme::Color,
    pub dash: Dash,
    pub mark: Mark,
    /// The legend names it.
    pub listed: bool,
}

impl Data {
    pub(crate) fn new(mut spec: Spec, sketches: Vec<Sketch>) -> Result<Data> {
        if spec.swapped {
            std::mem::swap(&mut spec.x, &mut spec.y);
            spec.places.iter_mut().for_each(|place| std::mem::swap(&mut place.x, &mut place.y));
            spec.free = (spec.free.1, spec.free.0);
        }
        let mut data = Data::gathered(spec, sketches);
        let rule = Rule { order: data.order(Order::Natural), most: FACETS_MAX, rest: Rest::Dropped, first: Vec::new() };
        data.facets = data.categories(&[Facet], &rule);
        data.facets.resize(data.facets.len().max(1), String::new());
        if data.spec.is_paged() {
            data.pivot_table()?;
        } else if data.spec.mark() != Mark::Table {
            data.replace_crowded_bars();
            data.settle_axes()?;
            data.settle_series()?;
            data.unite();
            data.warn_of_totals();
            data.separate_scales();
            data.flipped = data.lies_down();
        }
        if data.is_empty() {
            data.warn("there are no values to draw");
        }
        Ok(data)
    }

    pub(crate) fn warn(&mut self, warning: impl Into<String>) {
        let warning = warning.into();
        if !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        let is_gap =
            |layer: &Layer, row: &Row| layer.mark.is_line() && row[Y].is_nan() && (row[Low] + row[High]).is_nan();
        self.layers().all(|(layer, rows)| rows.iter().all(|row| is_gap(layer, row)))
    }

    pub(crate) fn layers(&self) -> impl Iterator<Item = (&Layer, &Vec<Row>)> + Clone {
        self.spec.layers.iter().zip(&self.rows)
    }

    /// The rows of a layer, one series of one facet at a time.
    pub(crate) fn runs(&self, layer: usize) -> impl Iterator<Item = &[Row]> {
        self.rows[layer].chunk_by(|a, b| a.by(b, &[Facet, Color]).is_eq())
    }

    pub(crate) fn is_shaded(&self, layer: usize) -> bool {
        layer == 0 && self.shades.is_some()
    }

    /// The colour of an amount: of one hue, or of two if the amounts lie well on both sides of 0.
    pub(crate) fn shade(&self, value: f64) -> theme::Color {
        let Some((domain, (low, high))) = self.shades.as_ref().filter(|_| !value.is_nan()) else {
            return self.theme.other;
        };
        if high.min(-low) > (high - low) / 5.0 && self.spec.palette.is_empty() && !self.theme.patterned {
            return self.theme.diverging(value / high.max(-low));
        }
        let [value, low, high] = [value, *low, *high].map(|v| domain.transform.forward(v));
        let share = if high > low { (value - low) / (high - low) } else { 0.6 };
        // The palest would not be seen as a dot.
        self.theme.shade(if self.spec.mark() == Mark::Scatter { 0.25 + 0.75 * share } else { share })
    }

    pub(crate) fn axis_of(&self, right: bool) -> &Domain {
        if right { &self.y2 } else { &self.y }
    }

    pub(crate) fn calendar(&self, kind: Kind) -> Calendar {
        Calendar { zone: (kind == Kind::Instant).then_some(self.spec.zone), locale: self.locale }
    }

    /// Words the values of a channel that has no domain: labels, sizes, the columns of a table.
    pub(crate) fn reader(&self, layer: usize, channel: Channel, unit: Unit) -> impl Fn(f64) -> String {
        let kind = self.spec.layers[layer].kind(channel).unwrap_or_default();
        let domain = Domain::new(kind, self.calendar(kind), unit, self.rows[layer].iter().map(|row| row[channel]));
        move |value| match kind {
            Kind::Category if !value.is_nan() => self.labels[value as usize].clone(),
            _ => domain.exact(value),
        }
    }

    /// All sketches with one list of labels, and in an order that does not hang on how the rows came.
    fn gathered(mut spec: Spec, mut sketches: Vec<Sketch>) -> Data {
        decode_long_integers(&mut spec, &mut sketches);
        let mut labels = Vec::from_iter(sketches.iter().flat_map(|sketch| &sketch.labels).cloned());
        let collate =
            |label: &str| spec.label_order.as_ref().map(|order| (order.build_key)(&categories::pad_numbers(label)));
        labels.sort_by_cached_key(|label| (collate(label), categories::natural(label)));
        labels.dedup();
        let numbers = std::collections::HashMap::<_, _>::from_iter(labels.iter().zip(0_u32..));
        let locale = spec.locale.unwrap_or_else(|| infer_locale(&spec, &labels));
        let currency_locale = match spec.currency_locale {
            CurrencyLocale::Shown => locale,
            CurrencyLocale::Inferred => infer_locale(&spec, &labels),
            CurrencyLocale::Given(given) => given,
        };
        for guide in [&mut spec.x, &mut spec.y, &mut spec.y2, &mut spec.color] {
            guide.unit = guide.unit.with_sign_of(currency_locale);
        }
        if spec.title.is_empty() {
            spec.title.clone_from(&spec.default_title);
        }
        let (mut rows, mut grids, mut warnings, mut read) = (Vec::new(), Vec::new(), spec.warnings.clone(), 0);
        for (layer, mut sketch) in spec.layers.iter().zip(sketches) {
            sketch.finish();
            renumber(
                layer,
                &mut sketch.rows,
                &Vec::from_iter(sketch.labels.iter().map(|label| f64::from(numbers[label]))),
            );
            if !spec.ordered && !matches!(layer.mark, Mark::Table | Mark::Waterfall) {
                sketch.rows.sort_by(|a, b| a.by(b, Channel::ALL));
            }
            sketch.rows.sort_by(|a, b| a.by(b, &[Channel::Order]));
            if sketch.is_thinned() {
                sketch.rows.dedup_by(|a, b| a.by(b, Channel::ALL).is_eq());
            }
            if Thinning::of(layer.mark) == Thinning::Sum && !layer.has(layer.mark.value()) {
                sketch.rows.iter_mut().for_each(|row| row[layer.mark.value()] = row.weight);
            }
            warnings.extend(losses(layer, &sketch));
            grids.push(sketch.is_thinned().then_some(sketch.bins));
            read = sketch.read;
            rows.push(sketch.rows);
        }
        warnings.dedup();
        let [x, y, y2] =
            [(); 3].map(|()| Domain::new(Kind::Number, Calendar { zone: None, locale }, Unit::Auto, [].into_iter()));
        let (theme, facets, series) = (Theme::of(&spec), Vec::new(), Vec::new());
        Data {
            spec,
            theme,
            locale,
            rows,
            grids,
            labels,
            raw_categories: Vec::new(),
            x,
            y,
            y2,
            shades: None,
            facets,
            series,
            other_x: None,
            lacks_parts: false,
            flipped: false,
            read,
            pivots: Vec::new(),
            warnings,
            footnotes: Vec::new(),
        }
    }

    fn replace_crowded_bars(&mut self) {
        if let [layer] = &mut self.spec.layers[..]
            && layer.inferred
            && layer.mark == Mark::Bar
            && layer.kind(X).is_some_and(Kind::is_amount)
            && self.spec.top.is_none()
            && !self.spec.swapped
            && distinct(self.rows[0].iter().map(|row| row[X])).len() > INFERRED_BARS_MAX
        {
            // The grid of summed bars says nothing about gaps in a line.
            (layer.mark, self.grids[0]) = (Mark::Line, None);
        }
    }

    fn order(&self, usual: Order) -> Order {
        if self.spec.ordered { Order::Seen } else { usual }
    }

    fn values(&self, channel: Channel) -> impl Iterator<Item = f64> {
        self.rows.iter().flatten().map(move |row| row[channel])
    }

    fn settle_axes(&mut self) -> Result<()> {
        // A second axis is one beside a first.
        if self.spec.layers.iter().all(|layer| layer.right) {
            self.spec.layers.iter_mut().for_each(|layer| layer.right = false);
        }
        let negated = self.negate_parts();
        self.lacks_parts = self.shows_parts() && self.values(Y).any(|value| value < 0.0);
        if self.lacks_parts {
            self.footnotes.push(self.locale.pick("Negative values are not shown", "负值未显示").to_string());
        }
        self.drop_unplaceable();
        self.x = self.domain(&[X, XEnd], &self.spec.x.clone(), None)?;
        self.drop_null_x();
        self.y = Domain { negated, ..self.domain(&[Y, Low, High], &self.spec.y.clone(), Some(false))? };
        self.y2 = self.domain(&[Y, Low, High], &self.spec.y2.clone(), Some(true))?;
        let any = |is: fn(&Layer) -> bool| self.spec.layers.iter().any(is);
        let (grounded, dual) = (any(|layer| matches!(layer.mark, Mark::Bar | Mark::Area)), any(|layer| layer.right));
        if self.spec.layers[0].position == Position::Fill && grounded {
            (self.y.unit, self.y.whole) = (Unit::Percent, false);
        }
        if grounded && (self.y.limits[0].is_some_and(|low| low > 0.0) || self.y.transform != Transform::Linear) {
            self.warn("the axis of the bars or areas is cut or not linear: their sizes are not in proportion");
        }
        if dual {
            self.warn("there are two y axes: where their marks cross means nothing");
        }
        if self.spec.compare.is_some() && (!self.x.kind.is_time() || self.x.is_discrete()) {
            return Err(invalid("compare needs a date or a timestamp for x"));
        }
        Ok(())
    }

    fn shows_parts(&self) -> bool {
        matches!(self.spec.mark(), Mark::Pie | Mark::Donut | Mark::Treemap | Mark::Sankey)
    }

    /// Parts that are all negative, such as costs, still make a whole: they are drawn by magnitude. Returns whether they were.
    fn negate_parts(&mut self) -> bool {
        let negative = self.shows_parts() && extent(self.values(Y)).is_some_and(|(low, high)| low < 0.0 && high <= 0.0);
        if negative {
            self.rows.iter_mut().flatten().for_each(|row| row[Y] = -row[Y]);
        }
        negative
    }

    /// A logarithm has no place for 0 and less, nor has a part of a whole.
    fn drop_unplaceable(&mut self) {
        let (spec, parts, mut gone, mut exact) = (&self.spec, self.shows_parts(), 0.0, true);
        for ((layer, rows), grid) in spec.layers.iter().zip(&mut self.rows).zip(&self.grids) {
            let thinning = Thinning::of(layer.mark);
            for (channel, guide) in
                [(X, &spec.x), (Y, if layer.right { &spec.y2 } else { &spec.y }), (Color, &spec.color)]
            {
                if (guide.transform == Transform::Log || parts && channel == Y)
                    && layer.kind(channel).is_some_and(Kind::is_amount)
                {
                    for row in rows.extract_if(.., |row| row[channel] <= 0.0) {
                        // A summed mark is one value; any other row stands for as many as were thinned into it.
                        gone += if thinning == Thinning::Sum { 1.0 } else { row.weight };
                        exact &= grid.is_none() || !matches!(thinning, Thinning::M4 | Thinning::Stack);
                    }
                }
            }
        }
        let bound = if exact { "" } else { "at least " };
        let (one, many) = match parts {
            true => ("is no part of a whole", "are no part of a whole"),
            false => ("has no place on a logarithmic scale", "have no place on a logarithmic scale"),
        };
        match gone as u64 {
            0 => {}
            1 => self.warn(format!("{bound}1 value is negative or zero, and {one}: it is left out")),
            gone => self.warn(format!("{bound}{gone} values are negative or zero, and {many}: they are left out")),
        }
    }

    /// A discrete axis has a category for NULL; a continuous one has no place for it.
    fn drop_null_x(&mut self) {
        let layers =
            self.spec.layers.iter().zip(&mut self.rows).filter(|(layer, _)| layer.has(X) && !self.x.is_discrete());
        let counts = layers.map(|(_, rows)| rows.extract_if(.., |row| row[X].is_nan()).map(|row| row.weight).sum());
        if let dropped @ 1.. = largest(counts) as u64 {
            self.warn(describe_dropped(dropped, self.read));
        }
    }

    /// The domain of these channels; of the layers on one side, if that is said.
    fn domain(&mut self, channels: &[Channel], guide: &Guide, right: Option<bool>) -> Result<Domain> {
        let layers = Vec::from_iter(self.layers().filter(|(layer, _)| right.is_none_or(|right| layer.right == right)));
        let mut fields = Vec::from_iter(layers.iter().filter_map(|(layer, _)| layer.field(channels[0])));
        fields.dedup();
        let kind = fields.first().map_or(Kind::Number, |field| field.kind);
        let title = match fields[..] {
            [only] if only.name != "?column?" => &only.name,
            [] if channels[0] != X && matches!(self.spec.mark(), Mark::Bar | Mark::Histogram | Mark::Heatmap) => {
                self.locale.pick("count", "数量")
            }
            [] if self.spec.mark() == Mark::Density => self.locale.pick("density", "密度"),
            _ => "",
        };
        let values = layers.iter().flat_map(|(_, rows)| *rows).flat_map(|row| channels.iter().map(|of| row[*of]));
        let mut domain = Domain::new(kind, self.calendar(kind), guide.unit, values.clone());
        domain.title = crate::options::text(title);
        // Years have no commas.
        if channels[0] == X
            && domain.unit == Unit::Auto
            && domain.whole
            && extent(values).is_some_and(|(low, high)| low >= 1500.0 && high <= 2200.0)
        {
            domain.unit = Unit::Plain;
        }
        domain.whole &= self.spec.mark() != Mark::Density;
        if let Some(rule) = self.rule(channels[0], kind, guide).filter(|_| right != Some(true)) {
            if kind != Kind::Category && self.spec.mark().value() == Color {
                self.bin(channels[0], &domain);
            }
            domain.labels = Some(self.categories(if channels[0] == X { channels } else { &channels[..1] }, &rule));
        }
        domain.guided(guide)
    }

    /// How the categories of an axis are chosen; none if it is continuous.
    fn rule(&self, channel: Channel, kind: Kind, guide: &Guide) -> Option<Rule> {
        use crate::spec::Mark::{
            Bar, Box, Cohort, Donut, Funnel, Gantt, Heatmap, Pie, Sankey, Treemap, Violin, Waterfall,
        };
        let (mark, named) = (self.spec.mark(), kind == Kind::Category);
        let asked = guide.transform == Transform::Discrete
            && channel == X
            && mark.value() != X
            && mark.has_axes()
            && mark != Gantt;
        let count = || distinct(self.values(channel)).len();
        let has_null = || self.values(channel).any(f64::is_nan);
        let is_period = |n: f64| n.is_nan() || categories::is_period(&self.labels[n as usize]);
        let (order, most, rest) = match (mark, channel) {
            (_, Color) => return None,
            (Pie | Donut, X) => (Order::Value, 8, Rest::Other),
            (Funnel, X) => (Order::Value, 16, Rest::Dropped),
            (Treemap, X) => (Order::Value, 200, Rest::Other),
            (Sankey, X) => (Order::Value, 40, Rest::Dropped),
            (Waterfall, X) => (if named { Order::Seen } else { Order::Natural }, 40, Rest::Other),
            (Box | Violin, X) => (Order::Natural, 32, Rest::Dropped),
            (Heatmap | Cohort, _) => (Order::Natural, TILES_MAX, Rest::Dropped),
            (Gantt, Y) => (Order::Seen, 60, Rest::Dropped),
            (Bar, X) if named && self.spec.ordered => (Order::Seen, self.ordered_bars_max(), Rest::Other),
            (Bar, X) if named && self.values(X).all(is_period) => (Order::Natural, 60, Rest::Other),
            (Bar, X) if named => (Order::Value, if count() > 24 { 13 } else { 24 }, Rest::Other),
            // NULL needs a discrete axis, so it is worth more categories.
            (Bar, X)
                if kind.is_amount() && guide.limits == [None, None] && count() <= if has_null() { 60 } else { 24 } =>
            {
                (Order::Natural, 60, Rest::Other)
            }
            _ if named || asked => (Order::Natural, 1000, Rest::Dropped),
            _ => return None,
        };
        let order = match self.spec.sort {
            Some(Sort::Value) => Order::Value,
            Some(Sort::Label) => Order::Natural,
            None if named || mark == Bar => self.order(order),
            None => order,
        };
        let rest = if self.non_additive().is_some() { Rest::Dropped } else { rest };
        let most = self.spec.top.map_or(most, |top| top + usize::from(rest == Rest::Other));
        Some(Rule { order, most, rest, first: guide.domain.clone() })
    }

    /// Rounds the values of a heat map that has too many, and gives each bin a tile.
    fn bin(&mut self, channel: Channel, domain: &Domain) {
        let values = distinct(self.values(channel));
        let Some((low, high)) = extent(values.iter().copied()).filter(|_| values.len() > TILES_MAX) else { return };
        let least = ((high - low) / if channel == X { 80.0 } else { 40.0 }).max(1e-300);
        let step = crate::time::Step::ladder().find(|step| step.micros() >= least).filter(|_| domain.kind.is_time());
        let edges = step.map(|step| domain.calendar.around(low, high, step));
        for row in self.rows.iter_mut().flatten().filter(|row| !row[channel].is_nan()) {
            row[channel] = match &edges {
                Some(edges) => edges[edges.partition_point(|edge| *edge <= row[channel]).saturating_sub(1)],
                None => (row[channel] / number::nice(least)).floor() * number::nice(least),
            };
        }
        let merged = match self.non_additive() {
            Some(layer) => format!("which show their highest value, as {}", layer.describe_non_additive()),
            None => "and added up".to_string(),
        };
        self.warn(format!("{} has {} values: they are put into bins, {merged}", channel.name(), values.len()));
    }

    fn settle_series(&mut self) -> Result<()> {
        let (mark, colors) = (self.spec.mark(), self.theme.series.len().max(8));
        let measured = self.spec.layers[0].kind(Color).is_some_and(|kind| kind != Kind::Category);
        let graded = mark == Mark::Scatter && measured && self.spec.color.transform != Transform::Discrete;
        if mark.value() == Color || mark == Mark::Calendar || graded && distinct(self.values(Color)).len() > colors {
            let guide = self.spec.color.clone();
            let domain = if mark == Mark::Calendar {
                self.y.clone().guided(&guide)
            } else {
                self.domain(&[Color], &guide, None)
            };
            self.shades = Some((domain?, (0.0, 1.0)));
        }
        // Lines cannot be added up: they are drawn in grey.
        let apart = matches!(mark, Mark::Line | Mark::Step | Mark::Ribbon | Mark::Kpi | Mark::ErrorBar | Mark::Smooth)
            || mark == Mark::Area && !self.spec.layers[0].is_stacked_area();
        let top = self.spec.top.filter(|_| !self.x.is_discrete()).unwrap_or(colors);
        let sums = Thinning::of(mark) == Thinning::Sum || mark == Mark::Area;
        let (most, rest) = match self.spec.layers.iter().find(|layer| layer.has(Color) && !layer.can_sum()) {
            _ if apart => (LINES_MAX, Rest::Dropped),
            Some(_) if sums => (top, Rest::Dropped),
            _ => (top + 1, Rest::Other),
        };
        let crowded = distinct(self.values(Color).filter(|value| !value.is_nan())).len() > top;
        let order = if crowded { Order::Value } else { self.order(Order::Natural) };
        let names = self.categories(&[Color], &Rule { order, most, rest, first: self.spec.color.domain.clone() });
        let count = names.len();
        for (n, name) in names.into_iter().enumerate() {
            let color = if n < top { self.theme.color(n) } else { self.theme.other };
            self.series.push(Series {
                name,
                color,
                dash: self.theme.dash(n),
                mark,
                listed: n < top || count == top + 1,
            });
        }
        if count > top + 1 && mark != Mark::Kpi {
            self.warn(format!("there are more series than colours that can be told apart: the largest {top} have one"));
            self.series.push(Series { name: self.other(count - top), listed: true, ..self.series[top].clone() });
        }
        self.name_layers();
        Ok(())
    }

    /// A layer that no column divides is one series; layers of one column are the same one.
    fn name_layers(&mut self) {
        // A trend over its own data needs a colour of its own.
        let overlaid = self.spec.layers.len() > 1;
        for layer in self.spec.layers.iter_mut().filter(|layer| overlaid && layer.mark == Mark::Smooth) {
            let of = layer.field(Y).map_or("", |field| &field.name);
            let name = self.locale.pick(format!("{of} trend"), format!("{of}趋势"));
            layer.name.get_or_insert(name);
        }
        for (n, layer) in self.spec.layers.iter().enumerate() {
            if layer.has(Color) || self.is_shaded(n) {
                continue;
            }
            let measured = layer.field(layer.mark.value()).filter(|_| layer.mark != Mark::Rule);
            // A band has the colour of the line that is drawn next.
            let line =
                self.spec.layers[n..].iter().chain(self.spec.layers[..n].iter().rev()).find_map(|layer| layer.field(Y));
            let name = layer.name.as_ref().or(measured.or(line).map(|field| &field.name)).map_or("", String::as_str);
            let (name, next) = (crate::options::text(name), self.series.len());
            let at = self.series.iter().position(|series| series.name == name).unwrap_or(next);
            if at == next {
                let (color, dash) = (self.theme.color(at), self.theme.dash(at));
                self.series.push(Series { name, color, dash, mark: layer.mark, listed: false });
            }
            if let series @ Series { listed: false, .. } = &mut self.series[at] {
                (series.color, series.dash) =
                    (layer.style.color.unwrap_or(series.color), layer.style.dash.unwrap_or(series.dash));
                series.mark = layer.mark;
                series.listed = layer.name.is_some() || measured.is_some() && layer.mark != Mark::Text;
            }
            self.rows[n].iter_mut().for_each(|row| row[Color] = at as f64);
        }
    }

    fn other(&self, count: usize) -> String {
        let count = Unit::Number.exact(count as f64, self.locale);
        self.locale.pick(format!("Other ({count})"), format!("其他（{count}）"))
    }

    /// Sorts the rows, and adds up those that have come to be one mark.
    fn unite(&mut self) {
        for (layer, rows) in self.spec.layers.iter().zip(&mut self.rows) {
            let value = layer.mark.value();
            let key: &[Channel] = if value == Color { &[Facet, Y, X] } else { &[Facet, Color, X, XEnd] };
            rows.sort_by(|a, b| a.by(b, key));
            if Thinning::of(layer.mark) == Thinning::Sum {
                rows.dedup_by(|row, kept| row.by(kept, key).is_eq().then(|| kept.merge(row, layer)).is_some());
            }
        }
        let size = |right: bool| {
            largest(
                self.layers()
                    .filter(|(layer, _)| layer.right == right)
                    .flat_map(|(_, rows)| rows)
                    .map(|row| row[Y].abs()),
            )
        };
        (self.y.largest, self.y2.largest) = (size(false), size(true));
        let channel = if self.spec.mark() == Mark::Calendar { Y } else { Color };
        if let Some((domain, range)) = &mut self.shades {
            let (low, high) = extent(self.rows[0].iter().map(|row| row[channel])).unwrap_or(*range);
            *range = (domain.limits[0].unwrap_or(low), domain.limits[1].unwrap_or(high));
            domain.largest = high.max(-low);
        }
    }

    /// Whether a label is too long to be read upright below a bar.
    fn is_long(&self, label: &str) -> bool {
        font::width(label, self.theme.em) > 5.0 * self.theme.em
    }

    /// How many horizontal bars have room for labels in the smallest type.
    fn horizontal_bars_max(&self, footnote: bool) -> usize {
        let (spec, em) = (&self.spec, self.theme.em);
        let legend = spec.layers.len() > 1 || spec.layers[0].has(Color);
        let lines = [!spec.title.is_empty(), !spec.subtitle.is_empty(), !spec.caption.is_empty(), legend, footnote];
        let taken = 28.0 + em * (3.7 + 2.3 * lines.into_iter().map(f64::from).sum::<f64>());
        let rows = self.facets.len().div_ceil(crate::page::columns(self)) as f64;
        ((spec.height - taken) / rows / (crate::scene::LINE * crate::axis::LABEL_SIZE_MIN)) as usize
    }

    /// The limit on bars in the query's order. Long names must be horizontal, which fits fewer of them into a picture.
    fn ordered_bars_max(&self) -> usize {
        let spec = &self.spec;
        let pictured = !matches!(spec.format, Format::Text | Format::Json | Format::Csv);
        let can_turn =
            spec.horizontal != Some(false) && spec.layers.iter().all(|layer| layer.mark == Mark::Bar && !layer.right);
        let names = distinct(self.values(X));
        let long = names.iter().any(|n| !n.is_nan() && self.is_long(&self.labels[*n as usize]));
        let periods = names.iter().all(|n| n.is_nan() || categories::is_period(&self.labels[*n as usize]));
        if pictured && can_turn && long && !periods && names.len() > self.horizontal_bars_max(false) {
            self.horizontal_bars_max(self.non_additive().is_some()).clamp(13, 60)
        } else {
            60
        }
    }

    /// Bars lie down rather than have their labels turned.
    fn lies_down(&self) -> bool {
        let labels = self.x.labels.as_deref().unwrap_or_default();
        let needed =
            (largest(labels.iter().map(|label| font::width(label, self.theme.em))) + 8.0) * labels.len() as f64;
        let room = self.spec.width / crate::page::columns(self) as f64 - 90.0;
        let can = |layer: &Layer| matches!(layer.mark, Mark::Bar | Mark::Box | Mark::Violin | Mark::Waterfall);
        let should = self.x.kind == Kind::Category && needed > room && self.spec.layers.iter().all(can);
        let fits = labels.len() as f64 * 1.25 * self.theme.em < self.spec.height - 70.0
            || self.spec.height > room / 1.5
            || labels.len() <= self.horizontal_bars_max(false) && labels.iter().any(|label| self.is_long(label));
        self.spec.horizontal.unwrap_or(self.spec.swapped || should && fits)
            && !self.spec.layers.iter().any(|layer| layer.right)
    }
}

/// The language of the author's own words. Values in the rows decide only if the chart has no title.
fn infer_locale(spec: &Spec, labels: &[String]) -> Locale {
    let names = spec.layers.iter().flat_map(|layer| &layer.fields).map(|(_, field)| &field.name);
    let axes = [&spec.x, &spec.y, &spec.y2, &spec.color].into_iter().filter_map(|guide| guide.label.as_ref());
    let titled = spec.title.contains(char::is_alphabetic);
    let mut texts = names.chain(axes).chain([&spec.title, &spec.subtitle]).chain(labels.iter().filter(|_| !titled));
    if texts.any(|text| text.contains(font::is_ideograph)) { Locale::Zh } else { Locale::En }
}

fn describe_dropped(dropped: u64, read: u64) -> String {
    format!("{dropped} of {read} rows are dropped: a value is NULL, NaN or infinite")
}

/// What became of rows on their way into a sketch.
fn losses(layer: &Layer, sketch: &Sketch) -> Vec<String> {
    let (read, dropped, left) = (sketch.read, sketch.dropped, sketch.rows.len());
    let thinned = match sketch.thinning {
        _ if !sketch.is_thinned() => None,
        _ if sketch.blended && left as u64 >= read - dropped => None,
        _ if sketch.blended => Some(format!("{read} rows are thinned to {left}: each pixel column shows their mean")),
        Thinning::M4 if left as u64 >= read - dropped => None,
        Thinning::M4 => Some(format!(
            "{read} rows are thinned to {left} by M4: each pixel column keeps its first, last, lowest and highest"
        )),
        Thinning::Raster if left as u64 >= read - dropped => Some(format!("{read} rows are drawn as a density raster")),
        Thinning::Raster => Some(format!("{read} rows are thinned to a density raster of {left} cells")),
        Thinning::Sum if !layer.can_sum() && read - dropped > left as u64 => Some(format!(
            "{} rows share {left} marks, and {}: each mark shows its highest row, the others are left out",
            read - dropped,
            layer.describe_non_additive()
        )),
        _ if sketch.is_rounded() => Some(format!("{read} rows are thinned to {left} by rounding their last digits")),
        Thinning::Sum | Thinning::Stack if layer.has(layer.mark.value()) && read - dropped > left as u64 => {
            Some(format!("{} rows are added up to {left} marks", read - dropped))
        }
        Thinning::Sum | Thinning::Stack | Thinning::Quantiles | Thinning::None => None,
    };
    let missing = (dropped > 0).then(|| describe_dropped(dropped, read));
    missing.into_iter().chain(thinned).collect()
}
