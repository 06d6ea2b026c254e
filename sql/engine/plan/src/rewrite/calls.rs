//! Function calls.

use datafusion::sql::sqlparser::ast::{
    ArrayElemTypeDef, CastKind, DataType, ExactNumberInfo, Expr, Function, FunctionArg, FunctionArgExpr,
    FunctionArguments, Ident, ObjectName, ObjectNamePart, TimezoneInfo, Value,
};
use sightline_context::registry::{self, FunctionFamily};
use sightline_syntax::inspect::{call, quoted_call};
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

pub(super) fn strip_schema(name: &mut ObjectName) {
    let [schema, function] = name.0.as_slice() else { return };
    let (Some(schema), Some(function)) = (schema.as_ident().map(fold), function.as_ident().map(fold)) else { return };
    if schema == "pg_catalog"
        || (schema == "information_schema" && function.starts_with("_pg_"))
        || sightline_functions::contrib::is_in_schema(&schema, &function)
    {
        name.0.remove(0);
    }
}

/// The name of a function, if it is one of the system's.
pub(super) fn plain_name(f: &Function) -> String {
    let mut name = f.name.clone();
    strip_schema(&mut name);
    strip_own_schema(&mut name);
    match name.0.as_slice() {
        [part] => part.as_ident().map(fold).unwrap_or_default(),
        _ => String::new(),
    }
}

/// The arguments, if all are values without a name.
pub(super) fn unnamed(args: &[FunctionArg]) -> Option<Vec<&Expr>> {
    args.iter()
        .map(|arg| if let FunctionArg::Unnamed(FunctionArgExpr::Expr(e)) = arg { Some(e) } else { None })
        .collect()
}

pub(super) fn function(f: &mut Function) {
    strip_schema(&mut f.name);
    strip_own_schema(&mut f.name);
}

/// Functions about schedules are found in `sys`, and those of pg_cron in `cron`; here they have names of their own.
pub(super) fn strip_own_schema(name: &mut ObjectName) {
    let parts = name.0.iter().filter_map(|p| p.as_ident()).map(fold).collect::<Vec<_>>();
    let plain = match parts.as_slice() {
        [schema, name] if schema == "sys" => name.clone(),
        [schema, name] if schema == "cron" => format!("cron_{name}"),
        _ => return,
    };
    if registry::entries::<FunctionFamily>().iter().any(|family| family.in_sys && family.names.contains(&&*plain)) {
        *name = ObjectName(vec![ObjectNamePart::Identifier(Ident::new(plain))]);
    }
}

/// The type of an argument of functions that do something, by its place from 0.
fn done_with(name: &str, arguments: usize, place: usize) -> Option<SqlType> {
    match (name, place) {
        ("pg_cancel_backend" | "pg_terminate_backend", 0) => Some(SqlType::Integer),
        ("pg_terminate_backend", _) => Some(SqlType::BigInt),
        ("set_config", 2) => Some(SqlType::Boolean),
        ("set_config" | "pg_notify", _) => Some(SqlType::Text),
        _ => registry::entries::<FunctionFamily>().iter().find_map(|family| (family.argument_type)(name, arguments)),
    }
}

/// The arguments of a function that does something, and their types: so parameters get one.
pub(super) fn awaited_arguments(f: &Function) -> Vec<(Expr, SqlType)> {
    let FunctionArguments::List(list) = &f.args else { return vec![] };
    let name = plain_name(f);
    let arguments = list.args.iter().enumerate().map(|(place, arg)| match arg {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(value)) => {
            Some((value.clone(), done_with(&name, list.args.len(), place)?))
        }
        _ => None,
    });
    arguments.flatten().collect()
}

/// A literal that such a function is given is read as the type of its argument.
pub(super) fn awaited(f: &mut Function) {
    let name = plain_name(f);
    let FunctionArguments::List(list) = &mut f.args else { return };
    let count = list.args.len();
    for (place, arg) in list.args.iter_mut().enumerate() {
        if let FunctionArg::Unnamed(FunctionArgExpr::Expr(value)) = arg
            && matches!(value, Expr::Value(v) if matches!(v.value, Value::SingleQuotedString(_) | Value::Null))
            && let Some(ty) = done_with(&name, count, place)
        {
            *value = sightline_context::user_types::cast_to(value.clone(), &ty);
        }
    }
}

