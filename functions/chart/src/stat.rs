//! From rows to shapes, for the marks that stand between axes. Shapes are in the units of the data, where a category is its place;
//! an infinity is the edge of the plot. Pictures and text charts are drawn of the same shapes.

mod bars;
mod distribution;
mod lines;
mod notes;
mod smooth;

use sightline_types::chart_words::Channel::{Color, Facet, High, Label, Low, Size, X, Y};

pub(crate) use self::lines::{change, earlier};
use crate::data::Data;
use crate::number::Unit;
use crate::scene::{Paint, Point, Tag};
use crate::sketch::Row;
use crate::spec::{Format, Mark, Rise, Style};
use crate::{Result, distinct, largest, theme};

/// The radius of the largest bubble, in pixels.
pub(crate) const BUBBLE_MAX: f64 = 18.0;

/// One shape of a chart.
#[derive(Clone, Debug)]
pub(crate) struct Geom {
    pub shape: Shape,
    pub paint: Paint,
    pub label: String,
    /// None for all of them.
    pub facet: Option<usize>,
    pub right: bool,
    pub tag: Tag,
}

#[derive(Clone, Debug)]
pub(crate) enum Shape {
    /// A series from left to right, as far as it has no gap.
    Curve(Vec<Point>),
    /// Between a lower curve and an upper one.
    Area(Vec<Point>, Vec<Point>),
    /// Whiskers, outlines; it is closed if it is filled.
    Path(Vec<Point>),
    /// From a corner at its foot to one at its head, where its label stands.
    Bar(Point, Point),
    /// Between two corners, with its label inside.
    Tile(Point, Point),
    /// With a radius in pixels, and its label beside it.
    Dot(Point, f64),
    /// Cells by two corners, each with its colour and opacity.
    Raster(Vec<(Point, Point, theme::Color, f64)>),
    /// A rule or a band between two corners.
    Note(Point, Point),
}

impl Shape {
    /// All that the axes must reach.
    pub(crate) fn points(&self) -> Vec<Point> {
        match self {
            Shape::Curve(points) | Shape::Path(points) => points.clone(),
            Shape::Area(lower, upper) => [&lower[..], upper].concat(),
            Shape::Bar(a, b) | Shape::Tile(a, b) | Shape::Note(a, b) => vec![*a, *b],
            Shape::Dot(at, _) => vec![*at],
            Shape::Raster(cells) => cells.iter().map(|cell| cell.0).collect(),
        }
    }
}

impl Geom {
    pub(crate) fn is_in(&self, facet: usize) -> bool {
        self.facet.is_none_or(|own| own == facet)
    }
}

impl Style {
    /// The paint, but for what was said otherwise.
    fn over(self, paint: Paint) -> Paint {
        Paint {
            color: self.color.unwrap_or(paint.color),
            stroke: paint.stroke.map(|usual| self.width.unwrap_or(usual)),
            dash: self.dash.filter(|_| paint.stroke.is_some()).unwrap_or(paint.dash),
            opacity: self.opacity.unwrap_or(paint.opacity),
        }
    }
}

impl Data {
    /// The colour of a change, by the option `rise`.
    pub(crate) fn change_color(&self, change: f64) -> theme::Color {
        match self.spec.rise {
            _ if change == 0.0 => self.theme.muted,
            Rise::Neutral => self.theme.muted,
            rise if (change > 0.0) == (rise == Rise::Good) => self.theme.good,
            _ => self.theme.bad,
        }
    }
}

/// The shapes of all layers, and of the annotations.
pub(crate) fn geoms(data: &mut Data) -> Result<Vec<Geom>> {
    if !data.spec.mark().has_axes() || data.is_empty() {
        return Ok(Vec::new());
    }
    lines::add_past(data);
    bars::prepare(data);
    let mut maker = Maker {
        data,
        layer: 0,
        last_row: Row::NULL,
        geoms: Vec::new(),
        stacks: bars::Stacks::default(),
        warnings: Vec::new(),
        footnotes: Vec::new(),
    };
    for (n, layer) in data.spec.layers.iter().enumerate() {
        maker.layer = n;
        match layer.mark {
            Mark::Line | Mark::Step | Mark::Ribbon => maker.lines(),
            Mark::Area => maker.areas(),
            Mark::Bar => maker.bars(),
            Mark::Scatter | Mark::Text => maker.dots(),
            Mark::ErrorBar => maker.error_bars(),
            Mark::Histogram => maker.histogram(),
            Mark::Density => maker.density(),
            Mark::Box | Mark::Violin => maker.boxes(),
            Mark::Heatmap | Mark::Cohort => maker.tiles(),
            Mark::Candlestick => maker.candles(),
            Mark::Waterfall => maker.waterfall(),
            Mark::Gantt => maker.spans(),
            Mark::Rule => maker.rules(),
            Mark::Smooth => maker.smooth(),
            Mark::Pie
            | Mark::Donut
            | Mark::Calendar
            | Mark::Funnel
            | Mark::Treemap
            | Mark::Sankey
            | Mark::Kpi
            | Mark::Table => {}
        }
    }
    maker.notes()?;
    let Maker { geoms, warnings, footnotes, .. } = maker;
    data.footnotes.extend(footnotes);
    warnings.into_iter().for_each(|warning| data.warn(warning));
    Ok(geoms)
}

/// Makes the shapes, one layer after another.
struct Maker<'a> {
    data: &'a Data,
    layer: usize,
    /// The row of the last shape.
    last_row: Row,
    geoms: Vec<Geom>,
    stacks: bars::Stacks,
    warnings: Vec<String>,
    footnotes: Vec<String>,
}

