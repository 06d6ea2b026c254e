//! Clusters of three server processes, shared by the trials that leave them as they found them. Faults are tested from
//! `tests/scenarios/cluster.py`.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use tokio::sync::OnceCell;

use crate::pg_client::{Answer, Client};
use crate::server::{DATABASE, USER};
use crate::support::{Outcome, ensure, repository};

const KEY: &str = "c2lnaHRsaW5lLWNsdXN0ZXItdGVzdC1rZXktMDAwMDA=\n";
const TIMEOUT: Duration = Duration::from_secs(120);

/// Runs a node until standard input ends, so that neither the node nor the cluster's folder outlives the tests.
const SUPERVISOR: &str =
    "folder=$1; shift; \"$@\" & node=$!; exec >&-; cat >/dev/null; kill -9 $node; wait; rm -rf \"$folder\"";

pub(crate) struct Cluster {
    /// Of the members, in the order of their ids.
    ports: Vec<u16>,
    supervisors: Vec<Child>,
    /// The endpoint of the bucket, if the parts are in one.
    bucket: Option<String>,
    folder: tempfile::TempDir,
}

/// Three voters with local parts. It starts at the first call.
pub(crate) async fn shared() -> Outcome<&'static Cluster> {
    static SHARED: OnceCell<Outcome<Cluster>> = OnceCell::const_new();
    SHARED.get_or_init(Cluster::start_voters).await.as_ref().map_err(Clone::clone)
}

/// A home with a worker of each kind: a replica and a compute node. It starts at the first call.
pub(crate) async fn shared_with_workers() -> Outcome<&'static Cluster> {
    static SHARED: OnceCell<Outcome<Cluster>> = OnceCell::const_new();
    SHARED.get_or_init(Cluster::start_workers).await.as_ref().map_err(Clone::clone)
}

impl Cluster {
    fn new() -> Outcome<Cluster> {
        let folder = tempfile::Builder::new().prefix("sightline-it-cluster-").tempdir()?;
        std::fs::write(folder.path().join("key"), KEY)?;
        Ok(Cluster { ports: Vec::new(), supervisors: Vec::new(), bucket: None, folder })
    }

    /// Returns the peer address of the first node.
    fn start_members(&mut self, count: usize) -> Outcome<String> {
        let mut init = Command::new(std::env::current_exe()?);
        let output = self.configure(init.args(["--sightline", "cluster", "init"])).output()?;
        ensure!(output.status.success(), "cluster init: {}", String::from_utf8_lossy(&output.stderr));
        let seed = self.add_node(&[])?;
        for _ in 1..count {
            self.add_node(&["--join", &seed])?;
        }
        Ok(seed)
    }

    async fn start_workers() -> Outcome<Cluster> {
        let mut cluster = Cluster::new()?;
        let mut bucket = cluster.supervise("python3");
        bucket.arg("-B").arg(repository().join("tests/scenarios/bucket.py"));
        cluster.bucket = Some(cluster.spawn(&mut bucket, "bucket")?.trim().to_owned());
        let seed = cluster.start_members(2)?;
        cluster.add_node(&["--join", &seed, "--compute"])?;
        cluster.wait_for("SELECT bool_and(cardinality(learners) = 1) FROM sys.groups").await?;
        cluster.wait_for("SELECT count(*) = 3 FROM sys.nodes WHERE reachable AND problem IS NULL").await?;
        Ok(cluster)
    }

    async fn start_voters() -> Outcome<Cluster> {
        let mut cluster = Cluster::new()?;
        cluster.start_members(3)?;
        cluster.wait_for("SELECT bool_and(cardinality(voters) = 3) FROM sys.groups").await?;
        // Once each group is at its preferred node, none moves while a script runs.
        cluster.query("ALTER CLUSTER REBALANCE").await?;
        cluster
            .wait_for("SELECT count(*) = 17 FROM sys.groups WHERE leader = (greatest(group_id, 1) - 1) % 3 + 1")
            .await?;
        Ok(cluster)
    }

