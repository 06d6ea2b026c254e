//! Rows out of JSON objects: `json_populate_record`, `json_to_record`, their sets, and those of `jsonb`
//! (<https://www.postgresql.org/docs/15/functions-json.html#FUNCTIONS-JSON-PROCESSING>).
//!
//! `rewrite/json_records.rs` makes each a call of a base and the JSON, under a name that has the type of the rows if the text tells it.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, BooleanArray, ListArray, StructArray, UInt32Array};
use arrow::buffer::OffsetBuffer;
use arrow::compute::kernels::zip::zip;
use arrow::compute::{cast, take};
use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::Result;
use datafusion::logical_expr::{
    ColumnarValue, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature, Volatility,
};
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_functions::input::only_scalar;
use sightline_functions::json;
use sightline_types::codec::Style;
use sightline_types::codec::build::ColumnBuilder;
use sightline_types::error::{Error, SqlState};
use sightline_types::function_error::FunctionError;
use sightline_types::sql_type::SqlType;

use super::composites::within;
use super::domains::{DomainChecks, has_domain};

const PREFIX: &str = "rows of ";
/// The function that reads an `hstore`. Each of its strings is the text of a value, even of a JSON value.
pub(crate) const FROM_HSTORE: &str = "populate_record";

/// The name for a call of one of these functions.
pub(crate) fn name(called: &str, ty: Option<&SqlType>) -> String {
    format!("{PREFIX}{called} {}", ty.map(SqlType::encode).unwrap_or_default())
}

fn parts(name: &str) -> Option<(&str, &str)> {
    name.strip_prefix(PREFIX)?.split_once(' ')
}

/// Whether it is the name of one that answers a list of rows.
pub(crate) fn is_set(name: &str) -> bool {
    parts(name).is_some_and(|(called, _)| called.ends_with("set"))
}

/// The function of this name, if it is one of these.
pub(crate) fn function(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    let ty = SqlType::parse(parts(name)?.1);
    let (style, signature) = (ctx.settings.style().clone(), Signature::any(2, Volatility::Stable));
    let ctx = ty.as_ref().is_none_or(has_domain).then(|| ctx.clone());
    Some(Arc::new(ScalarUDF::new_from_impl(Populate { name: name.to_string(), ty, style, ctx, signature })))
}

#[derive(Debug)]
struct Populate {
    name: String,
    /// None: that of the base.
    ty: Option<SqlType>,
    style: Style,
    /// Only where there may be domains to check: a plan that holds it is not kept.
    ctx: Option<Arc<QueryContext>>,
    signature: Signature,
}

impl PartialEq for Populate {
    fn eq(&self, other: &Populate) -> bool {
        self.name == other.name
    }
}

impl Eq for Populate {}

impl Hash for Populate {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl ScalarUDFImpl for Populate {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Err(to_datafusion(Error::internal("the type of a row is known by its field only")))
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs) -> Result<FieldRef> {
        let row = self.row_type(&args.arg_fields[0])?.base().clone();
        Ok(if is_set(&self.name) { SqlType::Array(Box::new(row)) } else { row }.field_ref(&self.name))
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let (ty, arrays) = (self.row_type(&args.arg_fields[0])?, ColumnarValue::values_to_arrays(&args.args)?);
        let has_base = arrays[0].logical_null_count() < arrays[0].len();
        let base = has_base.then(|| cast(&arrays[0], &ty.arrow())).transpose()?;
        let texts = cast(&arrays[1], &DataType::Utf8View)?;
        let texts = texts.as_string_view().iter().map(|text| text.map(str::trim)).collect::<Vec<_>>();
        let made = if is_set(&self.name) { self.sets(&ty, &texts, base)? } else { self.checked(&ty, &texts, base)? };
        let made = cast(&made, args.return_field.data_type())?;
        let constant = args.args.iter().all(|a| matches!(a, ColumnarValue::Scalar(_)));
        Ok(if constant { ColumnarValue::Scalar(only_scalar(&made)?) } else { ColumnarValue::Array(made) })
    }
}

