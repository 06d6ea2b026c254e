//! Relations in FROM: joins with USING or ASOF, past versions of tables, and the positions of rows.

pub(crate) mod as_of;
pub(crate) mod asof_join;
pub(crate) mod ctid;
pub mod cursor_positions;
pub(crate) mod external;
pub(crate) mod join_using;
pub(crate) mod packed_values;
pub(crate) mod partition;
