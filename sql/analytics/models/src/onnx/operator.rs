//! One node of an ONNX graph.

use rten_onnx::onnx::{DataType, NodeProto, OperatorSetIdProto};
use sightline_types::error::Result;

use super::encoder::Encoder;
use super::ensemble::Ensemble;
use super::kernel::Kernel;
use super::tensor::{
    Attributes, MISSING_INTEGER, Tensor, Values, count_elements, unsupported_strings, unsupported_type,
};
use super::{invalid_model, unsupported_operator};
use crate::control::Control;

pub(super) enum Operator {
    Identity,
    Cast(DataType),
    Scaler {
        offsets: Vec<f32>,
        scales: Vec<f32>,
    },
    Imputer {
        missing: f32,
        replacements: Vec<f32>,
    },
    IntegerImputer {
        missing: i64,
        replacements: Vec<i64>,
    },
    /// Divides each row by this function of it.
    Normalizer(fn(&[f32]) -> f32),
    ArrayFeatureExtractor,
    /// The probabilities stay a matrix, and these are the labels of its columns.
    ZipMap(Values),
    Encoder(Box<Encoder>),
    Ensemble(Box<Ensemble>),
    Kernel(Box<Kernel>),
}

impl Operator {
    /// Fails with 0A000 for an operator that is not supported.
    pub(super) fn new(node: &NodeProto, opsets: &[OperatorSetIdProto]) -> Result<Operator> {
        let (name, attributes) = (node.op_type.as_deref().unwrap_or_default(), Attributes(node));
        let wrap = |ensemble: Ensemble| Operator::Ensemble(Box::new(ensemble));
        Ok(match (node.domain.as_deref().unwrap_or_default(), name) {
            ("" | "ai.onnx", "Identity") => Operator::Identity,
            ("" | "ai.onnx", "Cast") => Operator::Cast(DataType(attributes.integer("to").unwrap_or(0) as i32)),
            ("" | "ai.onnx", _) => Operator::Kernel(Box::new(Kernel::new(node, opsets)?)),
            ("ai.onnx.ml", "Scaler") => {
                Operator::Scaler { offsets: attributes.floats("offset")?, scales: attributes.floats("scale")? }
            }
            ("ai.onnx.ml", "OneHotEncoder") => Operator::Encoder(Box::new(Encoder::from_one_hot(attributes)?)),
            ("ai.onnx.ml", "LabelEncoder") => Operator::Encoder(Box::new(Encoder::from_labels(attributes)?)),
            ("ai.onnx.ml", "Imputer") if !attributes.integers("imputed_value_int64s").is_empty() => {
                Operator::IntegerImputer {
                    missing: attributes.integer("replaced_value_int64").unwrap_or(0),
                    replacements: attributes.integers("imputed_value_int64s").to_vec(),
                }
            }
            ("ai.onnx.ml", "Imputer") => Operator::Imputer {
                missing: attributes.find("replaced_value_float").and_then(|value| value.f).unwrap_or(0.0),
                replacements: attributes.floats("imputed_value_floats")?,
            },
            ("ai.onnx.ml", "Normalizer") => Operator::Normalizer(match attributes.text("norm").unwrap_or("MAX") {
                "MAX" => |row: &[f32]| row.iter().copied().fold(f32::MIN, f32::max),
                "L1" => |row: &[f32]| row.iter().map(|value| value.abs()).sum(),
                "L2" => |row: &[f32]| row.iter().map(|value| value * value).sum::<f32>().sqrt(),
                other => return Err(invalid_model(format!("{other} is not a norm"))),
            }),
            ("ai.onnx.ml", "ArrayFeatureExtractor") => Operator::ArrayFeatureExtractor,
            ("ai.onnx.ml", "ZipMap") => Operator::ZipMap(attributes.class_labels()),
            ("ai.onnx.ml", "LinearClassifier") => wrap(Ensemble::from_linear(attributes, true)?),
            ("ai.onnx.ml", "LinearRegressor") => wrap(Ensemble::from_linear(attributes, false)?),
            ("ai.onnx.ml", "TreeEnsembleClassifier") => wrap(Ensemble::from_trees(attributes, true)?),
            ("ai.onnx.ml", "TreeEnsembleRegressor") => wrap(Ensemble::from_trees(attributes, false)?),
            (domain, _) => return Err(unsupported_operator(&format!("{domain}.{name}"))),
        })
    }

    pub(super) fn count_results(&self) -> usize {
        if matches!(self, Operator::Ensemble(ensemble) if ensemble.labels.is_some()) { 2 } else { 1 }
    }

    /// A bound for the bytes that computing the results takes.
    pub(super) fn bound_memory(&self, inputs: &[&Tensor]) -> Result<usize> {
        let Some(first) = inputs.first() else { return Err(invalid_model("an operator has no input")) };
        let (elements, element_bytes) = (count_elements(&first.shape)?, first.values.measure_element());
        Ok(match (self, inputs) {
            (Operator::Kernel(kernel), _) => {
                let largest =
                    inputs.iter().map(|input| input.values.measure_element()).fold(size_of::<i64>(), usize::max);
                kernel.bound_result(inputs)? * (largest + size_of::<i64>())
            }
            (Operator::Encoder(encoder), _) => encoder.bound_memory(elements)?,
            (Operator::Ensemble(ensemble), _) => {
                let rows = first.measure_matrix()?.0;
                let labels = rows * (size_of::<usize>() + ensemble.labels.as_ref().map_or(0, Values::measure_element));
                (elements + count_elements(&[rows, ensemble.width()])?) * size_of::<f32>() + labels
            }
            (Operator::ArrayFeatureExtractor, [_, indices]) => {
                count_elements(&[first.measure_matrix()?.0, indices.values.count()])? * element_bytes
            }
            _ => elements * (element_bytes + size_of::<i64>()),
        })
    }

