//! Reads the sheets of an Excel workbook (`.xlsx`) as rows. calamine streams the cells, but holds the shared strings and the
//! formats in memory, so their size is checked first.

use std::io::{BufReader, Read, Seek};

use calamine::{DataRef, ExcelDateTime, ExcelDateTimeType, Reader, SheetType, SheetVisible, Xlsx};
use sightline_context::answer::Notice;
use sightline_types::error::{Error, Result, SqlState};

use crate::bucket::Faults;
use crate::detect::{FileColumn, Layout, Origin, detect_table};
use crate::moment::format_duration;
use crate::row::{Kind, Row, Visitor};
use crate::source::Options;
use crate::{Opened, warning};

/// A workbook may be unpacked to so many times its size …
const RATIO_MAX: u64 = 200;
/// … and to this much whatever its size.
const UNPACKED_MIN: u64 = 64 << 20;
/// Parts of it that are held in memory.
const HELD_MAX: u64 = 128 << 20;
/// Excel's limit.
const COLUMNS_MAX: u32 = 16_384;
const DAY_MILLISECONDS: f64 = 86_400_000.0;

pub(crate) struct Workbook<'a> {
    book: Xlsx<BufReader<Opened>>,
    path: &'a str,
    faults: Faults,
}

impl<'a> Workbook<'a> {
    /// # Errors
    /// 22P04 for a file that is not a workbook; with `check_size`, 54000 for one that unpacks to too much.
    pub(crate) fn open(mut file: Opened, path: &'a str, check_size: bool) -> Result<Workbook<'a>> {
        let faults = file.faults();
        if check_size {
            measure(&mut file, path).map_err(|e| faults.or(e))?;
        }
        file.rewind()?;
        let book = Xlsx::new(BufReader::new(file)).map_err(|e| faults.or(broken(path, &e.to_string())))?;
        Ok(Workbook { book, path, faults })
    }

    /// Detects the table on the named sheet, or else on the first visible sheet that is not empty. Returns the sheet's name.
    pub(crate) fn detect(
        &mut self,
        named: Option<&str>,
        options: &Options,
        warnings: &mut Vec<Notice>,
    ) -> Result<(String, Layout, Vec<FileColumn>)> {
        let (all, label) = (self.book.sheet_names(), format!("file \"{}\"", self.path));
        let visible = self.book.sheets_metadata().iter();
        let visible =
            visible.filter(|sheet| sheet.visible == SheetVisible::Visible && sheet.typ == SheetType::WorkSheet);
        let mut candidates: Vec<String> = visible.map(|sheet| sheet.name.clone()).collect();
        if let Some(name) = named {
            if !all.iter().any(|known| known == name) {
                let error = Error::new(SqlState::INVALID_PARAMETER_VALUE, format!("{label} has no sheet \"{name}\""));
                return Err(error.hint(format!("Its sheets are {}.", all.join(", "))));
            }
            candidates = vec![name.to_string()];
        } else if candidates.is_empty() {
            candidates.extend(all.first().cloned());
        }
        for (n, sheet) in candidates.iter().enumerate() {
            let mut read_sample = |visit: Visitor<'_>| {
                let mut bytes = 0;
                self.read_rows(sheet, &mut |row| {
                    bytes += row.text.len() + row.len();
                    Ok(visit(row)? && bytes < options.sample_bytes)
                })?;
                Ok(bytes < options.sample_bytes)
            };
            let (layout, columns) = detect_table(&mut read_sample, Origin::Sheet, options, &label, warnings)?;
            let others = &candidates[n + 1..];
            if !others.is_empty() && columns.is_empty() {
                continue;
            }
            if !others.is_empty() {
                let hint = format!("Use sheet to choose. The other sheets are {}.", others.join(", "));
                let notice = warning(format!("only sheet \"{sheet}\" of {label} is read"), hint);
                // A single column is more likely a cover sheet than the data.
                warnings.push(if columns.len() == 1 { notice } else { Notice { severity: "NOTICE", ..notice } });
            }
            return Ok((sheet.clone(), layout, columns));
        }
        Err(broken(self.path, "It has no sheet."))
    }

