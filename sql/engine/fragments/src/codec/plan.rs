//! Encodes the nodes of a stage, each with its output columns, so that no name or type is derived a second time.

use std::sync::Arc;

use arrow::compute::SortOptions;
use arrow::datatypes::Schema;
use datafusion::common::{DFSchema, DFSchemaRef, NullEquality, Result, Spans};
use datafusion::datasource::{TableProvider, provider_as_source, source_as_provider};
use datafusion::logical_expr::{
    Aggregate, Expr, Filter, Join, JoinConstraint, Limit, LogicalPlan, Projection, Sort, SortExpr, Subquery,
    SubqueryAlias, TableScanBuilder, Union, Window, lit,
};
use datafusion_proto::protobuf;
use prost::Message;
use serde::{Deserialize, Serialize};
use sightline_files::BucketFiles;
use sightline_optimizer::{SizeHint, TopRows};
use sightline_plan::protect::barrier::Barrier;
use sightline_scan::table::Table;

use super::expr::{Expression, list_subqueries};
use super::functions::{Functions, find_visible_columns};
use super::{join_qualifier, refuse, split_qualifier};
use crate::slices::Slice;
use crate::stage::{Stage, StageInput, find_extension, find_table, wrap_extension};

/// One node of a plan. A plan is a list of them in post-order.
#[derive(Clone, Message)]
pub(crate) struct Node {
    /// An [`Operator`] in JSON.
    #[prost(string, tag = "1")]
    operator: String,
    #[prost(message, repeated, tag = "2")]
    expressions: Vec<Expression>,
    #[prost(message, required, tag = "3")]
    columns: Columns,
    /// For each scalar subquery, the position of the stage that broadcasts its value.
    #[prost(uint64, repeated, tag = "4")]
    subqueries: Vec<u64>,
}

#[derive(Clone, Message)]
pub(crate) struct Columns {
    #[prost(message, required, tag = "1")]
    fields: protobuf::Schema,
    #[prost(message, repeated, tag = "2")]
    qualifiers: Vec<Qualifier>,
}

#[derive(Clone, Message)]
struct Qualifier {
    #[prost(string, repeated, tag = "1")]
    parts: Vec<String>,
}

/// What a node has besides its inputs, expressions and columns.
#[derive(Serialize, Deserialize)]
enum Operator {
    Scan {
        name: Vec<String>,
        projection: Option<Vec<usize>>,
        is_protected: bool,
    },
    Files {
        name: Vec<String>,
        projection: Option<Vec<usize>>,
    },
    Input {
        stage: usize,
    },
    Projection,
    Filter,
    Alias {
        name: Vec<String>,
    },
    /// The expressions are pairs of keys, and then the filter.
    Join {
        kind: String,
        keys: usize,
        null_equals_null: bool,
        null_aware: bool,
    },
    Aggregate {
        keys: usize,
    },
    Window,
    /// For each key, whether it ascends and whether NULL comes first.
    Sort {
        directions: Vec<(bool, bool)>,
        fetch: Option<usize>,
    },
    Limit {
        fetch: usize,
    },
    Union {
        inputs: usize,
    },
    Barrier {
        is_opaque: bool,
    },
    SizeHint {
        rows: usize,
        bytes: usize,
    },
    /// The expressions are the order, and then the keys.
    TopRows {
        descending: bool,
        nulls_first: bool,
        count: usize,
    },
}

impl Columns {
    pub(crate) fn encode_from(schema: &DFSchema) -> Result<Columns> {
        let qualifiers = schema.iter().map(|(qualifier, _)| Qualifier { parts: split_qualifier(qualifier) });
        Ok(Columns { fields: schema.as_arrow().try_into()?, qualifiers: qualifiers.collect() })
    }

    pub(crate) fn decode_into(&self) -> Result<DFSchemaRef> {
        let fields = Arc::new(Schema::try_from(&self.fields)?);
        let qualifiers = self.qualifiers.iter().map(|qualifier| join_qualifier(&qualifier.parts)).collect();
        DFSchema::from_field_specific_qualified_schema(qualifiers, &fields).map(Arc::new)
    }
}

