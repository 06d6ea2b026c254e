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

# The build script replaces build_version.cc. Nothing that we call reaches the others: the linker drops their callers in
# the C API, and would name the symbol if one were needed after all.
readonly omitted=(
    '^util/build_version\.cc$'
    '^tools/(ldb_|sst_dump_)'
    '^utilities/(agg_merge|backup|blob_db|option_change_migration|secondary_index|simulator_cache|sorted_run_builder)/'
    '^utilities/(cache_dump_load|env_mirror|persistent_cache/(block_cache|volatile))'
    '^utilities/transactions/(lock/|optimistic_|pessimistic_|transaction_|write_)'
)
mapfile -t files < <(grep -vE -f <(printf '%s\n' "${omitted[@]}") "$sources")

for ((first = 0; first < ${#files[@]}; first += batch_size)); do
    [[ rocksdb/${files[first]} == "$source" ]] || continue
    printf '#include "%s"\n' "${files[@]:first:batch_size}" | "$compiler" "${arguments[@]}" -w -x c++ -
    exit
done
exec "$compiler" "${arguments[@]}" -w -x c++ /dev/null
