//! Tests at the boundary: SQL scripts, the wire, crashes, syncs, real clients, bad input, the documents' examples.
//!
//! A libtest-mimic binary, so that each script is a test of its own name. A test that needs a server process starts this
//! binary again as `it --serve DIR` ([`server`]): DataFusion is linked once. `SIGHTLINE_TEST_SIZE=soak` makes rounds and
//! sizes large. `it --clients [DRIVER…]` prints the table of drivers (`./dev clients`).
//! `it --run NAME…` runs trials for `tools/runner`, which selects them.
//! `it --sightline ARG…` runs the command line of `sightline`.

mod activity;
mod advisory;
mod alerts;
mod alter;
mod bad_input;
mod browsing;
mod budget;
mod ceiling;
mod changes;
mod charts;
mod clients;
mod copy;
mod crash;
mod demo;
mod docs;
mod encodings;
mod faults;
mod files;
#[path = "../format.rs"]
mod format;
mod fuzzed;
mod grants;
mod harness;
mod histories;
mod history;
mod jobs;
mod keys;
mod locks;
mod login;
mod memory;
mod notify;
mod object_storage;
#[path = "../pg_client.rs"]
mod pg_client;
mod plans;
mod point;
mod protocol;
mod public_paths;
mod races;
mod read_files;
mod reading;
mod refresh;
mod released;
mod sequences;
mod slt;
mod sync;
mod tenants;
mod upload;
mod upserts;
mod wire;

use std::collections::HashMap;
use std::process::ExitCode;

use libtest_mimic::{Arguments, Trial};

use self::harness::{driver, proxy, seaweedfs, server, support};

fn main() -> ExitCode {
    if std::env::args_os().nth(1).is_some_and(|first| first == "--sightline") {
        return sightline_server::cli::run(std::env::args_os().skip(2));
    }
    let arguments: Vec<String> = std::env::args().collect();
    if let Some(at) = arguments.iter().position(|a| a == "--serve") {
        return server::serve(arguments.get(at + 1).map(String::as_str));
    }
    if arguments.iter().any(|a| a == "--tokio-postgres") {
        return driver::run();
    }
    if let Some(at) = arguments.iter().position(|a| a == "--clients") {
        return clients::table(&arguments[at + 1..]);
    }
    let code = match arguments.get(1).map(String::as_str) {
        Some("--run") => run_batch(&arguments[2..]),
        _ => libtest_mimic::run(&Arguments::from_iter(arguments), trials()).exit_code(),
    };
    server::stop_shared();
    code
}

/// Stops at the first failure, which may have damaged the shared server.
#[expect(clippy::print_stdout, reason = "tools/runner reads these markers")]
fn run_batch(names: &[String]) -> ExitCode {
    let arguments = Arguments { test_threads: Some(1), quiet: true, ..Arguments::default() };
    let mut trials = HashMap::<_, _>::from_iter(trials().into_iter().map(|trial| (trial.name().to_owned(), trial)));
    for name in names {
        println!("@@ start {name}");
        let conclusion = libtest_mimic::run(&arguments, vec![trials.remove(name).expect("the name is a trial's")]);
        if conclusion.has_failed() {
            println!("{}\n@@ end failed", server::read_shared_log());
            return ExitCode::FAILURE;
        }
        println!("@@ end {}", if conclusion.num_passed == 1 { "passed" } else { "skipped" });
    }
    ExitCode::SUCCESS
}

fn trials() -> Vec<Trial> {
    let mut trials = Vec::new();
    released::trials(&mut trials);
    slt::trials(&mut trials);
    faults::trials(&mut trials);
    wire::trials(&mut trials);
    protocol::trials(&mut trials);
    login::trials(&mut trials);
    encodings::trials(&mut trials);
    races::trials(&mut trials);
    sequences::trials(&mut trials);
    changes::trials(&mut trials);
    keys::trials(&mut trials);
    point::trials(&mut trials);
    history::trials(&mut trials);
    advisory::trials(&mut trials);
    notify::trials(&mut trials);
    activity::trials(&mut trials);
    locks::trials(&mut trials);
    alter::trials(&mut trials);
    upserts::trials(&mut trials);
    histories::trials(&mut trials);
    tenants::trials(&mut trials);
    grants::trials(&mut trials);
    browsing::trials(&mut trials);
    copy::trials(&mut trials);
    files::trials(&mut trials);
    read_files::trials(&mut trials);
    upload::trials(&mut trials);
    memory::trials(&mut trials);
    budget::trials(&mut trials);
    ceiling::trials(&mut trials);
    reading::trials(&mut trials);
    plans::trials(&mut trials);
    bad_input::trials(&mut trials);
    fuzzed::trials(&mut trials);
    crash::trials(&mut trials);
    object_storage::trials(&mut trials);
    jobs::trials(&mut trials);
    alerts::trials(&mut trials);
    charts::trials(&mut trials);
    refresh::trials(&mut trials);
    sync::trials(&mut trials);
    clients::trials(&mut trials);
    demo::trials(&mut trials);
    docs::trials(&mut trials);
    trials
}