    /// Whether it passes a missing value of that input on or has a rule for it, instead of computing something arbitrary.
    pub(super) fn takes_missing(&self, position: usize, input: &Values) -> bool {
        match self {
            Operator::Cast(DataType::BOOL) | Operator::Normalizer(_) => false,
            Operator::Cast(DataType::INT32 | DataType::INT64) => matches!(input, Values::Integers(_)),
            Operator::Ensemble(ensemble) => ensemble.takes_missing,
            Operator::Kernel(kernel) => kernel.takes_missing(position, input),
            Operator::ArrayFeatureExtractor => position == 0,
            _ => true,
        }
    }

    /// `refuse` gets a flag for each value of the input, if some rows cannot be predicted.
    pub(super) fn run(
        &self,
        inputs: &[&Tensor],
        refuse: impl FnOnce(&[bool]),
        control: &Control,
    ) -> Result<Vec<Tensor>> {
        let result = match (self, inputs) {
            (Operator::Encoder(encoder), [input]) => {
                let (result, refused) = encoder.run(input)?;
                refuse(&refused);
                result
            }
            (Operator::IntegerImputer { missing, replacements }, [input]) => {
                impute_integers(input, *missing, replacements)?
            }
            (Operator::Kernel(kernel), _) => kernel.run(inputs)?,
            (Operator::Ensemble(ensemble), [input]) => return ensemble.run(input, control),
            (Operator::Identity | Operator::ZipMap(_), [input]) => Tensor::clone(input),
            (Operator::Cast(ty), [input]) => Tensor::new(input.shape.clone(), cast(&input.values, *ty)?)?,
            (Operator::Scaler { offsets, scales }, [input]) => map_rows(input, &[offsets, scales], |row| {
                let parameters = offsets.iter().cycle().zip(scales.iter().cycle());
                row.iter_mut().zip(parameters).for_each(|(value, (offset, scale))| *value = (*value - offset) * scale);
            })?,
            (Operator::Imputer { missing, replacements }, [input]) => map_rows(input, &[replacements], |row| {
                for (value, replacement) in row.iter_mut().zip(replacements.iter().cycle()) {
                    if *value == *missing || (value.is_nan() && missing.is_nan()) {
                        *value = *replacement;
                    }
                }
            })?,
            (Operator::Normalizer(measure), [input]) => map_rows(input, &[], |row| {
                let norm = measure(row);
                row.iter_mut().filter(|_| norm != 0.0).for_each(|value| *value /= norm);
            })?,
            (Operator::ArrayFeatureExtractor, [data, indices]) => extract_columns(data, &indices.values)?,
            _ => return Err(invalid_model("an operator has the wrong number of inputs")),
        };
        Ok(vec![result])
    }
}

fn cast(values: &Values, ty: DataType) -> Result<Values> {
    Ok(match (ty, values) {
        (DataType::FLOAT | DataType::DOUBLE, _) => Values::Floats(values.to_floats()?),
        (DataType::INT32 | DataType::INT64, Values::Integers(_)) | (DataType::STRING, Values::Strings(_)) => {
            values.clone()
        }
        (DataType::INT32 | DataType::INT64, _) => {
            Values::Integers(values.to_floats()?.iter().map(|v| *v as i64).collect())
        }
        (DataType::BOOL, _) => Values::Integers(values.to_floats()?.iter().map(|v| i64::from(*v != 0.0)).collect()),
        (DataType::STRING, _) => return Err(unsupported_strings()),
        _ => return Err(unsupported_type(ty)),
    })
}

/// Each list of parameters must have one value for all columns, or one for each.
fn map_rows(input: &Tensor, parameters: &[&Vec<f32>], change: impl Fn(&mut [f32])) -> Result<Tensor> {
    let (columns, mut values) = (input.measure_matrix()?.1, input.values.to_floats()?);
    if parameters.iter().any(|list| list.len() != 1 && list.len() != columns) {
        return Err(invalid_model("an operator gets the wrong number of features"));
    }
    values.chunks_exact_mut(columns).for_each(change);
    Tensor::new(input.shape.clone(), Values::Floats(values))
}

fn impute_integers(input: &Tensor, missing: i64, replacements: &[i64]) -> Result<Tensor> {
    let columns = input.measure_matrix()?.1;
    let (Values::Integers(values), true) = (&input.values, [1, columns].contains(&replacements.len())) else {
        return Err(invalid_model("an imputer gets the wrong type or number of features"));
    };
    let impute = |(value, replacement): (&i64, &i64)| {
        if [missing, MISSING_INTEGER].contains(value) { *replacement } else { *value }
    };
    Tensor::new(
        input.shape.clone(),
        Values::Integers(values.iter().zip(replacements.iter().cycle()).map(impute).collect()),
    )
}

fn extract_columns(data: &Tensor, indices: &Values) -> Result<Tensor> {
    let (rows, columns) = data.measure_matrix()?;
    let indices = match indices {
        Values::Integers(indices) if indices.iter().all(|index| (0..columns as i64).contains(index)) => indices,
        _ => return Err(invalid_model("an index is out of range")),
    };
    let positions = (0..rows).flat_map(|row| indices.iter().map(move |index| row * columns + *index as usize));
    Tensor::new(vec![rows, indices.len()], data.values.select(positions))
}
