//! `COPY … TO … (FORMAT xlsx)`. The rows pass through temporary files, and the workbook is sent while it is compressed.

use std::io::{self, BufWriter, Write};
use std::sync::Arc;

use arrow::array::{ArrayRef, BinaryArray, RecordBatch, UInt64Array};
use futures::{StreamExt, TryStreamExt, stream};
use sightline_context::answer::{Notice, RowStream};
use sightline_context::query::QueryContext;
use sightline_syntax::parser::copy::{Copy, Value};
use sightline_types::column::Column;
use sightline_types::error::{Error, Result, SqlState};
use tokio::sync::mpsc::{Sender, channel};

use crate::job::{Job, run_on_thread};
use crate::table::Table;
use crate::words::Language;
use crate::write::xlsx::book::Book;

const CHUNK_BYTES: usize = 256 << 10;
const DEFAULT_SHEET: &str = "Sheet1";

pub(crate) fn encode_workbook(
    ctx: &Arc<QueryContext>,
    copy: &Copy,
    columns: Arc<[Column]>,
    rows: RowStream,
) -> Result<RowStream> {
    let (sheet, has_header) = parse_options(copy)?;
    Ok(write_workbook(ctx, sheet, has_header, columns, rows))
}

/// Writes rows to a workbook of one table. The first column of the result has the chunks of the file.
pub fn export_workbook(ctx: &Arc<QueryContext>, columns: Arc<[Column]>, rows: RowStream) -> RowStream {
    write_workbook(ctx, DEFAULT_SHEET.to_string(), true, columns, rows)
}

fn write_workbook(
    ctx: &Arc<QueryContext>,
    sheet: String,
    has_header: bool,
    columns: Arc<[Column]>,
    rows: RowStream,
) -> RowStream {
    let (ctx, (sender, mut receiver)) = (ctx.clone(), channel(2));
    // Reading stops when the client has gone.
    let watcher = sender.clone();
    let rows = Box::pin(rows.take_until(async move { watcher.closed().await }));
    let work = run_on_thread(move || {
        let job = Job::new(ctx, Language::English);
        let mut book = Book::new(&job)?;
        let count = book.add_table(Table::new(&job, &columns, rows), &sheet, has_header)?;
        for warning in job.list_warnings() {
            job.ctx.limits.push_notice(Notice::warning(SqlState::new("01000"), warning));
        }
        let mut sink = BufWriter::with_capacity(CHUNK_BYTES, ChunkSink { sender, uncounted: count });
        book.save(&mut sink)?;
        Ok(sink.flush()?)
    });
    let outcome = stream::once(work).try_filter_map(|()| std::future::ready(Ok(None)));
    Box::pin(stream::select(stream::poll_fn(move |cx| receiver.poll_recv(cx)), outcome))
}

/// The name of the sheet, and whether it has a header.
fn parse_options(copy: &Copy) -> Result<(String, bool)> {
    let (mut sheet, mut has_header) = (DEFAULT_SHEET.to_string(), true);
    for (n, (option, value)) in copy.options.iter().enumerate() {
        if copy.options[..n].iter().any(|(earlier, _)| earlier == option) {
            return Err(Error::new(SqlState::SYNTAX_ERROR, "conflicting or redundant options"));
        }
        let is_one_of = |words: [&str; 3]| matches!(value, Value::Text(text) if words.contains(&&*text.to_lowercase()));
        match (option.as_str(), value) {
            ("format", _) | ("header", Value::None) => {}
            ("header", _) if is_one_of(["true", "on", "1"]) => {}
            ("header", _) if is_one_of(["false", "off", "0"]) => has_header = false,
            ("header", _) => return Err(Error::new(SqlState::SYNTAX_ERROR, "header requires a Boolean value")),
            ("sheet", Value::Text(name)) => sheet.clone_from(name),
            ("sheet", _) => return Err(Error::new(SqlState::SYNTAX_ERROR, "sheet requires a name")),
            _ => return Err(Error::unsupported(format!("COPY option \"{option}\" is not available with FORMAT xlsx"))),
        }
    }
    Ok((sheet, has_header))
}

struct ChunkSink {
    sender: Sender<Result<RecordBatch>>,
    /// The rows of the command tag, which go with the first chunk.
    uncounted: u64,
}

impl Write for ChunkSink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let chunk = Arc::new(BinaryArray::from_iter_values([bytes])) as ArrayRef;
        let count = Arc::new(UInt64Array::from(vec![std::mem::take(&mut self.uncounted)])) as ArrayRef;
        let batch = RecordBatch::try_from_iter([("chunk", chunk), ("rows", count)]).map_err(Error::from);
        self.sender.blocking_send(batch).map_err(|_| io::ErrorKind::BrokenPipe)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
