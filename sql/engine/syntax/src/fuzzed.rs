//! The inputs that `fuzz/` has kept, put to the functions that the fuzzer calls.

#[path = "../../../../fuzz/src/corpus.rs"]
mod corpus;
#[path = "../../../../fuzz/src/statements.rs"]
mod statements;

#[test]
fn kept_inputs_of_statements() {
    corpus::replay(include_str!("../../../../fuzz/corpus/statements.txt"), statements::check);
}
