//! The released paths of `sightline-settings`, and the type of the link that reloads the server's settings.

pub use sightline_settings::*;

pub mod system {
    pub use sightline_settings::system::*;
    use sightline_types::error::Result;

    use crate::query::QueryContext;

    /// Runs `pg_reload_conf()`.
    pub struct ReloadConfiguration(pub fn(&QueryContext) -> Result<bool>);
}
