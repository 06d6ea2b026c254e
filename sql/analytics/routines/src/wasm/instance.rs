//! One instance of a module. It gets fuel in slices, and the statement's limits are checked between them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_types::error::{Error, SqlState};
use wasmi::errors::LimiterError;
use wasmi::{Func, Memory, Module, ResourceLimiter, ResumableCall, Store, Val};

/// The exports through which bytes are passed.
pub(super) const ALLOC: &str = "alloc";
pub(super) const MEMORY: &str = "memory";

const MEMORY_BYTES_MAX: usize = 16 << 20;
const TABLE_ELEMENTS_MAX: usize = 100_000;
const TABLES_MAX: usize = 4;
/// About one unit for each instruction: well under a millisecond.
const FUEL_SLICE: u64 = 100_000;

pub(super) enum Failure {
    /// The module has done something wrong.
    Trap(String),
    Error(Error),
}

impl From<wasmi::Error> for Failure {
    fn from(error: wasmi::Error) -> Failure {
        Failure::Trap(error.to_string())
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure::Error(error)
    }
}

/// The limits of calls that no statement's timeout or cancel request may reach.
pub(super) struct Allowance {
    /// For each call.
    pub(super) instructions_max: u64,
    pub(super) is_stopped: AtomicBool,
}

impl Allowance {
    pub(super) fn check(&self, ctx: &QueryContext) -> Result<(), Error> {
        if self.is_stopped.load(Ordering::Relaxed) {
            return Err(Error::new(SqlState::QUERY_CANCELED, "canceling the call of a function"));
        }
        ctx.limits.check()
    }
}

/// Counts the instance's memory against the statement's.
struct Limits {
    memory: MemoryReservation,
    /// Why the statement could not have more memory.
    refusal: Option<Error>,
}

impl ResourceLimiter for Limits {
    fn memory_growing(&mut self, _: usize, desired: usize, _: Option<usize>) -> Result<bool, LimiterError> {
        if desired > MEMORY_BYTES_MAX {
            return Ok(false);
        }
        self.refusal = self.memory.try_resize(desired).err().map(from_datafusion);
        if self.refusal.is_some() { Err(LimiterError::ResourceLimiterDeniedAllocation) } else { Ok(true) }
    }

    fn table_growing(&mut self, _: usize, desired: usize, _: Option<usize>) -> Result<bool, LimiterError> {
        Ok(desired <= TABLE_ELEMENTS_MAX)
    }

    fn instances(&self) -> usize {
        1
    }

    fn tables(&self) -> usize {
        TABLES_MAX
    }

    fn memories(&self) -> usize {
        1
    }
}

pub(super) struct Instance {
    ctx: Arc<QueryContext>,
    store: Store<Limits>,
    function: Func,
    alloc: Option<Func>,
    memory: Option<Memory>,
    /// It has returned a result before.
    pub(super) is_used: bool,
    pub(super) allowance: Option<Arc<Allowance>>,
}

fn explain(store: &mut Store<Limits>, failure: Failure) -> Failure {
    store.data_mut().refusal.take().map_or(failure, Failure::Error)
}

fn report_bounds(what: &str) -> Failure {
    Failure::Trap(format!("{what} lies outside its memory"))
}

impl Instance {
    pub(super) fn new(ctx: &Arc<QueryContext>, module: &Module, export: &str) -> Result<Instance, Failure> {
        let memory = MemoryConsumer::new("WebAssembly instance").register(&ctx.memory.pool());
        let mut store = Store::new(module.engine(), Limits { memory, refusal: None });
        store.limiter(|limits| limits);
        store.set_fuel(FUEL_SLICE)?;
        let instance = match wasmi::Instance::new(&mut store, module, &[]) {
            Ok(instance) => instance,
            Err(error) => return Err(explain(&mut store, error.into())),
        };
        let function =
            instance.get_func(&store, export).ok_or_else(|| Failure::Trap(format!("{export} is missing")))?;
        let (alloc, memory) = (instance.get_func(&store, ALLOC), instance.get_memory(&store, MEMORY));
        Ok(Instance { ctx: ctx.clone(), store, function, alloc, memory, is_used: false, allowance: None })
    }

    fn run_in_slices(&mut self, function: Func, arguments: &[Val]) -> Result<Val, Failure> {
        let (mut results, mut spent) = ([Val::I32(0)], 0_u64);
        let mut state = function.call_resumable(&mut self.store, arguments, &mut results)?;
        loop {
            state = match state {
                ResumableCall::Finished => return Ok(results[0].clone()),
                ResumableCall::HostTrap(trap) => return Err(trap.into_host_error().into()),
                ResumableCall::OutOfFuel(paused) => {
                    self.check_limits(spent)?;
                    let fuel = FUEL_SLICE.saturating_add(paused.required_fuel());
                    spent = spent.saturating_add(fuel);
                    self.store.set_fuel(fuel)?;
                    paused.resume(&mut self.store, &mut results)?
                }
            };
        }
    }

    fn check_limits(&self, spent: u64) -> Result<(), Failure> {
        match self.allowance.as_deref() {
            Some(Allowance { instructions_max, .. }) if spent > *instructions_max => {
                Err(Failure::Trap(format!("it ran for more than {instructions_max} instructions")))
            }
            Some(allowance) => Ok(allowance.check(&self.ctx)?),
            None => Ok(self.ctx.limits.check()?),
        }
    }

    fn run(&mut self, function: Func, arguments: &[Val]) -> Result<Val, Failure> {
        self.run_in_slices(function, arguments).map_err(|failure| explain(&mut self.store, failure))
    }

    pub(super) fn call(&mut self, arguments: &[Val]) -> Result<Val, Failure> {
        self.run(self.function, arguments)
    }

    /// Copies bytes into memory that the module allocates. Returns their address and length.
    pub(super) fn write_bytes(&mut self, bytes: &[u8]) -> Result<[Val; 2], Failure> {
        let length = i32::try_from(bytes.len()).ok().filter(|_| bytes.len() <= MEMORY_BYTES_MAX);
        let length =
            length.ok_or_else(|| Failure::Trap("an argument is larger than its 16 MiB of memory".to_owned()))?;
        let (Some(alloc), Some(memory)) = (self.alloc, self.memory) else { return Err(report_bounds("an argument")) };
        let address = self.run(alloc, &[Val::I32(length)])?.i32().unwrap_or(-1);
        let written = memory.write(&mut self.store, address.cast_unsigned() as usize, bytes);
        written.map_err(|_| report_bounds("the space that alloc returned"))?;
        Ok([Val::I32(address), Val::I32(length)])
    }

    /// The bytes whose address is in the high half of `packed`, and whose length is in the low half.
    pub(super) fn read_bytes(&self, packed: u64) -> Result<&[u8], Failure> {
        let (address, length) = ((packed >> 32) as usize, (packed & u64::from(u32::MAX)) as usize);
        let bytes = self.memory.and_then(|memory| memory.data(&self.store).get(address..address + length));
        bytes.ok_or_else(|| report_bounds("its result"))
    }
}
