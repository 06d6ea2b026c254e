//! A call of `chart` or of one of its short forms, as syntax.

use sightline_types::error::{Error, Result, SqlState};
use sightline_types::keywords::quote_qualified;
use sqlparser::ast::{
    self, Expr, FunctionArg, FunctionArgExpr, FunctionArgOperator, Ident, Query, SetExpr, TableFactor, Value,
};

use crate::parser;
use crate::words::fold;

/// The functions, and the marks that they stand for.
const FUNCTIONS: [(&str, Option<&str>); 10] = [
    ("chart", None),
    (LINES, None),
    ("line_chart", Some("line")),
    ("bar_chart", Some("bar")),
    ("area_chart", Some("area")),
    ("scatter_chart", Some("scatter")),
    ("pie_chart", Some("pie")),
    ("histogram", Some("histogram")),
    ("heatmap", Some("heatmap")),
    ("kpi", Some("kpi")),
];
/// It answers a row for each line of a text chart, in one column of this name.
pub const LINES: &str = "chart_text";
/// The option by which a dashboard or report gives its currency sign to the charts that have no locale of their own.
pub const CURRENCY_LOCALE: &str = "currency_locale";

/// What is drawn.
#[derive(Clone, Debug)]
pub enum Source {
    Query(Box<Query>),
    /// A chart of CREATE CHART.
    Name(String),
}

/// See the module.
#[derive(Clone, Debug)]
pub struct Call {
    pub source: Source,
    /// In their order: those behind a `draw` or a `place` belong to it.
    pub arguments: Vec<(String, Expr)>,
    pub lines: bool,
    pub alias: ast::TableAlias,
}

/// Which of the functions a name is, with or without `sys.` in front, and its mark.
pub fn function(name: &ast::ObjectName) -> Option<(&'static str, Option<&'static str>)> {
    let (last, schema) = name.0.split_last()?;
    let found = FUNCTIONS
        .into_iter()
        .find(|(known, _)| last.as_ident().is_some_and(|last| last.value.eq_ignore_ascii_case(known)))?;
    schema.iter().all(|part| part.as_ident().is_some_and(|part| fold(part) == "sys")).then_some(found)
}

/// The query that a relation draws, if it is a call that has one.
pub fn query_of(factor: &mut TableFactor) -> Option<&mut Query> {
    let TableFactor::Table { name, args: Some(args), .. } = factor else { return None };
    match function(name).and(args.args.first_mut())? {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(Expr::Subquery(query))) => Some(query),
        _ => None,
    }
}

impl Call {
    /// The call that a relation is, if it is one.
    ///
    /// # Errors
    /// 42883 for arguments of another form.
    pub fn of(factor: &TableFactor) -> Result<Option<Call>> {
        let (name, given, own) = match factor {
            TableFactor::Table { name, args: Some(args), alias, .. } => (name, &args.args, alias),
            TableFactor::Function { name, args, alias, .. } => (name, args, alias),
            _ => return Ok(None),
        };
        let Some((name, mark)) = function(name) else { return Ok(None) };
        let source = match given.first() {
            Some(FunctionArg::Unnamed(FunctionArgExpr::Expr(Expr::Subquery(query)))) => {
                Some(Source::Query(query.clone()))
            }
            Some(FunctionArg::Unnamed(FunctionArgExpr::Expr(name))) => string(name).map(Source::Name),
            _ => None,
        };
        let marked = mark.map(|mark| Some(("mark".to_string(), text(mark))));
        let arguments = marked.into_iter().chain(given.iter().skip(1).map(argument)).collect::<Option<_>>();
        let (source, arguments) = source.zip(arguments).ok_or_else(|| usage(name))?;
        Ok(Some(Call { source, arguments, lines: name == LINES, alias: own.clone().unwrap_or_else(|| alias(name)) }))
    }

    /// The call that is all that a query reads.
    ///
    /// # Errors
    /// As [`of`](Call::of).
    pub fn alone_in(query: &Query) -> Result<Option<Call>> {
        match query.body.as_select().map(|select| &select.from[..]) {
            Some([only]) if only.joins.is_empty() => Call::of(&only.relation),
            _ => Ok(None),
        }
    }

    /// `SELECT columns FROM` it.
    pub fn selected(self, columns: &str) -> Result<Query> {
        let mut query = parser::query(&format!("SELECT {columns} FROM x"))?;
        if let SetExpr::Select(select) = query.body.as_mut() {
            select.from[0].relation = self.factor();
        }
        Ok(query)
    }

    /// As a relation.
    pub fn factor(self) -> TableFactor {
        let source = match self.source {
            Source::Query(query) => Expr::Subquery(query),
            Source::Name(name) => text(&name),
        };
        let named = |(name, value): (String, Expr)| FunctionArg::Named {
            name: Ident::with_quote('"', name),
            arg: FunctionArgExpr::Expr(value),
            operator: FunctionArgOperator::RightArrow,
        };
        let args = [FunctionArg::Unnamed(FunctionArgExpr::Expr(source))]
            .into_iter()
            .chain(self.arguments.into_iter().map(named));
        TableFactor::Table {
            name: vec![Ident::new(if self.lines { LINES } else { "chart" })].into(),
            args: Some(ast::TableFunctionArgs { args: args.collect(), settings: None }),
            alias: Some(self.alias),
            index_hints: Vec::new(),
            with_hints: Vec::new(),
            partitions: Vec::new(),
            with_ordinality: false,
            json_path: None,
            version: None,
            sample: None,
        }
    }
}

