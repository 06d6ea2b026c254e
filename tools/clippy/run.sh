#!/usr/bin/env bash
# Runs clippy on all targets of the workspace, against the dependencies of the test build.
# `cargo clippy` would first check every dependency again, because it shares no output with a build.
#
# Usage: tools/clippy/run.sh [--warn]    --warn goes on past warnings and broken crates.
set -euo pipefail

# Cargo keeps separate output for each path of a wrapper, so all clones use one copy.
source=$(dirname "${BASH_SOURCE[0]}")/rustc.sh
RUSTC_WORKSPACE_WRAPPER=$(realpath -m "${CARGO_TARGET_DIR:?}/clippy/$(sha256sum <"$source" | cut -c1-16).sh")
install -D --compare "$source" "$RUSTC_WORKSPACE_WRAPPER"

export RUSTC_WORKSPACE_WRAPPER CLIPPY_ARGS=-Dwarnings
options=()
if [[ ${1:-} == --warn ]]; then
    CLIPPY_ARGS=''
    options=(--keep-going)
fi
exec cargo build --locked --workspace --all-targets "${options[@]}"
