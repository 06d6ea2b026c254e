//! The house rules that a machine can check, read from the files themselves: crate arrows, module docs, orphan files,
//! links, licences, bans in `Cargo.lock`, leftovers. It needs no crate, so `./dev` compiles it alone, in two seconds.
//!
//! A check is a function from text to complaints, so that each is also shown, below, to fail on a bad sample.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// Each crate's folder, its name, and the crates directly below it. A crate may depend on those, and on whatever they
/// may depend on (ARCHITECTURE.md).
const ARROWS: &[(&str, &str, &[&str])] = &[
    ("macros", "macros", &[]),
    ("numeric", "numeric", &[]),
    ("types", "types", &["macros", "numeric"]),
    ("storage/cipher", "cipher", &["types"]),
    ("storage/objects", "objects", &["types"]),
    ("storage", "storage", &["cipher", "objects"]),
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
    ("sql/engine/context", "context", &["activity", "passes", "scan"]),
    ("sql/engine/analysis", "analysis", &["context"]),
    ("sql/engine/files", "files", &["context", "formats"]),
    ("sql/engine/system", "system", &["analysis"]),
    ("sql/engine/plan", "plan", &["analysis", "files"]),
    ("sql/engine/operators", "operators", &["plan"]),
    ("sql/engine/optimizer", "optimizer", &["plan"]),
    ("sql/engine/session", "session", &["plan", "system"]),
    ("sql/engine/fragments", "fragments", &["plan"]),
    ("sql/objects/watch", "watch", &["session"]),
    ("sql/admin/policies", "policies", &["session"]),
    ("sql/admin/auth", "auth", &["session"]),
    ("sql/admin/quotas", "quotas", &["session"]),
    ("sql/admin/audit", "audit", &["session"]),
    ("sql/admin/backup", "backup", &["auth"]),
    ("sql/objects/endpoints", "endpoints", &["session"]),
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
    ("sql/analytics/models", "models", &["watch"]),
    ("sql/objects/packs", "packs", &["watch"]),
    ("sql/objects/rules", "rules", &["watch"]),
    ("sql/objects/campaigns", "campaigns", &["watch"]),
    ("sql/objects/reports", "reports", &["watch"]),
    ("sql/ingest/foreign", "foreign", &["mongodb", "mysql", "postgres", "session"]),
    ("sql/ingest/sources", "sources", &["foreign", "kafka", "push", "rest", "watch"]),
    ("sql/ingest/subscriptions", "subscriptions", &["foreign", "watch"]),
    ("sql/ingest/quality", "quality", &["watch"]),
    ("sql/admin/erasure", "erasure", &["backup", "campaigns"]),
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
            "encryption",
            "endpoints",
            "erasure",
            "fragments",
            "geo",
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
    ("tests", "tests", &["server"]),
];

/// Crates of others that one of ours must not name: the reason it is a crate of its own.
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

/// Above these a crate rebuilds slowly, and a folder cannot be skimmed.
const CRATE_LINES_MAX: usize = 35_000;
const FOLDER_FILES_MAX: usize = 45;

/// Crates of which two versions would not understand each other's types.
const ONLY_ONE: &[&str] = &["arrow", "datafusion", "object_store", "parquet", "sqlparser"];

/// Crates we do without: rustls with ring is the one TLS.
const BANNED: &[&str] = &["aws-lc-sys", "native-tls", "openssl-sys"];

/// Above it a file holds more than one thought.
const FILE_LINES_MAX: usize = 900;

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

// --- Manifests --------------------------------------------------------------------------------------------------------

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
        turned_back || confined || FOREIGN.contains(&(folder, name))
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
    assert_eq!(check_arrows("storage", "[dev-dependencies]\nsightline-sql = { workspace = true }").len(), 1);
    assert_eq!(check_arrows("functions", "[dependencies.sightline-storage]\nworkspace = true").len(), 1);
    assert_eq!(check_arrows("sql", "[dependencies]\nsightline-server.workspace = true").len(), 1);
    assert_eq!(check_arrows("sql/engine/plan", "[dependencies]\nsightline-system.workspace = true").len(), 1);
    assert_eq!(check_arrows("sql/engine/session", "[dependencies]\nsightline-watch.workspace = true").len(), 1);
    assert_eq!(check_arrows("sql/objects/watch", "[dependencies]\naxum.workspace = true").len(), 1);
    assert_none(check_arrows("sql/objects/watch", "[dependencies]\nsightline-numeric.workspace = true"));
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

