//! The folder `damaged/`: replaced copies of parts, for diagnosis, and the paths to check again after a restart. All functions block.

use std::collections::{BTreeSet, HashSet};
use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::time::Duration;

use super::{extract_file_name, list_folder};

const FOLDER: &str = "damaged";
const PENDING: &str = "PENDING";
/// A failing disk must not fill itself with copies.
const COPIES_MAX: usize = 8;
/// Copies hold rows that may have been deleted since.
const RETENTION: Duration = Duration::from_secs(7 * 86_400);

/// Copies the file of a part that is about to be replaced. A failure is only logged, because it must not prevent the repair.
pub(crate) fn set_aside(data_dir: &Path, path: &str) {
    let folder = data_dir.join(FOLDER);
    let copy = || {
        fs::create_dir_all(&folder)?;
        io::copy(&mut File::open(data_dir.join(path))?, &mut File::create(folder.join(extract_file_name(path)))?)
    };
    if let Err(error) = copy() {
        tracing::warn!(part = path, %error, "could not keep the damaged copy of a part");
    }
    prune_copies(data_dir);
}

pub fn prune_copies(data_dir: &Path) {
    let copies = list_folder(&data_dir.join(FOLDER)).filter(|entry| entry.file_name() != PENDING);
    let ages = copies.filter_map(|entry| Some((entry.metadata().ok()?.modified().ok()?.elapsed().ok(), entry.path())));
    for (rank, (age, path)) in ages.collect::<BTreeSet<_>>().into_iter().enumerate() {
        if rank >= COPIES_MAX || age > Some(RETENTION) {
            drop(fs::remove_file(path));
        }
    }
}

/// Removes all copies but those with these file names.
pub fn retain_copies(data_dir: &Path, names: &HashSet<String>) -> io::Result<()> {
    let is_retained = |name: &str| name == PENDING || names.contains(name);
    let mut others =
        list_folder(&data_dir.join(FOLDER)).filter(|entry| !is_retained(&entry.file_name().to_string_lossy()));
    others.try_for_each(|entry| fs::remove_file(entry.path()))
}

pub fn read_pending(data_dir: &Path) -> BTreeSet<String> {
    fs::read_to_string(data_dir.join(FOLDER).join(PENDING)).unwrap_or_default().lines().map(str::to_string).collect()
}

/// Not synced: the next read or scrub finds forgotten damage again.
pub fn write_pending(data_dir: &Path, paths: &BTreeSet<String>) {
    let (folder, lines) = (data_dir.join(FOLDER), paths.iter().flat_map(|path| [path, "\n"]).collect::<String>());
    if let Err(error) = fs::create_dir_all(&folder).and_then(|()| fs::write(folder.join(PENDING), lines)) {
        tracing::warn!(%error, "could not save the list of damaged parts");
    }
}
