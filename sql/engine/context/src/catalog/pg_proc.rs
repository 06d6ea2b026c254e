//! `pg_proc`: the functions that can be called, and those that operators, types, aggregates and so on are made of.
//! PostgreSQL's own have its rows and OIDs (`functions.tsv`), shown only if we have a function of that name or another
//! catalog names them; ours beyond it have OIDs made of their names.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::LazyLock;

use arrow::array::RecordBatch;
use sightline_types::error::Result;
use sightline_types::ids::{PG_CATALOG, SUPERUSER};
use sightline_types::keywords::quote_ident;

use super::objects::derived_oid;
use super::pg_type;
use super::relation::{INFORMATION_SCHEMA_OID, Relation};
use super::rows::{Rows, Value};
use crate::feature_function::{self, FeatureFunction};
use crate::query::QueryContext;

const FUNCTIONS: &str = include_str!("data/functions.tsv");
/// `pg_type.oid` of `"any"` and `anyelement`: all that is known of the types of functions PostgreSQL has not.
const ANY: u32 = 2276;
const ANYELEMENT: u32 = 2283;
const RECORD: u32 = 2249;
/// `pg_language.oid` of what is built in, of C and of SQL.
const INTERNAL: u32 = 12;
const C: u32 = 13;
const SQL: u32 = 14;

/// One function; fields as in `pg_proc`.
#[derive(Debug)]
pub struct Function {
    pub oid: u32,
    pub name: Cow<'static, str>,
    pub kind: &'static str,
    volatile: &'static str,
    parallel: &'static str,
    strict: bool,
    pub set: bool,
    pub result: u32,
    /// Another catalog names it.
    used: bool,
    leakproof: bool,
    defaults: i16,
    variadic: u32,
    arguments: Vec<u32>,
    pub names: Vec<&'static str>,
    source: Cow<'static, str>,
    /// With those that are results, if there are such.
    all_arguments: Vec<u32>,
    modes: &'static str,
    /// The arguments as text, if types and names do not tell all.
    pub shown: Option<&'static str>,
    language: u32,
    cost: f64,
    rows: f64,
    support: u32,
}

impl Function {
    fn parse(line: &'static str) -> Option<Function> {
        let f = line.split('\t').collect::<Vec<_>>();
        let text = |i: usize| f.get(i).copied();
        // What is usual is left out at the end of a line.
        let rest = |i: usize, usual: &'static str| text(i).unwrap_or(usual);
        let list = |t: &'static str| if t == "-" { vec![] } else { t.split(' ').collect::<Vec<_>>() };
        let oids = |t: &'static str| list(t).into_iter().map(|t| t.parse().ok()).collect::<Option<Vec<u32>>>();
        let name = text(1)?;
        Some(Function {
            oid: text(0)?.parse().ok()?,
            name: Cow::Borrowed(name),
            kind: text(2)?,
            volatile: text(3)?,
            parallel: text(4)?,
            strict: text(5)? == "t",
            set: text(6)? == "t",
            result: text(7)?.parse().ok()?,
            used: text(8)?.starts_with('u'),
            leakproof: text(8)?.ends_with('l'),
            defaults: text(9)?.parse().ok()?,
            variadic: text(10)?.parse().ok()?,
            arguments: oids(text(11)?)?,
            names: list(text(12)?),
            source: Cow::Borrowed(if text(13)? == "=" { name } else { text(13)? }),
            all_arguments: oids(rest(14, "-"))?,
            modes: rest(15, "-").trim_matches('-'),
            shown: Some(rest(16, "=")).filter(|t| *t != "="),
            language: rest(17, "12").parse().ok()?,
            cost: rest(18, "1").parse().ok()?,
            rows: rest(19, "0").parse().ok()?,
            support: rest(20, "0").parse().ok()?,
        })
    }

