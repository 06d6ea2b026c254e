//! Keeps the dictionaries of Parquet's row groups, so that their text is neither expanded nor hashed again.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, StringArray, StringViewArray, UInt16Array};
use arrow::compute::cast;
use arrow::datatypes::{DataType, FieldRef, Int32Type, Schema};
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions};
use parquet::basic::Encoding;
use parquet::file::metadata::RowGroupMetaData;

use super::intern::intern;
use super::values::Values;
use crate::error::Result;

/// A footer whose readers return dictionary arrays for those of the `roots` that are text with a dictionary in all pages.
pub(super) fn request_dictionaries(footer: &ArrowReaderMetadata, roots: &[usize]) -> Result<ArrowReaderMetadata> {
    let roots = roots.iter().copied().filter(|root| has_dictionaries(footer, *root)).collect::<Vec<_>>();
    if roots.is_empty() {
        return Ok(footer.clone());
    }
    let mut fields: Vec<FieldRef> = footer.schema().fields().to_vec();
    for root in roots {
        let coded = DataType::Dictionary(DataType::Int32.into(), DataType::Utf8.into());
        fields[root] = Arc::new(fields[root].as_ref().clone().with_data_type(coded));
    }
    let schema = Arc::new(Schema::new_with_metadata(fields, footer.schema().metadata().clone()));
    Ok(ArrowReaderMetadata::try_new(footer.metadata().clone(), ArrowReaderOptions::new().with_schema(schema))?)
}

fn has_dictionaries(footer: &ArrowReaderMetadata, root: usize) -> bool {
    let schema = footer.parquet_schema();
    let Some(leaf) = (0..schema.num_columns()).find(|leaf| schema.get_column_root_idx(*leaf) == root) else {
        return false;
    };
    let is_coded = |group: &RowGroupMetaData| {
        group.column(leaf).page_encoding_stats_mask().is_some_and(|pages| pages.is_only(Encoding::RLE_DICTIONARY))
    };
    *footer.schema().field(root).data_type() == DataType::Utf8View
        && footer.metadata().row_groups().iter().all(is_coded)
}

/// Encodes the chunks of one row group, which are dictionary arrays.
pub(super) fn keep_dictionary(chunks: &[ArrayRef]) -> Result<Vec<Values>> {
    let Some(entries) = find_shared_entries(chunks).filter(|entries| entries.len() <= usize::from(u16::MAX)) else {
        return intern(&chunks.iter().map(|chunk| cast(chunk, &DataType::Utf8View)).collect::<Result<Vec<_>, _>>()?);
    };
    let null = chunks.iter().any(|chunk| chunk.null_count() > 0).then_some(None);
    // The builder's last block has room to spare.
    let dictionary: ArrayRef = Arc::new(entries.iter().chain(null).collect::<StringViewArray>().gc());
    let encode = |chunk: &ArrayRef| {
        let keys = chunk.as_dictionary::<Int32Type>().keys();
        let mut codes = keys.values().iter().map(|key| *key as u16).collect::<Vec<_>>();
        if let Some(nulls) = keys.nulls() {
            (!nulls.inner()).set_indices().for_each(|row| codes[row] = entries.len() as u16);
        }
        Values::Coded { codes: UInt16Array::from(codes), dictionary: dictionary.clone() }
    };
    Ok(chunks.iter().map(encode).collect())
}

/// The dictionary of all chunks that have a value, if they have the same.
fn find_shared_entries(chunks: &[ArrayRef]) -> Option<&StringArray> {
    let filled = chunks.iter().filter(|chunk| chunk.null_count() < chunk.len());
    let mut all = filled.map(|chunk| chunk.as_dictionary::<Int32Type>().values().as_string::<i32>());
    let first = all.next()?;
    all.all(|other| other.offsets().ptr_eq(first.offsets()) && other.values().ptr_eq(first.values())).then_some(first)
}
