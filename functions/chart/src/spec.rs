//! What a chart is to show: layers of marks, which column each of their channels has, and how all is to look. No rows.

pub mod words;

use std::fmt::{self, Display};
use std::sync::Arc;

use serde_json::json;
pub use sightline_types::chart_words::Channel;
use sightline_types::function_error::FunctionError;
use sightline_types::zone::Zone;

pub use self::words::{Dash, Fit, Format, Kind, Locale, Look, Mark, Note, Position, Rise, Sort, Transform};
use crate::data::Domain;
use crate::number::{CurrencyLocale, Unit};
use crate::theme::Color;
use crate::time::{Calendar, Step};
use crate::{Result, Thinning};

/// The most pixels of a picture, its scale included: 64 MB while it is drawn.
const PIXELS_MAX: f64 = 16_777_216.0;

impl Mark {
    /// Whether it stands between two axes, where it can share its room with other marks.
    pub const fn has_axes(self) -> bool {
        use self::words::Mark::{Calendar, Donut, Funnel, Kpi, Pie, Sankey, Table, Treemap};
        !matches!(self, Pie | Donut | Calendar | Funnel | Treemap | Sankey | Kpi | Table)
    }

    /// The channel that `value =>` means: what is added up if several rows meet.
    pub const fn value(self) -> Channel {
        match self {
            Mark::Heatmap | Mark::Cohort => Channel::Color,
            Mark::Histogram | Mark::Density => Channel::X,
            _ => Channel::Y,
        }
    }

    pub(crate) const fn is_line(self) -> bool {
        matches!(self, Mark::Line | Mark::Step | Mark::Area | Mark::Ribbon)
    }
}

impl Kind {
    /// Whether it is a point in time.
    pub const fn is_time(self) -> bool {
        matches!(self, Kind::Local | Kind::Instant)
    }

    pub(crate) const fn is_amount(self) -> bool {
        matches!(self, Kind::Number | Kind::Duration)
    }
}

impl Format {
    /// Its media type.
    pub const fn mime(self) -> &'static str {
        match self {
            Format::Png => "image/png",
            Format::Svg => "image/svg+xml",
            Format::Pdf => "application/pdf",
            Format::Html => "text/html",
            Format::Text => "text/plain",
            Format::Sixel => "image/x-sixel",
            Format::Json => "application/json",
            Format::Csv => "text/csv",
        }
    }
}

impl Locale {
    pub(crate) fn pick<T>(self, en: T, zh: T) -> T {
        if self == Locale::Zh { zh } else { en }
    }
}

/// A column of the query, or an expression over them.
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// Which one; the caller numbers them.
    pub source: usize,
    pub name: String,
    pub kind: Kind,
}

/// How the query computed a column, which decides whether its values may be added up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Measure {
    /// A stored value. Rows that share a mark are summed, with a warning.
    #[default]
    Plain,
    /// A key of GROUP BY.
    Key,
    /// A sum or a count.
    Additive,
    /// An average, extreme, ratio, percentile, distinct count or window result.
    NonAdditive,
}

/// Marks of one kind.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Layer {
    pub mark: Mark,
    pub fields: Vec<(Channel, Field)>,
    /// Which of the layers that were asked for it is, or was made of.
    pub origin: usize,
    /// The name of its series, unless a column tells its rows apart.
    pub(crate) name: Option<String>,
    pub(crate) position: Position,
    /// It is measured by the second axis.
    pub(crate) right: bool,
    /// `compare` has made it.
    pub(crate) past: bool,
    pub(crate) bins: Option<f64>,
    pub(crate) bin_width: Option<f64>,
    pub(crate) fit: Fit,
    /// The share of the rows that a local fit uses for each point.
    pub(crate) span: Option<f64>,
    /// That of the column in the mark's [value](Mark::value) channel.
    pub(crate) measure: Measure,
    /// The mark was inferred, not requested.
    pub(crate) inferred: bool,
    pub(crate) style: Style,
}

/// What is set for all marks of a layer, or for an annotation.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Style {
    pub color: Option<Color>,
    pub dash: Option<Dash>,
    pub width: Option<f64>,
    pub opacity: Option<f64>,
}

