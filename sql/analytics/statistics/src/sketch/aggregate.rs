//! What the aggregates of all sketches share: their arguments, and their place in DataFusion.

use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::ops::RangeInclusive;
use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray};
use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::{Result, ScalarValue};
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::utils::AggregateOrderSensitivity;
use datafusion::logical_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, Signature, Volatility};
use datafusion::physical_expr::utils::collect_columns;
use sightline_context::feature_function::FeatureFunction;
use sightline_context::registry::Registry;
use sightline_functions::error::to_datafusion;
use sightline_functions::numeric::NUMERIC;
use sightline_plan::relation_function::evaluate_constant;
use sightline_types::error::{self, Error};

use super::{build_call_error, build_value_error, extract_name, items};

/// The state of one group.
pub(super) trait Sketch: Debug + Send + Sync {
    /// Adds values, which may be NULL.
    fn add_values(&mut self, values: &ArrayRef, field: &Field) -> Result<()>;

    /// Merges a stored sketch, or what [`save_state`](Self::save_state) returned.
    fn merge(&mut self, bytes: &[u8]) -> error::Result<()>;

    /// None if it must not count as an input.
    fn save_state(&mut self) -> Option<Vec<u8>>;

    /// The stored form, unless the aggregate returns something else.
    fn evaluate(&mut self) -> Result<ScalarValue> {
        Ok(ScalarValue::Binary(self.save_state()))
    }

    fn size(&self) -> usize;
}

/// What an aggregate's first argument is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Input {
    Any,
    /// Values whose hashes may be stored.
    Items,
    Numbers,
    Sketches,
}

/// The optional second argument, a constant that sets the size.
#[derive(Debug)]
pub(super) struct Size {
    pub(super) name: &'static str,
    pub(super) range: RangeInclusive<u16>,
    pub(super) default: u16,
}

/// Takes the size, or 0, and the type of the first argument.
pub(super) type CreateSketch = fn(u16, &DataType) -> error::Result<Box<dyn Sketch>>;

#[derive(Debug)]
pub(super) struct SketchAggregate {
    pub(super) syntax: &'static str,
    pub(super) input: Input,
    pub(super) size: Option<Size>,
    /// Given the type of the first argument.
    pub(super) result: fn(&DataType) -> DataType,
    pub(super) create: CreateSketch,
}

impl SketchAggregate {
    pub(super) fn register(self, registry: &mut Registry, description: &'static str, example: &'static str) {
        let (syntax, signature) = (self.syntax, Signature::user_defined(Volatility::Immutable));
        let function = AggregateUDF::new_from_impl(Function { definition: self, signature });
        registry.add(FeatureFunction::aggregate(function).document(syntax, description, example));
    }

    fn read_size(&self, args: &AccumulatorArgs) -> error::Result<u16> {
        let Some(Size { name, range, default }) = &self.size else { return Ok(0) };
        let Some(argument) = args.exprs.get(1) else { return Ok(*default) };
        let given = match collect_columns(argument).is_empty() {
            true => evaluate_constant(argument)?.to_string().parse::<u16>().ok(),
            false => None,
        };
        given.filter(|size| range.contains(size)).ok_or_else(|| {
            build_value_error(format!("{name} must be a constant between {} and {}", range.start(), range.end()))
        })
    }
}

/// Whether a value of this type may be a stored sketch. Text may be an untyped literal.
pub(super) fn may_be_sketch(ty: &DataType) -> bool {
    matches!(ty, DataType::Binary | DataType::BinaryView | DataType::Null) || ty.is_string()
}

pub(super) fn is_number(ty: &DataType) -> bool {
    ty.is_numeric() || ty.is_null() || *ty == NUMERIC
}

#[derive(Debug)]
struct Function {
    definition: SketchAggregate,
    signature: Signature,
}

impl PartialEq for Function {
    fn eq(&self, other: &Function) -> bool {
        self.definition.syntax == other.definition.syntax
    }
}

impl Eq for Function {}

impl Hash for Function {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.definition.syntax.hash(state);
    }
}

impl AggregateUDFImpl for Function {
    fn name(&self) -> &str {
        extract_name(self.definition.syntax)
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn coerce_types(&self, types: &[DataType]) -> Result<Vec<DataType>> {
        let SketchAggregate { syntax, input, size, .. } = &self.definition;
        let refuse = || to_datafusion(build_call_error(syntax));
        let (first, rest) = types.split_first().ok_or_else(refuse)?;
        let first = match input {
            Input::Any | Input::Items if matches!(first, DataType::Utf8 | DataType::Null) => DataType::Utf8View,
            Input::Any => first.clone(),
            Input::Items if items::is_storable(first) => first.clone(),
            Input::Numbers if is_number(first) => first.clone(),
            Input::Sketches if may_be_sketch(first) => DataType::Binary,
            _ => return Err(refuse()),
        };
        let is_size = |ty: &DataType| ty.is_integer() || ty.is_string() || ty.is_null();
        if rest.len() > usize::from(size.is_some()) || !rest.iter().all(is_size) {
            return Err(refuse());
        }
        Ok(std::iter::once(first).chain(rest.iter().cloned()).collect())
    }

    fn return_type(&self, types: &[DataType]) -> Result<DataType> {
        Ok((self.definition.result)(types.first().unwrap_or(&DataType::Null)))
    }

    fn state_fields(&self, args: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        Ok(vec![Arc::new(Field::new(format!("{}[sketch]", args.name), DataType::LargeBinary, true))])
    }

    fn order_sensitivity(&self) -> AggregateOrderSensitivity {
        AggregateOrderSensitivity::Insensitive
    }

    fn accumulator(&self, args: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        if args.is_distinct {
            return Err(to_datafusion(Error::unsupported(format!("DISTINCT is not supported for {}", self.name()))));
        }
        let (definition, field) = (&self.definition, args.expr_fields[0].clone());
        let sketch = definition.read_size(&args).and_then(|size| (definition.create)(size, field.data_type()));
        Ok(Box::new(Group { sketch: sketch.map_err(to_datafusion)?, field, input: definition.input }))
    }

    /// What a correlated subquery returns for no rows.
    fn default_value(&self, ty: &DataType) -> Result<ScalarValue> {
        if ty.is_integer() { ScalarValue::new_zero(ty) } else { ty.try_into() }
    }
}

#[derive(Debug)]
struct Group {
    sketch: Box<dyn Sketch>,
    field: FieldRef,
    input: Input,
}

impl Accumulator for Group {
    fn update_batch(&mut self, args: &[ArrayRef]) -> Result<()> {
        if self.input != Input::Sketches {
            return self.sketch.add_values(&args[0], &self.field);
        }
        args[0]
            .as_binary::<i32>()
            .iter()
            .flatten()
            .try_for_each(|bytes| self.sketch.merge(bytes))
            .map_err(to_datafusion)
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> Result<()> {
        states[0]
            .as_binary::<i64>()
            .iter()
            .flatten()
            .try_for_each(|bytes| self.sketch.merge(bytes))
            .map_err(to_datafusion)
    }

    fn evaluate(&mut self) -> Result<ScalarValue> {
        self.sketch.evaluate()
    }

    fn state(&mut self) -> Result<Vec<ScalarValue>> {
        Ok(vec![ScalarValue::LargeBinary(self.sketch.save_state())])
    }

    fn size(&self) -> usize {
        size_of_val(self) + size_of_val(self.sketch.as_ref()) + self.sketch.size()
    }
}
