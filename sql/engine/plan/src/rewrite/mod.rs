//! What PostgreSQL means, said so that DataFusion's planner understands: a pass over the parsed query before planning.
//!
//! It names columns as PostgreSQL does, makes small integers `integer`, takes `pg_catalog.` off functions and operators,
//! turns casts to `reg*` types into functions, and finds the types of parameters that a cast or a LIMIT tells.

pub(crate) mod aggregate_placement;
mod aggregates;
mod array_bounds;
mod arrays;
mod asof_limits;
mod calls;
pub(crate) mod casts;
mod composites;
mod cte_names;
mod ctid;
mod current_role;
mod datetime;
mod distinct_on;
mod expansion_limit;
mod fields;
pub(crate) mod from_functions;
mod functional_dependency;
mod grouping;
mod joins;
mod json_records;
mod literals;
mod long_chains;
mod named_arguments;
mod only;
mod operators;
mod outer_aggregates;
mod outer_columns;
mod outer_qualifiers;
pub(crate) mod pivot;
mod queries;
mod recursion;
mod row_comparison;
mod search_cycle;
mod select_list;
mod set_returning;
pub(crate) mod shorthands;
mod strings;
mod tableoid;
mod text_search;
mod time_bucket;
mod values;
mod whole_rows;
mod windows;

use std::collections::{BTreeMap, HashMap};
use std::ops::ControlFlow;

use datafusion::sql::sqlparser::ast::{
    BinaryOperator, Distinct, Expr, FunctionArg, FunctionArgExpr, GroupByExpr, LimitClause, Query, Select, SelectItem,
    TableFactor, UnaryOperator, Value, VisitorMut,
};
use datafusion::sql::sqlparser::tokenizer::Location;
use sightline_analysis::ResolvedNames;
use sightline_context::chart_call;
use sightline_context::object::endpoint;
use sightline_context::relation_call;
use sightline_syntax::inspect::{call, is_current_role};
use sightline_syntax::walk;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::sql_type::SqlType;

pub(crate) use self::calls::named_call;
use self::calls::{cast_by_name, function};
pub(crate) use self::ctid::named as name_ctids;
use self::from_functions::{
    function_factor, integer_series, name_table_function, nest_merging_joins, set_returning, table_oids,
};
use self::literals::{bare, bare_positions, exact_float, integer, interval_cast, is_long, long_number, reg_cast};
use self::operators::{
    escape_cast, like, like_all, like_any, not, operator, operator_call, power_of_negative, regex_match, unary,
};
use self::queries::{array_subquery, fetch_as_limit, in_subquery};
pub(crate) use self::values::cast_parameters;

/// Functions that return sets: in a select list they become `unnest(…)` of DataFusion's list-returning ones.
const SET_RETURNING: [&str; 11] = [
    "generate_series",
    "generate_subscripts",
    "h3_cell_to_children",
    "h3_grid_disk",
    "pg_listening_channels",
    "pg_partition_ancestors",
    "regexp_matches",
    "regexp_split_to_table",
    "skeys",
    "string_to_table",
    "svals",
];

/// What the pass learned beside the rewritten query.
#[derive(Debug, Default)]
pub(crate) struct RewriteOutput {
    /// Types of parameters that the text itself tells, by number from 1.
    pub parameters: BTreeMap<usize, SqlType>,
    /// The greatest parameter number.
    pub count: usize,
    /// What DataFusion would plan and answer wrongly.
    refused: Option<&'static str>,
    /// What is wrong with the query itself.
    failed: Option<Error>,
}

impl RewriteOutput {
    /// Refuses what is wrong with the query, or would be answered wrongly.
    ///
    /// # Errors
    /// 0A000, and what was found.
    pub(crate) fn check(&self) -> Result<()> {
        match (&self.failed, self.refused) {
            (Some(error), _) => Err(error.again()),
            (None, Some(what)) => Err(Error::unsupported(what)),
            (None, None) => Ok(()),
        }
    }
}

