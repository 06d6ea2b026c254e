//! COPY FROM a file in a bucket on several nodes, each of which reads ranges of its bytes.
//!
//! A range has the rows that begin in it. A newline may be part of a value, so a node that starts in the middle of the file can only
//! guess where its first row begins. It reports where it began and ended, and the home accepts a range only if it begins where the
//! one before has ended. Otherwise, and after an error, the home reads that range from the known place and line number. So the
//! rows, their order and the line numbers are those of one node.

use std::io::{Seek, SeekFrom};
use std::sync::Arc;

use arrow::array::RecordBatch;
use bytes::Bytes;
use datafusion::execution::memory_pool::MemoryConsumer;
use futures::StreamExt;
use memchr::{memchr, memchr_iter};
use prost::Message;
use sightline_context::authorize::{Action, authorize};
use sightline_context::query::QueryContext;
use sightline_files::{Chunks, Root};
use sightline_syntax::parser::copy::Endpoint;
use sightline_syntax::parser::{self, Body};
use sightline_types::codec::copy::{CopyDecoder, CopyFormat, Reject};
use sightline_types::error::{Error, Result, SqlState};

use super::CopyIn;
use super::file::{explain_packed, is_packed};
use super::options::options;
use super::rows::{BATCH_ROWS, build_decoder, is_of_rows, put_rows};
use crate::exec::write::pieces::{LoadedPiece, PieceLoad, PieceReader, PieceWriter};

pub(crate) const READER: PieceReader =
    PieceReader { kind: "copy", read: |range, writer| Box::pin(read_range(range, writer)) };

/// A lost node costs so much work.
const RANGE_BYTES_MAX: u64 = 128 << 20;
/// The first row is looked for in so many bytes, after so many newlines at most.
const SAMPLE_BYTES: usize = 1 << 20;
const GUESSES_MAX: usize = 256;
/// A guess is taken if so many valid rows follow.
const PROBE_ROWS: usize = 2;

/// The file as the home has opened it.
#[derive(Clone, Message)]
pub(super) struct ObjectVersion {
    /// The COPY, which has the path and the options.
    #[prost(string, tag = "1")]
    pub(super) statement: String,
    #[prost(string, tag = "2")]
    pub(super) tag: String,
    #[prost(uint64, tag = "3")]
    pub(super) bytes: u64,
}

#[derive(Message)]
struct Range {
    #[prost(message, required, tag = "1")]
    object: ObjectVersion,
    /// Only the offset counts if it is guessed.
    #[prost(message, required, tag = "2")]
    start: Place,
    /// Whether the first row begins at or after `start`, and not exactly there.
    #[prost(bool, tag = "3")]
    is_guessed: bool,
    #[prost(uint64, tag = "4")]
    end: u64,
}

/// Between two rows.
#[derive(Clone, Message)]
struct Place {
    #[prost(uint64, tag = "1")]
    offset: u64,
    /// Before it. After a guess, they count from there.
    #[prost(uint64, tag = "2")]
    lines: u64,
    /// The bytes that have ended those.
    #[prost(bytes = "vec", tag = "3")]
    ending: Vec<u8>,
}

#[derive(Message)]
struct Report {
    /// Of the first row.
    #[prost(uint64, tag = "1")]
    start: u64,
    /// The end of the file after the end mark.
    #[prost(message, required, tag = "2")]
    end: Place,
    #[prost(uint64, tag = "3")]
    rejected_count: u64,
    /// Empty without REJECT_TABLE.
    #[prost(message, repeated, tag = "4")]
    rejects: Vec<RejectMessage>,
}

#[derive(Message)]
struct RejectMessage {
    #[prost(uint64, tag = "1")]
    line_number: u64,
    #[prost(string, tag = "2")]
    line: String,
    #[prost(string, optional, tag = "3")]
    column: Option<String>,
    #[prost(string, tag = "4")]
    reason: String,
}

fn report_invalid() -> Error {
    Error::new(SqlState::PROTOCOL_VIOLATION, "invalid range of a file")
}

