//! A file that a client has sent, on its way into a table.

use std::path::PathBuf;

use arrow::array::RecordBatch;
use futures::Stream;
use sightline_context::query::QueryContext;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use crate::Root;
use crate::call::Call;
use crate::detect::FileColumn;
use crate::layout::fold_name;
use crate::skipped::RejectedRows;
use crate::source::{Options, Source};
use crate::table::{ReadContext, parse_columns, report_guesses, stream_rows};

/// An uploaded file whose format has been detected.
#[derive(Debug)]
pub struct Upload {
    root: Root,
    call: Call,
    source: Source,
    /// The file's columns that are loaded, with the types to which they are converted.
    loaded: Vec<FileColumn>,
}

impl Upload {
    /// Detects the file's layout. `expected` are the names of the table's columns, if it exists. It blocks.
    ///
    /// # Errors
    /// 22023 for an unknown format or option; 22P04 for a file that cannot be read.
    pub fn new(
        folder: PathBuf,
        file: &str,
        format: &str,
        options: Vec<(String, String)>,
        expected: Vec<String>,
    ) -> Result<Upload> {
        Upload::detect(Root::new(Some(&folder)), file, format, options, expected)
    }

    /// As [`new`](Upload::new), for a file that may be encrypted.
    ///
    /// # Errors
    /// As for [`new`](Upload::new).
    pub fn detect(
        root: Root,
        file: &str,
        format: &str,
        mut options: Vec<(String, String)>,
        expected: Vec<String>,
    ) -> Result<Upload> {
        let on_error = options.iter().position(|(key, _)| key == "on_error").map(|at| options.remove(at).1);
        let skips_invalid = match on_error.as_deref() {
            None | Some("stop") => false,
            Some("ignore") => true,
            Some(_) => {
                let message = "parameter \"on_error\" takes stop or ignore";
                return Err(Error::new(SqlState::INVALID_PARAMETER_VALUE, message));
            }
        };
        let call = Call::of_format(format, file, options)?;
        let mut options = Options::new(&call, 1)?;
        options.expected = expected;
        options.skips_invalid = skips_invalid;
        let source = Source::detect(&root, file, &call, &options)?;
        Ok(Upload { root, call, source, loaded: Vec::new() })
    }

    /// Applies the `columns` option, if there is one.
    fn declare_columns(&mut self, ctx: &QueryContext) -> Result<()> {
        let Some(text) = self.call.option("columns") else { return Ok(()) };
        self.source.declare(&parse_columns(ctx, &self.call, text)?, &self.call)
    }

    /// Loads all columns with their detected types. Returns the columns of a table for them.
    ///
    /// # Errors
    /// 22P04 for an empty file; 0A000 for a column that cannot be read.
    pub fn define_table(&mut self, ctx: &QueryContext) -> Result<Vec<(String, SqlType)>> {
        self.declare_columns(ctx)?;
        if self.source.columns.is_empty() {
            return Err(self.source.empty_error());
        }
        self.loaded = self.source.columns.clone();
        self.check(ctx)?;
        Ok(self.loaded.iter().map(|column| (column.name.clone(), column.ty.clone())).collect())
    }

