//! The functions that carry COLLATE and COLLATION FOR through DataFusion's SQL planner.

use std::sync::Arc;

use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::{Result, not_impl_err};
use datafusion::logical_expr::{
    ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use sightline_context::collation::mentions::{find_bound, is_implicit};
use sightline_context::collation::report_unknown;
use sightline_syntax::inspect::quoted_call;
use sightline_syntax::words::name_parts;
use sightline_types::error;
use sightline_types::sql_type::SqlType;
use sqlparser::ast;

use super::derivation::Derivation;

/// The OID of the collation follows.
const COLLATE: &str = "collate ";
const COLLATE_IMPLICITLY: &str = "implicitly collate ";
pub(super) const COLLATION_FOR: &str = "pg_collation_for";

/// The call that stands for `value COLLATE name`.
///
/// # Errors
/// 42704.
pub(crate) fn build_call(value: &ast::Expr, name: &ast::ObjectName) -> error::Result<ast::Expr> {
    let Some(oid) = find_bound(name) else { return Err(report_unknown(&name_parts(name)?)) };
    let prefix = if is_implicit(name) { COLLATE_IMPLICITLY } else { COLLATE };
    Ok(quoted_call(&format!("{prefix}{oid}"), vec![value.clone()]))
}

pub(super) fn mark_implicit(value: Expr, oid: u32) -> Expr {
    build_function(format!("{COLLATE_IMPLICITLY}{oid}")).call(vec![value])
}

/// The collation that the function of this name sets.
pub(super) fn find_collation(function: &str) -> Option<Derivation> {
    let parse_oid = |prefix| function.strip_prefix(prefix)?.parse().ok();
    parse_oid(COLLATE).map(Derivation::Explicit).or_else(|| parse_oid(COLLATE_IMPLICITLY).map(Derivation::Implicit))
}

pub(crate) fn find_function(name: &str) -> Option<Arc<ScalarUDF>> {
    (name == COLLATION_FOR || find_collation(name).is_some()).then(|| Arc::new(build_function(name.to_owned())))
}

fn build_function(name: String) -> ScalarUDF {
    ScalarUDF::from(Marker { name, signature: Signature::any(1, Volatility::Immutable) })
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Marker {
    name: String,
    signature: Signature,
}

impl ScalarUDFImpl for Marker {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, given: &[DataType]) -> Result<DataType> {
        Ok(if self.name == COLLATION_FOR { DataType::Utf8View } else { given[0].clone() })
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        Ok(if self.name == COLLATION_FOR { SqlType::Text.field_ref(COLLATION_FOR) } else { args.arg_fields[0].clone() })
    }

    /// Only runs in the arguments of table functions, which are evaluated before the pass.
    fn invoke_with_args(&self, mut args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        if self.name == COLLATION_FOR {
            return not_impl_err!("COLLATION FOR in the argument of a table function");
        }
        Ok(args.args.swap_remove(0))
    }
}
