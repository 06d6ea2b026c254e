//! Plans the masks of a table for its viewers.
//!
//! All that hides one column becomes one opaque function. So the optimizer cannot move a condition into a mask, EXPLAIN shows
//! nothing of it, and its errors can be replaced: they might quote a raw value.

use std::sync::Arc;

use arrow::array::{ArrayRef, AsArray, RecordBatch, StringViewArray, new_null_array};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Schema};
use datafusion::common::tree_node::TreeNode;
use datafusion::common::{DFSchema, Result as PlanResult, ScalarValue};
use datafusion::logical_expr::{Expr, Volatility};
use datafusion::physical_plan::PhysicalExpr;
use sightline_context::digest::digest;
use sightline_context::error::from_datafusion;
use sightline_context::identity::Identity;
use sightline_context::masking::{ColumnMask, ColumnRule, ColumnRules, MaskUse};
use sightline_context::query::{PlanScope, QueryContext};
use sightline_context::resolve::TEMPORARY;
use sightline_context::user_types::sql_type_in;
use sightline_functions::error::to_datafusion;
use sightline_passes::inline_udf::Kernel;
use sightline_plan::assignment_cast::{compile_folded, plan_assignment};
use sightline_plan::cache::plans::names_time;
use sightline_storage::catalog::{ColumnDef, TableDef, TableKind};
use sightline_syntax::parser;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::ColumnId;
use sightline_types::privileges::privilege;
use sightline_types::sql_type::SqlType;
use sqlparser::ast;

use super::hash;
use super::pii::PiiKind;
use super::policy::{MaskingPolicy, NamedPolicy, is_text};

/// The functions whose value depends only on the role and the catalogs, by which plans are cached.
const ROLE_FUNCTIONS: [&str; 4] = ["pg_has_role", "current_user", "current_role", "user"];

/// One transformation of a column's values.
enum Step {
    Policy(CompiledPolicy),
    BuiltIn(PiiKind),
    /// A query that needs the column fails.
    Refuse(Error),
}

struct CompiledPolicy {
    name: String,
    /// The folded expression as text. Viewers with the same one share a step.
    text: String,
    schema: Arc<Schema>,
    expr: Arc<dyn PhysicalExpr>,
}

pub(super) fn plan_masks(ctx: &QueryContext, table: &TableDef, viewers: &[&Identity]) -> Result<Vec<ColumnMask>> {
    let (session, wants_raw) = (&ctx.identity, ctx.settings.get("row_security") == Some("off"));
    let is_own_refresh = session.refreshes && session.superuser && table.kind != TableKind::Ordinary;
    if is_own_refresh || wants_raw && (session.superuser || session.owner) {
        return Ok(Vec::new());
    }
    let mut masks = Vec::new();
    for rule in ColumnRules::load(&ctx.snapshot.catalog, table)?.columns.iter().filter(|rule| rule.is_protected()) {
        let Some(column) = table.column_by_id(ColumnId(rule.column)) else { continue };
        let mut steps = plan_steps(ctx, (table, column), rule, viewers);
        if steps.is_empty() {
            continue;
        }
        // A dump turns the setting off. It must fail instead of saving masked values.
        if wants_raw {
            let text = format!(
                "query would be affected by the mask of column \"{}\" of table \"{}\"",
                column.name, table.name
            );
            steps = vec![Step::Refuse(privilege(&text))];
        }
        let arguments = match &rule.mask {
            Some(mask) if steps.iter().any(|step| matches!(step, Step::Policy(_))) => mask.arguments.clone(),
            _ => vec![rule.column],
        };
        masks.push(build_mask(table, column, &arguments, steps));
    }
    Ok(masks)
}

