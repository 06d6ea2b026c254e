//! SVG as PDF, by krilla: vectors, and text that can be selected, with the glyphs that it needs inside. It has no date.

use krilla::Document;
use krilla::geom::Size;
use krilla::page::PageSettings;
use krilla_svg::{SurfaceExt, SvgSettings};

use super::{failed, tree};
use crate::Result;

/// A pixel of CSS is 1/96 of an inch, a point 1/72.
const POINTS: f32 = 0.75;

/// A page for each picture.
pub(crate) fn pdf(pages: &[String]) -> Result<Vec<u8>> {
    let mut document = Document::new();
    for svg in pages {
        let tree = tree(svg)?;
        let size = Size::from_wh(tree.size().width() * POINTS, tree.size().height() * POINTS)
            .ok_or_else(|| failed("it has no size"))?;
        let mut page = document.start_page_with(PageSettings::new(size));
        let mut surface = page.surface();
        surface.draw_svg(&tree, size, SvgSettings::default()).ok_or_else(|| failed("krilla does not take it"))?;
        surface.finish();
        page.finish();
    }
    document.finish().map_err(failed)
}
