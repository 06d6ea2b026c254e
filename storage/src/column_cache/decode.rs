//! Decodes one column of a part, a row group at a time, on threads that may block.

use std::collections::VecDeque;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, BooleanArray};
use arrow::compute::filter;
use arrow::datatypes::DataType;
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ParquetRecordBatchReader};
use sightline_parts::stats::{chunk_bounds, has_order};
use sightline_types::codec::float::normalize_nans;
use tokio::sync::Semaphore;

use super::chunks::{CHUNK_ROWS, Chunk, Zones, chunks};
use super::derived::{Derivation, Wanted};
use super::dictionary::{keep_dictionary, request_dictionaries};
use super::intern::intern;
use super::values::Values;
use crate::catalog::ColumnDef;
use crate::error::{Error, Result};
use crate::kv::damaged;
use crate::table::memory::{detached, held_by};
use crate::table::read::{locate_column, open_roots, wrong};
use crate::table::shredding::{ShreddedColumn, Source};
use crate::table::stored::{converted, missing_value, repeated};
use crate::table::{PartMeta, PartStore};

/// Deriving takes much longer than reading, and the shares of a scan wait for it. So this many row groups overlap.
const DERIVING_TASKS: usize = 2;
/// The most row groups of a column that are decoded and not yet counted.
const TASKS_MAX: usize = 4;

/// The chunks of a column, and what is known of each.
pub(super) struct Decoded {
    pub(super) chunks: Vec<Values>,
    pub(super) nulls: Vec<u64>,
    pub(super) zones: Option<Zones>,
}

/// One chunk.
#[derive(Clone)]
struct Piece {
    values: Values,
    nulls: u64,
    bounds: Option<ArrayRef>,
}

/// Turns the chunks of one row group into the pieces of one wanted column.
#[derive(Clone)]
struct Encoder {
    derivation: Option<Arc<dyn Derivation>>,
    is_ordered: bool,
    /// Chunks of text wait for the end of the row group, so that they can share a dictionary.
    texts: Vec<ArrayRef>,
    pieces: Vec<Piece>,
}

