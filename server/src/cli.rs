//! The command line. It is in the library so that the test binary can run it too.

use std::ffi::OsString;
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use sightline_storage::cluster::RecoveryOptions;
use sightline_storage::error::{Error, Result};

use crate::cluster::commands;
use crate::config::{self, Config};
use crate::{demo, logging, node, parquet_to_csv, test_overrides};

const HELP: &str = "\
sightline: a SQL analytics database that speaks PostgreSQL's protocol

  sightline serve     runs a server until SIGTERM or Ctrl-C
      --data-dir DIR         where all data is stored (./sightline-data)
      --pg-listen ADDR       where PostgreSQL clients connect (127.0.0.1:5433)
      --http-listen ADDR     the HTTP API, /health, /ready, /metrics (127.0.0.1:8080)
      --flight-listen ADDR   where Arrow Flight SQL clients connect (off)
      --peer-listen ADDR     in a cluster: where other nodes connect
      --peer-advertise ADDR  the address that they use, if it differs
      --join ADDR[,ADDR]     nodes of the cluster that a new node joins
      --config FILE          settings, as `sightline config` prints them
  sightline cluster init    makes a stopped node, new or existing, the first of a cluster
  sightline cluster alone   makes a stopped node the only one, after the majority is lost; commits may be lost
      --data-dir DIR, --config FILE
      --merge DIR            alone: also takes the databases in another stopped node's directory; repeatable
      --drop-missing         alone: gives up the databases that are in none of the directories
  sightline demo      shows a load, a query, a segment, an alert and a chart on a temporary server
  sightline config    prints the default settings, each explained
  sightline --version
  sightline help

Every setting is also an environment variable, SIGHTLINE_ and its name in capitals.
";

/// Arguments that cannot be understood.
const EXIT_USAGE: u8 = 2;

/// Stack of a worker thread. DataFusion plans nested expressions by recursion, and a debug build has large frames.
/// Only what is touched takes memory.
const STACK_BYTES: usize = 64 << 20;

/// Flags of `serve` that are settings: the flag without its dashes is the key with `_` for `-`.
const SERVE_FLAGS: &[&str] =
    &["data_dir", "pg_listen", "http_listen", "flight_listen", "peer_listen", "peer_advertise", "join"];
/// The same for `cluster`.
const CLUSTER_FLAGS: &[&str] = &["data_dir"];

/// A command that reads settings.
enum Action {
    Serve,
    ClusterInit,
    ClusterAlone(RecoveryOptions),
}

