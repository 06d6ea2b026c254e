#!/usr/bin/env bash
# Writes FOLDER/sightline without a symbol table, and FOLDER/sightline.debug with it.
# Backtraces, perf and gdb find the second file if it is beside the first.
#
# Usage: packaging/split_symbols.sh BINARY FOLDER
set -euo pipefail

binary=${1:?usage: split_symbols.sh BINARY FOLDER} folder=${2:?usage: split_symbols.sh BINARY FOLDER}
mkdir -p "$folder"
# Drafts, because a server may be running from the old files.
work=$(mktemp -d -p "$folder")
trap 'rm -rf "$work"' EXIT
objcopy --only-keep-debug "$binary" "$work/sightline.debug"
objcopy --strip-all --add-gnu-debuglink="$work/sightline.debug" "$binary" "$work/sightline"
chmod 644 "$work/sightline.debug"
chmod 755 "$work/sightline"
mv "$work/sightline.debug" "$work/sightline" "$folder"
