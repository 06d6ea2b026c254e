//! Finds the header among the first rows of a CSV file or a sheet, past titles, comments, group names and units.

use sightline_context::answer::Notice;

use crate::evidence::{Evidence, is_missing_marker, is_typed};
use crate::number::to_half_width;
use crate::row::{Cell, Row, abbreviate};
use crate::warning;

/// The rows from which the layout is detected.
pub(crate) const HEAD_ROWS: usize = 200;
/// The most rows that are skipped above a header without the `skip` option.
const PREAMBLE_ROWS_MAX: usize = 30;

/// What the options say about the layout.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Hints<'a> {
    pub(crate) header: Option<bool>,
    /// Whether the table may start below the first row.
    pub(crate) search: bool,
    /// The columns of the table that receives the file, if there is one.
    pub(crate) expected: &'a [String],
}

#[derive(Debug, Default)]
pub(crate) struct Head {
    /// `None` if the file has no header.
    pub(crate) names: Option<Vec<String>>,
    /// The number of fields in the header, or else in the first data row.
    pub(crate) width: usize,
    /// The last line above the data.
    pub(crate) last_line: u64,
    pub(crate) warnings: Vec<Notice>,
}

/// A name without case, spaces, underscores and hyphens, under which headers match a table's columns.
pub(crate) fn fold_name(name: &str) -> String {
    to_half_width(name).to_lowercase().replace(|c: char| c.is_whitespace() || matches!(c, '_' | '-'), "")
}

/// Detects the head of a table from its first rows that are not blank. `file` names it in warnings.
pub(crate) fn detect_head(rows: &[Row], hints: Hints<'_>, file: &str) -> Head {
    let Some(top) = rows.first() else { return Head::default() };
    if hints.header == Some(false) {
        return Head { width: top.len(), ..Head::default() };
    }
    let start = if hints.search { find_start(rows, hints.expected) } else { 0 };
    let (first, below) = (&rows[start], &rows[start + 1..]);
    let mut head = Head { width: first.len(), ..Head::default() };
    if start > 0 {
        head.last_line = first.line - 1;
        let title = top.filled().next().map(|(_, cell)| abbreviate(cell.text)).unwrap_or_default();
        let message = format!("the table in {file} starts at line {}; \"{title}\" above it is skipped", first.line);
        head.warnings.push(warning(message, "Use skip to set the number of lines above the header."));
    }
    let stacked = hints.header.is_none() && is_stacked_header(&rows[start..]);
    if !stacked && hints.header.is_none() && !names_expected_columns(first, hints.expected) {
        match judge_header(first, below) {
            Verdict::Data => return head,
            Verdict::Header => {}
            Verdict::ProbablyHeader => {
                let message = format!("line {} of {file} is read as the header, but may be data", first.line);
                head.warnings.push(warning(message, "Set header => true or header => false."));
            }
        }
    }
    head.last_line = first.line;
    head.names = Some(first.cells().map(|cell| cell.text.trim().to_string()).collect());
    if stacked {
        head.names = Some(join_names(first, &below[0]));
        head.width = head.width.max(below[0].len());
        head.last_line = below[0].line;
        let message = format!("lines {} and {} of {file} are read as one header", first.line, below[0].line);
        head.warnings.push(warning(message, "Set header => true to read only the first as the header."));
    } else if hints.header.is_none() && head.width > 1 && is_units_row(below) {
        head.last_line = below[0].line;
        let message = format!("line {} of {file} is skipped as a row of units", below[0].line);
        head.warnings.push(warning(message, "Set header => true to read it as data."));
    }
    head
}

fn count_filled(row: &Row) -> usize {
    row.filled().count()
}

fn is_comment(row: &Row) -> bool {
    ["# ", "## ", "// ", "```"].iter().any(|mark| row.cell(0).text.starts_with(mark))
}

/// Whether a cell can be a column name in a file of text. Digits without a letter are a value, such as `007`.
fn is_name(cell: Cell<'_>) -> bool {
    let lettered = cell.text.chars().any(char::is_alphabetic) || !cell.text.bytes().any(|b| b.is_ascii_digit());
    lettered && !is_typed(cell)
}

fn parse_year(cell: Cell<'_>) -> Option<i32> {
    cell.text.trim().parse().ok().filter(|year| (1900..=2100).contains(year))
}

fn profile(rows: &[Row]) -> Vec<Evidence> {
    let mut columns = vec![Evidence::default(); rows.iter().map(Row::len).max().unwrap_or(0)];
    for row in rows {
        columns.iter_mut().zip(row.cells()).for_each(|(column, cell)| column.add(cell, row.line));
    }
    columns
}