/// Gives the COPY's writer all rows of the file. Returns false if it is as before, and the home is to read the file alone.
pub(super) async fn load_ranges(copy: &mut CopyIn, object: ObjectVersion) -> Result<bool> {
    let is_text = matches!(copy.options.format, CopyFormat::Text | CopyFormat::Csv);
    let load = PieceLoad::open(&mut copy.writer, READER, &copy.columns, &copy.columns)?;
    let Some(mut load) = load.filter(|_| is_text) else { return Ok(false) };
    let count = load.count_pieces(object.bytes, RANGE_BYTES_MAX) as u128;
    if count < 2 {
        return Ok(false);
    }
    let bounds = Vec::from_iter((0..=count).map(|n| (u128::from(object.bytes) * n / count) as u64));
    let encode =
        |start, is_guessed, end| Bytes::from(Range { object: object.clone(), start, is_guessed, end }.encode_to_vec());
    let ranges =
        bounds.windows(2).map(|pair| encode(Place { offset: pair[0], ..Place::default() }, pair[0] > 0, pair[1]));
    let (mut dealt, mut place, mut reports) = (load.deal(ranges.collect()), Place::default(), Vec::new());
    let memory = MemoryConsumer::new("rejected lines").register(&copy.ctx.memory.loads());
    for &end in &bounds[1..] {
        if place.offset == object.bytes {
            break;
        }
        let guessed = dealt.next().await.expect("each range has a result");
        // A long row has covered the whole range.
        if place.offset >= end {
            continue;
        }
        let continues = |report: &Report| {
            report.start == place.offset && (place.ending.is_empty() || report.end.ending == place.ending)
        };
        let (piece, mut report) = match guessed.and_then(decode_report) {
            Ok((piece, report)) if continues(&report) => (piece, shift_lines(report, place.lines)),
            _ => match load.job.load_here(&encode(place.clone(), false, end)).await.and_then(decode_report) {
                Err(error) if is_of_rows(&error) => return Err(error),
                Err(_) => return Ok(false),
                Ok(loaded) => loaded,
            },
        };
        if memory.try_grow(2 * piece.report.len()).is_err() {
            return Ok(false);
        }
        load.accept(piece)?;
        if let Some(progress) = &copy.progress {
            progress.add_bytes((report.end.offset - place.offset) as usize);
            progress.set_rows(load.count_rows(), 0);
        }
        place = std::mem::take(&mut report.end);
        reports.push(report);
    }
    assert_eq!(place.offset, object.bytes, "the ranges cover the file");
    load.finish(&mut copy.writer)?;
    if let Some(all) = &mut copy.rejects {
        for Report { rejected_count, rejects, .. } in reports {
            all.count += rejected_count - rejects.len() as u64;
            let restore =
                |RejectMessage { line_number, line, column, reason }| Reject { line_number, line, column, reason };
            all.add(rejects.into_iter().map(restore).collect()).await?;
        }
    }
    Ok(true)
}

fn decode_report(piece: LoadedPiece) -> Result<(LoadedPiece, Report)> {
    let report = Report::decode(piece.report.clone()).map_err(|_| report_invalid())?;
    Ok((piece, report))
}

fn shift_lines(mut report: Report, before: u64) -> Report {
    report.end.lines += before;
    report.rejects.iter_mut().for_each(|reject| reject.line_number += before);
    report
}

async fn read_range(range: &[u8], writer: &mut PieceWriter) -> Result<Vec<u8>> {
    let Range { object, start, is_guessed, end } = Range::decode(range).map_err(|_| report_invalid())?;
    let (ctx, statement) = (writer.ctx.clone(), parser::parse(&object.statement)?.pop().ok_or_else(report_invalid)?);
    let Body::Copy(copy) = &statement.body else { return Err(report_invalid()) };
    let Endpoint::File(path) = &copy.endpoint else { return Err(report_invalid()) };
    let (options, mapping) = (options(&copy.options, true, ctx.settings.style().encoding)?, writer.rows.get_mapping());
    let build = || build_decoder(&ctx, &mapping.columns, &options, &mapping.table.name);
    // The byte before the range tells whether a row begins with it.
    let mut offset = start.offset - u64::from(is_guessed);
    let (mut chunks, mut sample) = (open_object(&ctx, path, &object, offset)?, Vec::new());
    while sample.len() < SAMPLE_BYTES
        && let Some(chunk) = chunks.next().await?
    {
        sample.extend_from_slice(&chunk);
    }
    let packed = (start.offset == 0).then(|| is_packed(&sample));
    let skipped = match is_guessed {
        true => guess_first_row(&sample, || build().after_lines(0, &[])).ok_or_else(report_no_row)?,
        false => 0,
    };
    offset += skipped as u64;
    let decoder = if offset == 0 { build() } else { build().after_lines(start.lines, &start.ending) };
    let mut reader = RangeReader {
        decoder: if options.skips_wrong { decoder.rejecting() } else { decoder },
        writer,
        skips_wrong: options.skips_wrong,
        keeps_rejects: options.reject_table.is_some(),
        report: Report { start: offset, ..Report::default() },
    };
    let read = reader.read_rows(Bytes::from(sample).slice(skipped..), chunks, end).await;
    let offset = read.map_err(|error| explain_packed(error, packed))?.unwrap_or(object.bytes);
    let (lines, ending) = (reader.decoder.count_lines(), reader.decoder.get_line_ending().to_vec());
    Ok(Report { end: Place { offset, lines, ending }, ..reader.report }.encode_to_vec())
}

