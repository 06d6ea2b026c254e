//! The target `copy`: COPY's data as text, csv and binary, which means the same however it is cut.
//!
//! An input is a letter each for format, options and settings, three for the columns' types (`-` for no column), and the data.

use std::sync::Arc;

use sightline_sql::answer::Column;
use sightline_sql::codec::Style;
use sightline_sql::codec::copy::{CopyDecoder, CopyEncoder, CopyFormat, CopyOptions, Force, Header, Reject};
use sightline_storage::error::{Error, Result, SqlState};

use super::choices;

/// Panics if the input shows a fault of ours.
pub(crate) fn check(input: &[u8]) {
    let [format, flags, style, a, b, c, data @ ..] = input else { return };
    let style = choices::style(*style);
    let options = options(*format, *flags, style);
    let column = |(name, ty): (&str, u8)| Column {
        name: name.into(),
        ty: choices::sql_type(ty),
        table: 0,
        number: 0,
        collation: None,
    };
    let columns = [("a", *a), ("b", *b), ("c", *c)].into_iter().filter(|(_, ty)| *ty != b'-').map(column).collect();
    let cut = |bytes| decode(&columns, &options, style, data.chunks(bytes));
    let whole = cut(usize::MAX);
    if let Err(e) = &whole {
        assert_ne!(e.code(), SqlState::INTERNAL_ERROR, "{e}");
    }
    for bytes in [1, 2 + data.len() % 13] {
        match (&whole, &cut(bytes)) {
            (Ok(whole), Ok(pieces)) => assert_eq!(whole, pieces, "in pieces of {bytes}"),
            (Err(whole), Err(pieces)) if told(whole) == told(pieces) => {}
            (whole, pieces) => panic!("{whole:?}, but in pieces of {bytes} {pieces:?}"),
        }
    }
}

/// An error and its place. A broken character is judged by as much of it as has come, so of that only the place counts.
fn told(e: &Error) -> (Option<&str>, Option<&str>) {
    let of_character = matches!(e.code().as_str(), "22021" | "22P05");
    ((!of_character).then(|| e.message()), e.get_context())
}

/// Each of the low six bits of `flags` is an option, so `@` is none.
fn options(format: u8, flags: u8, style: &Style) -> CopyOptions {
    let format = *choices::chosen(&[CopyFormat::Text, CopyFormat::Csv, CopyFormat::Binary], format);
    let mut options = CopyOptions { encoding: style.encoding, ..CopyOptions::of(format) };
    for bit in (0..6).filter(|bit| flags & (1 << bit) != 0) {
        match (bit, format) {
            (_, CopyFormat::Binary) => {}
            (0, _) => options.skips_wrong = true,
            (1, _) => options.header = Header::Yes,
            (2, _) => options.header = Header::Match,
            (3, _) => (options.delimiter, options.null) = (b'|', "nil".into()),
            (4, CopyFormat::Csv) => options.escape = b'\\',
            (5, CopyFormat::Csv) => {
                (options.force_null, options.force_not_null) = (Force::All, Force::Columns(vec!["a".into()]))
            }
            _ => {}
        }
    }
    options
}

/// The rows as COPY TO writes them, and those that were left out.
fn decode<'a>(
    columns: &Arc<[Column]>,
    options: &CopyOptions,
    style: &Style,
    pieces: impl Iterator<Item = &'a [u8]>,
) -> Result<(Vec<u8>, Vec<Reject>)> {
    let mut decoder = CopyDecoder::new(columns.clone(), options, "t").with_style(style.clone());
    if options.skips_wrong {
        decoder = decoder.rejecting();
    }
    let mut batches = Vec::new();
    for piece in pieces {
        decoder.push(piece)?;
        batches.extend(decoder.take_batch(4)?);
    }
    batches.extend(decoder.finish()?);
    let mut encoder = CopyEncoder::new(columns.clone(), &CopyOptions::of(options.format), style.clone())?;
    let mut rows = Vec::new();
    for batch in batches {
        let cells = encoder.prepare(&batch)?;
        (0..batch.num_rows()).try_for_each(|row| encoder.write_row(&cells, row, &mut rows))?;
    }
    Ok((rows, decoder.take_rejects()))
}
