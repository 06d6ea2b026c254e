#!/usr/bin/env bash
# RUSTC_WORKSPACE_WRAPPER of run.sh: lints a crate instead of compiling it.
set -euo pipefail

# Cargo's probes, and code that runs during the build, need real output.
[[ ${CARGO_CRATE_NAME:-build_script_} != build_script_* && " $* " != *" --crate-type proc-macro "* ]] || exec clippy-driver "$@"

arguments=() previous='' folder='' suffix=''
for argument; do
    case "$previous $argument" in
    *" --emit="*) argument=--emit=dep-info,metadata ;;
    "--extern "*.rlib) [[ -s ${argument#*=} ]] || argument=${argument%.rlib}.rmeta ;;
    "--out-dir "*) folder=$argument ;;
    "-C extra-filename="*) suffix=${argument#*=} ;;
    esac
    arguments+=("$argument")
    previous=$argument
done
clippy-driver "${arguments[@]}"

# Cargo repeats a crate whose output is missing. A program gets no placeholder, which would replace the real one in target/debug.
case " $* " in
*" --crate-type bin "*) ;;
*" --crate-type lib "*) touch "$folder/lib$CARGO_CRATE_NAME$suffix.rlib" ;;
*) touch "$folder/$CARGO_CRATE_NAME$suffix" ;;
esac
