//! `sightline demo`: starts a node on a temporary directory and runs the statements of `tour.sql` on it.

mod table;

use std::io::{IsTerminal, Write};
use std::path::Path;
use std::time::Instant;

use sightline_macros::boxed;
use sightline_server_core::config::Config;
use sightline_sql::answer::Answer;
use sightline_sql::session::{Session, Startup};
use sightline_storage::error::{Error, Result};
use tempfile::TempDir;
use tokio::signal::unix::{SignalKind, signal};

use crate::node;
use crate::node::Node;

/// Statements separated by empty lines. A comment before one is a heading.
const TOUR: &str = include_str!("tour.sql");
const SUPERUSER: &str = "sightline";
const TENANT: &str = "demo";

/// Runs the tour on standard output. On a terminal the node then stays up until SIGINT or SIGTERM.
///
/// # Errors
/// Those of starting a node, of a statement, and of writing the output.
#[boxed]
pub async fn run() -> Result<()> {
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    let mut hangup = signal(SignalKind::hangup())?;
    let demo = Demo::start().await?;
    let shown = tokio::select! {
        shown = demo.show() => shown,
        _ = interrupt.recv() => Ok(()),
        _ = terminate.recv() => Ok(()),
        _ = hangup.recv() => Ok(()),
    };
    shown.and(demo.stop().await)
}

/// A node on free loopback ports, whose directory is deleted when it stops.
pub struct Demo {
    node: Node,
    folder: TempDir,
}

impl Demo {
    /// Starts the node. It ignores the `SIGHTLINE_` variables, which may name a real data directory or bucket.
    ///
    /// # Errors
    /// Those of [`node::start`].
    #[boxed]
    pub async fn start() -> Result<Demo> {
        let folder = tempfile::Builder::new().prefix("sightline-demo-").tempdir()?;
        let flags = [
            ("data_dir", folder.path().join("data").display().to_string()),
            ("pg_listen", "127.0.0.1:0".to_string()),
            ("http_listen", "127.0.0.1:0".to_string()),
        ];
        let node = node::start(Config::load(None, Vec::new(), &flags)?).await?;
        Ok(Demo { node, folder })
    }

    /// The running node.
    pub fn node(&self) -> &Node {
        &self.node
    }

    /// The temporary directory.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// The address of the dashboard that the tour installs last.
    pub fn shop_url(&self) -> String {
        format!("http://{}/dashboards/{TENANT}/shop.live", self.node.http_address)
    }

    /// Runs the tour in a new tenant, and writes each statement followed by its indented result.
    ///
    /// # Errors
    /// That of the first statement that fails, or of writing.
    pub async fn run_tour(&self, out: &mut impl Write) -> Result<()> {
        run_statement(&mut self.connect(SUPERUSER).await?, &format!("CREATE TENANT {TENANT}")).await?;
        let mut session = self.connect(TENANT).await?;
        run_statement(&mut session, "SET chart.output = text").await?;
        for paragraph in TOUR.trim_end().split("\n\n") {
            let headed = paragraph.strip_prefix("-- ").and_then(|text| text.split_once('\n'));
            if let Some((heading, _)) = headed {
                writeln!(out, "== {heading}\n")?;
            }
            let (sql, started) = (headed.map_or(paragraph, |(_, sql)| sql), Instant::now());
            sql.lines().try_for_each(|line| writeln!(out, "> {line}"))?;
            for line in run_statement(&mut session, sql).await? {
                writeln!(out, "    {line}")?;
            }
            writeln!(out, "    ({} ms)\n", started.elapsed().as_millis())?;
        }
        Ok(())
    }

    /// Stops the node and deletes its directory.
    ///
    /// # Errors
    /// Those of [`Node::stop`] and of deleting.
    #[boxed]
    pub async fn stop(self) -> Result<()> {
        self.node.stop().await?;
        Ok(self.folder.close()?)
    }

    async fn show(&self) -> Result<()> {
        let mut out = std::io::stdout();
        self.run_tour(&mut out).await?;
        let Node { pg_address, http_address, .. } = &self.node;
        if !out.is_terminal() {
            writeln!(out, "The output is not a terminal, so the server stops now.")?;
            return Ok(writeln!(out, "On a terminal it stays up, with the live shop at {}", self.shop_url())?);
        }
        writeln!(out, "The server stays up until Ctrl-C, which also deletes its data.")?;
        writeln!(out, "  Connect any PostgreSQL client to postgres://{SUPERUSER}@{pg_address}/{TENANT}")?;
        writeln!(out, "  The chart is at http://{http_address}/charts/{TENANT}/by_page.png")?;
        writeln!(out, "  The live shop is at {}", self.shop_url())?;
        std::future::pending().await
    }

    async fn connect(&self, tenant: &str) -> Result<Session> {
        let startup = Startup { user: SUPERUSER.to_string(), database: tenant.to_string(), ..Startup::default() };
        self.node.database.connect(startup).await
    }
}

/// Runs one statement, and returns its rows or its command tag as lines of text.
async fn run_statement(session: &mut Session, sql: &str) -> Result<Vec<String>> {
    match session.run_simple(sql).await?.pop() {
        Some(Answer::Rows { columns, rows, .. }) => {
            table::format_rows(&columns, rows, session.settings().style()).await
        }
        Some(Answer::Done { tag }) => Ok(vec![tag]),
        _ => Err(Error::internal("a statement of the tour returned neither rows nor a command tag")),
    }
}