fn names_expected_columns(row: &Row, expected: &[String]) -> bool {
    let expected: Vec<String> = expected.iter().map(|name| fold_name(name)).collect();
    let known = row.filled().filter(|(_, cell)| expected.contains(&fold_name(cell.text))).count();
    known * 2 > count_filled(row)
}

/// The index of the table's first row.
fn find_start(rows: &[Row], expected: &[String]) -> usize {
    let widest = rows.iter().map(count_filled).max().unwrap_or(0);
    let is_sparse = |row: &Row| count_filled(row) * 2 <= widest;
    let names_table = |row: &Row| names_expected_columns(row, expected) && !is_sparse(row);
    if let Some(start) = rows.iter().take(PREAMBLE_ROWS_MAX).position(names_table)
        && rows[..start]
            .iter()
            .all(|row| is_comment(row) || count_filled(row) < count_filled(&rows[start]) || row.cells().all(is_name))
    {
        return start;
    }
    // Details of an export, such as `Date:,2024-01-01`, above a blank line.
    if let Some(start) = (1..rows.len().min(PREAMBLE_ROWS_MAX)).find(|n| rows[*n].line > rows[n - 1].line + 1)
        && rows[..start]
            .iter()
            .all(|row| count_filled(row) < count_filled(&rows[start]).max(2) || row.cell(0).text.ends_with([':', '：']))
        && count_filled(&rows[start]) == widest
        && names_all_typed_columns(&rows[start], &rows[start + 1..])
    {
        return start;
    }
    let mut start = 0;
    while start < PREAMBLE_ROWS_MAX.min(rows.len() - 1) {
        let (row, next) = (&rows[start], &rows[start + 1]);
        let comment = is_comment(row) && (count_filled(row) == 1 || row.len() != rows[rows.len() - 1].len());
        if !comment
            && (is_stacked_header(&rows[start..]) || !is_sparse(row) && !is_group_row(row, next, &rows[start + 2..]))
        {
            break;
        }
        start += 1;
    }
    if start == 0 {
        return 0;
    }
    let (above, first, below) = (&rows[..start], &rows[start], &rows[start + 1..]);
    let titles = above.iter().all(|row| count_filled(row) == 1);
    let set_apart = above.iter().all(is_comment) || titles && first.line > above[start - 1].line + 1;
    let over_typed = profile(below).iter().any(Evidence::is_mostly_typed);
    let header =
        judge_header(first, below) != Verdict::Data && !below.is_empty() && (over_typed || titles && widest > 2);
    if header || set_apart || is_stacked_header(&rows[start..]) { start } else { 0 }
}

/// Whether `row` names groups of the columns that `next` names.
fn is_group_row(row: &Row, next: &Row, below: &[Row]) -> bool {
    next.filled().any(|(field, _)| field > 0 && row.cell(field).is_blank())
        && count_filled(row) < count_filled(next)
        && names_all_typed_columns(next, below)
}

/// Whether there are typed columns, and `row` has a name or a year above each of them that it does not leave blank.
fn names_all_typed_columns(row: &Row, below: &[Row]) -> bool {
    let is_label = |cell: Cell<'_>| is_name(cell) && !is_missing_marker(cell.text.trim());
    if !row.filled().all(|(_, cell)| is_label(cell) || parse_year(cell).is_some()) {
        return false;
    }
    let columns = profile(below);
    let over_typed = row.filled().any(|(field, _)| columns.get(field).is_some_and(Evidence::is_fully_typed));
    over_typed && (row.filled().all(|(_, cell)| is_label(cell)) || judge_years(row, below) != Verdict::Data)
}

/// Whether the first two rows are one header with merged cells: each fills a gap in the other.
fn is_stacked_header(rows: &[Row]) -> bool {
    let [upper, lower, below @ ..] = rows else { return false };
    count_filled(upper) > 1
        && upper.filled().all(|(_, cell)| is_name(cell) || parse_year(cell).is_some())
        && upper.filled().any(|(field, _)| lower.cell(field).is_blank())
        && lower.filled().any(|(field, _)| field > 0 && upper.cell(field).is_blank())
        && lower.filled().any(|(field, _)| !upper.cell(field).is_blank())
        && names_all_typed_columns(lower, below)
}

fn join_names(upper: &Row, lower: &Row) -> Vec<String> {
    let mut group = "";
    let name = |field: usize| {
        let (above, below) = (upper.cell(field).text.trim(), lower.cell(field).text.trim());
        if !above.is_empty() || below.is_empty() {
            group = above;
        }
        format!("{group} {below}").trim().to_string()
    };
    (0..upper.len().max(lower.len())).map(name).collect()
}