// --- Cargo.lock -------------------------------------------------------------------------------------------------------

/// The packages of a lock file and their versions.
fn locked(lock: &str) -> BTreeMap<&str, Vec<&str>> {
    let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
    let value = |line: &'static str, text: &str| text.starts_with(line);
    let lines: Vec<_> = lock.lines().collect();
    for pair in lines.windows(2).filter(|pair| value("name = ", pair[0]) && value("version = ", pair[1])) {
        let unquote = |line: &'static str, text| str::strip_prefix(text, line).expect("filtered").trim_matches('"');
        found.entry(unquote("name = ", pair[0])).or_default().push(unquote("version = ", pair[1]));
    }
    found
}

fn check_lock(lock: &str) -> Vec<String> {
    let packages = locked(lock);
    let twice = ONLY_ONE.iter().filter(|name| packages.get(**name).is_some_and(|versions| versions.len() > 1));
    let banned = BANNED.iter().filter(|name| packages.contains_key(**name));
    twice
        .map(|name| format!("Cargo.lock: {name} is there in versions {}", packages[*name].join(", ")))
        .chain(banned.map(|name| format!("Cargo.lock: {name} is banned")))
        .collect()
}

/// `./dev` links what storage/rocksdb builds: another version or other features would fail at run time at best.
fn check_rocksdb(root: &str, lock: &str, archive: &str, archive_lock: &str) -> Vec<String> {
    let mut complaints = Vec::new();
    let version = |lock| locked(lock).get("librocksdb-sys").map(|versions| versions.join(", "));
    if version(lock) != version(archive_lock) {
        let (ours, built) = (version(lock), version(archive_lock));
        complaints.push(format!("storage/rocksdb/Cargo.lock: librocksdb-sys is {built:?}, in Cargo.lock {ours:?}"));
    }
    let features = |manifest: &str, name: &str| {
        let line = manifest.lines().find(|line| line.starts_with(&format!("{name} = ")))?.to_owned();
        let list = line.split_once("features = [")?.1.split_once(']')?.0.to_owned();
        Some(list.split(',').map(|feature| feature.trim().to_owned()).collect::<BTreeSet<_>>())
    };
    let (ours, built) = (features(root, "rocksdb"), features(archive, "librocksdb-sys"));
    if ours.is_none() || ours != built {
        complaints.push(format!("storage/rocksdb/Cargo.toml: features are {built:?}, those of rocksdb {ours:?}"));
    }
    complaints
}

#[test]
fn lock_has_no_duplicates_and_no_banned() {
    let files = files();
    assert!(locked(&files["Cargo.lock"]).contains_key("datafusion"), "the lock file is understood");
    assert_none(check_lock(&files["Cargo.lock"]));
}

#[test]
fn rocksdb_archive_is_the_one_we_link() {
    let files = files();
    let [root, lock, archive, archive_lock] =
        ["Cargo.toml", "Cargo.lock", "storage/rocksdb/Cargo.toml", "storage/rocksdb/Cargo.lock"].map(|f| &files[f]);
    assert_none(check_rocksdb(root, lock, archive, archive_lock));
}

/// The fuzzer is built in minutes, and of the versions that we ship.
fn check_fuzz_lock(lock: &str, fuzz_lock: &str) -> Vec<String> {
    let shipped = locked(lock);
    let check = |(name, versions): (&str, Vec<&str>)| {
        if name.contains("datafusion") || name.contains("rocksdb") {
            return Some(format!("fuzz/Cargo.lock: the fuzzer must not link {name}"));
        }
        let ours = shipped.get(name)?;
        let other = versions.iter().find(|version| !ours.contains(version))?;
        Some(format!("fuzz/Cargo.lock: {name} {other} is not in Cargo.lock; see fuzz/README.md"))
    };
    locked(fuzz_lock).into_iter().filter_map(check).collect()
}

#[test]
fn fuzzer_links_no_datafusion_and_no_rocksdb() {
    let files = files();
    assert_none(check_fuzz_lock(&files["Cargo.lock"], &files["fuzz/Cargo.lock"]));
    let lock = |name: &str, version: u8| format!("name = \"{name}\"\nversion = \"{version}\"\n");
    for name in ["datafusion-common", "librocksdb-sys", "sqlparser"] {
        assert_eq!(check_fuzz_lock(&lock("sqlparser", 1), &lock(name, 2)).len(), 1);
    }
}

