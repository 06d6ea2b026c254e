//! What is drawn to be read against: rules, bands, texts, and the threshold of an alert.

use sightline_types::chart_words::Channel::{Facet, Label, X, Y};

use super::{Geom, Maker, Shape};
use crate::data::Domain;
use crate::number::Unit;
use crate::options::{PARTS_MAX, list};
use crate::scene::{Paint, Point, Tag};
use crate::spec::{Dash, Note, Place};
use crate::{Result, invalid};

const ALL: (f64, f64) = (f64::NEG_INFINITY, f64::INFINITY);

impl Maker<'_> {
    /// Rules at places that rows have.
    pub(super) fn rules(&mut self) {
        let (label, mut rows) = (self.data.reader(self.layer, Label, Unit::Auto), self.rows().to_vec());
        let along = if self.layer().has(Y) { Y } else { X };
        rows.sort_by(|a, b| a.by(b, &[Facet, along]));
        rows.dedup_by(|a, b| a.by(b, &[Facet, along]).is_eq());
        if rows.len() > PARTS_MAX {
            self.warnings.push(format!("there are {} rules: the first {PARTS_MAX} are drawn", rows.len()));
        }
        for row in rows.iter().take(PARTS_MAX) {
            let at = (row[along], row[along]);
            let shape = if along == Y { note(ALL, at) } else { note(at, ALL) };
            self.add(row, shape, self.layer().style.over(self.rule_paint())).label = label(row[Label]);
        }
    }

    pub(super) fn notes(&mut self) -> Result<()> {
        match self.data.spec.threshold {
            Some(value) if self.data.y.kind.is_amount() && !self.data.y.is_discrete() => self.threshold(value),
            Some(_) => self.warnings.push("a threshold needs an axis of amounts: it is left out".to_string()),
            None => {}
        }
        self.data.spec.places.iter().try_for_each(|place| self.place(place))
    }

    fn rule_paint(&self) -> Paint {
        Paint::line(self.data.theme.muted, 1.3).dashed(Dash::Dashed)
    }

    fn place(&mut self, place: &Place) -> Result<()> {
        let data = self.data;
        let (xs, ys) = (values(&data.x, &place.x[0])?, values(&data.y, &place.y[0])?);
        let (shapes, paint, needs) = match place.note {
            Note::Rule => {
                let rules = xs.iter().map(|x| note((*x, *x), ALL)).chain(ys.iter().map(|y| note(ALL, (*y, *y))));
                (rules.collect(), self.rule_paint(), "x or y")
            }
            Note::Band => {
                let (x, y) = (range(&data.x, &place.x)?, range(&data.y, &place.y)?);
                let band = Vec::from_iter(((x, y) != (ALL, ALL)).then(|| note(x, y)));
                (band, Paint::fill(data.theme.other).faded(0.18), "xmin, xmax, ymin or ymax")
            }
            Note::Text => {
                let texts = xs.into_iter().zip(ys).map(|at| Shape::Dot(at, 0.0)).filter(|_| !place.label.is_empty());
                (texts.collect(), Paint::fill(data.theme.text), "x, y and label")
            }
        };
        if shapes.is_empty() {
            return Err(invalid(format!("PLACE {} needs {needs}", place.note.name())));
        }
        let labels = if shapes.len() > 1 { list(&place.label) } else { vec![Some(place.label.clone())] };
        for (n, shape) in shapes.into_iter().enumerate() {
            if shape.points().iter().any(|(x, y)| x.is_nan() || y.is_nan()) {
                self.warnings
                    .push(format!("PLACE {} names a category that is not there: it is left out", place.note.name()));
            } else {
                self.annotate(shape, place.style.over(paint), labels.get(n).cloned().flatten().unwrap_or_default());
            }
        }
        Ok(())
    }

    /// A rule; the side of the breach is tinted, and more so as far as a line goes into it.
    fn threshold(&mut self, value: f64) {
        let (data, below) = (self.data, self.data.spec.breach_below);
        let breach = |geom: &Geom| {
            let Shape::Curve(points) = &geom.shape else { return None };
            let floor = vec![(points.first()?.0, value), (points.last()?.0, value)];
            let (shape, paint) =
                (Shape::Area(floor, beyond(points, value, below)), Paint::fill(data.theme.bad).faded(0.25));
            Some(Geom { shape, paint, label: String::new(), facet: geom.facet, right: false, tag: Tag::default() })
        };
        let breaches = Vec::from_iter(self.geoms.iter().filter(|geom| !geom.right).filter_map(breach));
        self.geoms.splice(..0, breaches);
        self.annotate(
            note(ALL, (value, if below { ALL.0 } else { ALL.1 })),
            Paint::fill(data.theme.bad).faded(0.06),
            String::new(),
        );
        let label = format!("{} {}", data.locale.pick("threshold", "阈值"), data.y.exact(value));
        self.annotate(note(ALL, (value, value)), Paint { color: data.theme.bad, ..self.rule_paint() }, label);
    }

    /// Bands lie behind the data, all else before it.
    fn annotate(&mut self, shape: Shape, paint: Paint, label: String) {
        let at = if paint.stroke.is_none() { 0 } else { self.geoms.len() };
        self.geoms.insert(at, Geom { shape, paint, label, facet: None, right: false, tag: Tag::default() });
    }
}

fn note(x: (f64, f64), y: (f64, f64)) -> Shape {
    Shape::Note((x.0, y.0), (x.1, y.1))
}

fn values(domain: &Domain, said: &Option<String>) -> Result<Vec<f64>> {
    said.iter().flat_map(|text| list(text)).flatten().map(|text| domain.read(&text)).collect()
}

/// `xmin => a, xmax => b`, or `x => (a, b)`; categories are taken whole.
fn range(domain: &Domain, [from, to]: &[Option<String>; 2]) -> Result<(f64, f64)> {
    let (from, to, half) = (values(domain, from)?, values(domain, to)?, if domain.is_discrete() { 0.5 } else { 0.0 });
    Ok((from.first().unwrap_or(&ALL.0) - half, to.first().or(from.get(1)).unwrap_or(&ALL.1) + half))
}

/// The curve where it is beyond a level, and the level elsewhere.
fn beyond(points: &[Point], level: f64, below: bool) -> Vec<Point> {
    let held = |(x, y): Point| (x, if below { y.min(level) } else { y.max(level) });
    let crossing = |a: Point, b: Point| {
        ((a.1 < level) != (b.1 < level)).then(|| (a.0 + (b.0 - a.0) * ((level - a.1) / (b.1 - a.1)), level))
    };
    let rest = points.windows(2).flat_map(|pair| crossing(pair[0], pair[1]).into_iter().chain([held(pair[1])]));
    points.first().copied().map(held).into_iter().chain(rest).collect()
}
