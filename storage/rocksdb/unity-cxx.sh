#!/usr/bin/env bash
# A C++ compiler wrapper that turns the build of librocksdb-sys into a unity build, with the crate's own flags.
#
# Parsing RocksDB's headers costs more than compiling most of its files. So the first file of each batch compiles the
# whole batch as one translation unit, and the others yield empty objects. Any other call is passed through.
set -euo pipefail

readonly compiler=${SIGHTLINE_CXX:-c++}
readonly sources=rocksdb_lib_sources.txt
# About 12 batches: enough for several cores, and each compiles in under 3 GiB.
readonly batch_size=30

arguments=("$@")
source=${arguments[-1]}
[[ $source == rocksdb/*.cc && -f $sources ]] || exec "$compiler" "$@"
unset 'arguments[-1]'

# The build script replaces build_version.cc, and the command-line tools are never linked.
mapfile -t files < <(grep -vE '^(util/build_version\.cc|tools/(ldb_|sst_dump_).*)$' "$sources")

for ((first = 0; first < ${#files[@]}; first += batch_size)); do
    [[ rocksdb/${files[first]} == "$source" ]] || continue
    printf '#include "%s"\n' "${files[@]:first:batch_size}" | "$compiler" "${arguments[@]}" -w -x c++ -
    exit
done
exec "$compiler" "${arguments[@]}" -w -x c++ /dev/null