#[test]
fn lock_can_fail() {
    let lock = "name = \"arrow\"\nversion = \"58.0.0\"\n\nname = \"arrow\"\nversion = \"59.3.0\"\n\n\
                name = \"openssl-sys\"\nversion = \"0.9.0\"\n";
    assert_eq!(
        check_lock(lock),
        ["Cargo.lock: arrow is there in versions 58.0.0, 59.3.0", "Cargo.lock: openssl-sys is banned"]
    );
    let one = "name = \"librocksdb-sys\"\nversion = \"1\"\n";
    let two = "name = \"librocksdb-sys\"\nversion = \"2\"\n";
    let root = "rocksdb = { version = \"0.25\", features = [\"lz4\", \"zstd\"] }";
    let archive = "librocksdb-sys = { version = \"=1\", features = [\"zstd\", \"lz4\"] }";
    assert_none(check_rocksdb(root, one, archive, one));
    assert_eq!(check_rocksdb(root, one, archive, two).len(), 1);
    assert_eq!(check_rocksdb(root, one, &archive.replace("zstd", "snappy"), one).len(), 1);
}

// --- Sources ----------------------------------------------------------------------------------------------------------

fn check_source(path: &str, text: &str) -> Vec<String> {
    let mut complaints = Vec::new();
    if !text.starts_with("//! ") {
        complaints.push(format!("{path}: does not open with //! and what the module is for"));
    }
    let lines = text.lines().count();
    if lines > FILE_LINES_MAX {
        complaints.push(format!("{path}: {lines} lines; {FILE_LINES_MAX} is the limit"));
    }
    complaints
}

/// Words that say "not done": an issue is the place for them. Written in two halves, or this file would hold them.
fn check_leftovers(path: &str, text: &str) -> Vec<String> {
    let words = [concat!("TO", "DO"), concat!("FIX", "ME"), concat!("X", "XX"), concat!("HA", "CK")];
    let found = |line: &str| line.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| words.contains(&word));
    let lines = text.lines().enumerate().filter(|(_, line)| found(line));
    lines.map(|(n, line)| format!("{path}:{}: {}", n + 1, line.trim())).collect()
}

/// Whether some file declares the module that `path` is: a file nobody declares is never compiled.
fn is_declared(path: &str, sources: &BTreeMap<&str, &str>) -> bool {
    let path = path.strip_suffix("/mod.rs").or_else(|| path.strip_suffix(".rs")).unwrap_or(path);
    let Some((folder, stem)) = path.rsplit_once('/') else { return false };
    let folder = Path::new(folder);
    let roots = ["mod.rs", "lib.rs", "main.rs", "oracle.rs"].map(|name| folder.join(name));
    let mut parents = roots.into_iter().chain([folder.with_extension("rs")]);
    let declares = |text: &str| {
        let words =
            |line: &str| line.trim().trim_start_matches("pub(crate) ").trim_start_matches("pub(super) ").to_owned();
        text.lines().map(words).any(|line| line.trim_start_matches("pub ") == format!("mod {stem};"))
    };
    parents.any(|parent| parent.to_str().and_then(|path| sources.get(path)).is_some_and(|text| declares(text)))
}

/// Files that cargo starts from.
fn is_root(path: &str) -> bool {
    [
        "src/lib.rs",
        "src/main.rs",
        "src/it/main.rs",
        "src/fuzz/main.rs",
        "src/tidy.rs",
        "src/oracle.rs",
        "server/console/build.rs",
    ]
    .iter()
    .any(|root| path.ends_with(root))
}

#[test]
fn sources_open_with_their_purpose_and_stay_short() {
    let files = files();
    assert_none(with_extension(&files, "rs").into_iter().flat_map(|(path, text)| check_source(path, text)).collect());
}

