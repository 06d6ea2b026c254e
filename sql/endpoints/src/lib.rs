//! Saved queries that HTTP serves, background tasks, and the stored responses of idempotent requests.

use sightline_context::registry::Registry;

pub fn register(_registry: &mut Registry) {}
