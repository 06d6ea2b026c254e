//! A psql or a shell that keeps its state from one example to the next, and exits at the first error.

use std::path::Path;
use std::process::Stdio;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

use crate::support::Outcome;

const END: &str = "end-of-example\n";

pub(super) struct Terminal {
    child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
    /// The command that prints `END`.
    echo: &'static str,
}

impl Terminal {
    pub(super) fn start_psql(url: &str, folder: &Path) -> Outcome<Terminal> {
        // The semicolon and \g send a statement that the example left unfinished.
        Terminal::start(&format!("psql --no-psqlrc --quiet --set ON_ERROR_STOP=on {url}"), ";\n\\g\n\\echo", folder)
    }

    pub(super) fn start_shell(folder: &Path) -> Outcome<Terminal> {
        Terminal::start("bash -euo pipefail", "echo", folder)
    }

    fn start(program: &str, echo: &'static str, folder: &Path) -> Outcome<Terminal> {
        let mut child = Command::new("sh")
            .args(["-c", &format!("exec {program} 2>&1")])
            .current_dir(folder)
            // A developer's proxy, time zone or startup files would change the output.
            .env_clear()
            .env("PATH", std::env::var("PATH")?)
            .env("HOME", folder)
            .env("LC_ALL", "C.UTF-8")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let input = child.stdin.take().ok_or("stdin is piped")?;
        let output = BufReader::new(child.stdout.take().ok_or("stdout is piped")?);
        Ok(Terminal { child, input, output, echo })
    }

    /// Returns what the code printed.
    pub(super) async fn run(&mut self, code: &str) -> Outcome<String> {
        self.input.write_all(format!("{code}{} {END}", self.echo).as_bytes()).await?;
        let mut output = Vec::new();
        while self.output.read_until(b'\n', &mut output).await? > 0 {
            if let Some(printed) = output.strip_suffix(END.as_bytes()) {
                return Ok(String::from_utf8_lossy(printed).into_owned());
            }
        }
        Err(format!("{}\n{}", self.child.wait().await?, String::from_utf8_lossy(&output)).into())
    }
}
