//! Finds the routines that a name may mean.

use std::ops::ControlFlow;

use sightline_storage::catalog::{SchemaDef, TenantCatalog, ViewDef};
use sightline_syntax::parser;
use sightline_syntax::walk;
use sightline_syntax::words::{fold, name_parts};
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::SchemaId;
use sqlparser::ast::{ArrayElemTypeDef, DataType, Expr, ObjectName, Query, TableFactor, Visit, Visitor};
use sqlparser::tokenizer::Span;

use super::{BoundCall, RECORD, Routine, RoutineBody, format_type, has_routines, is_polymorphic};
use crate::authorize::{Action, authorize};
use crate::catalog::type_by_name;
use crate::query::{QueryContext, Relation};
use crate::registry::{self, ExtensionPoint};
use crate::relation_call::crosstab;
use crate::resolve::resolve_relation;
use crate::user_types::{find_value_type, row_type};

/// These look like calls, but are syntax.
const KEYWORDS: [&str; 7] = ["array", "coalesce", "greatest", "grouping", "least", "nullif", "row"];

/// Which routines a text may call. Stored SQL must never find one that was created to take over a name in it.
#[derive(Clone, Debug, Default)]
pub enum Lookup {
    /// A statement's own text: those in the schemas that the session may use.
    #[default]
    Session,
    /// A stored query: only those that it called when it was created.
    Recorded(Vec<u32>),
    /// A stored expression, which has no search path: only those that are named with their schema.
    Qualified,
}

/// Returns where a query calls routines, and their OIDs. Only the analysis can choose among overloads.
pub struct CallResolver(pub ResolveCalls);

pub type ResolveCalls = fn(&QueryContext, &Lookup, &Query) -> Vec<(Span, u32)>;

impl ExtensionPoint for CallResolver {}

/// Where a query calls routines, and their OIDs.
pub fn list_calls(ctx: &QueryContext, lookup: &Lookup, query: &Query) -> Vec<(Span, u32)> {
    match has_routines(&ctx.snapshot.catalog) {
        true => registry::entries::<CallResolver>().iter().flat_map(|found| (found.0)(ctx, lookup, query)).collect(),
        false => Vec::new(),
    }
}

fn check_usage(ctx: &QueryContext, lookup: &Lookup, schema: &SchemaDef) -> Result<()> {
    match lookup {
        // The check of unique keys embeds the stored expressions of indexes.
        Lookup::Session if ctx.written.is_none() => authorize(&ctx.identity, Action::UseSchema(schema)).map(drop),
        _ => Ok(()),
    }
}

/// The routines that a call of this name may mean, in the order of the search path.
///
/// # Errors
/// 42501 for a named schema that the session may not use; XX001.
pub fn list_candidates(ctx: &QueryContext, lookup: &Lookup, name: &ObjectName) -> Result<Vec<Routine>> {
    let (catalog, mut found) = (&ctx.snapshot.catalog, Vec::new());
    if !has_routines(catalog) {
        return Ok(found);
    }
    if let Some(call) = BoundCall::of(name) {
        let routine = Routine::get(catalog, call.oid)?;
        catalog.schema(SchemaId(routine.schema)).map_or(Ok(()), |schema| check_usage(ctx, lookup, schema))?;
        return Ok(vec![routine]);
    }
    let parts = name_parts(name).unwrap_or_default();
    let parts = match parts.as_slice() {
        [tenant, rest @ ..] if rest.len() == 2 && *tenant == ctx.identity.tenant_name => rest,
        all => all,
    };
    match parts {
        [name] if KEYWORDS.contains(&name.as_str()) || matches!(lookup, Lookup::Qualified) || ctx.written.is_some() => {
        }
        [name] => {
            for schema in ctx.search_path().iter().filter_map(|schema| catalog.schemas.get(schema)) {
                let overloads = Routine::list_overloads(catalog, schema.id.0, name)?;
                if !overloads.is_empty() && check_usage(ctx, lookup, schema).is_ok() {
                    found.extend(overloads);
                }
            }
        }
        [schema, name] => {
            if let Some(schema) = catalog.schemas.get(schema) {
                check_usage(ctx, lookup, schema)?;
                found = Routine::list_overloads(catalog, schema.id.0, name)?;
            }
        }
        _ => {}
    }
    if let Lookup::Recorded(oids) = lookup {
        found.retain(|routine| oids.contains(&routine.id));
    }
    Ok(found)
}

