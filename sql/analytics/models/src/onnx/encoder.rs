//! The operators of `ai.onnx.ml` that turn categories into numbers: OneHotEncoder and LabelEncoder.

use std::collections::HashMap;

use sightline_types::error::{Error, Result};

use super::invalid_model;
use super::tensor::{Attributes, MISSING_TEXT, Tensor, Values, count_elements};

/// How exporters spell a missing category.
const MISSING_SPELLINGS: [&str; 3] = ["nan", "None", ""];

pub(super) struct Encoder {
    categories: Categories,
    output: Output,
    /// Otherwise a row with an unknown category gets no prediction.
    takes_unknown: bool,
}

/// The position of each category.
enum Categories {
    Integers(HashMap<i64, usize>),
    /// By [`identify_float`].
    Floats(HashMap<u32, usize>),
    Strings(HashMap<String, usize>),
}

enum Output {
    /// So many columns, of which that of the category is 1.
    OneHot(usize),
    /// One for each category, then that for any other.
    Labels(Values),
}

/// The same for all NaNs, and for both zeros.
fn identify_float(value: f32) -> u32 {
    if value.is_nan() { f32::NAN.to_bits() } else { (value + 0.0).to_bits() }
}

impl Categories {
    fn new(keys: Values) -> Categories {
        match keys {
            Values::Integers(keys) => Categories::Integers(keys.into_iter().zip(0..).collect()),
            Values::Floats(keys) => Categories::Floats(keys.into_iter().map(identify_float).zip(0..).collect()),
            Values::Strings(keys) => {
                let mut positions: HashMap<String, usize> = keys.into_iter().zip(0..).collect();
                if let Some(&missing) = MISSING_SPELLINGS.iter().find_map(|spelling| positions.get(*spelling)) {
                    positions.insert(MISSING_TEXT.to_string(), missing);
                }
                Categories::Strings(positions)
            }
        }
    }

    fn find_positions(&self, values: &Values) -> Result<Vec<Option<usize>>> {
        Ok(match (self, values) {
            (Categories::Strings(known), Values::Strings(values)) => {
                values.iter().map(|value| known.get(value).copied()).collect()
            }
            (Categories::Integers(known), Values::Integers(values)) => {
                values.iter().map(|value| known.get(value).copied()).collect()
            }
            (Categories::Integers(known), Values::Floats(values)) => {
                values.iter().map(|value| known.get(&(*value as i64)).copied().filter(|_| !value.is_nan())).collect()
            }
            (Categories::Floats(known), Values::Floats(values)) => {
                values.iter().map(|value| known.get(&identify_float(*value)).copied()).collect()
            }
            _ => return Err(invalid_model("an encoder gets values of another type than its categories")),
        })
    }
}

/// The list `PREFIX_strings`, `PREFIX_int64s` or `PREFIX_floats`.
fn read_list(attributes: Attributes<'_>, prefix: &str) -> Result<Values> {
    let lists = [
        Values::Strings(attributes.strings(&format!("{prefix}_strings")).to_vec()),
        Values::Integers(attributes.integers(&format!("{prefix}_int64s")).to_vec()),
        Values::Floats(attributes.floats(&format!("{prefix}_floats"))?),
    ];
    let unsupported =
        || Error::unsupported(format!("an ONNX encoder must list its {prefix} as strings, int64s or floats"));
    lists.into_iter().find(|list| list.count() > 0).ok_or_else(unsupported)
}

impl Encoder {
    pub(super) fn from_one_hot(attributes: Attributes<'_>) -> Result<Encoder> {
        let keys = read_list(attributes, "cats")?;
        let (output, takes_unknown) = (Output::OneHot(keys.count()), attributes.integer("zeros") != Some(0));
        Ok(Encoder { categories: Categories::new(keys), output, takes_unknown })
    }

    pub(super) fn from_labels(attributes: Attributes<'_>) -> Result<Encoder> {
        let (keys, mut labels) = (read_list(attributes, "keys")?, read_list(attributes, "values")?);
        if keys.count() != labels.count() {
            return Err(invalid_model("an encoder has not as many values as keys"));
        }
        fn append<T: Default>(labels: &mut Vec<T>, default: Option<T>) -> bool {
            let is_given = default.is_some();
            labels.push(default.unwrap_or_default());
            is_given
        }
        // Without a default of its own, the exported encoder refused unknown categories.
        let takes_unknown = match &mut labels {
            Values::Floats(labels) => append(labels, attributes.find("default_float").and_then(|default| default.f)),
            Values::Integers(labels) => append(labels, attributes.integer("default_int64")),
            Values::Strings(labels) => append(labels, attributes.text("default_string").map(str::to_string)),
        };
        Ok(Encoder { categories: Categories::new(keys), output: Output::Labels(labels), takes_unknown })
    }

    /// A bound for the bytes that encoding so many values takes.
    pub(super) fn bound_memory(&self, elements: usize) -> Result<usize> {
        let result = match &self.output {
            Output::OneHot(width) => count_elements(&[elements, *width])? * size_of::<f32>(),
            Output::Labels(labels) => elements * labels.measure_element(),
        };
        Ok(result + elements * 2 * size_of::<Option<usize>>())
    }

    /// Returns the result, and for each value whether it was refused.
    pub(super) fn run(&self, input: &Tensor) -> Result<(Tensor, Vec<bool>)> {
        let positions = self.categories.find_positions(&input.values)?;
        let mut shape = input.shape.clone();
        let values = match &self.output {
            Output::OneHot(width) => {
                shape.push(*width);
                let mut cells = vec![0.0; positions.len() * width];
                for (row, position) in cells.chunks_exact_mut(*width).zip(&positions) {
                    if let Some(position) = position {
                        row[*position] = 1.0;
                    }
                }
                Values::Floats(cells)
            }
            Output::Labels(labels) => labels.select(positions.iter().map(|n| n.unwrap_or(labels.count() - 1))),
        };
        let refused = positions.iter().map(|position| position.is_none() && !self.takes_unknown).collect();
        Ok((Tensor::new(shape, values)?, refused))
    }
}
