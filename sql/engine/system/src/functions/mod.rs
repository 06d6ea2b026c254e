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
mod pg_typeof;
mod privilege;
mod reg;
mod relation_definition;
mod sequence;
mod session;
mod sets;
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
use sightline_context::catalog::rows::{Value, array, void_field};
use sightline_context::derived::{Exposure, FunctionExposure};
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, ExtensionPoint, FunctionFamily, Registry, SetFunctions};
use sightline_functions::error::to_datafusion;
use sightline_functions::input::only_scalar;
use sightline_types::error::{Error, SqlState};
use sightline_types::sql_type::SqlType;

pub(crate) use self::definition::class;
pub use self::sets::Set;

/// What an argument is made to before the call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arg {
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
    Real,
}

/// One function: its name, arguments, what it answers, and how.
#[derive(Debug)]
pub struct Function {
    pub name: &'static str,
    pub args: &'static [Arg],
    /// How many of `args` must be there.
    pub required: usize,
    pub returns: fn() -> SqlType,
    /// With it a NULL argument answers NULL without a call.
    strict: bool,
    /// It does something: it is called for each row, and not while a statement is planned.
    pub(crate) volatile: bool,
    call: fn(&QueryContext, &[Value]) -> sightline_types::error::Result<Value>,
}

impl Function {
    /// A strict function, all of whose arguments must be there.
    pub const fn new(
        name: &'static str,
        args: &'static [Arg],
        returns: fn() -> SqlType,
        call: fn(&QueryContext, &[Value]) -> sightline_types::error::Result<Value>,
    ) -> Function {
        Function { name, args, required: args.len(), returns, strict: true, volatile: false, call }
    }

