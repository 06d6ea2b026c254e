//! An ONNX graph as a list of steps.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::panic::{AssertUnwindSafe, catch_unwind};

use rten_onnx::onnx::{DataType, ModelProto, NodeProto, ValueInfoProto};
use sightline_types::error::{Error, Result, SqlState};

use super::operator::Operator;
use super::tensor::{Tensor, Values, unsupported_type};
use super::{invalid_model, wire};
use crate::control::Control;

const MAX_NODES: usize = 10_000;
const MAX_FEATURES: usize = 1600;
/// What rten holds for the graph of one node.
const NODE_BYTES: usize = 8192;

/// Where a value is found.
#[derive(Clone, Copy)]
enum Slot {
    Constant(usize),
    /// The inputs come first, then the results of the steps.
    Computed(usize),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum InputKind {
    Float,
    Integer,
    Text,
}

/// An input with one row for each row of the query.
pub(super) struct GraphInput {
    pub(super) name: String,
    /// None for a vector.
    pub(super) columns: Option<usize>,
    pub(super) kind: InputKind,
    /// Its first dimension is fixed at 1.
    pub(super) is_single_row: bool,
}

pub(super) struct Graph {
    pub(super) inputs: Vec<GraphInput>,
    pub(super) output_names: Vec<String>,
    /// An estimate of its size in memory.
    pub(super) bytes: usize,
    outputs: Vec<Slot>,
    constants: Vec<Tensor>,
    steps: Vec<(Operator, Vec<Slot>)>,
}

/// rten may panic on operands that it does not expect, such as an integer division by zero.
fn catch_panic<T>(work: impl FnOnce() -> Result<T>) -> Result<T> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|_| Err(invalid_model("an operator cannot be computed")))
}

impl Graph {
    pub(super) fn parse(file: &[u8], control: &Control) -> Result<Graph> {
        let not_onnx = || invalid_model("the bytes are not an ONNX file");
        let _decoded = control.hold(wire::measure_file(file).ok_or_else(not_onnx)? * 2)?;
        let model = ModelProto::parse_buf(file).map_err(|_| not_onnx())?;
        let proto = model.graph.as_ref().ok_or_else(not_onnx)?;
        if proto.node.len() > MAX_NODES {
            return Err(Error::new(
                SqlState::PROGRAM_LIMIT_EXCEEDED,
                format!("an ONNX model may have {MAX_NODES} nodes"),
            ));
        }
        let bytes = 3 * file.len() + NODE_BYTES * proto.node.len();
        control.reserve(bytes)?;
        let (mut slots, mut constants, mut inputs) = (HashMap::new(), Vec::new(), Vec::new());
        for initializer in &proto.initializer {
            slots.insert(initializer.name.as_deref().unwrap_or_default(), Slot::Constant(constants.len()));
            constants.push(Tensor::decode(initializer)?);
        }
        for input in &proto.input {
            // Old files list their constants among the inputs.
            if let Entry::Vacant(free) = slots.entry(input.name.as_deref().unwrap_or_default()) {
                free.insert(Slot::Computed(inputs.len()));
                inputs.push(describe_input(input)?);
            }
        }
        let features = inputs.iter().map(|input| input.columns.unwrap_or(1)).fold(0, usize::saturating_add);
        if !(1..=MAX_FEATURES).contains(&features) {
            let text = format!("an ONNX model must have from 1 to {MAX_FEATURES} features");
            return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, text));
        }
        let (mut steps, mut computed) = (Vec::new(), inputs.len());
        for node in &proto.node {
            control.check()?;
            if node.op_type.as_deref() == Some("Constant") {
                slots.extend(node.output.first().map(|name| (name.as_str(), Slot::Constant(constants.len()))));
                constants.push(read_constant(node)?);
                continue;
            }
            let operator = catch_panic(|| Operator::new(node, &model.opset_import))?;
            let operands = node.input.iter().filter(|name| !name.is_empty()).map(|name| find_slot(&slots, name));
            let (operands, results) = (operands.collect::<Result<_>>()?, computed..computed + operator.count_results());
            computed = results.end;
            slots.extend(node.output.iter().map(String::as_str).zip(results.map(Slot::Computed)));
            steps.push((operator, operands));
        }
        let output_names = Vec::from_iter(proto.output.iter().map(|output| output.name.clone().unwrap_or_default()));
        let outputs = output_names.iter().map(|name| find_slot(&slots, name)).collect::<Result<_>>()?;
        Ok(Graph { inputs, output_names, bytes, outputs, constants, steps })
    }

    /// The labels of the classes, if the graph is a classifier.
    pub(super) fn find_classes(&self) -> Option<Vec<String>> {
        self.steps.iter().rev().find_map(|(operator, operands)| match (operator, operands.first()) {
            (Operator::ZipMap(labels), _) => labels.to_labels(),
            (Operator::Ensemble(ensemble), _) => ensemble.labels.as_ref()?.to_labels(),
            // A neural network looks its label up in a constant.
            (Operator::ArrayFeatureExtractor, Some(Slot::Constant(labels))) => {
                self.constants[*labels].values.to_labels()
            }
            _ => None,
        })
    }

    /// Clears `is_valid` for the rows with an unknown category that an encoder refuses, and for those of `has_null` whose NULL
    /// reaches an output, or an operator without a rule for it.
    pub(super) fn run(
        &self,
        inputs: Vec<Tensor>,
        has_null: &[bool],
        is_valid: &mut [bool],
        control: &Control,
    ) -> Result<Vec<Tensor>> {
        let (mut computed, mut memory) = (inputs, Vec::new());
        let has_nulls = has_null.contains(&true);
        for (operator, slots) in &self.steps {
            control.check()?;
            let mut operands = Vec::from_iter(slots.iter().map(|slot| self.read_slot(*slot, &computed)));
            memory.push(control.hold(operator.bound_memory(&operands)?)?);
            let mut cleaned = Vec::new();
            for (position, (slot, operand)) in slots.iter().zip(&operands).enumerate() {
                if has_nulls && matches!(slot, Slot::Computed(_)) && !operator.takes_missing(position, &operand.values)
                {
                    refuse_rows(is_valid, &operand.values.find_missing(), |row| has_null[row]);
                    memory.push(control.hold(operand.values.count() * operand.values.measure_element())?);
                    cleaned.push((position, replace_missing(operand, is_valid)));
                }
            }
            cleaned.iter().for_each(|(position, operand)| operands[*position] = operand);
            let results =
                catch_panic(|| operator.run(&operands, |flags| refuse_rows(is_valid, flags, |_| true), control))?;
            computed.extend(results);
        }
        let outputs = Vec::from_iter(self.outputs.iter().map(|slot| self.read_slot(*slot, &computed).clone()));
        for output in outputs.iter().filter(|_| has_nulls) {
            refuse_rows(is_valid, &output.values.find_missing(), |row| has_null[row]);
        }
        Ok(outputs)
    }

    fn read_slot<'a>(&'a self, slot: Slot, computed: &'a [Tensor]) -> &'a Tensor {
        match slot {
            Slot::Constant(position) => &self.constants[position],
            Slot::Computed(position) => &computed[position],
        }
    }
}

