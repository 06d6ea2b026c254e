//! A join that spills returns the rows of DataFusion's join in memory.

use std::sync::Arc;

use arrow::array::{ArrayRef, Int64Array, RecordBatch};
use arrow::datatypes::{DataType, Field, Schema};
use arrow::util::display::array_value_to_string;
use datafusion::common::{JoinSide, JoinType, NullEquality};
use datafusion::datasource::memory::{DataSourceExec, MemorySourceConfig};
use datafusion::execution::TaskContext;
use datafusion::execution::runtime_env::RuntimeEnvBuilder;
use datafusion::logical_expr::Operator;
use datafusion::physical_expr::expressions::{BinaryExpr, Column, lit};
use datafusion::physical_expr::{LexOrdering, PhysicalSortExpr};
use datafusion::physical_plan::joins::utils::{ColumnIndex, JoinFilter, build_join_schema};
use datafusion::physical_plan::joins::{HashJoinExecBuilder, PartitionMode};
use datafusion::physical_plan::repartition::RepartitionExec;
use datafusion::physical_plan::{Partitioning, collect_partitioned};
use proptest::prelude::*;
use proptest::sample::{Index, select};

use super::SpillingJoinExec;
use crate::fallback::create_leaf;
use crate::join::{JoinExec, emits_build_rows_last};
use crate::node::replay;
use crate::strategies::generate_batch;
use crate::{Expression, Plan};

const KINDS: [JoinType; 10] = [
    JoinType::Inner,
    JoinType::Left,
    JoinType::Right,
    JoinType::Full,
    JoinType::LeftSemi,
    JoinType::RightSemi,
    JoinType::LeftAnti,
    JoinType::RightAnti,
    JoinType::LeftMark,
    JoinType::RightMark,
];
const BATCH_ROWS: usize = 25;

/// The first column of a side numbers its rows, and the others are keys.
#[derive(Debug)]
struct Case {
    sides: [RecordBatch; 2],
    kind: JoinType,
    threads: usize,
    is_partitioned: bool,
    nulls_match: bool,
    has_filter: bool,
    is_null_aware: bool,
    /// Whether the sides declare that they are sorted by their first column.
    is_sorted: bool,
    /// Bit `n` keeps column `n` of the output.
    projection: Option<u8>,
}

fn generate_case() -> impl Strategy<Value = Case> {
    let choices = (select(&KINDS[..]), 1..4_usize, any::<[bool; 5]>(), any::<Option<u8>>());
    (generate_batch(), any::<Index>(), choices).prop_map(|(keys, cut, (kind, threads, flags, projection))| {
        let [is_partitioned, nulls_match, has_filter, is_null_aware, is_sorted] = flags;
        let rows = keys.num_rows();
        let numbers: ArrayRef = Arc::new(Int64Array::from_iter_values(0..rows as i64));
        let columns = std::iter::once(&numbers).chain(keys.columns()).take(if is_null_aware { 2 } else { 4 });
        let batch = RecordBatch::try_from_iter(columns.enumerate().map(|(n, c)| (n.to_string(), c.clone()))).unwrap();
        let cut = 1 + cut.index(rows);
        let is_null_aware = is_null_aware && kind == JoinType::LeftAnti;
        Case {
            sides: [batch.slice(0, cut), batch.slice(cut, rows - cut)],
            kind,
            threads,
            is_partitioned: is_partitioned && !is_null_aware,
            nulls_match: nulls_match && !is_null_aware,
            has_filter,
            is_null_aware,
            is_sorted,
            projection,
        }
    })
}

fn create_column(position: usize) -> Expression {
    Arc::new(Column::new(&position.to_string(), position))
}

/// Passes two thirds of the pairs.
fn create_filter() -> JoinFilter {
    let combine = |a, operator, b| Arc::new(BinaryExpr::new(a, operator, b)) as Expression;
    let sum = combine(create_column(0), Operator::Plus, create_column(1));
    let condition = combine(combine(sum, Operator::Modulo, lit(3_i64)), Operator::Gt, lit(0_i64));
    let columns = [JoinSide::Left, JoinSide::Right].map(|side| ColumnIndex { index: 0, side });
    let fields = ["0", "1"].map(|name| Field::new(name, DataType::Int64, true));
    JoinFilter::new(condition, columns.to_vec(), Arc::new(Schema::new(fields.to_vec())))
}

