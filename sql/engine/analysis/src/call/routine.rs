//! Calls of user-defined functions and aggregates: which overload each one means.
//!
//! The choice is made while a statement is analysed, because later choices depend on its result type. Calls that the analysis
//! does not reach, such as those in the arguments of a chart, are resolved afterwards without the types of columns.

use std::collections::{HashMap, HashSet};
use std::ops::ControlFlow;
use std::ptr::from_ref;
use std::sync::Arc;

use sightline_context::query::QueryContext;
use sightline_context::routine::{
    BoundCall, CallForm, Lookup, Polymorphism, Routine, find_type, format_type, has_routines, is_polymorphic,
    list_candidates, visit_call_names,
};
use sightline_context::user_types::find_value_type;
use sightline_syntax::parser::VARIADIC;
use sightline_syntax::walk;
use sightline_syntax::words::fold;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{TableId, ViewId};
use sightline_types::keywords::quote_ident;
use sightline_types::routine::ParameterMode;
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{
    self, AccessExpr, BinaryOperator, DuplicateTreatment, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, Ident,
    ObjectName, Query, Spanned, TableAlias, TableFactor, Visit, Visitor,
};
use sqlparser::tokenizer::{Location, Span};

use super::{Around, SEVERAL_FUNCTIONS, Written, folded};
use crate::expression::{Value, bare};
use crate::overload::{Found, Kind, choose, select};
use crate::scope::{Column, Named, Scope, Table};
use crate::types::{BIGINT, Bound, OPEN, RECORD, Ty, UNKNOWN, can_take, of_sql};
use crate::{Analysis, Clause};

/// Where the value of an input parameter comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArgumentSource {
    Given(usize),
    /// An array of the arguments from this one on.
    Variadic(usize),
    Default,
}

#[derive(Clone, Debug)]
pub struct ResolvedCall {
    pub routine: Routine,
    pub types: Polymorphism,
    /// One for each input parameter; none if the call is bound already.
    pub sources: Vec<ArgumentSource>,
    /// Where its name stands.
    pub span: Span,
    /// The type that each argument is converted to.
    targets: Vec<Ty>,
}

impl ResolvedCall {
    pub fn to_bound(&self) -> BoundCall {
        BoundCall { name: self.routine.name.clone(), oid: self.routine.id, types: self.types, form: CallForm::Value }
    }
}

/// The calls of routines in one tree. They are found by the heap address of their names, which stays when nodes move.
#[derive(Debug, Default)]
pub struct ResolvedCalls(HashMap<usize, ResolvedCall>);

fn locate(name: &ObjectName) -> usize {
    name.0.as_ptr().addr()
}

impl ResolvedCalls {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn list(&self) -> impl Iterator<Item = &ResolvedCall> {
        self.0.values()
    }

    /// Removes the call of this name, so that a later node at the same address is not taken for it.
    pub fn take(&mut self, name: &ObjectName) -> Option<ResolvedCall> {
        self.0.remove(&locate(name))
    }
}

/// What one analysis has found out about routines.
#[derive(Debug, Default)]
pub(crate) struct RoutineState {
    lookup: Lookup,
    calls: ResolvedCalls,
    /// Calls that mean a built-in function, or none.
    declined: HashSet<usize>,
    failure: Option<Error>,
    /// Names in ORDER BY and GROUP BY that mean result columns.
    pub(crate) outputs: HashSet<Location>,
}

/// An argument's name, if it has one, and its value without VARIADIC.
pub fn split_argument(argument: &FunctionArg) -> Option<(Option<&Ident>, &Expr)> {
    let (name, value) = split_name(argument)?;
    Some((name, find_variadic_array(value).unwrap_or(value)))
}

