//! The values that flow through an ONNX graph, and the attributes of its nodes.

use rten_onnx::onnx::{AttributeProto, DataLocation, DataType, NodeProto, TensorProto};
use sightline_types::error::{Error, Result, SqlState};

use super::invalid_model;

/// The limit for the elements of one tensor.
const MAX_ELEMENTS: usize = 1 << 26;

/// NULL among integers, as NaN is among floats. It fits rten's 32 bits.
pub(super) const MISSING_INTEGER: i64 = i32::MIN as i64 + 1;
/// NULL among strings. No SQL text has this character.
pub(super) const MISSING_TEXT: &str = "\0";

#[derive(Clone)]
pub(super) struct Tensor {
    pub(super) shape: Vec<usize>,
    pub(super) values: Values,
}

/// Doubles are rounded to single precision, and booleans are integers.
#[derive(Clone)]
pub(super) enum Values {
    Floats(Vec<f32>),
    Integers(Vec<i64>),
    Strings(Vec<String>),
}

/// The number of elements of a shape. An empty dimension counts as 1, since a reduction can remove it.
///
/// # Errors
/// 54000 beyond the limit.
pub(super) fn count_elements(shape: &[usize]) -> Result<usize> {
    let count = shape.iter().try_fold(1_usize, |count, size| count.checked_mul(usize::max(*size, 1)));
    count.filter(|count| *count <= MAX_ELEMENTS).ok_or_else(|| {
        let text = format!("a tensor of the ONNX model has more than {MAX_ELEMENTS} elements");
        Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text)
    })
}

impl Values {
    pub(super) fn count(&self) -> usize {
        match self {
            Values::Floats(values) => values.len(),
            Values::Integers(values) => values.len(),
            Values::Strings(values) => values.len(),
        }
    }

    /// The positions must be in range.
    pub(super) fn select(&self, positions: impl Iterator<Item = usize>) -> Values {
        match self {
            Values::Floats(values) => Values::Floats(positions.map(|n| values[n]).collect()),
            Values::Integers(values) => Values::Integers(positions.map(|n| values[n]).collect()),
            Values::Strings(values) => Values::Strings(positions.map(|n| values[n].clone()).collect()),
        }
    }

    /// The most bytes that one of the values takes.
    pub(super) fn measure_element(&self) -> usize {
        match self {
            Values::Floats(_) => size_of::<f32>(),
            Values::Integers(_) => size_of::<i64>(),
            Values::Strings(values) => 2 * size_of::<String>() + values.iter().map(String::len).max().unwrap_or(0),
        }
    }

    /// For each value, whether it stands for NULL.
    pub(super) fn find_missing(&self) -> Vec<bool> {
        match self {
            Values::Floats(values) => values.iter().map(|value| value.is_nan()).collect(),
            Values::Integers(values) => values.iter().map(|value| *value == MISSING_INTEGER).collect(),
            Values::Strings(values) => values.iter().map(|value| value == MISSING_TEXT).collect(),
        }
    }

    /// As the labels of classes, which are never floats.
    pub(super) fn to_labels(&self) -> Option<Vec<String>> {
        match self {
            Values::Floats(_) => None,
            Values::Integers(values) => Some(values.iter().map(i64::to_string).collect()),
            Values::Strings(values) => Some(values.clone()),
        }
    }

    pub(super) fn to_floats(&self) -> Result<Vec<f32>> {
        match self {
            Values::Floats(values) => Ok(values.clone()),
            Values::Integers(values) => Ok(values
                .iter()
                .map(|value| if *value == MISSING_INTEGER { f32::NAN } else { *value as f32 })
                .collect()),
            Values::Strings(_) => Err(unsupported_strings()),
        }
    }
}

impl Tensor {
    pub(super) fn new(shape: Vec<usize>, values: Values) -> Result<Tensor> {
        count_elements(&shape)?;
        if shape.iter().product::<usize>() != values.count() {
            return Err(invalid_model("the size of a tensor does not match its shape"));
        }
        Ok(Tensor { shape, values })
    }

