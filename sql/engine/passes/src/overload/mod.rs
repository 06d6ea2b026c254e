//! Functions, operators, casts and aggregates that features define by the SQL types of their arguments.
//!
//! An [`Overload`] may share its name with a function of another layer, as `lower(int4range)` does. Its result type must be known
//! while DataFusion's SQL planner runs, so [`planner`] resolves calls there. [`coerce`] gives literals and mixed operands one type.

mod call;
pub(crate) mod cast;
pub mod coerce;
mod extreme;
pub mod hstore;
pub mod planner;
mod quantified;
pub(crate) mod resolve;

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use arrow::array::ArrayRef;
use datafusion::logical_expr::AggregateUDF;
use sightline_types::error::Result;
use sightline_types::sql_type::SqlType;

pub use self::call::{Call, find_extent_limits, find_placeholder};
pub use self::cast::can_assign;
pub use self::quantified::rewrite_quantified;

/// Computes a function for one batch.
type Body = Arc<dyn Fn(&Call) -> Result<ArrayRef> + Send + Sync>;

/// The least and the greatest code of a row of a call's only argument. Codes have the order of the values, but several values
/// may share one.
pub type Extent = Arc<dyn Fn(&Call, usize) -> [i64; 2] + Send + Sync>;

/// Where a cast applies, as in `pg_cast.castcontext`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CastContext {
    Implicit,
    Assignment,
    Explicit,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Function,
    Operator,
    Aggregate,
    Cast(CastContext),
}

enum Implementation {
    Scalar { result: SqlType, body: Body },
    Aggregate(Arc<AggregateUDF>),
}

/// One form of a function, an operator, a cast or an aggregate.
pub struct Overload {
    kind: Kind,
    name: &'static str,
    arguments: Vec<SqlType>,
    implementation: Implementation,
    is_stable: bool,
    description: &'static str,
    extents: Option<[Extent; 2]>,
}

/// The operator behind `value[key]`.
pub const SUBSCRIPT: &str = "[]";
/// A type with these two unary operators is summed as the number that the first makes of it. The second converts the total back.
pub const TO_SUMMAND: &str = "to summand";
pub const FROM_SUM: &str = "from sum";

/// The name under which all casts are listed.
const CAST: &str = "::";

static BY_NAME: OnceLock<HashMap<&'static str, Vec<&'static Overload>>> = OnceLock::new();

impl Overload {
    pub fn function(
        name: &'static str,
        arguments: impl Into<Vec<SqlType>>,
        result: SqlType,
        body: impl Fn(&Call) -> Result<ArrayRef> + Send + Sync + 'static,
    ) -> Overload {
        let implementation = Implementation::Scalar { result, body: Arc::new(body) };
        Overload::new(Kind::Function, name, arguments.into(), implementation)
    }

    /// A binary operator. Comparisons need none: they use the keys of the type's codec.
    pub fn operator(
        name: &'static str,
        arguments: impl Into<Vec<SqlType>>,
        result: SqlType,
        body: impl Fn(&Call) -> Result<ArrayRef> + Send + Sync + 'static,
    ) -> Overload {
        Overload { kind: Kind::Operator, ..Overload::function(name, arguments, result, body) }
    }

    /// A cast from or to an extension type. Explicit casts from and to text need none: they use the type's codec.
    pub fn cast(
        from: SqlType,
        to: SqlType,
        context: CastContext,
        body: impl Fn(&Call) -> Result<ArrayRef> + Send + Sync + 'static,
    ) -> Overload {
        Overload { kind: Kind::Cast(context), ..Overload::function(CAST, [from], to, body) }
    }

    /// Another form of an existing aggregate.
    pub fn aggregate(name: &'static str, arguments: impl Into<Vec<SqlType>>, function: Arc<AggregateUDF>) -> Overload {
        Overload::new(Kind::Aggregate, name, arguments.into(), Implementation::Aggregate(function))
    }

    fn new(kind: Kind, name: &'static str, arguments: Vec<SqlType>, implementation: Implementation) -> Overload {
        Overload { kind, name, arguments, implementation, is_stable: false, description: "", extents: None }
    }

    /// Lists it in `docs/functions.md`, with one sentence.
    pub fn describe(self, description: &'static str) -> Overload {
        Overload { description, ..self }
    }

    /// Declares that the result depends on [`Call::style`].
    pub fn stable(self) -> Overload {
        Overload { is_stable: true, ..self }
    }

    /// Declares that the operator is true only where these extents of its operands intersect, so that a join can search by them.
    pub fn with_extents(self, extents: [Extent; 2]) -> Overload {
        Overload { extents: Some(extents), ..self }
    }

    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Empty unless it was described.
    pub fn description(&self) -> &'static str {
        self.description
    }

    pub fn is_scalar_function(&self) -> bool {
        self.kind == Kind::Function
    }

    pub fn is_immutable(&self) -> bool {
        !self.is_stable
    }

    /// The form as documentation and plans show it, e.g. `host(inet)`.
    pub fn signature(&self) -> String {
        let types = Vec::from_iter(self.arguments.iter().map(SqlType::to_string));
        match (self.kind, self.result()) {
            (Kind::Operator, _) if types.len() == 1 => format!("{} {}", types[0], self.name),
            (Kind::Operator, _) => types.join(&format!(" {} ", self.name)),
            (Kind::Cast(_), Some(result)) => format!("{} to {result}", types.join(", ")),
            _ => format!("{}({})", self.name, types.join(", ")),
        }
    }

    /// None for an aggregate.
    fn result(&self) -> Option<&SqlType> {
        match &self.implementation {
            Implementation::Scalar { result, .. } => Some(result),
            Implementation::Aggregate(_) => None,
        }
    }
}

/// Makes the overloads known to the process. Only the first call has an effect.
pub fn install(overloads: &'static [Overload]) {
    BY_NAME.get_or_init(|| {
        let mut by_name = HashMap::<_, Vec<_>>::new();
        overloads.iter().for_each(|overload| by_name.entry(overload.name).or_default().push(overload));
        by_name
    });
}

/// The overloads of a name, in the order of their registration.
fn list_named(name: &str) -> impl Iterator<Item = &'static Overload> + use<> {
    BY_NAME.get().and_then(|by_name| by_name.get(name)).into_iter().flatten().copied()
}
