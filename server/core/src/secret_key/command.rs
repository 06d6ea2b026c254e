//! Runs `secret_key_command`. Its standard error is the server's.

use std::io::{self, Read};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use sightline_storage::secret::Secret;

const TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(5);
const OUTPUT_BYTES_MAX: u64 = 4096;

/// Returns its output. No error quotes the command or the output.
pub(super) fn run(command: &Secret) -> io::Result<String> {
    let mut child =
        Command::new("/bin/sh").args(["-c", command.reveal()]).stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
    let output = child.stdout.take().expect("it is piped");
    // A thread of its own, because a process that the command leaves behind may hold the pipe open.
    let reader = std::thread::Builder::new().spawn(move || io::read_to_string(output.take(OUTPUT_BYTES_MAX)))?;
    let started = Instant::now();
    while started.elapsed() < TIMEOUT {
        match child.try_wait()? {
            Some(status) if !status.success() => return Err(io::Error::other(format!("it failed with {status}"))),
            Some(_) if reader.is_finished() => return reader.join().expect("reading does not panic"),
            _ => std::thread::park_timeout(POLL_INTERVAL),
        }
    }
    child.kill()?;
    child.wait()?;
    Err(io::Error::other(format!("it did not finish within {} s", TIMEOUT.as_secs())))
}
