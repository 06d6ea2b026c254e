//! The place where a parsed statement carries its cached plans, whose type only the planner knows.

use std::any::Any;
use std::sync::OnceLock;

/// Holds the plan cache of one statement. A clone is empty, since it may be changed into another statement.
#[derive(Debug, Default)]
pub struct PlanSlot(OnceLock<Box<dyn Any + Send + Sync>>);

impl PlanSlot {
    /// The cache, created on first use.
    ///
    /// # Panics
    /// If an earlier call asked for another type.
    pub fn get<T: Any + Default + Send + Sync>(&self) -> &T {
        self.0.get_or_init(|| Box::new(T::default())).downcast_ref().expect("one planner fills the slot")
    }
}

impl Clone for PlanSlot {
    fn clone(&self) -> PlanSlot {
        PlanSlot::default()
    }
}
