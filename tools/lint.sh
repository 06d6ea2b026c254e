#!/usr/bin/env bash
# Checks the Python, shell, TypeScript and JavaScript files that tools/lint-exempt.txt does not list.
#
# Usage: tools/lint.sh [ROOT]    ROOT is a git work tree, by default this one. tools/README.md has the rules.
set -euo pipefail

config=$(realpath "$(dirname "${BASH_SOURCE[0]}")/lint")
root=$(realpath "${1:-$config/../..}")
cache=$(realpath -m "${SIGHTLINE_CACHE:-${HOME:?}/.cache/sightline}/lint")

# Named after the pins, so that clones with different versions do not evict each other's tools.
key=$({ python3 --version && cat "$config"/{requirements.txt,package-lock.json}; } | sha256sum)
tools=$cache/${key:0:16}

install_tools() {
    echo "lint: installing the checkers in $tools" >&2
    rm -rf "$tools"
    python3 -m venv "$tools"
    "$tools/bin/pip" install --quiet --disable-pip-version-check --no-deps --requirement "$config/requirements.txt"
    cp "$config"/{package.json,package-lock.json} "$tools"
    (cd "$tools" && npm ci --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error >/dev/null)
    touch "$tools/installed"
}

# Unpacks the distribution's package, which needs no root.
install_shellcheck() {
    if ! (cd "$tools" && apt-get download -qq shellcheck 2>/dev/null); then
        echo "lint: shellcheck is missing and apt-get could not download it; install the package shellcheck" >&2
        exit 1
    fi
    dpkg-deb --extract "$tools"/shellcheck_*.deb "$tools/shellcheck"
    mv "$tools/shellcheck/usr/bin/shellcheck" "$tools/bin"
    rm -rf "$tools/shellcheck" "$tools"/shellcheck_*.deb
}

mkdir -p "$cache"
exec 8>"$cache/install.lock"
flock 8
[[ -f $tools/installed ]] || install_tools
export PATH=$tools/bin:$tools/node_modules/.bin:$PATH
command -v shellcheck >/dev/null || install_shellcheck
exec 8>&-

cd "$root"
exec "$tools/bin/python" "$config/run_checkers.py" "$tools"
