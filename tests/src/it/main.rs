//! Tests at the boundary: SQL scripts, the wire, crashes, syncs, real clients, bad input, the documents' examples.
//!
//! A libtest-mimic binary, so that each script is a test of its own name. A test that needs a server process starts this
//! binary again as `it --serve DIR` ([`server`]): DataFusion is linked once. `SIGHTLINE_TEST_SIZE=soak` makes rounds and
//! sizes large. `it --clients [DRIVER…]` prints the table of drivers (`./dev clients`). Run some by name: `./dev it slt::wire`, or scripts by path: `./dev slt tests/slt/types/date.slt`.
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
mod races;
mod read_files;
mod reading;
mod refresh;
mod released;
mod scenarios;
mod sequences;
mod slt;
mod sync;
mod tenants;
mod upload;
mod upserts;
mod wire;

use std::process::ExitCode;

use libtest_mimic::{Arguments, Trial};

use self::harness::{driver, proxy, seaweedfs, server, support};

/// Trials that take long or start a browser: they run in `./dev soak`, or when they are named.
const LONG: [&str; 14] = [
    "alerts::real_receivers",
    "bad_input::clients_that_do_not_log_in",
    "budget::of_the_server_with_wide_rows",
    "changes::death_at_failpoints",
    "charts::pages",
    "charts::pictures",
    "clients::like_postgresql::asyncpg",
    "clients::like_postgresql::node-postgres",
    "clients::like_postgresql::postgres.js",
    "clients::like_postgresql::psycopg2",
    "object_storage::away_and_back",
    "object_storage::faults_on_the_way",
    "object_storage::files_in_buckets",
    "read_files::bombs_and_long_lines",
];

fn main() -> ExitCode {
    if std::env::args_os().nth(1).is_some_and(|first| first == "--sightline") {
        return sightline_server::cli::run(std::env::args_os().skip(2));
    }
    let mut arguments: Vec<String> = std::env::args().collect();
    if let Some(at) = arguments.iter().position(|a| a == "--serve") {
        return server::serve(arguments.get(at + 1).map(String::as_str));
    }
    if arguments.iter().any(|a| a == "--tokio-postgres") {
        return driver::run();
    }
    if let Some(at) = arguments.iter().position(|a| a == "--clients") {
        return clients::table(&arguments[at + 1..]);
    }
    for argument in &mut arguments {
        if let Some((_, script)) = argument.split_once("tests/slt/") {
            *argument = script.to_string();
        }
    }
    let mut arguments = Arguments::from_iter(arguments);
    // Many trials mostly wait for a timer or a process, which would leave a core idle.
    arguments.test_threads.get_or_insert(std::thread::available_parallelism().map_or(2, usize::from) + 1);
    let conclusion = libtest_mimic::run(&arguments, trials());
    server::stop_shared();
    support::print_slowest();
    conclusion.exit_code()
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
    crash::trials(&mut trials);
    object_storage::trials(&mut trials);
    jobs::trials(&mut trials);
    alerts::trials(&mut trials);
    charts::trials(&mut trials);
    refresh::trials(&mut trials);
    sync::trials(&mut trials);
    scenarios::trials(&mut trials);
    clients::trials(&mut trials);
    demo::trials(&mut trials);
    docs::trials(&mut trials);
    trials.retain(|trial| !LONG.contains(&trial.name()) || support::runs_long(trial.name()));
    trials
}
