#!/usr/bin/env bash
# Builds the console and prints the folder that holds it.
#
# Usage: clients/console/build.sh [--packages]    --packages only installs the npm packages, and prints their folder.
#
# The folder is named after the sources' digest, so unchanged sources give the same path and cargo rebuilds nothing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

cache=$(realpath -m "${SIGHTLINE_CACHE:-${HOME:?}/.cache/sightline}/console")
digest() { find "$@" -type f -print0 | LC_ALL=C sort -z | xargs -0 sha256sum | sha256sum | cut -c1-16; }

mkdir -p "$cache"
exec 7>"$cache/lock"
flock 7

packages=$cache/packages-$(digest package.json package-lock.json)
if [[ ! -f $packages/installed ]]; then
    rm -rf "$packages"
    mkdir "$packages"
    cp package.json package-lock.json "$packages"
    (cd "$packages" && npm ci --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error >&2)
    touch "$packages/installed"
fi
# esbuild, tsc and editors look for packages beside the sources.
if [[ $(readlink node_modules) != "$packages/node_modules" ]]; then
    rm -rf node_modules
    ln -s "$packages/node_modules" node_modules
fi
if [[ ${1:-} == --packages ]]; then
    echo "$packages/node_modules"
    exit
fi

# The Dashboards page imports the script of the server's own pages.
shared=(../../server/api/src/dashboard ../../functions/chart/src/write/page.js)
built=$cache/$(digest src bundle.mjs tsconfig.json package-lock.json "${shared[@]}")
if [[ ! -d $built ]]; then
    rm -rf "$cache/partial"
    node bundle.mjs "$cache/partial" >&2
    mv "$cache/partial" "$built"
fi
echo "$built"
