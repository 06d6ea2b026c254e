//! Cuts a large CSV or JSON file between two rows, so that each node can read a slice of it.
//!
//! A newline may be part of a value, so a cut is a guess. Both neighbours make the same one, from the bytes that follow the nominal
//! offset. If a slice begins at a row and the cut at its end is wrong, its last value is unfinished, and reading it fails. So if
//! no slice fails, all cuts were right. After an error the load must run again without cuts, because the rows of a later slice may
//! have been nonsense.

use std::ops::Range;

use memchr::memchr_iter;
use sightline_types::error::{Error, Result, SqlState};

use crate::Opened;
use crate::csv::Dialect;

/// A slice is a multiple of about so many bytes.
pub(crate) const UNIT_BYTES: u64 = 1 << 20;
/// A row is looked for in so many bytes. It is less than a unit, so cuts keep their order.
const WINDOW_BYTES: usize = 512 << 10;
const GUESSES_MAX: usize = 256;
/// A guess is taken if so many rows with the right number of fields follow.
const PROBE_ROWS: usize = 3;
/// A slice that began with it would lose it.
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// How the start of a row is recognised.
#[derive(Clone, Copy)]
pub(crate) enum RowStart<'a> {
    /// With the number of fields.
    Csv(&'a Dialect, usize),
    JsonObject,
}

/// Returns the offset of a slice and a file of only its bytes. `units` are those of the slice, of `count` in all.
///
/// # Errors
/// 22P04 if no row begins near a cut; those of the bucket.
pub(crate) fn open_slice(
    file: &Opened,
    rows: RowStart<'_>,
    units: Range<usize>,
    count: usize,
) -> Result<(u64, Opened)> {
    let Opened::Remote(object) = file else { return Err(Error::internal("only objects are read in slices")) };
    let locate_cut = |unit: usize| {
        let nominal = (u128::from(object.size()) * unit as u128 / count as u128) as u64;
        if unit == 0 || unit == count {
            return Ok(nominal);
        }
        let window = object.bytes(nominal, WINDOW_BYTES).map_err(crate::chunks::cannot_read)?;
        rows.guess(&window).map(|at| nominal + at as u64).ok_or_else(report_bad_cut)
    };
    let (start, end) = (locate_cut(units.start)?, locate_cut(units.end)?);
    Ok((start, Opened::Remote(object.slice(start..end))))
}

pub(crate) fn report_bad_cut() -> Error {
    Error::new(SqlState::BAD_COPY_FILE_FORMAT, "a file could not be cut between two rows")
}

impl RowStart<'_> {
    fn guess(self, window: &[u8]) -> Option<usize> {
        let lines = memchr_iter(b'\n', window).map(|at| at + 1);
        let mut starts = lines
            .filter(|at| window.len() - at >= BYTE_ORDER_MARK.len() && !window[*at..].starts_with(BYTE_ORDER_MARK));
        match self {
            RowStart::JsonObject => starts.find(|at| window[*at] == b'{'),
            RowStart::Csv(dialect, width) => {
                let starts = Vec::from_iter(starts.take(GUESSES_MAX));
                starts.iter().find(|at| has_rows(&window[**at..], dialect, width)).or(starts.first()).copied()
            }
        }
    }
}

fn has_rows(mut data: &[u8], dialect: &Dialect, width: usize) -> bool {
    (0..PROBE_ROWS).all(|_| {
        let mut fields = Vec::new();
        let Ok(Some((length, _))) = dialect.split(data, false, &mut Vec::new(), &mut fields) else { return false };
        data = &data[length..];
        fields.len() == width
    })
}