/// An annotation. Its places are texts, since only the axis knows how to read them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Place {
    pub(crate) note: Note,
    /// From and to.
    pub(crate) x: [Option<String>; 2],
    pub(crate) y: [Option<String>; 2],
    pub(crate) label: String,
    pub(crate) style: Style,
}

/// What is said of an axis, or of the colours.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Guide {
    pub label: Option<String>,
    pub transform: Transform,
    pub unit: Unit,
    pub limits: [Option<String>; 2],
    /// The categories in their order; of an axis that has none, its two ends.
    pub domain: Vec<Option<String>>,
    /// A list of values, their number, or a step of the calendar.
    pub breaks: Option<String>,
}

/// Makes the bytes by which a label is sorted.
pub type BuildSortKey = dyn Fn(&str) -> Vec<u8> + Send + Sync;

/// The order of a language.
#[derive(Clone)]
pub struct LabelOrder {
    pub locale: String,
    pub build_key: Arc<BuildSortKey>,
}

impl PartialEq for LabelOrder {
    fn eq(&self, other: &LabelOrder) -> bool {
        self.locale == other.locale
    }
}

impl fmt::Debug for LabelOrder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.locale)
    }
}

/// Which rows and columns of a table are shown.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TableView {
    /// The number of the column that sorts, from 1; negative for descending, 0 for the query's order.
    pub sort: isize,
    /// How many rows are skipped.
    pub offset: usize,
    /// The rows of a page.
    pub rows: Option<usize>,
    /// The column whose values become columns.
    pub pivot: Option<String>,
}

/// A chart but for its rows. [`options`](crate::options) sets what is not public.
#[derive(Clone, Debug, PartialEq)]
pub struct Spec {
    pub layers: Vec<Layer>,
    pub format: Format,
    /// In pixels of CSS; a PNG has `scale` times as many each way.
    pub width: f64,
    pub height: f64,
    pub scale: f64,
    /// The rows come in an order that somebody has asked for.
    pub ordered: bool,
    /// What was mapped to y is x in the layers, and the other way round: categories that were put on y.
    pub swapped: bool,
    /// Indexed by [`Field::source`]. Set it before the layers are inferred; missing entries are [`Measure::Plain`].
    pub measures: Vec<Measure>,
    /// The language by which labels are sorted, in place of their code points.
    pub label_order: Option<LabelOrder>,
    /// Warnings that are known before any row is read.
    pub warnings: Vec<String>,
    pub table: TableView,
    pub(crate) places: Vec<Place>,
    pub(crate) title: String,
    /// Replaces an empty title. It does not select the locale.
    pub(crate) default_title: String,
    pub(crate) subtitle: String,
    pub(crate) caption: String,
    pub(crate) look: Look,
    pub(crate) locale: Option<Locale>,
    pub(crate) currency_locale: CurrencyLocale,
    pub(crate) zone: Zone,
    pub(crate) x: Guide,
    pub(crate) y: Guide,
    pub(crate) y2: Guide,
    pub(crate) color: Guide,
    pub(crate) palette: Vec<Color>,
    /// The tenant's colours, which precede those of the theme.
    pub(crate) brand: Vec<Color>,
    /// Of a dashboard: a data URI, escaped for XML.
    pub(crate) logo: Option<String>,
    pub(crate) horizontal: Option<bool>,
    pub(crate) legend: Option<bool>,
    pub(crate) sort: Option<Sort>,
    pub(crate) top: Option<usize>,
    pub(crate) facet_columns: Option<usize>,
    /// Whether each facet has an x and a y of its own.
    pub(crate) free: (bool, bool),
    pub(crate) compare: Option<Step>,
    pub(crate) threshold: Option<f64>,
    pub(crate) breach_below: bool,
    pub(crate) rise: Rise,
}

impl Layer {
    pub(crate) fn is_stacked_area(&self) -> bool {
        self.mark == Mark::Area && matches!(self.position, Position::Stack | Position::Fill)
    }

    /// Whether rows that share a mark may be summed. A waterfall is a running total, so it always sums.
    pub(crate) fn can_sum(&self) -> bool {
        self.measure != Measure::NonAdditive || self.mark == Mark::Waterfall
    }

