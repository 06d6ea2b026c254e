//! Marks and roles that were left out, by the kinds of the columns alone: so a plan knows them before it reads a row.
//!
//! A time and a number are a line, a text and a number bars, two numbers dots, one number a histogram, one row a big number. Columns
//! are taken from the left. Who names x or y has chosen: nothing is added then but what the mark cannot do without.
//! A numeric key of GROUP BY, such as a year, is placed like a category and is not drawn as an amount.

use sightline_types::chart_words::Channel::{self, Color, Facet, High, Label, Low, Open, Size, X, XEnd, Y};
use sightline_types::function_error::FunctionError;

use crate::options::PARTS_MAX;
use crate::spec::{Field, Kind, Layer, Mark, Measure, Position, Spec};
use crate::{Result, invalid};

/// A layer as it was asked for.
#[derive(Clone, Debug, Default)]
pub struct Asked {
    pub mark: Option<Mark>,
    /// Those of the whole chart, which a layer that has no use for them passes over; and its own.
    pub shared: Vec<(Channel, Field)>,
    pub fields: Vec<(Channel, Field)>,
    /// `value =>`, whose channel depends on the mark.
    pub value: Option<Field>,
    /// `y2 =>`: a line by a second axis.
    pub second: Option<Field>,
}

/// What a channel takes.
#[derive(Clone, Copy, PartialEq)]
enum Takes {
    Amount,
    Time,
    /// A time rather than an amount.
    Continuous,
    /// Anything, but a time first, then a category.
    Place,
    /// Anything, but a category first.
    Name,
    /// Anything, in the order of the columns.
    Next,
}

#[derive(Clone, Copy, PartialEq)]
enum Need {
    Must,
    /// It is looked for if nothing was said.
    Likes,
    May,
}

/// The channels of a mark, in the order in which columns are found for them.
fn roles(mark: Mark) -> &'static [(Channel, Takes, Need)] {
    use Need::{Likes, May, Must};
    use Takes::{Amount, Continuous, Name, Next, Place, Time};
    const SERIES: (Channel, Takes, Need) = (Color, Name, Likes);
    const LOW: (Channel, Takes, Need) = (Low, Amount, May);
    const HIGH: (Channel, Takes, Need) = (High, Amount, May);
    match mark {
        Mark::Line | Mark::Step | Mark::Area => &[(X, Place, Must), (Y, Amount, Must), SERIES, LOW, HIGH],
        Mark::Bar => &[(X, Place, Must), (Y, Amount, Likes), SERIES, LOW, HIGH],
        Mark::Scatter => {
            &[(X, Next, Must), (Y, Next, Must), SERIES, (Size, Amount, Likes), (Label, Name, May), LOW, HIGH]
        }
        Mark::Histogram | Mark::Density => &[(X, Continuous, Must), SERIES],
        Mark::Smooth => &[(X, Continuous, Must), (Y, Amount, Must), SERIES],
        Mark::Pie | Mark::Donut | Mark::Funnel => &[(X, Name, Must), (Y, Amount, Likes)],
        Mark::Waterfall => &[(X, Name, Must), (Y, Amount, Must)],
        Mark::Treemap => &[(X, Name, Must), (Y, Amount, Likes), SERIES],
        Mark::Heatmap => &[(X, Next, Must), (Y, Next, Must), (Color, Amount, Likes)],
        Mark::Cohort => &[(Y, Next, Must), (X, Next, Must), (Color, Amount, Likes)],
        Mark::Calendar => &[(X, Time, Must), (Y, Amount, Likes)],
        Mark::Box | Mark::Violin => &[(X, Name, Likes), (Y, Amount, Must), SERIES],
        Mark::Candlestick => {
            &[(X, Place, Must), (Open, Amount, Must), (High, Amount, Must), (Low, Amount, Must), (Y, Amount, Must)]
        }
        Mark::Sankey => &[(X, Name, Must), (XEnd, Name, Must), (Y, Amount, Likes)],
        Mark::Gantt => &[(Y, Name, Must), (X, Continuous, Must), (XEnd, Continuous, Likes), SERIES, (Label, Name, May)],
        Mark::Kpi => &[(X, Place, Likes), (Y, Amount, Must), SERIES, (Open, Amount, May)],
        Mark::Ribbon | Mark::ErrorBar => &[(X, Place, Must), (Low, Amount, Must), (High, Amount, Must), SERIES],
        Mark::Text => &[(Label, Name, Must), (X, Next, Must), (Y, Next, Must), (Color, Name, May)],
        Mark::Rule => &[(Y, Next, May), (X, Next, May), (Label, Name, May)],
        Mark::Table => &[],
    }
}

