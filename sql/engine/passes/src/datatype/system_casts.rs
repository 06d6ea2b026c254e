//! Casts to `oid` and subscripts of `name`.

use std::sync::Arc;

use arrow::array::{AsArray, StringViewArray};
use arrow::compute::cast;
use arrow::datatypes::{DataType, FieldRef, Int32Type, UInt32Type};
use datafusion::logical_expr::Expr;
use datafusion::scalar::ScalarValue;
use sightline_types::sql_type::SqlType;

use crate::inline_udf::{Body, Kernel};

/// An integer as the OID of the same bits, which is how PostgreSQL casts them.
pub(crate) fn oid_of_integer(expr: Expr, field: FieldRef) -> Expr {
    match expr {
        Expr::Literal(ScalarValue::Int32(number), metadata) => {
            Expr::Literal(ScalarValue::UInt32(number.map(i32::cast_unsigned)), metadata)
        }
        other => {
            let wrapped: Body = Arc::new(|arrays| {
                let numbers = cast(&arrays[0], &DataType::Int32)?;
                let oids = numbers.as_primitive::<Int32Type>().unary::<_, UInt32Type>(i32::cast_unsigned);
                Ok(Arc::new(oids))
            });
            Kernel::call("integer_to_oid", field, vec![other], wrapped)
        }
    }
}

/// `name[0]`: a name is 64 of `"char"`, counted from 0.
pub(super) fn byte_of_name(name: Expr, at: Expr) -> Expr {
    let body: Body = Arc::new(|arrays| {
        let (names, places) = (cast(&arrays[0], &DataType::Utf8View)?, cast(&arrays[1], &DataType::Int32)?);
        let byte = |(name, at): (Option<&str>, Option<i32>)| {
            Some(match name?.as_bytes().get(usize::try_from(at?).ok().filter(|at| *at < 64)?) {
                None => String::new(),
                Some(byte) if byte.is_ascii() => char::from(*byte).to_string(),
                Some(byte) => format!("\\{byte:o}"),
            })
        };
        let bytes = names.as_string_view().iter().zip(places.as_primitive::<Int32Type>()).map(byte);
        Ok(Arc::new(bytes.collect::<StringViewArray>()))
    });
    Kernel::call("byte_of_name", SqlType::InternalChar.field_ref(""), vec![name, at], body)
}