    /// The start of a warning about a measure that cannot be summed.
    pub(crate) fn describe_non_additive(&self) -> String {
        let name = self.field(self.mark.value()).map_or("", |field| &field.name);
        format!("\"{}\" is not a sum or a count", crate::options::text(name))
    }

    /// The column of a channel.
    pub fn field(&self, channel: Channel) -> Option<&Field> {
        self.fields.iter().find(|(of, _)| *of == channel).map(|(_, field)| field)
    }

    /// Gives a channel this column, in place of any other.
    pub fn map(&mut self, channel: Channel, field: Field) {
        self.take(channel);
        self.fields.push((channel, field));
    }

    pub(crate) fn take(&mut self, channel: Channel) -> Option<Field> {
        let at = self.fields.iter().position(|(of, _)| *of == channel)?;
        Some(self.fields.remove(at).1)
    }

    pub(crate) fn kind(&self, channel: Channel) -> Option<Kind> {
        self.field(channel).map(|field| field.kind)
    }

    pub(crate) fn has(&self, channel: Channel) -> bool {
        self.field(channel).is_some()
    }
}

impl Spec {
    /// Nothing is said yet; times are shown in this zone.
    pub fn new(zone: Zone) -> Spec {
        Spec {
            layers: Vec::new(),
            format: Format::Png,
            width: 800.0,
            height: 450.0,
            scale: 1.0,
            ordered: false,
            swapped: false,
            measures: Vec::new(),
            label_order: None,
            warnings: Vec::new(),
            table: TableView::default(),
            places: Vec::new(),
            title: String::new(),
            default_title: String::new(),
            subtitle: String::new(),
            caption: String::new(),
            look: Look::Light,
            locale: None,
            currency_locale: CurrencyLocale::Shown,
            zone,
            x: Guide::default(),
            y: Guide::default(),
            y2: Guide::default(),
            color: Guide::default(),
            palette: Vec::new(),
            brand: Vec::new(),
            logo: None,
            horizontal: None,
            legend: None,
            sort: None,
            top: None,
            facet_columns: None,
            free: (false, false),
            compare: None,
            threshold: None,
            breach_below: false,
            rise: Rise::Good,
        }
    }

    /// Takes the value of the setting `chart.palette`.
    pub fn set_brand(&mut self, colors: &str) {
        self.brand = crate::theme::palette(colors).unwrap_or_default();
    }

    /// Whether it is a table with a [`TableView`]. Its rows must then be numbered from 1 in [`Channel::Order`].
    pub fn is_paged(&self) -> bool {
        self.mark() == Mark::Table && self.table != TableView::default() && !self.layers[0].has(Channel::Facet)
    }

    pub(crate) fn measure(&self, field: &Field) -> Measure {
        self.measures.get(field.source).copied().unwrap_or_default()
    }

    /// Whether a channel of the layer holds a key of GROUP BY.
    pub(crate) fn has_key(&self, layer: &Layer, channel: Channel) -> bool {
        layer.field(channel).is_some_and(|field| self.measure(field) == Measure::Key)
    }

    /// The mark of the first layer, which decides what kind of chart it is.
    pub fn mark(&self) -> Mark {
        self.layers.first().map_or(Mark::Line, |layer| layer.mark)
    }

    /// Whether the order of its rows can show: lines and dots find their own.
    pub fn minds_order(&self) -> bool {
        let placed = |layer: &Layer| {
            let free = layer.mark.is_line()
                || matches!(layer.mark, Mark::Scatter | Mark::Histogram | Mark::Density | Mark::Smooth);
            free && layer.kind(Channel::X) != Some(Kind::Category) && layer.kind(Channel::Y) != Some(Kind::Category)
        };
        !self.layers.iter().all(placed)
    }

