//! The options of a chart, of a layer and of an annotation: one table each. Values are texts, as a URL has them; a list is
//! written as an array of PostgreSQL is, `{a,b}`.

use std::ops::RangeInclusive;

use sightline_types::function_error::FunctionError;
use sightline_types::zone::Zone;

use crate::number::{CurrencyLocale, Unit};
use crate::spec::{
    Dash, Fit, Format, Guide, Layer, Locale, Look, Note, Place, Position, Rise, Sort, Spec, Style, Transform,
};
use crate::theme::{self, Color};
use crate::time::Step;
use crate::{Result, invalid};

/// No text of a chart has room for more characters than this.
pub(crate) const TEXT_CHARS_MAX: usize = 500;
/// Layers, annotations, and the items of a list.
pub(crate) const PARTS_MAX: usize = 64;

/// Whose option it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owner {
    /// The chart's, or that of all its layers.
    Chart,
    /// Of the layers with this [`origin`](Layer::origin).
    Layer(usize),
    Place(usize),
}

type Table<T> = &'static [(&'static str, fn(&mut T, &str) -> Result<()>)];

const CHART: Table<Spec> = &[
    ("title", |s, v| put(&mut s.title, text(v))),
    ("default_title", |s, v| put(&mut s.default_title, text(v))),
    ("subtitle", |s, v| put(&mut s.subtitle, text(v))),
    ("caption", |s, v| put(&mut s.caption, text(v))),
    ("format", |s, v| put(&mut s.format, Format::named(v)?)),
    ("width", |s, v| put(&mut s.width, number(v, 100.0..=1e5)?.round())),
    ("height", |s, v| put(&mut s.height, number(v, 60.0..=1e5)?.round())),
    ("scale", |s, v| put(&mut s.scale, number(v, 0.25..=4.0)?)),
    ("theme", |s, v| put(&mut s.look, Look::named(v)?)),
    ("locale", |s, v| put(&mut s.locale, Some(Locale::named(v)?))),
    ("currency_locale", |s, v| put(&mut s.currency_locale, CurrencyLocale::named(v)?)),
    ("timezone", |s, v| put(&mut s.zone, Zone::of_setting(v).ok_or_else(|| wants("a time zone"))?)),
    ("palette", |s, v| put(&mut s.palette, theme::palette(v)?)),
    ("horizontal", |s, v| put(&mut s.horizontal, Some(switch(v)?))),
    ("legend", |s, v| put(&mut s.legend, Some(switch(v)?))),
    ("sort", |s, v| put(&mut s.sort, Some(Sort::named(v)?))),
    ("top", |s, v| put(&mut s.top, Some(number(v, 1.0..=500.0)? as usize))),
    ("ncol", |s, v| put(&mut s.facet_columns, Some(number(v, 1.0..=12.0)? as usize))),
    ("free", |s, v| put(&mut s.free, free(v)?)),
    ("compare", |s, v| put(&mut s.compare, Some(Step::parse(v).ok_or_else(|| wants("a time such as '7 days'"))?))),
    ("threshold", |s, v| put(&mut s.threshold, Some(number(v, -1e300..=1e300)?))),
    ("breach", |s, v| put(&mut s.breach_below, either(v, "above", "below")?)),
    ("rise", |s, v| put(&mut s.rise, Rise::named(v)?)),
    ("table_sort", |s, v| put(&mut s.table.sort, number(v, -1000.0..=1000.0)? as isize)),
    ("table_offset", |s, v| put(&mut s.table.offset, number(v, 0.0..=1e15)? as usize)),
    ("table_rows", |s, v| put(&mut s.table.rows, Some(number(v, 1.0..=500.0)? as usize))),
    ("table_pivot", |s, v| put(&mut s.table.pivot, Some(v.to_string()).filter(|name| !name.is_empty()))),
];