impl Node {
    pub(crate) fn needs_text(&self) -> bool {
        self.expressions.iter().any(Expression::needs_text)
    }
}

/// Checks that expressions over `schema` would arrive as they are.
fn check_expressions(exprs: &[Expr], schema: &DFSchema, functions: &Functions) -> Result<()> {
    let mut subqueries = list_subqueries(exprs)?.into_iter();
    exprs.iter().try_for_each(|expr| {
        let decoded = Expression::encode_from(expr, schema, functions)?.decode_into(functions, &mut subqueries)?;
        if decoded == *expr { Ok(()) } else { Err(refuse(expr.variant_name())) }
    })
}

/// Checks that a node would arrive as it is. Without `functions`, its expressions are assumed to.
pub(crate) fn check_node(node: &LogicalPlan, functions: Option<&Functions>) -> Result<()> {
    let (_, exprs) = describe_node(node, &[])?;
    // The expressions of other nodes may be evaluated outside their stage, as keys or in a final aggregate.
    if !matches!(node, LogicalPlan::Filter(_) | LogicalPlan::Projection(_)) && !list_subqueries(&exprs)?.is_empty() {
        return Err(refuse("a subquery"));
    }
    let Some(functions) = functions else { return Ok(()) };
    check_columns(node.schema())?;
    check_expressions(&exprs, &*find_visible_columns(node)?, functions)
}

pub(crate) fn check_columns(schema: &DFSchema) -> Result<()> {
    if Columns::encode_from(schema)?.decode_into()?.iter().eq(schema.iter()) { Ok(()) } else { Err(refuse("a column")) }
}

/// `stages` has those that the plan reads.
pub(crate) fn encode_plan(plan: &LogicalPlan, stages: &[Arc<Stage>], functions: &Functions) -> Result<Vec<Node>> {
    let mut nodes = Vec::new();
    for input in plan.inputs() {
        nodes.extend(encode_plan(input, stages, functions)?);
    }
    let ((operator, exprs), schema) = (describe_node(plan, stages)?, find_visible_columns(plan)?);
    let find_stage = |value: &Subquery| {
        let input = find_extension::<StageInput>(&value.subquery).ok_or_else(|| refuse("a subquery"))?;
        Ok(input.find_stage(stages)? as u64)
    };
    nodes.push(Node {
        subqueries: list_subqueries(&exprs)?.iter().map(find_stage).collect::<Result<_>>()?,
        operator: serde_json::to_string(&operator).map_err(|_| refuse("an operator"))?,
        expressions: exprs
            .iter()
            .map(|expr| Expression::encode_from(expr, &schema, functions))
            .collect::<Result<_>>()?,
        columns: Columns::encode_from(plan.schema())?,
    });
    Ok(nodes)
}

