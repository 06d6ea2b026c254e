//! The command line. It is in the library so that the test binary can run it too.

mod arguments;

use std::ffi::OsString;
use std::io::Write;
use std::process::ExitCode;

use clap::CommandFactory;
use sightline_server_core::config::Config;
use sightline_server_core::{config, logging};
use sightline_storage::cluster::RecoveryOptions;
use sightline_storage::error::{Error, Result};

use self::arguments::{AddressFlags, Arguments, ClusterCommand, Command, NodeFlags, list_settings, parse_arguments};
use crate::cluster::commands;
use crate::{demo, node, parquet_to_csv, password_reset, test_overrides};

/// Arguments that cannot be understood.
const EXIT_USAGE: u8 = 2;

/// Stack of a worker thread. DataFusion plans nested expressions by recursion, and a debug build has large frames.
/// Only what is touched takes memory.
const STACK_BYTES: usize = 64 << 20;

/// Runs the command that the arguments name. They do not include the program's name.
pub fn run(arguments: impl Iterator<Item = OsString>) -> ExitCode {
    test_overrides::set_failpoint();
    match parse_arguments(arguments.collect()) {
        Ok(Arguments { command: Some(command) }) => execute(command),
        Ok(Arguments { command: None }) => exit_code(Arguments::command().print_help().map_err(Error::from)),
        // Also the help and the version.
        Err(report) => {
            let printed = report.print().map_err(Error::from);
            if report.use_stderr() { ExitCode::from(EXIT_USAGE) } else { exit_code(printed) }
        }
    }
}

// Not generic, or each binary would compile the server's futures again.
fn execute(command: Command) -> ExitCode {
    match command {
        Command::Serve { node, addresses } => run_configured(&node, addresses, |config| run_async(node::run(config))),
        Command::Cluster(ClusterCommand::Init(node)) => {
            run_configured(&node, AddressFlags::default(), |config| run_offline(&config, commands::initialize(&config)))
        }
        Command::Cluster(ClusterCommand::Alone { node, merge, drop_missing }) => {
            run_configured(&node, AddressFlags::default(), |config| {
                run_offline(&config, commands::recover_alone(&config, RecoveryOptions { merge, drop_missing }))
            })
        }
        Command::ResetPassword(node) => run_configured(&node, AddressFlags::default(), |config| {
            exit_code(password_reset::request_reset(&config.data_dir).and_then(|report| print(&report)))
        }),
        Command::TakeOver(node) => {
            run_configured(&node, AddressFlags::default(), |config| run_offline(&config, commands::take_over(&config)))
        }
        Command::Demo => run_async(demo::run()),
        Command::Config => exit_code(print(config::DEFAULT)),
        Command::Version => exit_code(print(&Arguments::command().render_version())),
        Command::ParquetToCsv { file } => exit_code(parquet_to_csv::convert(&file, std::io::stdout().lock())),
    }
}

fn run_configured(node: &NodeFlags, addresses: AddressFlags, action: impl FnOnce(Config) -> ExitCode) -> ExitCode {
    let mut environment = Vec::new();
    for (name, value) in std::env::vars_os().filter_map(|(k, v)| Some((k.into_string().ok()?, v))) {
        match value.into_string() {
            Ok(value) => environment.push((name, value)),
            Err(_) if name.starts_with(config::PREFIX) => {
                return fail(&format!("environment variable {name} is not UTF-8"), EXIT_USAGE);
            }
            Err(_) => {}
        }
    }
    match Config::load(node.config.as_deref(), environment, &list_settings(node, addresses)) {
        Ok(config) => action(config),
        Err(error) => fail(&explain(&error), EXIT_USAGE),
    }
}

/// Runs a command on a stopped node, and prints its report.
fn run_offline(config: &Config, work: impl Future<Output = Result<String>>) -> ExitCode {
    let work = Box::pin(work);
    run_async(async {
        logging::start(&config.log_level, config.log_format)?;
        print(&work.await?)
    })
}

fn run_async(work: impl Future<Output = Result<()>>) -> ExitCode {
    let cores = std::thread::available_parallelism().map_or(2, usize::from);
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(cores.max(2))
        .thread_name("sightline")
        .thread_stack_size(STACK_BYTES)
        .enable_all()
        .build();
    match runtime {
        Ok(runtime) => {
            let result = runtime.block_on(work);
            // Waits for nobody: the node has stopped, and a thread that still computes must not keep the process.
            runtime.shutdown_background();
            exit_code(result)
        }
        Err(e) => fail(&format!("cannot start threads: {e}"), 1),
    }
}

fn print(text: &str) -> Result<()> {
    std::io::stdout().write_all(text.as_bytes())?;
    Ok(())
}

fn exit_code(result: Result<()>) -> ExitCode {
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => fail(&explain(&error), 1),
    }
}

/// Message, detail and hint, a line each.
fn explain(error: &Error) -> String {
    let mut text = error.to_string();
    for more in [error.get_detail(), error.get_hint()].into_iter().flatten() {
        text = format!("{text}\n{more}");
    }
    text
}

#[expect(clippy::print_stderr, reason = "the one place that speaks to whoever typed the command")]
fn fail(message: &str, code: u8) -> ExitCode {
    eprintln!("sightline: {message}");
    ExitCode::from(code)
}
