//! Functions that need the catalog or the session. Each is made for one statement and holds its context; it works value
//! by value, which is quick enough for catalogs.

mod access;
mod backend;
mod comment;
mod definition;
mod function_definition;
mod identity;
mod index_property;
mod notify;
mod object;
mod pg_typeof;
mod privilege;
mod reg;
mod sequence;
mod session;
pub(super) mod sets;
mod setting;
mod size;
mod standard;
mod statements;
mod transaction;
mod visibility;

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::Result;
use datafusion::logical_expr::{
    ColumnarValue, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use sightline_storage::error::{Error, SqlState};
use sightline_storage::types::SqlType;

use super::rows::{Value, array};
use crate::codec::input::only_scalar;
use crate::error::to_datafusion;
use crate::plan::{QueryContext, void_field};

/// What an argument is made to before the call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Arg {
    Text,
    Int,
    Bool,
    /// An OID; text is read as a number.
    Oid,
    /// An OID, or the name of what it stands for.
    Named,
    /// A list of OIDs.
    Oids,
    /// A list of texts.
    Texts,
}

/// One function: its name, arguments, what it answers, and how.
#[derive(Debug)]
pub(super) struct Function {
    name: &'static str,
    pub(super) args: &'static [Arg],
    /// How many of `args` must be there.
    pub(super) required: usize,
    pub(super) returns: fn() -> SqlType,
    /// With it a NULL argument answers NULL without a call.
    strict: bool,
    /// It does something: it is called for each row, and not while a statement is planned.
    pub(super) volatile: bool,
    call: fn(&QueryContext, &[Value]) -> sightline_storage::error::Result<Value>,
}

impl Function {
    /// A strict function, all of whose arguments must be there.
    const fn new(
        name: &'static str,
        args: &'static [Arg],
        returns: fn() -> SqlType,
        call: fn(&QueryContext, &[Value]) -> sightline_storage::error::Result<Value>,
    ) -> Function {
        Function { name, args, required: args.len(), returns, strict: true, volatile: false, call }
    }

    /// Its value for these arguments.
    pub(super) fn of(&self, ctx: &QueryContext, args: &[Value]) -> sightline_storage::error::Result<Value> {
        if self.strict && args.contains(&Value::Null) { Ok(Value::Null) } else { (self.call)(ctx, args) }
    }

    /// What it answers.
    fn field(&self) -> FieldRef {
        match (self.returns)() {
            SqlType::Void => void_field(self.name),
            ty => ty.field_ref(self.name),
        }
    }

    /// Only the first `required` arguments must be there.
    const fn required(mut self, required: usize) -> Function {
        self.required = required;
        self
    }

    /// It is called for what it does.
    const fn volatile(mut self) -> Function {
        self.volatile = true;
        self
    }

    /// NULL arguments reach the call.
    const fn called_on_null(mut self) -> Function {
        self.strict = false;
        self
    }
}

/// Types by name, for the tables of functions.
mod returns {
    use sightline_storage::types::{RegKind, SqlType};

    pub(super) fn bool() -> SqlType {
        SqlType::Boolean
    }
    pub(super) fn int4() -> SqlType {
        SqlType::Integer
    }
    pub(super) fn int8() -> SqlType {
        SqlType::BigInt
    }
    pub(super) fn float8() -> SqlType {
        SqlType::Double
    }
    pub(super) fn void() -> SqlType {
        SqlType::Void
    }
    pub(super) fn text() -> SqlType {
        SqlType::Text
    }
    pub(super) fn name() -> SqlType {
        SqlType::Name
    }
    pub(super) fn char() -> SqlType {
        SqlType::InternalChar
    }
    pub(super) fn names() -> SqlType {
        SqlType::Array(Box::new(SqlType::Name))
    }
    pub(super) fn texts() -> SqlType {
        SqlType::Array(Box::new(SqlType::Text))
    }
    pub(super) fn int4s() -> SqlType {
        SqlType::Array(Box::new(SqlType::Integer))
    }
    pub(super) fn oid() -> SqlType {
        SqlType::Oid
    }
    pub(super) fn timestamptz() -> SqlType {
        SqlType::TimestampTz
    }
    pub(super) fn regclass() -> SqlType {
        SqlType::Reg(RegKind::Class)
    }
    pub(super) fn regclasses() -> SqlType {
        SqlType::Array(Box::new(SqlType::Reg(RegKind::Class)))
    }
    pub(super) fn regtype() -> SqlType {
        SqlType::Reg(RegKind::Type)
    }
    pub(super) fn regproc() -> SqlType {
        SqlType::Reg(RegKind::Proc)
    }
    pub(super) fn regnamespace() -> SqlType {
        SqlType::Reg(RegKind::Namespace)
    }
    pub(super) fn regrole() -> SqlType {
        SqlType::Reg(RegKind::Role)
    }
    pub(super) fn regprocedure() -> SqlType {
        SqlType::Reg(RegKind::Procedure)
    }
    pub(super) fn regoper() -> SqlType {
        SqlType::Reg(RegKind::Oper)
    }
    pub(super) fn regoperator() -> SqlType {
        SqlType::Reg(RegKind::Operator)
    }
    pub(super) fn regcollation() -> SqlType {
        SqlType::Reg(RegKind::Collation)
    }
    pub(super) fn regconfig() -> SqlType {
        SqlType::Reg(RegKind::Config)
    }
    pub(super) fn regdictionary() -> SqlType {
        SqlType::Reg(RegKind::Dictionary)
    }
}

