//! Functions in WebAssembly: compiling a module, checking it against a function's signature, and caching it.
//!
//! A module has no imports, so it can only compute. `instance` runs it, and `values` converts arguments and results.

mod instance;
pub(crate) mod plugin;
mod values;

use std::sync::{Arc, Weak};

use arrow::array::ArrayRef;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use datafusion::execution::memory_pool::MemoryConsumer;
use datafusion::logical_expr::Volatility;
use parking_lot::Mutex;
use sightline_context::error::from_datafusion;
use sightline_context::query::{QueryContext, run_blocking};
use sightline_context::routine::{Routine, find_type, format_type};
use sightline_storage::catalog::Definition;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::routine::Volatility as Declared;
use sightline_types::sql_type::SqlType;
use wasmi::{CompilationMode, Config, EnforcedLimits, Engine, ExternType, Module, ValType};

use self::instance::{ALLOC, Allowance, Failure, Instance, MEMORY};
use self::values::{Output, WasmType};
use crate::function::{Callable, Evaluate};

/// The catalog is held in memory on every node.
const MODULE_BYTES_MAX: usize = 4 << 20;
const CACHED_MODULES_MAX: usize = 16;
/// A cancel request is noticed between rows, too, because a call may use almost no fuel.
const ROWS_PER_CHECK: usize = 64;

/// The compiled modules of a node, the most recently used last.
#[derive(Default)]
pub(crate) struct ModuleCache(Mutex<Vec<(Weak<Definition>, Module)>>);

impl ModuleCache {
    fn find_or_compile(&self, stored: &Arc<Definition>) -> Result<Module> {
        let mut modules = self.0.lock();
        modules.retain(|(definition, _)| definition.strong_count() > 0);
        if let Some(at) = modules.iter().position(|(definition, _)| definition.as_ptr() == Arc::as_ptr(stored)) {
            let found = modules.remove(at);
            modules.push(found.clone());
            return Ok(found.1);
        }
        drop(modules);
        let module = run_blocking(true, || compile_module(&stored.value))?;
        let mut modules = self.0.lock();
        if modules.len() >= CACHED_MODULES_MAX {
            modules.remove(0);
        }
        modules.push((Arc::downgrade(stored), module.clone()));
        Ok(module)
    }
}

fn refuse_module(reason: impl std::fmt::Display) -> Error {
    Error::new(SqlState::new("42P13"), format!("invalid WebAssembly module: {reason}"))
}