fn plan_steps(
    ctx: &QueryContext,
    (table, column): (&TableDef, &ColumnDef),
    rule: &ColumnRule,
    viewers: &[&Identity],
) -> Vec<Step> {
    let mut steps = match rule.mask.as_ref().map_or(Ok(Vec::new()), |mask| compile_policy(ctx, table, mask, viewers)) {
        Ok(policies) => Vec::from_iter(policies.into_iter().map(Step::Policy)),
        // The other columns stay readable. The cause may be transient, so the plan is not cached.
        Err(e) => {
            ctx.mark_uncacheable();
            vec![Step::Refuse(e.context(format!("masking policy of column \"{}\"", column.name)))]
        }
    };
    if viewers.iter().any(|viewer| !rule.class.admits(viewer)) {
        match rule.pii.as_deref() {
            Some(kind) => {
                steps.push(Step::BuiltIn(PiiKind::find(kind).filter(|_| is_text(&column.ty)).unwrap_or(PiiKind::Other)))
            }
            None => {
                let (name, class) = (&column.name, rule.class.name());
                let text = format!("permission denied for column \"{name}\" of table \"{}\"", table.name);
                let detail = format!("Its class is {class}, which needs the role sl_read_{class}.");
                steps = vec![Step::Refuse(privilege(&text).detail(detail))];
            }
        }
    }
    steps
}

/// The distinct expressions that a policy has for the viewers, without those that return the value unchanged.
fn compile_policy(
    ctx: &QueryContext,
    table: &TableDef,
    mask: &MaskUse,
    viewers: &[&Identity],
) -> Result<Vec<CompiledPolicy>> {
    let named = NamedPolicy::find_by_oid(&ctx.snapshot.catalog, mask.policy)?;
    let types = Vec::from_iter(list_arguments(table, &mask.arguments)?.into_iter().map(|column| column.ty.clone()));
    let (body, mut compiled) = (parser::parse_expr(&named.policy.body)?, Vec::<CompiledPolicy>::new());
    for viewer in viewers {
        let compiler = Compiler::new(ctx, viewer, &named.policy, &types)?;
        let tracker = compiler.ctx.track_plan();
        let found = compiler.compile_body(named.name(), &body)?;
        // A function that was not folded holds the statement's snapshot.
        if tracker.find_scope() != PlanScope::Shared || names_time(&named.policy.body) {
            ctx.mark_uncacheable();
        }
        if let Some(found) = found.filter(|found| compiled.iter().all(|known| known.text != found.text)) {
            compiled.push(found);
        }
    }
    Ok(compiled)
}

/// # Errors
/// 42703 if a column has been dropped.
pub(super) fn list_arguments<'a>(table: &'a TableDef, ids: &[u16]) -> Result<Vec<&'a ColumnDef>> {
    let missing = || Error::new(SqlState::UNDEFINED_COLUMN, "a column that the masking policy uses does not exist");
    ids.iter().map(|id| table.column_by_id(ColumnId(*id)).ok_or_else(missing)).collect()
}

/// The types of a policy's parameters.
pub(super) fn resolve_types(ctx: &QueryContext, policy: &MaskingPolicy) -> Result<Vec<SqlType>> {
    let ctx = enter_policy(ctx, &ctx.identity, policy)?;
    let resolve = |text: &str| match parser::parse_expr(&format!("CAST(NULL AS {text})"))? {
        ast::Expr::Cast { data_type, .. } => sql_type_in(&ctx, &data_type),
        _ => Err(Error::new(SqlState::UNDEFINED_OBJECT, format!("type \"{text}\" does not exist"))),
    };
    policy.parameters.iter().map(|parameter| resolve(&parameter.ty)).collect()
}

/// Plans all branches of a policy and evaluates it for NULL arguments. Returns the error of that evaluation.
///
/// # Errors
/// Those of planning an expression; 42P17 for a volatile function.
pub(super) fn try_policy(ctx: &QueryContext, policy: &MaskingPolicy) -> Result<Option<Error>> {
    let compiler = Compiler::new(ctx, &ctx.identity, policy, &resolve_types(ctx, policy)?)?;
    let (_, expr) = compiler.compile_expr(&parser::parse_expr(&policy.body)?, &compiler.result)?;
    let schema = compiler.schema.inner();
    let nulls = schema.fields().iter().map(|field| new_null_array(field.data_type(), 1)).collect();
    Ok(expr.evaluate(&RecordBatch::try_new(schema.clone(), nulls)?).err().map(from_datafusion))
}

