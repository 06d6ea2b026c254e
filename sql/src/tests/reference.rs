//! Generates the reference pages of `docs/`, and fails when one is stale. `./dev docs` writes them.

use std::collections::BTreeSet;
use std::path::Path;

use sightline_context::catalog::{pg_proc, relation};
use sightline_context::feature_function::{self, FeatureFunction};
use sightline_context::registry::{self, FunctionDescriptions, FunctionFamily, SqlMacros, SystemRelation};
use sightline_types::ids::FIRST_USER_OID;

const GENERATED: &str = "This page is generated from the code by `./dev docs`.";

/// Functions that the planner rewrites into others, so that no table of implementations has their names.
const REWRITTEN: [(&str, &str); 5] = [
    ("a", "json_agg json_object_agg jsonb_agg jsonb_object_agg mode percentile_disc"),
    ("f", "enum_first enum_last enum_range gen_random_uuid json_each json_each_text jsonb_each jsonb_each_text unnest"),
    ("f", "array_to_json json_build_array json_build_object jsonb_build_array jsonb_build_object row_to_json"),
    ("f", "json_populate_record json_populate_recordset json_to_record json_to_recordset to_json"),
    ("f", "jsonb_populate_record jsonb_populate_recordset jsonb_to_record jsonb_to_recordset to_jsonb"),
];

/// The functions that PostgreSQL's core lacks and that are meant for users. Our others implement operators and casts.
const OWN: [&str; 7] = ["digest", "first", "hmac", "last", "split_percent", "time_bucket", "unaccent"];

/// Forms to which the planner adds an argument, and how they are written.
const RENAMED_FORMS: [(&str, &str); 1] =
    [("age(timestamp without time zone, bigint)", "age(timestamp without time zone)")];

fn check_page(name: &str, text: &str) {
    let path =
        Path::new(&std::env::var("CARGO_MANIFEST_DIR").expect("cargo runs the tests")).join("../docs").join(name);
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(&path, text).expect("writes the page");
    }
    let old = std::fs::read_to_string(&path).unwrap_or_default();
    let (stored, generated) = old.lines().zip(text.lines()).find(|(old, new)| old != new).unwrap_or_default();
    assert!(old == text, "docs/{name} is stale: run ./dev docs\n-{stored}\n+{generated}");
}

#[test]
fn sys_page_is_fresh() {
    crate::install_features();
    let mut sections = Vec::new();
    for entry in registry::entries::<SystemRelation>() {
        let oid = entry.shape.split('\t').next().and_then(|oid| oid.parse().ok()).expect("a shape starts with its OID");
        let relation = relation::by_oid(oid).expect("it is in the catalog");
        let rows = String::from_iter(relation.columns.iter().map(|column| {
            format!("| `{}` | {} | {} |\n", column.name, column.ty, column.description.replace('|', "\\|"))
        }));
        let heading = format!("{}.{}", relation.schema, relation.name);
        let table = format!("| Column | Type | Description |\n|---|---|---|\n{rows}");
        let text = format!("\n## {heading}\n\n{}\n\n{table}", entry.description);
        sections.push((relation.schema != "sys", heading, text));
    }
    sections.sort();
    let link = |heading: &String| format!("[`{heading}`](#{})", heading.replace('.', ""));
    let index = Vec::from_iter(sections.iter().map(|(_, heading, _)| link(heading))).join(",\n");
    let body = String::from_iter(sections.into_iter().map(|(.., text)| text));
    let intro = "The schemas `sys` and `cron` hold Sightline's own views. Query them like tables. `pg_catalog` and \
                 `information_schema` have\nthe relations of PostgreSQL 15.";
    check_page("sys.md", &format!("# System views\n\n{GENERATED}\n\n{intro}\n\n{index}\n{body}"));
}

#[test]
fn sys_columns_are_described() {
    crate::install_features();
    let mut missing = Vec::new();
    for relation in relation::all().iter().filter(|relation| relation.is_ours()) {
        let columns = relation.columns.iter().filter(|column| column.description.is_empty());
        missing.extend(columns.map(|column| format!("{}.{}.{}", relation.schema, relation.name, column.name)));
    }
    assert!(missing.is_empty(), "describe these columns in the shapes of their relations: {missing:?}");
}

