//! User-defined functions and aggregates in PostgreSQL's catalog: their rows, and their definitions as SQL.

pub mod users;

use arrow::array::RecordBatch;
use arrow::compute::concat_batches;
use sightline_analysis::printed;
use sightline_context::catalog::relation::Relation;
use sightline_context::catalog::rows::{Rows, Value};
use sightline_context::catalog::{access, deparse, fixed, names, pg_proc, qualified, signatures};
use sightline_context::query::QueryContext;
use sightline_context::routine::{
    Aggregate, Lookup, Parameter, Polymorphism, Routine, RoutineBody, WASM_LANGUAGE_OID, find_signature, find_type,
    format_type, has_routines, list_candidates, resolve_type,
};
use sightline_storage::catalog::ViewDef;
use sightline_syntax::parser::{self, feature::routine::RoutineStatement};
use sightline_types::error::Result;
use sightline_types::ids::{RoleId, SUPERUSER};
use sightline_types::keywords::quote_ident;
use sightline_types::routine::{ParallelSafety, ParameterMode, Volatility};
use sightline_types::sql_type::SqlType;
use sqlparser::ast::{Ident, ObjectName};

/// `pg_class.oid` of `pg_proc`.
pub(crate) const PG_PROC: u32 = 1255;
const INTERNAL_LANGUAGE: u32 = 12;
const SQL_LANGUAGE: u32 = 14;
const DEFAULT_COST: f64 = 100.0;
const DEFAULT_ROWS: f64 = 1000.0;

pub(crate) fn find(ctx: &QueryContext, oid: Option<u32>) -> Option<Routine> {
    Routine::find(&ctx.snapshot.catalog, oid?).ok()?
}

fn quote_literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

pub(crate) fn format_default(ctx: &QueryContext, parameter: &Parameter) -> Option<String> {
    let text = parameter.default.as_deref()?;
    Some(find_type(ctx, parameter.ty).map_or_else(|_| text.to_owned(), |ty| deparse::shown(ctx, text, &ty)))
}

fn format_parameter(ctx: &QueryContext, parameter: &Parameter, has_default: bool) -> String {
    let mode = match parameter.mode {
        ParameterMode::In | ParameterMode::Table => "",
        ParameterMode::Out => "OUT ",
        ParameterMode::InOut => "INOUT ",
        ParameterMode::Variadic => "VARIADIC ",
    };
    let name = if parameter.name.is_empty() { String::new() } else { format!("{} ", quote_ident(&parameter.name)) };
    let default = format_default(ctx, parameter).filter(|_| has_default).map(|text| format!(" DEFAULT {text}"));
    format!("{mode}{name}{}{}", format_type(ctx, parameter.ty), default.unwrap_or_default())
}

/// `pg_get_function_arguments`, or without defaults `pg_get_function_identity_arguments`.
pub fn format_arguments(ctx: &QueryContext, routine: &Routine, has_defaults: bool) -> String {
    let listed = routine.parameters.iter().filter(|parameter| parameter.mode != ParameterMode::Table);
    listed.map(|parameter| format_parameter(ctx, parameter, has_defaults)).collect::<Vec<_>>().join(", ")
}

/// `pg_get_function_result`.
pub fn format_result(ctx: &QueryContext, routine: &Routine) -> String {
    let columns = routine.parameters.iter().filter(|parameter| parameter.mode == ParameterMode::Table);
    let columns = columns.map(|column| format_parameter(ctx, column, false)).collect::<Vec<_>>();
    match (columns.is_empty(), routine.returns_set) {
        (false, _) => format!("TABLE({})", columns.join(", ")),
        (true, true) => format!("SETOF {}", format_type(ctx, routine.result)),
        (true, false) => format_type(ctx, routine.result),
    }
}