fn split_name(argument: &FunctionArg) -> Option<(Option<&Ident>, &Expr)> {
    match argument {
        FunctionArg::Named { name, arg: FunctionArgExpr::Expr(value), .. }
        | FunctionArg::ExprNamed { name: Expr::Identifier(name), arg: FunctionArgExpr::Expr(value), .. } => {
            Some((Some(name), value))
        }
        FunctionArg::Unnamed(FunctionArgExpr::Expr(value)) => match value {
            Expr::BinaryOp { left, op: BinaryOperator::Assignment, right } => match left.as_ref() {
                Expr::Identifier(name) => Some((Some(name), right.as_ref())),
                _ => None,
            },
            _ => Some((None, value)),
        },
        _ => None,
    }
}

fn find_variadic_array(value: &Expr) -> Option<&Expr> {
    let Expr::Function(call) = value else { return None };
    let FunctionArguments::List(list) = &call.args else { return None };
    match list.args.as_slice() {
        [FunctionArg::Unnamed(FunctionArgExpr::Expr(array))] if folded(&call.name) == VARIADIC => Some(array),
        _ => None,
    }
}

/// A routine whose parameters match the number and names of a call's arguments.
struct Candidate {
    routine: Routine,
    sources: Vec<ArgumentSource>,
    /// The declared type for each argument, with domains replaced by their bases.
    declared: Vec<Ty>,
    /// Another routine of its schema takes the same arguments.
    is_ambiguous: bool,
}

impl Candidate {
    fn new(ctx: &QueryContext, routine: Routine, names: &[Option<String>], has_array: bool) -> Option<Candidate> {
        let inputs = routine.list_inputs().collect::<Vec<_>>();
        let spreads = !has_array && names.iter().all(Option::is_none);
        let variadic = inputs.iter().position(|input| spreads && input.mode == ParameterMode::Variadic);
        let (mut sources, mut declared) = (vec![ArgumentSource::Default; inputs.len()], Vec::new());
        for (number, name) in names.iter().enumerate() {
            if let Some(at) = variadic.filter(|at| number >= *at) {
                sources[at] = ArgumentSource::Variadic(at);
                declared.push(match (inputs[at].ty, find_type(ctx, inputs[at].ty)) {
                    (_, Ok(SqlType::Array(element))) => element.base().oid(),
                    (Polymorphism::ANYARRAY, _) => Polymorphism::ANYELEMENT,
                    _ => Polymorphism::ANYCOMPATIBLE,
                });
                continue;
            }
            let at = name.as_ref().map_or(Some(number), |name| inputs.iter().position(|input| input.name == *name))?;
            *sources.get_mut(at).filter(|source| **source == ArgumentSource::Default)? = ArgumentSource::Given(number);
            declared.push(find_type(ctx, inputs[at].ty).map_or(inputs[at].ty, |ty| ty.base().oid()));
        }
        let mut omitted = sources.iter().zip(&inputs).filter(|(source, _)| **source == ArgumentSource::Default);
        let is_complete = omitted.all(|(_, input)| input.default.is_some());
        is_complete.then_some(Candidate { routine, sources, declared, is_ambiguous: false })
    }

    fn is_variadic(&self) -> bool {
        matches!(self.sources.last(), Some(ArgumentSource::Variadic(_)))
    }
}

/// The name and arguments of a call that may mean a routine.
struct CallSite<'e> {
    name: &'e ObjectName,
    arguments: Vec<&'e Expr>,
    has_star: bool,
    candidates: Vec<Candidate>,
}

