//! The commands and their flags. The doc comments are the help text.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};

const SETTINGS_NOTE: &str = "Every setting is also an environment variable: SIGHTLINE_ and its name in capitals.";

/// A SQL analytics database that speaks PostgreSQL's protocol
#[derive(Parser)]
#[command(name = "sightline", bin_name = "sightline", version, after_help = SETTINGS_NOTE)]
#[command(no_binary_name = true, args_override_self = true)]
pub(super) struct Arguments {
    #[command(subcommand)]
    pub command: Option<Command>,
}

#[derive(Subcommand)]
pub(super) enum Command {
    /// Run a server until SIGTERM or Ctrl-C
    #[command(after_help = SETTINGS_NOTE)]
    Serve {
        #[command(flatten)]
        node: NodeFlags,
        #[command(flatten)]
        addresses: AddressFlags,
    },
    /// Create or recover a cluster, on a stopped node
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Give the initial superuser a new password, and remove its second factor
    ResetPassword(NodeFlags),
    /// Let an outdated copy of a data directory use its bucket. Newer parts will be deleted
    TakeOver(NodeFlags),
    /// Show a load, a query, a segment, an alert and a chart on a temporary server
    Demo,
    /// Print the default settings with their explanations
    Config,
    /// Print the version
    Version,
    /// Print a Parquet file as CSV, for COPY FROM STDIN
    #[command(hide = true)]
    ParquetToCsv { file: PathBuf },
}

#[derive(Subcommand)]
pub(super) enum ClusterCommand {
    /// Make a stopped node, new or existing, the first of a cluster
    Init(NodeFlags),
    /// Make a stopped node the only one, after the majority is lost. Commits may be lost
    Alone {
        #[command(flatten)]
        node: NodeFlags,
        /// Also take the databases in another stopped node's directory. Can be repeated
        #[arg(long, value_name = "DIR", allow_hyphen_values = true)]
        merge: Vec<PathBuf>,
        /// Give up the databases that are in none of the directories
        #[arg(long)]
        drop_missing: bool,
    },
}

#[derive(Args)]
pub(super) struct NodeFlags {
    /// Where all data is stored (default: ./sightline-data)
    #[arg(long, alias = "data_dir", value_name = "DIR", allow_hyphen_values = true)]
    data_dir: Option<String>,
    /// A file of settings, as `sightline config` prints them
    #[arg(long, value_name = "FILE", allow_hyphen_values = true)]
    pub config: Option<PathBuf>,
}

#[derive(Args, Default)]
pub(super) struct AddressFlags {
    /// Where PostgreSQL clients connect (default: 127.0.0.1:5433)
    #[arg(long, alias = "pg_listen", value_name = "ADDR")]
    pg_listen: Option<String>,
    /// Where the console, the HTTP API and /metrics are served (default: 127.0.0.1:8080)
    #[arg(long, alias = "http_listen", value_name = "ADDR")]
    http_listen: Option<String>,
    /// Where Arrow Flight SQL clients connect (default: off)
    #[arg(long, alias = "flight_listen", value_name = "ADDR")]
    flight_listen: Option<String>,
    /// Where the other nodes of a cluster connect
    #[arg(long, alias = "peer_listen", value_name = "ADDR")]
    peer_listen: Option<String>,
    /// The address that other nodes use, if it differs from --peer-listen
    #[arg(long, alias = "peer_advertise", value_name = "ADDR")]
    peer_advertise: Option<String>,
    /// Nodes of the cluster that a new node joins
    #[arg(long, value_name = "ADDR[,ADDR]")]
    join: Option<String>,
    /// Store nothing, and only run parts of large queries for the cluster that --join names
    #[arg(long)]
    compute: bool,
}

pub(super) fn parse_arguments(mut words: Vec<OsString>) -> Result<Arguments, clap::Error> {
    // clap would take the flag for the name of a command.
    if words == ["help", "--help"] || words == ["help", "-h"] {
        words.pop();
    }
    Arguments::try_parse_from(words)
}

/// The settings that the flags name. They stay text, so that they are checked like those of the file and the environment.
pub(super) fn list_settings(node: &NodeFlags, addresses: AddressFlags) -> Vec<(&'static str, String)> {
    let flags = [
        ("data_dir", node.data_dir.clone()),
        ("pg_listen", addresses.pg_listen),
        ("http_listen", addresses.http_listen),
        ("flight_listen", addresses.flight_listen),
        ("peer_listen", addresses.peer_listen),
        ("peer_advertise", addresses.peer_advertise),
        ("join", addresses.join),
        ("compute", addresses.compute.then(|| "true".to_owned())),
    ];
    flags.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Option<Command>, clap::Error> {
        parse_arguments(line.split_whitespace().map(OsString::from).collect()).map(|arguments| arguments.command)
    }

    #[test]
    fn released_spellings_are_accepted() {
        let line = "serve --data-dir a --data_dir -b --pg_listen=x:1 --flight-listen= --config c";
        let Ok(Some(Command::Serve { node, addresses })) = parse(line) else { panic!("{line}") };
        let expected = [("data_dir", "-b"), ("pg_listen", "x:1"), ("flight_listen", "")];
        assert_eq!(list_settings(&node, addresses), expected.map(|(key, value)| (key, value.to_owned())));
        assert!(matches!(
            parse("cluster alone --merge a --merge=b --drop-missing --drop-missing"),
            Ok(Some(Command::Cluster(ClusterCommand::Alone { merge, drop_missing: true, .. }))) if merge.len() == 2
        ));
        assert!(parse("help --help").is_err_and(|help| !help.use_stderr()));
        assert!(matches!((parse(""), parse("version")), (Ok(None), Ok(Some(Command::Version)))));
    }

    #[test]
    fn each_command_has_its_own_help() {
        for name in
            ["serve", "cluster", "cluster init", "cluster alone", "reset-password", "take-over", "demo", "config"]
        {
            for line in [format!("{name} --help"), format!("help {name}")] {
                let help = parse(&line).err().unwrap();
                assert!(!help.use_stderr() && help.to_string().contains(&format!("Usage: sightline {name}")), "{help}");
            }
        }
    }

    #[test]
    fn mistakes_are_refused() {
        for line in ["start", "cluster", "serve --join", "serve --merge a", "cluster init --join a:1", "demo x"] {
            assert!(parse(line).is_err_and(|error| error.use_stderr()), "{line}");
        }
    }
}
