//! Settings that are stored in the cluster: `ALTER SYSTEM`, its history and its rollback.

use sightline_context::registry::Registry;

pub fn register(_registry: &mut Registry) {}
