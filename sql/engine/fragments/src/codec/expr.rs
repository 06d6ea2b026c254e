//! Encodes one expression.
//!
//! What `datafusion-proto` would lose is taken out first. Each column, alias and annotated literal becomes an alias whose
//! name is the position of a [`Label`], and functions are listed in pre-order. So does a scalar subquery, whose plan is not encoded.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock};

use arrow::datatypes::SchemaRef;
use bytes::Bytes;
use datafusion::catalog::TableProvider;
use datafusion::common::tree_node::{Transformed, TreeNodeRecursion};
use datafusion::common::{Column, DFSchema, Result, TableReference};
use datafusion::execution::TaskContext;
use datafusion::logical_expr::expr::{Alias, FieldMetadata};
use datafusion::logical_expr::{AggregateUDF, Expr, Extension, LogicalPlan, ScalarUDF, Subquery, WindowUDF, lit};
use datafusion_proto::logical_plan::LogicalExtensionCodec;
use datafusion_proto::logical_plan::from_proto::parse_expr;
use datafusion_proto::logical_plan::to_proto::serialize_expr;
use datafusion_proto::protobuf::LogicalExprNode;
use prost::Message;
use sightline_passes::walk::{Walk, copy_expr};

use super::functions::{FunctionName, Functions};
use super::{join_qualifier, refuse, split_qualifier};

/// The encoder recurses, and the decoder of Protocol Buffers refuses 100 levels.
const DEPTH_MAX: usize = 30;
/// A chain of one operator is one level.
const CHAIN_MAX: usize = 200;

type Subqueries<'a> = dyn Iterator<Item = Subquery> + 'a;

#[derive(Clone, Message)]
pub(crate) struct Expression {
    /// A `LogicalExprNode`.
    #[prost(bytes = "bytes", tag = "1")]
    shape: Bytes,
    #[prost(message, repeated, tag = "2")]
    labels: Vec<Label>,
    #[prost(message, repeated, tag = "3")]
    functions: Vec<FunctionName>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
enum Labelled {
    Column = 0,
    Alias = 1,
    Literal = 2,
    Subquery = 3,
}

#[derive(Clone, Message)]
struct Label {
    #[prost(enumeration = "Labelled", tag = "1")]
    kind: i32,
    #[prost(string, repeated, tag = "2")]
    qualifier: Vec<String>,
    #[prost(string, tag = "3")]
    name: String,
    #[prost(message, optional, tag = "4")]
    metadata: Option<Metadata>,
}

#[derive(Clone, Message)]
struct Metadata {
    #[prost(map = "string, string", tag = "1")]
    entries: HashMap<String, String>,
}

impl Expression {
    /// `schema` has the columns that `expr` reads.
    pub(crate) fn encode_from(expr: &Expr, schema: &DFSchema, functions: &Functions) -> Result<Expression> {
        check_depth(expr, DEPTH_MAX)?;
        let (mut labels, mut names) = (Vec::new(), Vec::new());
        expr.apply(|part| {
            names.extend(functions.name_function(part, schema)?);
            Ok(TreeNodeRecursion::Continue)
        })?;
        let bare = copy_expr(expr).transform_up(|part| Ok(Transformed::yes(remove_label(part, &mut labels))))?.data;
        let shape = serialize_expr(&bare, &Placeholders)?.encode_to_vec().into();
        Ok(Expression { shape, labels, functions: names })
    }

    /// Takes its `subqueries` in the order of [`list_subqueries`].
    pub(crate) fn decode_into(&self, functions: &Functions, subqueries: &mut Subqueries<'_>) -> Result<Expr> {
        static NO_FUNCTIONS: LazyLock<TaskContext> = LazyLock::new(TaskContext::default);
        let shape = LogicalExprNode::decode(self.shape.clone()).map_err(|_| refuse("a deep expression"))?;
        let bare = parse_expr(&shape, &NO_FUNCTIONS, &Placeholders)?;
        let labelled = bare.transform_up(|part| self.restore_label(part, subqueries).map(Transformed::yes))?.data;
        let mut names = self.functions.iter();
        let restore = |mut part| functions.restore_function(&mut part, &mut names).map(|()| Transformed::yes(part));
        Ok(labelled.transform_down(restore)?.data)
    }

    pub(crate) fn needs_text(&self) -> bool {
        self.functions.iter().any(FunctionName::is_planned)
    }

