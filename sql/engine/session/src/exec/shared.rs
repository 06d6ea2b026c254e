//! Runs a query text as its template: the prepared statement of all texts that differ only in the constants of their conditions.
//!
//! A template is used only after it has been verified for the tenant, role, catalogs and settings at hand: given the literals of
//! one text, its plan must become exactly the plan of that text. Whenever anything is in doubt, or fails, the text is parsed and
//! planned in the ordinary way, so errors are those of the text.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use datafusion::scalar::ScalarValue;
use parking_lot::Mutex;
use sightline_analysis::check_query;
use sightline_context::query::QueryContext;
use sightline_functions::input::parse_text_styled;
use sightline_plan::cache::generic::is_equivalent;
use sightline_plan::cache::plans::names_time;
use sightline_plan::{PlanCache, PlannerRuntime, attach_position, plan_query};
use sightline_storage::catalog::{MetaCatalog, TenantCatalog};
use sightline_storage::snapshot::TenantSnapshot;
use sightline_syntax::parser::{Body, Statement};
use sightline_syntax::statement_cache::{SharedText, Template};
use sightline_types::codec::Style;
use sightline_types::error::{Error, Result};
use sightline_types::ids::{RoleId, TenantId};
use sightline_types::sql_type::SqlType;

use super::point::{Known, Point};
use crate::answer::Answer;
use crate::session::{Prepared, Session};
use crate::statement::query;

/// A template has a binding for so many combinations of tenant, role and settings.
const BINDINGS_MAX: usize = 8;
/// How often verification is tried. It can fail for particular values, such as a range whose ends are equal.
const TRIES_MAX: u8 = 2;

/// What a template means in each scope.
#[derive(Default)]
struct Bindings(Mutex<Vec<(Scope, Binding)>>);

/// All that the meaning of a text depends on.
pub(crate) struct Scope {
    tenant: TenantId,
    role: RoleId,
    settings: Arc<str>,
    meta: Weak<MetaCatalog>,
    catalog: Weak<TenantCatalog>,
}

#[derive(Clone)]
enum Binding {
    /// Not verified, after so many tries.
    Unverified(u8),
    Verified(Arc<Prepared>),
}

impl PartialEq for Scope {
    fn eq(&self, other: &Scope) -> bool {
        (self.tenant, self.role, &self.settings) == (other.tenant, other.role, &other.settings)
            && self.meta.ptr_eq(&other.meta)
            && self.catalog.ptr_eq(&other.catalog)
    }
}

impl Scope {
    pub(crate) fn of(ctx: &QueryContext) -> Scope {
        Scope {
            tenant: ctx.identity.tenant,
            role: ctx.identity.role,
            settings: ctx.settings.planning().clone(),
            meta: Arc::downgrade(&ctx.meta),
            catalog: Arc::downgrade(&ctx.snapshot.catalog),
        }
    }

    /// Whether it is that of a statement of the session that sees these catalogs.
    pub(crate) fn is_current(&self, session: &Session, meta: &Arc<MetaCatalog>, snapshot: &TenantSnapshot) -> bool {
        std::ptr::eq(self.catalog.as_ptr(), Arc::as_ptr(&snapshot.catalog))
            && std::ptr::eq(self.meta.as_ptr(), Arc::as_ptr(meta))
            && (self.tenant, self.role) == (session.identity.tenant, session.identity.role)
            && self.settings == *session.settings.planning()
    }

    fn is_alive(&self) -> bool {
        self.meta.strong_count() > 0 && self.catalog.strong_count() > 0
    }
}

/// Runs the text, as its template if possible.
pub(crate) async fn run(session: &mut Session, text: &SharedText) -> Result<Answer> {
    let (meta, snapshot) = session.seen()?;
    if let Some((template, values)) = bind(session, text, &meta, &snapshot)
        && let Body::Query(query) = &template.statement.body
        && let Ok(answer) = query::run(session, &template, query, values).await
        // The values have the types that the template was verified with.
        && session.seen().is_ok_and(|now| Arc::ptr_eq(&now.0, &meta) && Arc::ptr_eq(&now.1.catalog, &snapshot.catalog))
    {
        count_shared(session);
        return Ok(answer);
    }
    Box::pin(run_unshared(session, text)).await
}

pub(super) fn count_shared(session: &Session) {
    PlannerRuntime::of(&session.database).shared_queries.fetch_add(1, Ordering::Relaxed);
}

async fn run_unshared(session: &mut Session, text: &SharedText) -> Result<Answer> {
    let prepared = describe_unshared(session, text)?;
    let Body::Query(query) = &prepared.statement.body else {
        return Err(Error::internal("a shared text is not a query"));
    };
    query::run(session, &prepared, query, Vec::new()).await.map_err(|e| locate(e, &prepared.statement))
}

/// Finds the columns of the text, as [`Session::prepare`] does.
pub(crate) fn describe(session: &mut Session, text: &Arc<SharedText>) -> Result<Prepared> {
    let (meta, snapshot) = session.seen()?;
    match bind(session, text, &meta, &snapshot) {
        Some((template, _)) => Ok(Prepared { columns: template.columns.clone(), ..Prepared::of_shared(text.clone()) }),
        None => describe_unshared(session, text),
    }
}

fn describe_unshared(session: &mut Session, text: &SharedText) -> Result<Prepared> {
    let statement = session.parse(&text.sql)?.pop().ok_or_else(|| Error::internal("a shared text is empty"))?;
    session.describe(&statement, &[]).map_err(|e| locate(e, &statement))
}

fn locate(error: Error, statement: &Statement) -> Error {
    attach_position(error, statement).moved(statement.offset)
}

