//! Built-in functions that expand to SQL before a query is planned: `segment()`, `segment_changes()` and `alert_rows()`
//! in FROM, `in_segment()`, and `hop()`.
//!
//! Like any function, they read with the session's privileges, even inside a view. The name of a segment must be a
//! literal, because it determines the columns.

use std::ops::ControlFlow;

use sightline_context::authorize::{Action, authorize};
use sightline_context::catalog::split_name;
use sightline_context::derived;
use sightline_context::object::{Object, find_in};
use sightline_context::protect::is_protected;
use sightline_context::query::QueryContext;
use sightline_context::registry::{self, FunctionDescriptions};
use sightline_context::resolve::segment_name;
use sightline_context::transient_relation::ALERT_ROWS;
use sightline_syntax::words::{fold, ident};
use sightline_syntax::{parser, walk};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::object_kind::ObjectKind;
use sqlparser::ast::{
    self, Expr, FunctionArg, FunctionArgExpr, FunctionArguments, TableFactor, TableVersion, VisitMut, VisitorMut,
};

use crate::refresh::segment::Segment;
use crate::segment_bitmap::{LOAD, Members, TEST};

/// The names of the macros.
pub(crate) const NAMES: [&str; 5] = ["segment", "segment_changes", "alert_rows", "in_segment", "hop"];
/// The prefix of the placeholder for the nth argument in an expansion.
const ARGUMENT: &str = "\u{2}argument ";

pub(crate) const DESCRIPTIONS: FunctionDescriptions = FunctionDescriptions(&[
    ("segment('name' [, version])", "In FROM: the members of a [segment](segments.md), now or in an earlier version."),
    (
        "segment_changes('name' [, from_version, to_version, raw])",
        "In FROM: each key's net change after `from_version`, through `to_version`. Returns the key, `change` \
         (`entered`, `exited` or `updated`), `version`, `changed_at` and `reason`. `raw => true` lists every change.",
    ),
    (
        "alert_rows()",
        "In FROM, within the DO of an [alert](alerts.md): the rows of the instances that have just begun to fire.",
    ),
    (
        "in_segment('name', key, …)",
        "Whether a key is a current member of a segment. Give one value for each key column.",
    ),
    (
        "hop(time, slide, size)",
        "A row with the start of each window that contains `time`. Windows start every `slide` and last for `size`.",
    ),
]);

/// Expands the macros, and returns the OIDs of the segments, charts and endpoints that they read.
///
/// # Errors
/// 42883 for wrong arguments, 42P01, 42501.
pub(crate) fn expand(ctx: &QueryContext, path: &[String], tree: &mut ast::Query) -> Result<Vec<u32>> {
    let mut pass = Pass { ctx, path, objects: Vec::new() };
    walk::tree_mut(tree, &mut pass).break_value().map_or(Ok(pass.objects), Err)
}

/// Other features register macros too.
fn find_macro(name: &ast::ObjectName) -> Option<&'static str> {
    registry::find_macro(name).filter(|name| NAMES.contains(name))
}

struct Pass<'a> {
    ctx: &'a QueryContext,
    path: &'a [String],
    objects: Vec<u32>,
}

impl VisitorMut for Pass<'_> {
    type Break = Error;

    fn post_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<Error> {
        self.relation(factor).err().map_or(ControlFlow::Continue(()), ControlFlow::Break)
    }

    fn pre_visit_select(&mut self, select: &mut ast::Select) -> ControlFlow<Error> {
        // The column is named after the original function.
        for item in &mut select.projection {
            if let ast::SelectItem::UnnamedExpr(Expr::Function(call)) = item
                && let Some(name) = find_macro(&call.name)
            {
                *item =
                    ast::SelectItem::ExprWithAlias { expr: Expr::Function(call.clone()), alias: ast::Ident::new(name) };
            }
        }
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<Error> {
        self.expression(expr).err().map_or(ControlFlow::Continue(()), ControlFlow::Break)
    }
}

