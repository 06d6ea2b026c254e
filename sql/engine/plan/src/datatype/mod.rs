//! Data types whose planning needs the catalog.

pub(crate) mod composites;
pub(crate) mod domains;
pub(crate) mod json_populate;
pub(crate) mod reg_types;
pub(crate) mod row_values;
pub(crate) mod subscript_assignment;
