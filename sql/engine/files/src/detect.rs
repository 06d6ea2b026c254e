//! Detects the columns of a table of text cells from a sample of its rows.

use sightline_context::answer::Notice;
use sightline_syntax::parser::{NAME_BYTES_MAX, cut_name};
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use crate::evidence::{Conventions, Evidence, Locale, is_typed};
use crate::layout::{HEAD_ROWS, Hints, detect_head};
use crate::row::{BlankRows, DataRows, Row, Visitor};
use crate::source::Options;
use crate::warning;

/// A column of one file, or of several files together.
#[derive(Clone, Debug)]
pub(crate) struct FileColumn {
    pub(crate) name: String,
    /// Its position in the file's rows.
    pub(crate) field: usize,
    pub(crate) ty: SqlType,
    /// Whether the type comes from the sampled values, so that later values must not be changed by it.
    pub(crate) inferred: bool,
    /// Whether the file gives it a name.
    pub(crate) named: bool,
    /// Whether the file has no value in it, as far as is known.
    pub(crate) empty: bool,
    pub(crate) evidence: Evidence,
    /// Why its values cannot be read.
    pub(crate) refused: Option<String>,
}

impl FileColumn {
    pub(crate) fn declared(name: &str, field: usize, ty: &SqlType) -> FileColumn {
        let (name, ty, evidence) = (name.to_string(), ty.clone(), Evidence::default());
        FileColumn { name, field, ty, inferred: false, named: true, empty: false, evidence, refused: None }
    }

    pub(crate) fn declare(&mut self, ty: &SqlType) {
        (self.ty, self.inferred) = (ty.clone(), false);
    }
}

/// Where the data of a table is.
#[derive(Clone, Debug)]
pub(crate) struct Layout {
    pub(crate) header: bool,
    pub(crate) last_head_line: u64,
    pub(crate) footer_rows: usize,
    pub(crate) blank_rows: BlankRows,
}

impl Layout {
    /// Every row is data.
    pub(crate) const PLAIN: Layout =
        Layout { header: true, last_head_line: 0, footer_rows: 0, blank_rows: BlankRows::Keep };
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// With the delimiter.
    Csv(u8),
    Sheet,
    JsonArrays,
}