/// Whether what some names of a query mean must be found out before it is rewritten.
///
/// `keys`: whether there are tables with a primary key.
pub(crate) fn needs_meanings(query: &Query, keys: impl Fn() -> bool) -> bool {
    whole_rows::may_have(query)
        || (functional_dependency::may_have(query) && keys())
        || outer_columns::may_have(query)
        || outer_aggregates::may_have(query)
        || outer_qualifiers::may_have(query)
        || literals::may_have(query)
        || joins::may_have(query)
        || select_list::may_have(query)
}

/// Rewrites a query in place.
///
/// `meanings` are those of its names, if [`needs_meanings`] wants them.
pub(crate) fn rewrite(query: &mut Query, meanings: &ResolvedNames) -> RewriteOutput {
    rewrite_by(Pass::default(), query, meanings)
}

/// Rewrites the query of a view in place: a WITH query of the view's own name gets another, since the planner would take
/// one for the other.
pub(crate) fn rewrite_view(query: &mut Query, view: &str, meanings: &ResolvedNames) -> RewriteOutput {
    rewrite_by(Pass { scopes: cte_names::Scopes::inside(view), ..Pass::default() }, query, meanings)
}

fn rewrite_by(mut pass: Pass, query: &mut Query, meanings: &ResolvedNames) -> RewriteOutput {
    if let Err(error) = expansion_limit::check(query) {
        return RewriteOutput { failed: Some(error), ..pass.learned };
    }
    array_bounds::drop_unread_bounds(query);
    functional_dependency::add_dependent_keys(query, meanings);
    pass.learned.failed = search_cycle::rewritten(query, meanings).err();
    set_returning::by_columns(query);
    outer_columns::named(query, meanings);
    outer_aggregates::computed_before(query, meanings);
    joins::natural_as_using(query, &meanings.natural);
    fields::spread(query, &meanings.rows);
    select_list::name_all(query, &meanings.alone);
    literals::typed(query, &meanings.literals);
    whole_rows::named(query, &meanings.rows);
    long_chains::pack_chains(query);
    pass.merged.clone_from(&meanings.merged);
    let _: ControlFlow<()> = walk::tree_mut(query, &mut pass);
    outer_qualifiers::named(query, meanings);
    pass.learned
}

/// Rewrites one expression in place.
pub(crate) fn rewrite_expr(expr: &mut Expr) -> RewriteOutput {
    let mut pass = Pass::default();
    if let Err(error) = expansion_limit::check(expr) {
        return RewriteOutput { failed: Some(error), ..pass.learned };
    }
    array_bounds::drop_unread_bounds(expr);
    let _: ControlFlow<()> = walk::tree_mut(expr, &mut pass);
    pass.learned
}

/// PostgreSQL's limit on the dimensions of an array; types nested deeper would keep the planner busy for ever.
const DIMENSIONS_MAX: usize = 6;

#[derive(Default)]
struct Pass {
    learned: RewriteOutput,
    /// How many ARRAY[…] stand around the expression.
    arrays: usize,
    /// How many joins have been numbered.
    joins: usize,
    /// [`ResolvedNames::merged`].
    merged: HashMap<Location, Location>,
    scopes: cte_names::Scopes,
}

impl Pass {
    fn parameter(&mut self, expr: &Expr, ty: Option<SqlType>) {
        if let Expr::Value(v) = expr
            && let Value::Placeholder(name) = &v.value
            && let Ok(n) = name.trim_start_matches('$').parse::<usize>()
        {
            self.learned.count = self.learned.count.max(n);
            if let Some(ty) = ty {
                self.learned.parameters.entry(n).or_insert(ty);
            }
        }
    }
}

