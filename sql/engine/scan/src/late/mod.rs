//! Late materialisation: under `ORDER BY … LIMIT`, a scan of wide rows reads only the columns of the filter and the sort keys, and
//! the place of each row. The other columns are then fetched for the rows that are left.
//!
//! `Sort(Filter(Scan))` becomes `FetchColumns(Sort(Filter(narrow Scan)))`.

mod fetch;

use std::collections::BTreeSet;
use std::sync::Arc;

use datafusion::common::config::ConfigOptions;
use datafusion::common::tree_node::{Transformed, TreeNode, TreeNodeRecursion};
use datafusion::common::{ColumnStatistics, HashMap, Result, ScalarValue, internal_datafusion_err};
use datafusion::datasource::listing::PartitionedFile;
use datafusion::datasource::physical_plan::{FileGroup, FileScanConfig, FileScanConfigBuilder, FileSource};
use datafusion::datasource::source::DataSourceExec;
use datafusion::physical_expr::expressions::Column;
use datafusion::physical_expr::projection::ProjectionExprs;
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_expr::{LexOrdering, PhysicalSortExpr};
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::filter::{FilterExec, FilterExecBuilder};
use datafusion::physical_plan::projection::ProjectionExec;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::sorts::sort_preserving_merge::SortPreservingMergeExec;
use sightline_storage::column_cache::CHUNK_ROWS;

use self::fetch::{FetchColumnsExec, Fetcher, Origin};
use crate::filter::Expr;
use crate::source::HybridSource;
use crate::statistics::RowWidth;

type Plan = Arc<dyn ExecutionPlan>;

/// With a greater limit, nearly every page would be fetched.
const LIMIT_MAX: usize = 10_000;
/// A scan of fewer batches is not worth a second step.
const BATCHES_MIN: usize = 4;
/// Nor are columns with fewer bytes in a row, unless batches are tiny, as under `force_parallel_mode = regress`.
const LATE_BYTES_MIN: u64 = 96;

/// The rule. It must run before sorts and dynamic filters are pushed into scans.
#[derive(Debug)]
pub struct LateColumns;

impl PhysicalOptimizerRule for LateColumns {
    fn optimize(&self, plan: Plan, config: &ConfigOptions) -> Result<Plan> {
        let rewritten = plan.transform_down(|node| {
            let rewritten = TopRows::find(&node).map(|top| top.rewrite(&node, config)).transpose()?.flatten();
            Ok(rewritten.map_or(Transformed::no(node), |plan| Transformed::new(plan, true, TreeNodeRecursion::Jump)))
        });
        Ok(rewritten?.data)
    }

    fn name(&self) -> &'static str {
        "late_columns"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

/// A sort with a limit over a scan, with nothing between them that computes a column.
struct TopRows<'a> {
    merge: Option<&'a SortPreservingMergeExec>,
    sort: &'a SortExec,
    filter: Option<&'a FilterExec>,
    config: &'a FileScanConfig,
    source: &'a HybridSource,
    /// For each column of the scan's output, its position in the table.
    scanned: Vec<usize>,
    /// The same for the sort's columns.
    sorted: Vec<usize>,
}

