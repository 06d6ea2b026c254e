//! Removes internals from the messages of DataFusion and Arrow: debug output of syntax trees and plans, and Arrow's type names.

use std::sync::LazyLock;

use arrow::datatypes::DataType;
use regex::Regex;
use sightline_types::error::{Error, SqlState};
use sightline_types::sql_type::SqlType;

use super::pattern;

/// Parts of the planner's messages about syntax that it cannot plan, and what we say in their place.
const UNSUPPORTED: [(&str, &str); 27] = [
    ("in create_relation", "this kind of FROM item is not supported"),
    ("Unsupported ast node", "this kind of expression is not supported"),
    ("Unsupported JOIN operator", "this kind of join is not supported"),
    ("Unsupported binary operator", "this operator is not supported"),
    ("is not supported in the physical expr", "this operator is not supported for these types"),
    ("column types must match schema types", "this operation is not supported for values of this type"),
    ("Unsupported SQL unary operator", "this unary operator is not supported"),
    ("Unsupported Interval Expression", "this form of interval is not supported"),
    ("Unsupported interval", "this form of interval is not supported"),
    ("Unsupported Value", "this kind of literal is not supported"),
    ("Unsupported function argument", "a function in FROM cannot take this kind of argument"),
    ("Unsupported qualified wildcard", "* is not supported in this argument"),
    ("Dot access not supported", "this kind of field selection is not supported"),
    ("GetFieldAccess not supported", "this kind of subscript or field selection is not supported"),
    ("not supported by ExprPlanner", "this kind of expression is not supported"),
    ("compound identifier", "this qualified name is not supported"),
    ("OuterReferenceColumn", "this reference to an outer query is not supported"),
    ("logical expression OuterRef", "this reference to an outer query is not supported"),
    ("logical expression ScalarSubquery", "a subquery is not supported in this position"),
    ("logical expression InSubquery", "a subquery is not supported in this position"),
    ("logical expression Exists", "a subquery is not supported in this position"),
    ("logical expression SetComparison", "a subquery is not supported in this position"),
    ("logical expression AggregateFunction", "an aggregate function is not supported in this position"),
    ("logical expression WindowFunction", "a window function is not supported in this position"),
    ("Physical plan does not support", "an expression of the query is not supported in its position"),
    ("sliding accumulator", "this aggregate function is not supported with a moving frame start"),
    ("has no type information", "variables are not supported"),
];

/// Returns 0A000 for syntax that the planner describes with its own data structures.
pub(super) fn describe_unsupported(text: &str) -> Option<Error> {
    // Debug output may quote the user's text, which must not select the message.
    let mut unquoted = text.split('"');
    let (head, tail) = (unquoted.next().unwrap_or_default(), unquoted.next_back().unwrap_or_default());
    let (_, message) = UNSUPPORTED.iter().find(|(part, _)| head.contains(part) || tail.ends_with(part))?;
    Some(Error::new(SqlState::FEATURE_NOT_SUPPORTED, *message).source(text.to_string()))
}

/// The start of an Arrow type name, or of a literal as plans print it: `Int64(1)`.
static TYPE_NAME: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"\b(?:U?Int(?:8|16|32|64)|Float(?:16|32|64)|(?:Large)?Utf8(?:View)?|LargeBinary|BinaryView|Boolean|Date(?:32|64))\b",
        r"|\bBinary$",
        r"|\b(?:Decimal(?:32|64|128|256)|Timestamp|Time(?:32|64)|Duration|Interval|FixedSizeBinary|Struct|Dictionary|Map",
        r"|(?:Large|FixedSize)?List(?:View)?)\("
    ))
});

/// The start of a value in Rust's debug format, or of a plan.
static DEBUG_OUTPUT: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"\[?\b[A-Z][a-z]\w*(?: \{ |\()|\b(?:TypeSignature\w*|DataType|NativeType)::|\b(?:Projection|TableScan): ")
});

