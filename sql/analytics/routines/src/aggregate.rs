//! User-defined aggregates. Their support functions work on arrays, so many states advance in one call: those of different groups
//! in a fold, or those of single rows that are then combined in pairs.

use std::cmp::Reverse;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, UInt64Array};
use arrow::compute::{concat, filter, interleave, take};
use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::ScalarValue;
use datafusion::logical_expr::function::{AccumulatorArgs, StateFieldsArgs};
use datafusion::logical_expr::{Accumulator, AggregateUDFImpl, Signature, Volatility};
use sightline_context::catalog::pg_proc;
use sightline_context::chart_call;
use sightline_context::error::from_datafusion;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_context::routine::{Aggregate, Attributes, BoundCall, Parameter, Polymorphism, Routine, RoutineBody};
use sightline_functions::error::to_datafusion;
use sightline_functions::input::only_scalar;
use sightline_plan::evaluate;
use sightline_plan::routine::CallScope;
use sightline_syntax::words::ident;
use sightline_types::error::{Error, Result};
use sightline_types::routine::ParameterMode;
use sightline_types::sql_type::SqlType;

use crate::function::{Callable, Evaluate, conform, find_complete_rows};
use crate::lower::{cast_to, folds_rows, list_input_types};
use crate::sql;

/// From so many rows on, combining their states in pairs is faster than advancing one state.
const PAIRWISE_ROWS_MIN: usize = 64;
/// So many steps are not worth moving to a blocking thread.
const QUICK_STEPS_MAX: usize = 64;

/// The name by which generated SQL calls a support function, and whether it is strict.
pub(crate) fn describe_support(ctx: &QueryContext, oid: u32) -> Result<(String, bool)> {
    if let Some(function) = pg_proc::by_oid(oid) {
        return Ok((ident(&function.name), function.is_strict()));
    }
    let routine = Routine::get(&ctx.snapshot.catalog, oid)?;
    Ok((routine.quote_name(&ctx.snapshot.catalog), routine.attributes.is_strict))
}

/// Plans a support function as a function in SQL that calls it, which also converts its arguments and its result.
fn plan_support(
    scope: &CallScope,
    owner: &Routine,
    call: &BoundCall,
    oid: u32,
    inputs: &[SqlType],
    result: &SqlType,
) -> Result<Callable> {
    let (name, is_strict) = describe_support(&scope.ctx, oid)?;
    let arguments = (1..=inputs.len()).map(|number| format!("${number}")).collect::<Vec<_>>().join(", ");
    let parameter =
        |ty: &SqlType| Parameter { name: String::new(), mode: ParameterMode::In, ty: ty.oid(), default: None };
    let wrapper = Routine {
        parameters: inputs.iter().map(parameter).collect(),
        result: result.oid(),
        body: RoutineBody::Return(format!("{name}({arguments})")),
        attributes: Attributes { is_strict, ..Attributes::default() },
        reads: vec![oid],
        ..owner.clone()
    };
    sql::plan_callable(scope, &wrapper, &BoundCall { types: Polymorphism::default(), ..call.clone() })
}

fn take_rows(array: &ArrayRef, rows: impl Iterator<Item = usize>) -> Result<ArrayRef> {
    Ok(take(array, &UInt64Array::from_iter_values(rows.map(|row| row as u64)), None)?)
}

/// Advances each state by one row of inputs. A strict function skips rows with a NULL, and a state that has not started yet
/// becomes its first input.
fn advance(step: &Callable, states: &ArrayRef, started: &mut [bool], inputs: &[ArrayRef]) -> Result<ArrayRef> {
    let next = step.call(&[std::slice::from_ref(states), inputs].concat(), states.len())?;
    let complete = step.is_strict.then(|| find_complete_rows(inputs));
    let Some(complete) = complete.filter(|complete| complete.is_some() || started.contains(&false)) else {
        return Ok(next);
    };
    let first = match inputs.first() {
        Some(first) if started.contains(&false) => conform(first, states.data_type())?,
        _ => states.clone(),
    };
    let choices = started.iter_mut().enumerate().map(|(row, started)| {
        let is_skipped = complete.as_ref().is_some_and(|complete| complete.is_null(row));
        (if is_skipped { 0 } else { 1 + usize::from(std::mem::replace(started, true)) }, row)
    });
    Ok(interleave(&[states.as_ref(), first.as_ref(), next.as_ref()], &choices.collect::<Vec<_>>())?)
}

/// The planned support functions of one call.
pub(crate) struct StateMachine {
    ctx: Arc<QueryContext>,
    inputs: Vec<SqlType>,
    /// One value.
    initial: ArrayRef,
    transition: Callable,
    combine: Option<Callable>,
    finish: Option<Callable>,
    result: FieldRef,
}