impl Pass<'_> {
    fn relation(&mut self, factor: &mut TableFactor) -> Result<()> {
        self.objects.extend(sightline_plan::chart::named::prepare(self.ctx, self.path, factor)?);
        self.objects.extend(sightline_plan::endpoint::prepare_call(self.ctx, self.path, factor)?);
        self.call_for_version(factor)?;
        let (name, given, alias) = match factor {
            TableFactor::Table { name, args: Some(args), alias, .. } => (name, &args.args, alias),
            TableFactor::Function { name, args, alias, .. } => (name, &*args, alias),
            _ => return Ok(()),
        };
        let Some(name) = find_macro(name).filter(|name| NAMES.contains(name)) else { return Ok(()) };
        let args = arguments(name, given)?;
        let from = match name {
            "hop" => hop(),
            "alert_rows" => self.alert_rows()?,
            "in_segment" => return Err(usage(name)),
            _ => format!("({})", self.versions(name, &args)?),
        };
        let alias = alias.as_ref().map_or_else(|| name.to_string(), ToString::to_string);
        let query = filled(parser::query(&format!("SELECT * FROM {from} {alias}"))?, &args);
        let ast::SetExpr::Select(mut select) = *query.body else {
            return Err(Error::internal("a SELECT is read as something else"));
        };
        *factor = select.from.remove(0).relation;
        Ok(())
    }

    /// Rewrites `vip VERSION AS OF n` as `segment('vip', n) vip`.
    fn call_for_version(&self, factor: &mut TableFactor) -> Result<()> {
        let TableFactor::Table { name, alias, args, version, .. } = factor else { return Ok(()) };
        let Some(TableVersion::VersionAsOf(number)) = version.take_if(|v| matches!(v, TableVersion::VersionAsOf(_)))
        else {
            return Ok(());
        };
        let parts = Vec::from_iter(name.0.iter().filter_map(|part| part.as_ident().map(fold)));
        if find_in(self.ctx, self.path, ObjectKind::Segment, &parts).is_err() {
            return Err(Error::new(SqlState::WRONG_OBJECT_TYPE, format!("\"{}\" is not a segment", parts.join(".")))
                .hint("Only segments have numbered versions. Read a table FOR SYSTEM_TIME AS OF a time."));
        }
        let last = name.0.last().and_then(|part| part.as_ident()).cloned();
        *alias = alias.take().or(last.map(|name| ast::TableAlias { explicit: true, name, columns: vec![], at: None }));
        let given = [Expr::value(ast::Value::SingleQuotedString(name.to_string())), Expr::Nested(Box::new(number))];
        let given = given.map(|value| FunctionArg::Unnamed(FunctionArgExpr::Expr(value)));
        *args = Some(ast::TableFunctionArgs { args: given.into(), settings: None });
        *name = vec![ast::Ident::new("segment")].into();
        Ok(())
    }

    fn expression(&mut self, expr: &mut Expr) -> Result<()> {
        let Expr::Function(ast::Function { name, args: FunctionArguments::List(list), .. }) = expr else {
            return Ok(());
        };
        let Some(name) = find_macro(name) else { return Ok(()) };
        let args = arguments(name, &list.args)?;
        let piece = match name {
            "hop" => hop(),
            "in_segment" => self.in_segment(&args)?,
            _ => return Err(usage(name)),
        };
        *expr = filled(parser::parse_expr(&piece)?, &args);
        Ok(())
    }

    fn in_segment(&mut self, args: &[Option<Expr>]) -> Result<String> {
        let segment = self.segment("in_segment", args)?;
        let (table, key) = (&self.ctx.snapshot.tables[&segment.def.table()].def, segment.key());
        if args.len() != 1 + key.len() {
            return Err(usage("in_segment").detail(format!("The key of the segment is ({}).", key.join(", "))));
        }
        if key.len() == 1 && Members::hold(&table.columns[0].ty) && !is_protected(self.ctx, table) {
            return Ok(format!("{}((SELECT {}({})), {}::bigint)", ident(TEST), ident(LOAD), table.id, argument(1)));
        }
        let (given, key) =
            ((1..args.len()).map(argument).collect::<Vec<_>>(), key.iter().map(|name| ident(name)).collect::<Vec<_>>());
        Ok(format!(
            "(({}) IN (SELECT {} FROM {}))",
            given.join(", "),
            key.join(", "),
            ident(&segment_name(segment.def.id, false))
        ))
    }

    /// The query of `segment()` or `segment_changes()`.
    fn versions(&mut self, name: &str, args: &[Option<Expr>]) -> Result<String> {
        let object = self.segment(name, args)?;
        let (segment, id) = (Segment::of(self.ctx, &object)?, object.def.id);
        if name != "segment" || args[1].is_some() {
            derived::check_history(self.ctx, &object.def)?;
        }
        let version = |n: usize| args[n].as_ref().map(|_| format!("segment_version({id}, {}::bigint)", argument(n)));
        if name == "segment" {
            let now = || format!("SELECT * FROM {}", ident(&segment_name(id, false)));
            return Ok(version(1).map_or_else(now, |version| segment.as_of(&version)));
        }
        let raw = args[3].as_ref().map_or(Ok(false), |raw| raw.to_string().parse()).map_err(|_| usage(name))?;
        Ok(segment.changes(
            &version(1).unwrap_or_else(|| "0".to_string()),
            &version(2).unwrap_or_else(|| i64::MAX.to_string()),
            raw,
        ))
    }

    /// The segment that the first argument names, if the session may read all of it.
    fn segment(&mut self, function: &str, args: &[Option<Expr>]) -> Result<Object> {
        let Some(Some(Expr::Value(value))) = args.first() else { return Err(usage(function)) };
        let name = split_name(&value.clone().into_string().ok_or_else(|| usage(function))?)?;
        let segment = Object::load(&find_in(self.ctx, self.path, ObjectKind::Segment, &name)?[0])?;
        let table = &self.ctx.snapshot.tables[&segment.def.table()].def;
        let read = table.columns.iter().map(|column| column.id);
        authorize(&self.ctx.identity, Action::ReadColumns(table, &read.collect::<Vec<_>>()))?;
        derived::check_session(self.ctx, segment.def.id.0)?;
        // The privilege is checked here and not at the table reference, so the plan must not be reused.
        self.ctx.mark_uncacheable();
        self.objects.push(segment.def.id.0);
        Ok(segment)
    }

    fn alert_rows(&self) -> Result<String> {
        self.ctx.mark_uncacheable();
        let outside = || {
            Error::new(
                SqlState::OBJECT_NOT_IN_PREREQUISITE_STATE,
                "alert_rows() can only be used in the DO of an alert",
            )
        };
        self.ctx.given_named(ALERT_ROWS).map(|_| ident(ALERT_ROWS)).ok_or_else(outside)
    }
}

