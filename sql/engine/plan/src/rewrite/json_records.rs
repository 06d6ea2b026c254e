//! `json_to_record(j) AS x(a integer, b text)` and `json_populate_record(NULL::t, j)`: a column list or a base says what is read out
//! of a JSON object (<https://www.postgresql.org/docs/15/functions-json.html#FUNCTIONS-JSON-PROCESSING>). Both become calls of
//! [`json_populate`], as do `populate_record` and `#=` of `hstore`.

use std::sync::Arc;

use arrow::datatypes::Fields;
use datafusion::sql::sqlparser::ast::{
    Expr, Function, FunctionArg, FunctionArguments, Ident, SelectItem, SetExpr, TableAlias, TableFactor, Value,
};
use sightline_context::user_types::cast_to;
use sightline_syntax::inspect::{is_row, quoted_call};
use sightline_syntax::type_names::sql_type;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use super::calls::{plain_name, unnamed};
use super::composites::field_of;
use super::from_functions::{series_query, table_alias};
use crate::datatype::json_populate;
use crate::datatype::row_values::FIELDS;

/// The name that the row has inside.
const ROW: &str = "\u{1}row";

/// A call of one of these functions.
struct Call {
    function: String,
    /// None also for `NULL::record`.
    base: Option<Expr>,
    /// What the base is cast to.
    ty: Option<SqlType>,
    json: Expr,
}

impl Call {
    fn of(function: String, args: &[FunctionArg]) -> Option<Call> {
        let (family, what) = match function.as_str() {
            json_populate::FROM_HSTORE => ("hstore", json_populate::FROM_HSTORE),
            other => other.split_once('_').filter(|(family, _)| matches!(*family, "json" | "jsonb"))?,
        };
        let (mut base, json) = match (what, unnamed(args)?.as_slice()) {
            ("to_record" | "to_recordset", [json]) => (None, *json),
            ("populate_record" | "populate_recordset", [base, json] | [base, json, _]) => (Some(*base), *json),
            _ => return None,
        };
        let mut ty = None;
        if let Some(Expr::Cast { expr, data_type, .. }) = base {
            ty = sql_type(data_type).ok();
            if ty.is_none() && data_type.to_string().eq_ignore_ascii_case("record") {
                base = Some(expr.as_ref()).filter(|e| !matches!(e, Expr::Value(v) if v.value == Value::Null));
            }
        }
        let json = match family {
            "json" => cast_to(json.clone(), &SqlType::Json),
            "jsonb" => cast_to(json.clone(), &SqlType::Jsonb),
            _ => quoted_call("hstore_to_json", vec![json.clone()]),
        };
        Some(Call { function, base: base.cloned(), ty, json })
    }

    fn written(self) -> Expr {
        let base = self.base.unwrap_or_else(|| Expr::value(Value::Null));
        quoted_call(&json_populate::name(&self.function, self.ty.as_ref()), vec![base, self.json])
    }
}

/// Such a function as a value; nothing for any other.
///
/// # Errors
/// 0A000 if nothing tells the type of its rows.
pub(super) fn record_call(f: &Function) -> Result<Option<Expr>> {
    let FunctionArguments::List(list) = &f.args else { return Ok(None) };
    let Some(call) = Call::of(plain_name(f), &list.args) else { return Ok(None) };
    if call.base.is_none() {
        let hint = "Provide a non-null record argument, or call the function in the FROM clause using a column \
                    definition list.";
        let message = format!("could not determine row type for result of {}", call.function);
        return Err(Error::unsupported(message).hint(hint));
    }
    Ok(Some(call.written()))
}

/// A lateral subquery in place of the function; nothing for any other relation.
///
/// # Errors
/// 42601 for a column list that is missing, or too much.
pub(super) fn record_factor(factor: &TableFactor) -> Result<Option<TableFactor>> {
    let (name, args, alias) = match factor {
        TableFactor::Table { name, args: Some(args), alias, with_ordinality: false, .. } => (name, &args.args, alias),
        TableFactor::Function { name, args, alias, .. } => (name, args, alias),
        _ => return Ok(None),
    };
    let function = name.0.last().and_then(|p| p.as_ident()).map(fold).unwrap_or_default();
    let Some(mut call) = Call::of(function, args) else { return Ok(None) };
    let mut alias = alias.clone().unwrap_or_else(|| table_alias(&call.function));
    let refuse = |why: &str| Err(Error::new(SqlState::SYNTAX_ERROR, format!("a column definition list is {why}")));
    match defined(&mut alias)? {
        Some(_) if call.ty.is_some() => return refuse("redundant for a function returning a named composite type"),
        None if call.base.as_ref().is_none_or(is_row) => return refuse("required for functions returning \"record\""),
        listed => call.ty = listed.or(call.ty),
    }
    let named = |expr, name: &str| SelectItem::ExprWithAlias { expr, alias: Ident::with_quote('"', name) };
    // Fields that the text does not tell, the planner spreads.
    let (ty, row) = (call.ty.clone(), if call.ty.is_some() { ROW } else { FIELDS });
    let mut subquery = Box::new(sightline_syntax::parser::query("SELECT 1")?);
    if let SetExpr::Select(select) = subquery.body.as_mut() {
        select.projection = vec![named(call.written(), row)];
    }
    let rows = TableFactor::Derived { lateral: false, subquery, alias: Some(table_alias(row)), sample: None };
    let Some(mut query) = series_query(rows) else { return Ok(None) };
    if let (SetExpr::Select(select), Some(SqlType::Composite(of))) =
        (query.body.as_mut(), ty.as_ref().map(SqlType::base))
    {
        let row = Expr::Identifier(Ident::with_quote('"', ROW));
        select.projection = of.fields.iter().map(|(name, _)| named(field_of(row.clone(), name), name)).collect();
    }
    Ok(Some(TableFactor::Derived { lateral: true, subquery: Box::new(query), alias: Some(alias), sample: None }))
}

/// Takes a column list with types out of an alias, and answers the record that it makes.
fn defined(alias: &mut TableAlias) -> Result<Option<SqlType>> {
    let mut record = SqlType::record(&Fields::empty());
    for column in &mut alias.columns {
        let (Some(ty), SqlType::Composite(of)) = (column.data_type.take(), &mut record) else { return Ok(None) };
        Arc::make_mut(of).fields.push((fold(&column.name), sql_type(&ty)?));
    }
    Ok((!std::mem::take(&mut alias.columns).is_empty()).then_some(record))
}
