//! The functions of features that need no statement context. The planner, the analysis, `pg_proc` and the reference page all
//! read this one list.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock};

use datafusion::logical_expr::{AggregateUDF, ScalarUDF, Volatility, WindowUDF};

use crate::registry::{self, ExtensionPoint};

/// A function that a feature registers.
pub struct FeatureFunction {
    pub name: String,
    pub implementation: Implementation,
    /// Without it, the function is internal.
    pub documentation: Option<Documentation>,
}

impl ExtensionPoint for FeatureFunction {}

pub enum Implementation {
    Scalar(Arc<ScalarUDF>),
    Aggregate(Arc<AggregateUDF>),
    Window(Arc<WindowUDF>),
    /// A function in FROM that takes a query: see [`relation_call`](crate::relation_call).
    Relation,
    /// Another extension point implements it.
    External,
}

/// An entry of `docs/functions.md`.
pub struct Documentation {
    /// One line for each form.
    pub syntax: String,
    pub description: &'static str,
    /// A self-contained statement, which runs as a test.
    pub example: &'static str,
}

impl FeatureFunction {
    pub fn scalar(function: ScalarUDF) -> FeatureFunction {
        FeatureFunction::new(function.name().to_string(), Implementation::Scalar(Arc::new(function)))
    }

    pub fn aggregate(function: AggregateUDF) -> FeatureFunction {
        FeatureFunction::new(function.name().to_string(), Implementation::Aggregate(Arc::new(function)))
    }

    pub fn window(function: WindowUDF) -> FeatureFunction {
        FeatureFunction::new(function.name().to_string(), Implementation::Window(Arc::new(function)))
    }

    pub fn relation(name: &str) -> FeatureFunction {
        FeatureFunction::new(name.to_string(), Implementation::Relation)
    }

    pub fn external(name: &str) -> FeatureFunction {
        FeatureFunction::new(name.to_string(), Implementation::External)
    }

    fn new(name: String, implementation: Implementation) -> FeatureFunction {
        FeatureFunction { name, implementation, documentation: None }
    }

    pub fn document(self, syntax: &str, description: &'static str, example: &'static str) -> FeatureFunction {
        let documentation = Some(Documentation { syntax: syntax.to_string(), description, example });
        FeatureFunction { documentation, ..self }
    }

    /// Its name and its aliases.
    pub fn list_names(&self) -> impl Iterator<Item = &str> {
        let aliases: &[String] = match &self.implementation {
            Implementation::Scalar(function) => function.aliases(),
            Implementation::Aggregate(function) => function.aliases(),
            Implementation::Window(function) => function.aliases(),
            Implementation::Relation | Implementation::External => &[],
        };
        std::iter::once(&self.name).chain(aliases).map(String::as_str)
    }

    pub fn is_scalar(&self) -> bool {
        matches!(self.implementation, Implementation::Scalar(_))
    }

    pub fn is_aggregate(&self) -> bool {
        matches!(self.implementation, Implementation::Aggregate(_))
    }

    pub fn is_window(&self) -> bool {
        matches!(self.implementation, Implementation::Window(_))
    }

    pub fn is_relation(&self) -> bool {
        matches!(self.implementation, Implementation::Relation)
    }

    /// Whether it is a scalar function whose result depends only on its arguments.
    pub fn is_immutable(&self) -> bool {
        matches!(&self.implementation, Implementation::Scalar(f) if f.signature().volatility == Volatility::Immutable)
    }

    /// `pg_proc.prokind`.
    pub fn kind(&self) -> &'static str {
        match self.implementation {
            Implementation::Aggregate(_) => "a",
            Implementation::Window(_) => "w",
            Implementation::Scalar(_) | Implementation::Relation | Implementation::External => "f",
        }
    }
}

/// All of them, in the order in which they were registered.
pub fn list() -> &'static [FeatureFunction] {
    registry::entries()
}

/// The function of this name that an expression may call.
pub fn find(name: &str) -> Option<&'static FeatureFunction> {
    static BY_NAME: LazyLock<HashMap<&'static str, &'static FeatureFunction>> = LazyLock::new(|| {
        let callable = list().iter().filter(|function| !function.is_relation());
        callable.flat_map(|function| function.list_names().map(move |name| (name, function))).collect()
    });
    BY_NAME.get(name).copied()
}
