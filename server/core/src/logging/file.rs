//! The log file. One thread writes and rotates it, so that a slow disk delays no statement. Lines that do not fit into its
//! queue are dropped and counted.

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::Duration;

use tracing::warn;

/// The most bytes of lines that wait to be written.
const QUEUE_BYTES_MAX: usize = 8 << 20;
/// How long the process waits for its last lines.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(5);

// A process has one log.
static QUEUED_BYTES: AtomicUsize = AtomicUsize::new(0);
static DROPPED_LINES: AtomicU64 = AtomicU64::new(0);

/// Lines that were lost because the queue was full or the file could not be written.
pub(crate) fn count_dropped_lines() -> u64 {
    DROPPED_LINES.load(Ordering::Relaxed)
}

enum Message {
    Line(Vec<u8>),
    /// Is answered when all earlier lines have been written.
    Flush(Sender<()>),
}

/// Queues lines for the writing thread. Each call of `write` is one line.
#[derive(Clone, Debug)]
pub(super) struct LogQueue(Sender<Message>);

impl LogQueue {
    /// Opens the file, and starts the thread.
    pub(super) fn start(path: &Path, bytes_max: u64, keep: usize) -> io::Result<LogQueue> {
        let file = RotatingFile { open: Some(open_file(path)?), path: path.to_owned(), bytes_max, keep };
        let (sender, receiver) = mpsc::channel();
        std::thread::Builder::new().name("log".to_owned()).spawn(move || write_lines(file, &receiver))?;
        Ok(LogQueue(sender))
    }

    /// Blocks until the queued lines have been written.
    pub(super) fn drain(&self) {
        let (done, wait) = mpsc::channel();
        if self.0.send(Message::Flush(done)).is_ok() {
            let _late = wait.recv_timeout(FLUSH_TIMEOUT);
        }
    }
}

impl Write for LogQueue {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let fits = QUEUED_BYTES.fetch_add(line.len(), Ordering::Relaxed) + line.len() <= QUEUE_BYTES_MAX;
        if !fits || self.0.send(Message::Line(line.to_vec())).is_err() {
            QUEUED_BYTES.fetch_sub(line.len(), Ordering::Relaxed);
            DROPPED_LINES.fetch_add(1, Ordering::Relaxed);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn write_lines(mut file: RotatingFile, messages: &Receiver<Message>) {
    let (mut reported, mut is_failing) = (0, false);
    for message in messages {
        let line = match message {
            Message::Line(line) => line,
            Message::Flush(done) => {
                let _gone = done.send(());
                continue;
            }
        };
        let written = file.append(&line);
        let is_last = QUEUED_BYTES.fetch_sub(line.len(), Ordering::Relaxed) == line.len();
        if let Err(error) = &written {
            DROPPED_LINES.fetch_add(1, Ordering::Relaxed);
            if !is_failing {
                let _lost = writeln!(io::stderr(), "could not write log_file \"{}\": {error}", file.path.display());
            }
        } else if is_last && count_dropped_lines() > reported {
            let lines = count_dropped_lines() - reported;
            reported += lines;
            warn!(lines, "log lines were dropped");
        }
        is_failing = written.is_err();
    }
}

/// A file that becomes `NAME.1` when it is full, while `NAME.1` becomes `NAME.2`, and so on.
struct RotatingFile {
    path: PathBuf,
    bytes_max: u64,
    /// How many rotated files are retained.
    keep: usize,
    /// With its length. None after an error, so that the next line opens it again.
    open: Option<(File, u64)>,
}

impl RotatingFile {
    fn append(&mut self, line: &[u8]) -> io::Result<()> {
        let (mut file, mut length) = self.open.take().map_or_else(|| open_file(&self.path), Ok)?;
        if length > 0 && length + line.len() as u64 > self.bytes_max {
            self.rotate()?;
            (file, length) = open_file(&self.path)?;
        }
        file.write_all(line)?;
        self.open = Some((file, length + line.len() as u64));
        Ok(())
    }

    fn rotate(&self) -> io::Result<()> {
        let name = |number: usize| match number {
            0 => self.path.clone(),
            _ => self.path.with_added_extension(number.to_string()),
        };
        // There may be more than `keep` if the setting has been lowered.
        let count = (1..).take_while(|number| name(*number).exists()).count();
        for number in (0..=count).rev() {
            let moved = match number < self.keep {
                true => std::fs::rename(name(number), name(number + 1)),
                false => std::fs::remove_file(name(number)),
            };
            moved.or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })?;
        }
        Ok(())
    }
}

fn open_file(path: &Path) -> io::Result<(File, u64)> {
    // Rotation would rename a device or a link, and opening a pipe would block.
    if path.symlink_metadata().is_ok_and(|metadata| !metadata.is_file()) {
        return Err(io::Error::other("not a regular file"));
    }
    let file = OpenOptions::new().create(true).append(true).mode(0o600).open(path)?;
    let length = file.metadata()?.len();
    Ok((file, length))
}
