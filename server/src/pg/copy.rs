//! COPY's sub-protocol, in the simple and in the extended protocol.

use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use pgwire::messages::copy::{CopyInResponse, CopyOutResponse};
use sightline_sql::answer::{Column, RowStream};
use sightline_sql::codec::copy::{CopyEncoder, CopyFormat, CopyOptions};
use sightline_sql::encoding::Encoding;
use sightline_sql::statement::copy::CopyIn;
use sightline_storage::error::{Error, Result, SqlState};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tracing::{Instrument, Span};

use super::connection::{Connection, Link, Step, Stop, attend};
use super::error::shutdown;
use super::message::{Frontend, decode};
use super::rows::next_batch;
use super::wire::{Reader, Writer, framed};

/// From so many bytes on data is decoded by a task of its own: less is not worth the way there.
const LARGE_BYTES: usize = 1 << 20;
/// About so many bytes go to it at once, …
const PIECES_BYTES: usize = 256 << 10;
/// … and so many times that may wait for it.
const QUEUE_MAX: usize = 4;

impl Connection {
    /// COPY … FROM STDIN: takes data until CopyDone. Dropping the copy undoes it.
    pub(super) async fn copy_in(&mut self, copy: Box<CopyIn>) -> Step<()> {
        let (columns, format) = (copy.columns().len(), format_code(copy.options()));
        self.writer.message(&CopyInResponse::new(format as i8, columns as i16, vec![format; columns]))?;
        self.writer.flush().await?;
        let encoding = self.writer.encoding;
        let mut intake = Intake::Here(copy, 0);
        let received = receive(&mut self.reader, &self.link, &mut intake, encoding).await;
        let copy = attend(&mut self.reader, &self.link, intake.end()).await;
        received?;
        let copy = copy?;
        let done = attend(&mut self.reader, &self.link, copy.finish()).await?;
        attend(&mut self.reader, &self.link, self.session.end_copy()).await?;
        done.notice.into_iter().for_each(|notice| self.session.notice(notice));
        self.complete(format!("COPY {}", done.rows))
    }

    /// COPY … TO STDOUT: a message a row, then CopyDone.
    pub(super) async fn copy_out(
        &mut self,
        columns: Arc<[Column]>,
        options: &CopyOptions,
        rows: RowStream,
    ) -> Step<()> {
        let (count, format) = (columns.len(), format_code(options));
        self.writer.message(&CopyOutResponse::new(format as i8, count as i16, vec![format; count]))?;
        let encoder = CopyEncoder::new(columns, options, self.session.settings().style().clone())?;
        let sending = send(encoder, options.format, rows, &mut self.writer);
        let sent = attend(&mut self.reader, &self.link, sending).await?;
        self.writer.bare(b'c');
        self.complete(format!("COPY {sent}"))
    }
}

/// Takes the client's data until CopyDone, or until the COPY has failed.
async fn receive(reader: &mut Reader, link: &Link, intake: &mut Intake, encoding: Encoding) -> Step<()> {
    let mut grace = pin!(link.grace_over());
    loop {
        let next = tokio::select! {
            biased;
            () = intake.failed() => return Ok(()),
            next = reader.message() => next?,
            () = &mut grace => return Err(Stop::Fatal(shutdown())),
            () = link.ended.cancelled() => return Err(Stop::Fatal(shutdown())),
        };
        let Some((kind, body)) = next else { return Err(Stop::Left) };
        match decode(kind, body, encoding)? {
            Frontend::CopyData(data) => {
                let (mut bytes, mut pieces) = (data.len(), vec![data]);
                while bytes < PIECES_BYTES
                    && reader.next_is(b'd')
                    && let Some((_, data)) = reader.arrived()?
                {
                    bytes += data.len();
                    pieces.push(data);
                }
                attend(reader, link, intake.put(pieces)).await?;
            }
            Frontend::CopyDone => return Ok(()),
            Frontend::CopyFail(reason) => {
                let message = format!("COPY from stdin failed: {reason}");
                return Err(Error::new(SqlState::QUERY_CANCELED, message).into());
            }
            Frontend::Flush | Frontend::Sync => {}
            Frontend::Terminate => return Err(Stop::Left),
            _ => {
                let message = format!("unexpected message type 0x{kind:02X} during COPY from stdin");
                return Err(Stop::OutOfStep(Error::new(SqlState::PROTOCOL_VIOLATION, message)));
            }
        }
    }
}