impl<'e> CallSite<'e> {
    /// None if no routine takes such a list of arguments.
    fn new(
        ctx: &QueryContext,
        lookup: &Lookup,
        name: &'e ObjectName,
        list: &'e [FunctionArg],
    ) -> Result<Option<CallSite<'e>>> {
        let routines = list_candidates(ctx, lookup, name)?;
        let has_star = matches!(list, [FunctionArg::Unnamed(FunctionArgExpr::Wildcard)]);
        let split = list.iter().filter(|_| !routines.is_empty() && !has_star).map(split_argument);
        let Some(split) = split.collect::<Option<Vec<_>>>() else { return Ok(None) };
        let (names, arguments): (Vec<_>, Vec<_>) = split.into_iter().map(|(name, e)| (name.map(fold), e)).unzip();
        if !names.is_sorted_by_key(Option::is_some) {
            return Err(Error::new(SqlState::SYNTAX_ERROR, "positional argument cannot follow named argument"));
        }
        if BoundCall::of(name).is_some() {
            let declared = vec![OPEN; arguments.len()];
            let keep =
                |routine| Candidate { routine, sources: Vec::new(), declared: declared.clone(), is_ambiguous: false };
            return Ok(Some(CallSite {
                name,
                arguments,
                has_star,
                candidates: routines.into_iter().map(keep).collect(),
            }));
        }
        let has_array = list.last().and_then(split_name).is_some_and(|(_, value)| find_variadic_array(value).is_some());
        let mut candidates = Vec::<Candidate>::new();
        for new in routines.into_iter().filter_map(|routine| Candidate::new(ctx, routine, &names, has_array)) {
            match candidates.iter_mut().find(|known| known.declared == new.declared) {
                None => candidates.push(new),
                Some(known) if known.routine.schema != new.routine.schema || known.routine.id == new.routine.id => {}
                Some(known) if known.is_variadic() == new.is_variadic() => known.is_ambiguous = true,
                Some(known) if known.is_variadic() => *known = new,
                Some(_) => {}
            }
        }
        Ok((!candidates.is_empty()).then_some(CallSite { name, arguments, has_star, candidates }))
    }

    /// The routine that arguments of these types select. None if that is a built-in function, or nothing.
    fn choose_routine(mut self, ctx: &QueryContext, given: &[Ty]) -> Result<Option<ResolvedCall>> {
        if let Some(call) = BoundCall::of(self.name) {
            return Ok(self.candidates.pop().map(|only| resolve(ctx, only, call.types, self.name)));
        }
        self.candidates.retain(|candidate| can_take(given, &candidate.declared));
        let Some(first) = self.candidates.first() else { return Ok(None) };
        let built_in = match choose(&folded(self.name), given) {
            Found::One(_) if given.contains(&OPEN) => return Ok(None),
            Found::One(chosen) => Some(chosen.arguments),
            Found::None | Found::Several => None,
        };
        // An argument of unknown type is no obstacle if all candidates want the same one there.
        let agree = |at: usize| self.candidates.iter().all(|other| other.declared[at] == first.declared[at]);
        let assume = |(at, ty): (usize, &Ty)| if *ty == OPEN { agree(at).then_some(UNKNOWN) } else { Some(*ty) };
        let assumed = given.iter().enumerate().map(assume).collect::<Option<Vec<_>>>();
        let skipped = usize::from(built_in.is_some());
        let own = self.candidates.iter().map(|candidate| candidate.declared.clone());
        let chosen = match assumed.map(|types| select(&types, &built_in.into_iter().chain(own).collect::<Vec<_>>())) {
            Some(Found::One(at)) if at >= skipped => Some(self.candidates.swap_remove(at - skipped)),
            _ if skipped > 0 => return Ok(None),
            _ => None,
        };
        let Some(chosen) = chosen.filter(|chosen| !chosen.is_ambiguous) else {
            let format = |ty: &Ty| if *ty == OPEN { "unknown".to_owned() } else { format_type(ctx, *ty) };
            let types = given.iter().map(format).collect::<Vec<_>>().join(", ");
            let message = format!("function {}({types}) is not unique", folded(self.name));
            return Err(Error::new(SqlState::AMBIGUOUS_FUNCTION, message).hint(SEVERAL_FUNCTIONS));
        };
        let bound = Bound::new(given, &chosen.declared).unwrap_or_default();
        let [element, compatible] = [Polymorphism::ANYELEMENT, Polymorphism::ANYCOMPATIBLE].map(|ty| bound.resolve(ty));
        let types = match chosen.routine.list_types().any(is_polymorphic) {
            true => Polymorphism { element, compatible },
            false => Polymorphism::default(),
        };
        if chosen.routine.list_types().any(|ty| matches!(types.find_element(ty), Some((OPEN, _)))) {
            let message = "could not determine polymorphic type because input has type unknown";
            return Err(Error::new(SqlState::DATATYPE_MISMATCH, message));
        }
        Ok(Some(resolve(ctx, chosen, types, self.name)))
    }
}