/// The base64 of a module as it is stored, without white space.
pub(crate) fn normalize_module(text: &str) -> Result<String> {
    let text = text.split_ascii_whitespace().collect::<String>();
    if text.len() > MODULE_BYTES_MAX.div_ceil(3) * 4 {
        let message = format!("a WebAssembly module can have at most {} MiB", MODULE_BYTES_MAX >> 20);
        return Err(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
    }
    Ok(text)
}

fn compile_module(base64: &[u8]) -> Result<Module> {
    let bytes = STANDARD.decode(base64).map_err(|_| refuse_module("it is not written in base64"))?;
    let mut config = Config::default();
    // A start function could not be interrupted.
    config.consume_fuel(true).allow_start_fn(false).ignore_custom_sections(true);
    config.compilation_mode(CompilationMode::Eager).enforced_limits(EnforcedLimits::strict());
    // An engine never frees code, so each module has its own.
    let module = Module::new(&Engine::new(&config), bytes).map_err(refuse_module)?;
    if let Some(import) = module.imports().next() {
        return Err(refuse_module(format!("it imports {}.{}", import.module(), import.name()))
            .hint("A module cannot have imports. Compile it for wasm32-unknown-unknown."));
    }
    Ok(module)
}

fn format_signature(parameters: &[ValType], results: &[ValType]) -> String {
    let format =
        |types: &[ValType]| types.iter().map(|ty| format!("{ty:?}").to_lowercase()).collect::<Vec<_>>().join(", ");
    format!("({}) -> ({})", format(parameters), format(results))
}

fn check_export(module: &Module, name: &str, parameters: &[ValType], result: ValType) -> Result<()> {
    let Some(ExternType::Func(found)) = module.get_export(name) else {
        return Err(refuse_module(format!("it exports no function \"{name}\"")));
    };
    if found.params() == parameters && found.results() == [result] {
        return Ok(());
    }
    let (found, wanted) = (format_signature(found.params(), found.results()), format_signature(parameters, &[result]));
    Err(refuse_module(format!("function \"{name}\" has the type {found}, but must have {wanted}")))
}

fn find_wasm_type(ctx: &QueryContext, oid: u32) -> Result<(SqlType, WasmType)> {
    let found = find_type(ctx, oid).ok().and_then(|ty| WasmType::of(&ty).map(|passed| (ty, passed)));
    found.ok_or_else(|| {
        Error::unsupported(format!("a WebAssembly function cannot use the type {}", format_type(ctx, oid)))
            .hint("Use boolean, smallint, integer, bigint, real, double precision, text, bytea, json or jsonb.")
    })
}

/// Refuses a module that does not fit its function, or cannot be instantiated within the limits.
pub(crate) fn check_module(ctx: &Arc<QueryContext>, routine: &Routine, export: &str) -> Result<()> {
    let body = WasmBody::new(ctx, routine, export)?;
    run_blocking(true, || Instance::new(ctx, &body.module, export)).map(drop).map_err(|failure| match failure {
        Failure::Trap(reason) => refuse_module(reason).hint("A module can have at most 16 MiB of memory."),
        Failure::Error(error) => error,
    })
}

pub(crate) fn plan_callable(ctx: &Arc<QueryContext>, routine: &Routine, export: &str) -> Result<Callable> {
    let inputs = routine.list_input_types().map(|ty| Ok(find_wasm_type(ctx, ty)?.0.arrow())).collect::<Result<_>>()?;
    let result = find_wasm_type(ctx, routine.result)?.0.field_ref(&routine.name);
    let volatility = match routine.attributes.volatility {
        Declared::Immutable => Volatility::Immutable,
        // It has nothing to read but its arguments.
        Declared::Stable | Declared::Volatile => Volatility::Stable,
    };
    Ok(Callable {
        body: Box::new(WasmBody::new(ctx, routine, export)?),
        inputs,
        result,
        is_strict: true,
        volatility,
        acts: false,
    })
}

/// One function within one statement.
struct WasmBody {
    ctx: Arc<QueryContext>,
    name: String,
    export: String,
    module: Module,
    inputs: Vec<WasmType>,
    result: WasmType,
    /// One for each partition that has called it, while that does not.
    idle: Mutex<Vec<Instance>>,
    allowance: Option<Arc<Allowance>>,
}

impl WasmBody {
    fn new(ctx: &Arc<QueryContext>, routine: &Routine, export: &str) -> Result<WasmBody> {
        let inputs = routine.list_input_types().map(|ty| Ok(find_wasm_type(ctx, ty)?.1)).collect::<Result<Vec<_>>>()?;
        let result = find_wasm_type(ctx, routine.result)?.1;
        let stored = routine.find_module(&ctx.snapshot.catalog).ok_or_else(|| refuse_module("it is missing"))?;
        let module = ctx.database.extension::<ModuleCache>().find_or_compile(stored)?;
        let parameters = inputs.iter().flat_map(|ty| ty.list_parameters()).copied().collect::<Vec<_>>();
        check_export(&module, export, &parameters, result.to_result())?;
        if inputs.iter().any(|ty| ty.is_bytes()) {
            check_export(&module, ALLOC, &[ValType::I32], ValType::I32)?;
        }
        let has_memory = matches!(module.get_export(MEMORY), Some(ExternType::Memory(_)));
        if !has_memory && inputs.iter().chain([&result]).any(|ty| ty.is_bytes()) {
            return Err(refuse_module(format!("it exports no memory \"{MEMORY}\"")));
        }
        let (name, export) = (routine.name.clone(), export.to_owned());
        Ok(WasmBody { ctx: ctx.clone(), name, export, module, inputs, result, idle: Mutex::default(), allowance: None })
    }

    fn start_instance(&self) -> Result<Instance> {
        let mut instance =
            Instance::new(&self.ctx, &self.module, &self.export).map_err(|failure| self.report(failure))?;
        instance.allowance.clone_from(&self.allowance);
        Ok(instance)
    }

    fn take_instance(&self) -> Result<Instance> {
        let idle = self.idle.lock().pop();
        idle.map_or_else(|| self.start_instance(), Ok)
    }

    /// A module need not free memory: once it runs out, the call is repeated in a new instance.
    fn call_with_retry<T>(
        &self,
        instance: &mut Instance,
        mut call: impl FnMut(&mut Instance) -> Result<T, Failure>,
    ) -> Result<T> {
        let mut called = call(instance);
        if matches!(called, Err(Failure::Trap(_))) && instance.is_used {
            *instance = self.start_instance()?;
            called = call(instance);
        }
        instance.is_used = true;
        called.map_err(|failure| self.report(failure))
    }

    fn report(&self, failure: Failure) -> Error {
        match failure {
            Failure::Trap(reason) => {
                Error::new(SqlState::new("38000"), format!("WebAssembly function {} failed: {reason}", self.name))
            }
            Failure::Error(error) => error,
        }
    }

    fn call_row(
        &self,
        instance: &mut Instance,
        arguments: &[ArrayRef],
        row: usize,
        output: &mut Output,
    ) -> Result<(), Failure> {
        let mut values = Vec::with_capacity(2 * arguments.len());
        for (array, ty) in arguments.iter().zip(&self.inputs) {
            ty.pass_argument(instance, array, row, &mut values)?;
        }
        let result = instance.call(&values)?;
        output.push(instance, &result)
    }

    fn call_rows(&self, arguments: &[ArrayRef], rows: usize) -> Result<ArrayRef> {
        let mut instance = self.take_instance()?;
        let memory = MemoryConsumer::new("results of a function").register(&self.ctx.memory.pool());
        let mut output = Output::new(self.result, rows);
        for row in 0..rows {
            if row % ROWS_PER_CHECK == 0 {
                self.ctx.limits.check()?;
            }
            self.call_with_retry(&mut instance, |instance| self.call_row(instance, arguments, row, &mut output))?;
            if output.bytes > memory.size() {
                memory.try_resize(output.bytes + output.bytes / 4).map_err(from_datafusion)?;
            }
        }
        self.idle.lock().push(instance);
        Ok(output.finish())
    }
}

impl Evaluate for WasmBody {
    fn evaluate(&self, arguments: &[ArrayRef], rows: usize) -> Result<ArrayRef> {
        run_blocking(true, || self.call_rows(arguments, rows))
    }
}
