#!/bin/bash
# The rustc wrapper of run.py: logs each compilation, and keeps no incremental state from a unit's first one.
#
# CARGO_INCREMENTAL=0 is part of cargo's fingerprint, so the next build would start over. A wrapper is not.

# Probes by cargo and by build scripts, and the C compiler, which the crate cc sends through sccache.
[[ -n ${CARGO_CRATE_NAME:-} && -n ${SIGHTLINE_COMPILE_LOG:-} ]] || exec ${SIGHTLINE_RUSTC_WRAPPER:+"$SIGHTLINE_RUSTC_WRAPPER"} "$@"

arguments=("$@") previous='' folder='' suffix='' mode=build incremental_at=0 is_wrapped=0 index=0
# A workspace wrapper comes before rustc, whose own arguments start with an option or an @file.
[[ ${2:-} == [-@]* ]] || is_wrapped=1
for argument; do
    case "$previous $argument" in
    "--out-dir "*) folder=$argument ;;
    "-C extra-filename="*) suffix=${argument#*=} ;;
    "-C incremental="*) incremental_at=$index ;;
    # The second is a test without libtest's harness.
    *" --test" | "--cfg test") mode='test' ;;
    esac
    previous=$argument
    index=$((index + 1))
done
# Every compilation leaves this file. Most units are never compiled again, and writing their state takes time and disk.
if ((incremental_at)) && [[ ! -e $folder/$CARGO_CRATE_NAME$suffix.d ]]; then
    unset 'arguments[incremental_at - 1]' 'arguments[incremental_at]'
    incremental_at=0
fi

echo "start $$ $EPOCHREALTIME $CARGO_PKG_NAME $CARGO_PKG_VERSION $CARGO_CRATE_NAME $mode $is_wrapped $((incremental_at > 0))" \
    >>"$SIGHTLINE_COMPILE_LOG"
TIMEFORMAT='%3U %3S'
# `time` reports to stderr, which is swapped for that report only. Bash picks descriptors that the jobserver does not use.
exec {output}>&1 {errors}>&2
seconds=$({ time ${SIGHTLINE_RUSTC_WRAPPER:+"$SIGHTLINE_RUSTC_WRAPPER"} "${arguments[@]}" 1>&"$output" 2>&"$errors"; } 2>&1)
status=$?
echo "end $$ $EPOCHREALTIME $status ${seconds##*$'\n'}" >>"$SIGHTLINE_COMPILE_LOG"

# Cargo names the signal, which is the only sign that the compiler ran out of memory.
((status <= 128)) || kill -n $((status - 128)) $$
exit "$status"