/// Sizes of crates and folders, and unit tests in a crate that runs none.
fn check_layout(files: &BTreeMap<String, String>) -> Vec<String> {
    let (sources, mut complaints) = (with_extension(files, "rs"), Vec::new());
    for (folder, manifest) in members(files) {
        let own = sources.iter().filter(|(path, _)| path.starts_with(&format!("{folder}/src/")));
        let lines: usize = own.clone().map(|(_, text)| text.lines().count()).sum();
        if lines > CRATE_LINES_MAX {
            complaints.push(format!("{folder}: {lines} lines; {CRATE_LINES_MAX} is the limit"));
        }
        let has_tests = own.clone().any(|(_, text)| text.contains("#[cfg(test)]"));
        let skips_tests = manifest.contains("doctest = false\ntest = false");
        if manifest.contains("[lib]") && !has_tests && !(skips_tests && manifest.contains("\nbench = false")) {
            complaints.push(format!("{folder}: has no unit tests; set test = false and bench = false after doctest"));
        }
        if skips_tests {
            let tested = own.filter(|(_, text)| text.contains("#[cfg(test)]"));
            complaints.extend(tested.map(|(path, _)| format!("{path}: would never run; move it to sql/src/tests")));
        }
    }
    let mut counts = BTreeMap::<_, usize>::new();
    for (folder, _) in sources.iter().filter_map(|(path, _)| path.rsplit_once('/')) {
        *counts.entry(folder).or_default() += 1;
    }
    counts.retain(|_, count| *count > FOLDER_FILES_MAX);
    complaints.extend(counts.iter().map(|(folder, n)| format!("{folder}: {n} files; {FOLDER_FILES_MAX} is the limit")));
    complaints
}

#[test]
fn crates_and_folders_stay_small() {
    assert_none(check_layout(&files()));
}

#[test]
fn layout_can_fail() {
    let check = |manifest: &str, count: usize, text: &str| {
        let sources = (0..count).map(|n| (format!("sql/src/{n}.rs"), text.to_owned()));
        check_layout(&sources.chain([("sql/Cargo.toml".to_owned(), manifest.to_owned())]).collect()).len()
    };
    assert_eq!(check("", FOLDER_FILES_MAX, "#[cfg(test)]\n"), 0);
    assert_eq!(check("", FOLDER_FILES_MAX + 1, ""), 1);
    assert_eq!(check("", 1, &"\n".repeat(CRATE_LINES_MAX + 1)), 1);
    assert_eq!(check("doctest = false\ntest = false", 1, "#[cfg(test)]\n"), 1);
    assert_eq!(check("[lib]\ndoctest = false", 1, ""), 1);
    assert_eq!(check("[lib]\ndoctest = false\ntest = false\nbench = false", 1, ""), 0);
}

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
    let is_above_storage = |path: &str| path.starts_with("sql/") || path.starts_with("server/");
    let sources = with_extension(&files, "rs").into_iter().filter(|(path, _)| is_above_storage(path));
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

#[test]
fn no_source_is_an_orphan() {
    let files = files();
    let sources: BTreeMap<_, _> = with_extension(&files, "rs").into_iter().collect();
    let by_path = |path: &str| sources.values().any(|text| text.contains(&format!("../{path}\"]")));
    let orphans = sources.keys().filter(|path| !is_root(path) && !is_declared(path, &sources) && !by_path(path));
    assert_none(orphans.map(|path| format!("{path}: no module declares it")).collect());
}

