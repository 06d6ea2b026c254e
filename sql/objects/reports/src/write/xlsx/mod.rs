//! A report as a workbook: text and charts on the first sheet, then a sheet for each table, then the values of the charts.

pub(crate) mod book;
mod cells;
mod chart;

use rust_xlsxwriter::{DocProperties, Format, FormatAlign, Image, Worksheet};
use sightline_types::error::Result;
use unicode_width::UnicodeWidthStr;

use self::book::{Book, to_error};
use self::chart::NativeChart;
use super::{Output, Writer};
use crate::render::{CHART_GAP, Panel, Rendering};
use crate::table::Table;
use sightline_chart::markdown::{Paragraph, Role};

/// The default height of a row.
const ROW_PIXELS: f64 = 20.0;
/// Charts end inside the first column, so they keep their size in programs that measure columns differently.
const MARGIN_PIXELS: u32 = 16;
const FONT_SIZE: f64 = 11.0;
/// In points.
const ROW_HEIGHT_MAX: f64 = 409.0;
/// The cells of a chart's values take so many times the bytes of its JSON.
const CHART_MEMORY_FACTOR: usize = 16;

pub(super) struct XlsxWriter<'a> {
    rendering: &'a Rendering,
    book: Book<'a>,
    /// The next free row of the first sheet.
    next_row: u32,
    /// The sheet with the values of charts, and its next free row.
    chart_data: Option<(Worksheet, u32)>,
    table_count: usize,
}

impl<'a> XlsxWriter<'a> {
    pub(super) fn new(rendering: &'a Rendering, has_overview: bool) -> Result<XlsxWriter<'a>> {
        let mut book = Book::new(&rendering.job)?;
        book.workbook.set_properties(&DocProperties::new().set_title(rendering.title()));
        let mut writer = XlsxWriter { rendering, book, next_row: 0, chart_data: None, table_count: 0 };
        if has_overview {
            let (name, width) =
                (writer.book.claim_name(rendering.job.language.pick("Overview", "概览")), writer.row_width());
            let sheet = writer.book.workbook.add_worksheet().set_screen_gridlines(false).set_print_fit_to_pages(1, 0);
            sheet
                .set_name(name)
                .and_then(|sheet| sheet.set_column_width_pixels(0, width as u32 + MARGIN_PIXELS))
                .map_err(to_error)?;
            writer.write_line(rendering.title(), 18.0, Format::new().set_bold())?;
            writer.write_line(&rendering.describe(), 9.0, Format::new().set_font_color(0x59636e))?;
            writer.next_row += 1;
        }
        Ok(writer)
    }

    fn overview(&mut self) -> &mut Worksheet {
        &mut self.book.workbook.worksheets_mut()[0]
    }

    fn write_line(&mut self, text: &str, size: f64, format: Format) -> Result<()> {
        let format = format.set_font_size(size).set_text_wrap().set_align(FormatAlign::Top).set_quote_prefix();
        // Not every program fits a row to its text. A narrow character is about 0.7 pixels wide for each point of its size.
        let (row, characters) = (self.next_row, self.row_width() / (0.7 * size));
        let lines = text.split('\n').map(|line| (line.width() as f64 / characters).floor() + 1.0).sum::<f64>();
        let sheet = self.overview().set_row_height(row, (lines * size * 1.6).min(ROW_HEIGHT_MAX)).map_err(to_error)?;
        sheet.write_string_with_format(row, 0, text, &format).map_err(to_error)?;
        self.next_row += 1;
        Ok(())
    }

    fn insert_chart(&mut self, panel: &Panel, left: u32) -> Result<()> {
        let (row, rendering) = (self.next_row, self.rendering);
        let (json, description) = rendering.draw_chart(panel, "json")?;
        rendering.job.reserve(json.len() * CHART_MEMORY_FACTOR)?;
        let Some(native) = serde_json::from_slice(&json).ok().and_then(|json| NativeChart::parse(&json)) else {
            let image = Image::new_from_buffer(&rendering.draw_chart(panel, "png")?.0).map_err(to_error)?;
            let image = image.set_scale_to_size(panel.width, panel.height, false).set_alt_text(description);
            return self.overview().insert_image_with_offset(row, 0, &image, left, 0).map(drop).map_err(to_error);
        };
        let (mut sheet, top) = match self.chart_data.take() {
            Some(open) => open,
            None => {
                let mut sheet = Worksheet::new();
                sheet
                    .set_name(self.book.claim_name(rendering.job.language.pick("Chart data", "图表数据")))
                    .map_err(to_error)?;
                (sheet, 0)
            }
        };
        let (mut chart, next) = native.write(&mut sheet, top).map_err(to_error)?;
        self.chart_data = Some((sheet, next));
        chart.set_width(panel.width as u32).set_height(panel.height as u32).set_alt_text(description);
        self.overview().insert_chart_with_offset(row, 0, &chart, left, 0).map(drop).map_err(to_error)
    }
}

impl Writer for XlsxWriter<'_> {
    fn write_text(&mut self, paragraphs: Vec<Paragraph>) -> Result<()> {
        for paragraph in paragraphs {
            let (size, format) = match paragraph.role {
                Role::Heading(..=2) => (14.0, Format::new().set_bold()),
                Role::Heading(_) => (FONT_SIZE, Format::new().set_bold()),
                Role::Body | Role::Code | Role::Rule => (FONT_SIZE, Format::new()),
            };
            let marker = paragraph.marker.map(|marker| marker.label() + " ").unwrap_or_default();
            self.write_line(
                &(marker + &paragraph.text()),
                size,
                format.set_align(FormatAlign::Left).set_indent(paragraph.depth as u8),
            )?;
        }
        self.next_row += 1;
        Ok(())
    }

    fn write_charts(&mut self, panels: Vec<Panel>) -> Result<()> {
        let mut left = 0.0;
        for panel in &panels {
            self.insert_chart(panel, left as u32)?;
            left += panel.width + CHART_GAP;
        }
        self.next_row += (panels[0].height / ROW_PIXELS).ceil() as u32 + 1;
        Ok(())
    }

    fn write_table(&mut self, table: Table<'_>) -> Result<()> {
        self.table_count += 1;
        let numbered = || format!("{} {}", self.rendering.job.language.pick("Table", "表"), self.table_count);
        let name = table.title.clone().unwrap_or_else(numbered);
        self.book.add_table(table, &name, true).map(drop)
    }

    fn finish(self: Box<Self>) -> Result<Vec<u8>> {
        let XlsxWriter { rendering, mut book, chart_data, .. } = *self;
        chart_data.into_iter().for_each(|(sheet, _)| book.workbook.push_worksheet(sheet));
        let mut sink = Output::new(&rendering.job);
        let saved = book.save(&mut sink);
        sink.failure.map_or(saved.map(|()| sink.bytes), Err)
    }
}
