//! The fuzz targets `line_protocol` and `remote_write`. An input is a body. See `fuzz/README.md`.

use std::sync::Arc;

use datafusion::execution::memory_pool::{GreedyMemoryPool, MemoryPool};
use sightline_types::error::{Result, SqlState};

use crate::batch::{Batch, Rejects};
use crate::line::{Precision, parse_lines};
use crate::payload::Allowance;
use crate::prometheus::decode_samples;

fn open_allowance() -> Allowance {
    Allowance::new(&(Arc::new(GreedyMemoryPool::new(1 << 30)) as Arc<dyn MemoryPool>))
}

fn parse_body(body: &[u8]) -> Result<(Vec<Batch>, Rejects)> {
    let (mut rejects, precision) = (Rejects::default(), Precision::parse("us")?);
    let batches = parse_lines(body, (precision, 0), &mut open_allowance(), &mut rejects, &|_| None, &|| Ok(()))?;
    Ok((batches, rejects))
}

fn check_shape(batch: &Batch) {
    for column in &batch.columns {
        assert_eq!(column.values.len(), batch.count_rows(), "column {}", column.name);
        assert_eq!(*column.values.data_type(), column.ty.arrow(), "column {}", column.name);
        column.values.to_data().validate_full().expect("the array is valid");
    }
}

/// Panics unless each line is stored or rejected once, and a stored line is also valid by itself.
pub fn check_lines(body: &[u8]) {
    let (batches, rejects) = parse_body(body).expect("a short body is within all limits");
    let mut numbers = Vec::from_iter(rejects.0.iter().map(|reject| reject.number));
    for batch in &batches {
        check_shape(batch);
        for origin in batch.origins.iter() {
            let (before, line) = body[..origin.end as usize].split_at(origin.start as usize);
            assert_eq!(origin.number as usize, before.split(|byte| *byte == b'\n').count(), "the number of a line");
            // The blank makes a leading byte order mark part of the name.
            let (alone, _) = parse_body(&[b" ", line].concat()).expect("a line is within all limits");
            assert!(matches!(&alone[..], [one] if one.table == batch.table && one.count_rows() == 1));
            assert!(batch.read_series().1.contains(&alone[0].read_series().1[0]), "other lines changed the series");
            numbers.push(origin.number);
        }
    }
    numbers.sort_unstable();
    assert!(numbers.is_sorted_by(|a, b| a < b), "a line was used twice");
    assert!(rejects.0.iter().all(|reject| reject.code != SqlState::INTERNAL_ERROR && !reject.reason.contains('\0')));
}

/// Panics unless the body becomes a valid batch, or is refused as invalid protobuf.
pub fn check_samples(body: &[u8]) {
    let mut rejects = Rejects::default();
    match decode_samples(body, "samples", &mut open_allowance(), &mut rejects, &|| Ok(())) {
        Ok(batch) => check_shape(&batch),
        Err(error) => assert_eq!(error.code(), SqlState::INVALID_BINARY_REPRESENTATION, "{error}"),
    }
    assert!(rejects.0.iter().all(|reject| !reject.text.contains('\0')), "a dead letter cannot be stored");
}