impl Case {
    fn list_keys(&self) -> impl Iterator<Item = Expression> {
        (1..self.sides[0].num_columns()).map(create_column)
    }

    async fn create_input(&self, rows: &RecordBatch, partitions: usize) -> Plan {
        let slice = |start: usize| rows.slice(start, BATCH_ROWS.min(rows.num_rows() - start));
        let batches: Vec<_> = (0..rows.num_rows()).step_by(BATCH_ROWS).map(slice).collect();
        let partitions: Vec<Vec<RecordBatch>> = if self.is_partitioned {
            let leaf = create_leaf(rows.schema(), vec![replay(batches)]);
            let exchange = RepartitionExec::try_new(leaf, Partitioning::Hash(self.list_keys().collect(), partitions));
            collect_partitioned(Arc::new(exchange.unwrap()), Arc::default()).await.unwrap()
        } else {
            (0..partitions).map(|n| batches.iter().skip(n).step_by(partitions).cloned().collect()).collect()
        };
        let order = LexOrdering::new([PhysicalSortExpr::new_default(create_column(0))]).filter(|_| self.is_sorted);
        let source = MemorySourceConfig::try_new(&partitions, rows.schema(), None).unwrap();
        DataSourceExec::from_data_source(source.try_with_sort_information(Vec::from_iter(order)).unwrap())
    }

    async fn plan_join(&self) -> Plan {
        let build = self.create_input(&self.sides[0], if self.is_partitioned { self.threads } else { 1 }).await;
        let probe = self.create_input(&self.sides[1], self.threads).await;
        let width = build_join_schema(&build.schema(), &probe.schema(), &self.kind).1.len();
        HashJoinExecBuilder::new(build, probe, self.list_keys().zip(self.list_keys()).collect(), self.kind)
            .with_partition_mode(if self.is_partitioned {
                PartitionMode::Partitioned
            } else {
                PartitionMode::CollectLeft
            })
            .with_null_equality(if self.nulls_match {
                NullEquality::NullEqualsNull
            } else {
                NullEquality::NullEqualsNothing
            })
            .with_null_aware(self.is_null_aware)
            .with_filter(self.has_filter.then(create_filter))
            .with_projection(self.projection.map(|bits| (0..width).rev().filter(|n| bits & (1 << n) != 0).collect()))
            .build_exec()
            .unwrap()
    }

    /// The rows, each with its partition if the plan declares that. They are sorted unless the join must keep their order.
    async fn list_rows(&self, plan: Plan, context: TaskContext) -> Vec<(usize, Vec<String>)> {
        let is_placed = self.is_partitioned || !emits_build_rows_last(self.kind);
        let mut rows = Vec::new();
        for (partition, batches) in collect_partitioned(plan, Arc::new(context)).await.unwrap().iter().enumerate() {
            for (batch, row) in batches.iter().flat_map(|batch| (0..batch.num_rows()).map(move |row| (batch, row))) {
                let print = |column: &ArrayRef| {
                    format!("{}{}", column.is_null(row), array_value_to_string(column, row).unwrap())
                };
                rows.push((if is_placed { partition } else { 0 }, batch.columns().iter().map(print).collect()));
            }
        }
        if !self.is_sorted || emits_build_rows_last(self.kind) {
            rows.sort_unstable();
        }
        rows
    }

    /// Returns whether the join has spilled.
    async fn check(&self, limit: usize) -> bool {
        let expected = self.list_rows(self.plan_join().await, TaskContext::default()).await;
        let plan = SpillingJoinExec::wrap(JoinExec::wrap(self.plan_join().await).unwrap());
        let runtime = RuntimeEnvBuilder::new().with_memory_limit(limit, 1.0).build_arc().unwrap();
        let found = self.list_rows(plan.clone(), TaskContext::default().with_runtime(runtime.clone())).await;
        assert_eq!(found, expected);
        let metrics = plan.metrics().unwrap();
        drop(plan);
        assert_eq!(runtime.memory_pool.reserved(), 0);
        metrics.spill_count().is_some_and(|files| files > 0)
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: ProptestConfig::default().cases / 4, ..ProptestConfig::default() })]

    /// The limits range from blocks of one row to a join in memory.
    #[test]
    fn a_join_returns_the_same_rows_under_any_limit(case in generate_case(), bits in 6..18_u32) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let has_spilled = runtime.block_on(case.check(1 << bits));
        prop_assert!(has_spilled || bits > 6);
    }
}
