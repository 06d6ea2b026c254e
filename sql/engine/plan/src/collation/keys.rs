//! Expressions that turn texts into sort keys and back.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DFSchema, Result};
use datafusion::logical_expr::expr::Placeholder;
use datafusion::logical_expr::{Expr, ExprSchemable, LogicalPlan, ident};
use sightline_context::collation::{Collation, is_collatable};
use sightline_functions::text::collation::{Collator, Folding, Purpose, decode_keys};
use sightline_passes::coerce::unknown_literals::cast_to;
use sightline_passes::inline_udf::{Body, Kernel};
use sightline_passes::inspect::with_calls;
use sightline_passes::walk::Walk;
use sightline_types::error;
use sightline_types::extension::ExtensionType;
use sightline_types::sql_type::SqlType;

/// How the names of the functions that make keys begin.
const SORT_KEY: &str = "sort key ";
const CITEXT: SqlType = ExtensionType::Citext.sql();

/// The order of a language.
pub(super) struct Order {
    locale: String,
    collator: Arc<Collator>,
}

impl Order {
    /// None if the collation orders by code point.
    pub(super) fn open(collation: &Collation) -> error::Result<Option<Order>> {
        Ok(collation
            .open_collator()?
            .map(|collator| Order { locale: collation.locale.clone(), collator: Arc::new(collator) }))
    }

    /// Replaces values that are compared with each other by their keys. Returns false if one is not a text, which a later pass
    /// reports.
    pub(super) fn encode_all(&self, values: &mut [&mut Expr], schema: &DFSchema, purpose: Purpose) -> Result<bool> {
        let types = values.iter().map(|value| find_type(value, schema)).collect::<Result<Vec<_>>>()?;
        if !types.iter().flatten().all(is_collatable) {
            return Ok(false);
        }
        let elements = Vec::from_iter(types.iter().flatten().map(find_element_type));
        let folding = match elements.iter().find(|ty| matches!(ty, SqlType::Char(_)) || ***ty == CITEXT) {
            // Beside a `text`, the others are cast to it.
            Some(_) if elements.contains(&&SqlType::Text) => Folding::None,
            Some(SqlType::Char(_)) => Folding::Padding,
            Some(_) => Folding::Case,
            None => Folding::None,
        };
        let typed = types.iter().flatten().next().unwrap_or(&SqlType::Text);
        for (value, ty) in values.iter_mut().zip(&types) {
            let text = replace_element_type(ty.as_ref().unwrap_or(typed), SqlType::Text);
            // A cast would remove the padding.
            if ty.as_ref().is_none_or(|ty| *ty != text && folding != Folding::Padding) {
                assign_type(value, &text);
            }
            let collator = self.collator.clone();
            let body: Body = Arc::new(move |arrays| collator.encode_keys(&arrays[0], folding, purpose));
            let suffix = if folding == Folding::None { String::new() } else { format!(" ({folding:?}, {purpose:?})") };
            let name = format!("{SORT_KEY}{}{suffix}", self.locale);
            **value = Kernel::call(&name, build_key_field(&text.arrow()), vec![std::mem::take(*value)], body);
        }
        Ok(true)
    }
}

/// The value of this type that a key was made of.
pub(super) fn decode_key(key: Expr, field: &Field) -> Expr {
    let ty = SqlType::of_field(field);
    let text = replace_element_type(&ty, SqlType::Text);
    let value =
        Kernel::call("text of sort key", text.field_ref(""), vec![key], Arc::new(|arrays| decode_keys(&arrays[0])));
    if matches!(ty, SqlType::Varchar(_)) || ty == text { value } else { cast_to(value, &ty) }
}

/// None for a literal or parameter that takes the type of its neighbours.
pub(super) fn find_type(value: &Expr, schema: &DFSchema) -> Result<Option<SqlType>> {
    let field = value.to_field(schema)?.1;
    let is_untyped =
        field.data_type().is_null() || matches!((value, field.data_type()), (Expr::Literal(..), DataType::Utf8));
    Ok((!is_untyped).then(|| SqlType::of_field(&field)))
}

pub(super) fn assign_type(value: &mut Expr, ty: &SqlType) {
    match value {
        Expr::Placeholder(Placeholder { field: field @ None, .. }) => *field = Some(ty.field_ref("")),
        _ => *value = cast_to(std::mem::take(value), ty),
    }
}

fn find_element_type(ty: &SqlType) -> &SqlType {
    if let SqlType::Array(item) = ty.base() { find_element_type(item) } else { ty.base() }
}

fn replace_element_type(ty: &SqlType, element: SqlType) -> SqlType {
    if let SqlType::Array(item) = ty.base() {
        SqlType::Array(Box::new(replace_element_type(item, element)))
    } else {
        element
    }
}

pub(super) fn is_key_type(ty: &DataType) -> bool {
    if let DataType::List(item) = ty { is_key_type(item.data_type()) } else { *ty == DataType::Binary }
}

fn build_key_field(text: &DataType) -> FieldRef {
    let ty = if let DataType::List(item) = text {
        DataType::List(build_key_field(item.data_type()))
    } else {
        DataType::Binary
    };
    Arc::new(Field::new_list_field(ty, true))
}

/// Makes the keys of sorts columns of their inputs. A sort evaluates its expressions again in each of its phases.
pub(crate) fn project_sort_keys(plan: LogicalPlan) -> Result<LogicalPlan> {
    let projected = plan.transform_up(|node| {
        let LogicalPlan::Sort(mut sort) = node else { return Ok(Transformed::no(node)) };
        // Functions that act are later moved above the sort, but only from the select list right below it.
        if matches!(sort.input.as_ref(), LogicalPlan::Projection(list) if list.expr.iter().any(Expr::is_volatile)) {
            return Ok(Transformed::no(LogicalPlan::Sort(sort)));
        }
        let mut keys = Vec::new();
        for key in &mut sort.expr {
            if matches!(&key.expr, Expr::ScalarFunction(call) if call.name().starts_with(SORT_KEY)) {
                let name = format!("__sort_key_{}", keys.len());
                keys.push(std::mem::replace(&mut key.expr, ident(&name)).alias(name));
            }
        }
        with_calls(LogicalPlan::Sort(sort), keys).map(Transformed::yes)
    });
    Ok(projected?.data)
}
