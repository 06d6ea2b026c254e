//! Charts as real programs see them: each trial is a function of `tests/charts/check.py`. What they say and refuse is in
//! `tests/slt/charts`, their mails are in `tests/receivers.py`.

use libtest_mimic::Trial;

use crate::clients::{ask_of, python};
use crate::server::Server;
use crate::support::{Outcome, repository, trial};

/// The trials of this file.
pub(crate) fn trials(trials: &mut Vec<Trial>) {
    for name in ["pictures", "files_and_drivers", "addresses", "pages", "many_rows"] {
        trials.push(trial(format!("charts::{name}"), move || check(name)));
    }
}

async fn check(name: &str) -> Outcome {
    let (mut python, server) = (python()?, Server::fresh()?);
    python.arg(repository().join("tests/charts/check.py")).args([
        name,
        &server.http_port.to_string(),
        &server.pid().to_string(),
    ]);
    ask_of(&server, python).await
}
