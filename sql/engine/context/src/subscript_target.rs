//! The target of an assignment to an element or field, as in `SET a[1].b = …`.

use datafusion::sql::sqlparser::ast::{Expr, ObjectName};
use sightline_storage::catalog::ColumnDef;
use sightline_syntax::inspect::{is_default, quoted_call};
use sightline_syntax::parser::clause::subscripts::{Step, steps};
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType;

use crate::user_types::cast_to;

/// What the names of the functions begin with.
pub const WITH_PART: &str = "with part ";

/// What a target names of its column.
pub struct Part<'a> {
    pub ty: SqlType,
    /// Those of arrays.
    pub subscripts: Vec<&'a Expr>,
    /// Those of a `jsonb` or `hstore`, which come last.
    pub keys: Vec<&'a Expr>,
    /// The column's, or that of the last field.
    name: String,
    /// The number of a field, `i` for an element, `l:u` for a slice with the bounds that it has, `k` for a key.
    pub way: Vec<String>,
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
    pub fn of(column: &ColumnDef, target: &'a ObjectName) -> Result<Part<'a>> {
        let (ty, whole, name) = (column.ty.clone(), column.ty.base().clone(), column.name.clone());
        let mut part = Part { ty, subscripts: vec![], keys: vec![], name, way: vec![], whole, is_field: false };
        let steps = steps(target).filter(|steps| steps.len() <= sightline_syntax::parser::NESTING_MAX);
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
            (Step::Index(key), SqlType::Extension(ExtensionType::Hstore, _)) => {
                self.keys.push(key);
                ("k".to_string(), SqlType::Text)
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

    pub fn field(&mut self, field: String) -> Result<(String, SqlType)> {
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
    pub fn wants(&self) -> String {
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
    pub fn assigned(&self, old: Expr, value: Expr) -> Result<Expr> {
        // Each assignment to a column stands around those before it, and the parser has not seen how deep.
        if std::iter::successors(Some(&old), |call| first_argument(call)).count() > PARTS_MAX {
            return Err(sightline_syntax::parser::too_deep());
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
pub fn uncut(ty: &SqlType) -> SqlType {
    match ty.base() {
        SqlType::Varchar(_) | SqlType::Char(_) => SqlType::Text,
        SqlType::Array(item) => SqlType::Array(Box::new(uncut(item))),
        other => other.clone(),
    }
}
