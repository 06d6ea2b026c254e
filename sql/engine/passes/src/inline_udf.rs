//! A function of ours inside a plan, made for one place: a name, a result type, and arrays in, an array out.

use std::cell::Cell;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::ArrayRef;
use arrow::compute::cast;
use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::Result;
use datafusion::logical_expr::{
    ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use sightline_functions::input::only_scalar;
use sightline_functions::numeric::cast_array;

/// Those of numerics that answer NULL for any NULL: a condition with one tells that an outer join is an inner one.
const STRICT: [&str; 12] = [
    "avg",
    "numeric",
    "numeric *",
    "numeric +",
    "numeric -",
    "numeric /",
    "numeric_add",
    "numeric_key",
    "numeric_key_of_number",
    "numeric_mod",
    "numeric_mul",
    "numeric_sub",
];

thread_local! {
    static ON_TRIAL: Cell<bool> = const { Cell::new(false) };
}

/// Runs a rule of the optimiser that tries conditions with a NULL of no type in the place of a key, and takes an error for "unknown".
/// What `nullif` or CASE make of that NULL has any type but the one that a kernel was made for, so none runs meanwhile.
pub(crate) fn on_trial<T>(rule: impl FnOnce() -> T) -> T {
    /// Also ends the trial after a panic.
    struct Trial(bool);
    impl Drop for Trial {
        fn drop(&mut self) {
            ON_TRIAL.set(self.0);
        }
    }
    let _trial = Trial(ON_TRIAL.replace(true));
    rule()
}

/// Arrays of equal length in, one of that length out.
pub type Body = Arc<dyn Fn(&[ArrayRef]) -> Result<ArrayRef> + Send + Sync>;

/// Such a function. Its name tells all about it but the result type: two of one name and type are the same.
pub struct Kernel {
    name: String,
    field: FieldRef,
    signature: Signature,
    body: Body,
}

impl Kernel {
    /// An expression as it is, of which the optimiser knows no more than this field.
    pub(crate) fn same(field: FieldRef, expr: Expr) -> Expr {
        Kernel::call("same", field, vec![expr], Arc::new(|arrays| Ok(arrays[0].clone())))
    }

    /// A call of a kernel.
    pub fn call(name: &str, field: FieldRef, args: Vec<Expr>, body: Body) -> Expr {
        Kernel::function(name, field, args.len(), body).call(args)
    }

    /// A kernel of so many arguments.
    pub fn function(name: &str, field: FieldRef, arguments: usize, body: Body) -> ScalarUDF {
        let signature = Signature::any(arguments, Volatility::Immutable);
        ScalarUDF::new_from_impl(Kernel { name: name.to_string(), field, signature, body })
    }
}

impl fmt::Debug for Kernel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Kernel").field("name", &self.name).finish_non_exhaustive()
    }
}

impl PartialEq for Kernel {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name && self.field == other.field
    }
}

impl Eq for Kernel {}

impl Hash for Kernel {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
        self.field.data_type().hash(state);
    }
}

impl ScalarUDFImpl for Kernel {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(self.field.data_type().clone())
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        // One that makes NULLs by itself says so.
        let nullable = self.field.is_nullable() || args.arg_fields.iter().any(|f| f.is_nullable());
        Ok(Arc::new(self.field.as_ref().clone().with_name(&self.name).with_nullable(nullable)))
    }

    fn is_strict(&self) -> bool {
        STRICT.contains(&self.name.as_str())
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let mut untyped = args.arg_fields.iter().filter(|field| field.data_type().is_null());
        if self.is_strict() && untyped.next().is_some() {
            return Ok(ColumnarValue::Scalar(self.field.data_type().try_into()?));
        }
        // `?` is what the optimiser calls that NULL, also in its other rules.
        if ON_TRIAL.get() || untyped.any(|field| field.name() == "?") {
            return datafusion::common::exec_err!("{} of a column without a type", self.name);
        }
        let constant = args.args.iter().all(|a| matches!(a, ColumnarValue::Scalar(_)));
        let length = |arg: &ColumnarValue| if let ColumnarValue::Array(array) = arg { Some(array.len()) } else { None };
        let (rows, wanted) = (args.args.iter().find_map(length).unwrap_or(1), self.field.data_type());
        let out = sightline_functions::broadcast::call_with_arrays(&args.args, rows, &|arrays, _| {
            let out = (self.body)(&arrays)?;
            match out.data_type() {
                own if own == wanted => Ok(out),
                own if own.is_nested() => cast_array(&out, wanted),
                _ => Ok(cast(&out, wanted)?),
            }
        })?;
        if constant && out.len() == 1 {
            return Ok(ColumnarValue::Scalar(only_scalar(&out)?));
        }
        Ok(ColumnarValue::Array(out))
    }
}
