//! `sys.detect('file')`: what a file would be read as, one row a column.

use std::sync::Arc;

use arrow::array::{ArrayRef, BooleanArray, ListArray, RecordBatch, StringViewArray};
use arrow::buffer::OffsetBuffer;
use arrow::datatypes::Schema;
use datafusion::catalog::TableProvider;
use datafusion::datasource::MemTable;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

use crate::Root;
use crate::bytes::encoding_name;
use crate::call::Call;
use crate::csv::NO_QUOTE;
use crate::source::{Options, Source};
use crate::table::report_guesses;

/// The preview of all files that the call names.
pub(crate) fn open(ctx: &QueryContext, root: &Root, call: &Call) -> Result<Arc<dyn TableProvider>> {
    let paths = root.list(&call.paths)?;
    let options = Options::new(call, paths.len())?;
    let mut rows: [Vec<Option<String>>; 7] = Default::default();
    let (mut headers, mut samples, mut lengths) = (Vec::new(), Vec::new(), Vec::new());
    let mut empty = None;
    for path in &paths {
        let file = Source::detect(root, path, call, &options)?;
        report_guesses(ctx, std::slice::from_ref(&file), &file.columns);
        if file.columns.is_empty() {
            empty.get_or_insert(file);
            continue;
        }
        let dialect = file.dialect();
        let delimiter = dialect.map(|d| match (d.blanks, d.delimiter) {
            (true, _) => "blanks".to_string(),
            (_, b'\t') => "\\t".to_string(),
            (_, delimiter) => char::from(delimiter).to_string(),
        });
        let encoding = file.encoding.map(encoding_name);
        for column in &file.columns {
            let cells = [
                Some(file.path.clone()),
                Some(column.name.clone()),
                column.refused.is_none().then(|| column.ty.to_string()),
                delimiter.clone(),
                dialect.filter(|d| d.quote != NO_QUOTE).map(|d| char::from(d.quote).to_string()),
                encoding.map(str::to_string),
                file.compression.map(str::to_string),
            ];
            rows.iter_mut().zip(cells).for_each(|(column, cell)| column.push(cell));
            headers.push(file.header());
            lengths.push(column.evidence.samples.len());
            samples.extend(column.evidence.samples.iter().cloned());
        }
    }
    if let (Some(file), true) = (&empty, headers.is_empty()) {
        return Err(file.empty_error());
    }
    let [files, names, types, delimiters, quotes, encodings, compressions] =
        rows.map(|cells| Arc::new(StringViewArray::from_iter(cells)) as ArrayRef);
    let item = Arc::new(SqlType::Text.field("item", true));
    let values = Arc::new(StringViewArray::from_iter_values(samples));
    let samples = ListArray::try_new(item, OffsetBuffer::from_lengths(lengths), values, None)?;
    let columns: Vec<(&str, SqlType, ArrayRef)> = vec![
        ("file", SqlType::Text, files),
        ("column_name", SqlType::Text, names),
        ("data_type", SqlType::Text, types),
        ("samples", SqlType::Array(Box::new(SqlType::Text)), Arc::new(samples)),
        ("delimiter", SqlType::Text, delimiters),
        ("quote", SqlType::Text, quotes),
        ("header", SqlType::Boolean, Arc::new(BooleanArray::from(headers))),
        ("encoding", SqlType::Text, encodings),
        ("compression", SqlType::Text, compressions),
    ];
    let schema = Arc::new(Schema::new(columns.iter().map(|(name, ty, _)| ty.field(name, true)).collect::<Vec<_>>()));
    let batch = RecordBatch::try_new(schema.clone(), columns.into_iter().map(|(.., array)| array).collect())?;
    Ok(Arc::new(MemTable::try_new(schema, vec![vec![batch]]).map_err(from_datafusion)?))
}