fn describe_node(node: &LogicalPlan, stages: &[Arc<Stage>]) -> Result<(Operator, Vec<Expr>)> {
    Ok(match node {
        LogicalPlan::TableScan(scan) if let Some(table) = find_table(scan) => {
            let (name, projection) = (scan.table_name.to_vec(), scan.projection.clone());
            (Operator::Scan { name, projection, is_protected: table.is_protected() }, scan.filters.clone())
        }
        LogicalPlan::TableScan(scan) if BucketFiles::find(source_as_provider(&scan.source)?.as_ref()).is_some() => {
            (Operator::Files { name: scan.table_name.to_vec(), projection: scan.projection.clone() }, Vec::new())
        }
        LogicalPlan::Projection(list) => (Operator::Projection, list.expr.clone()),
        LogicalPlan::Filter(filter) => (Operator::Filter, vec![filter.predicate.clone()]),
        LogicalPlan::SubqueryAlias(alias) => (Operator::Alias { name: alias.alias.to_vec() }, Vec::new()),
        LogicalPlan::Join(join) => {
            let operator = Operator::Join {
                kind: join.join_type.to_string(),
                keys: join.on.len(),
                null_equals_null: join.null_equality == NullEquality::NullEqualsNull,
                null_aware: join.null_aware,
            };
            let keys = join.on.iter().flat_map(|(left, right)| [left, right]);
            (operator, keys.chain(&join.filter).cloned().collect())
        }
        LogicalPlan::Aggregate(Aggregate { group_expr, aggr_expr, .. }) => {
            (Operator::Aggregate { keys: group_expr.len() }, [&group_expr[..], aggr_expr].concat())
        }
        LogicalPlan::Window(window) => (Operator::Window, window.window_expr.clone()),
        LogicalPlan::Sort(sort) => {
            let (directions, keys) = sort.expr.iter().map(|key| ((key.asc, key.nulls_first), key.expr.clone())).unzip();
            (Operator::Sort { directions, fetch: sort.fetch }, keys)
        }
        LogicalPlan::Limit(Limit { skip: None, .. }) if let Some(fetch) = node.fetch()? => {
            (Operator::Limit { fetch }, Vec::new())
        }
        LogicalPlan::Union(union) => (Operator::Union { inputs: union.inputs.len() }, Vec::new()),
        // Its constants are computed where the home plans its own task.
        _ if let Some(barrier) = Barrier::of(node) => {
            (Operator::Barrier { is_opaque: barrier.is_opaque() }, Vec::new())
        }
        _ if let Some(SizeHint { rows, bytes, .. }) = find_extension(node) => {
            (Operator::SizeHint { rows: *rows, bytes: *bytes }, Vec::new())
        }
        _ if let Some(top) = find_extension::<TopRows>(node) => {
            let SortOptions { descending, nulls_first } = top.options;
            (Operator::TopRows { descending, nulls_first, count: top.count }, node.expressions())
        }
        _ if let Some(input) = find_extension::<StageInput>(node) => {
            (Operator::Input { stage: input.find_stage(stages)? }, Vec::new())
        }
        _ => return Err(refuse("an operator")),
    })
}

/// Rebuilds plans on a worker.
pub(crate) struct PlanDecoder<'a> {
    pub functions: &'a Functions,
    /// The stages that have been decoded.
    pub stages: &'a [Arc<Stage>],
    /// For each scan, from left to right.
    pub tables: &'a mut dyn Iterator<Item = (Arc<Table>, Option<Slice>)>,
    pub files: &'a mut dyn Iterator<Item = Arc<dyn TableProvider>>,
}

