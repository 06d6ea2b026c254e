//! Finds and compiles the expectations with CHECK that apply to a write.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::common::DFSchema;
use datafusion::logical_expr::ExprSchemable;
use datafusion::physical_plan::PhysicalExpr;
use sightline_context::catalog::history::EXPECTATIONS;
use sightline_context::error::from_datafusion;
use sightline_context::object::{Object, as_owner};
use sightline_context::partition::build_constraint;
use sightline_context::query::QueryContext;
use sightline_plan::relation_function::cast_to;
use sightline_plan::{compile, plan_table_expr};
use sightline_session::exec::write::expect::EnforcedRule;
use sightline_storage::catalog::TableDef;
use sightline_syntax::parser;
use sightline_types::error::Result;
use sightline_types::ids::TableId;
use sightline_types::object_kind::ObjectKind;
use sightline_types::sql_type::SqlType;

use super::OnViolation;

const UPDATE_HINT: &str = "Only new rows can become dead letters.";

pub(super) struct Rule {
    pub(super) object: Object,
    pub(super) action: OnViolation,
    /// The statement in the name of the rule's owner, whose settings decide what the condition means.
    pub(super) owner: Arc<QueryContext>,
    pub(super) holds: Arc<dyn PhysicalExpr>,
}

/// Returns the active rules whose action is wanted, by name: those of a table, of the tables above it and of its partitions.
pub(super) fn compile_rules(
    ctx: &QueryContext,
    table: &Arc<TableDef>,
    is_wanted: &dyn Fn(OnViolation) -> bool,
) -> Result<Vec<Rule>> {
    let (catalog, mut rules) = (&ctx.snapshot.catalog, Vec::new());
    // The first expectation creates this table, so most writes need not look at any object.
    if catalog.objects.is_empty() || catalog.hidden_table(EXPECTATIONS.name).is_none() {
        return Ok(rules);
    }
    let is_within = |inner: TableId, outer: TableId| {
        std::iter::successors(Some(inner), |id| catalog.find_parent(*id)).any(|id| id == outer)
    };
    for def in catalog.objects.values().filter(|def| def.kind == ObjectKind::Expectation && def.paused.is_none()) {
        // The table of ON is the first that it names, so the clauses of other tables' rules need not be parsed.
        let Some(subject) = def.named.first().copied().map(TableId) else { continue };
        let covers_all = is_within(table.id, subject);
        if !covers_all && !is_within(subject, table.id) {
            continue;
        }
        let object = Object::load(def)?;
        let action = OnViolation::of(&object);
        let Some(check) = object.clauses.data.check.as_ref().filter(|_| is_wanted(action)) else { continue };
        let condition = match covers_all {
            true => check.clone(),
            false => format!("CASE WHEN {} THEN ({check}\n) END", build_constraint(&ctx.snapshot, subject)?),
        };
        let owner = as_owner(ctx, def)?;
        let holds = compile_condition(&owner, &condition, table)
            .map_err(|error| error.context(format!("condition of expectation {}", def.name)))?;
        rules.push(Rule { object, action, owner, holds });
    }
    rules.sort_by(|a, b| a.object.def.name.cmp(&b.object.def.name));
    Ok(rules)
}

pub(super) fn compile_condition(
    owner: &Arc<QueryContext>,
    condition: &str,
    table: &Arc<TableDef>,
) -> Result<Arc<dyn PhysicalExpr>> {
    let schema = DFSchema::try_from(owner.schema_of(table)).map_err(from_datafusion)?;
    let condition = plan_table_expr(owner, &parser::parse_expr(condition)?, &schema, table)?;
    // A bare NULL or string has no type yet.
    let is_boolean = condition.get_type(&schema).map_err(from_datafusion)? == DataType::Boolean;
    compile(owner, if is_boolean { condition } else { cast_to(condition, &SqlType::Boolean) }, &schema)
}

/// A changed row cannot become a dead letter, because that would delete the stored one.
pub(super) fn compile_enforced(
    ctx: &Arc<QueryContext>,
    table: &Arc<TableDef>,
    replaces: bool,
) -> Result<Vec<EnforcedRule>> {
    let is_enforced = |action: OnViolation| action == OnViolation::Fail || replaces && action != OnViolation::Warn;
    let enforce = |rule: Rule| EnforcedRule {
        name: rule.object.def.name.clone(),
        holds: rule.holds,
        hint: (rule.action != OnViolation::Fail).then_some(UPDATE_HINT),
    };
    Ok(compile_rules(ctx, table, &is_enforced)?.into_iter().map(enforce).collect())
}
