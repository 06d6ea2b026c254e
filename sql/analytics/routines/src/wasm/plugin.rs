//! A WebAssembly function that another feature calls with bytes, outside any query.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use sightline_context::query::QueryContext;
use sightline_context::routine::{Routine, RoutineBody};
use sightline_types::error::{Error, Result, SqlState};

use super::WasmBody;
use super::instance::{Allowance, Failure, Instance};
use super::values::{WasmType, read_result};

pub struct WasmPlugin {
    body: WasmBody,
    allowance: Arc<Allowance>,
}

impl WasmPlugin {
    /// A call that runs for more than about `instructions_max` instructions traps.
    ///
    /// # Errors
    /// 42501 unless the context's role may execute it; 42809 unless it is in WebAssembly, and takes and returns only bytes or text.
    pub fn open(ctx: &Arc<QueryContext>, routine: &Routine, instructions_max: u64) -> Result<WasmPlugin> {
        routine.check_execute(&ctx.identity)?;
        let refuse = |problem: &str| {
            Error::new(SqlState::WRONG_OBJECT_TYPE, format!("function {} {problem}", routine.format_signature(ctx)))
        };
        let RoutineBody::Wasm { export } = &routine.body else {
            return Err(refuse("is not in WebAssembly").hint("A plug-in is a function with LANGUAGE wasm."));
        };
        let allowance = Arc::new(Allowance { instructions_max, is_stopped: false.into() });
        let body = WasmBody { allowance: Some(allowance.clone()), ..WasmBody::new(ctx, routine, export)? };
        if !body.inputs.iter().copied().chain([body.result]).all(WasmType::is_bytes) {
            return Err(refuse("must take and return only bytes or text"));
        }
        Ok(WasmPlugin { body, allowance })
    }

    pub fn name(&self) -> &str {
        &self.body.name
    }

    /// Blocks until the function returns. None stands for NULL.
    ///
    /// # Errors
    /// 38000 for a trap; 53200; 57014.
    pub fn call(&self, arguments: &[&[u8]]) -> Result<Option<Vec<u8>>> {
        let body = &self.body;
        self.allowance.check(&body.ctx)?;
        let mut instance = body.take_instance()?;
        let result = body.call_with_retry(&mut instance, |instance| call_once(instance, arguments))?;
        body.idle.lock().push(instance);
        Ok(result)
    }

    /// Ends the running call and all later ones, once nobody waits for them.
    pub fn stop(&self) {
        self.allowance.is_stopped.store(true, Ordering::Relaxed);
    }
}

fn call_once(instance: &mut Instance, arguments: &[&[u8]]) -> Result<Option<Vec<u8>>, Failure> {
    let mut values = Vec::with_capacity(2 * arguments.len());
    for argument in arguments {
        values.extend(instance.write_bytes(argument)?);
    }
    let result = instance.call(&values)?;
    Ok(read_result(instance, &result)?.map(<[u8]>::to_vec))
}
