//! Replays the kept inputs of a target. The unit tests of `sql` and `server` compile this; the fuzzer does not.

use std::panic::catch_unwind;

/// That of the server's threads.
const STACK_BYTES: usize = 64 << 20;

/// Checks each line of a file of `fuzz/corpus`, and names those that fail.
pub(crate) fn replay(corpus: &'static str, check: fn(&[u8])) {
    assert!(!corpus.is_empty());
    let fails = move |line: &&str| catch_unwind(|| check(&unescaped(line))).is_err();
    let all = move || corpus.lines().filter(fails).collect::<Vec<_>>();
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(all).expect("a thread starts");
    let failed = thread.join().expect("panics are caught");
    assert!(failed.is_empty(), "these inputs fail:\n{}", failed.join("\n"));
}

/// `%0A` is the byte 10.
fn unescaped(line: &str) -> Vec<u8> {
    let mut pieces = line.split('%');
    let mut bytes = Vec::from(pieces.next().unwrap_or_default());
    for (digits, plain) in pieces.map(|piece| piece.split_at(2)) {
        bytes.push(u8::from_str_radix(digits, 16).expect("two hexadecimal digits follow %"));
        bytes.extend_from_slice(plain.as_bytes());
    }
    bytes
}
