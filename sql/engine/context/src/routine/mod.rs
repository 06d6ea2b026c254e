//! User-defined functions and aggregates as the catalog stores them.
//!
//! A routine is a definition of its schema, named by its name and input types. Types are stored as OIDs, without modifiers.

mod call;
mod lookup;

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sightline_storage::catalog::{Definition, TenantCatalog, ViewDef};
use sightline_storage::command::Op;
use sightline_syntax::words::qualified_ident;
use sightline_types::error::{Error, Result, SqlState};
use sightline_types::ids::{RoleId, SchemaId, TableId, ViewId};
use sightline_types::keywords::{quote_ident, quote_qualified};
use sightline_types::privileges::{Grantable, Privileges, denied};
use sightline_types::routine::{ParallelSafety, ParameterMode, Volatility};
use sightline_types::sql_type::{SqlType, TypeName};

pub use self::call::{BoundCall, CallForm, Polymorphism, is_polymorphic};
pub use self::lookup::{
    CallResolver, Lookup, ResolveCalls, find_signature, is_visible, list_calls, list_candidates, list_possible_reads,
    list_view_reads, refuse_calls, resolve_type, visit_call_names,
};
use crate::authorize::privileges::{Object, has};
use crate::authorize::{Action, Allowed, authorize};
use crate::catalog::pg_type;
use crate::identity::Identity;
use crate::query::{QueryContext, Relation};
use crate::stored::{decode_value, encode_value};
use crate::user_types::row_type;

const KIND: &str = "routine";
/// The module of a WebAssembly function, in base64. It is a definition of its own, so that looking a function up stays cheap.
pub const MODULE_KIND: &str = "wasm module";
/// `pg_type.oid` of `record`.
pub const RECORD: u32 = 2249;
/// `pg_language.oid` of `wasm`.
pub const WASM_LANGUAGE_OID: u32 = 15451;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Routine {
    /// 0 until it is stored.
    #[serde(skip)]
    pub id: u32,
    pub schema: u32,
    pub name: String,
    pub owner: u32,
    pub parameters: Vec<Parameter>,
    /// [`RECORD`] if it has several output parameters.
    pub result: u32,
    pub returns_set: bool,
    pub body: RoutineBody,
    pub attributes: Attributes,
    /// That of its creation, for its defaults and for a body in standard syntax.
    pub search_path: Vec<String>,
    /// The relations, routines and types that its defaults, its support functions and a body in standard syntax name.
    pub reads: Vec<u32>,
    pub comment: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Parameter {
    /// Empty if it has none.
    pub name: String,
    pub mode: ParameterMode,
    pub ty: u32,
    pub default: Option<String>,
}

/// What ALTER FUNCTION can change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Attributes {
    pub volatility: Volatility,
    pub parallel: ParallelSafety,
    pub is_strict: bool,
    pub is_leakproof: bool,
    pub cost: Option<f64>,
    pub rows: Option<f64>,
    /// `SET search_path`.
    pub search_path: Option<Vec<String>>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum RoutineBody {
    /// A string. Its names are looked up at each call.
    Text(String),
    /// The expression of RETURN.
    Return(String),
    /// The query in BEGIN ATOMIC.
    Atomic(String),
    Wasm {
        export: String,
    },
    Aggregate(Aggregate),
}

/// The support functions are routines or built-in functions, by OID.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Aggregate {
    pub state: u32,
    pub transition: u32,
    pub combine: Option<u32>,
    pub finish: Option<u32>,
    pub initial: Option<String>,
}

/// Whether the tenant has any routine.
pub fn has_routines(catalog: &TenantCatalog) -> bool {
    catalog.definitions.list_kind(KIND).next().is_some()
}

pub fn is_routine(catalog: &TenantCatalog, oid: u32) -> bool {
    catalog.definitions.get_by_id(oid).is_some_and(|definition| definition.kind == KIND)
}

/// The built-in or user-defined type with this OID.
///
/// # Errors
/// 42704 for a pseudo-type, or one that is gone.
pub fn find_type(ctx: &QueryContext, oid: u32) -> Result<SqlType> {
    let catalog = &ctx.snapshot.catalog;
    let wrap = |ty: SqlType, is_array: bool| if is_array { SqlType::Array(Box::new(ty)) } else { ty };
    let of_user = || {
        let def = catalog.types.values().find(|def| def.id.0 == oid || def.array.0 == oid)?;
        Some(wrap(catalog.sql_type(def), def.id.0 != oid))
    };
    let of_rows = || {
        let (relation, is_array) = TypeName::relation_of_rows(oid)?;
        let table = catalog.table(TableId(relation)).cloned().map(Relation::Table);
        let relation = table.or_else(|| catalog.view(ViewId(relation)).cloned().map(Relation::View))?;
        Some(wrap(row_type(ctx, &relation)?, is_array))
    };
    let found = SqlType::from_oid(oid).or_else(of_user).or_else(of_rows);
    found
        .ok_or_else(|| Error::new(SqlState::UNDEFINED_OBJECT, format!("type {} does not exist", format_type(ctx, oid))))
}