/// `float8(x)` is `x::float8`, and `gen_random_uuid()` a text's cast (<https://www.postgresql.org/docs/15/sql-expressions.html#SQL-SYNTAX-TYPE-CASTS>).
pub(super) fn cast_by_name(f: &Function) -> Option<Expr> {
    let FunctionArguments::List(list) = &f.args else { return None };
    if list.args.is_empty() && plain_name(f) == "gen_random_uuid" {
        // DataFusion's makes a text of it.
        let expr = Box::new(call("uuid", vec![]));
        return Some(Expr::Cast { kind: CastKind::Cast, expr, data_type: DataType::Uuid, array: false, format: None });
    }
    let [FunctionArg::Unnamed(FunctionArgExpr::Expr(value))] = list.args.as_slice() else { return None };
    if f.over.is_some() || f.filter.is_some() || !list.clauses.is_empty() || list.duplicate_treatment.is_some() {
        return None;
    }
    let data_type = match f.name.to_string().to_lowercase().as_str() {
        "int2" => DataType::Int2(None),
        "int4" => DataType::Int4(None),
        "int8" => DataType::Int8(None),
        "float4" => DataType::Float4,
        "float8" => DataType::Float8,
        "numeric" => DataType::Numeric(ExactNumberInfo::None),
        "text" => DataType::Text,
        "varchar" => DataType::Varchar(None),
        "bool" => DataType::Bool,
        "date" => DataType::Date,
        "timestamptz" => DataType::Timestamp(None, TimezoneInfo::Tz),
        "uuid" => DataType::Uuid,
        "bytea" => DataType::Bytea,
        name @ ("inet" | "cidr" | "citext" | "geometry" | "geography" | "money" | "tsquery" | "tsvector") => {
            sightline_syntax::type_names::encode_type_name(&SqlType::parse(name)?)
        }
        name @ ("bpchar" | "name" | "oid" | "regclass" | "regtype") => {
            DataType::Custom(ObjectName(vec![ObjectNamePart::Identifier(Ident::new(name))]), vec![])
        }
        _ => return None,
    };
    Some(Expr::Cast { kind: CastKind::Cast, expr: Box::new(value.clone()), data_type, array: false, format: None })
}

/// `json_agg(x …)` is a function of `array_agg(f(x) …)`, which has ORDER BY, FILTER, DISTINCT and OVER.
pub(super) fn json_aggregate(f: &Function) -> Option<Expr> {
    let (piece, whole) = sightline_passes::datatype::json::aggregate_halves(&f.name.to_string().to_lowercase())?;
    let mut inner = f.clone();
    let FunctionArguments::List(list) = &mut inner.args else { return None };
    let arguments = list.args.iter().map(|arg| match arg {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(e)) => Some(e.clone()),
        _ => None,
    });
    let made = quoted_call(piece, arguments.collect::<Option<Vec<_>>>()?);
    list.args = vec![FunctionArg::Unnamed(FunctionArgExpr::Expr(made))];
    inner.name = ObjectName(vec![ObjectNamePart::Identifier(Ident::new("array_agg"))]);
    Some(quoted_call(whole, vec![Expr::Function(inner)]))
}

/// Functions that take their last arguments as `VARIADIC` an array, under the name for that.
const VARIADIC_FUNCTIONS: [&str; 5] = ["concat", "concat_ws", "format", "num_nonnulls", "num_nulls"];

/// `concat(VARIADIC a)` is a function of its own here, since the planner counts arguments.
///
/// # Errors
/// 42883 where the function takes no such argument.
pub(super) fn variadic(f: &mut Function) -> Result<()> {
    let FunctionArguments::List(list) = &mut f.args else { return Ok(()) };
    let Some(FunctionArg::Unnamed(FunctionArgExpr::Expr(Expr::Function(inner)))) = list.args.last() else {
        return Ok(());
    };
    if inner.name.to_string() != sightline_syntax::parser::VARIADIC {
        return Ok(());
    }
    let FunctionArguments::List(array) = inner.args.clone() else { return Ok(()) };
    list.args.pop();
    list.args.extend(array.args);
    let name = f.name.to_string().to_lowercase();
    if VARIADIC_FUNCTIONS.contains(&name.as_str()) {
        f.name = ObjectName(vec![ObjectNamePart::Identifier(Ident::new(format!("{name}_variadic")))]);
        return Ok(());
    }
    // These take an array as it is.
    if name.starts_with("json_extract_path") || name.starts_with("jsonb_extract_path") {
        if let Some(FunctionArg::Unnamed(FunctionArgExpr::Expr(path))) = list.args.last_mut()
            && matches!(path, Expr::Value(v) if matches!(v.value, Value::SingleQuotedString(_)))
        {
            *path = texts(path.clone());
        }
        return Ok(());
    }
    if name.starts_with("json_build_") || name.starts_with("jsonb_build_") {
        f.name = ObjectName(vec![ObjectNamePart::Identifier(Ident::new(format!("{name}_variadic")))]);
        return Ok(());
    }
    Err(Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {name} does not exist"))
        .hint("No function matches the given name and argument types. You might need to add explicit type casts."))
}

/// A literal that is an array of texts.
pub(super) fn texts(literal: Expr) -> Expr {
    let text = ArrayElemTypeDef::SquareBracket(Box::new(DataType::Text), None);
    Expr::Cast {
        kind: CastKind::Cast,
        expr: Box::new(literal),
        data_type: DataType::Array(text),
        array: false,
        format: None,
    }
}

/// A call of a function that no user can write, by its name.
pub(crate) fn named_call(name: &str, argument: Expr) -> Expr {
    call(name, vec![argument])
}