fn refuse<T>(code: &'static str, message: impl Into<String>) -> Result<T> {
    Err(FunctionError::new(code, message).into())
}

impl Populate {
    fn called(&self) -> &str {
        parts(&self.name).unwrap_or_default().0
    }

    fn row_type(&self, base: &FieldRef) -> Result<SqlType> {
        let given = SqlType::of_field(base);
        let ty = self.ty.as_ref().unwrap_or(&given);
        let oid = |(_, ty): &(String, SqlType)| ty.base().oid();
        match (ty.base(), &given) {
            (SqlType::Composite(said), SqlType::Composite(own))
                if ty.is_record() && !said.fields.iter().map(oid).eq(own.fields.iter().map(oid)) =>
            {
                refuse("42804", "function return row and query-specified return row do not match")
            }
            (SqlType::Composite(_), _) => Ok(ty.clone()),
            _ => refuse("42804", format!("first argument of {} must be a row type", self.called())),
        }
    }

    /// A list of rows for each array of objects.
    fn sets(&self, ty: &SqlType, texts: &[Option<&str>], base: Option<ArrayRef>) -> Result<ArrayRef> {
        let (called, mut objects, mut lengths) = (self.called(), Vec::new(), Vec::new());
        for text in texts.iter().map(|text| text.unwrap_or("[]")) {
            let Some(items) = json::items(text).map_err(|e| *e)? else {
                let what = if text.starts_with('{') { "an object" } else { "a scalar" };
                let what = if called.starts_with("jsonb") { "a non-array" } else { what };
                return refuse("22023", format!("cannot call {called} on {what}"));
            };
            lengths.push(items.len());
            objects.extend(items.into_iter().map(|item| Some(item.trim())));
        }
        if !objects.iter().flatten().all(|item| item.starts_with('{')) {
            return refuse("22023", format!("argument of {called} must be an array of objects"));
        }
        let owners = (0..).zip(&lengths).flat_map(|(row, length)| std::iter::repeat_n(row, *length));
        let base = base.map(|base| take(&base, &UInt32Array::from_iter_values(owners), None)).transpose()?;
        let (field, rows) = (Arc::new(ty.field("item", true)), self.checked(ty, &objects, base)?);
        Ok(Arc::new(ListArray::try_new(field, OffsetBuffer::from_lengths(lengths), rows, None)?))
    }

    fn checked(&self, ty: &SqlType, objects: &[Option<&str>], base: Option<ArrayRef>) -> Result<ArrayRef> {
        let rows = or_else(objects, self.rows(ty, objects, base.as_ref())?, base.as_ref())?;
        if let Some(ctx) = &self.ctx
            && let Some(checks) = DomainChecks::of(ctx, ty).map_err(to_datafusion)?
        {
            checks.check(&rows).map_err(to_datafusion)?;
        }
        Ok(rows)
    }

    /// A row for each object, with the fields of `base` where it has no such member.
    fn rows(&self, ty: &SqlType, objects: &[Option<&str>], base: Option<&ArrayRef>) -> Result<ArrayRef> {
        let (SqlType::Composite(of), DataType::Struct(fields)) = (ty.base(), ty.arrow()) else {
            return Err(to_datafusion(Error::internal("a row is no struct")));
        };
        let mut members = Vec::with_capacity(objects.len());
        for text in objects.iter().map(|text| text.unwrap_or("{}")) {
            let Some(own) = json::members(text).map_err(|e| *e)? else {
                let what = if text.starts_with('[') { "an array" } else { "a scalar" };
                return refuse("22023", format!("cannot call populate_composite on {what}"));
            };
            members.push(own);
        }
        let mut columns = Vec::with_capacity(fields.len());
        for (n, (name, ty)) in of.fields.iter().enumerate() {
            let found = members.iter().map(|own| own.iter().rfind(|member| member.0 == *name).map(|member| member.1));
            let found = found.collect::<Vec<_>>();
            let base = base.map(|base| within(base.as_struct(), base.as_struct().column(n))).transpose()?;
            columns.push(or_else(&found, self.values(ty, &found, base.as_ref(), name)?, base.as_ref())?);
        }
        let nulls = objects.iter().map(Option::is_some).collect();
        Ok(Arc::new(StructArray::try_new_with_length(fields, columns, Some(nulls), objects.len())?))
    }

