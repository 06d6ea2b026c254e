//! Stores the frequent paths of a `jsonb` column as Parquet columns of their own, so that a query decodes only those it reads.
//!
//! Each part chooses its paths by a sample (`choice`), unless they would take more room (`shredder`). A path is a chain of object keys, and none is the beginning of another.
//!
//! - A **path column** holds exactly what `#>>` returns, for every row and whatever type the value has. So a scan reads it like
//!   any text column, with its dictionary, bounds and bloom filter.
//! - The `jsonb` column holds **templates**: each document's text, with a marker in place of each value that went to a path column
//!   (`split`). Documents of one shape have one template, which the dictionary stores once.
//!
//! Replacing the markers restores a document byte for byte (`assemble`), so numbers keep their digits, keys their order, and `null`
//! stays apart from a missing key. A marker is written like a string, which lets a template be walked as JSON: a quote, a
//! [`Marker`] byte, the path's number in two hexadecimal digits, and a quote. JSON has no control characters that could be taken
//! for one.
//!
//! The path columns follow all others. The Arrow schema in the footer describes them: see [`PREFIX_KEY`] and [`PATH_KEY`].

mod assemble;
mod choice;
mod shredder;
mod split;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions};
use arrow::datatypes::{Field, Schema, SchemaRef};
use sightline_catalog::format::damaged;
use sightline_types::error::Result;

pub use self::assemble::Assembly;
pub use self::choice::list_candidates;
pub(crate) use self::shredder::Shredder;

/// Marks a column of templates. Its path columns are named by this prefix and their numbers, and are consecutive and sorted.
const PREFIX_KEY: &str = "sightline.path_prefix";
/// The keys of a path column, as in `"customer"."id"`. None of them needs an escape.
const PATH_KEY: &str = "sightline.path";

/// How the text in a path column is written in its document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
enum Marker {
    /// As it is: a number, boolean, array or object.
    Bare = 1,
    /// In quotes.
    Quoted = 2,
    /// In quotes, with the escapes of `jsonb`.
    Escaped = 3,
}

/// As many paths as a marker can number.
const PATHS_MAX: usize = 256;
/// The length of a marker, with its quotes.
const MARKER_BYTES: usize = 5;
/// Begins a template that has no markers, because its text has their bytes and so is not JSON.
const VERBATIM: char = '\u{4}';

/// The first byte that is at most the last [`Marker`]. Markers lie too close together for `memchr` to pay.
#[inline]
fn find_marker(text: &[u8]) -> Option<usize> {
    const ONES: u64 = u64::from_ne_bytes([1; 8]);
    const LIMIT: u8 = Marker::Escaped as u8 + 1;
    let (words, rest) = text.as_chunks::<8>();
    for (number, word) in words.iter().enumerate() {
        let word = u64::from_le_bytes(*word);
        // Only the lowest flag is sure to mark such a byte.
        let flags = word.wrapping_sub(ONES * u64::from(LIMIT)) & !word & (ONES << 7);
        if flags != 0 {
            return Some(number * 8 + flags.trailing_zeros() as usize / 8);
        }
    }
    rest.iter().position(|byte| *byte < LIMIT).map(|at| words.len() * 8 + at)
}

/// A `jsonb` column of one part, and the paths that are stored beside it.
#[derive(Debug)]
pub struct ShreddedColumn<'a> {
    /// Positions in the file of the templates, and of the first path.
    templates: usize,
    first_path: usize,
    paths: Vec<Vec<&'a str>>,
}

/// Where a reader gets a column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// The file's column at this position.
    Column(usize),
    Assembled(Assembly),
}

impl<'a> ShreddedColumn<'a> {
    /// The file's column at this position; none unless it holds templates.
    ///
    /// # Errors
    /// XX001 if its paths are missing.
    pub fn find(file: &'a Schema, templates: usize) -> Result<Option<ShreddedColumn<'a>>> {
        let Some(prefix) = file.field(templates).metadata().get(PREFIX_KEY) else { return Ok(None) };
        let read_path = |field: &'a Field| {
            let path = field.metadata().get(PATH_KEY).filter(|_| field.name().starts_with(prefix))?;
            Some(path.split('"').skip(1).step_by(2).collect::<Vec<_>>())
        };
        let first_path = file.fields().iter().position(|field| read_path(field).is_some());
        let first_path = first_path.ok_or_else(|| damaged("the paths of a part"))?;
        let paths = file.fields()[first_path..].iter().map_while(|field| read_path(field)).collect();
        Ok(Some(ShreddedColumn { templates, first_path, paths }))
    }