impl Takes {
    /// How well a kind suits it, the best first; none if it does not.
    fn rank(self, kind: Kind) -> Option<u8> {
        match self {
            Takes::Amount => kind.is_amount().then_some(0),
            Takes::Time => kind.is_time().then_some(0),
            Takes::Continuous => (kind != Kind::Category).then_some(u8::from(kind.is_amount())),
            Takes::Place => Some(u8::from(!kind.is_time()) + u8::from(kind.is_amount())),
            Takes::Name => Some(u8::from(kind != Kind::Category) + u8::from(kind.is_amount())),
            Takes::Next => Some(0),
        }
    }

    fn noun(self) -> &'static str {
        match self {
            Takes::Amount => "a number",
            Takes::Time => "a date or a timestamp",
            Takes::Continuous => "a number or a time",
            Takes::Place | Takes::Name | Takes::Next => "a column",
        }
    }
}

/// Gives the chart its layers. `one_row` says that the query cannot answer more.
///
/// # Errors
/// 42703 if no column is left for a channel, 42804 for one of the wrong type, 22023 for marks that do not go together.
pub fn layers(spec: &mut Spec, asked: Vec<Asked>, columns: &[Field], one_row: bool) -> Result<()> {
    let (alone, keys) = (asked.len() == 1, Keys::new(spec, columns));
    for (origin, asked) in asked.into_iter().enumerate() {
        let mark = asked.mark.unwrap_or_else(|| mark(&asked, columns, &keys, one_row));
        let mut layer = said(Layer { mark, origin, inferred: asked.mark.is_none(), ..Layer::default() }, &asked)?;
        spec.swapped |= origin == 0 && lies_down(&layer);
        if spec.swapped {
            layer.fields.iter_mut().for_each(|(of, _)| {
                *of = if *of == X {
                    Y
                } else if *of == Y {
                    X
                } else {
                    *of
                }
            });
        }
        let taken = |column: &&Field| {
            layer.fields.iter().map(|(_, field)| field).chain(&asked.second).any(|field| field.source == column.source)
        };
        let mut free = Vec::from_iter(columns.iter().filter(|column| !taken(column)).cloned());
        let open = alone && !layer.has(Y);
        let all_inferred = open && !layer.has(X);
        // `min(day)` beside a count is another figure, not the period of the count.
        let is_figure = |column: &mut Field| {
            mark == Mark::Kpi && one_row && column.kind.is_time() && spec.measure(column) == Measure::NonAdditive
        };
        let dates = Vec::from_iter(free.extract_if(.., is_figure));
        fill(&mut layer, &mut free, &keys, alone)?;
        let second = asked.second.map(|field| second(&layer, field)).transpose()?;
        free.extend(dates);
        spec.layers.extend(if open { side_by_side(layer, &mut free, &keys, one_row) } else { vec![layer] });
        spec.layers.extend(second);
        if mark == Mark::Kpi && all_inferred {
            let names = free.iter().map(|column| crate::options::text(&column.name));
            spec.warnings.extend(names.map(|name| format!("column \"{name}\" is left out of the kpi")));
        }
    }
    assign_measures(spec);
    check_together(&spec.layers)
}

/// The numeric keys of GROUP BY, by source. Empty unless the query also has an aggregate to draw against them.
struct Keys(Vec<usize>);

impl Keys {
    fn new(spec: &Spec, columns: &[Field]) -> Keys {
        let amounts = || columns.iter().filter(|column| column.kind.is_amount());
        let measured = amounts().any(|column| matches!(spec.measure(column), Measure::Additive | Measure::NonAdditive));
        let keys = amounts().filter(|column| measured && spec.measure(column) == Measure::Key);
        Keys(keys.map(|column| column.source).collect())
    }

