//! Replays the inputs in `fuzz/corpus` through the fuzz targets that need the server's crates.

#[path = "../fuzz/targets/mod.rs"]
mod targets;

use std::panic::{AssertUnwindSafe, catch_unwind};

use libtest_mimic::Trial;
use percent_encoding::percent_decode_str;

use self::targets::{Check, TARGETS};
use crate::support::{Outcome, STACK_BYTES, ensure, repository};

pub(crate) fn trials(trials: &mut Vec<Trial>) {
    for (name, start) in TARGETS {
        trials.push(Trial::test(format!("fuzzed::{name}"), move || {
            // The targets block, so they cannot run in the runtime of the other trials.
            let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(move || replay(name, start()))?;
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        }));
    }
}

fn replay(name: &str, mut check: Check) -> Outcome {
    let corpus = std::fs::read_to_string(repository().join(format!("fuzz/corpus/{name}.txt")))?;
    ensure!(!corpus.is_empty(), "the corpus is empty");
    let fails =
        |line: &&str| catch_unwind(AssertUnwindSafe(|| check(&Vec::from_iter(percent_decode_str(line))))).is_err();
    let failed = Vec::from_iter(corpus.lines().filter(fails));
    ensure!(failed.is_empty(), "these inputs fail:\n{}", failed.join("\n"));
    Ok(())
}
