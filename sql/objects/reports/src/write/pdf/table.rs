//! A table across the pages of a PDF: column widths, a header on every page, and rows that stay whole.

use std::ops::Range;

use sightline_chart::write::paged::TextStyle;
use sightline_types::error::{Error, Result, SqlState};

use super::pages::{INK, MARGIN, MUTED, Pages, plain_style};
use crate::job::Job;
use crate::table::{Kind, RowKind};
use crate::write::display::DisplayTable;
use sightline_chart::write::lines::{break_lines, clean_text, measure_longest_word, measure_text};

/// A wide table gets the first of these sizes at which no number or word is broken.
const FONT_SIZES: [f32; 5] = [9.0, 8.0, 7.0, 6.5, 6.0];
/// On each side of a cell, and above and below its text, in em.
const PADDING: (f32, f32) = (0.65, 0.36);
const LINE_HEIGHT: f32 = 1.35;
/// A longer word of a text column may be broken, in em.
const WORD_MAX: f32 = 9.0;
const COLUMN_MIN: f32 = 2.0;
const HEADER_LINES_MAX: usize = 6;

const HEADER_GROUND: u32 = 0xeaf1f7;
const SUBTOTAL_GROUND: u32 = 0xf6f8fa;
const STRONG_RULE: u32 = 0x9db7cc;
const LIGHT_RULE: u32 = 0xe6e9ed;

struct Layout<'a> {
    table: &'a DisplayTable,
    size: f32,
    /// Without padding, in em.
    widths: Vec<f32>,
}

/// The lines of each cell of a row.
type Lines<'a> = Vec<Vec<&'a str>>;

pub(super) fn draw_table(job: &Job, pages: &mut Pages, mut table: DisplayTable) -> Result<()> {
    let names = table.columns.iter_mut().map(|column| &mut column.name);
    let texts = names.chain(table.rows.iter_mut().flat_map(|row| row.cells.iter_mut().flatten()));
    texts
        .filter(|text| !text.bytes().all(|byte| matches!(byte, b' '..=b'~')))
        .for_each(|text| *text = clean_text(text));
    let layout = Layout::new(job, &table, pages.body_width())?;
    let mut header = layout.wrap(table.columns.iter().map(|column| column.name.as_str()));
    header.iter_mut().for_each(|lines| lines.truncate(HEADER_LINES_MAX));
    let header_height = layout.measure_height(count_lines(&header));
    let draw_header = |pages: &mut Pages| {
        layout.draw_row(pages, &header, 0..count_lines(&header), Some(HEADER_GROUND), STRONG_RULE);
    };
    // Where a page can hold the first row, the header is not left without it.
    let wrap_row =
        |number: usize| layout.wrap(table.rows[number].cells.iter().map(|c| c.as_deref().unwrap_or_default()));
    let first_lines = if table.rows.is_empty() { 1 } else { count_lines(&wrap_row(0)) };
    let first_height = header_height + layout.measure_height(first_lines);
    let fits_page = pages.measure_headings() + first_height <= pages.body_height();
    pages.make_room(if fits_page { first_height } else { header_height + layout.measure_height(2) });
    draw_header(pages);
    for (number, row) in table.rows.iter().enumerate() {
        job.ctx.limits.check()?;
        let mut lines = wrap_row(number);
        let (count, mut drawn) = (count_lines(&lines), 0);
        // A sum stays with the row above it.
        let sums = table.rows[number + 1..].iter().take_while(|next| matches!(next.kind, RowKind::Sum { .. })).take(3);
        let needed = layout.measure_height(count) + layout.measure_height(1) * sums.count() as f32;
        if number > 0
            && needed > pages.free_height()
            && layout.measure_height(count) + header_height <= pages.body_height()
        {
            pages.start_page();
            draw_header(pages);
        } else {
            (0..lines.len()).filter(|at| table.is_repeated(row, *at)).for_each(|at| lines[at].clear());
        }
        let (ground, rule) = match row.kind {
            RowKind::Data { .. } => (None, LIGHT_RULE),
            RowKind::Sum { level: 0 } => (Some(HEADER_GROUND), STRONG_RULE),
            RowKind::Sum { .. } => (Some(SUBTOTAL_GROUND), LIGHT_RULE),
        };
        // Only a row that is higher than a page takes several turns.
        while drawn < count {
            if layout.measure_height(1) > pages.free_height() {
                pages.start_page();
                draw_header(pages);
            }
            let fitting = (pages.free_height() / layout.size - 2.0 * PADDING.1) / LINE_HEIGHT + 0.001;
            let end = count.min(drawn + (fitting as usize).max(1));
            layout.draw_row(pages, &lines, drawn..end, ground, rule);
            drawn = end;
        }
    }
    if table.rows.is_empty() {
        let (words, height) = (job.language.no_rows(), layout.measure_height(2));
        let left = (pages.width - measure_text(words) * layout.size) / 2.0;
        pages.draw_text(left, pages.top + height / 2.0, words, plain_style(layout.size, MUTED));
        pages.top += height;
        pages.fill_across(pages.top, 0.5, LIGHT_RULE);
    }
    pages.top += 12.0;
    Ok(())
}