    fn contains(&self, field: &Field) -> bool {
        self.0.contains(&field.source)
    }
}

/// Records what each layer measures, and unstacks what cannot be summed. Options are set later, so a request still wins.
fn assign_measures(spec: &mut Spec) {
    for n in 0..spec.layers.len() {
        let layer = &spec.layers[n];
        let amount = layer.field(layer.mark.value()).filter(|field| field.kind.is_amount() && layer.mark.value() != X);
        spec.layers[n].measure = amount.map(|field| spec.measure(field)).unwrap_or_default();
    }
    for (mark, position) in [(Mark::Bar, Position::Dodge), (Mark::Area, Position::Identity)] {
        if spec.layers.iter().any(|layer| layer.mark == mark && !layer.can_sum()) {
            spec.layers.iter_mut().filter(|layer| layer.mark == mark).for_each(|layer| layer.position = position);
        }
    }
}

fn mark(asked: &Asked, columns: &[Field], keys: &Keys, one_row: bool) -> Mark {
    let kind = |channel| asked.fields.iter().find(|(of, _)| *of == channel).map(|(_, field)| field.kind);
    let count = |is: fn(Kind) -> bool| columns.iter().filter(|column| is(column.kind)).count();
    let (times, names, amounts) = (count(Kind::is_time), count(|kind| kind == Kind::Category), count(Kind::is_amount));
    let (keyed, measures) = (keys.0.len(), amounts - keys.0.len());
    let [x_is_key, y_is_key] =
        [X, Y].map(|channel| asked.fields.iter().any(|(of, field)| *of == channel && keys.contains(field)));
    match (kind(X), kind(Y)) {
        (Some(x), Some(Kind::Category)) if !x.is_amount() => Mark::Heatmap,
        (Some(Kind::Category), _) | (_, Some(Kind::Category)) => Mark::Bar,
        (Some(x), y) if x.is_time() && (amounts > 0 || y.is_some()) => Mark::Line,
        (Some(_), y) if x_is_key && (y.is_some() || columns.len() == 2) => Mark::Bar,
        (Some(_), _) if x_is_key => Mark::Line,
        (Some(_), y) if amounts > 1 || y.is_some() => Mark::Scatter,
        (Some(_), _) => Mark::Histogram,
        (None, Some(_)) if (times, names, keyed) == (0, 0, 1) && !y_is_key && !one_row => Mark::Bar,
        (None, None) if keyed > 0 && !one_row => match (times, names, keyed, measures) {
            (0, ..=1, 1, 1) => Mark::Bar,
            (0, 0, 2, 1) => Mark::Heatmap,
            (0, 0, 1, _) | (1, 0, 1, 1) => Mark::Line,
            _ => Mark::Table,
        },
        (None, _) => match (times, names, amounts) {
            (_, _, 1..) if one_row => Mark::Kpi,
            (0, 0, 1) | (1, 0, 0) => Mark::Histogram,
            (0, 1, 0) | (0, 1, 1..) | (0, 2, 1) => Mark::Bar,
            (1.., ..=1, 1..) => Mark::Line,
            (0, 0, 2..) => Mark::Scatter,
            _ => Mark::Table,
        },
    }
}

/// The layer with what was said of its channels.
fn said(mut layer: Layer, asked: &Asked) -> Result<Layer> {
    let mark = layer.mark;
    let has_x = asked.shared.iter().chain(&asked.fields).any(|(of, _)| *of == X);
    let meant = |channel| match (mark, channel) {
        (Mark::Pie | Mark::Donut | Mark::Funnel, Color | Label) | (Mark::Treemap, Label) if !has_x => X,
        (Mark::Calendar, Color) | (Mark::Treemap | Mark::Sankey, Size) => Y,
        _ => channel,
    };
    let knows = |channel| matches!(channel, Facet | Channel::Order) || roles(mark).iter().any(|role| role.0 == channel);
    for (channel, field) in &asked.shared {
        // A rule across the picture has the one place that it says itself.
        if knows(meant(*channel)) && (mark != Mark::Rule || asked.fields.is_empty() || *channel == Facet) {
            layer.map(meant(*channel), field.clone());
        }
    }
    for (channel, field) in asked.fields.iter().cloned().chain(asked.value.clone().map(|field| (mark.value(), field))) {
        if !knows(meant(channel)) {
            let known = Vec::from_iter(roles(mark).iter().map(|role| role.0.name()).chain([Facet.name()])).join(", ");
            return Err(invalid(format!("mark \"{}\" has no channel {}", mark.name(), channel.name()))
                .detail(format!("Its channels are {known}.")));
        }
        layer.map(meant(channel), field);
    }
    Ok(layer)
}