/// The statement as a viewer, with the policy's search path. The session's temporary types hide nothing in it.
fn enter_policy(ctx: &QueryContext, viewer: &Identity, policy: &MaskingPolicy) -> Result<Arc<QueryContext>> {
    let mut settings = (*ctx.settings).clone();
    let path = policy.search_path.iter().filter(|schema| *schema != TEMPORARY).cloned().chain([TEMPORARY.to_string()]);
    settings.set("search_path", Some(&Vec::from_iter(path)))?;
    let (identity, settings) = (viewer.clone(), Arc::new(settings));
    let inner = QueryContext { identity, settings, ..ctx.with_snapshot(ctx.snapshot.clone(), None) };
    hash::allow_calls(&inner);
    Ok(Arc::new(inner))
}

/// Compiles a policy for one viewer and the types of its arguments.
struct Compiler {
    ctx: Arc<QueryContext>,
    schema: DFSchema,
    result: SqlType,
}

impl Compiler {
    fn new(ctx: &QueryContext, viewer: &Identity, policy: &MaskingPolicy, types: &[SqlType]) -> Result<Compiler> {
        let fields = policy.parameters.iter().zip(types).map(|(parameter, ty)| ty.field(&parameter.name, true));
        let schema = DFSchema::try_from(Schema::new(Vec::from_iter(fields))).map_err(from_datafusion)?;
        // A mask may be longer than the column's limit.
        let result = types.first().filter(|ty| !is_text(ty)).cloned().unwrap_or(SqlType::Text);
        Ok(Compiler { ctx: enter_policy(ctx, viewer, policy)?, schema, result })
    }

    /// None if the viewer gets the value unchanged.
    fn compile_body(&self, name: &str, body: &ast::Expr) -> Result<Option<CompiledPolicy>> {
        let is_value = |name: &str| self.schema.fields().first().is_some_and(|first| first.name() == name);
        let branch = self.select_branch(body)?;
        if matches!(branch, ast::Expr::Identifier(name) if is_value(&fold(name))) {
            return Ok(None);
        }
        let (folded, expr) = self.compile_expr(branch, &self.result)?;
        if matches!(&folded, Expr::Column(column) if is_value(&column.name)) {
            return Ok(None);
        }
        let (name, text, schema) = (name.to_string(), folded.to_string(), self.schema.inner().clone());
        Ok(Some(CompiledPolicy { name, text, schema, expr }))
    }

    /// Resolves a CASE whose conditions are constant. After type coercion a bare parameter may no longer be recognizable.
    fn select_branch<'a>(&self, body: &'a ast::Expr) -> Result<&'a ast::Expr> {
        match body {
            ast::Expr::Nested(inner) => self.select_branch(inner),
            ast::Expr::Case { operand: None, conditions, else_result, .. } => {
                for when in conditions {
                    match self.compile_expr(&when.condition, &SqlType::Boolean)?.0 {
                        Expr::Literal(ScalarValue::Boolean(Some(true)), _) => return self.select_branch(&when.result),
                        Expr::Literal(..) => {}
                        _ => return Ok(body),
                    }
                }
                else_result.as_deref().map_or(Ok(body), |otherwise| self.select_branch(otherwise))
            }
            _ => Ok(body),
        }
    }

    fn compile_expr(&self, expr: &ast::Expr, ty: &SqlType) -> Result<(Expr, Arc<dyn PhysicalExpr>)> {
        let name = self.schema.fields().first().map_or("", |first| first.name());
        let planned = plan_assignment(&self.ctx, expr, &self.schema, (name, ty))?;
        let contains = |test: fn(&Expr) -> bool| planned.exists(|e| Ok(test(e))).map_err(from_datafusion);
        if planned.is_volatile() || contains(|e| matches!(e, Expr::Placeholder(_) | Expr::Unnest(_)))? {
            let text = "a masking policy cannot use volatile functions, unnest or parameters";
            return Err(Error::new(SqlState::INVALID_OBJECT_DEFINITION, text));
        }
        if contains(reads_session)? {
            self.ctx.mark_uncacheable();
        }
        compile_folded(&self.ctx, planned, &self.schema)
    }
}