    /// Its value for these arguments.
    pub fn of(&self, ctx: &QueryContext, args: &[Value]) -> sightline_types::error::Result<Value> {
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
    pub const fn required(mut self, required: usize) -> Function {
        self.required = required;
        self
    }

    /// It is called for what it does.
    pub const fn volatile(mut self) -> Function {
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
pub mod returns {
    use sightline_types::sql_type::{RegKind, SqlType};

    pub fn bool() -> SqlType {
        SqlType::Boolean
    }
    pub fn int4() -> SqlType {
        SqlType::Integer
    }
    pub fn int8() -> SqlType {
        SqlType::BigInt
    }
    pub fn float4() -> SqlType {
        SqlType::Real
    }
    pub fn float8() -> SqlType {
        SqlType::Double
    }
    pub fn void() -> SqlType {
        SqlType::Void
    }
    pub fn text() -> SqlType {
        SqlType::Text
    }
    pub fn name() -> SqlType {
        SqlType::Name
    }
    pub fn char() -> SqlType {
        SqlType::InternalChar
    }
    pub fn names() -> SqlType {
        SqlType::Array(Box::new(SqlType::Name))
    }
    pub fn texts() -> SqlType {
        SqlType::Array(Box::new(SqlType::Text))
    }
    pub fn int4s() -> SqlType {
        SqlType::Array(Box::new(SqlType::Integer))
    }
    pub fn oid() -> SqlType {
        SqlType::Oid
    }
    pub fn timestamptz() -> SqlType {
        SqlType::TimestampTz
    }
    pub fn regclass() -> SqlType {
        SqlType::Reg(RegKind::Class)
    }
    pub fn regclasses() -> SqlType {
        SqlType::Array(Box::new(SqlType::Reg(RegKind::Class)))
    }
    pub fn regtype() -> SqlType {
        SqlType::Reg(RegKind::Type)
    }
    pub fn regproc() -> SqlType {
        SqlType::Reg(RegKind::Proc)
    }
    pub fn regnamespace() -> SqlType {
        SqlType::Reg(RegKind::Namespace)
    }
    pub fn regrole() -> SqlType {
        SqlType::Reg(RegKind::Role)
    }
    pub fn regprocedure() -> SqlType {
        SqlType::Reg(RegKind::Procedure)
    }
    pub fn regoper() -> SqlType {
        SqlType::Reg(RegKind::Oper)
    }
    pub fn regoperator() -> SqlType {
        SqlType::Reg(RegKind::Operator)
    }
    pub fn regcollation() -> SqlType {
        SqlType::Reg(RegKind::Collation)
    }
    pub fn regconfig() -> SqlType {
        SqlType::Reg(RegKind::Config)
    }
    pub fn regdictionary() -> SqlType {
        SqlType::Reg(RegKind::Dictionary)
    }
}

const FAMILIES: &[&[Function]] = &[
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
    sequence::FUNCTIONS,
    session::FUNCTIONS,
    setting::FUNCTIONS,
    size::FUNCTIONS,
    standard::FUNCTIONS,
    statements::FUNCTIONS,
    transaction::FUNCTIONS,
    visibility::FUNCTIONS,
];

/// A table of functions that the catalog's own evaluator can call too.
struct CatalogFunctions(&'static [Function]);

impl ExtensionPoint for CatalogFunctions {}

pub(crate) fn register(registry: &mut Registry) {
    FAMILIES.iter().for_each(|family| registry.add(CatalogFunctions(family)));
    let names = FAMILIES.iter().copied().flatten().map(|f| f.name).chain([pg_typeof::NAME]).chain(sets::names());
    registry.add(FunctionFamily::new(names, find));
    declare_in_sys(registry, Exposure::Nothing, relation_definition::FUNCTIONS);
    registry.add(relation_definition::DESCRIPTIONS);
    registry.add(SetFunctions { columns: sets::columns, relation: sets::relation_of });
}

/// Registers a feature's functions, which may be qualified with `sys.`. `exposure` says whose values their results can hold.
pub fn declare_in_sys(registry: &mut Registry, exposure: Exposure, functions: &'static [Function]) {
    registry.add(CatalogFunctions(functions));
    declare_names(registry, exposure, functions.iter().map(|f| f.name).collect());
}

/// As [`declare_in_sys`], for functions that return rows.
pub fn declare_sets_in_sys(registry: &mut Registry, exposure: Exposure, functions: &'static [Set]) {
    registry.add(sets::FeatureSets(functions));
    declare_names(registry, exposure, functions.iter().map(|f| f.name).collect());
}

fn declare_names(registry: &mut Registry, exposure: Exposure, names: Vec<&'static str>) {
    names.iter().for_each(|name| registry.add(FunctionExposure { name, exposure }));
    registry.add(FunctionFamily { in_sys: true, ..FunctionFamily::new(names, find) });
}

/// As [`declare_in_sys`], for functions that count as showing any table.
#[deprecated = "use `declare_in_sys`, which says whose values the functions can show"]
pub fn register_in_sys(registry: &mut Registry, functions: &'static [Function]) {
    declare_in_sys(registry, Exposure::Tables(Exposure::ALL_COLUMNS), functions);
}

/// As [`declare_sets_in_sys`], for functions that count as showing any table.
#[deprecated = "use `declare_sets_in_sys`, which says whose values the functions can show"]
pub fn register_sets_in_sys(registry: &mut Registry, functions: &'static [Set]) {
    declare_sets_in_sys(registry, Exposure::Tables(Exposure::ALL_COLUMNS), functions);
}

fn all() -> impl Iterator<Item = &'static Function> {
    registry::entries::<CatalogFunctions>().iter().flat_map(|family| family.0)
}

/// The function of this name, unless it returns a set.
pub(crate) fn named(name: &str) -> Option<&'static Function> {
    all().find(|f| f.name == name)
}

/// The names of all functions here.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    all().map(|f| f.name).chain([pg_typeof::NAME]).chain(sets::names())
}

/// The function of this name, bound to the statement.
pub(crate) fn find(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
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
        Arg::Real => DataType::Float32,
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
fn null(_: &QueryContext, _: &[Value]) -> sightline_types::error::Result<Value> {
    Ok(Value::Null)
}
