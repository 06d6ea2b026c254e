//! A trained model, and its stored format.
//!
//! The bytes are a format number, the length of a JSON header as a little-endian `u64`, the header, and the large arrays of the
//! model's type. A dump can supply any bytes, so decoding checks everything that prediction relies on.

use std::collections::BTreeMap;

use arrow::array::ArrayRef;
use serde::{Deserialize, Serialize};
use sightline_types::error::{Error, Result, SqlState};

use crate::control::Control;
use crate::estimator::factorization::{Factorization, FactorizationHeader};
use crate::estimator::metrics::Evaluation;
use crate::estimator::tabular::Tabular;
use crate::onnx::OnnxModel;
use crate::stored::Signature;

const FORMAT: u8 = 1;
/// Decoded JSON takes up to this many times its length.
const JSON_EXPANSION: usize = 8;

/// Fields may be added if they have a default, and are never renamed.
#[derive(Serialize, Deserialize)]
pub(crate) struct Header {
    pub(crate) evaluation: Option<Evaluation>,
    pub(crate) parameters: Parameters,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Parameters {
    Tabular(Tabular),
    /// The arrays follow the header.
    Factorization(FactorizationHeader),
    /// The file follows the header.
    Onnx,
}

pub(crate) struct Model {
    pub(crate) evaluation: Option<Evaluation>,
    pub(crate) estimator: Estimator,
    /// An estimate of its size in memory.
    pub(crate) bytes: usize,
}

pub(crate) enum Estimator {
    Tabular(Tabular),
    Factorization(Factorization),
    Onnx(OnnxModel),
}

/// What a model returns for a batch of rows.
pub(crate) struct Predictions {
    /// The outputs of its signature.
    pub(crate) columns: Vec<ArrayRef>,
    /// For each row, one number for each class.
    pub(crate) probabilities: Vec<f64>,
    /// False for rows whose results are NULL.
    pub(crate) is_valid: Vec<bool>,
}

impl Header {
    pub(crate) fn encode(&self, arrays: &[u8]) -> Result<Vec<u8>> {
        let json = serde_json::to_vec(self).map_err(|e| Error::internal("a model cannot be encoded").source(e))?;
        Ok([[FORMAT].as_slice(), &(json.len() as u64).to_le_bytes(), &json, arrays].concat())
    }
}

impl Model {
    pub(crate) fn decode(bytes: &[u8], signature: &Signature, control: &Control) -> Result<Model> {
        let (json, arrays) = split_header(bytes).ok_or_else(damaged)?;
        let mut bytes = json.len() * JSON_EXPANSION + arrays.len() * 2;
        control.reserve(bytes)?;
        let header: Header = serde_json::from_slice(json).map_err(|e| damaged().source(e))?;
        let estimator = match header.parameters {
            Parameters::Tabular(tabular) => tabular.fits(signature).then_some(Estimator::Tabular(tabular)),
            Parameters::Factorization(header) => {
                Factorization::decode(header, arrays, control)?.map(Estimator::Factorization)
            }
            Parameters::Onnx => {
                let onnx = OnnxModel::parse(arrays, control)?;
                bytes = onnx.bytes();
                onnx.fits(signature).then_some(Estimator::Onnx(onnx))
            }
        };
        Ok(Model { evaluation: header.evaluation, estimator: estimator.ok_or_else(damaged)?, bytes })
    }

    /// The labels of a classifier's classes, in the order of its probabilities.
    pub(crate) fn classes(&self) -> &[String] {
        match &self.estimator {
            Estimator::Tabular(tabular) => &tabular.classes,
            Estimator::Onnx(onnx) => onnx.classes(),
            Estimator::Factorization(_) => &[],
        }
    }

    pub(crate) fn tabular(&self) -> Result<&Tabular> {
        if let Estimator::Tabular(tabular) = &self.estimator { Ok(tabular) } else { Err(damaged()) }
    }

    pub(crate) fn factorization(&self) -> Result<&Factorization> {
        if let Estimator::Factorization(factors) = &self.estimator { Ok(factors) } else { Err(damaged()) }
    }

    /// `features` has one array for each feature of the signature.
    pub(crate) fn predict(
        &self,
        features: &[ArrayRef],
        signature: &Signature,
        control: &Control,
    ) -> Result<Predictions> {
        match &self.estimator {
            Estimator::Tabular(tabular) => tabular.predict(features, signature, control),
            Estimator::Onnx(onnx) => onnx.predict(features, control),
            Estimator::Factorization(_) => Err(damaged()),
        }
    }
}

fn split_header(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.strip_prefix(&[FORMAT])?.split_first_chunk::<8>()?;
    rest.split_at_checked(usize::try_from(u64::from_le_bytes(*length)).ok()?)
}

/// Returns the metrics of a stored model by name, if it has any.
pub(crate) fn read_metrics(bytes: &[u8]) -> Option<BTreeMap<String, Option<f64>>> {
    #[derive(Deserialize)]
    struct Evaluated {
        evaluation: Evaluation,
    }
    let Evaluated { evaluation } = serde_json::from_slice(split_header(bytes)?.0).ok()?;
    Some(evaluation.metrics.into_iter().map(|metric| (metric.name, metric.value)).collect())
}

pub(crate) fn damaged() -> Error {
    Error::new(SqlState::DATA_CORRUPTED, "the parameters of the model cannot be read")
        .hint("Use REFRESH MODEL to train it again.")
}