fn resolve(ctx: &QueryContext, chosen: Candidate, types: Polymorphism, name: &ObjectName) -> ResolvedCall {
    let targets = chosen.declared.iter().map(|ty| types.resolve(ctx, *ty).map_or(OPEN, |ty| of_sql(&ty))).collect();
    ResolvedCall { routine: chosen.routine, types, sources: chosen.sources, span: name.span(), targets }
}

impl<'a> Analysis<'a> {
    fn find_call_site(&mut self, name: &'a ObjectName, list: &'a [FunctionArg]) -> Result<Option<CallSite<'a>>> {
        if !has_routines(&self.ctx.snapshot.catalog) || self.routines.declined.contains(&locate(name)) {
            return Ok(None);
        }
        CallSite::new(self.ctx, &self.routines.lookup, name, list).map_err(|e| self.record_failure(e, name))
    }

    fn record_failure(&mut self, error: Error, name: &ObjectName) -> Error {
        self.routines.failure.get_or_insert_with(|| error.again());
        self.placed(error, name.span().start)
    }

    /// Chooses an overload, records the choice, and gives untyped literals and parameters their types.
    fn choose_routine(&mut self, site: CallSite<'a>, values: &[Value<'a>]) -> Result<Option<ResolvedCall>> {
        let given = values.iter().take(site.arguments.len()).map(|value| self.refine_type(value)).collect::<Vec<_>>();
        let name = site.name;
        let Some(call) = site.choose_routine(self.ctx, &given).map_err(|e| self.record_failure(e, name))? else {
            self.routines.declined.insert(locate(name));
            return Ok(None);
        };
        self.routines.calls.0.insert(locate(name), call.clone());
        values.iter().zip(&call.targets).try_for_each(|(value, ty)| self.give(value, *ty))?;
        Ok(Some(call))
    }

    /// The type of a value, also where it is a user's type that the rest of the analysis leaves open.
    fn refine_type(&self, value: &Value<'a>) -> Ty {
        let Some(expr) = value.expr.map(bare).filter(|_| matches!(value.ty, OPEN | RECORD)) else { return value.ty };
        let ty =
            match expr {
                Expr::Cast { data_type, .. } => find_value_type(self.ctx, data_type).ok(),
                Expr::Function(call) => self.routines.calls.0.get(&locate(&call.name)).and_then(|call| {
                    call.types.resolve_result(self.ctx, &call.routine).ok().filter(|ty| !ty.is_record())
                }),
                column => self.find_column_type(column),
            };
        ty.map_or(OPEN, |ty| ty.base().oid())
    }

    fn find_column_type(&self, column: &Expr) -> Option<SqlType> {
        let (catalog, place) = (&self.ctx.snapshot.catalog, self.meant.get(&from_ref(column).addr())?);
        let oid = self.scopes.get(place.level)?.tables.get(place.table)?.oid?;
        match catalog.table(TableId(oid)) {
            Some(table) => table.columns.get(place.column).map(|column| column.ty.clone()),
            None => catalog.view(ViewId(oid))?.columns.get(place.column).map(|(_, ty)| ty.clone()),
        }
    }

    /// The result type of a call, if it means a routine.
    pub(crate) fn analyse_routine_call(&mut self, expr: &'a Expr, f: &'a ast::Function) -> Result<Option<Ty>> {
        let FunctionArguments::List(list) = &f.args else { return Ok(None) };
        let Some(site) = self.find_call_site(&f.name, &list.args)? else { return Ok(None) };
        let collects = f.over.is_some() || site.candidates.iter().any(|one| one.routine.as_aggregate().is_some());
        if collects {
            self.around.push(Around { scope: self.scopes.len() - 1, ..Around::default() });
        }
        let values = self.arguments(f, list, &site.arguments);
        let around = if collects { self.around.pop().unwrap_or_default() } else { Around::default() };
        let (values, count, star) = (values?, site.arguments.len(), site.has_star);
        let Some(call) = self.choose_routine(site, &values)? else { return Ok(None) };
        if let Some(outer) = self.around.last_mut() {
            outer.aggregates.extend(&around.aggregates);
            outer.window = outer.window.or(around.window);
        }
        let written = Written {
            star,
            distinct: matches!(list.duplicate_treatment, Some(DuplicateTreatment::Distinct)),
            ordered: !list.clauses.is_empty(),
            within_group: !f.within_group.is_empty(),
            filtered: f.filter.is_some(),
            over: f.over.is_some(),
        };
        let is_folded = BoundCall::of(&f.name).is_some_and(|bound| bound.form != CallForm::Value);
        let is_aggregate = call.routine.as_aggregate().is_some() && !is_folded;
        let (kind, at) = (if is_aggregate { Kind::Aggregate } else { Kind::Plain }, f.name.span().start);
        // The schema keeps the name from being taken for one of PostgreSQL's ordered-set aggregates.
        let shown = match is_aggregate {
            true => call.routine.format_qualified_name(&self.ctx.snapshot.catalog),
            false => call.routine.name.clone(),
        };
        self.fits(&shown, kind, written, count, at).map_err(|e| self.record_failure(e, &f.name))?;
        if call.routine.returns_set && !is_folded {
            self.set_may_stand(at)?;
            self.last_set = Some(at);
        }
        if written.over {
            self.window_may_stand(around, at)?;
        } else if is_aggregate {
            self.aggregate_may_stand(expr, around, at)?;
        }
        // The fast path for catalog queries must not take it for a built-in function.
        if self.typed.is_some() || is_folded && call.routine.returns_set {
            return Ok(Some(OPEN));
        }
        Ok(Some(of_sql(call.types.resolve_result(self.ctx, &call.routine)?.base())))
    }

    /// The relation that a call in FROM returns, if it means a routine.
    pub(crate) fn analyse_routine_table(
        &mut self,
        name: &'a ObjectName,
        list: &'a [FunctionArg],
        alias: Option<&'a TableAlias>,
        has_ordinality: bool,
    ) -> Result<Option<Table>> {
        let Some(site) = self.find_call_site(name, list)? else { return Ok(None) };
        let values = self.within(Clause::FromFunction, |analysis| {
            site.arguments.iter().map(|argument| analysis.expression(argument)).collect::<Result<Vec<_>>>()
        })?;
        let Some(call) = self.choose_routine(site, &values)? else { return Ok(None) };
        if call.routine.as_aggregate().is_some() {
            let message = "aggregate functions are not allowed in functions in FROM";
            return Err(self.record_failure(Error::new(SqlState::GROUPING_ERROR, message), name));
        }
        let relation = alias.map_or_else(|| call.routine.name.clone(), |alias| fold(&alias.name));
        let columns = call.types.list_columns(self.ctx, &call.routine, &relation)?.into_iter();
        let ordinality = has_ordinality.then(|| Column { name: "ordinality".to_owned(), ty: BIGINT });
        let columns = columns.map(|(name, ty)| Column { name, ty: of_sql(ty.base()) }).chain(ordinality).collect();
        Ok(Some(Named { name: relation, columns, open: false }.table()))
    }

    /// Opens a query level with one relation.
    fn enter_relation(&mut self, name: &str, columns: &[(String, SqlType)]) {
        let columns = columns.iter().map(|(name, ty)| Column { name: name.clone(), ty: of_sql(ty.base()) }).collect();
        self.scopes.push(Scope::new());
        self.scope().tables.push(Named { name: name.to_owned(), columns, open: false }.table());
    }

    /// Resolves the calls in a tree that the analysis has not reached, and returns all.
    fn finish_calls(self, tree: &impl Visit) -> Result<ResolvedCalls> {
        let mut rest = RemainingCalls { ctx: self.ctx, state: self.routines };
        if let Some(failure) = rest.state.failure.take() {
            return Err(failure);
        }
        walk::tree(tree, &mut rest).break_value().map_or(Ok(rest.state.calls), Err)
    }
}