    /// The position of the file's column that holds `#>>` of these keys.
    pub fn find_text(&self, keys: &[&str]) -> Option<usize> {
        self.paths.iter().position(|path| path == keys).map(|path| self.first_path + path)
    }

    /// Reads the values at these keys, or at the beginning of them that is a stored path. No keys give whole documents.
    pub fn select_values(&self, keys: &[&str]) -> Assembly {
        self.select_members(keys, &[Vec::new()])
    }

    /// As [`select_values`](ShreddedColumn::select_values), but the members of an object may have arbitrary values unless they
    /// lie on one of these chains of further keys.
    pub fn select_members(&self, keys: &[&str], chains: &[Vec<String>]) -> Assembly {
        if let Some(path) = self.paths.iter().position(|path| keys.starts_with(path)) {
            return Assembly::new(self, &self.paths[path], vec![path]);
        }
        let is_needed = |path: &usize| {
            let below = self.paths[*path].strip_prefix(keys);
            below.is_some_and(|below| chains.iter().any(|chain| chain.iter().zip(below).all(|(a, b)| a == b)))
        };
        Assembly::new(self, keys, (0..self.paths.len()).filter(is_needed).collect())
    }
}

impl Source {
    /// For the file's column at this position as it was given to the writer.
    ///
    /// # Errors
    /// As [`ShreddedColumn::find`].
    pub fn of_column(file: &Schema, position: usize) -> Result<Source> {
        let shredded = ShreddedColumn::find(file, position)?;
        Ok(shredded.map_or(Source::Column(position), |column| Source::Assembled(column.select_values(&[]))))
    }

    /// The positions of the file's columns that all of them need, in order.
    pub fn list_roots<'s>(sources: impl IntoIterator<Item = &'s Source>) -> Vec<usize> {
        let mut roots = Vec::new();
        for source in sources {
            match source {
                Source::Column(position) => roots.push(*position),
                Source::Assembled(assembly) => roots.extend(assembly.list_inputs()),
            }
        }
        roots.sort_unstable();
        roots.dedup();
        roots
    }

    /// Its values, given the file's columns at `roots`.
    ///
    /// # Errors
    /// As [`Assembly::evaluate`].
    pub fn read(&self, roots: &[usize], columns: &[ArrayRef]) -> Result<ArrayRef> {
        let find = |position: usize| columns[roots.partition_point(|root| *root < position)].clone();
        match self {
            Source::Column(position) => Ok(find(*position)),
            Source::Assembled(assembly) => assembly.evaluate(&assembly.list_inputs().map(find).collect::<Vec<_>>()),
        }
    }
}

/// Some columns of a part, as they were given to the writer.
pub(crate) struct Projection {
    schema: SchemaRef,
    sources: Vec<Source>,
    roots: Vec<usize>,
}

impl Projection {
    pub(crate) fn new(file: &Schema, is_wanted: impl Fn(&str) -> bool) -> Result<Projection> {
        let (mut fields, mut sources) = (Vec::new(), Vec::new());
        for (position, field) in file.fields().iter().enumerate() {
            if is_wanted(field.name()) && !field.metadata().contains_key(PATH_KEY) {
                let mut field = Field::clone(field);
                field.metadata_mut().remove(PREFIX_KEY);
                fields.push(field);
                sources.push(Source::of_column(file, position)?);
            }
        }
        Ok(Projection { schema: Arc::new(Schema::new(fields)), roots: Source::list_roots(&sources), sources })
    }

    /// The file's columns that it needs.
    pub(crate) fn roots(&self) -> &[usize] {
        &self.roots
    }

    pub(crate) fn apply(&self, stored: RecordBatch) -> Result<RecordBatch> {
        let columns = self.sources.iter().map(|source| source.read(&self.roots, stored.columns()));
        let options = RecordBatchOptions::new().with_row_count(Some(stored.num_rows()));
        Ok(RecordBatch::try_new_with_options(self.schema.clone(), columns.collect::<Result<_>>()?, &options)?)
    }
}
