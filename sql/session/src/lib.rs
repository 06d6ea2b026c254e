//! Sessions, transactions and statements. A statement is parsed by `sightline-syntax`, authorised, planned by
//! `sightline-plan`, and then returns rows or adds operations to the transaction. Features plug in through [`hooks`].

pub mod answer;
pub mod chart;
pub mod exec;
pub mod hooks;
pub mod session;
pub mod statement;
