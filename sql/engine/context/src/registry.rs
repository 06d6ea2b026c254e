//! The registry: where features plug into the layers below them.
//!
//! A layer declares an extension point as a plain struct and reads [`entries`] of that type. A feature has one function
//! `register(&mut Registry)` that adds its entries, and `sightline-sql` lists the features. So no layer names a feature,
//! and editing a feature rebuilds only that feature and the crates above it.
//!
//! An extension point is a list. A call that has exactly one provider is a [link](crate::links) instead.
//!
//! The registry is a global, since it describes the program and not a node: it is installed once and never changes.

use std::any::{Any, TypeId};
use std::sync::{Arc, OnceLock};

use datafusion::logical_expr::expr::ScalarFunction;
use datafusion::logical_expr::{Expr, ScalarUDF};
use datafusion::optimizer::OptimizerRule;
use datafusion::physical_optimizer::PhysicalOptimizerRule;
use sightline_passes::overload::{self, Overload};
use sightline_syntax::words::fold;
use sightline_types::error::Result;
use sightline_types::extension::{Codec, install_codecs};
use sightline_types::sql_type::SqlType;
use sqlparser::ast;

use crate::catalog::Build;
use crate::database::Database;
pub use crate::derived::Exposure;
use crate::query::QueryContext;

static INSTALLED: OnceLock<Registry> = OnceLock::new();

/// A kind of entry in the [`Registry`].
pub trait ExtensionPoint: Any + Send + Sync {}

/// The entries of all features, by extension point.
#[derive(Default)]
pub struct Registry {
    /// Each is a `Vec` of one extension point. There are few, so a scan beats hashing.
    lists: Vec<Box<dyn Any + Send + Sync>>,
}

impl Registry {
    /// Adds an entry after the earlier ones of its type.
    pub fn add<T: ExtensionPoint>(&mut self, entry: T) {
        match self.lists.iter_mut().find_map(|list| list.downcast_mut::<Vec<T>>()) {
            Some(list) => list.push(entry),
            None => self.lists.push(Box::new(vec![entry])),
        }
    }

    /// The entries of one extension point, in the order in which they were added.
    pub fn entries<T: ExtensionPoint>(&self) -> &[T] {
        self.lists.iter().find_map(|list| list.downcast_ref::<Vec<T>>()).map_or(&[], Vec::as_slice)
    }
}

/// Installs the registry that `features` fill, in their order. Only the first call in a process has an effect.
pub fn install(features: &[fn(&mut Registry)]) {
    let registry = INSTALLED.get_or_init(|| {
        sightline_types::column::Column::set_catalog_type_lookup(crate::catalog::reported_type);
        let mut registry = Registry::default();
        features.iter().for_each(|register| register(&mut registry));
        registry
    });
    // The crates that read these are below this one.
    install_codecs(registry.entries());
    overload::install(registry.entries());
}

impl ExtensionPoint for Codec {}

impl ExtensionPoint for Overload {}

/// The installed entries of one extension point.
///
/// # Panics
/// Before [`install`]: callers cache what they derive from the entries, so an empty list would stay wrong.
pub fn entries<T: ExtensionPoint>() -> &'static [T] {
    INSTALLED.get().expect("the registry is installed before it is read").entries()
}

/// A relation of `sys` or `cron`.
#[derive(Clone, Copy)]
pub struct SystemRelation {
    /// OID, schema, name and kind, separated by tabs; then a line for each column, with `name:type` and a description.
    /// A line of `relations.tsv` works too, but has no descriptions.
    pub shape: &'static str,
    pub build: Build,
    /// For `docs/sys.md`.
    pub description: &'static str,
    pub exposure: Exposure,
}

impl SystemRelation {
    /// `build` hides protected values from its caller. `exposure` hides them from the readers of a query that stores its rows.
    pub const fn declare(
        exposure: Exposure,
        shape: &'static str,
        build: Build,
        description: &'static str,
    ) -> SystemRelation {
        SystemRelation { shape, build, description, exposure }
    }

    /// A relation that counts as showing any table.
    #[deprecated = "use `declare`, which says whose values the relation can show"]
    pub const fn new(shape: &'static str, build: Build, description: &'static str) -> SystemRelation {
        SystemRelation::declare(Exposure::Tables(Exposure::ALL_COLUMNS), shape, build, description)
    }
}

impl ExtensionPoint for SystemRelation {}

/// The builders for one of PostgreSQL's system schemas. A relation without a builder exists and is empty.
pub struct PostgresSchema {
    pub name: &'static str,
    pub find_builder: fn(&str) -> Option<Build>,
}

impl ExtensionPoint for PostgresSchema {}

/// Scalar functions that are bound to a statement. The planner, the analysis and `pg_proc` all read this one list.
pub struct FunctionFamily {
    /// The names that users may call. `bind` may know internal ones too.
    pub names: Vec<&'static str>,
    /// Whether a call may be qualified with `sys.`.
    pub in_sys: bool,
    pub bind: fn(&Arc<QueryContext>, &str) -> Option<Arc<ScalarUDF>>,
    /// The type of an untyped literal or parameter, given the function's name and its number of arguments.
    pub argument_type: fn(&str, usize) -> Option<SqlType>,
    /// Replaces a planned call, e.g. to fuse nested asynchronous calls.
    pub rewrite_call: fn(&Arc<QueryContext>, &ScalarFunction) -> Option<Expr>,
}

impl FunctionFamily {
    /// A family of `pg_catalog` that types no argument and rewrites no call.
    pub fn new(
        names: impl IntoIterator<Item = &'static str>,
        bind: fn(&Arc<QueryContext>, &str) -> Option<Arc<ScalarUDF>>,
    ) -> FunctionFamily {
        let names = names.into_iter().collect();
        FunctionFamily { names, in_sys: false, bind, argument_type: |_, _| None, rewrite_call: |_, _| None }
    }
}

