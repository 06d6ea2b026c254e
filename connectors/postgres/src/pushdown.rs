//! Writes the SELECT of a scan, with the conditions for which the remote server returns at least the matching rows.

use postgres_protocol::escape::{escape_identifier, escape_literal};
use sightline_connectors::database::{Comparison, Condition, RemoteColumn, Scan};
use sightline_types::sql_type::SqlType;

use crate::catalog::{Attribute, quote_columns, quote_table};

/// The table as the remote catalog describes it, which may differ from its declaration.
pub(crate) struct ActualTable {
    pub(crate) attributes: Vec<Attribute>,
    pub(crate) is_utf8: bool,
}

/// Without `actual`, assumes that the declaration is accurate.
pub(crate) fn write_select(scan: &Scan, actual: Option<&ActualTable>) -> String {
    let columns = if scan.columns.is_empty() { String::new() } else { quote_columns(&scan.columns) + " " };
    let mut sql = format!("SELECT {columns}FROM {}", quote_table(&scan.table));
    let filter = Translator { actual }.translate_all(&scan.conditions);
    if let Some(filter) = &filter {
        sql += &format!(" WHERE {}", filter.sql);
    }
    let is_exact = filter.map_or(scan.conditions.is_empty(), |filter| filter.is_exact);
    if let Some(limit) = scan.limit.filter(|limit| is_exact && i64::try_from(*limit).is_ok()) {
        sql += &format!(" LIMIT {limit}");
    }
    sql
}

struct Filter {
    sql: String,
    /// False if it may accept more rows than the condition.
    is_exact: bool,
}

/// A remote expression that has the values of a declared column.
struct Operand {
    sql: String,
    kind: OperandKind,
}

enum OperandKind {
    Integer,
    /// Both sides order this type alike. For numbers that includes NaN, which is the largest value.
    Ordered(SqlType),
    Text {
        is_deterministic: bool,
    },
    /// `char(n)`, for which only equality is sent.
    Padded,
}

struct Translator<'a> {
    actual: Option<&'a ActualTable>,
}