#[test]
fn functions_page_is_fresh() {
    crate::install_features();
    let mut listed = BTreeSet::new();
    let mut page = format!(
        "# Functions\n\n{GENERATED}\n\nA function that PostgreSQL 15 also has takes the same arguments; see \
         [its manual](https://www.postgresql.org/docs/15/functions.html)\nand [Compatibility](compatibility.md).\n"
    );

    listed.extend(list_documented_features());
    page += "\n## Functions of Sightline's features\n\nAn argument in quotes must be a string literal. A function \
             marked † commits in a transaction of its own, which\nROLLBACK does not undo. See also \
             [`chart`](charts.md), and [the functions that read files](files.md).\n\n\
             | Forms | Description |\n|---|---|\n";
    for (signature, description) in list_descriptions() {
        listed.insert(extract_name(signature));
        page += &format!("| `{}` | {} |\n", signature.replace('|', "\\|"), description.replace('|', "\\|"));
    }

    page += &describe_features("Functions that take a query", FeatureFunction::is_relation);
    page += &describe_features("Aggregates for analysis", FeatureFunction::is_aggregate);
    page += &describe_features("Window functions for analysis", FeatureFunction::is_window);
    page += &describe_features("Scalar functions of features", |function| {
        function.kind() == "f" && !function.is_relation()
    });

    page += "\n## Scalar functions\n\n| Forms | Description |\n|---|---|\n";
    let mut documented = sightline_functions::documentation();
    documented.retain(|function| is_public(function.name));
    documented.sort_by_key(|function| function.name);
    for same_name in documented.chunk_by(|a, b| a.name == b.name) {
        listed.insert(same_name[0].name);
        let mut forms = Vec::new();
        for form in same_name.iter().flat_map(|function| &function.syntax) {
            let public =
                RENAMED_FORMS.iter().find(|(internal, _)| internal == form).map_or(&**form, |(_, public)| public);
            let quoted = format!("`{}`", public.replace('|', "\\|"));
            if !forms.contains(&quoted) {
                forms.push(quoted);
            }
        }
        page += &format!("| {} | {} |\n", forms.join("<br>"), same_name[0].description.replace('|', "\\|"));
    }

    page += "\n## Functions of extension types\n\nSee [Types](types.md), [Places](places.md) and [Search](search.md) for \
             examples.\n\n| Forms | Description |\n|---|---|\n";
    let overloads = registry::entries::<sightline_passes::overload::Overload>();
    let mut described = Vec::from_iter(overloads.iter().filter(|overload| !overload.description().is_empty()));
    described.sort_by_key(|overload| (overload.name(), overload.description()));
    for same in described.chunk_by(|a, b| (a.name(), a.description()) == (b.name(), b.description())) {
        listed.extend(same.iter().filter(|overload| overload.is_scalar_function()).map(|overload| overload.name()));
        let forms = Vec::from_iter(same.iter().map(|overload| format!("`{}`", overload.signature()))).join("<br>");
        page += &format!("| {} | {} |\n", forms.replace('|', "\\|"), same[0].description().replace('|', "\\|"));
    }

    let callable = pg_proc::callable();
    for (kind, heading) in [("a", "Aggregate functions"), ("w", "Window functions"), ("f", "Other functions")] {
        let of_kind = pg_proc::all().iter().filter(|function| callable.get(function.name.as_ref()) == Some(&kind));
        let planned = REWRITTEN.iter().filter(|(of, _)| *of == kind).flat_map(|(_, names)| names.split(' '));
        let names = of_kind.map(|function| function.name.as_ref()).filter(|name| is_public(name)).chain(planned);
        page += &format!("\n## {heading}\n\n{}", list_names(names, &mut listed));
    }
    check_page("functions.md", &page);
}

#[test]
fn functions_of_features_are_described() {
    crate::install_features();
    let in_sys = registry::entries::<FunctionFamily>().iter().filter(|family| family.in_sys);
    let macros = registry::entries::<SqlMacros>().iter().flat_map(|macros| macros.names);
    let own = in_sys.flat_map(|family| &family.names).chain(macros).copied();
    let mut missing = BTreeSet::from_iter(own.chain(sightline_functions::anomaly::names()));
    for name in list_documented_features() {
        missing.remove(name);
    }
    for (signature, description) in list_descriptions() {
        assert!(missing.remove(extract_name(signature)), "{signature} does not exist, or is described twice");
        assert!(!description.trim().is_empty(), "{signature} has an empty description");
    }
    assert!(missing.is_empty(), "register FunctionDescriptions for {missing:?}");
}

/// The signatures and descriptions, ordered by name.
fn list_descriptions() -> Vec<(&'static str, &'static str)> {
    let registered = registry::entries::<FunctionDescriptions>().iter().flat_map(|descriptions| descriptions.0);
    let mut all = Vec::from_iter(registered.chain(sightline_functions::anomaly::DESCRIPTIONS).copied());
    all.sort_unstable();
    all
}

fn extract_name(signature: &str) -> &str {
    signature.split_once('(').expect("a signature has parentheses").0
}

/// The names that have their entry in a [`FeatureFunction`].
fn list_documented_features() -> Vec<&'static str> {
    let documented = feature_function::list().iter().filter(|function| function.documentation.is_some());
    documented.flat_map(FeatureFunction::list_names).collect()
}

/// A section with a table of some functions of features, and their examples.
fn describe_features(heading: &str, is_included: fn(&FeatureFunction) -> bool) -> String {
    let included = feature_function::list().iter().filter(|function| is_included(function));
    let mut entries =
        Vec::from_iter(included.filter_map(|function| Some((&function.name, function.documentation.as_ref()?))));
    entries.sort_by_key(|(name, _)| *name);
    let (mut rows, mut examples) = (String::new(), String::new());
    for (_, entry) in entries {
        let forms = Vec::from_iter(entry.syntax.lines().map(|form| format!("`{form}`"))).join("<br>");
        rows += &format!("| {} | {} |\n", forms.replace('|', "\\|"), entry.description.replace('|', "\\|"));
        examples += &format!("{};\n", entry.example.trim_end_matches(';'));
    }
    format!("\n## {heading}\n\n| Forms | Description |\n|---|---|\n{rows}\n```sql\n{examples}```\n")
}

/// Whether users can and should call it. The analysis refuses the functions that only DataFusion has.
fn is_public(name: &str) -> bool {
    OWN.contains(&name) || pg_proc::all().iter().any(|function| function.name == name && function.oid < FIRST_USER_OID)
}

/// A paragraph of the names that have not been listed yet.
fn list_names<'a>(names: impl Iterator<Item = &'a str>, listed: &mut BTreeSet<&'a str>) -> String {
    let new = BTreeSet::from_iter(names.filter(|name| listed.insert(name)));
    let quoted = Vec::from_iter(new.iter().map(|name| format!("`{name}`")));
    Vec::from_iter(quoted.chunks(6).map(|line| line.join(", "))).join(",\n") + "\n"
}
