//! Business packs: SQL scripts that `CALL sys.install_pack` runs in a schema of their own, and the generator of their sample data.

mod counter_rate;
mod generate;
mod install;
mod installed;
mod locale;
mod pack;

use sightline_context::registry::Registry;
use sightline_types::error::{Error, SqlState};

/// Registers `sys.install_pack`, `sys.packs`, `sys.generate` and `counter_rate`.
pub fn register(registry: &mut Registry) {
    install::register(registry);
    installed::register(registry);
    generate::register(registry);
    counter_rate::register(registry);
}

fn build_value_error(message: impl Into<String>) -> Error {
    Error::new(SqlState::INVALID_PARAMETER_VALUE, message)
}
