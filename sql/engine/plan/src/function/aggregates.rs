//! Registers the aggregates that users of DuckDB and ClickHouse expect.

use sightline_context::feature_function::FeatureFunction;
use sightline_context::registry::Registry;
use sightline_functions::aggregate::{arg_max, arg_min, median};

pub(crate) fn register(registry: &mut Registry) {
    registry.add(FeatureFunction::aggregate(median()).document(
        "median(value)",
        "The middle value. Of two, it is their mean for numbers, times and intervals, and otherwise the lesser.",
        "SELECT median(x) FROM (VALUES (1), (2), (10)) v(x)",
    ));
    registry.add(FeatureFunction::aggregate(arg_max()).document(
        "arg_max(value, key)",
        "The value of the row with the greatest key. Rows in which either is NULL are skipped.",
        "SELECT arg_max(name, price) FROM (VALUES ('tea', 3), ('cake', 5)) v(name, price)",
    ));
    registry.add(FeatureFunction::aggregate(arg_min()).document(
        "arg_min(value, key)",
        "The value of the row with the least key. Rows in which either is NULL are skipped.",
        "SELECT arg_min(name, price) FROM (VALUES ('tea', 3), ('cake', 5)) v(name, price)",
    ));
    // The syntax tree's rewrite makes it a call of `count`.
    registry.add(FeatureFunction::external("count_if").document(
        "count_if(boolean)",
        "An aggregate: the number of rows in which the condition is true.",
        "SELECT count_if(x > 1) FROM (VALUES (1), (2), (3)) v(x)",
    ));
}