impl StateMachine {
    pub(crate) fn plan(
        scope: &CallScope,
        routine: &Routine,
        aggregate: &Aggregate,
        call: &BoundCall,
    ) -> Result<StateMachine> {
        let (ctx, inputs) = (&scope.ctx, list_input_types(&scope.ctx, routine, call)?);
        let (state, result) = (call.types.resolve(ctx, aggregate.state)?, call.types.resolve_result(ctx, routine)?);
        let plan = |oid, inputs: &[SqlType], result: &SqlType| plan_support(scope, routine, call, oid, inputs, result);
        let initial = match &aggregate.initial {
            Some(text) => evaluate(ctx, &cast_to(chart_call::text(text), &state), &state)?,
            None => ScalarValue::Null,
        };
        Ok(StateMachine {
            ctx: ctx.clone(),
            initial: conform(&initial.to_array().map_err(from_datafusion)?, &state.arrow())?,
            transition: plan(aggregate.transition, &[std::slice::from_ref(&state), &inputs].concat(), &state)?,
            combine: aggregate.combine.map(|oid| plan(oid, &[state.clone(), state.clone()], &state)).transpose()?,
            finish: aggregate.finish.map(|oid| plan(oid, std::slice::from_ref(&state), &result)).transpose()?,
            result: result.field_ref(&routine.name),
            inputs,
        })
    }

    /// The aggregate as a function of a list of its input rows.
    pub(crate) fn into_fold(self) -> Callable {
        let (result, volatility) = (self.result.clone(), Volatility::Stable);
        // Any list is taken as it comes.
        Callable {
            body: Box::new(self),
            inputs: vec![DataType::Null],
            result,
            is_strict: false,
            volatility,
            acts: false,
        }
    }

    /// So many initial states, and for each whether it counts as started.
    fn start(&self, count: usize) -> Result<(ArrayRef, Vec<bool>)> {
        Ok((take_rows(&self.initial, std::iter::repeat_n(0, count))?, vec![self.initial.is_valid(0); count]))
    }

    fn finish(&self, states: ArrayRef) -> Result<ArrayRef> {
        let rows = states.len();
        match &self.finish {
            Some(finish) => finish.call(&[states], rows),
            None => Ok(states),
        }
    }

    /// Combines neighbours until one of the states is left.
    fn reduce(&self, mut states: ArrayRef) -> Result<ArrayRef> {
        let combine = self.combine.as_ref().ok_or_else(|| Error::internal("an aggregate has no combine function"))?;
        while states.len() > 1 {
            let paired = states.len() / 2 * 2;
            let (left, right) =
                (take_rows(&states, (0..paired).step_by(2))?, take_rows(&states, (1..paired).step_by(2))?);
            let mut started = (0..left.len()).map(|row| left.is_valid(row)).collect::<Vec<_>>();
            let combined = advance(combine, &left, &mut started, &[right])?;
            states = concat(&[combined.as_ref(), states.slice(paired, states.len() - paired).as_ref()])?;
        }
        Ok(states)
    }

    /// Folds each list. The lists are ordered by length, so those that still have rows are always a prefix.
    fn fold(&self, lists: &ArrayRef) -> Result<ArrayRef> {
        let lists = lists.as_list_opt::<i32>().ok_or_else(|| Error::internal("a fold needs lists"))?;
        let inputs = match lists.values().as_struct_opt().filter(|_| folds_rows(&self.inputs)) {
            Some(rows) => rows.columns().to_vec(),
            None => self.inputs.iter().map(|_| lists.values().clone()).collect(),
        };
        let length = |list: usize| if lists.is_valid(list) { lists.value_length(list) as usize } else { 0 };
        let mut order = (0..lists.len()).collect::<Vec<_>>();
        order.sort_by_key(|list| Reverse(length(*list)));
        let ((mut states, mut started), mut done) = (self.start(order.len())?, Vec::new());
        for step in 0.. {
            self.ctx.limits.check()?;
            let active = order[..states.len()].partition_point(|list| length(*list) > step);
            if active < states.len() {
                done.push(take_rows(&states, active..states.len())?);
                states = states.slice(0, active);
            }
            if active == 0 {
                break;
            }
            let rows = order[..active].iter().map(|list| lists.value_offsets()[*list] as usize + step);
            let row = inputs.iter().map(|input| take_rows(input, rows.clone())).collect::<Result<Vec<_>>>()?;
            states = advance(&self.transition, &states, &mut started[..active], &row)?;
        }
        let mut positions = vec![0; order.len()];
        order.iter().enumerate().for_each(|(position, list)| positions[*list] = position);
        let states = concat(&done.iter().rev().map(AsRef::as_ref).collect::<Vec<_>>())?;
        self.finish(take_rows(&states, positions.into_iter())?)
    }
}

impl Evaluate for StateMachine {
    fn evaluate(&self, arguments: &[ArrayRef], _: usize) -> Result<ArrayRef> {
        run_blocking(true, || self.fold(&arguments[0]))
    }
}

