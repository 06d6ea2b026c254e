//! Rules for source files: module docs, sizes, orphans and markers of unfinished work.

use std::collections::BTreeMap;
use std::path::Path;

use crate::{assert_none, files, members, with_extension};

/// Above these a crate rebuilds slowly, and a folder cannot be skimmed.
const CRATE_LINES_MAX: usize = 35_000;
const FOLDER_FILES_MAX: usize = 45;

/// Above it a file holds more than one thought.
const FILE_LINES_MAX: usize = 900;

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
