#!/usr/bin/env bash
# RUSTC_WORKSPACE_WRAPPER for the fuzzer of tests/src/fuzz. Cargo keeps what it builds apart, and reuses the dependencies.
#
# libFuzzer clears and scans all counters for each input, so only the crates with the targets' parsers get any.
crate=${CARGO_CRATE_NAME:-}
case ${crate#sightline_} in
backup | connectors | datatypes | files | formats | geo | kafka | mongodb | mysql | postgres | push | quality | replication | \
    behaviour | rules | search | server_api | server_graphql | server_http | server_push | statistics | storage | types)
    exec "$@" -Cdebuginfo=0 -Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-{level=3,inline-8bit-counters,pc-table,trace-compares}
    ;;
*) exec "$@" -Cdebuginfo=0 ;;
esac
