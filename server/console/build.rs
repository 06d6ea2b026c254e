//! Embeds the console: the one that `./dev` has built, or else one built here. Without npm, the server has none.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs, io};

/// The folder that [`SCRIPT`] prints, whose name changes with its content. An empty value leaves the console out.
const VARIABLE: &str = "SIGHTLINE_DEV_CONSOLE";
const SCRIPT: &str = "../../clients/console/build.sh";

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

fn run_script(arguments: &[&str]) -> io::Result<String> {
    let output = Command::new("bash").arg(SCRIPT).args(arguments).output()?;
    if !output.status.success() {
        let errors = String::from_utf8_lossy(&output.stderr);
        return Err(io::Error::other(format!("clients/console/build.sh failed:\n{}", errors.trim())));
    }
    String::from_utf8(output.stdout).map_err(io::Error::other)
}

fn build_console(out: &str) -> io::Result<PathBuf> {
    for source in run_script(&["--sources"])?.lines() {
        println!("cargo::rerun-if-changed={source}");
    }
    if Command::new("npm").arg("--version").stdout(Stdio::null()).status().is_err() {
        return Err(io::Error::other("npm was not found. Install Node.js 26 or newer with npm, and build again."));
    }
    Ok(run_script(&["--in", out])?.trim_end().into())
}

fn find_console(out: &str) -> Option<PathBuf> {
    if let Some(folder) = env::var_os(VARIABLE) {
        return (!folder.is_empty()).then(|| folder.into());
    }
    // Only a warning: the database works without the console, and npm may have no network.
    build_console(out)
        .inspect_err(|error| {
            for line in format!("This build has no web console: {error}").lines() {
                println!("cargo::warning={line}");
            }
        })
        .ok()
}

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-env-changed={VARIABLE}");
    let out = env::var("OUT_DIR").map_err(io::Error::other)?;
    let mut entries = Vec::new();
    if let Some(folder) = find_console(&out) {
        let (folder, mut files) = (fs::canonicalize(folder)?, Vec::new());
        list_files(&folder, &mut files)?;
        files.sort();
        for path in files {
            let name = path.strip_prefix(&folder).map_err(io::Error::other)?.to_string_lossy();
            entries.push(format!("({name:?}, include_bytes!({:?})),\n", path.to_string_lossy()));
        }
    }
    fs::write(Path::new(&out).join("console_files.rs"), format!("&[\n{}]", entries.concat()))
}
