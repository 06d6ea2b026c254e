//! A call whose overload has been chosen, and the name that carries that choice through the syntax tree.

use arrow::datatypes::Fields;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{Ident, ObjectName};

use super::{RECORD, Routine, find_type};
use crate::query::QueryContext;

/// Follows the function's own name. What comes after its first character is hidden in column names.
const MARK: &str = "\u{1}routine ";

/// What the polymorphic types of a call stand for: the OIDs of `anyelement` and `anycompatible`, or 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Polymorphism {
    pub element: u32,
    pub compatible: u32,
}

/// Whether a type is one of the polymorphic types that routines may use.
pub fn is_polymorphic(ty: u32) -> bool {
    Polymorphism::default().find_element(ty).is_some()
}

impl Polymorphism {
    pub const ANYELEMENT: u32 = 2283;
    pub const ANYARRAY: u32 = 2277;
    pub const ANYCOMPATIBLE: u32 = 5077;
    pub const ANYCOMPATIBLEARRAY: u32 = 5078;

    /// For a polymorphic type, its element's actual type and whether it is an array of that.
    pub fn find_element(self, ty: u32) -> Option<(u32, bool)> {
        const ANYNONARRAY: u32 = 2776;
        const ANYENUM: u32 = 3500;
        const ANYCOMPATIBLENONARRAY: u32 = 5079;
        match ty {
            Self::ANYELEMENT | ANYNONARRAY | ANYENUM => Some((self.element, false)),
            Self::ANYARRAY => Some((self.element, true)),
            Self::ANYCOMPATIBLE | ANYCOMPATIBLENONARRAY => Some((self.compatible, false)),
            Self::ANYCOMPATIBLEARRAY => Some((self.compatible, true)),
            _ => None,
        }
    }

    /// The actual type of a declared one.
    ///
    /// # Errors
    /// 42704.
    pub fn resolve(self, ctx: &QueryContext, declared: u32) -> Result<SqlType> {
        let (oid, is_array) = self.find_element(declared).unwrap_or((declared, false));
        Ok(match find_type(ctx, oid)? {
            element if is_array && !matches!(element, SqlType::Array(_)) => SqlType::Array(Box::new(element)),
            ty => ty,
        })
    }

    /// The type of one result of a routine: a record if it has several output parameters.
    ///
    /// # Errors
    /// 42704.
    pub fn resolve_result(self, ctx: &QueryContext, routine: &Routine) -> Result<SqlType> {
        if routine.result != RECORD {
            return self.resolve(ctx, routine.result);
        }
        let columns = self.list_columns(ctx, routine, &routine.name)?;
        Ok(SqlType::record(&columns.iter().map(|(name, ty)| ty.field(name, true)).collect::<Fields>()))
    }

    /// The columns of a routine in FROM. A single unnamed one takes the relation's name.
    ///
    /// # Errors
    /// 42704.
    pub fn list_columns(self, ctx: &QueryContext, routine: &Routine, relation: &str) -> Result<Vec<(String, SqlType)>> {
        if routine.result == RECORD {
            let columns = routine.list_outputs().zip(1..).map(|(output, number): (_, usize)| {
                let name = if output.name.is_empty() { format!("column{number}") } else { output.name.clone() };
                Ok((name, self.resolve(ctx, output.ty)?))
            });
            return columns.collect();
        }
        let result = self.resolve(ctx, routine.result)?;
        if let SqlType::Composite(composite) = result.base() {
            return Ok(composite.fields.clone());
        }
        let named = routine.list_outputs().find(|output| !output.name.is_empty());
        Ok(vec![(named.map_or(relation, |output| output.name.as_str()).to_owned(), result)])
    }
}

/// What a planned call computes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum CallForm {
    /// The routine's value.
    Value,
    /// A list of the results of a set-returning function.
    Rows,
    /// An aggregate over a list of its input rows.
    Fold,
}

impl CallForm {
    fn name(self) -> &'static str {
        match self {
            CallForm::Value => "value",
            CallForm::Rows => "rows",
            CallForm::Fold => "fold",
        }
    }
}

/// A call of one routine, with an argument for each input parameter in order.
///
/// Anybody can write its name, so nothing in it is trusted: privileges are checked when it is planned.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct BoundCall {
    pub name: String,
    pub oid: u32,
    pub types: Polymorphism,
    pub form: CallForm,
}

impl BoundCall {
    pub fn encode(&self) -> String {
        let BoundCall { name, oid, types, form } = self;
        format!("{name}{MARK}{oid} {} {} {}", types.element, types.compatible, form.name())
    }

    pub fn to_ident(&self) -> Ident {
        Ident::with_quote('"', self.encode())
    }

    pub fn decode(text: &str) -> Option<BoundCall> {
        let (name, rest) = text.rsplit_once(MARK)?;
        let [oid, element, compatible, form] = rest.split(' ').collect::<Vec<_>>()[..] else { return None };
        let types = Polymorphism { element: element.parse().ok()?, compatible: compatible.parse().ok()? };
        let form = [CallForm::Value, CallForm::Rows, CallForm::Fold].into_iter().find(|known| known.name() == form)?;
        Some(BoundCall { name: name.to_owned(), oid: oid.parse().ok()?, types, form })
    }

    /// The call that the last part of a name stands for.
    pub fn of(name: &ObjectName) -> Option<BoundCall> {
        BoundCall::decode(&name.0.last()?.as_ident()?.value)
    }
}
