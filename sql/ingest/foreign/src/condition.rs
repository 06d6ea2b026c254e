//! Translates DataFusion's filters to the conditions of connectors. A condition accepts at least the rows of its filter.

use arrow::array::{Array, ArrayRef};
use arrow::datatypes::DataType;
use datafusion::common::ScalarValue;
use datafusion::logical_expr::expr::InList;
use datafusion::logical_expr::{BinaryExpr, Expr, Like, Operator};
use sightline_connectors::database::{Comparison, Condition, RemoteColumn};
use sightline_numeric::bytes;
use sightline_types::codec::{Cells, Style};
use sightline_types::sql_type::SqlType;

/// A longer list is not sent, since databases limit the size of a statement.
const LIST_VALUES_MAX: usize = 1000;
/// Deeper expressions are not sent, since MongoDB limits the nesting of a filter.
const DEPTH_MAX: usize = 24;

/// A number with more decimal places is not sent.
const SCALE_MAX: u16 = 100;

/// The columns of a table, by their local names.
pub(crate) struct Translator<'a>(pub(crate) &'a [(String, RemoteColumn)]);

impl Translator<'_> {
    pub(crate) fn translate_filter(&self, filter: &Expr) -> Option<Condition> {
        self.translate(filter, false, DEPTH_MAX)
    }

    /// With `is_negated` it returns a condition for the rows where the expression is false.
    fn translate(&self, expr: &Expr, is_negated: bool, depth: usize) -> Option<Condition> {
        let depth = depth.checked_sub(1)?;
        match expr {
            Expr::Not(inner) => self.translate(inner, !is_negated, depth),
            Expr::IsTrue(inner) if !is_negated => self.translate(inner, false, depth),
            Expr::IsFalse(inner) if !is_negated => self.translate(inner, true, depth),
            Expr::Column(_) => {
                let column = self.find_column(expr).filter(|column| column.ty == SqlType::Boolean)?.clone();
                let value = if is_negated { "f" } else { "t" }.to_string();
                Some(Condition::Compare { column, operator: Comparison::Equal, value })
            }
            Expr::IsNull(inner) | Expr::IsNotNull(inner) => {
                let column = self.find_column(inner).filter(|column| is_comparable(&column.ty))?.clone();
                let wants_null = matches!(expr, Expr::IsNull(_)) != is_negated;
                Some(if wants_null { Condition::IsNull(column) } else { Condition::IsNotNull(column) })
            }
            Expr::BinaryExpr(BinaryExpr { left, op: op @ (Operator::And | Operator::Or), right }) => {
                let sides = (self.translate(left, is_negated, depth), self.translate(right, is_negated, depth));
                match (sides, (*op == Operator::And) != is_negated) {
                    ((Some(left), Some(right)), true) => Some(Condition::And(vec![left, right])),
                    ((left, right), true) => left.or(right),
                    ((left, right), false) => Some(Condition::Or(vec![left?, right?])),
                }
            }
            Expr::BinaryExpr(BinaryExpr { left, op, right }) => {
                let op = if is_negated { op.negate()? } else { *op };
                self.compare(left, op, right).or_else(|| self.compare(right, op.swap()?, left))
            }
            Expr::InList(list) => self.translate_list(list, list.negated != is_negated),
            Expr::ScalarFunction(call) if call.name() == "any_eq" && !is_negated => self.translate_any(&call.args),
            Expr::Like(like) if like.negated == is_negated => self.translate_like(like),
            _ => None,
        }
    }

    fn compare(&self, column: &Expr, op: Operator, value: &Expr) -> Option<Condition> {
        let operator = match op {
            Operator::Eq => Comparison::Equal,
            Operator::NotEq => Comparison::NotEqual,
            Operator::Lt => Comparison::Less,
            Operator::LtEq => Comparison::LessOrEqual,
            Operator::Gt => Comparison::Greater,
            Operator::GtEq => Comparison::GreaterOrEqual,
            _ => return None,
        };
        let column = self.find_column(column)?;
        let value = match value {
            Expr::Literal(ScalarValue::LargeBinary(Some(bound)), _) => write_numeric_bound(bound, operator),
            _ => write_literal(value, &column.ty),
        };
        Some(Condition::Compare { value: value?, column: column.clone(), operator })
    }

    fn translate_list(&self, InList { expr, list, .. }: &InList, is_negated: bool) -> Option<Condition> {
        if list.is_empty() || list.len() > LIST_VALUES_MAX {
            return None;
        }
        if is_negated {
            let parts = list.iter().map(|value| self.compare(expr, Operator::NotEq, value));
            return parts.collect::<Option<_>>().map(Condition::And);
        }
        let column = self.find_column(expr)?;
        let values = list.iter().map(|value| write_literal(value, &column.ty)).collect::<Option<_>>()?;
        Some(Condition::In { column: column.clone(), values })
    }

    /// `column = ANY (array)`.
    fn translate_any(&self, arguments: &[Expr]) -> Option<Condition> {
        let [column, Expr::Literal(ScalarValue::List(list), _)] = arguments else { return None };
        let (column, items) = (self.find_column(column)?, list.is_valid(0).then(|| list.value(0))?);
        if items.is_empty() || items.len() > LIST_VALUES_MAX {
            return None;
        }
        let values = (0..items.len()).map(|at| write_value(&items.slice(at, 1), &column.ty)).collect::<Option<_>>()?;
        Some(Condition::In { column: column.clone(), values })
    }

    /// Sends the text before the first wildcard or escape.
    fn translate_like(&self, like: &Like) -> Option<Condition> {
        let column = self.find_column(&like.expr).filter(|column| is_text(&column.ty) && !like.case_insensitive)?;
        let pattern = write_literal(&like.pattern, &column.ty)?;
        let prefix = pattern.split(['%', '_', '\\', like.escape_char.unwrap_or('\\')]).next()?;
        (!prefix.is_empty()).then(|| Condition::StartsWith { column: column.clone(), prefix: prefix.to_string() })
    }

    fn find_column(&self, expr: &Expr) -> Option<&RemoteColumn> {
        let Expr::Column(column) = expr else { return None };
        self.0.iter().find(|(name, _)| *name == column.name).map(|(_, remote)| remote)
    }
}

