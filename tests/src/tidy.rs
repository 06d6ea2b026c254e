//! The house rules that a machine can check, read from the files themselves: crate arrows, module docs, orphan files,
//! links, licences, bans in `Cargo.lock`, leftovers. It needs no crate, so `./dev` compiles it alone, in two seconds.
//!
//! A check is a function from text to complaints, so that each is also shown to fail on a bad sample.

// A crate's root looks for its modules beside itself. The block makes it look in `tidy/`.
mod tidy {
    mod code;
    mod documents;
    mod lock_file;
    mod manifests;
    mod sources;
}

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

/// Each crate's folder, its name, and the crates directly below it. A crate may depend on those, and on whatever they
/// may depend on (ARCHITECTURE.md).
const ARROWS: &[(&str, &str, &[&str])] = &[
    ("macros", "macros", &[]),
    ("numeric", "numeric", &[]),
    ("types", "types", &["macros", "numeric"]),
    ("storage/cipher", "cipher", &["types"]),
    ("storage/objects", "objects", &["cipher"]),
    ("storage/budget", "budget", &["macros"]),
    ("storage/catalog", "catalog", &["types"]),
    ("storage/parts", "parts", &["budget", "catalog", "cipher", "objects"]),
    ("storage", "storage", &["parts"]),
    ("replication", "replication", &["storage"]),
    ("functions/chart", "chart", &["types"]),
    ("functions", "functions", &["chart"]),
    ("connectors", "connectors", &["types"]),
    ("connectors/formats", "formats", &["connectors"]),
    ("connectors/postgres", "postgres", &["connectors"]),
    ("connectors/mysql", "mysql", &["connectors"]),
    ("connectors/mongodb", "mongodb", &["connectors"]),
    ("connectors/kafka", "kafka", &["formats"]),
    ("connectors/rest", "rest", &["formats"]),
    ("sql/engine/syntax", "syntax", &["types"]),
    ("sql/engine/scan", "scan", &["functions", "storage"]),
    ("sql/engine/passes", "passes", &["functions", "syntax"]),
    ("sql/engine/credentials", "credentials", &["storage"]),
    ("sql/engine/activity", "activity", &["credentials", "syntax"]),
    ("sql/engine/settings", "settings", &["credentials", "syntax"]),
    ("sql/engine/coordination", "coordination", &["credentials"]),
    ("sql/engine/authorization", "authorization", &["credentials", "syntax"]),
    ("sql/engine/execution", "execution", &["authorization", "scan", "settings"]),
    ("sql/engine/context", "context", &["activity", "coordination", "execution", "passes"]),
    ("sql/engine/analysis", "analysis", &["context"]),
    ("sql/engine/files", "files", &["context", "formats"]),
    ("sql/engine/system", "system", &["analysis"]),
    ("sql/engine/plan", "plan", &["analysis", "files"]),
    ("sql/engine/operators", "operators", &["plan"]),
    ("sql/engine/optimizer", "optimizer", &["plan"]),
    ("sql/engine/integrity", "integrity", &["plan"]),
    ("sql/engine/session", "session", &["integrity", "system"]),
    ("sql/engine/fragments", "fragments", &["optimizer", "session"]),
    ("sql/objects/lifecycle", "lifecycle", &["session"]),
    ("sql/objects/channels", "channels", &["lifecycle"]),
    ("sql/objects/alerts", "alerts", &["channels"]),
    ("sql/objects/segments", "segments", &["lifecycle", "rules"]),
    ("sql/objects/dashboards", "dashboards", &["lifecycle"]),
    ("sql/objects/dumps", "dumps", &["alerts", "segments"]),
    ("sql/objects/watch", "watch", &["alerts", "campaigns", "dashboards", "models"]),
    ("sql/admin/policies", "policies", &["session"]),
    ("sql/admin/auth", "auth", &["session"]),
    ("sql/admin/quotas", "quotas", &["session"]),
    ("sql/admin/audit", "audit", &["session"]),
    ("sql/admin/backup", "backup", &["auth"]),
    ("sql/objects/endpoints", "endpoints", &["lifecycle"]),
    ("sql/ingest/push", "push", &["session"]),
    ("sql/admin/config", "config", &["session"]),
    ("sql/admin/encryption", "encryption", &["session"]),
    ("sql/analytics/behaviour", "behaviour", &["plan"]),
    ("sql/analytics/statistics", "statistics", &["plan"]),
    ("sql/analytics/series", "series", &["plan"]),
    ("sql/analytics/search", "search", &["plan"]),
    ("sql/analytics/geo", "geo", &["plan"]),
    ("sql/analytics/datatypes", "datatypes", &["plan"]),
    ("sql/analytics/routines", "routines", &["session"]),
    ("sql/analytics/models", "models", &["lifecycle"]),
    ("sql/objects/metrics", "metrics", &["session"]),
    ("sql/objects/packs", "packs", &["session"]),
    ("sql/objects/rules", "rules", &["session"]),
    ("sql/objects/campaigns", "campaigns", &["channels", "segments"]),
    ("sql/objects/reports", "reports", &["channels", "dashboards"]),
    ("sql/ingest/foreign", "foreign", &["mongodb", "mysql", "postgres", "session"]),
    ("sql/ingest/sources", "sources", &["foreign", "kafka", "lifecycle", "push", "rest", "routines"]),
    ("sql/ingest/subscriptions", "subscriptions", &["foreign", "lifecycle"]),
    ("sql/ingest/sinks", "sinks", &["foreign", "kafka", "lifecycle"]),
    ("sql/ingest/quality", "quality", &["segments"]),
    ("sql/admin/erasure", "erasure", &["alerts", "backup", "campaigns", "endpoints"]),
    (
        "sql",
        "sql",
        &[
            "audit",
            "auth",
            "backup",
            "behaviour",
            "campaigns",
            "config",
            "datatypes",
            "dumps",
            "encryption",
            "endpoints",
            "erasure",
            "fragments",
            "geo",
            "metrics",
            "models",
            "operators",
            "optimizer",
            "packs",
            "policies",
            "push",
            "quality",
            "quotas",
            "reports",
            "routines",
            "rules",
            "search",
            "series",
            "sinks",
            "sources",
            "statistics",
            "subscriptions",
        ],
    ),
    ("server/core", "server-core", &["replication", "sql"]),
    ("server/http", "server-http", &["server-core"]),
    ("server/api", "server-api", &["server-http"]),
    ("server/graphql", "server-graphql", &["server-http"]),
    ("server/flight", "server-flight", &["server-http"]),
    ("server/live", "server-live", &["server-http"]),
    ("server/push", "server-push", &["server-http"]),
    ("server/console", "server-console", &["server-http"]),
    (
        "server",
        "server",
        &["server-api", "server-console", "server-flight", "server-graphql", "server-live", "server-push"],
    ),
    ("tests", "tests", &["server", "watch"]),
];

