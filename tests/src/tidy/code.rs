//! Rules for the product's code: async functions, fixed OIDs, clients and the registry.

use std::collections::BTreeMap;

use crate::{assert_none, files, with_extension};

/// The mistakes with async functions that cost most build time: see `macros`.
fn check_futures(path: &str, text: &str) -> Vec<String> {
    let mut complaints = Vec::new();
    for (at, _) in text.match_indices("pub async fn ") {
        let signature = text[at..].split('{').next().unwrap_or_default();
        let (head, output) = signature.split_once(") -> ").unwrap_or((signature, ""));
        let name = head.split('(').next().unwrap_or_default();
        let can_be_boxed = !name.contains('<') && !head.contains("impl ") && !output.contains("'_");
        let attribute = text[..at].trim_end().lines().last().unwrap_or_default();
        if can_be_boxed && !attribute.trim_start().starts_with("#[boxed") {
            complaints.push(format!("{path}: `{name}` needs #[boxed], or each crate that awaits it compiles it"));
        }
    }
    for name in ["AsyncScalarUDFImpl", "ExtensionPlanner", "QueryPlanner", "TableProvider"] {
        if text.contains(&format!("async_trait]\nimpl {name} for")) {
            complaints.push(format!("{path}: implement {name} with #[async_impl], which compiles seconds faster"));
        }
    }
    complaints
}

#[test]
fn async_functions_are_compiled_once() {
    let files = files();
    let is_checked = |path: &str| ["storage/", "replication/", "sql/", "server/"].iter().any(|p| path.starts_with(p));
    let sources = with_extension(&files, "rs").into_iter().filter(|(path, _)| is_checked(path));
    assert_none(sources.flat_map(|(path, text)| check_futures(path, text)).collect());
}

#[test]
fn futures_can_fail() {
    let check = |text| check_futures("sql/src/lib.rs", text).len();
    assert_eq!(check("/// Runs.\npub async fn run(rows: Vec<Row<'_>>) -> Result<()> {}"), 1);
    assert_eq!(check("    #[boxed]\n    pub async fn run(&self) {}"), 0);
    assert_eq!(check("pub async fn race<T>(work: T) {}\npub async fn start(work: impl Fn()) {}"), 0);
    assert_eq!(check("pub async fn lock(&self) -> Guard<'_> {}"), 0);
    assert_eq!(check("#[async_trait]\nimpl TableProvider for Table {}"), 1);
    assert_eq!(check("#[async_impl]\nimpl TableProvider for Table {}"), 0);
}

/// Each fixed OID is written once in the sources, and reserved in `sql/oids.tsv`.
fn check_oids(ledger: &str, sources: &[(&str, &str)]) -> Vec<String> {
    let reserved = Vec::from_iter(ledger.lines().filter_map(|line| line.split_once('\t')?.0.parse::<u32>().ok()));
    let unordered = reserved.windows(2).filter(|pair| pair[0] >= pair[1]);
    let mut complaints = Vec::from_iter(unordered.map(|pair| format!("sql/oids.tsv: {} after {}", pair[1], pair[0])));
    let mut owners = BTreeMap::new();
    for (path, text) in sources {
        let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
        let words = code.flat_map(|line| line.split(|c: char| !c.is_alphanumeric() && c != '_' && c != '.'));
        for oid in words.filter_map(|word| word.parse().ok()).filter(|oid| (15_000..16_384).contains(oid)) {
            if let Some(owner) = owners.insert(oid, path) {
                complaints.push(format!("{path}: OID {oid} is taken by {owner}"));
            } else if !reserved.contains(&oid) {
                complaints.push(format!("{path}: add {oid} to sql/oids.tsv; if it is no OID, group its digits with _"));
            }
        }
    }
    complaints
}

#[test]
fn fixed_oids_are_reserved_once() {
    let files = files();
    let mut sources = with_extension(&files, "rs");
    let defines_objects = |path: &str| ["sql/", "connectors/", "storage/src/audit"].iter().any(|p| path.starts_with(p));
    sources.retain(|(path, _)| defines_objects(path) && !path.contains("/tests"));
    assert_none(check_oids(&files["sql/oids.tsv"], &sources));
}