fn reads_session(expr: &Expr) -> bool {
    matches!(expr, Expr::ScalarFunction(call)
        if call.func.signature().volatility != Volatility::Immutable && !ROLE_FUNCTIONS.contains(&call.name()))
}

fn build_mask(table: &TableDef, column: &ColumnDef, arguments: &[u16], steps: Vec<Step>) -> ColumnMask {
    let describe = |step: &Step| match step {
        Step::Policy(policy) => policy.text.clone(),
        Step::BuiltIn(kind) => kind.name().to_string(),
        Step::Refuse(error) => error.message().to_string(),
    };
    // Functions with one name count as the same function.
    let description = format!("{} {} {:?}", table.id, column.id.0, Vec::from_iter(steps.iter().map(describe)));
    let name = format!("mask_{}", &digest(description.as_bytes())[..16]);
    let is_text = is_text(&column.ty);
    let width = if let SqlType::Char(width) = column.ty.base() { *width } else { None };
    let body = move |raw: &[ArrayRef]| -> PlanResult<ArrayRef> {
        let masked = steps.iter().try_fold(raw[0].clone(), |values, step| match step {
            Step::Policy(policy) => {
                policy.evaluate(&values, &raw[1..]).map_err(|e| policy.hide_error(from_datafusion(e)))
            }
            Step::BuiltIn(kind) if is_text => kind.mask_values(&values),
            Step::BuiltIn(_) => Ok(new_null_array(values.data_type(), values.len())),
            Step::Refuse(error) => Err(to_datafusion(error.again())),
        })?;
        match width {
            Some(width) => pad_texts(&masked, width as usize),
            None => Ok(masked),
        }
    };
    let function = Kernel::function(&name, column.ty.field_ref(&column.name), arguments.len(), Arc::new(body));
    let arguments = arguments.iter().copied().map(ColumnId).collect();
    ColumnMask { column: column.id, function: Arc::new(function), arguments }
}

/// Comparisons expect the values of `char(n)` to be padded to that width.
fn pad_texts(values: &ArrayRef, width: usize) -> PlanResult<ArrayRef> {
    let texts = cast(values, &DataType::Utf8View)?;
    let pad = |text: &str| {
        let text = text.trim_end_matches(' ');
        format!("{text}{}", " ".repeat(width.saturating_sub(text.chars().count())))
    };
    Ok(Arc::new(texts.as_string_view().iter().map(|text| text.map(pad)).collect::<StringViewArray>()))
}

impl CompiledPolicy {
    fn evaluate(&self, values: &ArrayRef, others: &[ArrayRef]) -> PlanResult<ArrayRef> {
        let arrays = [values].into_iter().chain(others).zip(self.schema.fields());
        let arrays = arrays.map(|(array, field)| cast(array, field.data_type())).collect::<Result<_, _>>()?;
        self.expr.evaluate(&RecordBatch::try_new(self.schema.clone(), arrays)?)?.into_array(values.len())
    }

    fn hide_error(&self, error: Error) -> datafusion::error::DataFusionError {
        let hidden = Error::new(error.code(), format!("masking policy \"{}\" failed", self.name));
        to_datafusion(hidden.detail("The cause is not shown, because it may contain a masked value."))
    }
}