/// An aggregate that holds one state for each group or window.
pub(crate) struct StreamingAggregate {
    name: String,
    signature: Signature,
    machine: Arc<StateMachine>,
}

impl StreamingAggregate {
    pub(crate) fn new(name: String, machine: StateMachine) -> StreamingAggregate {
        let signature = Signature::any(machine.inputs.len().max(1), Volatility::Stable);
        StreamingAggregate { name, signature, machine: Arc::new(machine) }
    }
}

impl fmt::Debug for StreamingAggregate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

impl PartialEq for StreamingAggregate {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.machine, &other.machine)
    }
}

impl Eq for StreamingAggregate {}

impl Hash for StreamingAggregate {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl AggregateUDFImpl for StreamingAggregate {
    fn name(&self) -> &str {
        &self.name
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> datafusion::common::Result<DataType> {
        Ok(self.machine.result.data_type().clone())
    }

    fn return_field(&self, _: &[FieldRef]) -> datafusion::common::Result<FieldRef> {
        Ok(self.machine.result.clone())
    }

    /// The result without rows, which a decorrelated subquery needs.
    fn default_value(&self, _: &DataType) -> datafusion::common::Result<ScalarValue> {
        only_scalar(&self.machine.finish(self.machine.initial.clone()).map_err(to_datafusion)?)
    }

    fn state_fields(&self, args: StateFieldsArgs<'_>) -> datafusion::common::Result<Vec<FieldRef>> {
        let state = Field::new(format!("{}[state]", args.name), self.machine.initial.data_type().clone(), true);
        Ok(vec![Arc::new(state), Arc::new(Field::new(format!("{}[has_rows]", args.name), DataType::Boolean, true))])
    }

    fn accumulator(&self, _: AccumulatorArgs<'_>) -> datafusion::common::Result<Box<dyn Accumulator>> {
        let (machine, state) = (self.machine.clone(), self.machine.initial.clone());
        Ok(Box::new(GroupState { started: [state.is_valid(0)], has_rows: false, machine, state }))
    }
}

struct GroupState {
    machine: Arc<StateMachine>,
    /// One value.
    state: ArrayRef,
    started: [bool; 1],
    has_rows: bool,
}

impl fmt::Debug for GroupState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GroupState").finish_non_exhaustive()
    }
}

impl GroupState {
    fn add_rows(&mut self, inputs: &[ArrayRef], rows: usize) -> Result<()> {
        let machine = self.machine.clone();
        if machine.combine.is_some() && rows >= PAIRWISE_ROWS_MIN {
            let (states, mut started) = machine.start(rows)?;
            return self.add_states(advance(&machine.transition, &states, &mut started, inputs)?);
        }
        for row in 0..rows {
            machine.ctx.limits.check()?;
            let row = inputs.iter().map(|input| input.slice(row, 1)).collect::<Vec<_>>();
            self.state = advance(&machine.transition, &self.state, &mut self.started, &row)?;
            self.has_rows = true;
        }
        Ok(())
    }

    fn add_states(&mut self, states: ArrayRef) -> Result<()> {
        if states.is_empty() {
            return Ok(());
        }
        let states = conform(&states, self.state.data_type())?;
        let all = if self.has_rows { concat(&[self.state.as_ref(), states.as_ref()])? } else { states };
        self.state = self.machine.reduce(all)?;
        self.started[0] |= self.state.is_valid(0);
        self.has_rows = true;
        Ok(())
    }

    /// Copies the state, which may otherwise keep a whole batch of input alive.
    fn detach_state(&mut self) -> Result<()> {
        let batch = arrow::array::RecordBatch::try_from_iter([("state", take_rows(&self.state, 0..1)?)])?;
        self.state = sightline_storage::table::memory::compacted(batch)?.column(0).clone();
        Ok(())
    }
}

impl Accumulator for GroupState {
    fn update_batch(&mut self, values: &[ArrayRef]) -> datafusion::common::Result<()> {
        let (inputs, rows) = (&values[..self.machine.inputs.len()], values[0].len());
        let added = run_blocking(rows > QUICK_STEPS_MAX, || self.add_rows(inputs, rows));
        added.and_then(|()| self.detach_state()).map_err(to_datafusion)
    }

    fn merge_batch(&mut self, states: &[ArrayRef]) -> datafusion::common::Result<()> {
        let added = self.add_states(filter(&states[0], states[1].as_boolean())?);
        added.and_then(|()| self.detach_state()).map_err(to_datafusion)
    }

    fn state(&mut self) -> datafusion::common::Result<Vec<ScalarValue>> {
        Ok(vec![only_scalar(&self.state)?, ScalarValue::Boolean(Some(self.has_rows))])
    }

    fn evaluate(&mut self) -> datafusion::common::Result<ScalarValue> {
        only_scalar(&self.machine.finish(self.state.clone()).map_err(to_datafusion)?)
    }

    fn size(&self) -> usize {
        size_of::<GroupState>() + self.state.get_array_memory_size()
    }
}
