#!/usr/bin/env bash
# Publishes what `./dev dist` has made, as the release TAG of the GitHub repository OWNER/NAME. It compiles nothing.
#
# Usage: packaging/publish.sh image TAG OWNER/NAME FOLDER     pushes the image of this machine's architecture
#        packaging/publish.sh release TAG OWNER/NAME FOLDER…  joins the images, and uploads the folders' files
#
# Both need docker with buildx, logged in to ghcr.io. `release` also needs gh, and a folder for each architecture.
set -euo pipefail
umask 022

readonly architectures=(x86_64 aarch64)

die() {
    printf 'publish: %s\n' "$*" >&2
    exit 1
}

[[ $# -eq 4 && $1 == image || $# -ge 4 && $1 == release ]] || die "usage: ./dev publish image|release TAG OWNER/NAME FOLDER…"
action=$1 tag=$2 repository=$3 folders=("${@:4}")
[[ $tag =~ ^v[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$ ]] || die "the tag $tag is not like v1.2.3 or v1.2.3-rc.1"
[[ $repository =~ ^[A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+$ ]] || die "$repository is not like OWNER/NAME"
version=${tag#v}
# Registries refuse upper case.
image=ghcr.io/${repository,,}
packaging=$(dirname "${BASH_SOURCE[0]}")

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Links the files that the folders' checksums list into $work/files, once they are verified.
gather_files() {
    local folder name
    mkdir "$work/files"
    for folder in "${folders[@]}"; do
        (cd "$folder" && sha256sum --check --quiet --strict SHA256SUMS) || die "$folder does not match its SHA256SUMS"
        while read -r _ name; do
            # GitHub replaces the tilde of a pre-release's package, and the checksums must have the final name.
            ln -s "$(realpath "$folder/$name")" "$work/files/${name//'~'/.}"
        done <"$folder/SHA256SUMS"
    done
}

# require_tarball ARCHITECTURE: the file is named after the binary's own version, so this also checks the tag.
require_tarball() {
    local name=sightline-$version-linux-$1.tar.gz
    [[ -f $work/files/$name ]] || die "$name is missing from ${folders[*]}; the tag must match the version in Cargo.toml"
}

# The image gets the tarball's binary, in place of the Dockerfile's stage that compiles one.
push_image() {
    local architecture name out=$work/build/out
    architecture=$(uname -m)
    name=sightline-$version-linux-$architecture
    require_tarball "$architecture"
    tar --extract --file "$work/files/$name.tar.gz" --directory "$work"
    mkdir -p "$out/usr/bin" "$out/usr/share/doc/sightline"
    mv "$work/$name/sightline" "$out/usr/bin"
    mv "$work/$name"/{LICENSE,licenses} "$out/usr/share/doc/sightline"
    docker buildx build --load --file "$packaging/Dockerfile" --build-context "build=$work/build" \
        --label "org.opencontainers.image.source=https://github.com/$repository" \
        --label "org.opencontainers.image.version=$version" --tag "$image:$version-$architecture" "$work/build"
    docker run --rm --network none "$image:$version-$architecture" --version || die "the binary does not run in the image"
    docker push "$image:$version-$architecture"
}

create_release() {
    local architecture images=() tags=(--tag "$image:$version") options=()
    for architecture in "${architectures[@]}"; do
        require_tarball "$architecture"
        images+=("$image:$version-$architecture")
    done
    if [[ $version == *-* ]]; then options=(--prerelease); else tags+=(--tag "$image:latest"); fi
    (cd "$work/files" && sha256sum -- *) >"$work/SHA256SUMS"
    docker buildx imagetools create "${tags[@]}" "${images[@]}"
    gh release create "$tag" --repo "$repository" --verify-tag --title "Sightline $version" "${options[@]}" \
        --notes "The image is \`$image:$version\`. Each \`.debug.tar.xz\` has the function names for backtraces and profilers." \
        "$work"/files/* "$work/SHA256SUMS"
}

gather_files
if [[ $action == image ]]; then push_image; else create_release; fi