/// Whether its bare name and input types find a routine.
pub fn is_visible(ctx: &QueryContext, routine: &Routine) -> bool {
    let catalog = &ctx.snapshot.catalog;
    let path = ctx.search_path();
    let schemas = path.iter().filter_map(|schema| catalog.schemas.get(schema));
    let mut usable = schemas.filter(|schema| check_usage(ctx, &Lookup::Session, schema).is_ok());
    let key = super::format_key(&routine.name, routine.list_input_types());
    let first = usable.find(|schema| catalog.definitions.get(super::KIND, schema.id.0, &key).is_some());
    first.is_some_and(|schema| schema.id.0 == routine.schema)
}

/// The OID of a type in a signature: a built-in, user-defined or polymorphic type, `record`, or the row type of a relation.
///
/// # Errors
/// 42704, 3F000.
pub fn resolve_type(ctx: &QueryContext, ty: &DataType) -> Result<u32> {
    let (element, is_array) = match ty {
        DataType::Array(ArrayElemTypeDef::SquareBracket(element, _)) => (element.as_ref(), true),
        other => (other, false),
    };
    find_value_type(ctx, ty).map(|ty| ty.oid()).or_else(|error| {
        let DataType::Custom(name, _) = element else { return Err(error) };
        let pseudo = name.0.last().and_then(|part| part.as_ident()).and_then(|name| type_by_name(&fold(name)));
        if let Some(oid) = pseudo.filter(|oid| !is_array && (is_polymorphic(*oid) || *oid == RECORD)) {
            return Ok(oid);
        }
        let relation = resolve_relation(ctx, name).ok().filter(|found| !matches!(found, Relation::Sequence(_)));
        let rows = relation.and_then(|relation| row_type(ctx, &relation)).ok_or(error)?;
        Ok(if is_array { rows.array_oid() } else { rows.oid() })
    })
}

/// The routine with this name and these input types. Without types the name must be unique.
///
/// # Errors
/// 42883, 42725, 42704, 42501.
pub fn find_signature(ctx: &QueryContext, name: &ObjectName, types: Option<&[u32]>) -> Result<Routine> {
    let (candidates, shown) = (list_candidates(ctx, &Lookup::Session, name)?, name_parts(name)?.join("."));
    if let Some(types) = types {
        let found = candidates.into_iter().find(|routine| routine.list_input_types().eq(types.iter().copied()));
        return found.ok_or_else(|| {
            let types = types.iter().map(|ty| format_type(ctx, *ty)).collect::<Vec<_>>().join(", ");
            Error::new(SqlState::UNDEFINED_FUNCTION, format!("function {shown}({types}) does not exist"))
        });
    }
    let mut candidates = candidates.into_iter();
    let missing = || Error::new(SqlState::UNDEFINED_FUNCTION, format!("could not find a function named \"{shown}\""));
    let first = candidates.next().ok_or_else(missing)?;
    if candidates.all(|other| other.list_input_types().eq(first.list_input_types())) {
        return Ok(first);
    }
    Err(Error::new(SqlState::AMBIGUOUS_FUNCTION, format!("function name \"{shown}\" is not unique"))
        .hint("Specify the argument list to select the function unambiguously."))
}

/// Shows `each` the name of every function that a tree calls, in expressions and in FROM.
pub fn visit_call_names(tree: &impl Visit, each: &mut dyn FnMut(&ObjectName)) {
    struct Names<'a>(&'a mut dyn FnMut(&ObjectName));
    impl Visitor for Names<'_> {
        type Break = ();

        fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<()> {
            if let Expr::Function(call) = expr {
                (self.0)(&call.name);
            }
            ControlFlow::Continue(())
        }

        fn pre_visit_table_factor(&mut self, factor: &TableFactor) -> ControlFlow<()> {
            if let TableFactor::Table { name, args: Some(_), .. } | TableFactor::Function { name, .. } = factor {
                (self.0)(name);
            }
            ControlFlow::Continue(())
        }
    }
    let _: ControlFlow<()> = walk::tree(tree, &mut Names(each));
}