struct RemainingCalls<'a> {
    ctx: &'a Arc<QueryContext>,
    state: RoutineState,
}

impl RemainingCalls<'_> {
    fn resolve_call(&mut self, name: &ObjectName, list: &[FunctionArg]) -> Result<()> {
        if self.state.declined.contains(&locate(name)) || self.state.calls.0.contains_key(&locate(name)) {
            return Ok(());
        }
        let Some(site) = CallSite::new(self.ctx, &self.state.lookup, name, list)? else { return Ok(()) };
        let mut analysis = start_analysis(self.ctx, &self.state.lookup, &[]);
        let mut given = Vec::with_capacity(site.arguments.len());
        for argument in &site.arguments {
            analysis.scopes = vec![Scope::new()];
            given.push(analysis.expression(argument).map_or(OPEN, |value| analysis.refine_type(&value)));
        }
        self.state.calls.0.extend(site.choose_routine(self.ctx, &given)?.map(|call| (locate(name), call)));
        Ok(())
    }

    fn visit_call(&mut self, name: &ObjectName, list: &[FunctionArg]) -> ControlFlow<Error> {
        self.resolve_call(name, list).map_or_else(ControlFlow::Break, ControlFlow::Continue)
    }
}

impl Visitor for RemainingCalls<'_> {
    type Break = Error;

    fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<Error> {
        match expr {
            Expr::Function(ast::Function { name, args: FunctionArguments::List(list), .. }) => {
                self.visit_call(name, &list.args)
            }
            _ => ControlFlow::Continue(()),
        }
    }

    fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<Error> {
        match factor {
            TableFactor::Table { name, args: Some(list), .. } => self.visit_call(name, &list.args),
            TableFactor::Function { name, args, .. } => self.visit_call(name, args),
            _ => ControlFlow::Continue(()),
        }
    }
}

