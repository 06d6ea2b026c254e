//! The conversions of [`Zone`] that fail with DataFusion's error, for functions.

use datafusion_common::Result;

use super::Zone;
use crate::function_error::FunctionError;

impl Zone {
    /// A zone as AT TIME ZONE takes it: as a literal does.
    ///
    /// # Errors
    /// 22023 if there is none.
    pub fn of_operator(name: &str) -> Result<Zone> {
        match Zone::of_literal(name) {
            Some(zone) => Ok(zone),
            None => Err(FunctionError::new("22023", format!("time zone \"{name}\" not recognized")).into()),
        }
    }

    /// As [`to_local`](Zone::to_local).
    ///
    /// # Errors
    /// 22008 beyond the range.
    pub fn local(self, utc_us: i64) -> Result<i64> {
        self.to_local(utc_us).map_or_else(out_of_range, Ok)
    }

    /// As [`to_utc`](Zone::to_utc).
    ///
    /// # Errors
    /// 22008 beyond the range.
    pub fn moment(self, local_us: i64) -> Result<i64> {
        self.to_utc(local_us).map_or_else(out_of_range, Ok)
    }
}

fn out_of_range<T>() -> Result<T> {
    Err(FunctionError::new("22008", "timestamp out of range").into())
}
