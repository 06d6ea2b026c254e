//! Imported ONNX models: rows in, a graph's outputs as columns out.

mod encoder;
mod ensemble;
mod graph;
mod kernel;
mod operator;
mod tensor;
mod wire;

use std::ops::Range;
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, Float64Array, Int64Array, ListArray, StringViewArray, new_empty_array};
use arrow::buffer::OffsetBuffer;
use arrow::compute::concat;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

use self::graph::{Graph, GraphInput, InputKind};
use self::tensor::{MISSING_INTEGER, MISSING_TEXT, Tensor, Values, unsupported_strings};
use crate::control::Control;
use crate::model::Predictions;
use crate::stored::{ModelColumn, Signature, ValueKind};
use crate::values::{to_numbers, to_strings};

/// The number of rows that the graph gets at once.
const CHUNK_ROWS: usize = 256;
const MAX_OUTPUTS: usize = 100;

pub(crate) struct OnnxModel {
    graph: Graph,
    /// The kind of each of the graph's outputs, and its number of values for a row.
    outputs: Vec<(ValueKind, usize)>,
    /// Empty unless it is a classifier, whose second output has the probabilities.
    classes: Vec<String>,
}

/// The values of one feature.
enum Feature {
    Numbers(Float64Array),
    Texts(StringViewArray),
}

impl Feature {
    fn is_null(&self, row: usize) -> bool {
        match self {
            Feature::Numbers(values) => values.is_null(row),
            Feature::Texts(values) => values.is_null(row),
        }
    }

    /// None for NULL and for text.
    fn read_number(&self, row: usize) -> Option<f64> {
        if let Feature::Numbers(values) = self { values.is_valid(row).then(|| values.value(row)) } else { None }
    }

    fn read_text(&self, row: usize) -> &str {
        match self {
            Feature::Texts(values) if values.is_valid(row) => values.value(row),
            _ => MISSING_TEXT,
        }
    }
}

fn invalid_model(reason: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_BINARY_REPRESENTATION, format!("invalid ONNX model: {}", reason.into()))
}

fn unsupported_operator(name: &str) -> Error {
    Error::unsupported(format!("ONNX operator {name} is not supported"))
}

impl OnnxModel {
    /// Runs the graph once, which finds the types of its outputs and most of its errors.
    pub(crate) fn parse(file: &[u8], control: &Control) -> Result<OnnxModel> {
        let graph = Graph::parse(file, control)?;
        if !(1..=MAX_OUTPUTS).contains(&graph.output_names.len()) {
            return Err(invalid_model(format!("it must have from 1 to {MAX_OUTPUTS} outputs")));
        }
        let rows = count_chunk_rows(&graph).min(3);
        let inputs = graph.inputs.iter().map(|input| build_tensor(input, rows, |_, _| Some(1.0), |_, _| ""));
        let outputs = graph.run(inputs.collect::<Result<_>>()?, &vec![false; rows], &mut vec![true; rows], control)?;
        let outputs = outputs.iter().map(|output| describe_output(output, rows)).collect::<Result<Vec<_>>>()?;
        let classes = match (graph.find_classes(), outputs.as_slice()) {
            (Some(classes), [(ValueKind::Integer | ValueKind::Text, _), (ValueKind::Numbers, width), ..])
                if classes.len() == *width =>
            {
                classes
            }
            _ => Vec::new(),
        };
        Ok(OnnxModel { graph, outputs, classes })
    }

    pub(crate) fn classes(&self) -> &[String] {
        &self.classes
    }

    pub(crate) fn bytes(&self) -> usize {
        self.graph.bytes
    }

    fn is_probabilities(&self, output: usize) -> bool {
        output == 1 && !self.classes.is_empty()
    }

    /// An input with several columns gives the features `name_1`, `name_2` and so on.
    pub(crate) fn describe(&self) -> Signature {
        let mut features = Vec::new();
        for input in &self.graph.inputs {
            let (name, columns) = (input.name.to_lowercase(), input.columns.unwrap_or(1));
            let names = (1..=columns).map(|n| if columns == 1 { name.clone() } else { format!("{name}_{n}") });
            let kind = if input.kind == InputKind::Text { ValueKind::Text } else { ValueKind::Number };
            features.extend(names.map(|name| ModelColumn { name, kind }));
        }
        let outputs = self.outputs.iter().zip(&self.graph.output_names).enumerate();
        let outputs = outputs.filter(|(n, _)| !self.is_probabilities(*n)).map(|(n, ((kind, _), name))| ModelColumn {
            name: if n == 0 { "prediction".to_string() } else { name.to_lowercase() },
            kind: *kind,
        });
        Signature {
            features,
            outputs: outputs.collect(),
            has_classes: !self.classes.is_empty(),
            ..Signature::default()
        }
    }

    pub(crate) fn fits(&self, signature: &Signature) -> bool {
        let own = self.describe();
        (own.features.len(), &own.outputs, own.has_classes)
            == (signature.features.len(), &signature.outputs, signature.has_classes)
    }