/// Returns a message with SQL's type names, cut off where debug output begins.
pub(super) fn reword(line: &str) -> String {
    let line = replace_type_names(line).replace(JOINER, " ").replace("DataFusion", "the planner");
    let line = line.replace(['\u{1}', '\u{2}'], "");
    let Some(found) = DEBUG_OUTPUT.find_iter(&line).find(|found| !is_quoted(&line, found.start())) else { return line };
    // Only a whole clause is left standing.
    match line[..found.start()].rfind([':', ',', ';']).map(|end| &line[..end]) {
        Some(clause) if clause.contains(' ') => clause.to_string(),
        _ => "the query cannot be run in this form".to_string(),
    }
}

/// Whether a position is between quotes, where a message has the user's own text.
fn is_quoted(line: &str, position: usize) -> bool {
    let before = &line[..position];
    before.matches('"').count() % 2 == 1 || before.matches(" '").count() > before.matches("' ").count()
}

/// Stands for the spaces in a type name until [`reword`], so that a pattern can take the name as one word.
const JOINER: &str = "\u{3}";

/// Replaces Arrow's type names by SQL's, each as one word.
pub(super) fn replace_type_names(line: &str) -> String {
    let (mut out, mut done) = (String::new(), 0);
    for found in TYPE_NAME.find_iter(line) {
        if found.start() < done || is_quoted(line, found.start()) {
            continue;
        }
        let name = found.as_str().trim_end_matches('(');
        let after_name = found.start() + name.len();
        let end = after_name + measure_parentheses(&line[after_name..]);
        let inside = line[after_name..end].trim_start_matches('(');
        out.push_str(&line[done..found.start()]);
        let shown = match line[found.start()..end].parse::<DataType>() {
            _ if name == "Struct" => "record".to_string(),
            _ if name.contains("List") && inside.contains("Struct(") => "record[]".to_string(),
            Ok(ty) => match SqlType::from_arrow(&ty) {
                SqlType::Numeric(_) => "numeric".to_string(),
                other => other.plain().to_string(),
            },
            Err(_) if name.contains("List") => "anyarray".to_string(),
            Err(_) if found.as_str().ends_with('(') => name.to_lowercase(),
            // A literal: its value is in the parentheses.
            Err(_) => inside.trim_end_matches(')').to_string(),
        };
        out.push_str(&shown.replace(' ', JOINER));
        done = end;
    }
    out + &line[done..]
}

static CAST: LazyLock<Regex> = LazyLock::new(|| pattern(r"^Unsupported CAST from (.+) to (.+)$"));

/// Returns the error for a reworded message that the planner gives another SQLSTATE than PostgreSQL does.
pub(super) fn classify(line: &str) -> Option<Error> {
    Some(if let Some(found) = CAST.captures(line) {
        Error::new(SqlState::CANNOT_COERCE, format!("cannot cast type {} to {}", &found[1], &found[2]))
    } else if line.starts_with("Cannot access field at argument") {
        Error::new(SqlState::WRONG_OBJECT_TYPE, "column notation applied to a value that is not of a composite type")
    } else if let Some(table) = line.strip_prefix("Invalid qualifier ") {
        Error::new(SqlState::UNDEFINED_TABLE, format!("missing FROM-clause entry for table \"{table}\""))
    } else if let Some(literal) = line.strip_prefix("Invalid HexStringLiteral ") {
        Error::new(SqlState::INVALID_TEXT_REPRESENTATION, format!("invalid hexadecimal literal {literal}"))
    } else if matches!(line, "LATERAL VIEWS" | "CLUSTER BY" | "SORT BY" | "DISTRIBUTE BY" | "TOP") {
        Error::unsupported(format!("{line} is not supported in a query"))
    } else {
        return None;
    })
}

/// The length of the parenthesised text at the start, or 0.
fn measure_parentheses(text: &str) -> usize {
    if !text.starts_with('(') {
        return 0;
    }
    let mut depth = 0;
    let closes = |c: char| {
        depth += i32::from(c == '(') - i32::from(c == ')');
        depth == 0
    };
    text.find(closes).map_or(text.len(), |end| end + 1)
}
