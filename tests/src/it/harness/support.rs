//! What all tests share: how a trial runs, how large it is, chance that can be repeated.

use std::future::Future;
use std::path::PathBuf;
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};

use libtest_mimic::{Failed, Trial};
pub(crate) use sightline_types::random::SeededRandom as Chance;
use tokio::runtime::Runtime;

/// What a test answers; anything that can be shown is a failure.
pub(crate) type Outcome<T = ()> = Result<T, Failed>;

/// Planning recurses; an unoptimised build needs more than a thread's usual 2 MiB.
const STACK_BYTES: usize = 32 << 20;

/// A test that takes longer hangs.
const TIMEOUT: Duration = Duration::from_secs(240);

/// Fails the test with a message if the condition does not hold.
macro_rules! ensure {
    ($condition:expr, $($message:tt)+) => {
        if !$condition {
            return Err(format!($($message)+).into());
        }
    };
}
pub(crate) use ensure;

/// Fails the test if the two differ.
macro_rules! ensure_eq {
    ($got:expr, $wanted:expr, $($message:tt)+) => {
        match (&$got, &$wanted) {
            (got, wanted) if got != wanted => {
                return Err(format!("{}: got {got:?}, wanted {wanted:?}", format!($($message)+)).into());
            }
            _ => {}
        }
    };
}
pub(crate) use ensure_eq;

/// A named test made of an async function.
pub(crate) fn trial<F, Fut>(name: impl Into<String>, run: F) -> Trial
where
    F: FnOnce() -> Fut + Send + 'static,
    Fut: Future<Output = Outcome>,
{
    build_trial(name, sized(TIMEOUT, 20 * TIMEOUT), run)
}

/// A [`trial`] with its own time limit.
pub(crate) fn build_trial<F, Fut>(name: impl Into<String>, limit: Duration, run: F) -> Trial
where
    F: FnOnce() -> Fut + Send + 'static,
    Fut: Future<Output = Outcome>,
{
    let name = name.into();
    Trial::test(name.clone(), move || {
        let started = Instant::now();
        let outcome = on_large_stack(limit, run);
        DURATIONS.lock().expect("no test panics while it holds the list").push((started.elapsed(), name));
        outcome
    })
}

/// The trials that have run.
static DURATIONS: Mutex<Vec<(Duration, String)>> = Mutex::new(Vec::new());

/// Prints the 20 slowest trials: the first candidates for `./dev soak`.
#[expect(clippy::print_stderr, reason = "part of the runner's report")]
pub(crate) fn print_slowest() {
    let mut durations = DURATIONS.lock().expect("no test panics while it holds the list");
    if durations.len() > 1 {
        durations.sort_by(|a, b| b.cmp(a));
        eprintln!("slowest trials:");
        durations.iter().take(20).for_each(|(time, name)| eprintln!("{:7.1} s  {name}", time.as_secs_f64()));
    }
}

/// Whether a trial that is too long for `./dev test` runs: in a soak, or when an argument is part of its name.
pub(crate) fn runs_long(name: &str) -> bool {
    soak() || std::env::args().skip(1).any(|argument| !argument.starts_with('-') && name.contains(&argument))
}

fn on_large_stack<F, Fut>(limit: Duration, run: F) -> Outcome
where
    F: FnOnce() -> Fut + Send + 'static,
    Fut: Future<Output = Outcome>,
{
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(move || {
        runtime().block_on(async {
            let ended = tokio::time::timeout(limit, run()).await;
            ended.unwrap_or_else(|_| Err(format!("timed out after {} s", limit.as_secs()).into()))
        })
    })?;
    thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// The one runtime of this process.
pub(crate) fn runtime() -> &'static Runtime {
    static RUNTIME: OnceLock<Runtime> = OnceLock::new();
    RUNTIME.get_or_init(|| {
        tokio::runtime::Builder::new_multi_thread()
            .thread_stack_size(STACK_BYTES)
            .enable_all()
            .build()
            .expect("threads can be started")
    })
}

/// Whether sizes and rounds are those of `./dev soak`.
pub(crate) fn soak() -> bool {
    std::env::var("SIGHTLINE_TEST_SIZE").is_ok_and(|size| size == "soak")
}

/// The first for `./dev test`, the second for `./dev soak`.
pub(crate) fn sized<T>(small: T, soak_size: T) -> T {
    if soak() { soak_size } else { small }
}

/// The repository's folder. It is read at run time, since clones share the test binary.
pub(crate) fn repository() -> PathBuf {
    let tests = std::env::var("CARGO_MANIFEST_DIR").expect("cargo runs the tests");
    PathBuf::from(tests).parent().expect("tests/ is in the repository").to_path_buf()
}

/// Whether we are root, as in a container: some tests need a mount.
pub(crate) fn root() -> bool {
    std::fs::metadata("/proc/self").is_ok_and(|m| std::os::unix::fs::MetadataExt::uid(&m) == 0)
}

/// The failure with what it came of before it, e.g. the seed.
pub(crate) fn explained(what: impl std::fmt::Display, failure: &Failed) -> Failed {
    format!("{what}: {}", failure.message().unwrap_or_default()).into()
}

/// A seed: that of `SIGHTLINE_TEST_SEED`, else a new one each run. Failures print it.
pub(crate) fn seed() -> u64 {
    let given = std::env::var("SIGHTLINE_TEST_SEED").ok().and_then(|s| s.parse().ok());
    given.unwrap_or_else(|| {
        let mut bytes = [0; 8];
        let read =
            std::fs::File::open("/dev/urandom").and_then(|mut f| std::io::Read::read_exact(&mut f, &mut bytes)).is_ok();
        if read { u64::from_le_bytes(bytes) } else { 42 }
    })
}