    fn own(name: String, kind: &'static str) -> Function {
        Function {
            oid: derived_oid("function", 0, &name),
            source: Cow::Owned(name.clone()),
            name: Cow::Owned(name),
            kind,
            volatile: "s",
            parallel: "s",
            strict: false,
            set: false,
            result: ANYELEMENT,
            used: false,
            leakproof: false,
            defaults: 0,
            variadic: ANY,
            arguments: vec![ANY],
            names: vec![],
            all_arguments: vec![],
            modes: "",
            shown: None,
            language: INTERNAL,
            cost: 1.0,
            rows: 0.0,
            support: 0,
        }
    }

    /// Whether its schema is `information_schema`, where no bare name finds it.
    pub fn is_hidden(&self) -> bool {
        self.name.starts_with("_pg_")
    }

    /// `pg_namespace.oid` of its schema.
    fn schema(&self) -> u32 {
        if self.is_hidden() { INFORMATION_SCHEMA_OID } else { PG_CATALOG.0 }
    }

    /// The types of what it is called with.
    pub fn takes(&self) -> &[u32] {
        &self.arguments
    }

    /// Types and modes (`i`, `o`, `v`) of all its arguments.
    pub fn all(&self) -> Vec<(u32, char)> {
        if self.all_arguments.is_empty() {
            return self.arguments.iter().map(|t| (*t, 'i')).collect();
        }
        self.all_arguments.iter().copied().zip(self.modes.chars()).collect()
    }

    /// `pg_language.lanname`.
    pub fn language(&self) -> &'static str {
        match self.language {
            SQL => "sql",
            C => "c",
            _ => "internal",
        }
    }

    pub fn is_sql(&self) -> bool {
        self.language == SQL
    }

    pub fn is_immutable(&self) -> bool {
        self.volatile == "i"
    }

    pub fn is_strict(&self) -> bool {
        self.strict
    }

    /// `pg_proc.prosrc`.
    pub fn source(&self) -> &str {
        &self.source
    }

    /// `pg_get_function_arguments`.
    pub fn arguments(&self) -> String {
        self.shown.map_or_else(|| self.plain_arguments(), str::to_string)
    }

    /// `pg_get_function_identity_arguments`: without what is taken where nothing is given.
    pub fn identity(&self) -> String {
        let Some(shown) = self.shown else { return self.plain_arguments() };
        let arguments = shown.split(", ").map(|a| a.split(" DEFAULT ").next().unwrap_or(a));
        arguments.collect::<Vec<_>>().join(", ")
    }

    fn plain_arguments(&self) -> String {
        let last = self.arguments.len().saturating_sub(1);
        let one = |(i, oid): (usize, &u32)| {
            let ty = pg_type::format(*oid, None).unwrap_or_else(|| oid.to_string());
            let name = self.names.get(i).filter(|n| !n.is_empty());
            let variadic = if self.variadic != 0 && i == last { "VARIADIC " } else { "" };
            match name {
                Some(name) => format!("{variadic}{} {ty}", quote_ident(name)),
                None => format!("{variadic}{ty}"),
            }
        };
        self.arguments.iter().enumerate().map(one).collect::<Vec<_>>().join(", ")
    }

    /// What one of its arguments is where nothing is given, counted from 1.
    pub fn default(&self, number: i64) -> Option<String> {
        let at = usize::try_from(number).ok()?.checked_sub(1)?;
        let (_, default) = self.shown?.split(", ").nth(at)?.split_once(" DEFAULT ")?;
        Some(default.to_string())
    }

    /// `pg_get_function_result`.
    pub fn result(&self) -> String {
        let ty = pg_type::format(self.result, None).unwrap_or_else(|| self.result.to_string());
        if self.set { format!("SETOF {ty}") } else { ty }
    }

    /// `pg_get_functiondef`, of functions that are no aggregates.
    pub fn definition(&self) -> String {
        let schema = if self.is_hidden() { "information_schema" } else { "pg_catalog" };
        let usual_cost = if self.is_sql() { 100.0 } else { 1.0 };
        let mut said = Vec::new();
        if self.kind == "w" {
            said.push("WINDOW".to_string());
        }
        match self.volatile {
            "i" => said.push("IMMUTABLE".to_string()),
            "s" => said.push("STABLE".to_string()),
            _ => {}
        }
        match self.parallel {
            "s" => said.push("PARALLEL SAFE".to_string()),
            "r" => said.push("PARALLEL RESTRICTED".to_string()),
            _ => {}
        }
        if self.strict {
            said.push("STRICT".to_string());
        }
        if self.leakproof {
            said.push("LEAKPROOF".to_string());
        }
        if self.cost != usual_cost {
            said.push(format!("COST {}", self.cost));
        }
        if self.set && self.rows != 1000.0 && self.rows > 0.0 {
            said.push(format!("ROWS {}", self.rows));
        }
        if let Some(support) = by_oid(self.support) {
            said.push(format!("SUPPORT {}", support.name));
        }
        let said = if said.is_empty() { String::new() } else { format!("\n {}", said.join(" ")) };
        format!(
            "CREATE OR REPLACE FUNCTION {schema}.{}({})\n RETURNS {}\n LANGUAGE {}{said}\nAS $function${}$function$\n",
            quote_ident(&self.name),
            self.arguments(),
            self.result(),
            self.language(),
            self.source,
        )
    }
}