const FAMILIES: [&[Function]; 19] = [
    access::FUNCTIONS,
    backend::FUNCTIONS,
    comment::FUNCTIONS,
    definition::FUNCTIONS,
    function_definition::FUNCTIONS,
    identity::FUNCTIONS,
    index_property::FUNCTIONS,
    notify::FUNCTIONS,
    privilege::FUNCTIONS,
    reg::FUNCTIONS,
    object::FUNCTIONS,
    sequence::FUNCTIONS,
    session::FUNCTIONS,
    setting::FUNCTIONS,
    size::FUNCTIONS,
    standard::FUNCTIONS,
    statements::FUNCTIONS,
    transaction::FUNCTIONS,
    visibility::FUNCTIONS,
];

fn all() -> impl Iterator<Item = &'static Function> {
    FAMILIES.into_iter().flatten()
}

/// The function of this name, unless it returns a set.
pub(super) fn named(name: &str) -> Option<&'static Function> {
    all().find(|f| f.name == name)
}

/// The names of all functions here.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    all().map(|f| f.name).chain([pg_typeof::NAME]).chain(sets::names())
}

/// Whether it is a function about schedules.
pub(super) fn is_object_function(name: &str) -> bool {
    object::FUNCTIONS.iter().any(|f| f.name == name)
}

/// The function of this name, bound to the statement.
pub(super) fn find(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    if name == pg_typeof::NAME {
        return Some(Arc::new(ScalarUDF::new_from_impl(pg_typeof::PgTypeof::new())));
    }
    if let Some(set) = sets::find(ctx, name) {
        return Some(set);
    }
    let function = named(name)?;
    let volatility = if function.volatile { Volatility::Volatile } else { Volatility::Stable };
    let signature = match function.args {
        [] => Signature::nullary(volatility),
        _ => Signature::user_defined(volatility),
    };
    Some(Arc::new(ScalarUDF::new_from_impl(Bound { ctx: ctx.clone(), function, signature })))
}

/// A function with its statement.
struct Bound {
    ctx: Arc<QueryContext>,
    function: &'static Function,
    signature: Signature,
}

impl std::fmt::Debug for Bound {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.function.name)
    }
}

impl PartialEq for Bound {
    fn eq(&self, other: &Bound) -> bool {
        self.function.name == other.function.name && Arc::ptr_eq(&self.ctx, &other.ctx)
    }
}

impl Eq for Bound {}

impl Hash for Bound {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.function.name.hash(state);
    }
}

impl ScalarUDFImpl for Bound {
    fn name(&self) -> &str {
        self.function.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(self.function.field().data_type().clone())
    }

    fn return_field_from_args(&self, _: ReturnFieldArgs) -> Result<FieldRef> {
        Ok(self.function.field())
    }

    fn coerce_types(&self, given: &[DataType]) -> Result<Vec<DataType>> {
        if given.len() < self.function.required || given.len() > self.function.args.len() {
            return Err(to_datafusion(undefined(self.function.name, given)));
        }
        Ok(self.function.args.iter().zip(given).map(|(arg, given)| coerced(*arg, given)).collect())
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        // Without a row nothing is asked, and so nothing fails.
        let constant = args.number_rows > 0
            && !self.function.volatile
            && args.args.iter().all(|a| matches!(a, ColumnarValue::Scalar(_)));
        let count = if constant { 1 } else { args.number_rows };
        let arrays = args.args.iter().map(|a| a.to_array(count)).collect::<Result<Vec<_>>>()?;
        let mut values = Vec::with_capacity(count);
        for row in 0..count {
            let row = arrays.iter().map(|a| Value::of(a, row)).collect::<Vec<_>>();
            values.push(self.function.of(&self.ctx, &row).map_err(to_datafusion)?);
        }
        let result = match (self.function.returns)() {
            SqlType::Void => array(&SqlType::Text, &values),
            ty => array(&ty, &values),
        };
        let result = result.map_err(to_datafusion)?;
        if constant {
            return Ok(ColumnarValue::Scalar(only_scalar(&result)?));
        }
        Ok(ColumnarValue::Array(result))
    }
}

/// The type that an argument of type `given` is cast to.
fn coerced(arg: Arg, given: &DataType) -> DataType {
    let text = matches!(given, DataType::Utf8 | DataType::LargeUtf8 | DataType::Utf8View);
    match arg {
        Arg::Text => DataType::Utf8View,
        Arg::Int => DataType::Int64,
        Arg::Bool => DataType::Boolean,
        Arg::Named if text => DataType::Utf8View,
        Arg::Oid | Arg::Named => DataType::UInt32,
        Arg::Oids => SqlType::Array(Box::new(SqlType::Oid)).arrow(),
        Arg::Texts => SqlType::Array(Box::new(SqlType::Text)).arrow(),
    }
}

/// 42883, as PostgreSQL says it.
fn undefined(name: &str, given: &[DataType]) -> Error {
    let given = given.iter().map(|t| SqlType::from_arrow(t).to_string()).collect::<Vec<_>>().join(", ");
    Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {name}({given}) does not exist"))
        .hint("No function matches the given name and argument types. You might need to add explicit type casts.")
}

/// What a function answers where we never have what it asks for.
fn null(_: &QueryContext, _: &[Value]) -> sightline_storage::error::Result<Value> {
    Ok(Value::Null)
}