fn report_no_row() -> Error {
    Error::new(SqlState::BAD_COPY_FILE_FORMAT, "no row begins near the start of the range")
}

fn open_object(ctx: &Arc<QueryContext>, path: &str, version: &ObjectVersion, offset: u64) -> Result<Chunks> {
    authorize(&ctx.identity, Action::ReadFiles("COPY from a file"))?;
    let (root, path, version) = (Root::of(ctx), path.to_owned(), version.clone());
    Ok(Chunks::start(move || {
        let mut file = root.open(&path)?;
        file.check_version(&path, &version.tag, version.bytes)?;
        file.seek(SeekFrom::Start(offset))?;
        Ok(file)
    }))
}

/// Returns the first start of a line from which valid rows follow, or else the first of all.
fn guess_first_row(sample: &[u8], build_decoder: impl Fn() -> CopyDecoder) -> Option<usize> {
    let has_valid_rows = |start: &usize| {
        let mut decoder = build_decoder();
        for line in sample[*start..].split_inclusive(|byte| *byte == b'\n').take(PROBE_ROWS * GUESSES_MAX) {
            match decoder.push(line).and_then(|()| decoder.take_batch(PROBE_ROWS)) {
                Ok(None) => {}
                rows => return rows.is_ok(),
            }
        }
        true
    };
    let starts = || memchr_iter(b'\n', sample).map(|at| at + 1);
    starts().take(GUESSES_MAX).find(has_valid_rows).or_else(|| starts().next())
}

struct RangeReader<'a> {
    decoder: CopyDecoder,
    writer: &'a mut PieceWriter,
    skips_wrong: bool,
    keeps_rejects: bool,
    report: Report,
}

impl RangeReader<'_> {
    /// Reads up to the first row that begins at or after `end`, and returns its offset; none if the data ends before.
    async fn read_rows(&mut self, mut data: Bytes, mut chunks: Chunks, end: u64) -> Result<Option<u64>> {
        let (mut offset, mut is_after_newline) = (self.report.start, true);
        let next_row = loop {
            if self.decoder.has_ended() {
                break None;
            }
            if offset >= end && is_after_newline && self.decoder.is_between_rows() {
                break Some(offset);
            }
            if data.is_empty() {
                let Some(chunk) = chunks.next().await? else { break None };
                self.writer.note_progress().await;
                data = chunk;
            }
            // From the last byte of the range on, it goes line by line.
            let before_end = (end - 1).saturating_sub(offset).min(data.len() as u64) as usize;
            let next = data.split_to(memchr(b'\n', &data[before_end..]).map_or(data.len(), |at| before_end + at + 1));
            (offset, is_after_newline) = (offset + next.len() as u64, next.ends_with(b"\n"));
            self.decoder.push(&next)?;
            let batch = self.decoder.take_batch(BATCH_ROWS)?;
            self.write_batch(batch).await?;
        };
        let last = self.decoder.finish()?;
        self.write_batch(last).await.map(|()| next_row)
    }

    async fn write_batch(&mut self, batch: Option<RecordBatch>) -> Result<()> {
        let Some(batch) = batch else { return Ok(()) };
        put_rows(&mut self.writer.rows, &mut self.decoder, batch, self.skips_wrong).await?;
        for Reject { line_number, line, column, reason } in self.decoder.take_rejects() {
            self.report.rejected_count += 1;
            if self.keeps_rejects {
                let reject = RejectMessage { line_number, line, column, reason };
                self.writer.count_rejected(reject.encoded_len())?;
                self.report.rejects.push(reject);
            }
        }
        Ok(())
    }
}
