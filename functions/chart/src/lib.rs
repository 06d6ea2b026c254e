//! Charts: rows in, a picture out. Pure, and the same bytes for the same rows, in whatever order and pieces they came.
//!
//! 1. [`spec`] is what was asked for; [`infer`] fills in the marks and roles that were left out.
//! 2. A [`Sketch`] takes the rows of a layer as they stream by, and thins them if they are many. It is the state of an aggregate.
//! 3. `data` settles categories, their order, series and facets.
//! 4. `stat` makes shapes of the rows (stacks, bins, quartiles), still in the units of the data.
//! 5. `page` deals out the room; `plot` draws shapes between axes (`axis`, `time`, `number`), `figure` the marks that have none.
//!    All text is measured ([`font`]) before it gets a place in the `scene`, which takes none that would touch another.
//! 6. [`write`](mod@write) makes SVG of the scene, and PNG, PDF, HTML and sixel of that; text and the data come of steps 3 and 4.

mod alt;
mod axis;
mod data;
mod figure;
pub mod font;
pub mod infer;
pub mod markdown;
mod number;
pub mod options;
mod page;
mod plot;
mod scene;
mod sketch;
pub mod spec;
mod stat;
mod theme;
mod time;
pub mod write;

use sightline_types::function_error::FunctionError;

use self::data::Data;
use self::scene::Scene;
pub use self::sketch::{Sketch, Thinning};
use self::spec::{Format, Spec};
use self::stat::Geom;

/// What fails here has a SQLSTATE.
pub type Result<T> = std::result::Result<T, FunctionError>;

/// A chart that is laid out.
pub struct Chart {
    data: Data,
    geoms: Vec<Geom>,
    scene: Scene,
    alt_text: String,
    svg: String,
}

impl Chart {
    /// Lays out the rows; there is a sketch for each layer.
    ///
    /// # Errors
    /// 22023 for an option that does not fit its axis, 54000 for too many pixels.
    pub fn new(spec: Spec, sketches: Vec<Sketch>) -> Result<Chart> {
        spec.check_size()?;
        let mut data = Data::new(spec, sketches)?;
        let geoms = stat::geoms(&mut data)?;
        let mut scene = page::draw(&data, &geoms);
        scene.close();
        let alt_text = alt::describe(&data);
        let svg = write::svg::svg(&scene, &data.spec.title, &alt_text);
        Ok(Chart { data, geoms, scene, alt_text, svg })
    }

    /// The chart in the format that was asked for.
    ///
    /// # Errors
    /// XX000 if a library does not take our SVG.
    pub fn image(&self) -> Result<Vec<u8>> {
        let spec = &self.data.spec;
        Ok(match spec.format {
            Format::Png => write::pixels::png(&self.svg, spec.scale)?,
            Format::Sixel => write::pixels::sixel(&self.svg, spec.scale)?,
            Format::Pdf => write::pdf::pdf(std::slice::from_ref(&self.svg))?,
            Format::Svg => self.svg.clone().into(),
            Format::Html => write::html::alone(self).into(),
            Format::Text => (self.text() + "\n").into(),
            Format::Json => write::rows::json(self).into(),
            Format::Csv => write::rows::csv(&self.data).into(),
        })
    }

    /// The marks and roles as drawn: an inferred mark can change once the rows are known.
    pub fn spec(&self) -> &Spec {
        &self.data.spec
    }

    /// The picture, with its text as text.
    pub fn svg(&self) -> &str {
        &self.svg
    }

    /// The chart for a terminal: lines without colours.
    pub fn text(&self) -> String {
        write::text::text(&self.data, &self.geoms)
    }

    /// What it shows, in a sentence or two of its locale.
    pub fn alt_text(&self) -> &str {
        &self.alt_text
    }

    /// What was dropped, thinned or cut, and what may mislead.
    pub fn warnings(&self) -> Vec<String> {
        [&self.data.warnings[..], &self.scene.warnings].concat()
    }

    /// How many rows were read, and how many values are drawn.
    pub fn counts(&self) -> (u64, u64) {
        (self.data.read, self.data.rows.iter().map(|rows| rows.len() as u64).sum())
    }
}

fn invalid(message: impl Into<String>) -> FunctionError {
    FunctionError::new("22023", message)
}

/// The least and the greatest; NaN, which stands for NULL throughout, is passed over.
fn extent(values: impl IntoIterator<Item = f64>) -> Option<(f64, f64)> {
    let none = (f64::INFINITY, f64::NEG_INFINITY);
    Some(values.into_iter().fold(none, |(low, high), v| (low.min(v), high.max(v)))).filter(|(low, high)| low <= high)
}

/// The greatest, or 0.
fn largest(values: impl IntoIterator<Item = f64>) -> f64 {
    values.into_iter().fold(0.0, f64::max)
}

/// Each value once, ascending, NULL last.
fn distinct(values: impl IntoIterator<Item = f64>) -> Vec<f64> {
    let mut values = Vec::from_iter(values);
    values.sort_by(f64::total_cmp);
    values.dedup_by_key(|v| v.to_bits());
    values
}

#[cfg(test)]
mod tests;
