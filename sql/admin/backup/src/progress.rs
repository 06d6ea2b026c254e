//! How far the running statements of this node are, for `sys.progress`.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sightline_context::database::Database;
use sightline_context::query::QueryContext;
use sightline_types::ids::{RoleId, TenantId};

/// The current step of an operation, with its bytes.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Step {
    pub(crate) object: String,
    pub(crate) phase: String,
    pub(crate) done: u64,
    pub(crate) total: u64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Progress(Arc<Mutex<Step>>);

impl Progress {
    pub(crate) fn set_object(&self, object: &str) {
        *self.0.lock() = Step { object: object.to_string(), phase: "starting".to_string(), done: 0, total: 0 };
    }

    pub(crate) fn start_phase(&self, phase: &str, total: u64) {
        let mut step = self.0.lock();
        (step.phase, step.done, step.total) = (phase.to_string(), 0, total);
    }

    pub(crate) fn advance(&self, bytes: u64) {
        self.0.lock().done += bytes;
    }

    pub(crate) fn get(&self) -> Step {
        self.0.lock().clone()
    }

    pub(crate) fn set(&self, step: Step) {
        *self.0.lock() = step;
    }
}

/// A running statement. It is listed until it is dropped.
#[derive(Debug)]
pub(crate) struct Operation {
    pub(crate) pid: i32,
    pub(crate) tenant: TenantId,
    pub(crate) role: RoleId,
    pub(crate) command: &'static str,
    pub(crate) started_at: i64,
    pub(crate) progress: Progress,
}

#[derive(Debug, Default)]
pub(crate) struct Operations(Mutex<Vec<Weak<Operation>>>);

pub(crate) fn start_operation(ctx: &QueryContext, command: &'static str) -> Arc<Operation> {
    let operation = Arc::new(Operation {
        pid: ctx.pid,
        tenant: ctx.identity.tenant,
        role: ctx.identity.role,
        command,
        started_at: ctx.now_us,
        progress: Progress::default(),
    });
    operation.progress.set_object("");
    let mut all = ctx.database.extension::<Operations>().0.lock();
    all.retain(|other| other.strong_count() > 0);
    all.push(Arc::downgrade(&operation));
    operation
}

pub(crate) fn list_operations(database: &Database) -> Vec<Arc<Operation>> {
    database.extension::<Operations>().0.lock().iter().filter_map(Weak::upgrade).collect()
}
