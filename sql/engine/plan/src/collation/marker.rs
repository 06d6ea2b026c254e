//! The functions that carry COLLATE and COLLATION FOR through DataFusion's SQL planner.

use std::sync::Arc;

use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::{Result, not_impl_err};
use datafusion::logical_expr::{
    ColumnarValue, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use sightline_context::collation::mentions::find_bound;
use sightline_context::collation::report_unknown;
use sightline_syntax::inspect::quoted_call;
use sightline_syntax::words::name_parts;
use sightline_types::error;
use sightline_types::sql_type::SqlType;
use sqlparser::ast;

/// The OID of the collation follows.
const COLLATE: &str = "collate ";
pub(super) const COLLATION_FOR: &str = "pg_collation_for";

/// The call that stands for `value COLLATE name`.
///
/// # Errors
/// 42704.
pub(crate) fn build_call(value: &ast::Expr, name: &ast::ObjectName) -> error::Result<ast::Expr> {
    let Some(oid) = find_bound(name) else { return Err(report_unknown(&name_parts(name)?)) };
    Ok(quoted_call(&format!("{COLLATE}{oid}"), vec![value.clone()]))
}

/// The collation that the function of this name sets.
pub(super) fn find_collation(function: &str) -> Option<u32> {
    function.strip_prefix(COLLATE)?.parse().ok()
}

pub(crate) fn find_function(name: &str) -> Option<Arc<ScalarUDF>> {
    (name == COLLATION_FOR || find_collation(name).is_some()).then(|| {
        Arc::new(ScalarUDF::from(Marker { name: name.to_owned(), signature: Signature::any(1, Volatility::Immutable) }))
    })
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