fn count_lines(lines: &Lines<'_>) -> usize {
    lines.iter().map(Vec::len).max().unwrap_or(0).max(1)
}

impl<'a> Layout<'a> {
    fn new(job: &Job, table: &'a DisplayTable, body_width: f32) -> Result<Layout<'a>> {
        let (least, natural): (Vec<f32>, Vec<f32>) =
            (0..table.columns.len()).map(|at| measure_column(table, at)).unzip();
        let measure_room = |size: f32| body_width / size - 2.0 * PADDING.0 * least.len() as f32;
        let (least_sum, natural_sum) = (least.iter().sum::<f32>(), natural.iter().sum::<f32>());
        let size = FONT_SIZES.into_iter().find(|size| least_sum <= measure_room(*size));
        let size = size.unwrap_or(FONT_SIZES[FONT_SIZES.len() - 1]);
        let room = measure_room(size);
        let widths = if natural_sum <= room {
            // Widening a number before a text would only move it away from the columns on its left.
            let grows =
                |at: &usize| !table.is_right_aligned(*at) || (at + 1..natural.len()).all(|n| table.is_right_aligned(n));
            let share = (room - natural_sum) / (0..natural.len()).filter(grows).count() as f32;
            (0..natural.len()).map(|at| natural[at] + if grows(&at) { share } else { 0.0 }).collect()
        } else if least_sum <= room {
            share_room(&least, &natural, room)
        } else if room >= COLUMN_MIN * least.len() as f32 {
            job.warn(
                "a table is too wide for the page, so values are broken; use orientation = 'landscape'".to_string(),
            );
            share_room(&vec![COLUMN_MIN; least.len()], &least, room)
        } else {
            let message = format!("a table of {} columns does not fit on the page", least.len());
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message)
                .hint("Use the format xlsx, a larger page, or orientation = 'landscape'."));
        };
        Ok(Layout { table, size, widths })
    }

    fn wrap(&self, cells: impl Iterator<Item = &'a str>) -> Lines<'a> {
        let wrap =
            |(text, width): (&'a str, &f32)| break_lines(text, *width).into_iter().map(|line| &text[line]).collect();
        cells.zip(&self.widths).map(wrap).collect()
    }

    fn measure_height(&self, lines: usize) -> f32 {
        (lines as f32 * LINE_HEIGHT + 2.0 * PADDING.1) * self.size
    }

    /// Draws some lines of a row. One with a background is bold.
    fn draw_row(&self, pages: &mut Pages, lines: &Lines<'_>, shown: Range<usize>, ground: Option<u32>, rule: u32) {
        let (top, height, mut left) = (pages.top, self.measure_height(shown.len()), MARGIN + PADDING.0 * self.size);
        ground.into_iter().for_each(|color| pages.fill_across(top, height, color));
        let style = TextStyle { bold: ground.is_some(), ..plain_style(self.size, INK) };
        for (at, (cell, width)) in lines.iter().zip(&self.widths).enumerate() {
            for (number, line) in cell.iter().skip(shown.start).take(shown.len()).enumerate() {
                let gap = if self.table.is_right_aligned(at) { width - measure_text(line) } else { 0.0 };
                let middle = top + (PADDING.1 + (number as f32 + 0.5) * LINE_HEIGHT) * self.size;
                pages.draw_text(left + gap * self.size, middle, line, style);
            }
            left += (width + 2.0 * PADDING.0) * self.size;
        }
        pages.top += height;
        pages.fill_across(pages.top - 0.5, 0.5, rule);
    }
}

/// The width that a column needs, and that at which nothing wraps, in em.
fn measure_column(table: &DisplayTable, at: usize) -> (f32, f32) {
    let column = &table.columns[at];
    let (mut least, mut natural) = (measure_longest_word(&column.name).min(WORD_MAX), measure_text(&column.name));
    for text in table.rows.iter().filter_map(|row| row.cells[at].as_deref()) {
        let width = text.lines().map(measure_text).fold(0.0, f32::max);
        natural = natural.max(width);
        // Short texts, such as names, read badly when they wrap.
        least = least.max(if column.kind == Kind::Text { width.min(WORD_MAX) } else { width });
    }
    (least.max(COLUMN_MIN), natural.max(COLUMN_MIN))
}

/// Gives each column its least width, and the rest in equal parts to those that can use it.
fn share_room(least: &[f32], most: &[f32], room: f32) -> Vec<f32> {
    let mut order = Vec::from_iter(0..least.len());
    order.sort_by(|a, b| (most[*a] - least[*a]).total_cmp(&(most[*b] - least[*b])));
    let (mut widths, mut spare) = (least.to_vec(), room - least.iter().sum::<f32>());
    for (served, at) in order.into_iter().enumerate() {
        let share = (most[at] - least[at]).min(spare / (least.len() - served) as f32);
        widths[at] += share;
        spare -= share;
    }
    widths
}
