//! Embeds the console that `./dev` has built. Without one, the server only says how to get it.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// The folder that `clients/console/build.sh` prints. Its name changes with its content.
const VARIABLE: &str = "SIGHTLINE_DEV_CONSOLE";

fn list_files(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            list_files(&path, files)?;
        } else {
            files.push(path);
        }
    }
    Ok(())
}

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-env-changed={VARIABLE}");
    let mut entries = Vec::new();
    if let Some(folder) = env::var_os(VARIABLE).filter(|folder| !folder.is_empty()) {
        let (folder, mut files) = (fs::canonicalize(folder)?, Vec::new());
        list_files(&folder, &mut files)?;
        files.sort();
        for path in files {
            let name = path.strip_prefix(&folder).map_err(io::Error::other)?.to_string_lossy();
            entries.push(format!("({name:?}, include_bytes!({:?})),\n", path.to_string_lossy()));
        }
    }
    let out = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("cargo did not set OUT_DIR"))?;
    fs::write(Path::new(&out).join("console_files.rs"), format!("&[\n{}]", entries.concat()))
}