impl Translator<'_> {
    /// Omits the conditions that cannot be sent.
    fn translate_all(&self, conditions: &[Condition]) -> Option<Filter> {
        let parts: Vec<Filter> = conditions.iter().filter_map(|condition| self.translate(condition)).collect();
        let filter = join_filters(&parts, " AND ")?;
        Some(Filter { is_exact: filter.is_exact && parts.len() == conditions.len(), ..filter })
    }

    fn translate(&self, condition: &Condition) -> Option<Filter> {
        let enclose = |filter: Filter| Filter { sql: format!("({})", filter.sql), ..filter };
        match condition {
            Condition::And(parts) => self.translate_all(parts).map(enclose),
            Condition::Or(parts) => {
                let parts = parts.iter().map(|part| self.translate(part)).collect::<Option<Vec<_>>>()?;
                join_filters(&parts, " OR ").map(enclose)
            }
            Condition::IsNull(column) => self.test_null(column, "IS NULL"),
            Condition::IsNotNull(column) => self.test_null(column, "IS NOT NULL"),
            Condition::Compare { column, operator, value } => {
                let operand = self.find_operand(column)?;
                let value = self.write_value(&operand, value)?;
                apply_operator(operand, write_operator(*operator), &value)
            }
            Condition::In { column, values } => {
                let operand = self.find_operand(column).filter(|_| !values.is_empty())?;
                let values = values.iter().map(|value| self.write_value(&operand, value));
                let list = format!("({})", values.collect::<Option<Vec<_>>>()?.join(", "));
                apply_operator(operand, "IN", &list)
            }
            Condition::StartsWith { column, prefix } => {
                let operand =
                    self.find_operand(column).filter(|operand| matches!(operand.kind, OperandKind::Text { .. }))?;
                let pattern = prefix.replace('\\', "\\\\").replace('%', "\\%").replace('_', "\\_") + "%";
                let pattern = self.write_value(&operand, &pattern)?;
                apply_operator(operand, "LIKE", &pattern)
            }
        }
    }

    fn test_null(&self, column: &RemoteColumn, test: &str) -> Option<Filter> {
        let name = escape_identifier(&column.name);
        // A composite value whose fields are NULL passes IS NULL, but its text is not NULL.
        let operand = if self.find_remote_type(column)?.0.is_some() { name } else { write_as_text(&name) };
        Some(Filter { sql: format!("{operand} {test}"), is_exact: true })
    }

    /// Returns the column's remote type if that is built in, and whether its collation is deterministic.
    fn find_remote_type(&self, column: &RemoteColumn) -> Option<(Option<SqlType>, bool)> {
        let Some(actual) = self.actual else { return Some((Some(column.ty.clone()), true)) };
        let attribute = actual.attributes.iter().find(|attribute| attribute.name == column.name)?;
        Some((attribute.ty.find_builtin(), attribute.is_deterministic))
    }

    /// Returns nothing if converting to the declared type could change a value or the order, as rounding does.
    fn find_operand(&self, column: &RemoteColumn) -> Option<Operand> {
        use SqlType::{BigInt, Integer, Numeric, SmallInt, Text, Varchar};
        let (remote, is_deterministic) = self.find_remote_type(column)?;
        let sql = escape_identifier(&column.name);
        let is_same = remote.as_ref().is_some_and(|remote| *remote == column.ty || remote.plain() == column.ty);
        let kind = match (column.ty.plain(), remote) {
            (SmallInt | Integer | BigInt, Some(SmallInt | Integer | BigInt)) => OperandKind::Integer,
            (Numeric(None), Some(SmallInt | Integer | BigInt | Numeric(_))) => OperandKind::Ordered(Numeric(None)),
            (Text | Varchar(None), Some(Text | Varchar(_))) => OperandKind::Text { is_deterministic },
            (Text | Varchar(None), _) => {
                return Some(Operand { sql: write_as_text(&sql), kind: OperandKind::Text { is_deterministic: false } });
            }
            _ if !is_same => return None,
            (Varchar(_), _) => OperandKind::Text { is_deterministic },
            (SqlType::Char(_), _) => OperandKind::Padded,
            (Numeric(_), _) => OperandKind::Ordered(Numeric(None)),
            (ty @ (SqlType::Boolean | SqlType::Real | SqlType::Double | SqlType::Uuid | SqlType::Bytea), _)
            | (ty @ (SqlType::Date | SqlType::Time | SqlType::Timestamp | SqlType::TimestampTz), _) => {
                OperandKind::Ordered(ty)
            }
            _ => return None,
        };
        Some(Operand { sql, kind })
    }

    fn write_value(&self, operand: &Operand, value: &str) -> Option<String> {
        // Another encoding may lack a character or order it differently. All of them agree on ASCII.
        if value.contains('\0') || !(value.is_ascii() || self.actual.is_none_or(|actual| actual.is_utf8)) {
            return None;
        }
        match &operand.kind {
            OperandKind::Integer => value.parse::<i64>().ok().map(|number| number.to_string()),
            OperandKind::Ordered(ty) => Some(format!("{}::{ty}", escape_literal(value))),
            OperandKind::Text { .. } | OperandKind::Padded => Some(escape_literal(value)),
        }
    }
}

/// Text compares by bytes. The column's own collation is used where it agrees, so that its indexes apply.
fn apply_operator(operand: Operand, operator: &str, value: &str) -> Option<Filter> {
    let is_equality = matches!(operator, "=" | "IN");
    let (collation, is_exact) = match operand.kind {
        OperandKind::Integer | OperandKind::Ordered(_) => ("", true),
        OperandKind::Text { is_deterministic: true } if is_equality || matches!(operator, "<>" | "LIKE") => ("", true),
        OperandKind::Text { .. } | OperandKind::Padded if is_equality => ("", false),
        OperandKind::Text { .. } => (" COLLATE \"C\"", true),
        OperandKind::Padded => return None,
    };
    Some(Filter { sql: format!("{}{collation} {operator} {value}", operand.sql), is_exact })
}

/// The text that a client receives for a column of any type. A cast differs from it, as for `boolean` and `char(n)`.
fn write_as_text(column: &str) -> String {
    format!("(CASE num_nulls({column}) WHEN 0 THEN concat({column}) END)")
}

fn write_operator(operator: Comparison) -> &'static str {
    match operator {
        Comparison::Equal => "=",
        Comparison::NotEqual => "<>",
        Comparison::Less => "<",
        Comparison::LessOrEqual => "<=",
        Comparison::Greater => ">",
        Comparison::GreaterOrEqual => ">=",
    }
}

fn join_filters(parts: &[Filter], separator: &str) -> Option<Filter> {
    let sql = parts.iter().map(|part| part.sql.as_str()).collect::<Vec<_>>().join(separator);
    (!parts.is_empty()).then(|| Filter { sql, is_exact: parts.iter().all(|part| part.is_exact) })
}
