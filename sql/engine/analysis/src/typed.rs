//! The type of each expression of a query, for who runs it without the planner.

use std::cell::RefCell;
use std::collections::{HashMap, HashSet};
use std::ptr::from_ref;
use std::sync::Arc;

use sightline_context::catalog::NODE_TREE;
use sightline_context::query::QueryContext;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{Expr, Query, Select};

use crate::types::{OPEN, Ty, UNKNOWN};
use crate::{Analysis, bare};

/// What was found of a query, by the addresses of its parts.
#[derive(Debug, Default)]
pub struct Typed {
    pub columns: Vec<(String, SqlType)>,
    types: HashMap<usize, Ty>,
    grouped: HashSet<usize>,
    parameters: bool,
}

/// None if the query is wrong, has parameters, or anything whose type is not known. Here the columns of the system's relations
/// have types.
pub fn typed(ctx: &Arc<QueryContext>, query: &Query) -> Option<Typed> {
    let mut analysis = Analysis { typed: Some(RefCell::default()), ..Analysis::new(ctx, "", "", &[]) };
    let columns =
        analysis.query(query).ok()??.into_iter().map(|c| Some((c.name, held(c.ty)?))).collect::<Option<_>>()?;
    let typed = analysis.typed?.into_inner();
    let known = !typed.parameters && typed.types.values().all(|ty| *ty != OPEN);
    known.then_some(Typed { columns, ..typed })
}

impl Typed {
    /// That of a literal is the one it is taken for.
    pub fn of(&self, expr: &Expr) -> Option<SqlType> {
        held(*self.types.get(&from_ref(bare(expr)).addr())?)
    }

    /// Whether it has aggregates, GROUP BY or HAVING.
    pub fn is_grouped(&self, select: &Select) -> bool {
        self.grouped.contains(&from_ref(select).addr())
    }
}

impl Analysis<'_> {
    pub(crate) fn note_type(&self, expr: &Expr, ty: Ty) {
        if let Some(mut typed) = self.typed.as_ref().map(RefCell::borrow_mut) {
            typed.parameters |=
                matches!(expr, Expr::Value(v) if matches!(v.value, sqlparser::ast::Value::Placeholder(_)));
            typed.types.insert(from_ref(bare(expr)).addr(), ty);
        }
    }

    pub(crate) fn note_grouped(&self, select: &Select) {
        if let Some(typed) = &self.typed {
            typed.borrow_mut().grouped.insert(from_ref(select).addr());
        }
    }
}

fn held(ty: Ty) -> Option<SqlType> {
    if matches!(ty, NODE_TREE | UNKNOWN) { Some(SqlType::Text) } else { SqlType::from_oid(ty) }
}
