//! The inputs that `fuzz/` has kept, put to the functions that the fuzzer calls.

#[path = "../../../fuzz/src/pg/choices.rs"]
mod choices;
#[path = "../../../fuzz/src/pg/copy.rs"]
mod copy;
#[path = "../../../fuzz/src/corpus.rs"]
mod corpus;
#[path = "../../../fuzz/src/pg/protocol.rs"]
mod protocol;

#[test]
fn kept_inputs_of_protocol() {
    corpus::replay(include_str!("../../../fuzz/corpus/protocol.txt"), protocol::check);
}

#[test]
fn kept_inputs_of_copy() {
    corpus::replay(include_str!("../../../fuzz/corpus/copy.txt"), copy::check);
}