/// `pg_get_function_sqlbody`: a body in standard syntax, with the names that the session needs.
pub(crate) fn format_standard_body(ctx: &QueryContext, routine: &Routine) -> Option<String> {
    let qualify = |view: ViewDef| qualified::query(ctx, &view);
    match &routine.body {
        RoutineBody::Atomic(query) => Some(format!("BEGIN ATOMIC\n {};\nEND", qualify(routine.to_view(query.clone())))),
        RoutineBody::Return(expr) => {
            let name_type = |input: &Parameter| Some((input.name.clone(), find_type(ctx, input.ty).ok()?));
            let inputs = routine.list_inputs().filter_map(name_type).collect::<Vec<(String, SqlType)>>();
            let parsed = parser::parse_expr(expr).ok().filter(|_| routine.reads.is_empty());
            let text = parsed.and_then(|parsed| printed(&parsed, &inputs, false));
            let text = text.map(|text| qualified::types(ctx, &routine.search_path, &text)).unwrap_or_else(|| {
                let query = qualify(routine.to_view(format!("SELECT {expr}")));
                query.strip_prefix("SELECT ").unwrap_or(expr).to_owned()
            });
            Some(format!("RETURN {text}"))
        }
        RoutineBody::Text(_) | RoutineBody::Wasm { .. } | RoutineBody::Aggregate(_) => None,
    }
}

fn find_module_text(ctx: &QueryContext, routine: &Routine) -> Option<String> {
    routine.find_module(&ctx.snapshot.catalog).map(|module| String::from_utf8_lossy(&module.value).into_owned())
}

/// `pg_proc.prosrc`.
pub(crate) fn find_source(routine: &Routine) -> String {
    match &routine.body {
        RoutineBody::Text(text) | RoutineBody::Wasm { export: text } => text.clone(),
        RoutineBody::Return(_) | RoutineBody::Atomic(_) => String::new(),
        RoutineBody::Aggregate(_) => "aggregate_dummy".to_owned(),
    }
}

fn format_attributes(routine: &Routine) -> String {
    let attributes = &routine.attributes;
    let words = [
        (attributes.volatility != Volatility::Volatile).then(|| attributes.volatility.name().to_uppercase()),
        (attributes.parallel != ParallelSafety::Unsafe)
            .then(|| format!("PARALLEL {}", attributes.parallel.name().to_uppercase())),
        attributes.is_strict.then(|| "STRICT".to_owned()),
        attributes.is_leakproof.then(|| "LEAKPROOF".to_owned()),
        attributes.cost.filter(|cost| *cost != DEFAULT_COST).map(|cost| format!("COST {cost}")),
        attributes.rows.filter(|rows| *rows != DEFAULT_ROWS).map(|rows| format!("ROWS {rows}")),
    ];
    let words = words.into_iter().flatten().collect::<Vec<_>>();
    let mut text = if words.is_empty() { String::new() } else { format!(" {}\n", words.join(" ")) };
    if let Some(path) = &attributes.search_path {
        let schemas = path.iter().map(|schema| quote_literal(schema)).collect::<Vec<_>>();
        text.push_str(&format!(" SET search_path TO {}\n", schemas.join(", ")));
    }
    text
}

/// The statement that creates a function or an aggregate.
pub fn format_definition(ctx: &QueryContext, routine: &Routine) -> String {
    let (name, arguments) =
        (routine.format_qualified_name(&ctx.snapshot.catalog), format_arguments(ctx, routine, true));
    let body = match &routine.body {
        RoutineBody::Aggregate(aggregate) => {
            let arguments = if arguments.is_empty() { "*" } else { arguments.as_str() };
            return format!("CREATE OR REPLACE AGGREGATE {name}({arguments}) ({})", format_options(ctx, aggregate));
        }
        RoutineBody::Text(text) => {
            let mut tag = "$function".to_owned();
            while text.contains(&tag) {
                tag.push('x');
            }
            format!("AS {tag}${text}{tag}$")
        }
        RoutineBody::Wasm { export } => {
            format!("AS '{}', {}", find_module_text(ctx, routine).unwrap_or_default(), quote_literal(export))
        }
        RoutineBody::Return(_) | RoutineBody::Atomic(_) => format_standard_body(ctx, routine).unwrap_or_default(),
    };
    let (result, language, attributes) = (format_result(ctx, routine), routine.language(), format_attributes(routine));
    format!(
        "CREATE OR REPLACE FUNCTION {name}({arguments})\n RETURNS {result}\n LANGUAGE {language}\n{attributes}{body}\n"
    )
}