    /// JSON as values of a type. Arrays and rows are taken apart; all else, and any string, is the type's text.
    fn values(&self, ty: &SqlType, texts: &[Option<&str>], base: Option<&ArrayRef>, key: &str) -> Result<ArrayRef> {
        let (mut read, mut nested) = (ColumnBuilder::with_capacity(ty, texts.len()), Vec::with_capacity(texts.len()));
        let has_parts = matches!(ty.base(), SqlType::Array(_) | SqlType::Composite(_));
        for text in texts {
            let mut text = text.map(str::trim).filter(|text| *text != "null");
            nested.push(text.take_if(|text| has_parts && !text.starts_with('"')));
            let text = match text {
                Some(text) if self.called() == FROM_HSTORE || !sightline_passes::datatype::json::is_json(ty.base()) => {
                    json::bare(text).map_err(|e| *e)?
                }
                text => text.map(Into::into),
            };
            match text {
                Some(text) => read.append_text(&text, &self.style).map_err(to_datafusion)?,
                None => read.append_null(),
            }
        }
        let read = read.finish().map_err(to_datafusion)?;
        match ty.base() {
            SqlType::Array(item) => or_else(&nested, self.lists(item, &nested, key)?, Some(&read)),
            SqlType::Composite(_) => or_else(&nested, self.rows(ty, &nested, base)?, Some(&read)),
            _ => Ok(read),
        }
    }

    fn lists(&self, item: &SqlType, texts: &[Option<&str>], key: &str) -> Result<ArrayRef> {
        let lists = texts.iter().map(|text| elements(text.unwrap_or("[]"), key)).collect::<Result<Vec<_>>>()?;
        let offsets = OffsetBuffer::from_lengths(lists.iter().map(Vec::len));
        let values = self.values(item, &lists.into_iter().flatten().map(Some).collect::<Vec<_>>(), None, key)?;
        Ok(Arc::new(ListArray::try_new(Arc::new(item.field("item", true)), offsets, values, None)?))
    }
}

/// `made` where there was JSON for it, elsewhere `other`.
fn or_else(texts: &[Option<&str>], made: ArrayRef, other: Option<&ArrayRef>) -> Result<ArrayRef> {
    let Some(other) = other else { return Ok(made) };
    Ok(zip(&BooleanArray::new(texts.iter().map(Option::is_some).collect(), None), &made, other)?)
}

/// The elements of an array, whose first ones tell how many dimensions it has.
fn elements<'a>(text: &'a str, key: &str) -> Result<Vec<&'a str>> {
    let wrong = |message: &str| Error::new(SqlState::INVALID_TEXT_REPRESENTATION, message);
    let items = |text: &'a str| -> Result<Vec<&'a str>> {
        let no_array = || wrong("expected JSON array").hint(format!("See the value of key \"{key}\"."));
        json::items(text).map_err(|e| *e)?.ok_or_else(|| to_datafusion(no_array()))
    };
    let (mut level, mut nested) = (items(text)?, false);
    while level.first().is_some_and(|first| first.trim_start().starts_with('[')) {
        let inner = level.into_iter().map(items).collect::<Result<Vec<_>>>()?;
        if inner.iter().any(|list| list.len() != inner[0].len()) {
            let detail = "Multidimensional arrays must have sub-arrays with matching dimensions.";
            return Err(to_datafusion(wrong("malformed JSON array").detail(detail)));
        }
        (level, nested) = (inner.concat(), true);
    }
    if nested && !level.is_empty() {
        return refuse("0A000", format!("an array of more than one dimension is not supported for field \"{key}\""));
    }
    Ok(level)
}