/// Whether the first row has nothing but short labels above typed columns.
fn is_units_row(rows: &[Row]) -> bool {
    let [row, below @ ..] = rows else { return false };
    let is_unit =
        |cell: Cell<'_>| is_name(cell) && cell.text.chars().count() <= 12 && !is_missing_marker(cell.text.trim());
    // A row of only such placeholders is data without values.
    let is_placeholder = |cell: Cell<'_>| matches!(cell.text.trim(), "-" | "--" | "–" | "—" | "+" | "?" | ".");
    !row.filled().all(|(_, cell)| is_placeholder(cell)) && row.filled().all(|(_, cell)| is_unit(cell)) && {
        let columns = profile(below);
        row.filled().all(|(field, _)| columns.get(field).is_some_and(Evidence::is_mostly_typed))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Header,
    ProbablyHeader,
    Data,
}

fn judge_header(row: &Row, below: &[Row]) -> Verdict {
    let columns = profile(below);
    let (mut differs, mut differs_from_all, mut fits) = (false, false, false);
    for (field, cell) in row.filled() {
        let Some(column) = columns.get(field).filter(|column| column.is_mostly_typed()) else { continue };
        if column.accepts(cell) {
            fits |= parse_year(cell).is_none() && !is_missing_marker(cell.text.trim());
        } else {
            differs = true;
            differs_from_all |= column.is_fully_typed();
        }
    }
    if differs_from_all || differs && !fits {
        return if fits { Verdict::ProbablyHeader } else { Verdict::Header };
    }
    if numbers_columns(row, below) {
        return Verdict::ProbablyHeader;
    }
    let years = judge_years(row, below);
    if years != Verdict::Data {
        return years;
    }
    // The first column may be an unnamed index. Any other typed column would have had a name that differs.
    let only_text = columns
        .iter()
        .enumerate()
        .all(|(field, column)| !column.is_fully_typed() || field == 0 && row.cell(0).is_blank());
    let mut names: Vec<&str> = row.filled().map(|(_, cell)| cell.text).collect();
    let used = columns.iter().filter(|column| !column.is_empty()).count();
    names.sort_unstable();
    let distinct = names.windows(2).all(|pair| pair[0] != pair[1]);
    if !only_text || !distinct || !row.filled().all(|(_, cell)| is_name(cell)) {
        return Verdict::Data;
    }
    let gaps =
        columns.iter().enumerate().any(|(field, column)| field > 0 && !column.is_empty() && row.cell(field).is_blank());
    match gaps {
        false => Verdict::Header,
        true if names.len() * 2 > used => Verdict::ProbablyHeader,
        true => Verdict::Data,
    }
}

/// Whether the row is one such as `shop,1,2,3`, above columns that all have fractions.
fn numbers_columns(row: &Row, below: &[Row]) -> bool {
    let number = |row: &Row, field: usize| row.cell(field).text.trim().parse::<i64>().ok();
    let has_fraction =
        |field: usize| below.iter().any(|row| !row.cell(field).is_blank() && number(row, field).is_none());
    let Some(first @ (0 | 1)) = number(row, 1).filter(|_| row.len() > 3 && is_name(row.cell(0))) else { return false };
    (1..row.len()).zip(first..).all(|(field, expected)| number(row, field) == Some(expected) && has_fraction(field))
}

/// Judges a row such as `region,2022,2023`.
fn judge_years(row: &Row, below: &[Row]) -> Verdict {
    let years: Vec<(usize, i32)> = row.filled().filter_map(|(field, cell)| Some((field, parse_year(cell)?))).collect();
    if years.is_empty()
        || below.is_empty()
        || !row.filled().all(|(_, cell)| is_name(cell) || parse_year(cell).is_some())
    {
        return Verdict::Data;
    }
    let is_near = |cell: Cell<'_>, year: i32| cell.text.trim().parse::<i32>().is_ok_and(|n| n.abs_diff(year) <= 150);
    let near: usize =
        years.iter().map(|(field, year)| below.iter().filter(|row| is_near(row.cell(*field), *year)).count()).sum();
    let steps: Vec<i32> = years.windows(2).map(|pair| pair[1].1 - pair[0].1).collect();
    let regular =
        steps.iter().all(|step| (1..=10).contains(&step.abs())) && steps.windows(2).all(|pair| pair[0] == pair[1]);
    match steps.len() {
        0 if near == 0 && count_filled(row) > 1 => Verdict::ProbablyHeader,
        0 => Verdict::Data,
        _ if near * 2 >= years.len() * below.len() => Verdict::Data,
        _ if regular => Verdict::Header,
        _ if near == 0 => Verdict::ProbablyHeader,
        _ => Verdict::Data,
    }
}