/// Invalidates the suspect rows that have a flagged value. Values that do not divide into the rows belong to all of them.
fn refuse_rows(is_valid: &mut [bool], flags: &[bool], is_suspect: impl Fn(usize) -> bool) {
    if !flags.contains(&true) {
        return;
    }
    let width = flags.len().is_multiple_of(is_valid.len()).then(|| flags.len() / is_valid.len());
    for (row, is_valid) in is_valid.iter_mut().enumerate().filter(|(row, _)| is_suspect(*row)) {
        *is_valid &= width.is_some_and(|width| !flags[row * width..][..width].contains(&true));
    }
}

/// Puts ones in place of the missing numbers of invalid rows, so that they cannot make an operator fail for all rows.
fn replace_missing(tensor: &Tensor, is_valid: &[bool]) -> Tensor {
    let (mut tensor, missing) = (tensor.clone(), tensor.values.find_missing());
    for cell in (0..missing.len()).filter(|cell| missing[*cell] && !is_valid[cell * is_valid.len() / missing.len()]) {
        match &mut tensor.values {
            Values::Floats(values) => values[cell] = 1.0,
            Values::Integers(values) => values[cell] = 1,
            Values::Strings(_) => {}
        }
    }
    tensor
}

fn find_slot(slots: &HashMap<&str, Slot>, name: &str) -> Result<Slot> {
    slots.get(name).copied().ok_or_else(|| invalid_model(format!("no earlier node computes \"{name}\"")))
}

fn describe_input(input: &ValueInfoProto) -> Result<GraphInput> {
    let name = input.name.clone().unwrap_or_default();
    let unsupported = || Error::unsupported(format!("ONNX input \"{name}\" must have the shape [N] or [N, features]"));
    let tensor = input.r#type.as_ref().and_then(|ty| ty.tensor_type.as_ref()).ok_or_else(unsupported)?;
    let kind = match tensor.elem_type.unwrap_or(DataType(0)) {
        DataType::FLOAT | DataType::DOUBLE => InputKind::Float,
        DataType::INT32 | DataType::INT64 => InputKind::Integer,
        DataType::STRING => InputKind::Text,
        other => return Err(unsupported_type(other)),
    };
    let sizes = tensor.shape.iter().flat_map(|shape| &shape.dim).map(|dim| dim.dim_value.filter(|size| *size > 0));
    let (rows, columns) = match *Vec::from_iter(sizes).as_slice() {
        [rows @ (None | Some(1))] => (rows, None),
        [rows @ (None | Some(1)), Some(columns)] => (rows, Some(columns as usize)),
        _ => return Err(unsupported()),
    };
    Ok(GraphInput { name, columns, kind, is_single_row: rows.is_some() })
}

fn read_constant(node: &NodeProto) -> Result<Tensor> {
    let Some(value) = node.attribute.first() else { return Err(invalid_model("a constant has no value")) };
    match (value.name.as_deref().unwrap_or_default(), &value.t) {
        ("value", Some(tensor)) => Tensor::decode(tensor),
        ("value_float", _) => Tensor::new(Vec::new(), Values::Floats(Vec::from_iter(value.f))),
        ("value_int", _) => Tensor::new(Vec::new(), Values::Integers(Vec::from_iter(value.i))),
        ("value_floats", _) => Tensor::new(vec![value.floats.len()], Values::Floats(value.floats.clone())),
        ("value_ints", _) => Tensor::new(vec![value.ints.len()], Values::Integers(value.ints.clone())),
        (other, _) => Err(Error::unsupported(format!("an ONNX constant with the attribute {other} is not supported"))),
    }
}