/// Behind `x_`, `y_`, `y2_` or `color_`.
const GUIDE: Table<Guide> = &[
    ("label", |g, v| put(&mut g.label, Some(text(v)))),
    ("format", |g, v| put(&mut g.unit, Unit::named(v)?)),
    ("scale", |g, v| put(&mut g.transform, Transform::named(v)?)),
    ("min", |g, v| put(&mut g.limits[0], Some(text(v)))),
    ("max", |g, v| put(&mut g.limits[1], Some(text(v)))),
    ("domain", |g, v| put(&mut g.domain, list(v))),
    ("breaks", |g, v| put(&mut g.breaks, Some(text(v)))),
];
const GUIDES: [&str; 4] = ["x", "y", "y2", "color"];

const LAYER: Table<Layer> = &[
    ("position", |l, v| put(&mut l.position, Position::named(v)?)),
    ("stack", |l, v| put(&mut l.position, Position::named(v)?)),
    ("axis", |l, v| put(&mut l.right, either(v, "left", "right")?)),
    ("bins", |l, v| put(&mut l.bins, Some(number(v, 1.0..=1000.0)?.round()))),
    ("binwidth", |l, v| put(&mut l.bin_width, Some(number(v, 1e-300..=1e300)?))),
    ("method", |l, v| put(&mut l.fit, Fit::named(v)?)),
    ("span", |l, v| put(&mut l.span, Some(number(v, 0.01..=1.0)?))),
    ("name", |l, v| put(&mut l.name, Some(text(v)))),
];

const STYLE: Table<Style> = &[
    ("color", |s, v| put(&mut s.color, Some(Color::named(v)?))),
    ("linetype", |s, v| put(&mut s.dash, Some(Dash::named(v)?))),
    ("linewidth", |s, v| put(&mut s.width, Some(number(v, 0.0..=20.0)?))),
    ("size", |s, v| put(&mut s.width, Some(number(v, 0.0..=20.0)?))),
    ("opacity", |s, v| put(&mut s.opacity, Some(number(v, 0.0..=1.0)?))),
];

const PLACE: Table<Place> = &[
    ("x", |p, v| put(&mut p.x[0], Some(text(v)))),
    ("xmin", |p, v| put(&mut p.x[0], Some(text(v)))),
    ("xmax", |p, v| put(&mut p.x[1], Some(text(v)))),
    ("y", |p, v| put(&mut p.y[0], Some(text(v)))),
    ("ymin", |p, v| put(&mut p.y[0], Some(text(v)))),
    ("ymax", |p, v| put(&mut p.y[1], Some(text(v)))),
    ("label", |p, v| put(&mut p.label, text(v))),
];

/// Whether it is an option of the whole chart: how it looks, and nothing of which columns it reads.
pub fn is_of_chart(name: &str) -> bool {
    has(CHART, name) || name.split_once('_').is_some_and(|(of, name)| GUIDES.contains(&of) && has(GUIDE, name))
}

/// Whether it is one of the options that sort, page and pivot a table.
pub fn is_of_table(name: &str) -> bool {
    name.starts_with("table_") && has(CHART, name)
}

/// Whether a text names a colour.
pub fn is_color(text: &str) -> bool {
    Color::named(text).is_ok()
}

/// Refuses a name that is no option of this owner, nor of the chart.
///
/// # Errors
/// 22023, which lists the options.
pub fn check_name(owner: Owner, name: &str) -> Result<()> {
    let of_place = matches!(owner, Owner::Place(_));
    if is_of_chart(name) || has(STYLE, name) || if of_place { has(PLACE, name) } else { has(LAYER, name) } {
        return Ok(());
    }
    let own = if of_place { names(PLACE) } else { format!("mark, the channels, {}", names(LAYER)) };
    let (style, chart, guide) = (names(STYLE), names(CHART), names(GUIDE));
    Err(invalid(format!("unrecognized chart option \"{name}\""))
        .detail(format!("Valid options are {own}, {style}, {chart}; and behind x_, y_, y2_ or color_: {guide}.")))
}

impl Spec {
    /// Sets an option, once the layers are there.
    ///
    /// # Errors
    /// 22023.
    pub fn set(&mut self, owner: Owner, name: &str, value: &str) -> Result<()> {
        check_name(owner, name)?;
        let message = || format!("invalid value for chart option \"{name}\": \"{value:.60}\"");
        self.set_known(owner, name, value).map_err(|e| FunctionError { message: message(), ..e })
    }

