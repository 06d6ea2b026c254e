//! Bloom filters of the lexemes in a `tsvector` column with a `gin` index.
//!
//! A filter covers a range of a part's rows, normally one row group. The filters lie between the row groups, where other
//! readers of Parquet ignore them, and the footer lists them. A filter also holds the first 3 and 6 bytes of each lexeme,
//! for prefix searches; a Han character has three bytes.

use std::io::Write;
use std::ops::Range;

use arrow::array::RecordBatch;
use hashbrown::HashSet;
use parquet::arrow::ArrowWriter;
use parquet::bloom_filter::Sbbf;
use parquet::file::metadata::{KeyValue, ParquetMetaData};
use sightline_catalog::{ColumnDef, TableDef};
use sightline_types::codec::tsquery::{Node, Term};
use sightline_types::codec::tsvector::entries;
use sightline_types::error::Result;
use sightline_types::extension::{ExtensionType, stored_bytes};

/// The rows of a row group in a table with such an index. Larger groups would contain nearly every word.
pub(super) const INDEXED_GROUP_ROWS: usize = 16 * 1024;
/// A filter ends early when its distinct lexemes take this much memory.
const PENDING_BYTES_MAX: usize = 8 << 20;
/// The memory of a pending lexeme, apart from its text.
const LEXEME_OVERHEAD: usize = 48;
const FALSE_POSITIVE_RATE: f64 = 0.01;
/// Stored filters depend on these lengths.
const PREFIX_BYTES: [usize; 2] = [6, 3];

/// The columns that get filters.
pub fn indexed_columns(def: &TableDef) -> impl Iterator<Item = &ColumnDef> {
    def.columns.iter().filter(|column| {
        column.ty.extension() == Some(ExtensionType::TsVector)
            && def
                .indexes
                .iter()
                .filter(|index| matches!(index.method.as_str(), "gin" | "gist"))
                .any(|index| index.columns.iter().any(|key| key.column() == Some(column.id)))
    })
}

fn footer_key(stored_name: &str) -> String {
    format!("sightline.lexemes.{stored_name}")
}

/// No lexeme has a zero byte, so a prefix cannot be taken for one.
fn prefix_key(prefix: &[u8]) -> Vec<u8> {
    [prefix, &[0]].concat()
}

/// Writes the filters of one column.
pub(super) struct FilterWriter {
    stored_name: String,
    /// The rows since the last filter, and their lexemes.
    rows: Range<u64>,
    lexemes: HashSet<Box<[u8]>>,
    pending_bytes: usize,
    /// The four numbers of each [`FilterLocation`] so far.
    locations: Vec<String>,
}

impl FilterWriter {
    pub(super) fn new(column: &ColumnDef) -> FilterWriter {
        let stored_name = column.stored_name.clone();
        FilterWriter { stored_name, rows: 0..0, lexemes: HashSet::new(), pending_bytes: 0, locations: Vec::new() }
    }

    pub(super) fn memory_size(&self) -> usize {
        self.pending_bytes
    }

    /// Adds the part's next rows.
    pub(super) fn add<W: Write + Send>(&mut self, batch: &RecordBatch, part: &mut ArrowWriter<W>) -> Result<()> {
        let column = batch.column(batch.schema_ref().index_of(&self.stored_name)?);
        for value in &stored_bytes(column.as_ref()) {
            for entry in entries(value.unwrap_or_default()) {
                if !self.lexemes.contains(entry.lexeme) {
                    self.lexemes.insert(entry.lexeme.into());
                    self.pending_bytes += entry.lexeme.len() + LEXEME_OVERHEAD;
                }
            }
            self.rows.end += 1;
            if self.rows.end.is_multiple_of(INDEXED_GROUP_ROWS as u64) || self.pending_bytes >= PENDING_BYTES_MAX {
                self.write_filter(part)?;
            }
        }
        Ok(())
    }

    fn write_filter<W: Write + Send>(&mut self, part: &mut ArrowWriter<W>) -> Result<()> {
        let keys = (self.lexemes.len() * (1 + PREFIX_BYTES.len())).max(1);
        let mut filter = Sbbf::new_with_ndv_fpp(keys as u64, FALSE_POSITIVE_RATE)?;
        for lexeme in self.lexemes.drain() {
            filter.insert::<[u8]>(&lexeme);
            for prefix in PREFIX_BYTES.into_iter().filter_map(|length| lexeme.get(..length)) {
                filter.insert::<[u8]>(&prefix_key(prefix));
            }
        }
        filter.fold_to_target_fpp(FALSE_POSITIVE_RATE);
        let mut bits = Vec::new();
        filter.write_bitset(&mut bits)?;
        let start = part.bytes_written();
        part.write_all(&bits)?;
        self.locations.push(format!("{} {} {start} {}", self.rows.start, self.rows.end, start + bits.len()));
        (self.rows.start, self.pending_bytes) = (self.rows.end, 0);
        Ok(())
    }

    /// Writes the last filter, and lists all of them in the footer.
    pub(super) fn finish<W: Write + Send>(mut self, part: &mut ArrowWriter<W>) -> Result<()> {
        if !self.rows.is_empty() {
            self.write_filter(part)?;
        }
        part.append_key_value_metadata(KeyValue::new(footer_key(&self.stored_name), self.locations.join(",")));
        Ok(())
    }
}

/// Which rows of a part a filter covers, and where in the file it is.
#[derive(Clone, Debug)]
pub struct FilterLocation {
    pub rows: Range<u64>,
    pub bytes: Range<u64>,
}

/// The filters of a column, in the order of their rows. A part that is older than the index has none.
pub fn list_filters(footer: &ParquetMetaData, stored_name: &str) -> Vec<FilterLocation> {
    let key = footer_key(stored_name);
    let entry = footer.file_metadata().key_value_metadata().into_iter().flatten().find(|entry| entry.key == key);
    let parse = |text: &str| {
        let numbers = text.split(' ').map(|n| n.parse().ok()).collect::<Option<Vec<u64>>>()?;
        let [first, end, from, to] = <[u64; 4]>::try_from(numbers).ok()?;
        (from < to && (to - from).is_multiple_of(32)).then_some(FilterLocation { rows: first..end, bytes: from..to })
    };
    entry.and_then(|entry| entry.value.as_deref()).unwrap_or_default().split(',').filter_map(parse).collect()
}

/// One filter, read from its [`FilterLocation::bytes`].
pub struct LexemeFilter(Sbbf);

impl LexemeFilter {
    pub fn new(bits: &[u8]) -> LexemeFilter {
        LexemeFilter(Sbbf::new(bits))
    }

    /// False only if none of the filter's rows matches the query.
    pub fn may_match(&self, query: &[Node]) -> bool {
        let mut operands: Vec<bool> = Vec::new();
        for node in query {
            let mut taken = operands.drain(operands.len().saturating_sub(node.arity())..);
            let result = match node {
                Node::Term(term) => self.may_contain(term),
                // A lexeme in one row says nothing about the others.
                Node::Not => true,
                Node::And | Node::Phrase(_) => taken.all(|operand| operand),
                Node::Or => taken.any(|operand| operand),
            };
            drop(taken);
            operands.push(result);
        }
        operands.pop().unwrap_or(false)
    }

    fn may_contain(&self, term: &Term) -> bool {
        let lexeme = term.lexeme.as_bytes();
        if !term.is_prefix {
            return self.0.check::<[u8]>(lexeme);
        }
        let prefix = PREFIX_BYTES.into_iter().find_map(|length| lexeme.get(..length));
        prefix.is_none_or(|prefix| self.0.check::<[u8]>(&prefix_key(prefix)))
    }
}
