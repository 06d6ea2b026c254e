//! How the collations of the inputs of an expression combine.

use datafusion::common::Result;
use sightline_context::collation::{Collation, DEFAULT, INDETERMINATE, report_indeterminate};
use sightline_functions::error::to_datafusion;
use sightline_types::error::{Error, SqlState};

use super::Lowering;
use super::keys::Order;

/// The collation of a value, and how it got it. Each variant prevails over those before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Derivation {
    /// Also that of a type without collations.
    #[default]
    Default,
    /// A column of a subquery in which there was a conflict.
    Indeterminate,
    /// From a column or a domain.
    Implicit(u32),
    /// Two implicit ones. That is an error only where an order is needed.
    Conflict(u32, u32),
    /// From COLLATE.
    Explicit(u32),
}

impl Derivation {
    pub(super) fn from_column(collation: Option<u32>) -> Derivation {
        match collation {
            None => Derivation::Default,
            Some(INDETERMINATE) => Derivation::Indeterminate,
            Some(oid) => Derivation::Implicit(oid),
        }
    }

    pub(super) fn to_column(self) -> Option<u32> {
        match self {
            Derivation::Default | Derivation::Explicit(DEFAULT) => None,
            Derivation::Implicit(oid) | Derivation::Explicit(oid) => Some(oid),
            Derivation::Indeterminate | Derivation::Conflict(..) => Some(INDETERMINATE),
        }
    }

    /// What an enclosing query sees.
    pub(super) fn leave_query(self) -> Derivation {
        Derivation::from_column(self.to_column())
    }
}

impl Lowering<'_> {
    /// # Errors
    /// 42P21 for two different explicit collations.
    pub(super) fn combine(&self, inputs: &[Derivation]) -> Result<Derivation> {
        inputs.iter().try_fold(Derivation::Default, |left, right| match (left, *right) {
            (Derivation::Explicit(a), Derivation::Explicit(b)) if a != b => {
                Err(to_datafusion(self.report_mismatch("explicit", [a, b])))
            }
            (Derivation::Implicit(a), Derivation::Implicit(b)) if a != b => Ok(Derivation::Conflict(a, b)),
            (left, right) => Ok(left.max(right)),
        })
    }

    /// A sort key must not have a conflict. A set operation may: refreshes and ERASE unite the keys of any tables.
    pub(super) fn check_conflict(&self, derived: Derivation) -> Result<()> {
        let Derivation::Conflict(a, b) = derived else { return Ok(()) };
        let hint = "You can choose the collation by applying the COLLATE clause to one or both expressions.";
        Err(to_datafusion(self.report_mismatch("implicit", [a, b]).hint(hint)))
    }

    /// The order in which values with these collations compare; none for that of code points.
    ///
    /// # Errors
    /// 42P21, 42P22.
    pub(super) fn find_order(&self, inputs: &[Derivation]) -> Result<Option<Order>> {
        let found = match self.combine(inputs)?.to_column() {
            None => Ok(None),
            Some(INDETERMINATE) => {
                Err(report_indeterminate("could not determine which collation to use for string comparison"))
            }
            Some(oid) => Collation::get(&self.ctx.snapshot.catalog, oid).and_then(|collation| Order::open(&collation)),
        };
        found.map_err(to_datafusion)
    }

    fn report_mismatch(&self, kind: &str, oids: [u32; 2]) -> Error {
        let [a, b] = oids.map(|oid| Collation::get(&self.ctx.snapshot.catalog, oid).unwrap_or_default().name);
        Error::new(SqlState::new("42P21"), format!("collation mismatch between {kind} collations \"{a}\" and \"{b}\""))
    }
}