/// These columns of the chart that a query is, or else of one that draws its rows; with more arguments.
///
/// # Errors
/// As [`Call::of`].
pub fn drawn(query: &Query, columns: &str, lines: bool, more: Vec<(String, Expr)>) -> Result<Query> {
    let (source, mut arguments, with) = match Call::alone_in(query)? {
        Some(call) => (call.source, call.arguments, query.with.clone()),
        None => (Source::Query(Box::new(query.clone())), Vec::new(), None),
    };
    // A named chart decides this itself, when the arguments reach its query.
    let currency = matches!(source, Source::Query(_)).then(|| keep_currency(&arguments, &more)).flatten();
    arguments.extend(more.into_iter().chain(currency));
    Ok(Query { with, ..Call { source, arguments, lines, alias: alias("chart") }.selected(columns)? })
}

/// The argument that keeps a chart's currency sign when its reader asks for another language.
fn keep_currency(own: &[(String, Expr)], more: &[(String, Expr)]) -> Option<(String, Expr)> {
    let find = |arguments: &[(String, Expr)], wanted: &str| {
        arguments.iter().rfind(|(name, _)| name == wanted).map(|(_, value)| value.clone())
    };
    let offered = find(more, CURRENCY_LOCALE).or_else(|| find(more, "locale").map(|_| text("auto")))?;
    let locale = find(own, CURRENCY_LOCALE).or_else(|| find(own, "locale")).unwrap_or(offered);
    Some((CURRENCY_LOCALE.to_string(), locale))
}

pub fn argument(given: &FunctionArg) -> Option<(String, Expr)> {
    match given {
        FunctionArg::Named { name, arg: FunctionArgExpr::Expr(value), .. }
        | FunctionArg::ExprNamed { name: Expr::Identifier(name), arg: FunctionArgExpr::Expr(value), .. } => {
            Some((fold(name), value.clone()))
        }
        FunctionArg::Unnamed(FunctionArgExpr::Expr(Expr::BinaryOp {
            left,
            op: ast::BinaryOperator::Assignment,
            right,
        })) => {
            if let Expr::Identifier(name) = left.as_ref() {
                Some((fold(name), *right.clone()))
            } else {
                None
            }
        }
        _ => None,
    }
}

/// The error of a call that is not as it must be.
pub fn usage(function: &str) -> Error {
    Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {function} cannot be called like that")).hint(format!(
        "Use SELECT … FROM {function}((SELECT …), x => column, …), or FROM chart('name') for one of CREATE CHART."
    ))
}

pub fn alias(name: &str) -> ast::TableAlias {
    ast::TableAlias { explicit: true, name: Ident::with_quote('"', name), columns: Vec::new(), at: None }
}

/// A string literal. This kind is printed so that it is read again as it was, whatever quotes it has.
pub fn text(text: &str) -> Expr {
    Expr::value(Value::EscapedStringLiteral(text.to_string()))
}

/// What a string literal says.
pub fn string(expr: &Expr) -> Option<String> {
    if let Expr::Value(value) = expr { value.clone().into_string() } else { None }
}

/// The text of a literal, or of an array of them; none for NULL, and for what has to be computed.
pub fn constant(expr: &Expr) -> Option<String> {
    use sqlparser::ast::DataType::{Integer, Interval, Text};
    match expr {
        Expr::Value(value) if matches!(value.value, Value::Number(..) | Value::Boolean(_)) => Some(value.to_string()),
        Expr::UnaryOp { op: ast::UnaryOperator::Minus, expr } => {
            constant(expr).filter(|number| !number.starts_with('-')).map(|number| format!("-{number}"))
        }
        Expr::Cast { expr, data_type: Integer(_), .. } => constant(expr).filter(|text| text.parse::<i32>().is_ok()),
        Expr::Nested(expr) | Expr::Cast { expr, data_type: Text | Interval { .. }, .. } => constant(expr),
        Expr::Array(array) => {
            let item = |item: &Expr| match constant(item) {
                Some(text) => Some(format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))),
                None => matches!(item.to_string().as_str(), "NULL" | "CAST(NULL AS TEXT)").then(|| "NULL".to_string()),
            };
            Some(format!("{{{}}}", array.elem.iter().map(item).collect::<Option<Vec<_>>>()?.join(",")))
        }
        other => string(other),
    }
}

/// The query of the view that stands for a chart.
pub fn build_chart_query(schema: &str, name: &str) -> String {
    let name = quote_qualified(schema, name);
    format!("SELECT * FROM chart('{}')", name.replace('\'', "''"))
}
