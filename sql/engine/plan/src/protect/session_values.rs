//! Detaches the calls in a policy from the statement, so that its plan can be cached.
//!
//! A cached plan belongs to one role, so `current_user` and `pg_has_role` become literals. Sessions of one role differ in their
//! settings, claims and `session_user`. Those calls become [`SessionValue`]s, which the plan cache turns into hidden parameters.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field, FieldRef};
use datafusion::common::tree_node::Transformed;
use datafusion::common::{DFSchema, Result, ScalarValue};
use datafusion::logical_expr::expr::ScalarFunction;
use datafusion::logical_expr::simplify::SimplifyContext;
use datafusion::logical_expr::{
    ColumnarValue, Expr, ExprSchemable, LogicalPlan, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl,
    Signature, Volatility,
};
use datafusion::optimizer::simplify_expressions::ExprSimplifier;
use sightline_context::error::from_datafusion;
use sightline_context::query::QueryContext;
use sightline_functions::error::to_datafusion;
use sightline_passes::traverse::over_plan;
use sightline_types::error::{self, Error, SqlState};

/// Functions whose results depend only on their arguments, the role and the catalogs.
const OF_ROLE: [&str; 6] =
    ["current_catalog", "current_database", "current_role", "current_user", "pg_has_role", "user"];

/// Whether a function's result depends only on its arguments, the session and the catalogs.
pub(crate) fn is_of_session(function: &str) -> bool {
    OF_ROLE.contains(&function) || matches!(function, "claim" | "current_setting" | "session_user")
}

/// A text that differs between the sessions of a role.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum SessionCall {
    Setting { name: String, is_optional: bool },
    Claim(String),
    SessionUser,
}

impl SessionCall {
    fn recognize(function: &str, arguments: &[&ScalarValue]) -> Option<SessionCall> {
        let name = || Some(arguments.first()?.try_as_str()??.to_owned());
        match (function, arguments) {
            ("current_setting", [_]) => Some(SessionCall::Setting { name: name()?, is_optional: false }),
            ("current_setting", [_, ScalarValue::Boolean(Some(is_optional))]) => {
                Some(SessionCall::Setting { name: name()?, is_optional: *is_optional })
            }
            ("claim", [_]) => name().map(SessionCall::Claim),
            ("session_user", []) => Some(SessionCall::SessionUser),
            _ => None,
        }
    }

    /// The call that a function stands for.
    pub(crate) fn of(function: &ScalarUDF) -> Option<&SessionCall> {
        function.inner().downcast_ref::<SessionValue>().map(|value| &value.call)
    }

    /// Its value in a statement; none for a required setting that does not exist.
    pub(crate) fn evaluate(&self, ctx: &QueryContext) -> Option<ScalarValue> {
        Some(ScalarValue::Utf8View(match self {
            SessionCall::Setting { name, is_optional: true } => ctx.settings.get(name).map(str::to_owned),
            SessionCall::Setting { name, is_optional: false } => Some(ctx.settings.get(name)?.to_owned()),
            SessionCall::Claim(name) => ctx.login().claims.get(name).cloned(),
            SessionCall::SessionUser => Some(ctx.identity.session_user.clone()),
        }))
    }

    fn bind(&self, ctx: &QueryContext, field: FieldRef) -> Expr {
        let signature = Signature::nullary(Volatility::Stable);
        ScalarUDF::new_from_impl(SessionValue { call: self.clone(), value: self.evaluate(ctx), field, signature })
            .call(Vec::new())
    }
}

/// A call with the value that it has in one statement.
#[derive(Debug, PartialEq, Eq, Hash)]
struct SessionValue {
    call: SessionCall,
    value: Option<ScalarValue>,
    field: FieldRef,
    signature: Signature,
}

impl ScalarUDFImpl for SessionValue {
    fn name(&self) -> &str {
        self.field.name()
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }

    fn return_type(&self, _: &[DataType]) -> Result<DataType> {
        Ok(DataType::Utf8View)
    }

    fn return_field_from_args(&self, _: ReturnFieldArgs<'_>) -> Result<FieldRef> {
        Ok(self.field.clone())
    }

    fn invoke_with_args(&self, _: ScalarFunctionArgs) -> Result<ColumnarValue> {
        self.value.clone().map(ColumnarValue::Scalar).ok_or_else(|| {
            let name = if let SessionCall::Setting { name, .. } = &self.call { name.as_str() } else { self.name() };
            to_datafusion(Error::new(
                SqlState::UNDEFINED_OBJECT,
                format!("unrecognized configuration parameter \"{name}\""),
            ))
        })
    }
}

/// Replaces the calls with constant arguments. Any other call still refers to the statement, so its plan is not cached.
pub(super) fn detach(ctx: &QueryContext, plan: LogicalPlan) -> error::Result<LogicalPlan> {
    let detached = over_plan(plan, |expr, _| {
        let Expr::ScalarFunction(call) = &expr else { return Ok(Transformed::no(expr)) };
        Ok(detach_call(ctx, call, &expr).map_or(Transformed::no(expr), Transformed::yes))
    });
    detached.map_err(from_datafusion)
}

fn detach_call(ctx: &QueryContext, call: &ScalarFunction, whole: &Expr) -> Option<Expr> {
    let (arguments, schema) = (call.args.iter().map(find_literal).collect::<Option<Vec<_>>>()?, DFSchema::empty());
    if OF_ROLE.contains(&call.name()) {
        let simplifier = ExprSimplifier::new(SimplifyContext::builder().build());
        let folded = simplifier.coerce(whole.clone(), &schema).and_then(|expr| simplifier.simplify(expr));
        return folded.ok().filter(|folded| matches!(folded, Expr::Literal(..)));
    }
    let session_call = SessionCall::recognize(call.name(), &arguments)?;
    let field = Field::clone(&whole.to_field(&schema).ok()?.1).with_name(call.name()).with_nullable(true);
    (*field.data_type() == DataType::Utf8View).then(|| session_call.bind(ctx, Arc::new(field)))
}

/// A literal, also under casts between the representations of text.
fn find_literal(expr: &Expr) -> Option<&ScalarValue> {
    match expr {
        Expr::Literal(value, _) => Some(value),
        Expr::Cast(cast) if cast.field.data_type().is_string() && cast.field.metadata().is_empty() => {
            find_literal(&cast.expr).filter(|value| value.data_type().is_string())
        }
        _ => None,
    }
}

/// A plan of another statement, with the values of this one.
pub(crate) fn rebind(plan: LogicalPlan, ctx: &QueryContext) -> Result<LogicalPlan> {
    over_plan(plan, |expr, _| {
        let Expr::ScalarFunction(call) = &expr else { return Ok(Transformed::no(expr)) };
        let bound = call.func.inner().downcast_ref::<SessionValue>().map(|old| old.call.bind(ctx, old.field.clone()));
        Ok(bound.map_or(Transformed::no(expr), Transformed::yes))
    })
}