impl<'a> TopRows<'a> {
    fn find(node: &'a Plan) -> Option<TopRows<'a>> {
        let merge = node.downcast_ref::<SortPreservingMergeExec>().filter(|merge| merge.fetch().is_some());
        let sort = merge.map_or(node, SortPreservingMergeExec::input).downcast_ref::<SortExec>()?;
        sort.fetch().filter(|limit| *limit <= LIMIT_MAX)?;
        let projection = sort.input().downcast_ref::<ProjectionExec>();
        let input = projection.map_or(sort.input(), ProjectionExec::input);
        let filter = input.downcast_ref::<FilterExec>();
        let (config, source) = HybridSource::of_plan(filter.map_or(input, FilterExec::input))?;
        if config.limit.is_some() || source.has_places() {
            return None;
        }
        let scanned = find_plain_columns(source.projection()?)?;
        let mut sorted = scanned.clone();
        let picked = filter.and_then(|filter| filter.projection().as_ref()).map(|picked| picked.to_vec());
        let projected = match projection {
            Some(projection) => Some(find_plain_columns(projection.projection_expr())?),
            None => None,
        };
        for positions in [picked, projected].into_iter().flatten() {
            sorted = positions.iter().map(|position| sorted[*position]).collect();
        }
        Some(TopRows { merge, sort, filter, config, source, scanned, sorted })
    }

    fn rewrite(&self, node: &Plan, options: &ConfigOptions) -> Result<Option<Plan>> {
        let orders = self.sort.expr().iter().chain(self.merge.into_iter().flat_map(|merge| merge.expr().iter()));
        let keys = orders.flat_map(|key| collect_columns(&key.expr)).map(|column| self.sorted[column.index()]);
        let tested = self.filter.into_iter().flat_map(|filter| collect_columns(filter.predicate()));
        let early = keys.chain(tested.map(|column| self.scanned[column.index()])).collect::<BTreeSet<_>>();
        let late = Vec::from_iter(&self.sorted.iter().copied().collect::<BTreeSet<_>>() - &early);
        if !self.is_worthwhile(&late, options.execution.batch_size.get()) {
            return Ok(None);
        }
        let early = Vec::from_iter(early);
        let (mut plan, files) = self.build_narrow_scan(&early)?;
        let table = self.source.table_schema().table_schema();
        let remap = |expr: &Expr, columns: &[usize]| {
            let remapped = expr.clone().transform_up(|expr| {
                let Some(column) = expr.downcast_ref::<Column>().map(|c| columns[c.index()]) else {
                    return Ok(Transformed::no(expr));
                };
                let position = early.partition_point(|other| *other < column);
                Ok(Transformed::yes(Arc::new(Column::new(table.field(column).name(), position)) as Expr))
            });
            remapped.map(|remapped| remapped.data)
        };
        let remap_order = |order: &LexOrdering| {
            let remap =
                |key: &PhysicalSortExpr| Ok(PhysicalSortExpr::new(remap(&key.expr, &self.sorted)?, key.options));
            let keys = order.iter().map(remap).collect::<Result<Vec<_>>>()?;
            LexOrdering::new(keys).ok_or_else(|| internal_datafusion_err!("a sort without keys"))
        };
        if let Some(filter) = self.filter {
            let predicate = remap(filter.predicate(), &self.scanned)?;
            plan = Arc::new(FilterExecBuilder::new(predicate, plan).with_fetch(filter.fetch()).build()?);
        }
        let sort = SortExec::new(remap_order(self.sort.expr())?, plan);
        plan =
            Arc::new(sort.with_preserve_partitioning(self.sort.preserve_partitioning()).with_fetch(self.sort.fetch()));
        if let Some(merge) = self.merge {
            plan = Arc::new(SortPreservingMergeExec::new(remap_order(merge.expr())?, plan).with_fetch(merge.fetch()));
        }
        let origin = |column: &usize| match early.binary_search(column) {
            Ok(position) => Origin::Input(position),
            Err(_) => Origin::Fetched(late.partition_point(|other| other < column)),
        };
        let origins = self.sorted.iter().map(origin).collect();
        let Some(fetcher) = Fetcher::new(self.config, self.source, files, late) else { return Ok(None) };
        Ok(Some(Arc::new(FetchColumnsExec::new(plan, fetcher, origins, node.properties().clone()))))
    }

    fn is_worthwhile(&self, late: &[usize], batch_rows: usize) -> bool {
        let width = RowWidth::new(self.source.table_schema().table_schema());
        let bytes = late.iter().map(|column| width.column(*column)).sum::<u64>();
        let rows = self.config.statistics().num_rows.get_value().copied().unwrap_or_default();
        rows >= batch_rows * BATCHES_MIN && bytes >= if batch_rows < CHUNK_ROWS { 1 } else { LATE_BYTES_MIN }
    }

    /// A scan of these columns and of the places of the rows, and the files that the places refer to.
    fn build_narrow_scan(&self, columns: &[usize]) -> Result<(Plan, Vec<PartitionedFile>)> {
        let (mut files, mut numbers) = (Vec::new(), HashMap::new());
        let mut number_file = |file: &PartitionedFile| {
            let number = *numbers.entry(file.object_meta.location.clone()).or_insert_with(|| {
                files.push(file.clone());
                files.len() as i64 - 1
            });
            let mut file = file.clone();
            file.partition_values = vec![ScalarValue::Int64(Some(number))];
            file
        };
        let groups =
            self.config.file_groups.iter().map(|group| FileGroup::new(group.iter().map(&mut number_file).collect()));
        let groups = groups.collect();
        let stored = self.source.table_schema().table_schema().fields().len();
        let mut statistics = self.config.statistics();
        statistics.column_statistics.resize(stored + 2, ColumnStatistics::new_unknown());
        let config = FileScanConfigBuilder::from(self.config.clone())
            .with_source(Arc::new(self.source.with_places()))
            .with_file_groups(groups)
            .with_statistics(statistics)
            .with_projection_indices(Some([columns, &[stored, stored + 1]].concat()))?
            .build();
        Ok((DataSourceExec::from_data_source(config), files))
    }
}

/// The positions of the columns that a projection picks; none if it computes anything.
pub(crate) fn find_plain_columns(projection: &ProjectionExprs) -> Option<Vec<usize>> {
    projection.iter().map(|item| item.expr.downcast_ref::<Column>().map(Column::index)).collect()
}