fn start_analysis<'a>(ctx: &'a Arc<QueryContext>, lookup: &Lookup, declared: &[Option<SqlType>]) -> Analysis<'a> {
    let mut analysis = Analysis::new(ctx, "", "", declared);
    analysis.routines.lookup = lookup.clone();
    analysis
}

/// Whether a tree has a call that may mean a routine.
pub fn may_call(ctx: &QueryContext, lookup: &Lookup, tree: &impl Visit) -> bool {
    let mut found = false;
    if has_routines(&ctx.snapshot.catalog) {
        visit_call_names(tree, &mut |name| {
            found = found || !list_candidates(ctx, lookup, name).is_ok_and(|routines| routines.is_empty());
        });
    }
    found
}

/// Chooses the routine of each call in a query. `declared` are the known types of its parameters.
///
/// # Errors
/// 42725, 42804, 42809, 42601 and 42501 for a call. Other mistakes are left to the planner.
pub fn resolve_query_calls(
    ctx: &Arc<QueryContext>,
    lookup: &Lookup,
    query: &Query,
    declared: &[Option<SqlType>],
) -> Result<ResolvedCalls> {
    if !may_call(ctx, lookup, query) {
        return Ok(ResolvedCalls::default());
    }
    let mut analysis = start_analysis(ctx, lookup, declared);
    let _: Result<()> = analysis.query(query).map(drop);
    analysis.finish_calls(query)
}