/// The names of all functions that can be called, with their kind (`f`, `a`, `w`).
pub fn callable() -> BTreeMap<String, &'static str> {
    use datafusion::{functions as scalar, functions_aggregate, functions_nested, functions_window};
    let mut names = BTreeMap::new();
    for f in functions_window::all_default_window_functions() {
        names.insert(f.name().to_string(), "w");
    }
    for f in functions_aggregate::all_default_aggregate_functions()
        .into_iter()
        .chain(sightline_functions::register_all_aggregates())
    {
        names.extend(f.aliases().iter().map(|a| (a.clone(), "a")));
        names.insert(f.name().to_string(), "a");
    }
    let scalars = scalar::all_default_functions()
        .into_iter()
        .chain(functions_nested::all_default_nested_functions())
        .chain(sightline_functions::register_all());
    for f in scalars {
        names.extend(f.aliases().iter().map(|a| (a.clone(), "f")));
        names.insert(f.name().to_string(), "f");
    }
    let session = ["clock_timestamp", "transaction_timestamp", "statement_timestamp", "generate_series"];
    names.extend(crate::registry::function_names().chain(session).map(|n| (n.to_string(), "f")));
    for f in feature_function::list().iter().filter(|f| f.documentation.is_some() && !f.name.contains('.')) {
        names.extend(f.list_names().map(|name| (name.to_string(), f.kind())));
    }
    names
}

