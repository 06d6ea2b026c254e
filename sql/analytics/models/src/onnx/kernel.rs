//! The tensor operators of ONNX, which rten computes.
//!
//! Each node is a graph of its own. That lets the other operators run between them, and a statement stop between them. Only
//! operators whose result has a predictable size are accepted, so its memory can be reserved first.

use rten::{ModelOptions, NodeId, Value, ValueOrView, ValueView};
use rten_onnx::onnx::{GraphProto, ModelProto, NodeProto, OperatorSetIdProto, ValueInfoProto};
use sightline_types::error::{Error, Result};

use super::tensor::{Attributes, Tensor, Values, count_elements, unsupported_strings};
use super::{invalid_model, unsupported_operator};

const BROADCASTING: &str =
    "Add And Div Equal Greater GreaterOrEqual Less LessOrEqual Max Mean Min Mod Mul Or Pow PRelu Sub Sum Where Xor";
const NOT_GROWING: &str = "Abs ArgMax ArgMin BatchNormalization Ceil Clip Concat Cos Elu Erf Exp Flatten Floor Gelu \
    HardSigmoid HardSwish IsNaN LayerNormalization LeakyRelu Log LogSoftmax Neg Not Reciprocal ReduceL1 ReduceL2 ReduceMax \
    ReduceMean ReduceMin ReduceProd ReduceSum ReduceSumSquare Relu Reshape Round Shape Sigmoid Sign Sin Slice Softmax \
    Softplus Sqrt Squeeze Tanh Transpose Unsqueeze";
/// These only move the values of their inputs, so they take strings and missing values.
const MOVING: &str = "Concat Flatten Gather Reshape Slice Squeeze Unsqueeze Where";

/// How large a result can be.
#[derive(Clone, Copy)]
enum Growth {
    /// At most as large as the inputs together.
    None,
    Broadcast,
    MatrixProduct {
        transposes: [bool; 2],
    },
    Gather {
        axis: i64,
    },
}

pub(super) struct Kernel {
    name: String,
    growth: Growth,
    graph: rten::Model,
}

impl Kernel {
    pub(super) fn new(node: &NodeProto, opsets: &[OperatorSetIdProto]) -> Result<Kernel> {
        let (name, attributes) = (node.op_type.clone().unwrap_or_default(), Attributes(node));
        let is_listed = |list: &str| list.split(' ').any(|listed| listed == name);
        let growth = match name.as_str() {
            "MatMul" => Growth::MatrixProduct { transposes: [false; 2] },
            "Gemm" => Growth::MatrixProduct {
                transposes: ["transA", "transB"].map(|flag| attributes.integer(flag).is_some_and(|set| set != 0)),
            },
            "Gather" => Growth::Gather { axis: attributes.integer("axis").unwrap_or(0) },
            _ if is_listed(BROADCASTING) => Growth::Broadcast,
            _ if is_listed(NOT_GROWING) => Growth::None,
            _ => return Err(unsupported_operator(&name)),
        };
        let file = wrap_node(node, opsets).write_buf().map_err(|e| invalid_model(e.to_string()))?;
        let graph = ModelOptions::with_all_ops().enable_optimization(false).load(file);
        let graph = graph.map_err(|e| unsupported_operator(&name).detail(e.to_string()))?;
        Ok(Kernel { name, growth, graph })
    }

    /// A bound for the number of elements of the result.
    pub(super) fn bound_result(&self, inputs: &[&Tensor]) -> Result<usize> {
        match (self.growth, inputs) {
            (Growth::Broadcast, _) => count_elements(&broadcast(inputs.iter().map(|input| input.shape.as_slice()))),
            (Growth::MatrixProduct { transposes: [left_turned, right_turned] }, [left, right, ..]) => {
                let (left_batch, [left_rows, left_columns]) = split_matrix(&left.shape, |size| [1, size]);
                let (right_batch, [right_rows, right_columns]) = split_matrix(&right.shape, |size| [size, 1]);
                let mut shape = broadcast([left_batch, right_batch].into_iter());
                shape.push(if left_turned { left_columns } else { left_rows });
                shape.push(if right_turned { right_rows } else { right_columns });
                count_elements(&shape)
            }
            (Growth::Gather { axis }, [data, indices]) => {
                let axis = if axis < 0 { axis + data.shape.len() as i64 } else { axis };
                let others = (0..).zip(&data.shape).filter(|(position, _)| *position != axis).map(|(_, size)| size);
                count_elements(&Vec::from_iter(others.chain(&indices.shape).copied()))
            }
            _ => count_elements(&[inputs.iter().map(|input| count_elements(&input.shape)).sum::<Result<usize>>()?]),
        }
    }

    fn is_moving(&self) -> bool {
        MOVING.split(' ').any(|listed| listed == self.name)
    }

    pub(super) fn takes_missing(&self, position: usize, input: &Values) -> bool {
        // Arithmetic on NaN gives NaN, which a later step may still replace.
        let keeps_nan = matches!(self.name.as_str(), "Add" | "Sub" | "Mul" | "Div" | "IsNaN");
        // The other inputs are indexes, shapes or conditions.
        let is_data = match self.name.as_str() {
            "Concat" => true,
            "Where" => position > 0,
            _ => position == 0,
        };
        (self.is_moving() && is_data) || self.name == "Shape" || (keeps_nan && matches!(input, Values::Floats(_)))
    }