    /// Returns the node's peer address.
    fn add_node(&mut self, flags: &[&str]) -> Outcome<String> {
        // Other trials take ports of 127.0.0.1 only, so this one is still free when the node starts.
        let peer = TcpListener::bind("127.0.0.2:0")?.local_addr()?.to_string();
        let mut command = self.supervise(std::env::current_exe()?);
        command.args(["--sightline", "serve", "--pg-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0"]);
        self.configure(command.args(["--peer-listen", &peer]).args(flags));
        let line = self.spawn(&mut command, &self.name_next_node())?;
        let port = line.split_once("@127.0.0.1:").and_then(|(_, rest)| rest.split('/').next()?.parse::<u16>().ok());
        self.ports.extend(port);
        Ok(peer)
    }

    fn name_next_node(&self) -> String {
        format!("node-{}", self.ports.len() + 1)
    }

    fn supervise(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", SUPERVISOR, "sh"]).arg(self.folder.path()).arg(program);
        command
    }

    /// Returns the first line that the process prints.
    fn spawn(&mut self, command: &mut Command, name: &str) -> Outcome<String> {
        let log = self.folder.path().join(format!("{name}.log"));
        let mut supervisor =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(File::create(&log)?).spawn()?;
        let mut line = String::new();
        BufReader::new(supervisor.stdout.as_mut().ok_or("stdout is piped")?).read_line(&mut line)?;
        ensure!(!line.is_empty(), "{name} did not start: {}", std::fs::read_to_string(&log)?);
        self.supervisors.push(supervisor);
        Ok(line)
    }

    /// For the next node.
    fn configure<'a>(&self, command: &'a mut Command) -> &'a mut Command {
        if let Some(endpoint) = &self.bucket {
            command.env("SIGHTLINE_S3_ENDPOINT", endpoint).envs([
                ("SIGHTLINE_PARTS_URL", "s3://parts"),
                ("SIGHTLINE_S3_ALLOW_HTTP", "true"),
                ("SIGHTLINE_S3_ACCESS_KEY", "test"),
                ("SIGHTLINE_S3_SECRET_KEY", "test"),
            ]);
        }
        command
            .arg("--data-dir")
            .arg(self.folder.path().join(self.name_next_node()))
            .env("SIGHTLINE_SECRET_KEY_FILE", self.folder.path().join("key"))
            .env("SIGHTLINE_METRICS_INTERVAL", "0")
            .env("SIGHTLINE_USAGE_INTERVAL", "0")
            // An election would end the scripts' sessions, and unoptimised nodes share the machine with other trials.
            .env("SIGHTLINE_CLUSTER_TICK", "500ms")
    }

    /// Creates a tenant, and returns the port of a node that does not lead its group.
    pub(crate) async fn create_remote_tenant(&self, name: &str) -> Outcome<u16> {
        self.query(&format!("CREATE DATABASE \"{name}\"")).await?;
        let home = "SELECT leader FROM sys.groups JOIN sys.tenants ON replication_group = group_id";
        let leader: usize = self.query(&format!("{home} WHERE name = '{name}'")).await?.parse()?;
        // Ids start at 1, so this is the node after the leader.
        Ok(self.ports[leader % self.ports.len()])
    }

    /// Returns the first value of the result, or an empty string.
    async fn query(&self, sql: &str) -> Outcome<String> {
        let mut client = Client::connect(self.ports[0], USER, DATABASE).await?;
        match client.simple(sql).await?.pop() {
            Some(Answer::Error(error)) => Err(format!("{sql}: [{}] {}", error.code(), error.message()).into()),
            Some(Answer::Rows { rows, .. }) => Ok(rows.into_iter().flatten().next().flatten().unwrap_or_default()),
            _ => Ok(String::new()),
        }
    }

    async fn wait_for(&self, condition: &str) -> Outcome {
        let started = Instant::now();
        loop {
            let result = self.query(condition).await;
            if result.as_ref().is_ok_and(|value| value == "t") {
                return Ok(());
            }
            let log = self.folder.path().join("node-1.log");
            ensure!(started.elapsed() < TIMEOUT, "{condition}: {result:?}\n{}", std::fs::read_to_string(log)?);
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }
}
