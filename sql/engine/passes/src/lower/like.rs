//! Replaces the forms of LIKE for which Arrow's kernel does not serve.
//!
//! It knows only texts, compiles a regular expression for each row whose pattern differs from the last, and ignores case in
//! another way than `lower`.

use arrow::datatypes::DataType;
use datafusion::common::DFSchema;
use datafusion::common::tree_node::Transformed;
use datafusion::logical_expr::{Expr, ExprSchemable, Like};
use sightline_functions::scalar;

use crate::datatype::bpchar::is_char;

pub(crate) fn lower_like(like: Like, schema: &DFSchema) -> Transformed<Expr> {
    let is_text = |operand: &Expr| operand.get_type(schema).is_ok_and(|ty| ty.is_string());
    let is_bytes = matches!(like.expr.get_type(schema), Ok(DataType::Binary | DataType::BinaryView));
    let are_texts = is_text(&like.expr) && is_text(&like.pattern) && like.escape_char.is_none();
    let is_variable = like.pattern.any_column_refs();
    let name = match like.case_insensitive {
        false if is_bytes => "bytealike",
        false if are_texts && is_variable => "textlike",
        // As an argument of `lower`, a `character` would lose its blanks.
        true if are_texts && (is_variable || is_char(&like.expr, schema)) => "texticlike",
        true if are_texts => "lower",
        _ => return Transformed::no(Expr::Like(like)),
    };
    let Some(function) = scalar(name) else { return Transformed::no(Expr::Like(like)) };
    if name == "lower" {
        let [expr, pattern] = [like.expr, like.pattern].map(|operand| Box::new(function.call(vec![*operand])));
        return Transformed::yes(Expr::Like(Like { expr, pattern, case_insensitive: false, ..like }));
    }
    let found = function.call(vec![*like.expr, *like.pattern]);
    Transformed::yes(if like.negated { !found } else { found })
}
