//! The writers of the formats. Each gets the blocks in order, and pulls the rows and charts that it needs.

mod csv;
mod display;
mod html;
mod json;
mod pdf;
pub(crate) mod xlsx;

use std::io::{self, Write};
use std::sync::Arc;

use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_types::error::{Error, Result, SqlState};

use crate::format::Format;
use crate::job::Job;
use crate::render::{Panel, Rendering};
use crate::table::Table;
use sightline_chart::markdown::Paragraph;

/// A report is one value, held in memory.
const FILE_BYTES_MAX: usize = 256 << 20;

pub(crate) trait Writer {
    /// The width of a row of charts, in pixels.
    fn row_width(&self) -> f64 {
        960.0
    }

    fn write_text(&mut self, paragraphs: Vec<Paragraph>) -> Result<()>;

    fn write_charts(&mut self, panels: Vec<Panel>) -> Result<()>;

    fn break_page(&mut self) -> Result<()> {
        Ok(())
    }

    fn write_table(&mut self, table: Table<'_>) -> Result<()>;

    fn finish(self: Box<Self>) -> Result<Vec<u8>>;
}

/// `has_overview` says whether there is anything besides tables.
pub(crate) fn open_writer(rendering: &Rendering, format: Format, has_overview: bool) -> Result<Box<dyn Writer + '_>> {
    Ok(match format {
        Format::Pdf => Box::new(pdf::PdfWriter::new(rendering)),
        Format::Xlsx => Box::new(xlsx::XlsxWriter::new(rendering, has_overview)?),
        Format::Csv => Box::new(csv::CsvWriter::new(&rendering.job)),
        Format::Html => Box::new(html::HtmlWriter::new(rendering)?),
        Format::Json => Box::new(json::JsonWriter::new(rendering)?),
    })
}

/// The bytes of a file, counted against the statement's memory.
struct Output {
    ctx: Arc<QueryContext>,
    memory: MemoryReservation,
    bytes: Vec<u8>,
    /// Why a write through [`Write`] failed, which can return only I/O errors.
    failure: Option<Error>,
}

impl Output {
    fn new(job: &Job) -> Output {
        let memory = MemoryConsumer::new("report").register(&job.ctx.memory.pool());
        Output { ctx: job.ctx.clone(), memory, bytes: Vec::new(), failure: None }
    }

    fn push(&mut self, bytes: impl AsRef<[u8]>) -> Result<()> {
        let length = self.bytes.len() + bytes.as_ref().len();
        check_file_size(length)?;
        if length > self.bytes.capacity() {
            self.ctx.limits.check()?;
            let capacity = length + length / 4 + (64 << 10);
            self.memory.try_resize(capacity).map_err(from_datafusion)?;
            self.bytes.reserve_exact(capacity - self.bytes.len());
        }
        self.bytes.extend_from_slice(bytes.as_ref());
        Ok(())
    }
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.push(bytes).map(|()| bytes.len()).map_err(|error| {
            self.failure.get_or_insert(error);
            io::ErrorKind::Other.into()
        })
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn check_file_size(bytes: usize) -> Result<()> {
    if bytes > FILE_BYTES_MAX {
        let message = format!("a report can have at most {} MB", FILE_BYTES_MAX >> 20);
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message).hint("Export the rows with COPY."));
    }
    Ok(())
}
