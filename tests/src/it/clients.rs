//! Real clients against a server: the programs of `clients/`, each through connect, query, parameters, COPY, errors and big
//! results; the drivers also with 1,000 idle connections, and each through scenarios whose lines are compared with those of
//! PostgreSQL 15 (`clients/run.py`; tokio-postgres: [`crate::driver`]).

use std::path::PathBuf;
use std::process::{Command, ExitCode};

use libtest_mimic::Trial;

use crate::server::Server;
use crate::support::{Outcome, ensure, locate_installation, repository, sized, trial};

/// The trials of this file.
pub(crate) fn trials(trials: &mut Vec<Trial>) {
    trials.push(trial("clients::psql", psql));
    trials.push(trial("clients::psycopg", psycopg));
    trials.push(trial("clients::node_postgres", node_postgres));
    trials.push(trial("clients::recorded_statements", recorded));
    trials.push(trial("clients::random_queries", random_queries));
    trials.push(trial("clients::comparisons", compare_constructs));
    for driver in DRIVERS {
        trials.push(trial(format!("clients::like_postgresql::{driver}"), move || like_postgresql(driver)));
    }
}

/// Those of `clients/run.py`.
const DRIVERS: [&str; 8] =
    ["psycopg", "psycopg2", "asyncpg", "node-postgres", "postgres.js", "pgjdbc", "hostile", "tokio-postgres"];

/// A driver's scenarios, or those of a hostile client, on this server and on a PostgreSQL 15.
async fn like_postgresql(driver: &'static str) -> Outcome {
    let mut command = scenarios()?;
    command.arg(driver);
    ask(command).await
}

/// What clients send by themselves, on both servers: some statements of each, or in a soak all.
async fn recorded() -> Outcome {
    let mut command = scenarios()?;
    command.arg("--corpus").args(sized(Some("--brief"), None));
    ask(command).await
}

/// Random queries of one seed on both servers (`tests/random`).
async fn random_queries() -> Outcome {
    let mut python = Command::new("python3");
    python.arg(repository().join("tests/random/run.py")).args(["--seed", "1", "--queries", sized("200", "3000")]);
    ask(python).await
}

/// A sample of the constructs that compare values, for pairs of types, on both servers.
async fn compare_constructs() -> Outcome {
    let mut python = Command::new("python3");
    python.arg(repository().join("tests/random/comparisons.py")).args(["--sample", sized("300", "6000")]);
    ask(python).await
}

fn scenarios() -> Outcome<Command> {
    let mut python = Command::new("python3");
    python.arg(repository().join("clients/run.py")).arg("--it").arg(std::env::current_exe()?);
    Ok(python)
}

/// Prints the table of these drivers, or of all, and what differs.
#[expect(clippy::print_stderr, reason = "a command's own output")]
pub(crate) fn table(drivers: &[String]) -> ExitCode {
    let ran = Server::fresh_with(ENVIRONMENT).and_then(|server| {
        let mut command = scenarios()?;
        Ok(at(&mut command, &server).args(drivers).status()?)
    });
    match ran {
        Ok(status) if status.success() => ExitCode::SUCCESS,
        Ok(_) => ExitCode::FAILURE,
        Err(e) => {
            eprintln!("{}", e.message().unwrap_or("the server did not start"));
            ExitCode::FAILURE
        }
    }
}

async fn psql() -> Outcome {
    let mut bash = Command::new("bash");
    bash.arg(repository().join("clients/psql/check.sh"));
    ask(bash).await
}

async fn psycopg() -> Outcome {
    let mut python = python()?;
    python.arg(repository().join("clients/psycopg/check.py"));
    ask(python).await
}

fn locate_packages() -> Outcome<PathBuf> {
    locate_installation(&mut Command::new(repository().join("tests/packages/install.sh")))
}

/// The Python that has the packages of `tests/packages`.
pub(crate) fn python() -> Outcome<Command> {
    Ok(Command::new(locate_packages()?.join("bin/python")))
}

async fn node_postgres() -> Outcome {
    let mut node = Command::new("node");
    node.env("NODE_PATH", locate_packages()?.join("node_modules"));
    node.arg(repository().join("clients/node-postgres/check.js"));
    ask(node).await
}

const ENVIRONMENT: &[(&str, &str)] = &[("SIGHTLINE_LOG_LEVEL", "warn")];

/// The server's address in PGHOST and PGPORT, as libpq and its kin read them.
fn at<'a>(client: &'a mut Command, server: &Server) -> &'a mut Command {
    client
        .env("PGHOST", "127.0.0.1")
        .env("PGPORT", server.port.to_string())
        .env("PGUSER", crate::server::USER)
        .env("PGDATABASE", crate::server::DATABASE)
        .env_remove("PGPASSWORD")
}

/// Runs a client against a server of its own.
async fn ask(client: Command) -> Outcome {
    ask_of(&Server::fresh_with(ENVIRONMENT)?, client).await
}

/// Runs a client against this server.
#[expect(clippy::print_stderr, reason = "in the failure's message, the log would hide the client's")]
pub(crate) async fn ask_of(server: &Server, mut client: Command) -> Outcome {
    at(&mut client, server);
    let output = tokio::process::Command::from(client).kill_on_drop(true).output().await?;
    let said = [output.stdout, output.stderr].map(|o| String::from_utf8_lossy(&o).into_owned()).join("\n");
    let logged = server.logged()?;
    eprint!("{logged}");
    ensure!(output.status.success(), "{}\n{said}", output.status);
    ensure!(!logged.contains("panic"), "a panic: {logged}");
    Ok(())
}