    pub(super) fn decode(proto: &TensorProto) -> Result<Tensor> {
        if proto.data_location == Some(DataLocation::EXTERNAL) || !proto.external_data.is_empty() {
            return Err(Error::unsupported("ONNX models with external data files are not supported"));
        }
        let shape = proto.dims.iter().map(|size| usize::try_from(*size).ok()).collect::<Option<Vec<_>>>();
        let raw = proto.raw_data.as_ref().map(|raw| raw.borrow());
        let raw = raw.as_deref().map_or(&[][..], Vec::as_slice);
        let (words, longs) = (raw.as_chunks::<4>().0.iter().copied(), raw.as_chunks::<8>().0.iter().copied());
        let small = proto.int32_data.iter().map(|value| i64::from(*value));
        // A tensor has its values either raw or in the field of their type.
        let values = match proto.data_type.unwrap_or(DataType(0)) {
            DataType::FLOAT => Values::Floats(words.map(f32::from_le_bytes).chain(proto.float_data.clone()).collect()),
            DataType::DOUBLE => {
                let doubles = longs.map(f64::from_le_bytes).chain(proto.double_data.clone());
                Values::Floats(doubles.map(|value| value as f32).collect())
            }
            DataType::INT32 => Values::Integers(words.map(i32::from_le_bytes).map(i64::from).chain(small).collect()),
            DataType::INT64 => {
                Values::Integers(longs.map(i64::from_le_bytes).chain(proto.int64_data.clone()).collect())
            }
            DataType::BOOL => Values::Integers(raw.iter().map(|byte| i64::from(*byte)).chain(small).collect()),
            other => return Err(unsupported_type(other)),
        };
        Tensor::new(shape.ok_or_else(|| invalid_model("a tensor has a negative size"))?, values)
    }

    /// The number of rows and columns of an operator's input. A vector is one row.
    pub(super) fn measure_matrix(&self) -> Result<(usize, usize)> {
        match *self.shape.as_slice() {
            [columns] if columns > 0 => Ok((1, columns)),
            [rows, columns] if columns > 0 => Ok((rows, columns)),
            _ => Err(invalid_model("an operator needs a matrix")),
        }
    }
}

pub(super) fn unsupported_type(ty: DataType) -> Error {
    Error::unsupported(format!("ONNX tensors of type {} are not supported", ty.name().unwrap_or("UNDEFINED")))
}

pub(super) fn unsupported_strings() -> Error {
    Error::unsupported("ONNX strings are supported only as categories and as the labels of a classifier")
}

/// Reads the attributes of a node. A missing list is empty.
#[derive(Clone, Copy)]
pub(super) struct Attributes<'a>(pub(super) &'a NodeProto);

impl<'a> Attributes<'a> {
    pub(super) fn find(self, name: &str) -> Option<&'a AttributeProto> {
        self.0.attribute.iter().find(|attribute| attribute.name.as_deref() == Some(name))
    }

    pub(super) fn integer(self, name: &str) -> Option<i64> {
        self.find(name)?.i
    }

    pub(super) fn text(self, name: &str) -> Option<&'a str> {
        self.find(name)?.s.as_deref()
    }

    pub(super) fn integers(self, name: &str) -> &'a [i64] {
        self.find(name).map_or(&[], |attribute| &attribute.ints)
    }

    pub(super) fn strings(self, name: &str) -> &'a [String] {
        self.find(name).map_or(&[], |attribute| &attribute.strings)
    }

    /// Also from the attribute that holds the list as a tensor of doubles.
    pub(super) fn floats(self, name: &str) -> Result<Vec<f32>> {
        match self.find(&format!("{name}_as_tensor")).and_then(|attribute| attribute.t.as_ref()) {
            Some(tensor) => Tensor::decode(tensor)?.values.to_floats(),
            None => Ok(self.find(name).map_or(Vec::new(), |attribute| attribute.floats.clone())),
        }
    }

    /// The labels of a classifier or a ZipMap.
    pub(super) fn class_labels(self) -> Values {
        match self.strings("classlabels_strings") {
            [] => Values::Integers([self.integers("classlabels_ints"), self.integers("classlabels_int64s")].concat()),
            strings => Values::Strings(strings.to_vec()),
        }
    }
}
