//! Rules for `Cargo.lock`, and for the lock files that must agree with it.

use std::collections::{BTreeMap, BTreeSet};

use crate::{assert_none, files};

/// Crates of which two versions would not understand each other's types.
const ONLY_ONE: &[&str] = &["arrow", "datafusion", "object_store", "parquet", "sqlparser"];

/// Crates we do without: rustls with ring is the one TLS.
const BANNED: &[&str] = &["aws-lc-sys", "native-tls", "openssl-sys"];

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
