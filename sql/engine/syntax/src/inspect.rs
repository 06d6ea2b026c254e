//! Small predicates and constructors for expressions.

use std::ops::ControlFlow;

use sqlparser::ast::{
    self, Expr, Function, FunctionArg, FunctionArgExpr, FunctionArgumentList, FunctionArguments, Ident, ObjectName,
    ObjectNamePart,
};

/// A call of a function whose name is no word.
pub fn quoted_call(name: &str, arguments: Vec<Expr>) -> Expr {
    let mut made = call(name, arguments);
    if let Expr::Function(f) = &mut made {
        f.name = ObjectName(vec![ObjectNamePart::Identifier(Ident::with_quote('"', name))]);
    }
    made
}

pub fn call(name: &str, arguments: Vec<Expr>) -> Expr {
    Expr::Function(Function {
        name: ObjectName(vec![ObjectNamePart::Identifier(Ident::new(name))]),
        uses_odbc_syntax: false,
        parameters: FunctionArguments::None,
        args: FunctionArguments::List(FunctionArgumentList {
            duplicate_treatment: None,
            args: arguments.into_iter().map(|a| FunctionArg::Unnamed(FunctionArgExpr::Expr(a))).collect(),
            clauses: vec![],
        }),
        filter: None,
        null_treatment: None,
        over: None,
        within_group: vec![],
    })
}

/// The values of `ROW(a, b)` or `(a, b)`.
pub fn values(expr: &Expr) -> Option<Vec<Expr>> {
    match expr {
        Expr::Tuple(values) => Some(values.clone()),
        Expr::Nested(inner) => values(inner),
        Expr::Function(f) if f.name.to_string().eq_ignore_ascii_case("row") => {
            let FunctionArguments::List(list) = &f.args else { return None };
            let value = |arg: &FunctionArg| match arg {
                FunctionArg::Unnamed(FunctionArgExpr::Expr(e)) => Some(e.clone()),
                _ => None,
            };
            list.args.iter().map(value).collect()
        }
        _ => None,
    }
}

/// Whether an expression is a row as written.
pub fn is_row(expr: &Expr) -> bool {
    values(expr).is_some()
}

/// A literal of more bytes is no date and no `uuid`.
const TYPED_MAX: usize = 100;

/// Whether a literal has a type that the planner would not find out: a `uuid`, and what hangs on the clock.
pub fn needs_type(text: &str) -> bool {
    // Neither is longer, and a text may have megabytes.
    if text.len() > TYPED_MAX {
        return false;
    }
    let hex = |b: u8| b.is_ascii_hexdigit() || matches!(b, b'-' | b'{' | b'}');
    (text.len() >= 32 && text.bytes().all(hex))
        || [&b"now"[..], b"today", b"tomorrow", b"yesterday"]
            .iter()
            .any(|word| text.as_bytes().windows(word.len()).any(|part| part.eq_ignore_ascii_case(word)))
}

/// The number of a parameter, from 0.
pub fn placeholder(expr: &Expr) -> Option<usize> {
    match expr {
        Expr::Value(ast::ValueWithSpan { value: ast::Value::Placeholder(text), .. }) => {
            text.strip_prefix('$')?.parse::<usize>().ok()?.checked_sub(1)
        }
        _ => None,
    }
}

/// True for the word DEFAULT.
pub fn is_default(expr: &Expr) -> bool {
    matches!(expr, Expr::Identifier(i) if i.quote_style.is_none() && i.value.eq_ignore_ascii_case("default"))
}

/// True for the word CURRENT_ROLE, which sqlparser reads as a name.
pub fn is_current_role(expr: &Expr) -> bool {
    matches!(expr, Expr::Identifier(i) if i.quote_style.is_none() && i.value.eq_ignore_ascii_case("current_role"))
}

/// The `a` and `b` of a call `f(a => 1, b := 2)`. In the tree they look like columns.
pub fn list_argument_names(expr: &Expr) -> impl Iterator<Item = &Expr> {
    let arguments = match expr {
        Expr::Function(Function { args: FunctionArguments::List(list), .. }) => list.args.as_slice(),
        _ => &[],
    };
    arguments.iter().filter_map(|argument| match argument {
        FunctionArg::ExprNamed { name, .. } => Some(name),
        FunctionArg::Unnamed(FunctionArgExpr::Expr(Expr::BinaryOp {
            left,
            op: ast::BinaryOperator::Assignment,
            ..
        })) => Some(left.as_ref()),
        _ => None,
    })
}

/// Whether an expression or one of its subqueries names a column.
pub fn names_column(expr: &Expr) -> bool {
    let found = crate::walk::operands(expr, |part| match part {
        Expr::Identifier(_) | Expr::CompoundIdentifier(_) if !is_current_role(part) => ControlFlow::Break(()),
        _ => ControlFlow::Continue(()),
    });
    found.is_break()
}