impl ExtensionPoint for FunctionFamily {}

/// Recognises volatile functions that change nothing. The optimizer may skip, move and repeat their calls.
pub struct EffectFree(pub fn(&ScalarUDF) -> bool);

impl ExtensionPoint for EffectFree {}

pub type LogicalRule = Arc<dyn OptimizerRule + Send + Sync>;
pub type PhysicalRule = Arc<dyn PhysicalOptimizerRule + Send + Sync>;

/// Edits the optimizer's lists of rules. The rules are shared by all statements, so they cannot hold a [`QueryContext`].
pub struct OptimizerRules {
    pub logical: fn(&mut Vec<LogicalRule>),
    pub physical: fn(&mut Vec<PhysicalRule>),
}

impl ExtensionPoint for OptimizerRules {}

/// The columns of a set-returning function. A column without a type has that of an argument's elements.
pub type SetColumns = Vec<(&'static str, Option<SqlType>)>;

/// What the planner must know of set-returning functions to use them in FROM.
pub struct SetFunctions {
    pub columns: fn(&str) -> Option<SetColumns>,
    /// The relation of `pg_catalog` that a function without arguments stands for.
    pub relation: fn(&str) -> Option<&'static str>,
}

impl ExtensionPoint for SetFunctions {}

/// Functions that are replaced by SQL before a query is planned.
pub struct SqlMacros {
    pub names: &'static [&'static str],
    pub expand: ExpandMacros,
}

/// Expands the calls in a query under a search path. Returns the OIDs of the objects that they read.
pub type ExpandMacros = fn(&QueryContext, &[String], &mut ast::Query) -> Result<Vec<u32>>;

impl ExtensionPoint for SqlMacros {}

/// The signature and description, for `docs/functions.md`, of [`SqlMacros`] and of the functions of a
/// [`FunctionFamily`] in `sys`. A description ends with † if the function commits by itself.
pub struct FunctionDescriptions(pub &'static [(&'static str, &'static str)]);

impl ExtensionPoint for FunctionDescriptions {}

/// Checks the syntax of a message template in an object's option.
pub struct TemplateCheck(pub fn(&str) -> Result<()>);

impl ExtensionPoint for TemplateCheck {}

/// May refuse a client, given the name of its tenant, its role and its address. It runs before each session of a client opens.
pub struct AddressCheck(pub fn(&Database, &str, Option<&str>, std::net::IpAddr) -> Result<()>);

impl ExtensionPoint for AddressCheck {}

/// State that a feature has once on each node: see [`Database::extension`].
pub struct NodeState {
    pub(crate) type_id: TypeId,
    pub create: Box<CreateState>,
}

pub type CreateState = dyn Fn(&Database) -> Result<Arc<dyn Any + Send + Sync>> + Send + Sync;

impl NodeState {
    /// `create` runs when the node starts, and must not read other extensions.
    pub fn new<T: Any + Send + Sync>(create: fn(&Database) -> Result<T>) -> NodeState {
        NodeState { type_id: TypeId::of::<T>(), create: Box::new(move |database| Ok(Arc::new(create(database)?))) }
    }
}

impl ExtensionPoint for NodeState {}

/// The names of all registered functions and macros.
pub fn function_names() -> impl Iterator<Item = &'static str> {
    let functions = entries::<FunctionFamily>().iter().flat_map(|family| &family.names);
    let overloads = entries::<Overload>().iter().filter(|overload| overload.is_scalar_function()).map(Overload::name);
    functions.chain(entries::<SqlMacros>().iter().flat_map(|macros| macros.names)).copied().chain(overloads)
}

/// The registered function of this name, bound to the statement.
pub fn bind_function(ctx: &Arc<QueryContext>, name: &str) -> Option<Arc<ScalarUDF>> {
    entries::<FunctionFamily>().iter().find_map(|family| (family.bind)(ctx, name))
}

/// Which macro a call names, with or without `sys.` in front.
pub fn find_macro(name: &ast::ObjectName) -> Option<&'static str> {
    let (last, schema) = name.0.split_last()?;
    let mut names = entries::<SqlMacros>().iter().flat_map(|macros| macros.names).copied();
    let found = names.find(|known| last.as_ident().is_some_and(|last| last.value.eq_ignore_ascii_case(known)))?;
    schema.iter().all(|part| part.as_ident().is_some_and(|part| fold(part) == "sys")).then_some(found)
}

/// Expands all macros in a query. Returns the OIDs of the objects that they read.
///
/// # Errors
/// 42883 for wrong arguments, 42P01, 42501.
pub fn expand_macros(ctx: &QueryContext, path: &[String], query: &mut ast::Query) -> Result<Vec<u32>> {
    let mut oids = Vec::new();
    for macros in entries::<SqlMacros>() {
        oids.extend((macros.expand)(ctx, path, query)?);
    }
    Ok(oids)
}

#[cfg(test)]
mod tests {
    use super::{ExtensionPoint, Registry};

    #[derive(Debug, PartialEq)]
    struct Number(u8);
    impl ExtensionPoint for Number {}

    #[derive(Debug, PartialEq)]
    struct Word(&'static str);
    impl ExtensionPoint for Word {}

    #[test]
    fn entries_are_listed_by_type_in_order() {
        let mut registry = Registry::default();
        registry.add(Number(2));
        assert_eq!(registry.entries::<Word>(), []);
        registry.add(Word("a"));
        registry.add(Number(1));
        assert_eq!(registry.entries::<Number>(), [Number(2), Number(1)]);
        assert_eq!(registry.entries::<Word>(), [Word("a")]);
    }
}