/// Whether its categories were put on y, and its amounts on x.
fn lies_down(layer: &Layer) -> bool {
    matches!(layer.mark, Mark::Bar | Mark::Box | Mark::Violin | Mark::Funnel | Mark::Waterfall)
        && layer.kind(Y).is_some_and(|kind| !kind.is_amount())
        && layer.kind(X).is_none_or(Kind::is_amount)
}

/// Finds columns for the channels that have none, and checks the others.
fn fill(layer: &mut Layer, free: &mut Vec<Field>, keys: &Keys, alone: bool) -> Result<()> {
    let (mark, unsaid) = (layer.mark, alone && !layer.has(X) && !layer.has(Y));
    if mark == Mark::Scatter {
        free.sort_by_key(|column| column.kind == Kind::Category);
    }
    // These marks plot rows, so any number is a coordinate.
    let plots_rows = matches!(mark, Mark::Scatter | Mark::Text | Mark::Rule | Mark::Gantt | Mark::Smooth);
    let is_key = |column: &Field| !plots_rows && keys.contains(column);
    for &(channel, takes, need) in roles(mark) {
        if let Some(field) = layer.field(channel) {
            check_kind(mark, channel, takes, field)?;
            continue;
        }
        // Rows are counted where x alone is said, as in ggplot2; a table of two columns leaves no doubt.
        let wanted =
            need == Need::Must || need == Need::Likes && (unsaid || channel == mark.value() && free.len() == 1);
        let suits = |column: &Field| match (need, takes) {
            (Need::Likes, Takes::Name) => {
                let names_series = is_key(column) && mark.value() == Y && !matches!(mark, Mark::Box | Mark::Violin);
                column.kind == Kind::Category || names_series || channel == X && free.len() > 1
            }
            (Need::Likes, Takes::Place) => column.kind.is_time() || is_key(column),
            (Need::Likes, Takes::Continuous) => layer.kind(X).map(Kind::is_time) == Some(column.kind.is_time()),
            _ => true,
        };
        // Of `month, region, revenue` the first is x, though it is a number.
        let between =
            matches!(&free[..], [a, b, c] if a.kind.is_amount() && b.kind == Kind::Category && c.kind.is_amount());
        let takes = if takes == Takes::Place && between && keys.0.is_empty() { Takes::Next } else { takes };
        let ranked = free.iter().enumerate().filter(|(_, column)| wanted && suits(column));
        let rank = |column: &Field| match takes {
            // A key is an amount only if nothing else is left.
            Takes::Amount | Takes::Continuous if is_key(column) => Some(u8::MAX),
            Takes::Next if mark.value() == Color && !keys.0.is_empty() => {
                Some(u8::from(column.kind.is_amount() && !is_key(column)))
            }
            // A line runs along a time, or else along a numeric key.
            Takes::Place if is_key(column) && mark.is_line() => Some(1),
            _ => takes.rank(if is_key(column) { Kind::Category } else { column.kind }).map(|rank| 2 * rank),
        };
        match ranked.filter_map(|(at, column)| Some((rank(column)?, at))).min() {
            Some((_, at)) => layer.map(channel, free.remove(at)),
            None if need == Need::Must => {
                let text = format!("mark \"{}\" needs {} for {}", mark.name(), takes.noun(), channel.name());
                return Err(FunctionError::new("42703", text).hint("Select one more column, or choose another mark."));
            }
            None => {}
        }
    }
    // The group stands before what it holds.
    if mark == Mark::Treemap && unsaid && layer.field(Color).map(|f| f.source) > layer.field(X).map(|f| f.source) {
        layer.fields.iter_mut().for_each(|(of, _)| {
            *of = if *of == X {
                Color
            } else if *of == Color {
                X
            } else {
                *of
            }
        });
    }
    Ok(())
}

