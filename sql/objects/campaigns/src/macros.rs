//! `has_consent(entity, key, purpose)`, which is replaced by a subquery of `sys.consents`.

use std::ops::ControlFlow;

use sightline_context::catalog::split_name;
use sightline_context::object::find_in;
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, FunctionDescriptions};
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sqlparser::ast::{self, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, SelectItem, VisitorMut};

use crate::campaign::Entity;
use crate::consent::{IS_GRANTED, authorize_consent};

pub(crate) const HAS_CONSENT: &str = "has_consent";

pub(crate) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[(
    "has_consent('entity', key, purpose)",
    "Whether the newest entry for the key and purpose grants [consent](campaigns.md#consent); false if there is none.",
)]);

/// Expands the calls, and returns the OIDs of their entities.
pub(crate) fn expand_calls(ctx: &QueryContext, path: &[String], query: &mut ast::Query) -> Result<Vec<u32>> {
    let mut expander = Expander { ctx, path, entities: Vec::new() };
    walk::tree_mut(query, &mut expander).break_value().map_or(Ok(expander.entities), Err)
}

struct Expander<'a> {
    ctx: &'a QueryContext,
    path: &'a [String],
    entities: Vec<u32>,
}

fn find_call(expr: &Expr) -> Option<&ast::Function> {
    let Expr::Function(call) = expr else { return None };
    (registry::find_macro(&call.name) == Some(HAS_CONSENT)).then_some(call)
}

impl VisitorMut for Expander<'_> {
    type Break = Error;

    fn pre_visit_select(&mut self, select: &mut ast::Select) -> ControlFlow<Error> {
        for item in &mut select.projection {
            if let SelectItem::UnnamedExpr(expr) = item
                && find_call(expr).is_some()
            {
                *item = SelectItem::ExprWithAlias { expr: expr.clone(), alias: ast::Ident::new(HAS_CONSENT) };
            }
        }
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<Error> {
        match find_call(expr).map(|call| self.expand_call(call)) {
            Some(Ok(expanded)) => *expr = expanded,
            Some(Err(error)) => return ControlFlow::Break(error),
            None => {}
        }
        ControlFlow::Continue(())
    }
}

impl Expander<'_> {
    fn expand_call(&mut self, call: &ast::Function) -> Result<Expr> {
        let refuse = || {
            Error::new(SqlState::UNDEFINED_FUNCTION, "function has_consent cannot be called like that")
                .hint("Use has_consent(entity, key, purpose); the entity is a string literal.")
        };
        let FunctionArguments::List(list) = &call.args else { return Err(refuse()) };
        let arguments = list.args.iter().map(|argument| match argument {
            FunctionArg::Unnamed(FunctionArgExpr::Expr(expr)) => Some(expr),
            _ => None,
        });
        let [Some(Expr::Value(name)), Some(key), Some(purpose)] = arguments.collect::<Vec<_>>()[..] else {
            return Err(refuse());
        };
        let name = split_name(&name.clone().into_string().ok_or_else(refuse)?)?;
        let def = find_in(self.ctx, self.path, ObjectKind::Entity, &name)?.remove(0);
        let entity = Entity::load(&self.ctx.snapshot.catalog, &def)?;
        authorize_consent(self.ctx, &entity, false)?;
        // The privilege is checked here, so the plan is for this statement alone.
        self.ctx.mark_uncacheable();
        self.entities.push(def.id.0);
        let mut expanded = parser::parse_expr(&format!(
            "EXISTS (SELECT FROM (SELECT entity_key AS \"consent key\", purpose AS \"consent purpose\" FROM sys.consents \
             WHERE entity_id = {} GROUP BY entity_key, purpose HAVING {IS_GRANTED}) AS \"consent log\" \
             WHERE \"consent key\" = (\"key argument\")::{}::text AND \"consent purpose\" = (\"purpose argument\")::text)",
            def.id.0, entity.key_type
        ))?;
        let _: ControlFlow<()> = walk::expressions_mut(&mut expanded, |expr| {
            match expr {
                Expr::Identifier(name) if name.value == "key argument" => *expr = key.clone(),
                Expr::Identifier(name) if name.value == "purpose argument" => *expr = purpose.clone(),
                _ => {}
            }
            ControlFlow::Continue(())
        });
        Ok(expanded)
    }
}
