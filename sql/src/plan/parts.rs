//! Assignment to a part of a column: an element or a slice of an array, a field of a row, a member of a `jsonb`
//! (<https://www.postgresql.org/docs/15/arrays.html#ARRAYS-MODIFYING>,
//! <https://www.postgresql.org/docs/15/datatype-json.html#JSONB-SUBSCRIPTING>).
//!
//! The column gets a call of its old value, the new part and the subscripts. The function's name says the way and the type.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, ListArray, StructArray};
use arrow::compute::cast;
use datafusion::logical_expr::ScalarUDF;
use datafusion::sql::sqlparser::ast::{Expr, ObjectName};
use sightline_functions::array::assign::{with_element, with_slice};
use sightline_functions::json::with_member;
use sightline_functions::numeric::cast_array;
use sightline_storage::catalog::ColumnDef;
use sightline_storage::error::{Error, Result, SqlState};
use sightline_storage::types::SqlType;

use super::cast::fit;
use super::composites::within;
use super::kernel::{Body, Kernel};
use super::rewrite::quoted_call;
use super::{cast_to, fold};
use crate::parser::parts::{Step, steps};
use crate::statement::insert::is_default;

/// What the names of the functions begin with.
pub(crate) const WITH_PART: &str = "with part ";

/// What a target names of its column.
pub(crate) struct Part<'a> {
    pub(crate) ty: SqlType,
    /// Those of arrays.
    pub(crate) subscripts: Vec<&'a Expr>,
    /// Those of a `jsonb`, which come last.
    pub(crate) keys: Vec<&'a Expr>,
    /// The column's, or that of the last field.
    name: String,
    /// The number of a field, `i` for an element, `l:u` for a slice with the bounds that it has, `k` for a key.
    way: Vec<String>,
    whole: SqlType,
    is_field: bool,
}

/// So many parts of a column can be set at once.
const PARTS_MAX: usize = 32;

fn first_argument(call: &Expr) -> Option<&Expr> {
    use sqlparser::ast::{Function, FunctionArg, FunctionArgExpr, FunctionArguments};
    let Expr::Function(Function { args: FunctionArguments::List(list), .. }) = call else { return None };
    let FunctionArg::Unnamed(FunctionArgExpr::Expr(first)) = list.args.first()? else { return None };
    Some(first)
}

fn mismatch(message: impl Into<String>) -> Error {
    Error::new(SqlState::DATATYPE_MISMATCH, message.into())
}

