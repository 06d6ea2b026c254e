#!/usr/bin/env bash
# Builds the console and prints the folder that holds it.
#
# Usage: clients/console/build.sh [--packages | --sources | --in FOLDER]
#
#   --packages    only installs the npm packages, and prints their folder
#   --sources     only prints the files and folders that the console is built from
#   --in FOLDER   builds a copy of the sources in this absolute path, and writes neither to the clone nor to the cache
#
# The folder is named after the sources' digest, so unchanged sources give the same path and cargo rebuilds nothing.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

# The Dashboards page imports the script of the server's own pages.
inputs=(src bundle.mjs tsconfig.json package-lock.json ../../server/api/src/dashboard ../../functions/chart/src/write/page.js)
sources=("${inputs[@]}" build.sh package.json)
case ${1:-} in
--sources) exec realpath "${sources[@]}" ;;
--in)
    folder=${2:?--in needs a folder}
    mapfile -t paths < <(realpath --relative-to=../.. "${sources[@]}")
    rm -rf "$folder/sources"
    mkdir -p "$folder/sources"
    # The clone may be read-only.
    (cd ../.. && cp -r --parents --no-preserve=mode "${paths[@]}" "$folder/sources")
    SIGHTLINE_CACHE=$folder exec bash "$folder/sources/clients/console/build.sh"
    ;;
esac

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

built=$cache/$(digest "${inputs[@]}")
if [[ ! -d $built ]]; then
    rm -rf "$cache/partial"
    node bundle.mjs "$cache/partial" >&2
    mv "$cache/partial" "$built"
fi
echo "$built"