#[test]
fn an_unreserved_or_repeated_oid_is_found() {
    let (view, table) = (("a.rs", r#""15001\tsys\ta""#), ("b.rs", "TableId(15001)"));
    assert_none(check_oids("15001\tsys.a", &[view, ("c.rs", "16_000")]));
    assert_eq!(check_oids("", &[view]).len(), 1);
    assert_eq!(check_oids("15001\tsys.a", &[view, table]).len(), 1);
    assert_eq!(check_oids("15001\tsys.a\n15001\tsys.b", &[view]).len(), 1);
}

/// What the server does must not hang on who asks.
const CLIENTS: [&str; 18] = [
    "psql",
    "psycopg",
    "psycopg2",
    "asyncpg",
    "sqlalchemy",
    "pandas",
    "knex",
    "pgjdbc",
    "jdbc",
    "adbc",
    "psqlodbc",
    "grafana",
    "metabase",
    "dbeaver",
    "pgadmin",
    "pgcli",
    "dbt",
    "npgsql",
];

/// A longer literal that names the system catalog is a client's query, which is matched or answered by heart.
const CATALOG_LITERAL_MAX: usize = 80;

fn check_no_client(path: &str, text: &str) -> Vec<String> {
    // PostgreSQL's own hints for COPY recommend it, and ours have its words.
    let lower = text.to_lowercase().replace(r"psql's \\copy", "");
    let words = lower.split(|c: char| !c.is_ascii_alphanumeric());
    let of_several_words = ["node-postgres", "postgres.js"].into_iter().filter(|name| lower.contains(name));
    let named =
        words.filter(|word| CLIENTS.contains(word)).map(str::to_string).chain(of_several_words.map(str::to_string));
    let named = named.map(|client| format!("{path}: names the client {client}"));
    let code = text.lines().filter(|line| !line.trim_start().starts_with("//")).collect::<Vec<_>>().join("\n");
    let code = code.replace(r"\\", "_").replace("\\\"", "_").replace("'\"'", "_");
    let literals = code.split('"').skip(1).step_by(2);
    let long = literals.filter(|l| l.chars().count() > CATALOG_LITERAL_MAX && l.contains("pg_catalog."));
    named.chain(long.map(|literal| format!("{path}: holds a query of the catalog: {literal}"))).collect()
}

#[test]
fn no_client_is_known_by_name_or_by_its_queries() {
    let files = files();
    let product = |path: &str| {
        (["sql/", "server/", "types/src/codec/"].iter().any(|folder| path.starts_with(folder)))
            && !path.ends_with("tests.rs")
            && !path.contains("/tests/")
    };
    let sources = with_extension(&files, "rs").into_iter().filter(|(path, _)| product(path)).collect::<Vec<_>>();
    assert!(!sources.is_empty());
    assert_none(sources.into_iter().flat_map(|(path, text)| check_no_client(path, text)).collect());
}

#[test]
fn clients_can_fail() {
    assert_eq!(check_no_client("a.rs", "if name == \"Grafana\" {}").len(), 1);
    let query = format!("const Q: &str = \"SELECT {} FROM pg_catalog.pg_class\";", "relname, ".repeat(8));
    assert_eq!(check_no_client("a.rs", &query).len(), 1);
    assert!(check_no_client("a.rs", "let name = \"pg_catalog.pg_class\";").is_empty());
}

/// An extension point with one provider hides a call from the compiler. It belongs in the `Links` of the crate that calls it.
fn check_registry_reads(path: &str, text: &str) -> Vec<String> {
    let code = text.split_whitespace().collect::<String>();
    let reads = code.split("entries::<").skip(1).filter_map(|rest| rest.split_once(">()"));
    let single = reads.filter(|(_, rest)| rest.starts_with(".first()"));
    single.map(|(point, _)| format!("{path}: reads only the first {point}; make it a field of `Links`")).collect()
}

#[test]
fn extension_points_are_lists() {
    let files = files();
    let mut sources = with_extension(&files, "rs");
    sources.retain(|(path, _)| !path.starts_with("tests/src/tidy/"));
    assert_none(sources.into_iter().flat_map(|(path, text)| check_registry_reads(path, text)).collect());
}

#[test]
fn registry_reads_can_fail() {
    let check = |text| check_registry_reads("a.rs", text).len();
    assert_eq!(check("registry::entries::<Hook>().first()"), 1);
    assert_eq!(check("entries::<a::Hook<u8>>()\n    .first()"), 1);
    assert_eq!(check("entries::<Hook>().iter().find(|hook| hook.names.first().is_some())"), 0);
}
