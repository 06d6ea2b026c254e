//! A filter selects the same rows as DataFusion's own evaluation, whatever form the columns have.

use arrow::array::{ArrayRef, AsArray, Float64Array, Int16Array, Int64Array, RecordBatch, StringViewArray};
use arrow::datatypes::{DataType, Int64Type};
use datafusion::common::DFSchema;
use datafusion::physical_expr::expressions::{binary, col, lit};
use datafusion::prelude::SessionContext;
use sightline_storage::column_cache::Values;

use super::*;

const ROWS: usize = 300;

/// The same rows in compact and in plain form.
fn make_blocks() -> (Block, RecordBatch) {
    let numbers = (0..ROWS).map(|row| (row % 7 > 0).then_some(row as i16 % 50 - 20)).collect::<Int16Array>();
    let floats = [0.0, -0.0, 1.5, -1.5, f64::NAN, f64::INFINITY, f64::NEG_INFINITY];
    let floats = Float64Array::from_iter_values((0..ROWS).map(|row| floats[row % floats.len()]));
    let words = ["", "ab", "a long text that ends in a", "b starts a long text", "a long text with ab and ba"];
    let dictionary = words.into_iter().map(Some).chain([None]).collect::<StringViewArray>();
    let codes = (0..ROWS).map(|row| (row % 6) as u16).collect();
    let columns = vec![
        Values::Plain(Arc::new(Int64Array::from_iter_values(0..ROWS as i64))),
        Values::Narrow { numbers: Arc::new(numbers), ty: DataType::Int64 },
        Values::Plain(Arc::new(floats)),
        Values::Coded { codes, dictionary: Arc::new(dictionary) },
    ];
    let arrays = columns.iter().map(|values| values.to_array().unwrap());
    let batch = RecordBatch::try_from_iter(["id", "n", "f", "s"].into_iter().zip(arrays)).unwrap();
    (Block { columns, rows: ROWS, live: None }, batch)
}

fn parse(sql: &str, batch: &RecordBatch) -> Expr {
    let (context, schema) = (SessionContext::new(), DFSchema::try_from(batch.schema()).unwrap());
    context.create_physical_expr(context.parse_sql_expr(sql, &schema).unwrap(), &schema).unwrap()
}

fn select_ids(filter: &mut RowFilter, block: &Block) -> Vec<i64> {
    let ids: ArrayRef = filter.select(block).unwrap().gather(&block.columns, &[0]).unwrap().remove(0);
    ids.as_primitive::<Int64Type>().values().to_vec()
}

#[test]
fn rows_equal_those_of_plain_evaluation() {
    let (mut compact, batch) = make_blocks();
    let mut plain = Block::from_batch(&batch);
    for sql in [
        "n >= -3 AND n < 9 AND 5 <> n",
        "n < 40000 AND n > -40000",
        "n > 40000",
        "n <> 40000",
        "n IN (-20, 0, 7, 29, 1000)",
        "n NOT IN (1, 2, 3, 4) AND n BETWEEN 0 AND 9",
        "f = 0.0",
        "f > 1.0 AND n IS NULL",
        "f < 0.0",
        "s <> ''",
        "s IS NULL OR s = 'ab'",
        "s LIKE '%ab%'",
        "s NOT LIKE '%long%b%' AND id > 280",
        "s LIKE '_b%' OR n = 1",
    ] {
        let predicate = parse(sql, &batch);
        let passed = true_rows(predicate.evaluate(&batch).unwrap().into_array(ROWS).unwrap().as_boolean());
        let mut filter = RowFilter::new(&[predicate], Vec::new(), batch.schema());
        for step in [1, 2, 40, 1] {
            let live = BooleanBuffer::collect_bool(ROWS, |row| row % step == 0);
            let wanted = (&passed & &live).set_indices().map(|row| row as i64).collect::<Vec<_>>();
            for block in [&mut compact, &mut plain] {
                block.live = Some(live.clone());
                assert_eq!(select_ids(&mut filter, block), wanted, "{sql}, one row in {step}");
            }
        }
    }
}

#[test]
fn only_rows_that_are_left_raise_errors() {
    let (block, batch) = make_blocks();
    let filter = |sql| RowFilter::new(&[parse(sql, &batch)], Vec::new(), batch.schema());
    assert_eq!(select_ids(&mut filter("id <> 5 AND 10 / (id - 5) = 10"), &block), [6]);
    assert!(filter("id <> 4 AND 10 / (id - 5) = 10").select(&block).is_err());
}

#[test]
fn hints_are_applied_where_they_pay() {
    let (block, batch) = make_blocks();
    let column = col("id", &batch.schema()).unwrap();
    let dynamic = Arc::new(DynamicFilterPhysicalExpr::new(vec![column.clone()], lit(true)));
    let mut filter = RowFilter::new(&[], vec![dynamic.clone()], batch.schema());
    let mut count = || filter.select(&block).unwrap().count();
    let below = |n: i64| binary(column.clone(), Operator::Lt, lit(n), &batch.schema()).unwrap();
    assert_eq!(count(), ROWS, "nothing is known yet");
    dynamic.update(below(10)).unwrap();
    assert_eq!((count(), count()), (10, 10));
    dynamic.update(below(290)).unwrap();
    assert_eq!(count(), ROWS, "most are left");
    dynamic.update(below(1)).unwrap();
    assert_eq!(count(), 1, "a new filter is tried at once");
    let mut pace = Pace::default();
    assert!(!pace.record(0.99, 1.0));
    assert_eq!([(); 5].map(|()| pace.is_due()), [false, false, false, false, true], "it is tried again");
}