fn format_options(ctx: &QueryContext, aggregate: &Aggregate) -> String {
    let options = [
        Some(format!("SFUNC = {}", format_regproc(ctx, aggregate.transition))),
        Some(format!("STYPE = {}", format_type(ctx, aggregate.state))),
        aggregate.initial.as_deref().map(|initial| format!("INITCOND = {}", quote_literal(initial))),
        aggregate.finish.map(|oid| format!("FINALFUNC = {}", format_regproc(ctx, oid))),
        aggregate.combine.map(|oid| format!("COMBINEFUNC = {}", format_regproc(ctx, oid))),
    ];
    options.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// How `regproc` prints any function: with its schema unless its name alone finds it.
pub(crate) fn format_regproc(ctx: &QueryContext, oid: u32) -> String {
    let Some(routine) = find(ctx, Some(oid)) else { return names::regproc_out(oid) };
    let name = ObjectName::from(vec![Ident::with_quote('"', &routine.name)]);
    match list_candidates(ctx, &Lookup::Session, &name).as_deref() {
        Ok([only]) if only.id == oid => quote_ident(&routine.name).into_owned(),
        _ => routine.format_qualified_name(&ctx.snapshot.catalog),
    }
}

/// How `regprocedure` prints any function.
pub(crate) fn format_regprocedure(ctx: &QueryContext, oid: u32) -> String {
    find(ctx, Some(oid)).map_or_else(|| signatures::regprocedure_out(oid), |routine| routine.format_signature(ctx))
}

/// The routine that `name` or `name(types)` means, if the text is such a signature and no built-in function's.
fn parse_signature(ctx: &QueryContext, text: &str, has_types: bool) -> Option<Result<u32>> {
    let statements =
        has_routines(&ctx.snapshot.catalog).then(|| parser::parse(&format!("DROP ROUTINE {text}")))?.ok()?;
    let parser::Body::Feature(statement) = &statements.first()?.body else { return None };
    let RoutineStatement::Drop { targets, .. } = statement.downcast::<RoutineStatement>()? else { return None };
    let [(name, types)] = targets.as_slice() else { return None };
    if types.is_some() != has_types || list_candidates(ctx, &Lookup::Session, name).ok()?.is_empty() {
        return None;
    }
    let resolve = |types: &Vec<_>| types.iter().map(|ty| resolve_type(ctx, ty)).collect::<Result<Vec<_>>>();
    let types = types.as_ref().map(resolve).transpose();
    Some(types.and_then(|types| find_signature(ctx, name, types.as_deref())).map(|routine| routine.id))
}

/// `text::regproc`.
pub(crate) fn parse_regproc(ctx: &QueryContext, text: &str) -> Result<u32> {
    parse_signature(ctx, text, false).unwrap_or_else(|| names::regproc_in(text))
}

/// `text::regprocedure`.
pub(crate) fn parse_regprocedure(ctx: &QueryContext, text: &str) -> Result<u32> {
    match parse_signature(ctx, text, true) {
        Some(Ok(oid)) => Ok(oid),
        _ => signatures::regprocedure_in(ctx, text),
    }
}

fn find_variadic_element(ctx: &QueryContext, routine: &Routine) -> u32 {
    let Some(variadic) = routine.list_inputs().find(|input| input.mode == ParameterMode::Variadic) else { return 0 };
    match find_type(ctx, variadic.ty) {
        Ok(SqlType::Array(element)) => element.oid(),
        _ if variadic.ty == Polymorphism::ANYARRAY => Polymorphism::ANYELEMENT,
        _ => Polymorphism::ANYCOMPATIBLE,
    }
}

const PROC_COLUMNS: [&str; 27] = [
    "oid",
    "proname",
    "pronamespace",
    "proowner",
    "prolang",
    "procost",
    "prorows",
    "provariadic",
    "prokind",
    "proleakproof",
    "proisstrict",
    "proretset",
    "provolatile",
    "proparallel",
    "pronargs",
    "pronargdefaults",
    "prorettype",
    "proargtypes",
    "proallargtypes",
    "proargmodes",
    "proargnames",
    "proargdefaults",
    "prosrc",
    "probin",
    "prosqlbody",
    "proconfig",
    "proacl",
];

/// `pg_proc`: the built-in functions and the tenant's own.
pub(crate) fn build_procs(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, PROC_COLUMNS);
    for routine in Routine::list(&ctx.snapshot.catalog)? {
        let (all, attributes) = (&routine.parameters, &routine.attributes);
        let (language, cost, kind) = match routine.body {
            RoutineBody::Aggregate(_) => (INTERNAL_LANGUAGE, 1.0, "a"),
            RoutineBody::Wasm { .. } => (WASM_LANGUAGE_OID, DEFAULT_COST, "f"),
            _ => (SQL_LANGUAGE, DEFAULT_COST, "f"),
        };
        let has_modes = all.iter().any(|parameter| parameter.mode != ParameterMode::In);
        let has_names = all.iter().any(|parameter| !parameter.name.is_empty());
        let defaults = all.iter().filter_map(|parameter| format_default(ctx, parameter)).collect::<Vec<_>>();
        let format_path = |path: &Vec<String>| {
            vec![format!("search_path={}", path.iter().map(|s| quote_ident(s)).collect::<Vec<_>>().join(", "))]
        };
        rows.push([
            routine.id.into(),
            (&routine.name).into(),
            routine.schema.into(),
            routine.owner.into(),
            language.into(),
            Value::Float(attributes.cost.unwrap_or(cost)),
            Value::Float(attributes.rows.unwrap_or(if routine.returns_set { DEFAULT_ROWS } else { 0.0 })),
            find_variadic_element(ctx, &routine).into(),
            kind.into(),
            attributes.is_leakproof.into(),
            attributes.is_strict.into(),
            routine.returns_set.into(),
            attributes.volatility.name()[..1].to_owned().into(),
            attributes.parallel.name()[..1].to_owned().into(),
            i64::try_from(routine.list_inputs().count()).ok().into(),
            i64::try_from(defaults.len()).ok().into(),
            routine.result.into(),
            routine.list_input_types().collect::<Vec<_>>().into(),
            has_modes.then(|| all.iter().map(|parameter| parameter.ty).collect::<Vec<_>>()).into(),
            has_modes.then(|| all.iter().map(|parameter| parameter.mode.code()).collect::<Vec<_>>()).into(),
            has_names.then(|| all.iter().map(|parameter| parameter.name.clone()).collect::<Vec<_>>()).into(),
            (!defaults.is_empty()).then(|| defaults.join(", ")).into(),
            find_source(&routine).into(),
            find_module_text(ctx, &routine).into(),
            routine.find_query().filter(|_| !matches!(routine.body, RoutineBody::Text(_))).into(),
            attributes.search_path.as_ref().map(format_path).into(),
            access::of_object(ctx, routine.id, RoleId(routine.owner)),
        ]);
    }
    Ok(concat_batches(&relation.arrow, [&pg_proc::build(ctx, relation)?, &rows.finish()?])?)
}

