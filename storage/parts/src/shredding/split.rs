//! Splits documents into templates and the values of paths.

use std::borrow::Cow;
use std::sync::Arc;

use arrow::array::{
    Array, ArrayBuilder, ArrayRef, AsArray, RecordBatch, StringViewArray, StringViewBuilder, UInt32Array,
};
use arrow::compute::take;
use arrow::datatypes::{Field, Schema, SchemaRef};
use sightline_catalog::TableDef;
use sightline_types::error::Result;
use sightline_types::json::lexer::unescape;
use sightline_types::json::value::{key_order, write_text};
use sightline_types::json::walk::list_members;
use sightline_types::sql_type::SqlType;

use super::choice::{choose_paths, list_candidates};
use super::{Marker, PATH_KEY, PREFIX_KEY, VERBATIM, find_marker};
use crate::properties::fits_dictionary;

/// The most paths of a column, and of a part. A marker can number 256.
const COLUMN_PATHS_MAX: usize = 128;
const PART_PATHS_MAX: usize = 256;
/// About so many documents decide on the paths and their encodings.
const SAMPLE_ROWS: usize = 2048;
/// The most rows and bytes that are split at a time.
const STEP_ROWS: u64 = 1024;
const STEP_BYTES: u64 = 2 << 20;

/// Turns rows into the columns of one part's file.
pub(crate) struct Shredder {
    schema: SchemaRef,
    documents: Vec<DocumentSplitter>,
}

/// Splits the documents of one column.
pub(crate) struct DocumentSplitter {
    /// The stored name and the position of the column.
    pub(crate) name: String,
    position: usize,
    /// Begins the names of its path columns. A stored name that begins with `_` has a `#`, so they are unique.
    prefix: String,
    root: Vec<Member>,
    /// Some values of each path.
    samples: Vec<ArrayRef>,
}

/// A key that paths go through. Those of one object are in the order of `jsonb`.
struct Member {
    /// In its quotes.
    key: String,
    target: Target,
}

enum Target {
    /// The number of the path that ends here.
    Path(usize),
    Object(Vec<Member>),
}

impl Shredder {
    /// Leaves rows as they are.
    pub(crate) fn none(schema: &SchemaRef) -> Shredder {
        Shredder { schema: schema.clone(), documents: Vec::new() }
    }

    /// For a part of so many rows with this schema and this sample.
    pub(crate) fn choose(def: &TableDef, schema: &SchemaRef, sample: &RecordBatch, rows: usize) -> Result<Shredder> {
        let mut fields = schema.fields().iter().map(|field| Field::clone(field)).collect::<Vec<_>>();
        // An odd step meets both of two shapes that alternate.
        let spread = (0..sample.num_rows() as u32).step_by((sample.num_rows() / SAMPLE_ROWS) | 1);
        let (spread, mut documents) = (UInt32Array::from_iter_values(spread), Vec::new());
        for column in list_candidates(def, rows as u64) {
            let position = schema.index_of(&column.stored_name)?;
            // Documents that repeat, such as the labels of metrics, are smallest in a dictionary of their own.
            if fits_dictionary(sample.column(position), rows)? {
                continue;
            }
            let sample = take(sample.column(position), &spread, None)?;
            let room = PART_PATHS_MAX - (fields.len() - schema.fields().len());
            let paths = choose_paths(sample.as_string_view(), rows, room.min(COLUMN_PATHS_MAX));
            if paths.is_empty() {
                continue;
            }
            let prefix = format!("_{}_", column.id);
            fields[position].metadata_mut().insert(PREFIX_KEY.to_string(), prefix.clone());
            fields.extend(paths.iter().enumerate().map(|(number, keys)| describe_path(&prefix, number, keys)));
            let root = build_members(&paths, 0, 0);
            let (_, samples) = split_documents(&root, paths.len(), sample.as_string_view());
            documents.push(DocumentSplitter { name: column.stored_name.clone(), position, prefix, root, samples });
        }
        Ok(Shredder { schema: Arc::new(Schema::new(fields)), documents })
    }

    /// Of the file.
    pub(crate) fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }

    pub(crate) fn list_documents(&self) -> impl Iterator<Item = &DocumentSplitter> {
        self.documents.iter()
    }

    /// How many rows of this size [`split`](Shredder::split) should get at a time.
    pub(crate) fn count_step_rows(&self, row_bytes: u64) -> usize {
        if self.documents.is_empty() {
            usize::MAX
        } else {
            (STEP_BYTES / row_bytes.max(1)).clamp(1, STEP_ROWS) as usize
        }
    }

    /// About what its samples and one step take.
    pub(crate) fn memory_size(&self) -> u64 {
        let samples = self.documents.iter().flat_map(|documents| &documents.samples);
        let bytes = samples.map(|sample| sample.get_array_memory_size() as u64).sum::<u64>();
        bytes + bytes.min(2 * STEP_BYTES)
    }

    pub(crate) fn split(&self, rows: &RecordBatch) -> Result<RecordBatch> {
        if self.documents.is_empty() {
            return Ok(rows.clone());
        }
        let mut columns = rows.columns().to_vec();
        for DocumentSplitter { position, root, samples, .. } in &self.documents {
            let (templates, values) = split_documents(root, samples.len(), rows.column(*position).as_string_view());
            columns[*position] = templates;
            columns.extend(values);
        }
        Ok(RecordBatch::try_new(self.schema(), columns)?)
    }
}