    pub(super) fn run(&self, inputs: &[&Tensor]) -> Result<Tensor> {
        if !inputs.iter().any(|input| matches!(input.values, Values::Strings(_))) || !self.is_moving() {
            return self.run_numbers(inputs);
        }
        // rten has no strings, so it moves their positions in a list.
        let mut strings: Vec<&String> = Vec::new();
        let mut numbered = Vec::new();
        for input in inputs {
            let Values::Strings(values) = &input.values else {
                numbered.push(Tensor::clone(input));
                continue;
            };
            let positions = (strings.len() as i64..).take(values.len()).collect();
            numbered.push(Tensor { shape: input.shape.clone(), values: Values::Integers(positions) });
            strings.extend(values);
        }
        let Tensor { shape, values } = self.run_numbers(&Vec::from_iter(&numbered))?;
        let Values::Integers(positions) = values else { return Err(unsupported_strings()) };
        let find = |position: i64| strings.get(position as usize).copied().cloned().ok_or_else(unsupported_strings);
        Tensor::new(shape, Values::Strings(positions.into_iter().map(find).collect::<Result<_>>()?))
    }

    fn run_numbers(&self, inputs: &[&Tensor]) -> Result<Tensor> {
        let values = inputs.iter().map(|input| self.convert_input(input)).collect::<Result<Vec<_>>>()?;
        let values: Vec<(NodeId, ValueOrView<'_>)> = self.graph.input_ids().iter().copied().zip(values).collect();
        let outputs = self.graph.run(values, self.graph.output_ids(), None);
        let outputs = outputs.map_err(|e| invalid_model(format!("{} failed: {e}", self.name)))?;
        let (values, shape) = match <[Value; 2]>::try_from(outputs) {
            Ok([Value::FloatTensor(values), Value::Int32Tensor(shape)]) => (Values::Floats(values.into_data()), shape),
            Ok([Value::Int32Tensor(values), Value::Int32Tensor(shape)]) => {
                (Values::Integers(values.into_data().into_iter().map(i64::from).collect()), shape)
            }
            _ => return Err(invalid_model(format!("{} has a result of an unexpected type", self.name))),
        };
        Tensor::new(shape.into_data().into_iter().map(|size| size as usize).collect(), values)
    }

    fn convert_input<'a>(&self, input: &'a Tensor) -> Result<ValueOrView<'a>> {
        let mismatch = || Error::internal("the size of a tensor does not match its shape");
        match &input.values {
            Values::Floats(values) => {
                ValueView::from_shape(&input.shape, values.as_slice()).map(ValueOrView::View).map_err(|_| mismatch())
            }
            Values::Integers(values) => {
                // rten's integers have 32 bits. Only Slice takes larger ones, to mean the end of an axis.
                let narrow = |value: &i64| match i32::try_from(*value) {
                    Err(_) if self.name == "Slice" => Ok(if *value < 0 { i32::MIN } else { i32::MAX }),
                    narrowed => {
                        narrowed.map_err(|_| Error::unsupported(format!("{} takes only 32-bit integers", self.name)))
                    }
                };
                let values = values.iter().map(narrow).collect::<Result<Vec<i32>>>()?;
                Value::from_shape(&input.shape, values).map(ValueOrView::Value).map_err(|_| mismatch())
            }
            Values::Strings(_) => Err(unsupported_strings()),
        }
    }
}

/// A model with one node, which returns that node's result and its shape.
fn wrap_node(node: &NodeProto, opsets: &[OperatorSetIdProto]) -> ModelProto {
    let rename =
        |(position, name): (usize, &String)| if name.is_empty() { String::new() } else { format!("in{position}") };
    let inputs = Vec::from_iter(node.input.iter().enumerate().map(rename));
    let (result, shape) = ("result".to_string(), "shape".to_string());
    let describe = |name: &String| ValueInfoProto { name: Some(name.clone()), r#type: None };
    let graph = GraphProto {
        input: inputs.iter().filter(|name| !name.is_empty()).map(describe).collect(),
        output: vec![describe(&result), describe(&shape)],
        node: vec![
            NodeProto { name: None, input: inputs, output: vec![result.clone()], ..node.clone() },
            NodeProto {
                op_type: Some("Shape".to_string()),
                input: vec![result],
                output: vec![shape],
                ..NodeProto::default()
            },
        ],
        ..GraphProto::default()
    };
    ModelProto { ir_version: Some(8), graph: Some(graph), opset_import: opsets.to_vec(), ..ModelProto::default() }
}

/// The largest size in each dimension, counted from the last.
fn broadcast<'a>(shapes: impl Iterator<Item = &'a [usize]>) -> Vec<usize> {
    let mut sizes: Vec<usize> = Vec::new();
    for shape in shapes {
        sizes.resize(sizes.len().max(shape.len()), 1);
        sizes.iter_mut().zip(shape.iter().rev()).for_each(|(largest, size)| *largest = usize::max(*largest, *size));
    }
    sizes
}

/// The batch dimensions, and the rows and columns.
fn split_matrix(shape: &[usize], from_vector: fn(usize) -> [usize; 2]) -> (&[usize], [usize; 2]) {
    match shape.split_last_chunk::<2>() {
        Some((batch, matrix)) => (batch, *matrix),
        None => (&[], from_vector(shape.first().copied().unwrap_or(1))),
    }
}