    fn restore_label(&self, part: Expr, subqueries: &mut Subqueries<'_>) -> Result<Expr> {
        let Expr::Alias(Alias { expr, name, .. }) = part else { return Ok(part) };
        let label = name.parse().ok().and_then(|n: usize| self.labels.get(n)).ok_or_else(|| refuse("an alias"))?;
        let (relation, name) = (join_qualifier(&label.qualifier), label.name.clone());
        let metadata = label.metadata.as_ref().map(|metadata| FieldMetadata::from(&metadata.entries));
        Ok(match (label.kind(), *expr) {
            (Labelled::Column, _) => Expr::Column(Column::new(relation, name)),
            (Labelled::Literal, Expr::Literal(value, _)) => Expr::Literal(value, metadata),
            (Labelled::Subquery, _) => Expr::ScalarSubquery(subqueries.next().ok_or_else(|| refuse("a subquery"))?),
            (_, expr) => Expr::Alias(Alias::new(expr, relation, name).with_metadata(metadata)),
        })
    }
}

/// The scalar subqueries of expressions, from left to right.
pub(crate) fn list_subqueries(exprs: &[Expr]) -> Result<Vec<Subquery>> {
    let mut found = Vec::new();
    for expr in exprs {
        expr.apply(|part| {
            if let Expr::ScalarSubquery(subquery) = part {
                found.push(subquery.clone());
            }
            Ok(TreeNodeRecursion::Continue)
        })?;
    }
    Ok(found)
}

fn remove_label(part: Expr, labels: &mut Vec<Label>) -> Expr {
    let (kind, inner, relation, name, metadata) = match part {
        Expr::Column(column) => (Labelled::Column, lit(0), column.relation, column.name, None),
        Expr::Alias(alias) => (Labelled::Alias, *alias.expr, alias.relation, alias.name, alias.metadata),
        Expr::Literal(value, metadata @ Some(_)) => (Labelled::Literal, lit(value), None, String::new(), metadata),
        Expr::ScalarSubquery(_) => (Labelled::Subquery, lit(0), None, String::new(), None),
        other => return other,
    };
    let metadata = metadata.map(|metadata| Metadata { entries: metadata.to_hashmap() });
    labels.push(Label { kind: kind.into(), qualifier: split_qualifier(relation.as_ref()), name, metadata });
    Expr::Alias(Alias::new(inner, None::<TableReference>, (labels.len() - 1).to_string()))
}

/// Also refuses what refers to other plans, except for the value of a subquery.
fn check_depth(mut expr: &Expr, depth: usize) -> Result<()> {
    let depth = depth.checked_sub(1).ok_or_else(|| refuse("a deep expression"))?;
    for _ in 0..CHAIN_MAX {
        match expr {
            Expr::BinaryExpr(link) if matches!(&*link.left, Expr::BinaryExpr(left) if left.op == link.op) => {
                check_depth(&link.right, depth)?;
                expr = &link.left;
            }
            Expr::ScalarSubquery(subquery) if subquery.outer_ref_columns.is_empty() => return Ok(()),
            Expr::ScalarSubquery(_)
            | Expr::InSubquery(_)
            | Expr::Exists(_)
            | Expr::SetComparison(_)
            | Expr::OuterReferenceColumn(..)
            | Expr::Placeholder(_) => return Err(refuse("a subquery")),
            _ => {
                let check_operand = |part: &Expr| match std::ptr::eq(part, expr) {
                    true => Ok(TreeNodeRecursion::Continue),
                    false => check_depth(part, depth).map(|()| TreeNodeRecursion::Jump),
                };
                return expr.apply(check_operand).map(drop);
            }
        }
    }
    Err(refuse("a long expression"))
}

/// Decodes each function as some function of its kind, which is replaced afterwards.
#[derive(Debug)]
struct Placeholders;

impl LogicalExtensionCodec for Placeholders {
    fn try_decode_udf(&self, _: &str, _: &[u8]) -> Result<Arc<ScalarUDF>> {
        Ok(datafusion::functions::core::coalesce())
    }

    fn try_decode_udaf(&self, _: &str, _: &[u8]) -> Result<Arc<AggregateUDF>> {
        Ok(datafusion::functions_aggregate::count::count_udaf())
    }

    fn try_decode_udwf(&self, _: &str, _: &[u8]) -> Result<Arc<WindowUDF>> {
        Ok(datafusion::functions_window::row_number::row_number_udwf())
    }

    fn try_decode(&self, _: &[u8], _: &[LogicalPlan], _: &TaskContext) -> Result<Extension> {
        Err(refuse("a subquery"))
    }

    fn try_encode(&self, _: &Extension, _: &mut Vec<u8>) -> Result<()> {
        Err(refuse("a subquery"))
    }

    fn try_decode_table_provider(
        &self,
        _: &[u8],
        _: &TableReference,
        _: SchemaRef,
        _: &TaskContext,
    ) -> Result<Arc<dyn TableProvider>> {
        Err(refuse("a subquery"))
    }

    fn try_encode_table_provider(&self, _: &TableReference, _: Arc<dyn TableProvider>, _: &mut Vec<u8>) -> Result<()> {
        Err(refuse("a subquery"))
    }
}