impl DocumentSplitter {
    /// The name of each path column, and some of its values.
    pub(crate) fn list_path_samples(&self) -> impl Iterator<Item = (String, &ArrayRef)> {
        self.samples.iter().enumerate().map(|(number, sample)| (format!("{}{number}", self.prefix), sample))
    }
}

fn describe_path(prefix: &str, number: usize, keys: &[String]) -> Field {
    let mut field = SqlType::Text.field(&format!("{prefix}{number}"), true);
    field.metadata_mut().insert(PATH_KEY.to_string(), format!("\"{}\"", keys.join("\".\"")));
    field
}

/// The members at `depth` of sorted paths that agree up to there, and whose numbers begin at `first`.
fn build_members(paths: &[Vec<String>], depth: usize, mut first: usize) -> Vec<Member> {
    let mut members = Vec::new();
    for group in paths.chunk_by(|a, b| a[depth] == b[depth]) {
        let ends = group[0].len() == depth + 1;
        assert!(!ends || group.len() == 1, "no path is the beginning of another");
        let target = if ends { Target::Path(first) } else { Target::Object(build_members(group, depth + 1, first)) };
        members.push(Member { key: format!("\"{}\"", group[0][depth]), target });
        first += group.len();
    }
    members.sort_unstable_by(|a, b| key_order(&a.key, &b.key));
    members
}

/// The templates, and an array for each path.
fn split_documents(root: &[Member], paths: usize, documents: &StringViewArray) -> (ArrayRef, Vec<ArrayRef>) {
    let create_builder = || StringViewBuilder::with_capacity(documents.len());
    let values = std::iter::repeat_with(create_builder).take(paths).collect();
    let mut output = Output { values, row: 0, template: String::new(), rest: "", scratch: String::new() };
    let mut templates = create_builder();
    for (row, document) in documents.iter().enumerate() {
        output.row = row;
        templates.append_option(document.map(|document| output.split_document(root, document)));
    }
    let finish = |mut builder: StringViewBuilder| {
        pad(&mut builder, documents.len());
        Arc::new(builder.finish()) as ArrayRef
    };
    (finish(templates), output.values.into_iter().map(finish).collect())
}

fn pad(builder: &mut StringViewBuilder, rows: usize) {
    (builder.len()..rows).for_each(|_| builder.append_null());
}

/// Collects the values of a batch, and the template of its current document.
struct Output<'a> {
    values: Vec<StringViewBuilder>,
    row: usize,
    template: String,
    /// The end of the document, which is not in the template yet.
    rest: &'a str,
    scratch: String,
}

impl<'a> Output<'a> {
    fn split_document(&mut self, root: &[Member], document: &'a str) -> &str {
        self.template.clear();
        self.rest = document;
        if find_marker(document.as_bytes()).is_some() || document.starts_with(VERBATIM) {
            self.template.push(VERBATIM);
        } else {
            self.split_object(root, document);
        }
        self.template.push_str(self.rest);
        &self.template
    }

    fn split_object(&mut self, members: &[Member], text: &'a str) {
        let mut next = 0;
        for (key, value) in list_members(text).into_iter().flatten() {
            let search = || members.binary_search_by(|member| key_order(&member.key, key));
            let is_next = members.get(next).is_some_and(|member| member.key == key);
            let Ok(found) = (if is_next { Ok(next) } else { search() }) else { continue };
            next = found + 1;
            match &members[found].target {
                Target::Path(path) => self.move_value(*path, value),
                Target::Object(members) => self.split_object(members, value),
            }
        }
    }

    fn move_value(&mut self, path: usize, written: &'a str) {
        // Only `json` can have a key twice, but not even that may shift the rows of a column.
        if written == "null" || self.values[path].len() > self.row {
            return;
        }
        let Some((text, marker)) = self.decode_value(written) else { return };
        pad(&mut self.values[path], self.row);
        self.values[path].append_value(text);
        let Some(marker) = marker else { return };
        let start = written.as_ptr().addr() - self.rest.as_ptr().addr();
        let digit = |n: usize| char::from(b"0123456789abcdef"[n % 16]);
        self.template.push_str(&self.rest[..start]);
        self.template.extend(['"', char::from(marker as u8), digit(path / 16), digit(path), '"']);
        self.rest = &self.rest[start + written.len()..];
    }

    /// What `->>` makes of a value, and the marker that restores it if there is one.
    fn decode_value(&mut self, written: &'a str) -> Option<(Cow<'a, str>, Option<Marker>)> {
        let Some(inner) = written.strip_prefix('"').and_then(|open| open.strip_suffix('"')) else {
            return Some((written.into(), Some(Marker::Bare)));
        };
        if !inner.as_bytes().contains(&b'\\') {
            return Some((inner.into(), Some(Marker::Quoted)));
        }
        let text = unescape(written).ok()?;
        self.scratch.clear();
        write_text(&mut self.scratch, &text);
        Some((text, (self.scratch == written).then_some(Marker::Escaped)))
    }
}
