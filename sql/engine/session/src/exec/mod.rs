//! Our physical operators: reading tables (`scan`), or one row of them ([`point`]), and writing them ([`mod@write`]).

pub(crate) mod point;
pub(crate) mod shared;
pub mod write;
