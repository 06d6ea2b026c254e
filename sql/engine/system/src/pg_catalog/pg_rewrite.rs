//! `pg_rewrite`: in PostgreSQL a view is a rule that makes its query of each SELECT. There are no other rules here.

use arrow::array::RecordBatch;
use sightline_context::catalog::objects::{self, Object, derived_oid};
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::query::QueryContext;
use sightline_types::error::Result;

use super::pg_views::{materialized_definition, view_definition};

/// What the rule of every view is called.
pub(crate) const RULE: &str = "_RETURN";

/// `pg_rewrite.oid` of the rule of a view of any kind.
pub(super) fn rule_oid(of: &Object<'_>) -> Option<u32> {
    let derived = || derived_oid("rule", of.oid(), RULE);
    match of {
        // PostgreSQL numbers it behind the view and its two types.
        Object::System(r) => (r.kind == "v").then(|| if r.is_ours() { derived() } else { r.oid + 3 }),
        Object::View(_) => Some(derived()),
        Object::Table(_) | Object::Index(..) | Object::Sequence(_) => of.is_materialized().then(derived),
    }
}

/// The view that has this rule.
pub(crate) fn view_of(ctx: &QueryContext, rule: u32) -> Option<Object<'_>> {
    objects::relations(ctx).find(|of| rule_oid(of) == Some(rule))
}

/// What the rule of a view does.
pub(crate) fn action(ctx: &QueryContext, of: &Object<'_>, pretty: bool) -> Result<Value> {
    match of {
        Object::View(view) => Ok(view_definition(ctx, view, pretty).into()),
        Object::Table(table) => materialized_definition(ctx, table.id.0, pretty),
        Object::Index(..) | Object::Sequence(_) | Object::System(_) => Ok("/* built in */;".into()),
    }
}

pub(super) fn build(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = ["oid", "rulename", "ev_class", "ev_type", "ev_enabled", "is_instead", "ev_qual", "ev_action"];
    let mut rows = Rows::new(relation, names);
    for view in objects::relations(ctx) {
        let Some(rule) = rule_oid(&view) else { continue };
        let (of, action) = (view.oid(), action(ctx, &view, false)?);
        rows.push([rule.into(), RULE.into(), of.into(), "1".into(), "O".into(), true.into(), "<>".into(), action]);
    }
    rows.finish()
}
