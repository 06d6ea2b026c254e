//! The released paths of the locks of `sightline-coordination`.

pub mod rows;

pub use sightline_coordination::advisory::*;
