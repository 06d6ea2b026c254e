#!/usr/bin/env bash
# Packs a binary that was built on this machine as a tarball and a Debian package, its symbols as an archive of their own,
# and writes SHA256SUMS. The symbols are those in the binary, or else in sightline.debug beside it.
#
# Usage: packaging/dist.sh BINARY OUT_DIR    Prints the paths of the files. Needs dpkg-dev and Python, but not root.
set -euo pipefail
umask 022

die() {
    printf 'dist: %s\n' "$*" >&2
    exit 1
}

(($# == 2)) || die "usage: $0 BINARY OUT_DIR"
[[ -f $1 && -x $1 ]] || die "$1 is not an executable file"
command -v dpkg-shlibdeps >/dev/null || die "dpkg-shlibdeps is missing; install the package dpkg-dev"

binary=$(realpath "$1")
out=$(realpath -m "$2")
packaging=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
root=$(dirname "$packaging")

banner=$("$binary" --version)
[[ $banner =~ ^sightline\ ([0-9][0-9A-Za-z.+-]*)$ ]] || die "$1 --version printed \"$banner\", not \"sightline VERSION\""
version=${BASH_REMATCH[1]}
# In Debian's order, a tilde sorts a pre-release before its release.
deb_version=${version//-/'~'}
deb_architecture=$(dpkg --print-architecture)
tar_name=sightline-$version-linux-$(uname -m)
deb_name=sightline_${deb_version}_$deb_architecture.deb

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# copy_documents FOLDER
copy_documents() {
    mkdir -p "$1"
    cp -r --no-preserve=mode "$root"/{LICENSE,*.md,docs} "$work/licenses" "$1"
}

# Unpacks into the tarball's folder. Not .tar.gz, so that a pattern for the tarball matches one file.
make_symbols_archive() {
    install -D -m 644 "$symbols" "$work/symbols/$tar_name/sightline.debug"
    XZ_OPT=-2 tar --create --xz --owner=0 --group=0 --numeric-owner \
        --file "$work/$tar_name.debug.tar.xz" --directory "$work/symbols" "$tar_name"
}

make_tarball() {
    copy_documents "$work/$tar_name"
    install -m 755 "$binary" "$work/$tar_name/sightline"
    tar --create --gzip --sort=name --owner=0 --group=0 --numeric-owner \
        --file "$work/$tar_name.tar.gz" --directory "$work" "$tar_name"
}

# find_library_packages FILE: prints the packages of its shared libraries, with their minimum versions.
find_library_packages() {
    # dpkg-shlibdeps runs only in a source package.
    cd "$work" && touch debian/control && dpkg-shlibdeps -O -e"$1" | sed -n 's/^shlibs:Depends=//p'
}

make_deb() {
    local tree=$work/debian/sightline libraries size
    install -D -m 755 "$binary" "$tree/usr/bin/sightline"
    install -D -m 644 "$packaging/sightline.service" "$tree/lib/systemd/system/sightline.service"
    install -D -m 644 "$packaging/config.toml" "$tree/etc/sightline/config.toml"
    copy_documents "$tree/usr/share/doc/sightline"
    install -m 644 "$packaging/debian/copyright" "$tree/usr/share/doc/sightline"

    size=$(du -sk --apparent-size "$tree" | cut -f 1)
    install -D -m 755 -t "$tree/DEBIAN" "$packaging"/debian/{postinst,prerm,postrm}
    echo /etc/sightline/config.toml >"$tree/DEBIAN/conffiles"
    (cd "$tree" && find lib usr -type f -print0 | sort -z | xargs -0 md5sum) >"$tree/DEBIAN/md5sums"
    libraries=$(find_library_packages "$tree/usr/bin/sightline")
    sed -e "s/@VERSION@/$deb_version/" -e "s/@ARCHITECTURE@/$deb_architecture/" -e "s/@SIZE@/$size/" \
        -e "s/@LIBRARIES@/${libraries:+, $libraries}/" "$packaging/debian/control.in" >"$tree/DEBIAN/control"
    # The default, xz, is many times slower on a binary of this size.
    dpkg-deb --root-owner-group -Zgzip -z6 --build "$tree" "$work/$deb_name" >/dev/null
}

if [[ $(readelf --section-headers "$binary") == *.symtab* ]]; then
    "$packaging/split_symbols.sh" "$binary" "$work/split"
    binary=$work/split/sightline
fi
symbols=$(dirname "$binary")/sightline.debug
files=("$tar_name.tar.gz" "$deb_name")

"$packaging/collect_licenses.py" "$work/licenses"
make_tarball
make_deb
if [[ -f $symbols ]]; then
    make_symbols_archive
    files+=("$tar_name.debug.tar.xz")
fi
(cd "$work" && sha256sum "${files[@]}" >SHA256SUMS)
mkdir -p "$out"
for file in "${files[@]}" SHA256SUMS; do
    mv "$work/$file" "$out"
    echo "$out/$file"
done
