//! The attributes of user-defined functions that both statements and stored definitions have.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ParameterMode {
    In,
    Out,
    InOut,
    Variadic,
    /// A column of `RETURNS TABLE`.
    Table,
}

impl ParameterMode {
    pub fn is_input(self) -> bool {
        matches!(self, ParameterMode::In | ParameterMode::InOut | ParameterMode::Variadic)
    }

    pub fn is_output(self) -> bool {
        matches!(self, ParameterMode::Out | ParameterMode::InOut | ParameterMode::Table)
    }

    /// Its letter in `pg_proc.proargmodes`.
    pub fn code(self) -> &'static str {
        match self {
            ParameterMode::In => "i",
            ParameterMode::Out => "o",
            ParameterMode::InOut => "b",
            ParameterMode::Variadic => "v",
            ParameterMode::Table => "t",
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Volatility {
    Immutable,
    Stable,
    #[default]
    Volatile,
}

impl Volatility {
    /// Its keyword in lower case, whose first letter is `pg_proc.provolatile`.
    pub fn name(self) -> &'static str {
        match self {
            Volatility::Immutable => "immutable",
            Volatility::Stable => "stable",
            Volatility::Volatile => "volatile",
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ParallelSafety {
    Safe,
    Restricted,
    #[default]
    Unsafe,
}

impl ParallelSafety {
    /// Its keyword in lower case, whose first letter is `pg_proc.proparallel`.
    pub fn name(self) -> &'static str {
        match self {
            ParallelSafety::Safe => "safe",
            ParallelSafety::Restricted => "restricted",
            ParallelSafety::Unsafe => "unsafe",
        }
    }
}