fn check_kind(mark: Mark, channel: Channel, takes: Takes, field: &Field) -> Result<()> {
    takes.rank(field.kind).map(drop).ok_or_else(|| {
        let text = format!("{} of mark \"{}\" must be {}", channel.name(), mark.name(), takes.noun());
        FunctionError::new("42804", text).detail(format!("\"{}\" is a {}.", field.name, field.kind.name()))
    })
}

fn second(first: &Layer, field: Field) -> Result<Layer> {
    check_kind(Mark::Line, Y, Takes::Amount, &field)?;
    let shared = first.fields.iter().filter(|(of, _)| matches!(of, X | Facet)).cloned();
    Ok(Layer { right: true, origin: usize::MAX, fields: shared.chain([(Y, field)]).collect(), ..Layer::default() })
}

/// `SELECT day, cost, revenue`: a layer for each amount. A table has one for each column, and a kpi of one row for each date.
/// Columns that get no layer stay in `free`.
fn side_by_side(first: Layer, free: &mut Vec<Field>, keys: &Keys, one_row: bool) -> Vec<Layer> {
    let table = first.mark == Mark::Table;
    let wide = matches!(first.mark, Mark::Line | Mark::Step | Mark::Area | Mark::Bar | Mark::Kpi) && first.has(Y);
    let mut all = Vec::from_iter((!table).then(|| first.clone()));
    let is_value = |field: &Field| {
        field.kind.is_amount() && !keys.contains(field) || field.kind.is_time() && one_row && first.mark == Mark::Kpi
    };
    for field in free.extract_if(.., |field| table || wide && !first.has(Color) && is_value(field)) {
        let mut layer = first.clone();
        layer.map(Y, field);
        all.push(layer);
    }
    // Nobody has said that they are parts of a whole.
    if all.len() > 1 && first.mark == Mark::Bar {
        all.iter_mut().for_each(|layer| layer.position = Position::Dodge);
    }
    all
}

fn check_together(layers: &[Layer]) -> Result<()> {
    if layers.len() > PARTS_MAX {
        return Err(FunctionError::new("54000", format!("a chart can have at most {PARTS_MAX} layers or columns")));
    }
    let Some((first, others)) =
        layers.split_first().filter(|_| layers.iter().all(|layer| layer.has(X) || layer.has(Y)))
    else {
        return Err(FunctionError::new("42703", "a chart needs a column for each of its layers"));
    };
    let goes_with = |other: &&Layer| match first.mark {
        Mark::Kpi | Mark::Table => other.mark == first.mark,
        mark => mark.has_axes() && other.mark.has_axes() && other.mark.value() != Color && other.mark != Mark::Gantt,
    };
    if let Some(other) = others.iter().find(|other| !goes_with(other)) {
        return Err(invalid(format!("mark \"{}\" cannot be drawn over \"{}\"", other.mark.name(), first.mark.name())));
    }
    for channels in [&[X, XEnd][..], &[Y, Low, High], &[Facet]].into_iter().filter(|_| first.mark != Mark::Table) {
        // Each figure of a kpi is formatted by its own type.
        if first.mark == Mark::Kpi && channels[0] == Y {
            continue;
        }
        let mut fields = layers.iter().flat_map(|layer| channels.iter().filter_map(|channel| layer.field(*channel)));
        let sort = |field: &Field| (field.kind.is_time(), field.kind.is_amount());
        if let Some(one) = fields.next()
            && let Some(other) = fields.find(|other| sort(other) != sort(one))
        {
            let text = format!("\"{}\" and \"{}\" cannot share {}", one.name, other.name, channels[0].name());
            let detail = format!("One is a {}, the other a {}.", one.kind.name(), other.kind.name());
            return Err(FunctionError::new("42804", text).detail(detail));
        }
    }
    Ok(())
}
