//! `dp_count`, `dp_sum` and `dp_avg` as the SQL planner sees them. A call that [`super::plan`] has not replaced fails.

use arrow::datatypes::{DataType, FieldRef};
use datafusion::common::{DataFusionError, Result};
use datafusion::logical_expr::expr::AggregateFunctionParams;
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::{Accumulator, AggregateUDF, AggregateUDFImpl, Expr, Signature, Volatility};
use sightline_context::feature_function::FeatureFunction;
use sightline_context::registry::Registry;
use sightline_functions::error::to_datafusion;
use sightline_types::error::{Error, SqlState};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Statistic {
    Count,
    Sum,
    Average,
}

impl Statistic {
    pub(super) fn name(self) -> &'static str {
        match self {
            Statistic::Count => "dp_count",
            Statistic::Sum => "dp_sum",
            Statistic::Average => "dp_avg",
        }
    }

    pub(super) fn result_type(self) -> DataType {
        if self == Statistic::Count { DataType::Int64 } else { DataType::Float64 }
    }

    pub(super) fn write_syntax(self) -> String {
        format!("{}({})", self.name(), if self == Statistic::Count { "* | column" } else { "column, lower, upper" })
    }
}

pub(super) fn register(registry: &mut Registry) {
    let mut add = |statistic: Statistic, description, example| {
        let signature = Signature::variadic_any(Volatility::Volatile);
        let function = FeatureFunction::aggregate(AggregateUDF::new_from_impl(Placeholder { statistic, signature }));
        registry.add(function.document(&statistic.write_syntax(), description, example));
    };
    add(
        Statistic::Count,
        "The number of units of a [privacy policy](privacy.md), with noise.",
        "CREATE TABLE trips (rider int); CREATE PRIVACY POLICY p ON trips UNIT (rider); SELECT dp_count(*) FROM trips",
    );
    add(
        Statistic::Sum,
        "The sum of each [unit's](privacy.md) total, clamped to the bounds, with noise.",
        "CREATE TABLE fares (rider int, n int); CREATE PRIVACY POLICY p ON fares UNIT (rider); \
         SELECT dp_sum(n, 0, 50) FROM fares",
    );
    add(
        Statistic::Average,
        "The average of each [unit's](privacy.md) average, clamped to the bounds, with noise.",
        "CREATE TABLE tips (rider int, n int); CREATE PRIVACY POLICY p ON tips UNIT (rider); \
         SELECT dp_avg(n, 0, 5) FROM tips",
    );
}

/// The statistic and arguments of a call of one of the functions.
pub(super) fn find_call(expr: &Expr) -> Option<(Statistic, &AggregateFunctionParams)> {
    match expr {
        Expr::Alias(alias) => find_call(&alias.expr),
        Expr::AggregateFunction(call) => {
            Some((call.func.inner().downcast_ref::<Placeholder>()?.statistic, &call.params))
        }
        _ => None,
    }
}

#[derive(Debug, PartialEq, Eq, Hash)]
struct Placeholder {
    statistic: Statistic,
    signature: Signature,
}

impl Placeholder {
    fn refuse_call(&self) -> DataFusionError {
        let message = format!("{} must aggregate a table that has a privacy policy", self.name());
        let hint = "Name only that table in FROM, without a join, view or subquery, and do not use OVER.";
        to_datafusion(Error::new(SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE, message).hint(hint))
    }
}

impl AggregateUDFImpl for Placeholder {
    fn name(&self) -> &str {
        self.statistic.name()
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(self.statistic.result_type())
    }

    fn accumulator(&self, _: AccumulatorArgs) -> Result<Box<dyn Accumulator>> {
        Err(self.refuse_call())
    }

    /// Unlike an accumulator, these are needed even if there is no group.
    fn state_fields(&self, _: StateFieldsArgs) -> Result<Vec<FieldRef>> {
        Err(self.refuse_call())
    }
}