pub(crate) fn build_aggregates(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let names = [
        "aggfnoid",
        "aggkind",
        "aggtransfn",
        "aggfinalfn",
        "aggcombinefn",
        "aggfinalmodify",
        "aggmfinalmodify",
        "aggtranstype",
        "agginitval",
    ];
    let mut rows = Rows::new(relation, names);
    for routine in Routine::list(&ctx.snapshot.catalog)? {
        let Some(aggregate) = routine.as_aggregate() else { continue };
        rows.push([
            routine.id.into(),
            "n".into(),
            aggregate.transition.into(),
            aggregate.finish.unwrap_or(0).into(),
            aggregate.combine.unwrap_or(0).into(),
            "r".into(),
            "r".into(),
            aggregate.state.into(),
            aggregate.initial.clone().into(),
        ]);
    }
    Ok(concat_batches(&relation.arrow, [&fixed::rows(relation)?, &rows.finish()?])?)
}

/// `pg_language`. It lists `wasm` only while a function uses it, and not as a procedural language, which a dump would create.
pub(crate) fn build_languages(ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(relation, ["oid", "lanname", "lanowner", "lanpltrusted"]);
    if Routine::list(&ctx.snapshot.catalog)?.iter().any(|routine| matches!(routine.body, RoutineBody::Wasm { .. })) {
        rows.push([WASM_LANGUAGE_OID.into(), "wasm".into(), SUPERUSER.0.into(), true.into()]);
    }
    Ok(concat_batches(&relation.arrow, [&fixed::rows(relation)?, &rows.finish()?])?)
}