/// Where the data of a COPY goes. Once there is much of it, it is decoded by a task of its own, while the next is received.
enum Intake {
    /// So many bytes came so far.
    Here(Box<CopyIn>, usize),
    Beside(mpsc::Sender<Vec<Bytes>>, JoinHandle<Result<Box<CopyIn>>>),
    /// On the way from the one to the other.
    Nowhere,
}

impl Intake {
    /// Takes data. That it was wrong is told at once, or by [`end`](Intake::end).
    async fn put(&mut self, pieces: Vec<Bytes>) -> Result<()> {
        match self {
            Intake::Here(copy, bytes) => {
                for data in pieces {
                    *bytes += data.len();
                    copy.write(data).await?;
                }
                if *bytes >= LARGE_BYTES
                    && let Intake::Here(copy, _) = std::mem::replace(self, Intake::Nowhere)
                {
                    let (sender, receiver) = mpsc::channel(QUEUE_MAX);
                    *self = Intake::Beside(sender, tokio::spawn(take(copy, receiver).instrument(Span::current())));
                }
            }
            // If nobody takes it any more it has failed.
            Intake::Beside(sender, _) => drop(sender.send(pieces).await),
            Intake::Nowhere => {}
        }
        Ok(())
    }

    /// Returns once data was wrong that is decoded beside.
    async fn failed(&mut self) {
        match self {
            Intake::Beside(sender, _) => sender.closed().await,
            Intake::Here(..) | Intake::Nowhere => std::future::pending().await,
        }
    }

    /// The COPY with all data that came.
    async fn end(self) -> Result<Box<CopyIn>> {
        match self {
            Intake::Here(copy, _) => Ok(copy),
            Intake::Beside(sender, work) => {
                drop(sender);
                work.await.map_err(|e| Error::internal("a COPY was given up").source(e))?
            }
            Intake::Nowhere => Err(Error::internal("a COPY without an intake")),
        }
    }
}

async fn take(mut copy: Box<CopyIn>, mut pieces: mpsc::Receiver<Vec<Bytes>>) -> Result<Box<CopyIn>> {
    while let Some(some) = pieces.recv().await {
        for data in some {
            copy.write(data).await?;
        }
    }
    Ok(copy)
}

fn format_code(options: &CopyOptions) -> i16 {
    i16::from(matches!(options.format, CopyFormat::Binary | CopyFormat::Raw))
}

/// Sends all rows; their number. The header of the binary format shares the first row's message, as clients expect.
async fn send(mut encoder: CopyEncoder, format: CopyFormat, mut rows: RowStream, writer: &mut Writer) -> Step<u64> {
    let mut head = Vec::new();
    encoder.write_header(&mut head)?;
    if format != CopyFormat::Binary && !head.is_empty() {
        framed(&mut writer.buffer, b'd', |out| out.append(&mut head));
    }
    let mut sent = 0;
    while let Some(batch) = next_batch(&mut rows, writer).await? {
        let cells = encoder.prepare(&batch)?;
        for row in 0..batch.num_rows() {
            let at = writer.buffer.len();
            let written = framed(&mut writer.buffer, b'd', |out| {
                out.append(&mut head);
                encoder.write_row(&cells, row, out)
            });
            if let Err(e) = written {
                // Nothing of a row that its encoding has not.
                writer.buffer.truncate(at);
                return Err(e.into());
            }
            writer.relieve().await?;
        }
        sent += encoder.count_rows(&batch);
    }
    encoder.write_trailer(&mut head);
    if !head.is_empty() {
        framed(&mut writer.buffer, b'd', |out| out.append(&mut head));
    }
    Ok(sent)
}