/// A type as the session would write it.
pub fn format_type(ctx: &QueryContext, oid: u32) -> String {
    pg_type::format_in(ctx, oid, None).unwrap_or_else(|| oid.to_string())
}

fn format_key(name: &str, types: impl Iterator<Item = u32>) -> String {
    format!("{name}({})", types.map(|ty| ty.to_string()).collect::<Vec<_>>().join(","))
}

impl Routine {
    fn load(definition: &Definition) -> Result<Routine> {
        Ok(Routine { id: definition.id, ..decode_value(&definition.value)? })
    }

    /// # Errors
    /// XX001 if it is damaged.
    pub fn find(catalog: &TenantCatalog, oid: u32) -> Result<Option<Routine>> {
        let definition = catalog.definitions.get_by_id(oid).filter(|definition| definition.kind == KIND);
        definition.map(|definition| Routine::load(definition)).transpose()
    }

    /// # Errors
    /// 42883 if there is none; XX001.
    pub fn get(catalog: &TenantCatalog, oid: u32) -> Result<Routine> {
        let missing = || Error::new(SqlState::UNDEFINED_FUNCTION, format!("function with OID {oid} does not exist"));
        Routine::find(catalog, oid)?.ok_or_else(missing)
    }

    /// All routines of the tenant, by schema and name.
    ///
    /// # Errors
    /// XX001.
    pub fn list(catalog: &TenantCatalog) -> Result<Vec<Routine>> {
        catalog.definitions.list_kind(KIND).map(|definition| Routine::load(definition)).collect()
    }

    /// The overloads of a name in one schema.
    ///
    /// # Errors
    /// XX001.
    pub fn list_overloads(catalog: &TenantCatalog, schema: u32, name: &str) -> Result<Vec<Routine>> {
        let prefix = format!("{name}(");
        let found = catalog.definitions.list_prefixed(KIND, schema, &prefix);
        // Another name may itself contain the prefix.
        let found = found.filter(|definition| !definition.name[prefix.len()..].contains('('));
        found.map(|definition| Routine::load(definition)).collect()
    }

    /// The stored routine with the schema, name and input types of this one.
    ///
    /// # Errors
    /// XX001.
    pub fn find_namesake(&self, catalog: &TenantCatalog) -> Result<Option<Routine>> {
        let key = format_key(&self.name, self.list_input_types());
        catalog.definitions.get(KIND, self.schema, &key).map(|definition| Routine::load(definition)).transpose()
    }

    /// The operation that creates it, or replaces the routine with its OID.
    pub fn put(&self, catalog: &TenantCatalog) -> Op {
        let key = format_key(&self.name, self.list_input_types());
        let version = catalog.definitions.get_by_id(self.id).map_or(0, |old| old.version);
        Op::PutDefinition(Definition {
            id: self.id,
            version,
            ..Definition::new(KIND, self.schema, &key, encode_value(self))
        })
    }

