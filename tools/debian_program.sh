#!/usr/bin/env bash
# Prints the path of a Debian package's program of the same name: debian_program.sh PACKAGE
# Unless it is installed, the package is unpacked into the cache. Installing it would start its service on all interfaces.
set -euo pipefail

package=${1:?usage: debian_program.sh PACKAGE}
command -v "$package" && exit

root=${SIGHTLINE_CACHE:-${HOME:?}/.cache/sightline}/debian
program=$root/$package/usr/bin/$package
mkdir -p "$root"
exec 9>"$root/lock"
flock 9
if [[ ! -x $program ]]; then
    work=$(mktemp -d "$root/download.XXXXXX")
    trap 'rm -rf "$work"' EXIT
    cd "$work"
    # A fresh machine has no package lists.
    { apt-get download -qq "$package" || { apt-get update -qq && apt-get download -qq "$package"; }; } >&2
    dpkg-deb --extract ./*.deb unpacked
    mv --no-target-directory unpacked "$root/$package"
fi
echo "$program"
