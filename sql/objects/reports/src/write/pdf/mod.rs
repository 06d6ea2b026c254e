//! A report as a PDF. All pages are laid out first, since each shows how many there are.

mod pages;
mod table;

use sightline_chart::write::paged::{Frame, Item, PagedDocument};
use sightline_types::error::Result;
use sightline_types::function_error::from_function;

use self::pages::{ACCENT, MARGIN, MUTED, Pages, plain_style};
use super::display::DisplayTable;
use super::{Writer, check_file_size};
use crate::render::{CHART_GAP, Panel, Rendering};
use crate::table::Table;
use sightline_chart::markdown::{Paragraph, Role};
use sightline_chart::write::lines::{break_lines, clean_text, measure_text};

/// A chart's text of 12 pixels is drawn at 7.7 points.
const POINTS_PER_PIXEL: f32 = 0.64;
const SMALL_TEXT: f32 = 8.5;
const MISSING_SHOWN: usize = 40;
const DESCRIPTION_LINES_MAX: usize = 8;

pub(super) struct PdfWriter<'a> {
    rendering: &'a Rendering,
    pages: Pages,
    row_count: usize,
}

impl<'a> PdfWriter<'a> {
    pub(super) fn new(rendering: &'a Rendering) -> PdfWriter<'a> {
        let (short, long) = match rendering.report.option("page").unwrap_or_default().to_lowercase().as_str() {
            "a3" => (841.89, 1190.55),
            "a5" => (419.53, 595.28),
            "letter" => (612.0, 792.0),
            "legal" => (612.0, 1008.0),
            _ => (595.28, 841.89),
        };
        let is_landscape = rendering.report.says("orientation", "landscape");
        let mut pages = if is_landscape { Pages::new(long, short) } else { Pages::new(short, long) };
        pages.add_paragraph(Paragraph::plain(Role::Heading(0), rendering.title()));
        pages.make_room(0.0);
        let description = clean_text(&rendering.describe());
        for line in break_lines(&description, pages.body_width() / SMALL_TEXT).into_iter().take(DESCRIPTION_LINES_MAX) {
            pages.draw_text(MARGIN, pages.top + 6.5, &description[line], plain_style(SMALL_TEXT, MUTED));
            pages.top += 13.0;
        }
        pages.fill_across(pages.top + 6.0, 1.2, ACCENT);
        pages.top += 16.0;
        PdfWriter { rendering, pages, row_count: 0 }
    }

    fn warn_of_missing_glyphs(&self) {
        let missing = &self.pages.missing;
        if !missing.is_empty() {
            let shown = String::from_iter(missing.iter().take(MISSING_SHOWN));
            let more = if missing.len() > MISSING_SHOWN { " and more" } else { "" };
            self.rendering.job.warn(format!("no font has the characters {shown}{more}; add one to chart_font_dir"));
        }
    }
}

impl Writer for PdfWriter<'_> {
    fn row_width(&self) -> f64 {
        f64::from(self.pages.body_width() / POINTS_PER_PIXEL)
    }

    fn write_text(&mut self, paragraphs: Vec<Paragraph>) -> Result<()> {
        paragraphs.into_iter().for_each(|paragraph| self.pages.add_paragraph(paragraph));
        Ok(())
    }

    fn write_charts(&mut self, mut panels: Vec<Panel>) -> Result<()> {
        let highest = (self.pages.body_height() - self.pages.measure_headings()) / POINTS_PER_PIXEL;
        panels.iter_mut().for_each(|panel| panel.height = panel.height.min(f64::from(highest.floor())).max(60.0));
        // Charts have a least width, so many of them may need more than the row.
        let needed = panels.iter().map(|panel| panel.width + CHART_GAP).sum::<f64>() - CHART_GAP;
        let scale = POINTS_PER_PIXEL.min(self.pages.body_width() / needed as f32);
        let (height, mut left) = (panels[0].height as f32 * scale, MARGIN);
        self.pages.make_room(height);
        for panel in &panels {
            let frame = Frame { left, top: self.pages.top, width: panel.width as f32 * scale, height };
            self.pages.push(Item::Chart(frame, self.rendering.draw_svg(panel)?));
            left += frame.width + CHART_GAP as f32 * scale;
        }
        self.pages.top += height + 10.0;
        Ok(())
    }

    fn break_page(&mut self) -> Result<()> {
        self.pages.close_page();
        Ok(())
    }

    fn write_table(&mut self, table: Table<'_>) -> Result<()> {
        let table = DisplayTable::collect(&self.rendering.job, table, &mut self.row_count)?;
        table.title.iter().for_each(|title| self.pages.add_paragraph(Paragraph::plain(Role::Heading(2), title)));
        table::draw_table(&self.rendering.job, &mut self.pages, table)
    }

    fn finish(mut self: Box<Self>) -> Result<Vec<u8>> {
        self.pages.close_page();
        self.warn_of_missing_glyphs();
        let (job, title) = (&self.rendering.job, clean_text(self.rendering.title()));
        let Pages { width, height, items, bookmarks, .. } = self.pages;
        let mut document =
            PagedDocument::new(&title, job.language.tag(), width, height).map_err(|e| from_function(&e))?;
        let (count, baseline, style) = (items.len(), height - 28.0, plain_style(8.0, MUTED));
        let short_title =
            break_lines(&title, width / 2.0 / style.size).into_iter().next().map_or("", |line| &title[line]);
        for (mut page, number) in items.into_iter().zip(1..) {
            job.ctx.limits.check()?;
            let label = job.language.label_page(number, count);
            page.push(Item::Text { left: MARGIN, baseline, text: short_title.to_string(), style });
            page.push(Item::Text {
                left: width - MARGIN - measure_text(&label) * style.size,
                baseline,
                text: label,
                style,
            });
            document.add_page(&page).map_err(|e| from_function(&e))?;
        }
        let bytes = document.finish(&bookmarks).map_err(|e| from_function(&e))?;
        check_file_size(bytes.len()).map(|()| bytes)
    }
}
