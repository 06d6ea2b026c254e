//! Lets a statement be stopped inside a function call, which for one batch may take minutes.
//!
//! Whoever runs a plan enters a [`Scope`] for each poll. Loops over rows call [`check_stop`], which only compares two numbers
//! until the server [advances the clock](advance_clock). Then it asks the supervisors of the thread's scopes.

use std::cell::{Cell, RefCell};
use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use sightline_types::function_error::FunctionError;

/// A poll that has lasted for so many ticks gives its thread's other work away.
const LONG_TICKS: u32 = 3;
/// Loops whose rows usually take nanoseconds check at one row in so many.
const ROWS_PER_CHECK: usize = 8;

static CLOCK: AtomicU32 = AtomicU32::new(0);

thread_local! {
    /// The tick of the last check that passed. After one that failed all others fail at once, also if errors are ignored.
    static CHECKED: Cell<u32> = const { Cell::new(0) };
    /// The tick at which the outermost scope began, or last gave its work away.
    static BUSY_SINCE: Cell<u32> = const { Cell::new(0) };
    /// The scopes from the outermost on, and whether each has stopped a function.
    static SCOPES: RefCell<Vec<(Arc<dyn Supervisor>, bool)>> = const { RefCell::new(Vec::new()) };
}

/// Knows whether the result of a computation is still wanted.
pub trait Supervisor: Send + Sync {
    fn is_stopped(self: Arc<Self>) -> bool;

    /// Lets another thread run the tasks that wait for this one.
    fn hand_off(&self);
}

/// Until it is dropped, the functions on this thread obey a supervisor. It must not be held across an await.
pub struct Scope(PhantomData<*const ()>);

impl Scope {
    pub fn enter(supervisor: Arc<dyn Supervisor>) -> Scope {
        SCOPES.with_borrow_mut(|scopes| {
            if scopes.is_empty() {
                BUSY_SINCE.set(CLOCK.load(Ordering::Relaxed));
            }
            scopes.push((supervisor, false));
        });
        Scope(PhantomData)
    }

    /// Whether it has stopped a function. Some callers take an error for NULL, so nothing that was computed may be used.
    pub fn has_stopped(&self) -> bool {
        SCOPES.with_borrow(|scopes| scopes.last().is_some_and(|(_, has_stopped)| *has_stopped))
    }
}

impl Drop for Scope {
    fn drop(&mut self) {
        let left = SCOPES.with_borrow_mut(Vec::pop);
        // Freed without the borrow.
        drop(left);
    }
}

/// Makes each running function check its statement once more.
pub fn advance_clock() {
    CLOCK.fetch_add(1, Ordering::Relaxed);
}

/// # Errors
/// 57014 if the statement has been stopped. The supervisor replaces it with the exact reason.
#[inline]
pub fn check_stop() -> Result<(), FunctionError> {
    let now = CLOCK.load(Ordering::Relaxed);
    if now == CHECKED.get() { Ok(()) } else { ask_supervisors(now) }
}

/// As [`check_stop`], in a loop whose rows are usually quick.
#[inline]
pub(crate) fn check_row(row: usize) -> Result<(), FunctionError> {
    if row.is_multiple_of(ROWS_PER_CHECK) { check_stop() } else { Ok(()) }
}

#[cold]
fn ask_supervisors(now: u32) -> Result<(), FunctionError> {
    let (is_stopped, innermost) = SCOPES.with_borrow_mut(|scopes| {
        let mut is_stopped = false;
        for (supervisor, has_stopped) in scopes.iter_mut() {
            is_stopped = is_stopped || *has_stopped || supervisor.clone().is_stopped();
            *has_stopped = is_stopped;
        }
        (is_stopped, scopes.last().map(|(supervisor, _)| supervisor.clone()))
    });
    if is_stopped {
        return Err(FunctionError::new("57014", "canceling statement due to user request"));
    }
    CHECKED.set(now);
    if let Some(supervisor) = innermost.filter(|_| now.wrapping_sub(BUSY_SINCE.get()) >= LONG_TICKS) {
        BUSY_SINCE.set(now);
        supervisor.hand_off();
    }
    Ok(())
}