/// Reads the sample from its start, and returns whether that was the whole file.
pub(crate) type Sample<'a> = &'a mut dyn FnMut(Visitor<'_>) -> Result<bool>;

/// Returns no columns for a file without rows. `file` names it in warnings.
pub(crate) fn detect_table(
    sample: Sample<'_>,
    origin: Origin,
    options: &Options,
    file: &str,
    warnings: &mut Vec<Notice>,
) -> Result<(Layout, Vec<FileColumn>)> {
    let skip = options.skip.unwrap_or(0);
    let mut rows = Vec::new();
    sample(&mut |row| {
        if row.line > skip && !row.is_blank() {
            rows.push(std::mem::take(row));
        }
        Ok(rows.len() < HEAD_ROWS)
    })?;
    let decorated = origin != Origin::JsonArrays;
    let hints =
        Hints { header: options.header, search: decorated && options.skip.is_none(), expected: &options.expected };
    let mut head = detect_head(&rows, hints, file);
    warnings.append(&mut head.warnings);
    let mut layout = Layout {
        header: head.names.is_some(),
        last_head_line: head.last_line.max(skip),
        footer_rows: options.skip_footer.unwrap_or(0),
        blank_rows: match origin {
            Origin::JsonArrays => BlankRows::Keep,
            Origin::Csv(_) if head.width == 1 => BlankRows::Null,
            Origin::Csv(_) | Origin::Sheet => BlankRows::Skip,
        },
    };
    let mut names = head.names.unwrap_or_else(|| vec![String::new(); head.width]);
    let mut columns: Vec<Evidence> = names.iter().map(|name| Evidence::for_column(name)).collect();
    let add = |columns: &mut Vec<Evidence>, row: &Row| {
        // Only in CSV does the first row give the width of the table.
        if !matches!(origin, Origin::Csv(_)) && columns.len() < row.len() {
            columns.resize(row.len(), Evidence::default());
        }
        for (column, cell) in columns.iter_mut().zip(row.cells()).filter(|(_, cell)| !options.is_null_text(*cell)) {
            column.add(cell, row.line);
        }
    };
    let (mut data, mut count) =
        (DataRows::new(layout.last_head_line, options.skip_footer.unwrap_or(1), layout.blank_rows), 0);
    let whole = sample(&mut |row| {
        data.push(row, &mut |row| {
            add(&mut columns, row);
            count += 1;
            Ok(true)
        })
    })?;
    if let Some(last) = data.footer.front().filter(|_| options.skip_footer.is_none()) {
        let totals = if whole && decorated { judge_totals(last, &columns, count) } else { Totals::No };
        if totals == Totals::Yes {
            layout.footer_rows = 1;
            let message = format!("line {} of {file} is skipped as a row of totals", last.line);
            warnings.push(warning(message, "Use skip_footer => 0 to read it as data."));
        } else {
            warnings.extend((totals == Totals::Perhaps).then(|| warn_of_totals(last.line, file)));
            add(&mut columns, last);
        }
    }
    names.resize(columns.len(), String::new());
    // Margins around the table are not columns. Beyond the sample, a CSV field without a name may still have values.
    let is_used = |field: &usize| !names[*field].is_empty() || !columns[*field].is_empty();
    let mut fields = 0..columns.len();
    if origin == Origin::Sheet || whole && layout.header {
        fields = fields.clone().find(is_used).unwrap_or(0)..fields.rfind(is_used).map_or(0, |last| last + 1);
    }
    let delimiter = if let Origin::Csv(delimiter) = origin { Some(delimiter) } else { None };
    let unique = make_unique(&names[fields.clone()], file, warnings);
    let mut columns =
        infer_columns(unique, columns.drain(fields.clone()).collect(), Locale { delimiter, ..options.locale });
    for (column, field) in columns.iter_mut().zip(fields) {
        (column.field, column.named) = (field, !names[field].is_empty());
    }
    Ok((layout, columns))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Totals {
    Yes,
    Perhaps,
    No,
}

/// Whether the last row has the sums of the `count` rows above it.
fn judge_totals(row: &Row, columns: &[Evidence], count: usize) -> Totals {
    let is_sum = |(field, cell)| columns.get(field).is_some_and(|column: &Evidence| column.has_sum(cell));
    let Some((_, label)) = row.filled().next().filter(|_| row.filled().any(is_sum)) else { return Totals::No };
    let labelled = row.has_totals_label() || label.text.to_lowercase().contains("total");
    let unlabelled = count > 2 && row.cell(0).is_blank() && columns.first().is_some_and(|first| !first.is_empty());
    if labelled && row.filled().skip(1).all(|(_, cell)| is_typed(cell)) || unlabelled && row.filled().all(is_sum) {
        Totals::Yes
    } else if count > 2 && !is_typed(label) && row.filled().skip(1).all(is_sum) {
        Totals::Perhaps
    } else {
        Totals::No
    }
}

pub(crate) fn warn_of_totals(line: u64, file: &str) -> Notice {
    let message = format!("line {line} of {file} is read as data, but may be a row of totals");
    warning(message, "Use skip_footer => 1 to leave it out, or skip_footer => 0 to keep it.")
}

/// Infers the types of one file's columns, which share its conventions.
pub(crate) fn infer_columns(names: Vec<String>, mut columns: Vec<Evidence>, locale: Locale) -> Vec<FileColumn> {
    columns.iter_mut().for_each(|column| column.locale = locale);
    let seen = columns.iter().map(Evidence::conventions).fold(Conventions::default(), Conventions::merge);
    let infer = |(field, (name, mut evidence)): (usize, (String, Evidence))| {
        evidence.locale.seen = seen;
        let (ty, empty) = (evidence.ty(), evidence.is_empty());
        FileColumn { name, field, ty, inferred: true, named: true, empty, evidence, refused: None }
    };
    names.into_iter().zip(columns).enumerate().map(infer).collect()
}

/// Turns a file's names into distinct identifiers. Missing and repeated names get a number.
pub(crate) fn make_unique(names: &[String], file: &str, warnings: &mut Vec<Notice>) -> Vec<String> {
    let mut taken = std::collections::HashSet::new();
    let mut unique = |(n, name): (usize, &String)| {
        let base = if name.is_empty() { format!("column{}", n + 1) } else { cut_name(name).to_string() };
        let (mut candidate, mut repeat) = (base.clone(), 1);
        while !taken.insert(candidate.clone()) {
            repeat += 1;
            let suffix = format!("_{repeat}");
            candidate = format!("{}{suffix}", &base[..base.floor_char_boundary(NAME_BYTES_MAX - suffix.len())]);
        }
        if repeat > 1 && name.len() > NAME_BYTES_MAX {
            let message = format!("column \"{name}\" of {file} is named \"{candidate}\"");
            let hint =
                format!("Names are cut to {NAME_BYTES_MAX} bytes, so its full name refers to an earlier column.");
            warnings.push(warning(message, hint));
        }
        candidate
    };
    names.iter().enumerate().map(&mut unique).collect()
}

#[cfg(test)]
mod tests;
