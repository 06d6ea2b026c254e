//! COPY FROM and TO a file of the server. The data takes the same way as a client's; where it comes from and goes to is
//! `crate::files`' business.

use std::sync::Arc;

use datafusion::sql::sqlparser::ast;
use futures::TryStreamExt;
use sightline_context::authorize::{Action, authorize};
use sightline_context::progress::Progress;
use sightline_context::query::QueryContext;
use sightline_context::s3_files::SCHEME;
use sightline_files::{Chunks, Root, Sink};
use sightline_syntax::parser::copy::{Copy, CopySource, Endpoint};
use sightline_types::codec::copy::CopyEncoder;
use sightline_types::error::{Error, Result, SqlState};

use super::ranges::{ObjectVersion, load_ranges};
use super::{CopyIn, Outcome};
use crate::answer::Answer;
use crate::session::Session;
use crate::statement::{done, made, names};

/// Encoded rows that are handed to the disk together.
const WRITE_BYTES: usize = 256 << 10;

/// Whether a file begins as gzip's and zstd's do.
pub(super) fn is_packed(start: &[u8]) -> bool {
    start.starts_with(&[0x1f, 0x8b]) || start.starts_with(&[0x28, 0xb5, 0x2f, 0xfd])
}

/// Adds a hint if the file is packed, since COPY cannot make anything of it.
pub(super) fn explain_packed(error: Error, packed: Option<bool>) -> Error {
    let hint = "The file is packed. COPY does not unpack it, read_csv does: INSERT INTO … SELECT * FROM read_csv('…').";
    if packed == Some(true) { error.hint(hint) } else { error }
}

/// Refuses ends of a COPY that the session may not use, before anything else is looked at, as PostgreSQL does.
///
/// # Errors
/// 42501; 0A000 for programs.
pub(super) fn check(ctx: &QueryContext, copy: &Copy) -> Result<()> {
    match (&copy.endpoint, copy.from) {
        (Endpoint::Client, _) => Ok(()),
        (Endpoint::File(_), true) => authorize(&ctx.identity, Action::ReadFiles("COPY from a file")).map(drop),
        (Endpoint::File(_), false) => authorize(&ctx.identity, Action::WriteFiles).map(drop),
        (Endpoint::Program(_), _) => Err(no_program(ctx)),
    }
}

/// Programs of the server are nobody's business but the server's.
fn no_program(ctx: &QueryContext) -> Error {
    let hint = "Anyone can COPY to stdout or from stdin. psql's \\copy command also works for anyone.";
    if ctx.identity.superuser {
        return Error::unsupported("COPY to or from an external program is not supported").hint(hint);
    }
    let text = "must be superuser or have privileges of the pg_execute_server_program role to COPY to or from an external \
                program";
    Error::new(SqlState::INSUFFICIENT_PRIVILEGE, text).hint(hint)
}

/// COPY … FROM 'file': the rows join the statement's transaction, as those of an INSERT.
pub(super) async fn read(session: &mut Session, statement: &str, copy: CopyIn, path: &str) -> Result<Answer> {
    let ctx = copy.ctx.clone();
    let (root, name) = (Root::of(&ctx), path.to_string());
    let opened = tokio::task::spawn_blocking(move || {
        let file = root.open(&name)?;
        let bytes = file.size()?;
        Ok::<_, Error>((file, bytes))
    });
    let (file, bytes) =
        ctx.limits.race(opened).await?.map_err(|e| Error::internal(format!("opening a file ended early: {e}")))??;
    let (mut copy, mut packed) = (copy.shown("FILE", bytes), None);
    let object = ObjectVersion { statement: statement.to_owned(), tag: file.tag().to_owned(), bytes };
    if !(path.starts_with(SCHEME) && ctx.limits.race(Box::pin(load_ranges(&mut copy, object))).await??) {
        // Ranges may have counted already.
        drop(copy.progress.take());
        copy = copy.shown("FILE", bytes);
        let mut chunks = Chunks::start(move || Ok(file));
        while let Some(chunk) = ctx.limits.race(chunks.next()).await?? {
            packed.get_or_insert_with(|| is_packed(&chunk));
            copy.write(chunk).await.map_err(|e| explain_packed(e, packed))?;
        }
    }
    let Outcome { written, rejected, allowed, notice } =
        Box::pin(copy.outcome()).await.map_err(|e| explain_packed(e, packed))?;
    let rows = written.rows;
    made::finish(session, allowed, written).await?;
    if let Some(rejected) = rejected {
        made::finish(session, allowed, rejected).await?;
    }
    notice.into_iter().for_each(|notice| session.notice(notice));
    Ok(done(format!("COPY {rows}")))
}

/// COPY … TO 'file'. The file takes its name when it is whole.
pub(super) async fn write(ctx: &Arc<QueryContext>, source: &ast::Query, copy: &Copy, path: &str) -> Result<Answer> {
    let root = Root::of(ctx);
    let (columns, options, mut rows) = super::outgoing(ctx, source, copy).await?;
    let relid = match &copy.source {
        CopySource::Table(name, _) => names::table(ctx, name).map_or(0, |table| table.id.0),
        CopySource::Query(_) | CopySource::Write => 0,
    };
    let name = path.to_string();
    let mut sink = Sink::start(move || root.create(&name)).await?;
    let progress = ctx.limits.show_progress(Progress::new(relid, "COPY TO", "FILE", 0));
    let mut encoder = CopyEncoder::new(columns, &options, ctx.settings.style().clone())?;
    let (mut out, mut sent) = (Vec::new(), 0);
    encoder.write_header(&mut out)?;
    while let Some(batch) = rows.try_next().await? {
        let cells = encoder.prepare(&batch)?;
        for row in 0..batch.num_rows() {
            encoder.write_row(&cells, row, &mut out)?;
            if out.len() >= WRITE_BYTES {
                progress.add_bytes(out.len());
                ctx.limits.race(sink.write(std::mem::take(&mut out))).await??;
            }
        }
        sent += encoder.count_rows(&batch);
        progress.set_rows(sent, 0);
    }
    encoder.write_trailer(&mut out);
    ctx.limits.race(sink.write(out)).await??;
    // Not raced: the thread that names the file looks for a cancel itself, and nothing may be written after the answer.
    sink.finish().await?;
    if let Some(notice) = super::export::check_extension(copy, path) {
        ctx.limits.push_notice_once(notice);
    }
    Ok(done(format!("COPY {sent}")))
}
