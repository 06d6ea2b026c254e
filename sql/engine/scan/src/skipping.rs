//! Whether Parquet can skip most of a part for a filter. If not, a scan may as well decode the part into the column cache.
//!
//! The form of a condition tells whether few rows pass. Only the footer tells whether those rows lie together.

use std::collections::{BTreeSet, HashSet};

use arrow::array::{ArrayRef, BooleanArray};
use arrow::datatypes::SchemaRef;
use datafusion::common::pruning::PruningStatistics;
use datafusion::common::{self, Result, ScalarValue, Statistics};
use datafusion::logical_expr::Operator;
use datafusion::physical_expr::expressions::{BinaryExpr, Column, InListExpr};
use datafusion::physical_expr::utils::{collect_columns, conjunction};
use datafusion::physical_expr_common::physical_expr::snapshot_physical_expr;
use parquet::arrow::arrow_reader::statistics::StatisticsConverter;
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions};
use parquet::arrow::async_reader::AsyncFileReader;
use sightline_functions::error::to_datafusion;
use sightline_storage::catalog::{ColumnDef, TableDef};
use sightline_storage::table::stored::converted;

use crate::filter::range::{ValueRange, extract_ranges, to_key};
use crate::filter::{Expr, split_conjuncts};
use crate::zones::Pruner;

/// A range that covers less than this share of a part's values is selective.
const NARROW_SHARE: f64 = 0.02;
/// Parquet is faster if it reads at most one page in so many.
const PAGES_FRACTION: usize = 3;

/// The stored columns of which a filter wants few values.
pub(crate) struct SelectiveColumns(Vec<SelectiveColumn>);

struct SelectiveColumn {
    def: ColumnDef,
    /// For the conditions on this column alone.
    pruner: Pruner,
    /// A bloom filter could answer one of them.
    has_lookup: bool,
}

impl SelectiveColumns {
    /// `statistics` are those of a part. Dynamic filters count as they are now.
    pub(crate) fn find(predicate: Expr, def: &TableDef, schema: &SchemaRef, statistics: &Statistics) -> Result<Self> {
        let conjuncts = split_conjuncts(&[snapshot_physical_expr(predicate)?]);
        let looked_up = conjuncts.iter().filter_map(find_looked_up_column).collect::<BTreeSet<_>>();
        let (ranges, _) = extract_ranges(conjuncts.clone(), schema);
        let narrow = ranges.iter().filter(|range| is_narrow(range, statistics) == Some(true)).map(|range| range.column);
        let describe = |position: usize| {
            let is_own = |conjunct: &&Expr| collect_columns(conjunct).iter().map(Column::index).eq([position]);
            Some(SelectiveColumn {
                def: def.columns.get(position)?.clone(),
                pruner: Pruner::new(conjunction(conjuncts.iter().filter(is_own).cloned()), schema.clone()),
                has_lookup: looked_up.contains(&position),
            })
        };
        let positions = narrow.chain(looked_up.iter().copied()).collect::<BTreeSet<_>>();
        Ok(SelectiveColumns(positions.into_iter().filter_map(describe).collect()))
    }

    /// Whether bounds rule out most pages of a part, or a bloom filter may.
    pub(crate) async fn may_skip_most(&self, part: &mut (dyn AsyncFileReader + Send)) -> Result<bool> {
        if self.0.is_empty() {
            return Ok(false);
        }
        let footer = ArrowReaderMetadata::try_new(part.get_metadata(None).await?, ArrowReaderOptions::new())?;
        for column in &self.0 {
            if column.may_skip_most(&footer)? {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl SelectiveColumn {
    fn may_skip_most(&self, footer: &ArrowReaderMetadata) -> Result<bool> {
        // A part that is older than the column has one value for all rows.
        let Ok(bounds) = StatisticsConverter::try_new(&self.def.stored_name, footer.schema(), footer.parquet_schema())
        else {
            return Ok(false);
        };
        let (Some(leaf), groups) = (bounds.parquet_column_index(), footer.metadata().row_groups()) else {
            return Ok(false);
        };
        if self.has_lookup && groups.iter().any(|group| group.column(leaf).bloom_filter_offset().is_some()) {
            return Ok(true);
        }
        let (least, greatest) = match footer.metadata().column_index().zip(footer.metadata().offset_index()) {
            Some((pages, offsets)) => {
                let all = Vec::from_iter(0..groups.len());
                (bounds.data_page_mins(pages, offsets, &all)?, bounds.data_page_maxes(pages, offsets, &all)?)
            }
            None => (bounds.row_group_mins(groups)?, bounds.row_group_maxes(groups)?),
        };
        let convert = |bounds: ArrayRef| converted(&bounds, &self.def.ty.arrow()).map_err(to_datafusion);
        let kept = self.pruner.prune(&PageBounds { least: convert(least)?, greatest: convert(greatest)? });
        Ok(kept.is_some_and(|kept| kept.iter().filter(|is_kept| **is_kept).count() * PAGES_FRACTION <= kept.len()))
    }
}

fn is_narrow(range: &ValueRange, statistics: &Statistics) -> Option<bool> {
    let column = statistics.column_statistics.get(range.column)?;
    let (least, greatest) = (to_key(column.min_value.get_value()?)?, to_key(column.max_value.get_value()?)?);
    let count = |least: i128, greatest: i128| greatest.saturating_sub(least) as f64 + 1.0;
    let covered = count(range.least.max(least), range.greatest.min(greatest));
    Some(!range.negated && covered < count(least, greatest) * NARROW_SHARE)
}

/// Whether a condition asks for single values.
pub(crate) fn is_equality(condition: &Expr) -> bool {
    condition.downcast_ref::<BinaryExpr>().is_some_and(|binary| *binary.op() == Operator::Eq)
        || condition.downcast_ref::<InListExpr>().is_some_and(|list| !list.negated())
}

/// The column that a condition compares with constants for equality.
fn find_looked_up_column(condition: &Expr) -> Option<usize> {
    let operands = condition.children();
    let column = operands.iter().find_map(|operand| operand.downcast_ref::<Column>())?;
    (is_equality(condition) && collect_columns(condition).len() == 1).then(|| column.index())
}

/// The pages of one column, as containers to prune.
struct PageBounds {
    least: ArrayRef,
    greatest: ArrayRef,
}

impl PruningStatistics for PageBounds {
    fn min_values(&self, _: &common::Column) -> Option<ArrayRef> {
        Some(self.least.clone())
    }

    fn max_values(&self, _: &common::Column) -> Option<ArrayRef> {
        Some(self.greatest.clone())
    }

    fn num_containers(&self) -> usize {
        self.least.len()
    }

    fn null_counts(&self, _: &common::Column) -> Option<ArrayRef> {
        None
    }

    fn row_counts(&self) -> Option<ArrayRef> {
        None
    }

    fn contained(&self, _: &common::Column, _: &HashSet<ScalarValue>) -> Option<BooleanArray> {
        None
    }
}