fn is_text(ty: &SqlType) -> bool {
    matches!(ty, SqlType::Text | SqlType::Varchar(_))
}

/// Whether values of the type are ordered as their Arrow form is, and connectors know that order.
fn is_comparable(ty: &SqlType) -> bool {
    use SqlType::{BigInt, Boolean, Date, Double, Integer, Numeric, Real, SmallInt, Timestamp, TimestampTz, Uuid};
    let ty = ty.plain();
    is_text(&ty)
        || matches!(ty, Boolean | SmallInt | Integer | BigInt | Real | Double | Numeric(_))
        || matches!(ty, Date | Timestamp | TimestampTz | Uuid)
}

fn write_literal(expr: &Expr, ty: &SqlType) -> Option<String> {
    match expr {
        Expr::Literal(ScalarValue::LargeBinary(_), _) => None,
        Expr::Literal(value, _) => write_value(&value.to_array().ok()?, ty),
        _ => None,
    }
}

/// The planner compares a `numeric` without precision to a value's bytes with the least or the greatest scale.
/// Returns that value.
fn write_numeric_bound(bound: &[u8], operator: Comparison) -> Option<String> {
    let (key, scale) = bound.split_last_chunk::<{ bytes::SCALE_BYTES }>()?;
    let expected = match operator {
        Comparison::Less | Comparison::GreaterOrEqual => u16::MIN,
        Comparison::LessOrEqual | Comparison::Greater => u16::MAX,
        Comparison::Equal | Comparison::NotEqual => return None,
    };
    let (value, mut encoded) = (bytes::decode(&[key, &SCALE_MAX.to_be_bytes()[..]].concat()), Vec::new());
    bytes::encode(&value, &mut encoded);
    let text = value.to_string();
    let is_exact = *scale == expected.to_be_bytes() && bytes::key(&encoded) == key && text.contains('.');
    is_exact.then(|| text.trim_end_matches('0').trim_end_matches('.').to_string())
}

/// Writes the first value of an array. None if it is not of the type, or if not every database can represent it.
pub(crate) fn write_value(array: &ArrayRef, ty: &SqlType) -> Option<String> {
    let is_same_type = match (array.data_type(), ty.arrow()) {
        (DataType::Timestamp(unit, zone), DataType::Timestamp(wanted, other)) => {
            *unit == wanted && zone.is_some() == other.is_some()
        }
        (given, wanted) => *given == wanted || (given.is_string() && wanted.is_string()),
    };
    let cells = (is_same_type && is_comparable(ty)).then(|| Cells::new(array, ty).ok())??;
    if cells.is_null(0) {
        return None;
    }
    let mut written = Vec::new();
    cells.write_text(0, &Style::default(), &mut written);
    let text = String::from_utf8(written).ok()?;
    let is_portable = match ty.plain() {
        SqlType::Real | SqlType::Double | SqlType::Numeric(_) => text.ends_with(|c: char| c.is_ascii_digit()),
        // The years 1 to 9999.
        SqlType::Date | SqlType::Timestamp | SqlType::TimestampTz => text.find('-') == Some(4) && !text.ends_with("BC"),
        _ => true,
    };
    is_portable.then_some(text)
}