    pub fn find_module<'a>(&self, catalog: &'a TenantCatalog) -> Option<&'a Arc<Definition>> {
        catalog.definitions.get(MODULE_KIND, self.id, "")
    }

    pub fn list_inputs(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters.iter().filter(|parameter| parameter.mode.is_input())
    }

    pub fn list_input_types(&self) -> impl Iterator<Item = u32> {
        self.list_inputs().map(|parameter| parameter.ty)
    }

    pub fn list_outputs(&self) -> impl Iterator<Item = &Parameter> {
        self.parameters.iter().filter(|parameter| parameter.mode.is_output())
    }

    pub fn as_aggregate(&self) -> Option<&Aggregate> {
        if let RoutineBody::Aggregate(aggregate) = &self.body { Some(aggregate) } else { None }
    }

    pub fn noun(&self) -> &'static str {
        if self.as_aggregate().is_some() { "aggregate" } else { "function" }
    }

    pub fn language(&self) -> &'static str {
        match self.body {
            RoutineBody::Text(_) | RoutineBody::Return(_) | RoutineBody::Atomic(_) => "sql",
            RoutineBody::Wasm { .. } => "wasm",
            RoutineBody::Aggregate(_) => "internal",
        }
    }

    /// The types of its parameters, its result and its state.
    pub fn list_types(&self) -> impl Iterator<Item = u32> {
        let state = self.as_aggregate().map(|aggregate| aggregate.state);
        self.parameters.iter().map(|parameter| parameter.ty).chain([self.result]).chain(state)
    }

    /// The OIDs of the relations, routines and types that it needs. Built-in types are among them.
    pub fn list_dependencies(&self, catalog: &TenantCatalog) -> Vec<u32> {
        let find_origin = |ty: u32| {
            let element = || catalog.types.values().find(|def| def.array.0 == ty).map(|def| def.id.0);
            TypeName::relation_of_rows(ty).map(|(relation, _)| relation).or_else(element).unwrap_or(ty)
        };
        self.list_types().map(find_origin).chain(self.reads.iter().copied()).collect()
    }

    /// The query of a body in SQL.
    pub fn find_query(&self) -> Option<String> {
        match &self.body {
            RoutineBody::Text(query) | RoutineBody::Atomic(query) => Some(query.clone()),
            RoutineBody::Return(expr) => Some(format!("SELECT {expr}")),
            RoutineBody::Wasm { .. } | RoutineBody::Aggregate(_) => None,
        }
    }

    /// Where a body that is a string finds names if its caller has no search path, as in the restore of a dump.
    pub fn list_fallback_schemas(&self, catalog: &TenantCatalog) -> Vec<String> {
        vec![self.schema_name(catalog).to_owned(), "public".to_owned()]
    }

    /// A view of `query` that resolves names as a body in standard syntax does.
    pub fn to_view(&self, query: String) -> ViewDef {
        ViewDef {
            id: ViewId(0),
            schema: SchemaId(self.schema),
            name: self.name.clone(),
            owner: RoleId(self.owner),
            query,
            search_path: self.search_path.clone(),
            columns: Vec::new(),
            depends_on: self.reads.clone(),
            comment: None,
            column_comments: Vec::new(),
        }
    }

    pub fn to_object(&self) -> Object<'_> {
        let (owner, noun) = (RoleId(self.owner), self.noun());
        Object { kind: Grantable::Function, oid: self.id, owner, name: &self.name, noun }
    }

    /// # Errors
    /// 42501 without EXECUTE.
    pub fn check_execute(&self, caller: &Identity) -> Result<()> {
        if has(caller, &self.to_object(), Privileges::EXECUTE) { Ok(()) } else { Err(denied(self.noun(), &self.name)) }
    }

    /// # Errors
    /// 42501 unless the session may alter and drop it.
    pub fn check_owner(&self, ctx: &QueryContext) -> Result<Allowed> {
        let refusal = format!("must be owner of {} {}", self.noun(), self.name);
        authorize(&ctx.identity, Action::ActFor(RoleId(self.owner), &refusal))
    }

    pub fn schema_name<'a>(&self, catalog: &'a TenantCatalog) -> &'a str {
        catalog.schema(SchemaId(self.schema)).map_or("", |schema| schema.name.as_str())
    }

    /// `schema.name`, quoted where necessary.
    pub fn format_qualified_name(&self, catalog: &TenantCatalog) -> String {
        quote_qualified(self.schema_name(catalog), &self.name)
    }

    /// `"schema"."name"`, for generated SQL.
    pub fn quote_name(&self, catalog: &TenantCatalog) -> String {
        qualified_ident(self.schema_name(catalog), &self.name)
    }

    /// Its name, with its schema unless the session's search path finds it.
    pub fn format_name(&self, ctx: &QueryContext) -> String {
        match is_visible(ctx, self) {
            true => quote_ident(&self.name).into_owned(),
            false => self.format_qualified_name(&ctx.snapshot.catalog),
        }
    }

    /// As `regprocedure` prints it: `f(integer,text)`.
    pub fn format_signature(&self, ctx: &QueryContext) -> String {
        let types = self.list_input_types().map(|ty| format_type(ctx, ty)).collect::<Vec<_>>();
        format!("{}({})", self.format_name(ctx), types.join(","))
    }
}

/// `function f(integer)`, as messages about dependencies call the routine with this OID.
pub fn describe_routine(ctx: &QueryContext, oid: u32) -> Option<String> {
    let routine = Routine::find(&ctx.snapshot.catalog, oid).ok()??;
    Some(format!("function {}", routine.format_signature(ctx)))
}