/// What the arguments ask for.
enum Command {
    Configured {
        action: Action,
        config: Option<PathBuf>,
        flags: Vec<(&'static str, String)>,
    },
    Demo,
    Print(String),
    /// Hidden: the demo and benches feed `COPY … FROM STDIN` with it.
    ParquetToCsv(PathBuf),
}

/// Runs the command that the arguments name. They do not include the program's name.
pub fn run(arguments: impl Iterator<Item = OsString>) -> ExitCode {
    test_overrides::set_failpoint();
    match parse(arguments) {
        Ok(command) => execute(command),
        Err(message) => fail(&format!("{message}\nSee `sightline help`."), EXIT_USAGE),
    }
}

// Not generic, or each binary would compile the server's futures again.
fn execute(command: Command) -> ExitCode {
    match command {
        Command::Configured { action, config, flags } => run_configured(action, config, &flags),
        Command::Demo => run_async(demo::run()),
        Command::Print(text) => exit_code(print(&text)),
        Command::ParquetToCsv(path) => exit_code(parquet_to_csv::convert(&path, std::io::stdout().lock())),
    }
}

fn parse(arguments: impl Iterator<Item = OsString>) -> Result<Command, String> {
    let mut arguments = arguments.map(|a| a.into_string().map_err(|a| format!("argument {a:?} is not UTF-8")));
    let word = arguments.next().transpose()?;
    let command = match word.as_deref() {
        Some("serve") => return parse_flags(Action::Serve, arguments),
        Some("cluster") => match arguments.next().transpose()?.as_deref() {
            Some("init") => return parse_flags(Action::ClusterInit, arguments),
            Some("alone") => return parse_flags(Action::ClusterAlone(RecoveryOptions::default()), arguments),
            Some("--help" | "-h") => Command::Print(HELP.to_owned()),
            Some(word) => return Err(format!("unknown command \"cluster {word}\"")),
            None => return Err("cluster takes init or alone".to_owned()),
        },
        Some("parquet-to-csv") => {
            Command::ParquetToCsv(arguments.next().transpose()?.ok_or("parquet-to-csv takes a file")?.into())
        }
        Some("demo") => Command::Demo,
        Some("config") => Command::Print(config::DEFAULT.to_owned()),
        Some("--version" | "-V" | "version") => Command::Print(format!("sightline {}\n", node::VERSION)),
        None | Some("help" | "--help" | "-h") => Command::Print(HELP.to_owned()),
        Some(word) => return Err(format!("unknown command \"{word}\"")),
    };
    match arguments.next().transpose()? {
        None => Ok(command),
        Some(extra) if matches!(extra.as_str(), "--help" | "-h") => Ok(Command::Print(HELP.to_owned())),
        Some(extra) => Err(format!("unexpected argument \"{extra}\"")),
    }
}

fn parse_flags(
    mut action: Action,
    mut arguments: impl Iterator<Item = Result<String, String>>,
) -> Result<Command, String> {
    let (command, known_flags) = match action {
        Action::Serve => ("serve", SERVE_FLAGS),
        Action::ClusterInit => ("cluster init", CLUSTER_FLAGS),
        Action::ClusterAlone(_) => ("cluster alone", CLUSTER_FLAGS),
    };
    let (mut config, mut flags) = (None, Vec::new());
    while let Some(argument) = arguments.next().transpose()? {
        let (flag, inline) = match argument.split_once('=') {
            Some((flag, value)) => (flag.to_owned(), Some(value.to_owned())),
            None => (argument, None),
        };
        if matches!(flag.as_str(), "--help" | "-h") {
            return Ok(Command::Print(HELP.to_owned()));
        }
        if let Action::ClusterAlone(recovery) = &mut action {
            if flag == "--drop-missing" && inline.is_none() {
                recovery.drop_missing = true;
                continue;
            }
            if flag == "--merge" {
                recovery.merge.push(take_value(&flag, inline, &mut arguments)?.into());
                continue;
            }
        }
        let key = flag.strip_prefix("--").map(|name| name.replace('-', "_")).unwrap_or_default();
        let setting = known_flags.iter().copied().find(|known| *known == key);
        if setting.is_none() && key != "config" {
            return Err(format!("unknown argument \"{flag}\" of {command}"));
        }
        let value = take_value(&flag, inline, &mut arguments)?;
        match setting {
            Some(key) => flags.push((key, value)),
            None => config = Some(PathBuf::from(value)),
        }
    }
    Ok(Command::Configured { action, config, flags })
}

/// The value after a flag's `=`, or else the next argument.
fn take_value(
    flag: &str,
    inline: Option<String>,
    arguments: &mut impl Iterator<Item = Result<String, String>>,
) -> Result<String, String> {
    inline.map(Ok).or_else(|| arguments.next()).unwrap_or_else(|| Err(format!("{flag} takes a value")))
}

fn run_configured(action: Action, config: Option<PathBuf>, flags: &[(&str, String)]) -> ExitCode {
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
    let config = match Config::load(config.as_deref(), environment, flags) {
        Ok(config) => config,
        Err(error) => return fail(&explain(&error), EXIT_USAGE),
    };
    match action {
        Action::Serve => run_async(node::run(config)),
        Action::ClusterInit => run_offline(&config, commands::initialize(&config)),
        Action::ClusterAlone(recovery) => run_offline(&config, commands::recover_alone(&config, recovery)),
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
