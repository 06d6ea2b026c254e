//! Decides which protections of a table bind a reader: row policies, privacy policies and column masks.
//!
//! The planner applies them in one place, `sightline_plan::protect`. A path that reads rows without a plan must first ask
//! [`is_protected`].

pub mod policy;
pub mod privacy;

use sightline_storage::catalog::{TableDef, ViewDef};
use sightline_types::error::Result;
use sightline_types::ids::ObjectId;

use self::policy::{Command, Condition, ViewSecurity};
use crate::identity::Identity;
use crate::masking::list_masked;
use crate::object::Object;
use crate::query::QueryContext;

/// The roles on whose behalf a relation is read, at some depth of views and charts.
#[derive(Clone, Debug)]
pub struct Readers {
    /// Its privileges are checked. Its row policies and masks apply.
    pub reader: Identity,
    /// The owner of the innermost chart, which stands in for the session's role.
    chart_owner: Option<Identity>,
    /// The callers of the enclosing charts and metrics. Their row policies and masks apply too.
    callers: Vec<Identity>,
    /// The readers of the enclosing views. Their masks apply too.
    viewers: Vec<Identity>,
}

impl Readers {
    /// For a relation that a statement of this role names itself.
    pub fn new(reader: &Identity) -> Readers {
        Readers { reader: reader.clone(), chart_owner: None, callers: Vec::new(), viewers: Vec::new() }
    }

    /// The readers inside a function. It runs as the role of the session or of the chart, even if a view calls it.
    #[must_use]
    pub fn enter_function(&self, ctx: &QueryContext) -> Readers {
        let mut inner = self.clone();
        inner.reader = self.chart_owner.as_ref().unwrap_or(&ctx.identity).clone();
        if inner.reader.role != self.reader.role {
            inner.viewers.push(self.reader.clone());
        }
        inner
    }

    /// The readers of the relations inside a view, or inside a chart that is planned as one.
    ///
    /// # Errors
    /// 42704 if its owner is gone.
    pub fn enter(&self, ctx: &QueryContext, view: &ViewDef) -> Result<Readers> {
        let catalog = &ctx.snapshot.catalog;
        let invoker = self.chart_owner.as_ref().unwrap_or(&ctx.identity);
        let mut inner = self.clone();
        let Some(object) = catalog.object(ObjectId(view.id.0)) else {
            let is_invoker = ViewSecurity::of(catalog, view.id.0)?.is_invoker();
            inner.reader = if is_invoker { invoker.clone() } else { ctx.identity_of(view.owner)? };
            inner.viewers.push(self.reader.clone());
            if catalog.is_metrics(view.id) {
                inner.callers.extend([invoker.clone(), self.reader.clone()]);
            }
            return Ok(inner);
        };
        inner.reader = ctx.identity_of(view.owner)?;
        inner.chart_owner = Some(inner.reader.clone());
        if Object::load(object)?.says("policies", "owner") {
            (inner.callers, inner.viewers) = (Vec::new(), Vec::new());
        } else {
            inner.callers.extend([invoker.clone(), self.reader.clone()]);
        }
        Ok(inner)
    }

    /// The roles whose row policies apply, each once.
    pub fn list_filtered(&self) -> Vec<&Identity> {
        list_distinct([&self.reader].into_iter().chain(&self.callers))
    }

    /// The roles whose masks and privacy policies apply, each once.
    pub fn list_masked(&self) -> Vec<&Identity> {
        list_distinct([&self.reader].into_iter().chain(&self.callers).chain(&self.viewers))
    }
}

fn list_distinct<'a>(identities: impl Iterator<Item = &'a Identity>) -> Vec<&'a Identity> {
    let mut distinct: Vec<&Identity> = Vec::new();
    for identity in identities {
        if distinct.iter().all(|known| known.role != identity.role) {
            distinct.push(identity);
        }
    }
    distinct
}

/// False if nothing in the tenant is protected.
pub fn may_protect(ctx: &QueryContext) -> bool {
    !ctx.snapshot.catalog.definitions.is_empty()
}

/// Whether the session's role sees less of a table than is stored.
pub fn is_protected(ctx: &QueryContext, table: &TableDef) -> bool {
    policy::is_active(ctx, table, &ctx.identity)
        || !list_masked(ctx, table, &ctx.identity).is_empty()
        || privacy::check_unbound(ctx, table.id).is_err()
        || crate::derived::check_session(ctx, table.id.0).is_err()
}

/// The conditions that an existing row must meet for all `commands` and all readers.
///
/// # Errors
/// 42501 if policies apply and `row_security` is off.
pub fn list_row_filters(
    ctx: &QueryContext,
    table: &TableDef,
    readers: &Readers,
    commands: &[Command],
) -> Result<Vec<Condition>> {
    let mut conditions = Vec::new();
    for identity in readers.list_filtered() {
        for command in commands {
            for condition in policy::list_conditions(ctx, table, identity, *command, policy::Row::Existing)? {
                if conditions.iter().all(|known: &Condition| known.alternatives != condition.alternatives) {
                    conditions.push(condition);
                }
            }
        }
    }
    Ok(conditions)
}

/// The SELECT policies of the table that bind one of the readers, as `table.policy`.
///
/// # Errors
/// XX001 if a definition is damaged.
pub fn name_select_policies(ctx: &QueryContext, table: &TableDef, readers: &Readers) -> Result<Vec<String>> {
    let mut bound = readers.list_filtered();
    bound.retain(|reader| policy::is_active(ctx, table, reader));
    let all = policy::Policy::list(&ctx.snapshot.catalog, Some(table.id))?.into_iter();
    let binding = all.filter(|found| bound.iter().any(|reader| found.policy.binds(reader, Command::Select)));
    Ok(binding.map(|found| format!("{}.{}", table.name, found.name)).collect())
}