    /// The x that all layers have, and the limits outside of which their rows do not matter. It is a little wider than what is shown,
    /// so that lines go on to the edges.
    pub fn window(&self) -> Option<(&Field, [Option<f64>; 2])> {
        let x = self.layers.first()?.field(Channel::X).filter(|x| x.kind == Kind::Number || x.kind.is_time())?;
        let is_local = |layer: &Layer| {
            matches!(
                layer.mark,
                Mark::Line
                    | Mark::Area
                    | Mark::Ribbon
                    | Mark::Scatter
                    | Mark::Bar
                    | Mark::Histogram
                    | Mark::Candlestick
                    | Mark::Step
            )
        };
        let calendar = Calendar { zone: (x.kind == Kind::Instant).then_some(self.zone), locale: Locale::En };
        let [low, high] = Domain::new(x.kind, calendar, Unit::Auto, [].into_iter()).guided(&self.x).ok()?.limits;
        let beyond = high.zip(low).map_or(0.0, |(high, low)| (high - low) / 20.0);
        let low = low.map(|low| self.compare.map_or(low, |step| calendar.shifted(low, step.times(-1))));
        let shared =
            !self.swapped && self.layers.iter().all(|layer| is_local(layer) && layer.field(Channel::X) == Some(x));
        shared.then_some((x, [low.map(|low| low - beyond), high.map(|high| high + beyond)]))
    }

    /// The memory of its pixels while it is drawn, a clip's layer included.
    pub fn pixel_bytes(&self) -> usize {
        let pixels = (self.width * self.height * self.scale * self.scale).min(PIXELS_MAX);
        if matches!(self.format, Format::Png | Format::Sixel) { 8 * pixels as usize } else { 0 }
    }

    /// Refuses a picture that is too large.
    ///
    /// # Errors
    /// 54000.
    pub fn check_size(&self) -> Result<()> {
        let (width, height) = (self.width * self.scale, self.height * self.scale);
        if width * height <= PIXELS_MAX {
            return Ok(());
        }
        let text = format!("a chart of {width:.0} × {height:.0} pixels is too large");
        Err(FunctionError::new("54000", text).hint("It may have 16 million pixels, its scale included."))
    }

    /// Marks, roles and looks, for programs.
    pub fn json(&self) -> serde_json::Value {
        let layer = |layer: &Layer| {
            let role = |(channel, field): &(Channel, Field)| {
                (self.shown(*channel).to_string(), json!({"field": field.name, "type": field.kind.name()}))
            };
            json!({"mark": layer.mark.name(), "encoding": serde_json::Map::from_iter(layer.fields.iter().map(role))})
        };
        json!({
            "version": 1,
            "mark": self.mark().name(),
            "layers": Vec::from_iter(self.layers.iter().filter(|layer| !layer.past).map(layer)),
            "title": self.title,
            "theme": self.look.name(),
            "width": self.width as u32,
            "height": self.height as u32,
        })
    }

    /// A channel as the user has called it.
    pub(crate) fn shown(&self, channel: Channel) -> &'static str {
        match channel {
            Channel::X if self.swapped => "y",
            Channel::Y if self.swapped => "x",
            other => other.name(),
        }
    }
}

/// What EXPLAIN says: roles, scales, bins and thinning.
impl Display for Spec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for layer in &self.layers {
            write!(f, "mark={} [", layer.mark.name())?;
            for (channel, Field { name, kind, source: _ }) in &layer.fields {
                let guide = match self.shown(*channel) {
                    "x" => Some(&self.x),
                    "y" => Some(if layer.right { &self.y2 } else { &self.y }),
                    _ => None,
                };
                let scale = guide.map(|guide| match kind {
                    Kind::Category => ", discrete scale".to_string(),
                    Kind::Local | Kind::Instant => ", calendar scale".to_string(),
                    Kind::Number | Kind::Duration => format!(", {} scale", guide.transform.name()),
                });
                write!(f, "{}={name} ({}{}), ", self.shown(*channel), kind.name(), scale.unwrap_or_default())?;
            }
            match (layer.mark, layer.bin_width, layer.bins) {
                (Mark::Histogram, Some(width), _) => write!(f, "bins={width} wide, ")?,
                (Mark::Histogram, None, Some(bins)) => write!(f, "bins={bins}, ")?,
                (Mark::Histogram, None, None) => f.write_str("bins=by Freedman-Diaconis, ")?,
                _ => {}
            }
            match Thinning::of_layer(self, layer) {
                Thinning::Sum if !layer.can_sum() => f.write_str("thinning=the highest row of each mark], ")?,
                thinning => write!(f, "thinning={thinning}], ")?,
            }
        }
        let Spec { width, height, scale, .. } = self;
        write!(f, "size={width}x{height}@{scale}, format={}, theme={}", self.format.name(), self.look.name())
    }
}