impl PlanDecoder<'_> {
    pub(crate) fn decode_plan(&mut self, nodes: &[Node]) -> Result<LogicalPlan> {
        let mut stack = Vec::new();
        for node in nodes {
            let plan = self.decode_node(node, &mut stack)?;
            stack.push(Arc::new(plan));
        }
        stack.pop().filter(|_| stack.is_empty()).map(Arc::unwrap_or_clone).ok_or_else(|| refuse("a damaged plan"))
    }

    fn decode_node(&mut self, node: &Node, stack: &mut Vec<Arc<LogicalPlan>>) -> Result<LogicalPlan> {
        let damaged = || refuse("a damaged plan");
        let mut subqueries = node.subqueries.iter().map_while(|&stage| {
            let subquery = Arc::new(self.stages.get(stage as usize)?.output.to_plan());
            Some(Subquery { subquery, outer_ref_columns: Vec::new(), spans: Spans::new() })
        });
        let exprs = node.expressions.iter().map(|expr| expr.decode_into(self.functions, &mut subqueries));
        let mut exprs = exprs.collect::<Result<Vec<_>>>()?;
        let schema = node.columns.decode_into()?;
        let mut pop = || stack.pop().ok_or_else(damaged);
        Ok(match serde_json::from_str(&node.operator).map_err(|_| damaged())? {
            Operator::Scan { name, projection, is_protected } => {
                let (name, (table, slice)) = join_qualifier(&name).zip(self.tables.next()).ok_or_else(damaged)?;
                let source = provider_as_source(if is_protected { table.mark_protected() } else { table });
                let mut scan = TableScanBuilder::new(name, source).build()?;
                (scan.projection, scan.projected_schema, scan.filters) = (projection, schema, exprs);
                match slice {
                    Some(slice) => slice.restrict_scan(scan)?,
                    None => LogicalPlan::TableScan(scan),
                }
            }
            Operator::Files { name, projection } => {
                let (name, files) = join_qualifier(&name).zip(self.files.next()).ok_or_else(damaged)?;
                let mut scan = TableScanBuilder::new(name, provider_as_source(files)).build()?;
                (scan.projection, scan.projected_schema) = (projection, schema);
                LogicalPlan::TableScan(scan)
            }
            Operator::Input { stage } => self.stages.get(stage).ok_or_else(damaged)?.output.to_plan(),
            Operator::Projection => LogicalPlan::Projection(Projection::try_new_with_schema(exprs, pop()?, schema)?),
            Operator::Filter => LogicalPlan::Filter(Filter::new(exprs.pop().ok_or_else(damaged)?, pop()?)),
            Operator::Alias { name } => {
                let input = pop()?;
                let mut alias = SubqueryAlias::try_new(input.clone(), join_qualifier(&name).ok_or_else(damaged)?)?;
                (alias.input, alias.schema) = (input, schema);
                LogicalPlan::SubqueryAlias(alias)
            }
            Operator::Join { kind, keys, null_equals_null, null_aware } => LogicalPlan::Join(Join {
                right: pop()?,
                left: pop()?,
                on: exprs.as_chunks::<2>().0.iter().take(keys).cloned().map(Into::into).collect(),
                filter: exprs.into_iter().nth(2 * keys),
                join_type: kind.parse()?,
                join_constraint: JoinConstraint::On,
                schema,
                null_equality: match null_equals_null {
                    true => NullEquality::NullEqualsNull,
                    false => NullEquality::NullEqualsNothing,
                },
                null_aware,
            }),
            Operator::Aggregate { keys } => {
                let calls = exprs.split_off(keys.min(exprs.len()));
                LogicalPlan::Aggregate(Aggregate::try_new_with_schema(pop()?, exprs, calls, schema)?)
            }
            Operator::Window => LogicalPlan::Window(Window::try_new_with_schema(exprs, pop()?, schema)?),
            Operator::Sort { directions, fetch } => {
                let keys = exprs.into_iter().zip(directions).map(|(key, (asc, first))| SortExpr::new(key, asc, first));
                LogicalPlan::Sort(Sort { expr: keys.collect(), input: pop()?, fetch })
            }
            Operator::Limit { fetch } => build_limit(pop()?, fetch),
            Operator::Union { inputs } => {
                let first = stack.len().checked_sub(inputs).ok_or_else(damaged)?;
                LogicalPlan::Union(Union { inputs: stack.split_off(first), schema })
            }
            Operator::Barrier { is_opaque } => Barrier::wrap(Arc::unwrap_or_clone(pop()?), "", Vec::new(), is_opaque),
            Operator::SizeHint { rows, bytes } => wrap_extension(SizeHint { rows, bytes, input: pop()? }),
            Operator::TopRows { descending, nulls_first, count } => {
                let (order, keys) = exprs.split_first().ok_or_else(damaged)?;
                let options = SortOptions { descending, nulls_first };
                wrap_extension(TopRows { keys: keys.to_vec(), order: order.clone(), options, count, input: pop()? })
            }
        })
    }
}

pub(crate) fn build_limit(input: Arc<LogicalPlan>, fetch: usize) -> LogicalPlan {
    let fetch = Some(Box::new(lit(i64::try_from(fetch).unwrap_or(i64::MAX))));
    LogicalPlan::Limit(Limit { skip: None, fetch, input })
}