impl<'a> Part<'a> {
    /// # Errors
    /// 42804, 42703 for what the column has not; 0A000 for several dimensions.
    pub(crate) fn of(column: &ColumnDef, target: &'a ObjectName) -> Result<Part<'a>> {
        let (ty, whole, name) = (column.ty.clone(), column.ty.base().clone(), column.name.clone());
        let mut part = Part { ty, subscripts: vec![], keys: vec![], name, way: vec![], whole, is_field: false };
        let steps = steps(target).filter(|steps| steps.len() <= crate::parser::NESTING_MAX);
        let steps = steps.ok_or_else(|| Error::unsupported("assignment to this part of a column is not supported"))?;
        steps.into_iter().try_for_each(|step| part.enter(step))?;
        Ok(part)
    }

    fn enter(&mut self, step: Step<'a>) -> Result<()> {
        let (word, ty) = match (step, self.ty.base().clone()) {
            (Step::Field(field), _) => self.field(fold(field))?,
            _ if !self.way.is_empty() && !self.is_field && self.keys.is_empty() => {
                return Err(Error::unsupported("assignment to an array of more than one dimension is not supported"));
            }
            (Step::Index(index), SqlType::Array(item)) => {
                self.subscripts.push(index);
                ("i".to_string(), *item)
            }
            (Step::Slice(lower, upper), array @ SqlType::Array(_)) => {
                self.subscripts.extend(lower.into_iter().chain(upper));
                (format!("{}:{}", lower.map_or("", |_| "l"), upper.map_or("", |_| "u")), array)
            }
            (Step::Index(key), SqlType::Jsonb) => {
                self.keys.push(key);
                ("k".to_string(), SqlType::Jsonb)
            }
            (_, SqlType::Jsonb) => return Err(mismatch("jsonb subscript does not support slices")),
            (_, ty) => {
                return Err(mismatch(format!("cannot subscript type {ty} because it does not support subscripting")));
            }
        };
        self.way.push(word);
        (self.ty, self.is_field) = (ty, matches!(step, Step::Field(_)));
        Ok(())
    }

    fn field(&mut self, field: String) -> Result<(String, SqlType)> {
        let (cannot, ty) = (format!("cannot assign to field \"{field}\" of column \"{}\"", self.name), &self.ty);
        let SqlType::Composite(of) = ty.base() else {
            return Err(mismatch(format!("{cannot} because its type {ty} is not a composite type")));
        };
        let Some(n) = of.fields.iter().position(|(name, _)| *name == field) else {
            let message = format!("{cannot} because there is no such column in data type {ty}");
            return Err(Error::new(SqlState::UNDEFINED_COLUMN, message));
        };
        self.name = field;
        Ok((n.to_string(), of.fields[n].1.clone()))
    }

    /// What a message says before the type that it takes.
    pub(crate) fn wants(&self) -> String {
        match self.is_field {
            true => format!("subfield \"{}\" is of type", self.name),
            false if self.way.is_empty() => format!("column \"{}\" is of type", self.name),
            false => format!("subscripted assignment to \"{}\" requires type", self.name),
        }
    }

    /// `old` with `value` for this part.
    ///
    /// # Errors
    /// 0A000 for DEFAULT.
    pub(crate) fn assigned(&self, old: Expr, value: Expr) -> Result<Expr> {
        // Each assignment to a column stands around those before it, and the parser has not seen how deep.
        if std::iter::successors(Some(&old), |call| first_argument(call)).count() > PARTS_MAX {
            return Err(crate::parser::too_deep());
        }
        if is_default(&value) {
            let what = if self.is_field { "a subfield" } else { "an array element" };
            return Err(Error::unsupported(format!("cannot set {what} to DEFAULT")));
        }
        let mut arguments = vec![old, cast_to(value, &uncut(&self.ty))];
        arguments.extend(self.subscripts.iter().map(|e| cast_to((*e).clone(), &SqlType::Integer)));
        arguments.extend(self.keys.iter().map(|e| (*e).clone()));
        Ok(quoted_call(&format!("{WITH_PART}{} {}", self.way.join("."), self.whole.encode()), arguments))
    }
}

/// The type without a length, to which a cast would cut what an assignment refuses.
pub(super) fn uncut(ty: &SqlType) -> SqlType {
    match ty.base() {
        SqlType::Varchar(_) | SqlType::Char(_) => SqlType::Text,
        SqlType::Array(item) => SqlType::Array(Box::new(uncut(item))),
        other => other.clone(),
    }
}

/// The function of this name, if it is one of these.
pub(super) fn function(name: &str) -> Option<Arc<ScalarUDF>> {
    let (way, ty) = name.strip_prefix(WITH_PART)?.split_once(' ')?;
    let (way, ty) = (way.to_string(), SqlType::parse(ty)?);
    let (field, count) = (ty.field_ref(""), 2 + way.matches(char::is_alphabetic).count());
    let body: Body = Arc::new(move |arrays| {
        let way = way.split('.').collect::<Vec<_>>();
        replaced(&cast(&arrays[0], &ty.arrow())?, &ty, &way, &arrays[2..], &arrays[1])
    });
    Some(Arc::new(Kernel::function(name, field, count, body)))
}

type Computed = datafusion::common::Result<ArrayRef>;

fn replaced(old: &ArrayRef, ty: &SqlType, way: &[&str], subscripts: &[ArrayRef], new: &ArrayRef) -> Computed {
    let Some((step, way)) = way.split_first() else { return fitted(new, ty) };
    match (ty.base(), *step) {
        (SqlType::Jsonb, "k") => with_member(old, subscripts, new),
        (SqlType::Array(item), "i") => {
            with_element(old.as_list(), &subscripts[0], &|old| replaced(old, item, way, &subscripts[1..], new))
        }
        (SqlType::Array(_), _) => {
            let lower = subscripts.first().filter(|_| step.starts_with('l'));
            let upper = subscripts.last().filter(|_| step.ends_with('u'));
            with_slice(old.as_list(), lower, upper, fitted(new, ty)?.as_list())
        }
        (SqlType::Composite(of), _) => {
            let rows = old.as_struct();
            let columns = rows.columns().iter().enumerate().map(|(n, column)| {
                let old = within(rows, column)?;
                if step.parse() == Ok(n) { replaced(&old, &of.fields[n].1, way, subscripts, new) } else { Ok(old) }
            });
            let columns = columns.collect::<datafusion::common::Result<_>>()?;
            Ok(Arc::new(StructArray::try_new(rows.fields().clone(), columns, None)?))
        }
        _ => datafusion::common::exec_err!("{ty} has no part {step}"),
    }
}

/// Values of [`uncut`] as those of the type.
pub(super) fn fitted(new: &ArrayRef, ty: &SqlType) -> Computed {
    match (ty.base(), new.as_list_opt::<i32>()) {
        (ty @ (SqlType::Varchar(Some(n)) | SqlType::Char(Some(n))), _) => {
            fit(ty.clone(), *n, matches!(ty, SqlType::Char(_)))(std::slice::from_ref(new))
        }
        (SqlType::Array(item), Some(lists)) => {
            let (field, values) = (Arc::new(item.field("item", true)), fitted(lists.values(), item)?);
            Ok(Arc::new(ListArray::try_new(field, lists.offsets().clone(), values, lists.nulls().cloned())?))
        }
        _ => cast_array(new, &ty.arrow()),
    }
}