/// The names of our own and DataFusion's scalar functions whose results depend only on their arguments.
fn list_immutable() -> HashSet<String> {
    use datafusion::functions::{core, math, string, unicode};
    use datafusion::functions_nested::all_default_nested_functions;
    use datafusion::logical_expr::Volatility;
    // DataFusion also calls functions immutable that read the time zone, as its casts, ranges and date functions can.
    let conditionals = [core::coalesce(), core::greatest(), core::least(), core::nullif(), core::nvl(), core::nvl2()];
    let mut arrays = all_default_nested_functions();
    arrays.retain(|f| !["array_to_string", "generate_series", "range"].contains(&f.name()));
    let borrowed = [
        conditionals.to_vec(),
        vec![core::r#struct()],
        math::functions(),
        string::functions(),
        unicode::functions(),
        arrays,
    ];
    let mut names = HashSet::new();
    // Ours come last, since they replace those of the same name.
    for function in borrowed.into_iter().flatten().chain(sightline_functions::register_all()) {
        for name in function.aliases().iter().map(String::as_str).chain([function.name()]) {
            if function.signature().volatility == Volatility::Immutable {
                names.insert(name.to_string());
            } else {
                names.remove(name);
            }
        }
    }
    names
}

/// Whether there are functions of this name, and none of them is immutable.
pub(crate) fn is_never_immutable(name: &str) -> bool {
    let mut named = ALL.iter().filter(|f| f.name == name && f.kind == "f").peekable();
    named.peek().is_some() && named.all(|f| f.volatile != "i")
}

static ALL: LazyLock<Vec<Function>> = LazyLock::new(|| {
    let mut callable = callable();
    let parsed = FUNCTIONS.lines().map(Function::parse).collect::<Option<Vec<_>>>();
    let mut all = parsed.expect("functions.tsv is checked by a test");
    all.retain(|f| f.used || callable.contains_key(f.name.as_ref()));
    for f in &all {
        callable.remove(f.name.as_ref());
    }
    // The planner's own names for casts, and those that nobody can write, are no functions for people.
    let cast = |name: &str| name.starts_with("reg") && (name.ends_with("_in") || name.ends_with("_out"));
    callable.retain(|name, _| !cast(name) && !name.contains(' '));
    let pure = list_immutable();
    let own = callable.into_iter().map(|(name, kind)| Function::own(name, kind));
    all.extend(own.map(|f| {
        let is_pure = f.name == "count_if"
            || pure.contains(f.name.as_ref())
            || feature_function::find(&f.name).is_some_and(FeatureFunction::is_immutable)
            || crate::registry::entries::<sightline_passes::overload::Overload>()
                .iter()
                .any(|overload| overload.name() == f.name && overload.is_immutable());
        if feature_function::list().iter().any(|known| known.is_relation() && known.name == f.name) {
            return Function { set: true, result: RECORD, rows: 1000.0, ..f };
        }
        if is_pure { Function { volatile: "i", ..f } } else { f }
    }));
    all
});

static BY_OID: LazyLock<HashMap<u32, &'static Function>> = LazyLock::new(|| ALL.iter().map(|f| (f.oid, f)).collect());

/// Names that several of PostgreSQL's functions have.
static OVERLOADED: LazyLock<HashSet<&'static str>> = LazyLock::new(|| {
    let mut seen = HashSet::new();
    FUNCTIONS.lines().filter_map(|line| line.split('\t').nth(1)).filter(|name| !seen.insert(*name)).collect()
});

/// Whether the name alone does not tell which function is meant.
pub(crate) fn is_overloaded(name: &str) -> bool {
    OVERLOADED.contains(name)
}

/// All functions.
pub fn all() -> &'static [Function] {
    &ALL
}

/// The function with this OID.
pub fn by_oid(oid: u32) -> Option<&'static Function> {
    BY_OID.get(&oid).copied()
}

pub fn build(_ctx: &QueryContext, relation: &'static Relation) -> Result<RecordBatch> {
    let mut rows = Rows::new(
        relation,
        [
            "oid",
            "proname",
            "pronamespace",
            "proowner",
            "prolang",
            "procost",
            "provariadic",
            "prokind",
            "proisstrict",
            "proretset",
            "provolatile",
            "proparallel",
            "pronargs",
            "pronargdefaults",
            "prorettype",
            "proargtypes",
            "proargnames",
            "prosrc",
            "prosupport",
            "proleakproof",
            "prorows",
            "proallargtypes",
            "proargmodes",
        ],
    );
    for f in all() {
        let names = f.names.iter().map(|n| n.to_string()).collect::<Vec<_>>();
        rows.push([
            f.oid.into(),
            f.name.to_string().into(),
            f.schema().into(),
            SUPERUSER.0.into(),
            f.language.into(),
            Value::Float(f.cost),
            f.variadic.into(),
            f.kind.into(),
            f.strict.into(),
            f.set.into(),
            f.volatile.into(),
            f.parallel.into(),
            i64::try_from(f.arguments.len()).unwrap_or_default().into(),
            f.defaults.into(),
            f.result.into(),
            f.arguments.clone().into(),
            (!names.is_empty()).then_some(names).into(),
            f.source.to_string().into(),
            f.support.into(),
            f.leakproof.into(),
            Value::Float(f.rows),
            (!f.all_arguments.is_empty()).then(|| f.all_arguments.clone()).into(),
            (!f.modes.is_empty()).then(|| f.modes.chars().map(String::from).collect::<Vec<_>>()).into(),
        ]);
    }
    rows.finish()
}