    /// Reads the rows that have cells, until `visit` declines.
    pub(crate) fn read_rows(&mut self, sheet: &str, visit: Visitor<'_>) -> Result<()> {
        let (path, faults, from_1904) = (self.path, &self.faults, self.book.has_1904_epoch());
        let fault = |e: calamine::XlsxError| faults.or(broken(path, &e.to_string()));
        let mut cells = self.book.worksheet_cells_reader(sheet).map_err(fault)?;
        let mut row = Row::default();
        while let Some(cell) = cells.next_cell().map_err(fault)? {
            let (number, column) = cell.get_position();
            let Some((text, kind)) = format_value(cell.get_value(), from_1904) else { continue };
            if column >= COLUMNS_MAX || text.contains('\0') {
                return Err(broken(path, &format!("Row {} has an invalid cell.", u64::from(number) + 1)));
            }
            if row.line != u64::from(number) + 1 {
                if row.len() > 0 && !visit(&mut row)? {
                    return Ok(());
                }
                row.reset(u64::from(number) + 1);
            }
            row.set(column as usize, &text, kind);
        }
        if row.len() > 0 {
            visit(&mut row)?;
        }
        Ok(())
    }
}

/// Excel shows 15 digits, and stores a formula's rounding error beyond them. A whole number may be an id, and keeps all.
fn round_as_shown(number: f64) -> f64 {
    if number.fract() == 0.0 { number } else { format!("{number:.14e}").parse().unwrap_or(number) }
}

/// Returns `None` for an empty cell and for an error such as `#N/A`.
fn format_value(value: &DataRef<'_>, from_1904: bool) -> Option<(String, Kind)> {
    Some(match value {
        DataRef::Empty | DataRef::Error(_) => return None,
        DataRef::Int(n) => (n.to_string(), Kind::Number),
        DataRef::Float(n) => (round_as_shown(*n).to_string(), Kind::Number),
        DataRef::String(text) => (text.clone(), Kind::SheetText),
        DataRef::SharedString(text) => ((*text).to_string(), Kind::SheetText),
        DataRef::Bool(value) => (value.to_string(), Kind::Plain),
        DataRef::DateTimeIso(text) | DataRef::DurationIso(text) => (text.clone(), Kind::Plain),
        DataRef::DateTime(moment) => format_serial(moment, from_1904),
    })
}

fn format_serial(moment: &ExcelDateTime, from_1904: bool) -> (String, Kind) {
    // The fraction of a day is rarely exact, so round once before splitting it into fields.
    let total = (moment.as_f64() * DAY_MILLISECONDS).round() as i64;
    let (days, time) = (total / DAY_MILLISECONDS as i64, total % DAY_MILLISECONDS as i64);
    if moment.is_duration() || total < 0 {
        return (format_duration(total), Kind::Duration);
    }
    if days == 0 {
        return (format_duration(time), Kind::Plain);
    }
    // Excel shows no date after the year 9999.
    if days > 2_958_465 {
        return (moment.as_f64().to_string(), Kind::Number);
    }
    let (year, month, day, ..) =
        ExcelDateTime::new(days as f64, ExcelDateTimeType::DateTime, from_1904).to_ymd_hms_milli();
    let clock = if time == 0 { String::new() } else { format!(" {}", format_duration(time)) };
    let kind = if days == 1 { Kind::DateOrHours(total as u32) } else { Kind::Plain };
    (format!("{year:04}-{month:02}-{day:02}{clock}"), kind)
}

/// Unpacks all of the workbook once, to see how much it is.
fn measure(file: &mut Opened, path: &str) -> Result<()> {
    let size = file.size()?;
    let fault = |e: &dyn std::fmt::Display| broken(path, &e.to_string());
    let hint =
        "Save an .xls or password-protected workbook as plain .xlsx. Read a CSV file with read_csv or format=csv.";
    let mut archive = zip::ZipArchive::new(BufReader::new(file)).map_err(|e| fault(&e).hint(hint))?;
    let most = UNPACKED_MIN.max(size.saturating_mul(RATIO_MAX));
    let mut total = 0;
    for n in 0..archive.len() {
        let entry = archive.by_index(n).map_err(|e| fault(&e))?;
        let held = !entry.name().is_ok_and(|name| name.starts_with("xl/worksheets/"));
        let left = if held { HELD_MAX.min(most - total) } else { most - total };
        let read = std::io::copy(&mut entry.take(left + 1), &mut std::io::sink()).map_err(|e| fault(&e))?;
        total += read;
        if read > left {
            let text = format!("file \"{path}\" unpacks to too much");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text).detail(format!(
                "A workbook may be unpacked to {RATIO_MAX} times its size, its strings to {} MB.",
                HELD_MAX >> 20
            )));
        }
    }
    Ok(())
}

fn broken(path: &str, detail: &str) -> Error {
    Error::new(SqlState::BAD_COPY_FILE_FORMAT, format!("file \"{path}\" is no valid xlsx workbook")).detail(detail)
}
