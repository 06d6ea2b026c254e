//! `to_char` of timestamps by a constant template. A template such as `YYYY-MM` gives one text for a whole day, so each
//! day, hour, minute or second of a batch is printed once.

use arrow::array::{Array, ArrayRef, UInt32Array};
use arrow::compute::take;
use arrow::datatypes::DataType;
use datafusion_common::config::ConfigOptions;
use datafusion_expr::ColumnarValue;
use sightline_types::civil::DAY_US;

use super::datetime::{Time, print};
use crate::aggregate::size::shared_bytes;
use crate::check_batch;
use crate::postgres::template::{self, Piece};
use crate::simd::find_bounds;
use crate::text_output::TextOutput;
use crate::time::bulk::Times;
use crate::udf::session_zone;

const SECOND_US: i64 = 1_000_000;
/// A batch that spans more periods than this for each row has too few repeats.
const PERIODS_PER_ROW: usize = 2;

/// The microseconds of local time in which the text cannot change. None if it shows less than seconds, or a zone.
pub(super) fn find_period(template: &[Piece]) -> Option<i64> {
    template.iter().try_fold(DAY_US, |period, piece| {
        let Piece::Field(field) = piece else { return Some(period) };
        Some(period.min(match field.key {
            "MS" | "US" | "FF1" | "FF2" | "FF3" | "FF4" | "FF5" | "FF6" | "TZ" | "TZH" | "TZM" | "OF" => return None,
            "SS" | "SSSS" | "SSSSS" => SECOND_US,
            "MI" => 60 * SECOND_US,
            "HH" | "HH12" | "HH24" | "AM" | "PM" | "A.M." | "P.M." => 3600 * SECOND_US,
            _ => DAY_US,
        }))
    })
}

pub(super) fn print_periods(args: &[ColumnarValue], config: &ConfigOptions) -> Option<ArrayRef> {
    let [ColumnarValue::Array(array), ColumnarValue::Scalar(text)] = args else { return None };
    let DataType::Timestamp(_, zone) = array.data_type() else { return None };
    let template = template::parse(text.try_as_str()??);
    let (length, mut times) = (find_period(&template)?, Times::new(array)?);
    if zone.is_some() {
        times = times.to_local(session_zone(config))?;
    }
    let periods = times.map_bins(length, 0, |number, _| number);
    let (first, last) = find_bounds(&periods)?;
    let count = Some((last - first + 1) as usize).filter(|count| *count <= PERIODS_PER_ROW * periods.len())?;
    let (mut slots, mut texts, mut printed) = (vec![None; count], TextOutput::new(count.min(periods.len())), 0_u32);
    let mut positions = Vec::with_capacity(periods.len());
    for period in periods {
        let slot = &mut slots[(period - first) as usize];
        if slot.is_none() {
            texts.push(print(&Time::of_timestamp(period * length, None), &template).ok()?.as_deref()).ok()?;
            (*slot, printed) = (Some(printed), printed + 1);
        }
        positions.push(slot.unwrap_or_default());
    }
    let result = take(&texts.finish(), &UInt32Array::new(positions.into(), array.nulls().cloned()), None).ok()?;
    // Operators above may copy each row's text.
    check_batch(shared_bytes(&result)).ok().map(|()| result)
}