    /// Matches the file's columns to a table's: by name, or by position if the file has no header. Returns the names in the
    /// table. A name that matches none is returned as it is, unless `ignore_unknown` is set.
    ///
    /// # Errors
    /// 22P04 for a file without a header that has more or fewer columns; 42702 for a name that matches two columns.
    pub fn fit(
        &mut self,
        ctx: &QueryContext,
        table: &[(String, SqlType)],
        ignore_unknown: bool,
    ) -> Result<Vec<String>> {
        let by_position = self.source.header() == Some(false) && !self.source.columns.is_empty();
        if self.source.columns.is_empty() {
            self.declare_columns(ctx)?;
        }
        if self.source.columns.is_empty() {
            self.source.declare(table, &self.call)?;
        }
        if by_position {
            self.source.drop_empty_columns_after(table.len());
            if self.source.columns.len() != table.len() {
                report_guesses(ctx, std::slice::from_ref(&self.source), &[]);
                let text = format!("the file has {} columns and the table {}", self.source.columns.len(), table.len());
                return Err(Error::new(SqlState::BAD_COPY_FILE_FORMAT, text).hint(
                    "A first line with the columns' names tells which are there; header=true says that there is one.",
                ));
            }
            self.source.columns.iter_mut().zip(table).for_each(|(column, (name, _))| column.name.clone_from(name));
        } else {
            self.source.columns.retain(|column| column.named || !column.empty);
        }
        let (typed, mut names) = (self.source.is_typed(), Vec::new());
        for column in &mut self.source.columns {
            match find_target(&column.name, table)? {
                Some((name, ty)) => {
                    names.push(name.clone());
                    let ty = if typed { choose_parquet_type(column, ty) } else { ty.clone() };
                    self.loaded.push(FileColumn { ty, inferred: false, ..column.clone() });
                }
                None if ignore_unknown => {}
                None => names.push(column.name.clone()),
            }
        }
        self.check(ctx)?;
        if names.is_empty() {
            return Err(Error::new(SqlState::UNDEFINED_COLUMN, "the file has none of the table's columns"));
        }
        Ok(names)
    }

    fn check(&self, ctx: &QueryContext) -> Result<()> {
        report_guesses(ctx, std::slice::from_ref(&self.source), &self.loaded);
        match self.loaded.iter().find_map(|column| column.refused.as_ref()) {
            Some(refused) => Err(Error::unsupported(format!("{refused}, which is not supported"))),
            None => Ok(()),
        }
    }

    /// Skips invalid rows as `on_error=ignore` does, and returns where they arrive.
    pub fn collect_rejected(&mut self) -> RejectedRows {
        self.source.options.skips_invalid = true;
        self.source.options.rejected.get_or_insert_default().clone()
    }

    /// The rows of the columns that [`fit`](Upload::fit) or [`define_table`](Upload::define_table) chose.
    pub fn rows(self, ctx: &QueryContext) -> impl Stream<Item = Result<RecordBatch>> + Send + use<> {
        stream_rows(self.root, self.source.into(), None, self.loaded.into(), ReadContext::new(ctx))
    }
}

/// The table's column with exactly this name, or else the only one with the same folded name.
fn find_target<'a>(name: &str, table: &'a [(String, SqlType)]) -> Result<Option<&'a (String, SqlType)>> {
    if let Some(exact) = table.iter().find(|(known, _)| known == name) {
        return Ok(Some(exact));
    }
    let folded = fold_name(name);
    let mut similar = table.iter().filter(|(known, _)| fold_name(known) == folded);
    match (similar.next(), similar.next()) {
        (Some((first, _)), Some((second, _))) => {
            let message = format!("column \"{name}\" of the file matches both \"{first}\" and \"{second}\"");
            Err(Error::new(SqlState::AMBIGUOUS_COLUMN, message).hint("Write the name exactly as in the table."))
        }
        (found, _) => Ok(found),
    }
}

/// The type in which a Parquet column is passed to the table. Most are left to assignment casts, but text has none to other
/// types, and the annotations UUID and JSON must not keep a column out of `bytea` or `text`.
fn choose_parquet_type(column: &mut FileColumn, target: &SqlType) -> SqlType {
    match (&column.ty, target.base()) {
        (SqlType::Uuid, SqlType::Bytea) => column.ty = SqlType::Bytea,
        (SqlType::Jsonb, SqlType::Text | SqlType::Varchar(_) | SqlType::Json) => column.ty = SqlType::Text,
        _ => {}
    }
    let is_text = |ty: &SqlType| *ty == SqlType::Text;
    let textual = is_text(&column.ty) || matches!(&column.ty, SqlType::Array(item) if is_text(item));
    if textual || column.empty { target.base().clone() } else { column.ty.clone() }
}