/// As [`resolve_query_calls`], for an expression over the columns of one relation.
///
/// # Errors
/// As for [`resolve_query_calls`].
pub fn resolve_expr_calls(
    ctx: &Arc<QueryContext>,
    lookup: &Lookup,
    expr: &Expr,
    (relation, columns): (&str, &[(String, SqlType)]),
) -> Result<ResolvedCalls> {
    if !may_call(ctx, lookup, expr) {
        return Ok(ResolvedCalls::default());
    }
    let mut analysis = start_analysis(ctx, lookup, &[]);
    analysis.enter_relation(relation, columns);
    let _: Result<()> = analysis.expression(expr).map(drop);
    analysis.finish_calls(expr)
}

/// A copy of a session's expression that names each routine with its schema, as a standalone expression must. Also returns the
/// routines.
///
/// # Errors
/// As for [`resolve_query_calls`].
pub fn qualify_calls(
    ctx: &Arc<QueryContext>,
    expr: &Expr,
    relation: (&str, &[(String, SqlType)]),
) -> Result<(Expr, Vec<Routine>)> {
    let mut expr = expr.clone();
    sightline_context::collation::mentions::qualify_names(ctx, &mut expr);
    let mut calls = resolve_expr_calls(ctx, &Lookup::Session, &expr, relation)?;
    let routines = calls.list().map(|call| call.routine.clone()).collect::<Vec<_>>();
    let to_ident = |name: &str| if quote_ident(name) == name { Ident::new(name) } else { Ident::with_quote('"', name) };
    if !routines.is_empty() {
        let _: ControlFlow<()> = walk::expressions_mut(&mut expr, |part| {
            if let Expr::Function(call) = part
                && let Some(ResolvedCall { routine, .. }) = calls.take(&call.name)
            {
                call.name = vec![to_ident(routine.schema_name(&ctx.snapshot.catalog)), to_ident(&routine.name)].into();
            }
            ControlFlow::Continue(())
        });
    }
    Ok((expr, routines))
}

/// Checks the body of a function, and returns where it has names that cannot mean the function's parameters: those of its own
/// columns, which take precedence, and those of fields and named arguments.
///
/// # Errors
/// Those of the analysis of a query.
pub fn find_body_names(
    ctx: &Arc<QueryContext>,
    lookup: &Lookup,
    body: &Query,
    (function, parameters): (&str, &[(String, SqlType)]),
) -> Result<HashSet<Location>> {
    let declared = parameters.iter().map(|(_, ty)| Some(ty.base().clone())).collect::<Vec<_>>();
    let mut analysis = start_analysis(ctx, lookup, &declared);
    analysis.enter_relation(function, parameters);
    analysis.query(body)?;
    let mut names = BodyNames { found: analysis.routines.outputs, columns: HashSet::new() };
    names.columns.extend(analysis.meant.iter().filter(|(_, place)| place.level > 0).map(|(address, _)| *address));
    let _: ControlFlow<()> = walk::tree(body, &mut names);
    Ok(names.found)
}

struct BodyNames {
    found: HashSet<Location>,
    /// The addresses of the expressions that are columns of the body's own relations.
    columns: HashSet<usize>,
}

impl BodyNames {
    fn add_argument_names(&mut self, list: &[FunctionArg]) {
        self.found.extend(list.iter().filter_map(|argument| Some(split_name(argument)?.0?.span.start)));
    }
}

impl Visitor for BodyNames {
    type Break = ();

    fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<()> {
        match expr {
            Expr::Function(ast::Function { args: FunctionArguments::List(list), .. }) => {
                self.add_argument_names(&list.args);
            }
            Expr::CompoundFieldAccess { access_chain, .. } => {
                for access in access_chain {
                    if let AccessExpr::Dot(Expr::Identifier(field)) = access {
                        self.found.insert(field.span.start);
                    }
                }
            }
            Expr::Identifier(_) | Expr::CompoundIdentifier(_) if self.columns.contains(&from_ref(expr).addr()) => {
                self.found.insert(expr.span().start);
            }
            _ => {}
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<()> {
        match factor {
            TableFactor::Table { args: Some(list), .. } => self.add_argument_names(&list.args),
            TableFactor::Function { args, .. } => self.add_argument_names(args),
            _ => {}
        }
        ControlFlow::Continue(())
    }
}