/// The starts of all windows that contain a time. Windows begin every `slide`, and last for `size`.
fn hop() -> String {
    let (time, slide, size) = (argument(0), format!("{}::interval", argument(1)), argument(2));
    format!("generate_series(time_bucket({slide}, {time} - {size}::interval) + {slide}, {time}, {slide})")
}

/// The names of a function's arguments, and how many are required.
fn signature(function: &str) -> (&'static [&'static str], usize) {
    match function {
        "segment" => (&["name", "version"], 1),
        "segment_changes" => (&["name", "from_version", "to_version", "raw"], 1),
        "in_segment" => (&["name", "key"], 2),
        "hop" => (&["time", "slide", "size"], 3),
        _ => (&[], 0),
    }
}

/// The arguments of a call in the order of its signature.
fn arguments(function: &str, given: &[FunctionArg]) -> Result<Vec<Option<Expr>>> {
    let (names, needed) = signature(function);
    let mut args = vec![None; if function == "in_segment" { given.len().max(needed) } else { names.len() }];
    for (place, argument) in given.iter().enumerate() {
        let (place, value) = match argument {
            FunctionArg::Unnamed(value) => (Some(place), value),
            FunctionArg::Named { name, arg, .. } | FunctionArg::ExprNamed { name: Expr::Identifier(name), arg, .. } => {
                (names.iter().position(|known| *known == fold(name)), arg)
            }
            FunctionArg::ExprNamed { arg, .. } => (None, arg),
        };
        match (place.and_then(|place| args.get_mut(place)), value) {
            (Some(free @ None), FunctionArgExpr::Expr(value)) => *free = Some(value.clone()),
            _ => return Err(usage(function)),
        }
    }
    if args[..needed].iter().all(Option::is_some) { Ok(args) } else { Err(usage(function)) }
}

fn usage(function: &str) -> Error {
    let place = if matches!(function, "in_segment" | "hop") { "" } else { " in FROM" };
    let literal = if function.contains("segment") { "; the name is a string literal" } else { "" };
    Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {function} cannot be called like that"))
        .hint(format!("Use {function}({}){place}{literal}.", signature(function).0.join(", ")))
}

fn argument(n: usize) -> String {
    ident(&format!("{ARGUMENT}{n}"))
}

/// Substitutes the arguments into an expansion.
fn filled<T: VisitMut>(mut piece: T, args: &[Option<Expr>]) -> T {
    let _: ControlFlow<()> = walk::expressions_mut(&mut piece, |expr| {
        if let Expr::Identifier(name) = expr
            && let Some(Some(value)) =
                name.value.strip_prefix(ARGUMENT).and_then(|n| args.get(n.parse::<usize>().ok()?))
        {
            *expr = value.clone();
        }
        ControlFlow::Continue(())
    });
    piece
}