/// The schemas in which a name may be found under any search path, and its last part.
fn list_possible_schemas(catalog: &TenantCatalog, name: &ObjectName) -> (Vec<SchemaId>, String) {
    let mut parts = name_parts(name).unwrap_or_default();
    let (name, schema) = (parts.pop().unwrap_or_default(), parts.pop());
    let schemas = catalog.schemas.values().filter(|def| schema.as_ref().is_none_or(|schema| *schema == def.name));
    (schemas.map(|def| def.id).collect(), name)
}

/// The routines that a tree may call under any search path.
fn list_possible_calls(catalog: &TenantCatalog, tree: &impl Visit) -> Vec<u32> {
    let mut oids = Vec::new();
    visit_call_names(tree, &mut |name| {
        oids.extend(BoundCall::of(name).map(|call| call.oid));
        let (schemas, name) = list_possible_schemas(catalog, name);
        let overloads = schemas.iter().filter_map(|schema| Routine::list_overloads(catalog, schema.0, &name).ok());
        oids.extend(overloads.flatten().map(|routine| routine.id));
    });
    oids
}

/// The relations and routines that a routine may read, whatever the search path of its caller. Empty for any other OID.
pub fn list_possible_reads(catalog: &TenantCatalog, oid: u32) -> Vec<u32> {
    let Ok(Some(routine)) = Routine::find(catalog, oid) else { return Vec::new() };
    let mut oids = routine.reads;
    let RoutineBody::Text(text) = &routine.body else { return oids };
    for statement in parser::parse(text).unwrap_or_default() {
        let parser::Body::Query(query) = &statement.body else { continue };
        oids.extend(list_possible_names(catalog, query));
        oids.extend(list_crosstab_reads(catalog, query));
    }
    oids
}

/// What a view depends on, and what its calls of `crosstab` may read: their names are looked up only when they run.
pub fn list_view_reads(catalog: &TenantCatalog, view: &ViewDef) -> Vec<u32> {
    // A Unicode escape can spell the name too.
    let text = view.query.to_ascii_lowercase();
    let query =
        (text.contains(crosstab::NAME) || text.contains("u&")).then(|| parser::query(&view.query).ok()).flatten();
    view.depends_on.iter().copied().chain(query.iter().flat_map(|query| list_crosstab_reads(catalog, query))).collect()
}

fn list_crosstab_reads(catalog: &TenantCatalog, query: &Query) -> Vec<u32> {
    crosstab::list_queries(query).iter().flat_map(|inner| list_possible_names(catalog, inner)).collect()
}

/// The relations and routines that a query may name under any search path.
fn list_possible_names(catalog: &TenantCatalog, query: &Query) -> Vec<u32> {
    let mut oids = list_possible_calls(catalog, query);
    let _: ControlFlow<()> = walk::relations(query, |name| {
        let (schemas, name) = list_possible_schemas(catalog, name);
        for key in schemas.into_iter().map(|schema| (schema, name.clone())) {
            oids.extend(catalog.tables.get(&key).map(|table| table.id.0));
            oids.extend(catalog.views.get(&key).map(|view| view.id.0));
        }
        oids.extend(catalog.objects.values().filter(|def| def.name == name).map(|def| def.id.0));
        ControlFlow::Continue(())
    });
    oids
}

/// Refuses routines in an argument of a chart or endpoint, where they would run with its owner's rights.
///
/// # Errors
/// 0A000.
pub fn refuse_calls(ctx: &QueryContext, argument: &Expr) -> Result<()> {
    let catalog = &ctx.snapshot.catalog;
    if !has_routines(catalog) || list_possible_calls(catalog, argument).is_empty() {
        return Ok(());
    }
    Err(Error::unsupported("an argument of a chart or endpoint cannot call a user-defined function"))
}