impl VisitorMut for Pass {
    type Break = ();

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        if let Err(error) = casts::lower_try_cast(expr) {
            self.learned.failed.get_or_insert(error);
        }
        values::unify_strings(expr);
        aggregates::expand_count_if(expr);
        aggregates::replace_star_argument(expr);
        if let Err(error) = named_arguments::call(expr).and_then(|()| arrays::pairs(expr)) {
            self.learned.failed.get_or_insert(error);
        }
        match row_comparison::without_rows(expr) {
            Ok(Some(rewritten)) => *expr = rewritten,
            Ok(None) => {}
            Err(error) => {
                self.learned.failed.get_or_insert(error);
            }
        }
        match composites::plain(expr) {
            Ok(Some(rewritten)) => *expr = rewritten,
            Ok(None) => {}
            Err(error) => {
                self.learned.failed.get_or_insert(error);
                return ControlFlow::Break(());
            }
        }
        if let Expr::BinaryOp { left, op: BinaryOperator::Overlaps, right } = expr
            && let Some(rewritten) = datetime::overlaps(left, right)
        {
            *expr = rewritten;
        }
        if let Expr::Function(f) = expr
            && let Err(error) = windows::window_arguments(f)
        {
            self.learned.failed.get_or_insert(error);
            return ControlFlow::Break(());
        }
        self.parameter(expr, None);
        if let Expr::Array(_) = expr {
            self.arrays += 1;
            if self.arrays > DIMENSIONS_MAX {
                let message = format!("number of array dimensions exceeds the maximum allowed ({DIMENSIONS_MAX})");
                self.learned.failed.get_or_insert(Error::new(SqlState::PROGRAM_LIMIT_EXCEEDED, message));
                return ControlFlow::Break(());
            }
        }
        match expr {
            Expr::UnaryOp { op: UnaryOperator::Not, expr: condition } => {
                self.parameter(condition, Some(SqlType::Boolean));
            }
            Expr::BinaryOp { left, op: BinaryOperator::And | BinaryOperator::Or, right } => {
                self.parameter(left, Some(SqlType::Boolean));
                self.parameter(right, Some(SqlType::Boolean));
            }
            Expr::Function(f) => {
                text_search::strip_configuration_cast(f);
                calls::awaited_arguments(f).into_iter().for_each(|(value, ty)| self.parameter(&value, Some(ty)));
            }
            Expr::Case { operand: None, conditions, .. } => {
                conditions.iter().for_each(|c| self.parameter(&c.condition, Some(SqlType::Boolean)));
            }
            _ => {}
        }
        power_of_negative(expr);
        if let Some(uncast) = escape_cast(expr) {
            *expr = uncast;
        }
        if let Expr::Cast { expr: inner, data_type, .. } = expr
            && let Ok(ty) = sightline_syntax::type_names::sql_type(data_type)
        {
            self.parameter(inner, Some(ty));
        }
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<()> {
        if let Expr::Array(_) = expr {
            self.arrays -= 1;
        }
        match expr {
            Expr::CompoundFieldAccess { .. } | Expr::Cast { .. } | Expr::AnyOp { .. } | Expr::AllOp { .. } => {
                if let Some(rewritten) = arrays::plain(expr) {
                    *expr = rewritten;
                    crate::datatype::domains::check_cast(expr);
                    return ControlFlow::Continue(());
                }
                if let Expr::AnyOp { right, .. } | Expr::AllOp { right, .. } = expr
                    && !matches!(right.as_ref(), Expr::Subquery(_))
                {
                    let message = "op ANY/ALL (array) requires operator to yield boolean";
                    self.learned.failed.get_or_insert(Error::new(SqlState::new("42809"), message));
                }
            }
            _ => {}
        }
        literals::conditions(expr);
        match expr {
            Expr::Value(v) => {
                if let Value::Number(digits, _) = &v.value {
                    if digits.parse::<i32>().is_ok() {
                        *expr = integer(expr.clone());
                    } else if is_long(digits) {
                        *expr = long_number(digits);
                    }
                }
            }
            Expr::InList { .. } => {
                if let Some(rewritten) = arrays::packed_list(expr) {
                    *expr = rewritten;
                }
            }
            Expr::Identifier(_) if is_current_role(expr) => *expr = current_role::build_choice(),
            Expr::Collate { expr: inner, collation } => match crate::collation::marker::build_call(inner, collation) {
                Ok(call) => *expr = call,
                Err(error) => {
                    self.learned.failed.get_or_insert(error);
                }
            },
            Expr::Function(f) => {
                function(f);
                if let Some(sorted) = aggregates::distinct(f) {
                    *expr = sorted;
                    return ControlFlow::Continue(());
                }
                calls::awaited(f);
                if let Err(error) = calls::variadic(f) {
                    self.learned.failed.get_or_insert(error);
                }
                if let Err(error) = aggregates::ordered(f) {
                    self.learned.failed.get_or_insert(error);
                }
                aggregates::name_cast(f);
                strings::normalization_form(f);
                arrays::named_by_arguments(f);
                arrays::flattened(f);
                let other = array_subquery(f)
                    .or_else(|| datetime::function(f))
                    .or_else(|| windows::signed(f))
                    .or_else(|| cast_by_name(f))
                    .or_else(|| calls::json_aggregate(f));
                if let Some(rewritten) = other {
                    *expr = rewritten;
                    reg_cast(expr);
                }
            }
            Expr::UnaryOp { op, expr: inner } => {
                if let Some(rewritten) = unary(*op, inner) {
                    *expr = rewritten;
                }
            }
            Expr::Substring { .. }
            | Expr::Overlay { .. }
            | Expr::Position { .. }
            | Expr::Trim { .. }
            | Expr::IsNormalized { .. } => {
                if let Some(rewritten) = strings::plain(expr) {
                    *expr = rewritten;
                }
            }
            Expr::Extract { field, expr: time, .. } => {
                let field = field.to_string().trim_matches(['\'', '"']).to_lowercase();
                let field = Expr::value(Value::SingleQuotedString(field));
                *expr = call("extract", vec![field, (**time).clone()]);
            }
            Expr::SimilarTo { negated, expr: text, pattern, escape_char } => {
                let mut arguments = vec![(**pattern).clone()];
                arguments.extend(escape_char.clone().map(Expr::Value));
                let pattern = call("similar_to_escape", arguments);
                let found = call("regexp_like", vec![(**text).clone(), pattern]);
                *expr = if *negated { not(found) } else { found };
            }
            Expr::Like { pattern, escape_char, .. } | Expr::ILike { pattern, escape_char, .. } => {
                if let Some(escape) = escape_char.take() {
                    **pattern = call("like_escape", vec![(**pattern).clone(), Expr::Value(escape)]);
                }
                if let Some(rewritten) = like_all(expr).or_else(|| like_any(expr)) {
                    *expr = rewritten;
                }
            }
            Expr::Cast { .. } => {
                exact_float(expr);
                reg_cast(expr);
                crate::datatype::domains::check_cast(expr);
            }
            Expr::Interval(interval) => {
                if let Some(cast) = interval_cast(interval) {
                    *expr = cast;
                }
            }
            Expr::AtTimeZone { timestamp, time_zone } => {
                *expr = call("timezone", vec![(**time_zone).clone(), (**timestamp).clone()]);
            }
            Expr::IsDistinctFrom(left, right) | Expr::IsNotDistinctFrom(left, right) => values::distinct(left, right),
            Expr::AnyOp { left, compare_op, right, .. } if *compare_op == BinaryOperator::Eq => {
                if let Expr::Subquery(subquery) = right.as_ref() {
                    *expr = in_subquery(left, subquery, false);
                }
            }
            Expr::AllOp { left, compare_op, right } if *compare_op == BinaryOperator::NotEq => {
                if let Expr::Subquery(subquery) = right.as_ref() {
                    *expr = in_subquery(left, subquery, true);
                }
            }
            Expr::Tuple(items) => *expr = call(crate::datatype::row_values::ROW, std::mem::take(items)),
            Expr::BinaryOp { op, .. } | Expr::AnyOp { compare_op: op, .. } | Expr::AllOp { compare_op: op, .. } => {
                if let BinaryOperator::PGCustomBinaryOperator(name) = op
                    && let Some(known) = operator(name)
                {
                    *op = known;
                }
                if let Some(rewritten) = regex_match(expr).or_else(|| like(expr)).or_else(|| operator_call(expr)) {
                    *expr = rewritten;
                }
            }
            _ => {}
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_query(&mut self, query: &mut Query) -> ControlFlow<()> {
        if let Some(Err(error)) = query.with.as_ref().map(sightline_syntax::recursion::check_recursion) {
            self.learned.failed.get_or_insert(error);
        }
        if let Some(with) = &mut query.with {
            recursion::widen(with);
            recursion::keep_clauses(with);
        }
        cte_names::name_columns(query);
        select_list::order_by_distinct(query);
        queries::without_columns(&mut query.body);
        self.scopes.enter(query);
        from_functions::name_single_sets(query);
        for done in [joins::named(query, &mut self.joins, &self.merged), windows::inline_windows(query)] {
            if let Err(error) = done {
                self.learned.failed.get_or_insert(error);
            }
        }
        if let Err(error) = fetch_as_limit(query) {
            self.learned.failed.get_or_insert(error);
        }
        if !query.locks.is_empty() {
            self.learned.refused = Some("FOR UPDATE and FOR SHARE inside of another statement are not supported");
        }
        if let Some(LimitClause::LimitOffset { limit, offset, .. }) = &mut query.limit_clause {
            for bound in limit.iter_mut().chain(offset.iter_mut().map(|o| &mut o.value)) {
                literals::whole_number(bound);
            }
        }
        if let Some(LimitClause::LimitOffset { limit, offset, .. }) = &query.limit_clause {
            for bound in limit.iter().chain(offset.iter().map(|o| &o.value)) {
                self.parameter(bound, Some(SqlType::BigInt));
            }
        }
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, query: &mut Query) -> ControlFlow<()> {
        self.scopes.leave();
        cte_names::share(query);
        set_returning::as_relations(query);
        bare_positions(query);
        set_returning::in_row_order(query);
        set_returning::named(query);
        casts::named(&mut query.body, &mut query.order_by);
        values::type_arms(&mut query.body);
        ControlFlow::Continue(())
    }

    fn pre_visit_select(&mut self, select: &mut Select) -> ControlFlow<()> {
        select.selection.iter().chain(&select.having).for_each(|e| self.parameter(e, Some(SqlType::Boolean)));
        select.from.iter_mut().for_each(|table| joins::conditions(table, &asof_limits::mark_limits));
        current_role::name_items(select);
        for done in [aggregate_placement::check(select), grouping::expand(select)] {
            if let Err(error) = done {
                self.learned.failed.get_or_insert(error);
            }
        }
        ControlFlow::Continue(())
    }

    fn post_visit_select(&mut self, select: &mut Select) -> ControlFlow<()> {
        select.from.iter_mut().for_each(|table| joins::conditions(table, &literals::condition));
        select.from.iter_mut().for_each(nest_merging_joins);
        select.selection.iter_mut().chain(&mut select.having).for_each(literals::condition);
        select.selection.iter_mut().for_each(row_comparison::certain);
        table_oids(select);
        from_functions::qualify_stars(select);
        if let GroupByExpr::Expressions(exprs, _) = &mut select.group_by {
            exprs.iter_mut().for_each(bare);
            exprs.iter_mut().for_each(set_returning);
        }
        if let Some(Distinct::On(keys)) = &mut select.distinct {
            keys.iter_mut().for_each(bare);
        }
        for item in &mut select.projection {
            if let SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } = item {
                set_returning(expr);
            }
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<()> {
        match named_arguments::factor(factor).and_then(|()| json_records::record_factor(factor)) {
            Ok(Some(rewritten)) => *factor = rewritten,
            Ok(None) => {}
            Err(error) => {
                self.learned.failed.get_or_insert(error);
            }
        }
        for query in relation_call::list_queries(factor) {
            select_list::name_columns(query, false, &Default::default());
        }
        if let Some(query) = chart_call::query_of(factor) {
            select_list::name_columns(query, false, &Default::default());
        }
        ControlFlow::Continue(())
    }

    fn post_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<()> {
        if let TableFactor::Table { name, args: Some(_), .. } = factor
            && (chart_call::function(name).is_some() || endpoint::is_function(name))
        {
            return ControlFlow::Continue(());
        }
        if crate::relation::packed_values::find_arrays(factor).is_some() || relation_call::find_call(factor).is_some() {
            return ControlFlow::Continue(());
        }
        match sightline_files::relation(factor) {
            Ok(Some(files)) => {
                *factor = files;
                return ControlFlow::Continue(());
            }
            Ok(None) => {}
            Err(error) => {
                self.learned.failed.get_or_insert(error);
            }
        }
        function_factor(factor);
        if let TableFactor::Table { name, alias, args: Some(args), .. } = factor {
            for arg in &mut args.args {
                if let FunctionArg::Unnamed(FunctionArgExpr::Expr(e)) = arg {
                    bare(e);
                }
            }
            name_table_function(name, alias);
        }
        integer_series(factor);
        ControlFlow::Continue(())
    }
}