    /// A row gets no prediction if a feature is not finite, or is a NULL or a category that the graph has no rule for.
    pub(crate) fn predict(&self, features: &[ArrayRef], control: &Control) -> Result<Predictions> {
        let rows = features.first().map_or(0, |feature| feature.len());
        let kinds =
            self.graph.inputs.iter().flat_map(|input| std::iter::repeat_n(input.kind, input.columns.unwrap_or(1)));
        let convert = |(array, kind): (&ArrayRef, InputKind)| match kind {
            InputKind::Text => to_strings(array).map(Feature::Texts),
            InputKind::Float | InputKind::Integer => to_numbers(array).map(Feature::Numbers),
        };
        let features = features.iter().zip(kinds).map(convert).collect::<Result<Vec<_>>>()?;
        let is_usable =
            |feature: &Feature, row: usize| feature.read_number(row).is_none_or(|value| (value as f32).is_finite());
        let mut is_valid = Vec::from_iter((0..rows).map(|row| features.iter().all(|feature| is_usable(feature, row))));
        let has_null = Vec::from_iter((0..rows).map(|row| features.iter().any(|feature| feature.is_null(row))));
        control.reserve(rows * self.outputs.iter().map(|(_, width)| width).sum::<usize>() * 2 * size_of::<f64>())?;
        let mut pieces =
            Vec::from_iter(self.outputs.iter().map(|(kind, _)| vec![new_empty_array(&kind.sql_type().arrow())]));
        let (mut probabilities, step) = (Vec::new(), count_chunk_rows(&self.graph));
        for start in (0..rows).step_by(step) {
            let chunk = start..rows.min(start + step);
            let inputs = self.build_inputs(&features, &is_valid, chunk.clone())?;
            let results = self.graph.run(inputs, &has_null[chunk.clone()], &mut is_valid[chunk.clone()], control)?;
            for (output, result) in results.into_iter().enumerate() {
                let (kind, width) = self.outputs[output];
                if describe_output(&result, chunk.len())? != (kind, width) {
                    return Err(invalid_model("the shape of an output varies"));
                }
                if let Values::Floats(values) = &result.values {
                    for (valid, row) in is_valid[chunk.clone()].iter_mut().zip(values.chunks_exact(width)) {
                        *valid &= row.iter().all(|value| value.is_finite());
                    }
                }
                if self.is_probabilities(output) {
                    probabilities.extend(result.values.to_floats()?.into_iter().map(f64::from));
                } else {
                    pieces[output].push(build_array(result.values, width)?);
                }
            }
        }
        let mut columns = Vec::new();
        for (_, pieces) in pieces.iter().enumerate().filter(|(output, _)| !self.is_probabilities(*output)) {
            columns.push(concat(&Vec::from_iter(pieces.iter().map(|piece| piece.as_ref())))?);
        }
        Ok(Predictions { columns, probabilities, is_valid })
    }

    fn build_inputs(&self, features: &[Feature], is_valid: &[bool], rows: Range<usize>) -> Result<Vec<Tensor>> {
        let (mut tensors, mut first) = (Vec::new(), 0);
        for input in &self.graph.inputs {
            let read_number = |row: usize, column: usize| match is_valid[rows.start + row] {
                true => features[first + column].read_number(rows.start + row),
                // The graph has run on ones before, and the result of this row is discarded.
                false => Some(1.0),
            };
            let read_text = |row: usize, column: usize| features[first + column].read_text(rows.start + row);
            tensors.push(build_tensor(input, rows.len(), read_number, read_text)?);
            first += input.columns.unwrap_or(1);
        }
        Ok(tensors)
    }
}

fn count_chunk_rows(graph: &Graph) -> usize {
    if graph.inputs.iter().any(|input| input.is_single_row) { 1 } else { CHUNK_ROWS }
}

fn build_tensor<'a>(
    input: &GraphInput,
    rows: usize,
    read_number: impl Fn(usize, usize) -> Option<f64>,
    read_text: impl Fn(usize, usize) -> &'a str,
) -> Result<Tensor> {
    let columns = input.columns.unwrap_or(1);
    let cells = || (0..rows * columns).map(|cell| (cell / columns, cell % columns));
    let numbers = cells().map(|(row, column)| read_number(row, column));
    let values = match input.kind {
        InputKind::Float => Values::Floats(numbers.map(|value| value.map_or(f32::NAN, |value| value as f32)).collect()),
        InputKind::Integer => {
            Values::Integers(numbers.map(|value| value.map_or(MISSING_INTEGER, |value| value.round() as i64)).collect())
        }
        InputKind::Text => Values::Strings(cells().map(|(row, column)| read_text(row, column).to_string()).collect()),
    };
    Tensor::new([rows].into_iter().chain(input.columns).collect(), values)
}

fn describe_output(output: &Tensor, rows: usize) -> Result<(ValueKind, usize)> {
    let width = output.values.count() / rows;
    if width == 0 || !(output.shape.first() == Some(&rows) || output.values.count() == rows) {
        return Err(Error::unsupported("each output of an ONNX model must have one row for each row of its input"));
    }
    let kind = match (&output.values, width) {
        (Values::Floats(_), 1) => ValueKind::Number,
        (Values::Integers(_), 1) => ValueKind::Integer,
        (Values::Strings(_), 1) => ValueKind::Text,
        (Values::Strings(_), _) => return Err(unsupported_strings()),
        _ => ValueKind::Numbers,
    };
    Ok((kind, width))
}

fn build_array(values: Values, width: usize) -> Result<ArrayRef> {
    let rows = values.count() / width;
    let numbers = match values {
        Values::Strings(values) => return Ok(Arc::new(StringViewArray::from_iter_values(values))),
        Values::Integers(values) if width == 1 => return Ok(Arc::new(Int64Array::from(values))),
        Values::Integers(values) => Float64Array::from_iter_values(values.into_iter().map(|value| value as f64)),
        Values::Floats(values) => Float64Array::from_iter_values(values.into_iter().map(f64::from)),
    };
    if width == 1 {
        return Ok(Arc::new(numbers));
    }
    let offsets = OffsetBuffer::from_lengths(std::iter::repeat_n(width, rows));
    Ok(Arc::new(ListArray::try_new(Arc::new(SqlType::Double.field("item", true)), offsets, Arc::new(numbers), None)?))
}
