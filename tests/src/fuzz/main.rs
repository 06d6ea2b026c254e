//! The fuzzer of the targets that need the server's crates. `SIGHTLINE_FUZZ_TARGET` names one; see `fuzz/README.md`.
//!
//! It goes on after a failure, and stores the first input of each kind of failure in the folder `SIGHTLINE_FUZZ_FAILED`.

#![no_main]

mod targets;

use std::cell::RefCell;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind};
use std::path::Path;
use std::sync::Mutex;

use self::targets::{Check, TARGETS};

/// Failures are of one kind if they agree in place and in this many letters of the message.
const KIND_LETTERS: usize = 60;

struct Panic {
    place: String,
    message: String,
}

/// The panics of all threads since the last input.
static PANICS: Mutex<Vec<Panic>> = Mutex::new(Vec::new());

thread_local! {
    static CHECK: RefCell<&'static mut Check> = RefCell::new(Box::leak(Box::new(start_target())));
}

fn start_target() -> Check {
    let name = std::env::var("SIGHTLINE_FUZZ_TARGET").unwrap_or_default();
    let (_, start) = TARGETS.iter().find(|(known, _)| *known == name).expect("SIGHTLINE_FUZZ_TARGET names a target");
    let check = start();
    std::panic::set_hook(Box::new(record_panic));
    check
}

fn record_panic(info: &PanicHookInfo<'_>) {
    let place = info.location().map(ToString::to_string).unwrap_or_default();
    let message = info.payload_as_str().unwrap_or_default().to_owned();
    PANICS.lock().expect("its holders do not panic").push(Panic { place, message });
}

#[expect(clippy::print_stderr, reason = "libFuzzer writes its log there")]
fn run_input(input: &[u8]) {
    let has_failed = CHECK.with_borrow_mut(|check| catch_unwind(AssertUnwindSafe(|| check(input))).is_err());
    let panics = std::mem::take(&mut *PANICS.lock().expect("its holders do not panic"));
    // The server may catch the panic of a library, whose path is absolute, and report a proper error.
    let Some(Panic { place, message }) = panics.iter().find(|panic| has_failed || !panic.place.starts_with('/')) else {
        return;
    };
    let mut kind = DefaultHasher::new();
    (place, Vec::from_iter(message.chars().filter(char::is_ascii_alphabetic).take(KIND_LETTERS))).hash(&mut kind);
    let folder = std::env::var("SIGHTLINE_FUZZ_FAILED").expect("SIGHTLINE_FUZZ_FAILED names a folder");
    let file = Path::new(&folder).join(format!("panic-{:016x}", kind.finish()));
    if !file.exists() {
        std::fs::write(&file, input).expect("the folder is writable");
        eprintln!("FAILURE {} at {place}: {}", file.display(), message.escape_debug());
    }
}

libfuzzer_sys::fuzz_target!(|input: &[u8]| run_input(input));