/// Decodes columns that have the same stored column, in one pass over it. `take` is asked for the memory of each row group of
/// each column, with its position in `wanted`. When it refuses, there is no result. Each permit that is free in `cores` decodes
/// one more row group at the same time.
///
/// # Errors
/// 58030 from the store; XX001 if the part is damaged.
pub(super) async fn decode(
    store: &PartStore,
    part: &PartMeta,
    footer: &ArrowReaderMetadata,
    wanted: &[Wanted<'_>],
    cores: Option<&Arc<Semaphore>>,
    mut take: impl FnMut(usize, u64) -> bool,
) -> Result<Option<Vec<Decoded>>> {
    let Some(column) = wanted.first().map(|first| first.stored) else { return Ok(Some(Vec::new())) };
    let (chunks, mut encoders) = (chunks(&part.row_groups), wanted.iter().map(Encoder::new).collect::<Vec<_>>());
    let mut columns = vec![Vec::new(); wanted.len()];
    if part.columns.iter().any(|stats| stats.column == column.id) {
        let position = locate_column(part, footer, &column.stored_name)?;
        let shredded = ShreddedColumn::find(footer.schema(), position)?;
        let choose = |encoder: &mut Encoder| shredded.as_ref().map_or(Source::Column(position), |s| encoder.narrow(s));
        let sources = encoders.iter_mut().map(choose).collect::<Arc<[_]>>();
        let footer = request_dictionaries(footer, &list_unchanged_texts(column, &sources, &encoders))?;
        let mut reader = open_roots(store, part, &footer, &Source::list_roots(sources.iter()), CHUNK_ROWS)?;
        let is_derived = shredded.is_some() || wanted.iter().any(|wanted| wanted.derived.is_some());
        let own_tasks = if is_derived { DERIVING_TASKS } else { 1 };
        let mut tasks = VecDeque::new();
        loop {
            while tasks.len() < TASKS_MAX {
                let idle = cores.filter(|_| tasks.len() >= own_tasks).and_then(|c| c.clone().try_acquire_owned().ok());
                if tasks.len() >= own_tasks && idle.is_none() {
                    break;
                }
                let Some(row_group) = reader.next_row_group().await.map_err(|e| wrong(&part.path, e))? else { break };
                let (ty, sources, encoders) = (column.ty.arrow(), sources.clone(), encoders.clone());
                tasks.push_back(tokio::task::spawn_blocking(move || {
                    let _idle = idle;
                    decode_row_group(row_group, &ty, &sources, encoders)
                }));
            }
            let Some(task) = tasks.pop_front() else { break };
            let decoded = task.await.map_err(|e| Error::internal("decoding of a part failed").source(e))??;
            for (position, pieces) in decoded.into_iter().enumerate() {
                if !take(position, held_by(&pieces.iter().flat_map(|piece| piece.values.arrays()).collect::<Vec<_>>()))
                {
                    return Ok(None);
                }
                columns[position].extend(pieces);
            }
        }
    } else {
        // The part is older than the column: all chunks are slices of one.
        for (position, encoder) in encoders.iter().enumerate() {
            let value = encoder.compute(missing_value(column)?)?;
            let all = repeated(&value, CHUNK_ROWS)?;
            if !take(position, held_by(std::slice::from_ref(&all))) {
                return Ok(None);
            }
            let bounds = if encoder.is_ordered { chunk_bounds(&value)? } else { None };
            columns[position].extend(chunks.iter().map(|chunk| {
                let values = all.slice(0, chunk.rows);
                Piece { nulls: values.null_count() as u64, values: Values::Plain(values), bounds: bounds.clone() }
            }));
        }
    }
    columns.into_iter().map(|pieces| assemble_column(pieces, &chunks, part)).collect::<Result<_>>().map(Some)
}

/// The file's columns of text that are cached as they are, and that nothing is computed from.
fn list_unchanged_texts(column: &ColumnDef, sources: &[Source], encoders: &[Encoder]) -> Vec<usize> {
    let is_computed =
        |(source, encoder): &(&Source, &Encoder)| encoder.derivation.is_some() || !matches!(source, Source::Column(_));
    let computed = Source::list_roots(sources.iter().zip(encoders).filter(is_computed).map(|(source, _)| source));
    let mut roots = Source::list_roots(sources);
    roots.retain(|root| column.ty.arrow() == DataType::Utf8View && !computed.contains(root));
    roots
}

fn assemble_column(pieces: Vec<Piece>, chunks: &[Chunk], part: &PartMeta) -> Result<Decoded> {
    if !pieces.iter().map(|piece| piece.values.len()).eq(chunks.iter().map(|chunk| chunk.rows)) {
        return Err(damaged(&format!("part {}", part.path)));
    }
    let zones = Zones::new(&pieces.iter().map(|piece| piece.bounds.as_ref()).collect::<Vec<_>>())?;
    let (chunks, nulls) = pieces.into_iter().map(|piece| (piece.values, piece.nulls)).unzip();
    Ok(Decoded { chunks, nulls, zones })
}

fn decode_row_group(
    row_group: ParquetRecordBatchReader,
    ty: &DataType,
    sources: &[Source],
    mut encoders: Vec<Encoder>,
) -> Result<Vec<Vec<Piece>>> {
    let roots = Source::list_roots(sources);
    for batch in row_group {
        let batch = batch?;
        let read = |source: &Source| match source.read(&roots, batch.columns())? {
            coded if is_coded(&coded) => Ok(coded),
            stored => converted(&stored, ty).map(normalize_nans),
        };
        let inputs = sources.iter().map(read).collect::<Result<Vec<_>>>()?;
        // An array cannot shrink while it has another reference.
        drop(batch);
        encoders.iter_mut().zip(inputs).try_for_each(|(encoder, stored)| encoder.push(stored))?;
    }
    encoders.into_iter().map(Encoder::finish).collect()
}

fn is_coded(array: &ArrayRef) -> bool {
    matches!(array.data_type(), DataType::Dictionary(..))
}

impl Encoder {
    fn new(wanted: &Wanted<'_>) -> Encoder {
        let derivation = wanted.derived.map(|derived| derived.derivation.clone());
        Encoder { derivation, is_ordered: has_order(wanted.ty()), texts: Vec::new(), pieces: Vec::new() }
    }

    /// Chooses what it reads of shredded documents.
    fn narrow(&mut self, documents: &ShreddedColumn<'_>) -> Source {
        let Some(derivation) = &self.derivation else { return Source::Assembled(documents.select_values(&[])) };
        let (source, rest) = derivation.narrow(documents);
        self.derivation = rest;
        source
    }

    fn compute(&self, stored: ArrayRef) -> Result<ArrayRef> {
        match &self.derivation {
            Some(derivation) => derivation.derive(&stored),
            None => Ok(stored),
        }
    }

    fn push(&mut self, stored: ArrayRef) -> Result<()> {
        let array = self.compute(stored)?;
        if *array.data_type() == DataType::Utf8View || is_coded(&array) {
            self.texts.push(array);
            return Ok(());
        }
        let nulls = array.null_count();
        match Values::narrow(array) {
            Values::Plain(array) => self.add_piece(Values::Plain(detached(vec![array]).remove(0)), nulls),
            narrow => self.add_piece(narrow, nulls),
        }
    }

    fn add_piece(&mut self, values: Values, nulls: usize) -> Result<()> {
        let bounds = if self.is_ordered { find_bounds(&values)? } else { None };
        self.pieces.push(Piece { values, nulls: nulls as u64, bounds });
        Ok(())
    }

    fn finish(mut self) -> Result<Vec<Piece>> {
        let texts = std::mem::take(&mut self.texts);
        let encoded = if texts.first().is_some_and(is_coded) { keep_dictionary(&texts)? } else { intern(&texts)? };
        for (values, text) in encoded.into_iter().zip(&texts) {
            self.add_piece(values, text.null_count())?;
        }
        Ok(self.pieces)
    }
}

/// The least and the greatest value, computed on the compact form.
fn find_bounds(values: &Values) -> Result<Option<ArrayRef>> {
    match values {
        Values::Plain(array) => chunk_bounds(array),
        Values::Narrow { numbers, ty } => {
            let bounds = chunk_bounds(numbers)?.map(|numbers| Values::Narrow { numbers, ty: ty.clone() });
            Ok(bounds.map(|bounds| bounds.to_array()).transpose()?)
        }
        Values::Coded { codes, dictionary } => {
            let mut used = vec![false; dictionary.len()];
            codes.values().iter().for_each(|code| used[usize::from(*code)] = true);
            chunk_bounds(&filter(dictionary, &BooleanArray::from(used))?)
        }
    }
}