#[test]
fn nothing_is_left_over() {
    let files = files();
    let ours = files.iter().filter(|(path, _)| {
        let code = [".rs", ".sh", ".toml", ".md", ".slt", ".sql", ".py", ".js"].iter().any(|end| path.ends_with(end));
        code || *path == "dev" || *path == ".ci/run"
    });
    assert_none(ours.flat_map(|(path, text)| check_leftovers(path, text)).collect());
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

#[test]
fn sources_can_fail() {
    assert_none(check_source("a.rs", "//! What it is for.\n"));
    assert_eq!(check_source("a.rs", "// a comment\n").len(), 1);
    assert_eq!(check_source("a.rs", &format!("//! Long.\n{}", "\n".repeat(FILE_LINES_MAX))).len(), 1);
    assert_eq!(check_leftovers("a.rs", concat!("// TO", "DO: later")), [concat!("a.rs:1: // TO", "DO: later")]);
    assert_none(check_leftovers("a.rs", "let mastodon = XX001;"));
    let sources = BTreeMap::from([("a/src/lib.rs", "pub mod b;\n"), ("a/src/b.rs", "mod tests;\n")]);
    assert!(is_declared("a/src/b.rs", &sources) && is_declared("a/src/b/tests.rs", &sources));
    assert!(is_declared("a/src/b/mod.rs", &sources));
    assert!(!is_declared("a/src/c.rs", &sources) && !is_declared("a/src/b/c.rs", &sources));
}

// --- Documents --------------------------------------------------------------------------------------------------------

/// Targets of `[text](target)` outside of code, with their line numbers from 1.
fn links(text: &str) -> Vec<(usize, &str)> {
    let (mut in_code, mut found) = (false, Vec::new());
    for (n, line) in text.lines().enumerate() {
        if line.trim_start().starts_with("```") {
            in_code = !in_code;
        }
        if in_code {
            continue;
        }
        // Even pieces are outside of `code`.
        for piece in line.split('`').step_by(2) {
            found.extend(piece.split("](").skip(1).filter_map(|rest| Some((n + 1, rest.split_once(')')?.0))));
        }
    }
    found
}

/// A heading's anchor, as GitHub makes it.
fn anchor(heading: &str) -> String {
    let kept = heading.trim().chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    kept.collect::<String>().to_lowercase().replace(' ', "-")
}

fn check_links(
    path: &str,
    text: &str,
    exists: impl Fn(&Path) -> bool,
    read: impl Fn(&Path) -> Option<String>,
) -> Vec<String> {
    let folder = Path::new(path).parent().expect("a file has a folder");
    let mut complaints = Vec::new();
    for (line, target) in links(text).into_iter().filter(|(_, target)| !target.contains("://")) {
        let (file, fragment) = target.split_once('#').unwrap_or((target, ""));
        let full = if file.is_empty() { PathBuf::from(path) } else { normal(&folder.join(file)) };
        if !exists(&full) {
            complaints.push(format!("{path}:{line}: the link to {target} leads nowhere"));
        } else if !fragment.is_empty() && full.extension().is_some_and(|e| e == "md") {
            let text = read(&full).unwrap_or_default();
            let mut headings =
                text.lines().filter(|line| line.starts_with('#')).map(|line| line.trim_start_matches('#'));
            if !headings.any(|heading| anchor(heading) == fragment) {
                complaints.push(format!("{path}:{line}: {} has no heading #{fragment}", full.display()));
            }
        }
    }
    complaints
}

/// A path without `.` and `..`.
fn normal(path: &Path) -> PathBuf {
    let mut out = PathBuf::new();
    for part in path.components() {
        match part {
            std::path::Component::ParentDir => {
                out.pop();
            }
            std::path::Component::CurDir => {}
            other => out.push(other),
        }
    }
    out
}

#[test]
fn links_lead_somewhere() {
    let files = files();
    let root = &repository();
    let read = |path: &Path| files.get(path.to_str()?).cloned();
    let check = |(path, text)| check_links(path, text, |target| root.join(target).exists(), read);
    assert_none(with_extension(&files, "md").into_iter().flat_map(check).collect());
}

#[test]
fn links_can_fail() {
    let check = |text| {
        let read = |path: &Path| (path == Path::new("docs/b.md")).then(|| "# One two\n".to_owned());
        check_links("docs/a.md", text, |path| path == Path::new("docs/b.md") || path == Path::new("LICENSE"), read)
    };
    assert_none(check("[b](b.md) [b](b.md#one-two) [l](../LICENSE) [w](https://example.org/x) `[c](code.md)`"));
    assert_none(check("```\n[c](code.md)\n```"));
    assert_eq!(check("[c](c.md)"), ["docs/a.md:1: the link to c.md leads nowhere"]);
    assert_eq!(check("\n[b](b.md#three)"), ["docs/a.md:2: docs/b.md has no heading #three"]);
}

// --- The settings file ------------------------------------------------------------------------------------------------

/// Keys of a flat TOML file that no comment explains.
fn check_settings(text: &str) -> Vec<String> {
    let lines: Vec<_> = text.lines().collect();
    let unexplained = lines.windows(2).filter(|pair| pair[1].contains(" = ") && !pair[1].starts_with('#'));
    let unexplained = unexplained.filter(|pair| !pair[0].starts_with('#'));
    unexplained.map(|pair| format!("server/config.toml: no comment explains {}", pair[1])).collect()
}

#[test]
fn settings_are_explained() {
    assert_none(check_settings(&files()["server/config.toml"]));
    assert_eq!(check_settings("# what it is\na = 1\n\nb = 2").len(), 1);
}
