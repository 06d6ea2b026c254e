//! `split_percent(key, experiment)`: where a key falls in an A/B test, from 0 to below 100.
//!
//! It is the first four bytes of `md5(experiment || ':' || key)`, big-endian, as a share of 2^32: the same for ever, in every language, and
//! independent between experiments.

use std::sync::Arc;

use arrow::datatypes::Float64Type;
use md5::{Digest, Md5};

use crate::udf::{Form, Function, Type};

pub(super) const FUNCTION: Function = Function::new(
    "split_percent",
    "Places a key between 0 and 100, always alike within one experiment.",
    &[Form::new(&[Type::Shown, Type::Text], Type::Float8, |call| {
        let (keys, experiments) = (call.text(0), call.text(1));
        Ok(Arc::new(call.map::<Float64Type>(|row| {
            let hash = Md5::new()
                .chain_update(experiments.value(row))
                .chain_update(":")
                .chain_update(keys.value(row))
                .finalize();
            Ok(Some(f64::from(u32::from_be_bytes([hash[0], hash[1], hash[2], hash[3]])) / 2_f64.powi(32) * 100.0))
        })?))
    })],
);
