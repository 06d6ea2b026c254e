//! A chart as bytes; and several as a dashboard.

pub mod dashboard;
pub mod html;
pub mod lines;
pub mod paged;
pub(crate) mod pdf;
pub(crate) mod pixels;
pub mod prose;
pub(crate) mod rows;
pub(crate) mod svg;
pub(crate) mod text;

use std::fmt::{self, Display, Write};

use resvg::usvg;
use sightline_types::function_error::FunctionError;

pub use self::html::policy;
pub use self::rows::csv_text;
use crate::{Result, font};

/// A text inside of XML or HTML, between tags or in quotes.
pub struct Escaped<'a>(pub &'a str);

impl Display for Escaped<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.chars().try_for_each(|c| match c {
            '<' => f.write_str("&lt;"),
            '>' => f.write_str("&gt;"),
            '&' => f.write_str("&amp;"),
            '"' => f.write_str("&quot;"),
            '\n' => f.write_str("&#10;"),
            c => f.write_char(c),
        })
    }
}

/// Our SVG as resvg and krilla take it. It reaches no file.
pub(crate) fn tree(svg: &str) -> Result<usvg::Tree> {
    let mut options =
        usvg::Options { font_family: font::FAMILY.to_string(), fontdb: font::database(), ..Default::default() };
    options.image_href_resolver.resolve_string = Box::new(|_, _| None);
    usvg::Tree::from_str(&svg.replace(|c: char| !c.is_ascii() && !font::covers(c), "?"), &options).map_err(failed)
}

fn failed(why: impl fmt::Debug) -> FunctionError {
    FunctionError::new("XX000", format!("a chart could not be drawn: {why:?}"))
}