/// The template and the values of its parameters, if it is verified as a lookup by key.
pub(super) fn find_point(
    session: &Session,
    text: &SharedText,
    meta: &Arc<MetaCatalog>,
    snapshot: &TenantSnapshot,
) -> Option<(Arc<Point>, Vec<ScalarValue>)> {
    let Some(Binding::Verified(template)) = find_binding(session, text, meta, snapshot) else { return None };
    Some((template.point.get()?, parse_values(text, &template.parameters, session.settings.style())?))
}

fn find_binding(
    session: &Session,
    text: &SharedText,
    meta: &Arc<MetaCatalog>,
    snapshot: &TenantSnapshot,
) -> Option<Binding> {
    // Temporary relations hide others from this session only.
    if session.has_temporary_schema(snapshot) {
        return Some(Binding::Unverified(TRIES_MAX));
    }
    let bindings = text.template.bindings.get::<Bindings>().0.lock();
    bindings.iter().find(|(scope, _)| scope.is_current(session, meta, snapshot)).map(|(_, binding)| binding.clone())
}

/// The verified template and the values of its parameters; none if the text has to be planned by itself.
fn bind(
    session: &mut Session,
    text: &SharedText,
    meta: &Arc<MetaCatalog>,
    snapshot: &TenantSnapshot,
) -> Option<(Arc<Prepared>, Vec<ScalarValue>)> {
    let binding = match find_binding(session, text, meta, snapshot) {
        Some(binding @ (Binding::Verified(_) | Binding::Unverified(TRIES_MAX..))) => binding,
        Some(Binding::Unverified(tries)) => {
            let ctx = session.context().ok()?;
            // A text that is wrong, or was cancelled, says nothing about its template.
            let verified = verify(&ctx, text).ok().filter(|_| ctx.limits.check().is_ok())?;
            let binding = verified.map_or(Binding::Unverified(tries + 1), |found| Binding::Verified(Arc::new(found)));
            store_binding(&ctx, text, binding.clone());
            binding
        }
        // Verification costs two plans, so it waits until the scope comes again.
        None => {
            store_binding(session.context().ok()?.as_ref(), text, Binding::Unverified(0));
            return None;
        }
    };
    let Binding::Verified(template) = binding else { return None };
    let values = parse_values(text, &template.parameters, session.settings.style())?;
    Some((template, values))
}

fn store_binding(ctx: &QueryContext, text: &SharedText, binding: Binding) {
    let (scope, mut bindings) = (Scope::of(ctx), text.template.bindings.get::<Bindings>().0.lock());
    bindings.retain(|(known, _)| known.is_alive() && *known != scope);
    if bindings.len() >= BINDINGS_MAX {
        bindings.remove(0);
    }
    bindings.push((scope, binding));
}

/// The prepared template, if it means the same as the text.
///
/// # Errors
/// Those of planning the text.
fn verify(ctx: &Arc<QueryContext>, text: &SharedText) -> Result<Option<Prepared>> {
    let Template { statement: template, declared, .. } = text.template.as_ref();
    let statements = sightline_syntax::parser::parse(&text.sql)?;
    let ([statement], Body::Query(generic)) = (statements.as_slice(), &template.body) else { return Ok(None) };
    let Body::Query(query) = &statement.body else { return Ok(None) };
    let known = check_query(ctx, statement, query, &[])?;
    let literal = plan_query(ctx, query, &known)?;
    let prepared = |parameters, columns, point| Prepared {
        statement: template.clone(),
        parameters,
        columns: Some(columns),
        point,
        lookup: None,
        shared: None,
    };
    if let Some(point) = Point::of(ctx, generic, declared) {
        let (parameters, columns) = (point.parameters.clone(), point.shown.clone());
        let expected = Point::of(ctx, query, &[]).map_or(literal.columns, |own| own.shown);
        return Ok((columns == expected).then(|| prepared(parameters, columns, Known::new(point))));
    }
    let compare = || {
        let types = check_query(ctx, template, generic, declared).ok()?;
        let parameters = types.iter().cloned().collect::<Option<Vec<_>>>()?;
        let values = parse_values(text, &parameters, ctx.settings.style())?;
        let plans = PlanCache::of(template);
        plans.expect_again();
        let planned = plans.planned(ctx, generic, &types, || plan_query(ctx, generic, &types)).ok()?;
        let columns = planned.columns.clone();
        is_equivalent(ctx, planned, values, &literal).then(|| prepared(parameters, columns, Known::default()))
    };
    // A lookup by key is faster than any plan.
    Ok(if Point::of(ctx, query, &[]).is_some() { None } else { compare() })
}

/// None if a literal is not a valid value, depends on the time, or has a type in which a parameter could mean something else.
fn parse_values(text: &SharedText, types: &[SqlType], style: &Style) -> Option<Vec<ScalarValue>> {
    use SqlType::{
        BigInt, Boolean, Date, Double, Integer, Interval, Numeric, SmallInt, Text, Timestamp, TimestampTz, Uuid,
        Varchar,
    };
    let declared = &text.template.declared;
    let parse = |(value, (ty, declared)): (std::borrow::Cow<'_, str>, (&SqlType, &Option<SqlType>))| {
        let is_plain = match ty {
            SmallInt | Integer | BigInt | Double | Boolean | Text | Varchar(None) | Uuid | Interval => true,
            Date | Timestamp | TimestampTz => !names_time(&value),
            Numeric(None) => declared.is_some(),
            _ => false,
        };
        is_plain.then(|| parse_text_styled(ty, &value, style).ok())?
    };
    (types.len() == declared.len()).then(|| text.values().zip(types.iter().zip(declared)).map(parse).collect())?
}