impl<'a> Maker<'a> {
    fn layer(&self) -> &'a crate::spec::Layer {
        &self.data.spec.layers[self.layer]
    }

    fn rows(&self) -> &'a [Row] {
        &self.data.rows[self.layer]
    }

    fn series(&self, row: &Row) -> Option<usize> {
        (!self.data.is_shaded(self.layer)).then_some(row[Color] as usize)
    }

    fn color(&self, row: &Row) -> theme::Color {
        let usual = || self.series(row).map_or_else(|| self.data.shade(row[Color]), |n| self.data.series[n].color);
        self.layer().style.color.unwrap_or_else(usual)
    }

    fn fill(&self, row: &Row, opacity: f64) -> Paint {
        let hatch = self.data.theme.dash(self.series(row).unwrap_or(0));
        self.layer().style.over(Paint::fill(self.color(row)).faded(opacity).dashed(hatch))
    }

    /// Adds a shape in the facet and the series of a row.
    fn add(&mut self, row: &Row, shape: Shape, paint: Paint) -> &mut Geom {
        let (facet, tag) =
            ((!row[Facet].is_nan()).then_some(row[Facet] as usize), Tag { series: self.series(row), ..Tag::default() });
        self.last_row = *row;
        self.geoms.push(Geom { shape, paint, label: String::new(), facet, right: self.layer().right, tag });
        self.geoms.last_mut().expect("one was pushed")
    }

    /// What a page tells of the last shape: a heading, and values behind the name of its series.
    fn tell(&mut self, what: impl FnOnce() -> (String, String)) {
        if let Some(Geom { tag, .. }) = self.geoms.last_mut().filter(|_| self.data.spec.format == Format::Html) {
            let ((heading, values), name) = (what(), tag.series.map_or("", |n| &self.data.series[n].name));
            tag.tip = format!("{heading}\n{name}{}{values}", if name.is_empty() { "" } else { ": " });
            tag.values = self.data.list_raw_values(self.layer, &self.last_row);
        }
    }

    /// The room of one mark along x: the least distance of two.
    fn slot(&self) -> f64 {
        let places = distinct(self.rows().iter().map(|row| row[X]));
        let alone = if self.data.x.kind.is_time() { self.data.x.grain.micros() } else { 1.0 };
        let least = places.windows(2).map(|pair| pair[1] - pair[0]).reduce(f64::min);
        if self.data.x.is_discrete() { 1.0 } else { least.unwrap_or(alone) }
    }

    fn dots(&mut self) {
        let (data, layer, mut rows) = (self.data, self.layer(), self.rows().to_vec());
        if data.grids[self.layer].is_some() {
            return self.raster();
        }
        self.error_bars();
        let (label, most) = (data.reader(self.layer, Label, Unit::Auto), largest(rows.iter().map(|row| row[Size])));
        let (usual, opacity) = match rows.len() {
            _ if layer.mark == Mark::Text => (0.0, 1.0),
            ..=100 => (4.0, 0.85),
            101..=2000 => (2.8, 0.65),
            _ => (1.5, 0.45),
        };
        // The small ones lie on top; and no series hides another just by coming later.
        rows.sort_by(|a, b| b.by(a, &[Size, Y, X]));
        for row in &rows {
            let sized = (most > 0.0).then(|| (BUBBLE_MAX * (row[Size] / most).sqrt()).max(1.5));
            let paint =
                layer.style.over(Paint::fill(self.color(row)).faded(if sized.is_some() { 0.6 } else { opacity }));
            let shape = Shape::Dot((row[X], row[Y]), sized.or(layer.style.width).unwrap_or(usual));
            self.add(row, shape, paint).label = label(row[Label]);
            let place = || format!("{} {}: {}", label(row[Label]), data.x.title, data.x.exact(row[X]));
            self.tell(|| (place(), data.axis_of(layer.right).exact(row[Y])));
        }
    }

    /// The more rows a cell has the less it lets through, by the logarithm, so that a single one still shows.
    fn raster(&mut self) {
        let Some([across, up]) = self.data.grids[self.layer] else { return };
        let most = largest(self.rows().iter().map(|row| row.weight)).max(2.0);
        for facet in self.rows().chunk_by(|a, b| a.by(b, &[Facet]).is_eq()) {
            let cell = |row: &Row| {
                let (x, y) = (across.around(row[X]), up.around(row[Y]));
                ((x.0, y.0), (x.1, y.1), self.color(row), 0.2 + 0.8 * row.weight.ln() / most.ln())
            };
            let cells = Shape::Raster(facet.iter().map(cell).collect());
            self.add(&facet[0], cells, self.fill(&facet[0], 1.0)).tag.series = None;
        }
    }

    fn error_bars(&mut self) {
        let cap = if self.layer().has(Low) { self.slot() / 10.0 } else { 0.0 };
        self.rows().iter().for_each(|row| self.whisker(row, row[X], cap, (row[Low], row[High])));
    }

    /// A line from one value to another, with a cap at each end.
    fn whisker(&mut self, row: &Row, x: f64, cap: f64, (low, high): (f64, f64)) {
        if !(low + high).is_nan() {
            let points = vec![(x - cap, low), (x + cap, low), (x, low), (x, high), (x - cap, high), (x + cap, high)];
            self.add(row, Shape::Path(points), Paint::line(self.data.theme.text, 1.2).faded(0.8));
        }
    }
}
