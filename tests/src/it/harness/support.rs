//! What all tests share: how a trial runs, how large it is, chance that can be repeated.

use std::future::Future;
use std::path::PathBuf;
use std::process::Command;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use libtest_mimic::{Failed, Trial};
pub(crate) use sightline_types::random::SeededRandom as Chance;
use tokio::runtime::Runtime;

/// What a test answers; anything that can be shown is a failure.
pub(crate) type Outcome<T = ()> = Result<T, Failed>;

/// Planning recurses; an unoptimised build needs more than a thread's usual 2 MiB.
pub(crate) const STACK_BYTES: usize = 32 << 20;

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
    Trial::test(name, move || on_large_stack(sized(TIMEOUT, 20 * TIMEOUT), run))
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

/// Polls a condition for up to a minute.
pub(crate) async fn wait_until(what: &str, mut condition: impl AsyncFnMut() -> Outcome<bool>) -> Outcome {
    let started = Instant::now();
    while !condition().await? {
        ensure!(started.elapsed() < Duration::from_secs(60), "timed out after 60 s waiting until {what}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(())
}

/// Runs an installer, and returns the path that it prints.
pub(crate) fn locate_installation(installer: &mut Command) -> Outcome<PathBuf> {
    let output = installer.output()?;
    ensure!(output.status.success(), "{installer:?}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(PathBuf::from(String::from_utf8(output.stdout)?.trim_end()))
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