    /// Adds an annotation, of which nothing is said yet.
    ///
    /// # Errors
    /// 54000.
    pub fn place(&mut self, note: Note) -> Result<Owner> {
        if self.places.len() == PARTS_MAX {
            return Err(FunctionError::new("54000", format!("a chart can have at most {PARTS_MAX} annotations")));
        }
        self.places.push(Place { note, ..Place::default() });
        Ok(Owner::Place(self.places.len() - 1))
    }

    fn set_known(&mut self, owner: Owner, name: &str, value: &str) -> Result<()> {
        set(CHART, self, name, value)?;
        let guides = GUIDES.into_iter().zip([&mut self.x, &mut self.y, &mut self.y2, &mut self.color]);
        for (of, guide) in guides {
            name.split_once('_').filter(|name| name.0 == of).map_or(Ok(()), |name| set(GUIDE, guide, name.1, value))?;
        }
        if let Owner::Place(n) = owner {
            return set(PLACE, &mut self.places[n], name, value).and(set(
                STYLE,
                &mut self.places[n].style,
                name,
                value,
            ));
        }
        let mut layers =
            self.layers.iter_mut().filter(|layer| [Owner::Chart, Owner::Layer(layer.origin)].contains(&owner));
        layers.try_for_each(|layer| set(LAYER, layer, name, value).and(set(STYLE, &mut layer.style, name, value)))
    }
}

/// The items of `{a,"b, c",NULL}`; any other text is a list of one.
pub(crate) fn list(value: &str) -> Vec<Option<String>> {
    let Some(inside) = value.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) else {
        return vec![Some(text(value))];
    };
    let (mut items, mut item, mut quotes) = (Vec::new(), String::new(), 0);
    let mut chars = inside.chars().chain([',']);
    while let Some(c) = chars.next().filter(|_| items.len() < PARTS_MAX) {
        match c {
            '"' => quotes += 1,
            '\\' => item.extend(chars.next()),
            ',' if quotes % 2 == 0 => {
                items.push(Some(text(item.trim())).filter(|item| quotes > 0 || !item.eq_ignore_ascii_case("null")));
                (item, quotes) = (String::new(), 0);
            }
            c => item.push(c),
        }
    }
    items
}

/// As much of a text as can matter, without what would steer a terminal or break XML.
pub(crate) fn text(value: &str) -> String {
    let plain = |c: char| if c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}') { ' ' } else { c };
    value.chars().take(TEXT_CHARS_MAX).map(plain).collect()
}

fn has<T>(table: Table<T>, name: &str) -> bool {
    table.iter().any(|(known, _)| *known == name)
}

fn names<T>(table: Table<T>) -> String {
    Vec::from_iter(table.iter().map(|(name, _)| *name)).join(", ")
}

fn set<T>(table: Table<T>, of: &mut T, name: &str, value: &str) -> Result<()> {
    table.iter().filter(|(known, _)| *known == name).try_for_each(|(_, set)| set(of, value))
}

fn put<T>(place: &mut T, value: T) -> Result<()> {
    *place = value;
    Ok(())
}

/// Says what an option takes; who knows the option words the message.
pub(crate) fn wants(what: &str) -> FunctionError {
    invalid("invalid value for a chart option").detail(format!("It takes {what}."))
}

fn number(value: &str, range: RangeInclusive<f64>) -> Result<f64> {
    let number = value.trim().parse().ok().filter(|number| range.contains(number));
    number.ok_or_else(|| wants(&format!("a number from {:?} to {:?}", range.start(), range.end()).replace(".0", "")))
}

/// Whether it is the second of two words.
fn either(value: &str, first: &str, second: &str) -> Result<bool> {
    let found = [first, second].iter().position(|word| word.eq_ignore_ascii_case(value));
    found.map(|at| at == 1).ok_or_else(|| wants(&format!("{first} or {second}")))
}

fn switch(value: &str) -> Result<bool> {
    either(value, "false", "true")
}

fn free(value: &str) -> Result<(bool, bool)> {
    let axes = list(value).iter().flatten().map(|axis| either(axis, "x", "y")).collect::<Result<Vec<_>>>()?;
    Ok((axes.contains(&false), axes.contains(&true)))
}
