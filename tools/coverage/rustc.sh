#!/usr/bin/env bash
# RUSTC_WORKSPACE_WRAPPER of `./dev coverage`. Cargo keeps what it builds apart, and reuses the dependencies.
#
# Tests kill servers, so the counters live in a mapped file (relocation), which all processes of a binary share (atomic).
[[ ${CARGO_CRATE_NAME:-build_script_} != build_script_* && " $* " != *" --crate-type proc-macro "* ]] || exec "$@"
exec "$@" -Cinstrument-coverage -Cdebuginfo=0 \
    -Cllvm-args=-runtime-counter-relocation -Cllvm-args=-instrprof-atomic-counter-update-all
