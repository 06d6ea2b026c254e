//! What a release has stored still opens, and what it accepted still runs: see `tests/released/README.md`.

use std::fs::File;
use std::path::{Path, PathBuf};

use libtest_mimic::Trial;
use tokio::process::Command;

use crate::server::{DATABASE, Server, USER};
use crate::support::{Outcome, ensure, ensure_eq, repository, trial};

pub(crate) fn trials(trials: &mut Vec<Trial>) {
    let entries = std::fs::read_dir(repository().join("tests/released")).expect("the released directories are there");
    let mut folders = Vec::from_iter(entries.map(|entry| entry.expect("a readable entry").path()));
    folders.retain(|folder| folder.is_dir());
    folders.sort();
    assert!(!folders.is_empty(), "tests/released has no stored directory");
    for folder in folders {
        let name = folder.file_name().unwrap_or_default().display().to_string();
        let stored = folder.clone();
        // A cluster node needs a peer port; `tests/scenarios/test_cluster_formats.py` opens those directories.
        if !folder.join("node.tar.gz").exists() {
            trials.push(trial(format!("released::{name}::stored_directory_opens"), move || open_stored(stored)));
        }
        trials.push(trial(format!("released::{name}::statements_still_run"), move || replay_statements(folder)));
    }
}

async fn open_stored(folder: PathBuf) -> Outcome {
    let work = tempfile::tempdir()?;
    let data = work.path().join("data");
    std::fs::create_dir(&data)?;
    let archive = folder.join("data.tar.gz");
    let unpacked = Command::new("tar").arg("--no-same-owner").arg("-xzf").arg(archive).arg("-C").arg(&data).status();
    ensure!(unpacked.await?.success(), "tar could not unpack the directory");
    check_output(&start_server(&data, &folder)?, &folder).await
}

async fn replay_statements(folder: PathBuf) -> Outcome {
    let work = tempfile::tempdir()?;
    let server = start_server(&work.path().join("data"), &folder)?;
    let output = run_script(&server, &folder.join("make.sql")).await?;
    ensure!(!output.contains("ERROR"), "make.sql failed:\n{output}");
    check_output(&server, &folder).await
}

/// A folder with a `master.key` is that of an encrypted server.
fn start_server(data: &Path, folder: &Path) -> Outcome<Server> {
    let key = folder.join("master.key");
    let mut settings = vec![("SIGHTLINE_FILE_ROOT", folder.to_str().unwrap_or_default())];
    if key.exists() {
        settings.push(("SIGHTLINE_ENCRYPTION", "true"));
        settings.push(("SIGHTLINE_SECRET_KEY_FILE", key.to_str().unwrap_or_default()));
    }
    Server::start(data, &settings)
}

async fn check_output(server: &Server, folder: &Path) -> Outcome {
    let output = run_script(server, &folder.join("check.sql")).await?;
    ensure_eq!(output, std::fs::read_to_string(folder.join("check.out"))?, "the output of check.sql");
    Ok(())
}

/// Returns psql's standard output and standard error, in the order in which it wrote them.
async fn run_script(server: &Server, script: &Path) -> Outcome<String> {
    let log = tempfile::NamedTempFile::new()?;
    let status = Command::new("psql")
        .args(["-XAtq", "-h", "127.0.0.1", "-p", &server.port.to_string(), "-U", USER, "-d", DATABASE, "-f", "-"])
        .env("PGCLIENTENCODING", "UTF8")
        .stdin(File::open(script)?)
        .stdout(log.as_file().try_clone()?)
        .stderr(log.as_file().try_clone()?)
        .kill_on_drop(true)
        .status()
        .await?;
    let output = std::fs::read_to_string(log.path())?;
    ensure!(status.success(), "psql ended with {status}:\n{output}");
    Ok(output)
}
