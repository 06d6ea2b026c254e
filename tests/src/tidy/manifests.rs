//! Rules for manifests: which crate may depend on which, and what each inherits from the workspace.

use std::path::Path;

use crate::{ARROWS, assert_none, files, members, with_extension};

/// Crates of others that one of ours must not name: the reason it is a crate of its own. A rule for `storage` holds for the
/// crates in its folder too.
const FOREIGN: &[(&str, &str)] = &[
    ("functions", "datafusion"), // it is ready long after datafusion-expr, and functions need no more
    ("numeric", "arrow"),        // it is arithmetic, and ready before all else
    ("replication", "datafusion"),
    ("storage", "datafusion"),
    ("storage", "datafusion-common"),
    ("storage", "datafusion-expr"),
    ("storage", "sqlparser"),
    ("functions/chart", "datafusion"),
    ("functions/chart", "datafusion-common"),
    ("sql/engine/syntax", "datafusion"), // the fuzzer links it
    ("types", "datafusion"),
];

/// Crates of others that only those of ours in one folder may name.
const CONFINED: &[(&str, &str)] = &[
    ("arrow-flight", "server/flight"),
    ("async-graphql", "server/graphql"),
    ("axum", "server"),
    ("pgwire", "server"),
    ("raft", "replication"),
    ("krilla", "functions/chart"),
    ("resvg", "functions/chart"),
];

/// The lines of a manifest that name dependencies: (section, crate, rest of the line).
fn dependencies(manifest: &str) -> Vec<(String, String, String)> {
    let (mut section, mut found) = (String::new(), Vec::new());
    for line in manifest.lines().map(str::trim) {
        if let Some(name) = line.strip_prefix('[') {
            section = name.trim_end_matches(']').to_owned();
            // [dependencies.name] opens a section for one crate.
            if let Some((kind, name)) = section.split_once("dependencies.") {
                found.push((format!("{kind}dependencies"), name.to_owned(), String::new()));
            }
        } else if section.ends_with("dependencies") && !line.is_empty() && !line.starts_with('#') {
            let end = line.find(['.', '=', ' ']).unwrap_or(line.len());
            found.push((section.clone(), line[..end].to_owned(), line[end..].trim().to_owned()));
        }
    }
    found
}

fn is_below(lower: &str, direct: &[&str]) -> bool {
    direct.contains(&lower) || ARROWS.iter().any(|(_, name, below)| direct.contains(name) && is_below(lower, below))
}

fn check_arrows(folder: &str, manifest: &str) -> Vec<String> {
    let direct = ARROWS.iter().find(|(known, ..)| *known == folder).map_or(&[][..], |(.., below)| below);
    let bad = |name: &str| {
        let turned_back = name.strip_prefix("sightline-").is_some_and(|ours| !is_below(ours, direct));
        let confined =
            CONFINED.iter().any(|(confined, owner)| *confined == name && !Path::new(folder).starts_with(owner));
        let is_in_storage = Path::new(folder).starts_with("storage");
        turned_back || confined || FOREIGN.contains(&(if is_in_storage { "storage" } else { folder }, name))
    };
    let named = dependencies(manifest).into_iter().map(|(_, name, _)| name).filter(|name| bad(name));
    named.map(|name| format!("{folder}/Cargo.toml: {folder} must not depend on {name}")).collect()
}

/// Versions and features stand in the root manifest, lints and licence come from there.
fn check_manifest(folder: &str, manifest: &str) -> Vec<String> {
    let mut complaints = Vec::new();
    for (_, name, rest) in dependencies(manifest) {
        // Our own features change no dependency's, so they cause no second build.
        let has_features = rest.contains("features") && !name.starts_with("sightline-");
        if !rest.contains("workspace = true") || rest.contains("version") || has_features {
            complaints.push(format!("{folder}/Cargo.toml: {name} must be `{name}.workspace = true`"));
        }
    }
    for wanted in ["license.workspace = true", "autotests = false", "[lints]\nworkspace = true"] {
        if !manifest.contains(wanted) {
            complaints.push(format!("{folder}/Cargo.toml: `{}` is missing", wanted.replace('\n', " ")));
        }
    }
    complaints
}

#[test]
fn arrows_never_turn_back() {
    let files = files();
    assert_none(members(&files).into_iter().flat_map(|(folder, text)| check_arrows(folder, text)).collect());
}

#[test]
fn arrows_can_fail() {
    assert_eq!(check_arrows("storage", "[dependencies]\ndatafusion.workspace = true").len(), 1);
    assert_eq!(check_arrows("storage/catalog", "[dependencies]\nsqlparser.workspace = true").len(), 1);
    assert_eq!(check_arrows("storage", "[dev-dependencies]\nsightline-sql = { workspace = true }").len(), 1);
    assert_eq!(check_arrows("functions", "[dependencies.sightline-storage]\nworkspace = true").len(), 1);
    assert_eq!(check_arrows("sql", "[dependencies]\nsightline-server.workspace = true").len(), 1);
    assert_eq!(check_arrows("sql/engine/plan", "[dependencies]\nsightline-system.workspace = true").len(), 1);
    assert_eq!(check_arrows("sql/engine/session", "[dependencies]\nsightline-lifecycle.workspace = true").len(), 1);
    assert_eq!(check_arrows("sql/objects/lifecycle", "[dependencies]\naxum.workspace = true").len(), 1);
    assert_none(check_arrows("sql/objects/lifecycle", "[dependencies]\nsightline-numeric.workspace = true"));
    assert_none(check_arrows("functions", "[dependencies]\ndatafusion-expr.workspace = true\n# datafusion\n"));
}

#[test]
fn no_interface_may_depend_on_another() {
    let interfaces = ["api", "console", "flight", "graphql", "live", "push"];
    for used in interfaces {
        let manifest = format!("[dependencies]\nsightline-server-{used}.workspace = true");
        for user in interfaces.into_iter().chain(["core", "http"]) {
            assert_eq!(check_arrows(&format!("server/{user}"), &manifest).len(), 1, "{user} uses {used}");
        }
        assert_none(check_arrows("server", &manifest));
    }
}

#[test]
fn manifests_inherit_from_the_workspace() {
    let files = files();
    assert_none(members(&files).into_iter().flat_map(|(folder, text)| check_manifest(folder, text)).collect());
    let root = &files["Cargo.toml"];
    assert!(root.contains("license = \"Apache-2.0\""), "the workspace says its licence");
    assert!(files["LICENSE"].contains("Apache License"), "LICENSE holds that licence");
    for (path, _) in with_extension(&files, "toml").iter().filter(|(path, _)| path.ends_with("/Cargo.toml")) {
        let folder = path.trim_end_matches("/Cargo.toml");
        let listed = root.contains(&format!("\"{folder}\"")) && ARROWS.iter().any(|(known, ..)| *known == folder);
        assert!(
            listed
                || ["clients/samples/rust", "clients/sqlx", "fuzz", "storage/rocksdb", "tests/oracle/binlog"]
                    .contains(&folder),
            "{path} is no member of the workspace, or unknown to tidy"
        );
    }
}

#[test]
fn manifests_can_fail() {
    let good = "license.workspace = true\nautotests = false\n[lints]\nworkspace = true\n[dependencies]\n";
    assert_none(check_manifest("sql", &format!("{good}arrow.workspace = true")));
    assert_eq!(check_manifest("sql", &format!("{good}arrow = \"59\"")).len(), 1);
    assert_eq!(check_manifest("sql", &format!("{good}arrow = {{ workspace = true, features = [\"csv\"] }}")).len(), 1);
    assert_eq!(check_manifest("sql", "[dependencies]").len(), 3);
}