/// Folders that hold nothing of ours.
const SKIPPED: &[&str] = &[".git", "__pycache__", "dist", "node_modules", "sightline-data", "target"];

fn repository() -> PathBuf {
    let tests = PathBuf::from(std::env::var("CARGO_MANIFEST_DIR").expect("./dev or cargo runs the tests"));
    tests.parent().expect("tests is a folder of the repository").to_owned()
}

/// The repository's text files by their path from its root.
fn files() -> BTreeMap<String, String> {
    let root = &repository();
    let mut found = BTreeMap::new();
    let mut folders = vec![root.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a folder of the repository can be read") {
            let path = entry.expect("a folder of the repository can be read").path();
            let name = path.file_name().and_then(|name| name.to_str()).expect("names are UTF-8");
            if path.is_dir() {
                if !SKIPPED.contains(&name) {
                    folders.push(path);
                }
            } else if let Ok(text) = fs::read_to_string(&path) {
                let relative = path.strip_prefix(root).expect("we walk below the root");
                found.insert(relative.to_str().expect("names are UTF-8").to_owned(), text);
            }
        }
    }
    found
}

fn with_extension<'a>(files: &'a BTreeMap<String, String>, extension: &str) -> Vec<(&'a str, &'a str)> {
    let suffix = format!(".{extension}");
    files
        .iter()
        .filter(|(path, _)| path.ends_with(&suffix))
        .map(|(path, text)| (path.as_str(), text.as_str()))
        .collect()
}

/// The members of the workspace with their manifests.
fn members(files: &BTreeMap<String, String>) -> Vec<(&str, &str)> {
    let of =
        |(folder, ..): &(&'static str, _, _)| Some((*folder, files.get(&format!("{folder}/Cargo.toml"))?.as_str()));
    ARROWS.iter().filter_map(of).collect()
}

fn assert_none(complaints: Vec<String>) {
    assert!(complaints.is_empty(), "\n{}\n", complaints.join("\n"));
}
