//! Skips the row groups whose Bloom filters of lexemes show that no row satisfies `column @@ query`.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Array, RecordBatch, RecordBatchOptions};
use arrow::datatypes::Schema;
use datafusion::common::Result;
use datafusion::datasource::listing::PartitionedFile;
use datafusion::datasource::physical_plan::parquet::ParquetAccessPlan;
use datafusion::logical_expr::Operator;
use datafusion::physical_expr::expressions::{BinaryExpr, Column};
use datafusion::physical_expr::utils::{collect_columns, split_conjunction};
use datafusion::physical_expr::{PhysicalExpr, ScalarFunctionExpr};
use datafusion::physical_expr_common::physical_expr::is_volatile;
use parquet::arrow::async_reader::AsyncFileReader;
use sightline_storage::catalog::TableDef;
use sightline_storage::table::lexeme_filter::{LexemeFilter, indexed_columns, list_filters};
use sightline_types::codec::tsquery::{self, Node};
use sightline_types::extension::{ExtensionType, stored_bytes};

/// The names that the match operators have in a plan.
const MATCH_FUNCTIONS: [&str; 4] =
    ["tsvector @@ tsquery", "tsquery @@ tsvector", "tsvector @@@ tsquery", "tsquery @@@ tsvector"];
/// A longer chain of OR is not worth the attempt.
const ALTERNATIVES_MAX: usize = 64;

/// `column @@ query` for an indexed column and a constant.
#[derive(Debug)]
struct Search {
    stored_name: String,
    query: Vec<Node>,
}

/// What a scan's filter requires of indexed columns: in each list, at least one search matches.
#[derive(Debug)]
pub(crate) struct TextConditions(Vec<Vec<Search>>);

impl TextConditions {
    /// None if no index can help with the predicate.
    pub(crate) fn extract(def: &TableDef, predicate: &Arc<dyn PhysicalExpr>) -> Option<TextConditions> {
        indexed_columns(def).next()?;
        let conjuncts = split_conjunction(predicate).into_iter();
        let conditions = conjuncts.filter_map(|conjunct| list_alternatives(def, conjunct)).collect::<Vec<_>>();
        (!conditions.is_empty()).then_some(TextConditions(conditions))
    }

    /// The row groups of a part in which no row satisfies the conditions.
    pub(crate) async fn find_skippable(&self, part: &mut (dyn AsyncFileReader + Send)) -> Result<BTreeSet<usize>> {
        let footer = part.get_metadata(None).await?;
        let (mut groups, mut end) = (Vec::new(), 0);
        for group in footer.row_groups() {
            let start = end;
            end += group.num_rows().unsigned_abs();
            groups.push(start..end);
        }
        let mut skippable = BTreeSet::new();
        for alternatives in &self.0 {
            let mut refuted = (0..groups.len()).filter(|n| !skippable.contains(n)).collect::<Vec<_>>();
            for search in alternatives {
                // Ranges of rows without a match. Neighbours are merged, since a row group may have several filters.
                let mut absent: Vec<Range<u64>> = Vec::new();
                for filter in list_filters(&footer, &search.stored_name) {
                    let rows = filter.rows;
                    let is_needed = refuted.iter().any(|n| groups[*n].start < rows.end && rows.start < groups[*n].end);
                    if !is_needed {
                        continue;
                    }
                    let bits = part.get_bytes(filter.bytes).await?;
                    if LexemeFilter::new(&bits).may_match(&search.query) {
                        continue;
                    }
                    match absent.last_mut() {
                        Some(last) if last.end == rows.start => last.end = rows.end,
                        _ => absent.push(rows),
                    }
                }
                refuted.retain(|n| absent.iter().any(|a| a.start <= groups[*n].start && groups[*n].end <= a.end));
            }
            skippable.extend(refuted);
        }
        Ok(skippable)
    }
}

/// The file without some of its `count` row groups.
pub(crate) fn skip_row_groups(file: PartitionedFile, count: usize, skipped: &BTreeSet<usize>) -> PartitionedFile {
    let mut plan = file.extension::<ParquetAccessPlan>().cloned().unwrap_or_else(|| ParquetAccessPlan::new_all(count));
    skipped.iter().for_each(|group| plan.skip(*group));
    file.with_extension(plan)
}

/// The searches that a condition joins with OR, if it consists of nothing else.
fn list_alternatives(def: &TableDef, condition: &Arc<dyn PhysicalExpr>) -> Option<Vec<Search>> {
    let (mut pending, mut searches) = (vec![condition], Vec::new());
    while let Some(expr) = pending.pop() {
        match expr.downcast_ref::<BinaryExpr>() {
            Some(binary) if *binary.op() == Operator::Or => pending.extend([binary.left(), binary.right()]),
            _ => searches.push(find_search(def, expr)?),
        }
    }
    (searches.len() <= ALTERNATIVES_MAX).then_some(searches)
}

fn find_search(def: &TableDef, expr: &Arc<dyn PhysicalExpr>) -> Option<Search> {
    let call = expr.downcast_ref::<ScalarFunctionExpr>().filter(|call| MATCH_FUNCTIONS.contains(&call.name()))?;
    let [left, right] = call.args() else { return None };
    let (column, query) = if left.is::<Column>() { (left, right) } else { (right, left) };
    let name = column.downcast_ref::<Column>()?.name();
    let stored_name = indexed_columns(def).find(|column| column.name == name)?.stored_name.clone();
    Some(Search { stored_name, query: evaluate_query(query)? })
}

/// The value of a constant `tsquery`. A cached plan has not folded the functions of its parameters.
fn evaluate_query(expr: &Arc<dyn PhysicalExpr>) -> Option<Vec<Node>> {
    if !collect_columns(expr).is_empty() || is_volatile(expr) {
        return None;
    }
    let options = RecordBatchOptions::new().with_row_count(Some(1));
    let row = RecordBatch::try_new_with_options(Arc::new(Schema::empty()), Vec::new(), &options).ok()?;
    // The filter itself reports an error.
    let value = expr.evaluate(&row).ok()?.into_array(1).ok()?;
    if ExtensionType::from_arrow(value.data_type()) != Some(ExtensionType::TsQuery) || value.is_null(0) {
        return None;
    }
    tsquery::decode(stored_bytes(value.as_ref()).value(0)).ok()
}
