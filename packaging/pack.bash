#!/usr/bin/env bash
# Makes the packages of a program that is already built for this machine's architecture. `.ci/packages` builds it and calls this script.
#   packaging/pack.bash PROGRAM FOLDER
# Writes these files to FOLDER, which must not exist:
#   schism-VERSION-ARCHITECTURE.tar.gz    the program, its manual pages, and completions for bash, zsh and fish
#   schism_VERSION_ARCHITECTURE.deb       the same for Debian and Ubuntu, if dpkg-deb is installed
#   schism-VERSION-ARCHITECTURE.image.tar an image with nothing but the program, for `docker load`
#   SHA256SUMS                            their checksums; install.sh finds the archive's name here
set -euo pipefail
program=$(realpath "${1:?name the program}")
out=${2:?name a folder for the packages}
source=$(dirname "$0")/..
version=$("$program" --version)
version=${version#schism }

mkdir "$out"
root=$out/root
install -D "$program" "$root/usr/bin/schism"
"$program" man --out "$root/usr/share/man/man1" >&2
mkdir "$root/usr/share/man/man5"
mv "$root"/usr/share/man/man1/*.5 "$root/usr/share/man/man5"
gzip -9n "$root"/usr/share/man/man?/*
complete() { mkdir -p "$root/usr/share/$2" && "$program" completions "$1" >"$root/usr/share/$2/$3"; }
complete bash bash-completion/completions schism
complete zsh zsh/vendor-completions _schism
complete fish fish/vendor_completions.d schism.fish
install -D -m 644 "$source/LICENSE" "$root/usr/share/doc/schism/copyright"

# All files in the archive belong to root and have the timestamp of the last commit, so that the same source gives the same archive.
pack() { tar -C "$1" --sort=name --owner=0 --group=0 --numeric-owner --mtime="$(git -C "$source" log -1 --format=%cI)" -c "${@:2}"; }
pack "$root/usr" bin share | gzip -n >"$out/schism-$version-$(uname -m).tar.gz"

if command -v dpkg-deb >/dev/null; then
  architecture=$(dpkg --print-architecture)
  mkdir "$root/DEBIAN"
  cat >"$root/DEBIAN/control" <<EOF
Package: schism
Version: $version
Architecture: $architecture
Maintainer: $(git -C "$source" log -1 --format='%an <%ae>')
Installed-Size: $(du -sk "$root/usr" | cut -f 1)
Recommends: iproute2, nftables, openssh-client, openssh-server
Section: utils
Priority: optional
Description: fault-injection test harness for distributed systems
 schism tests whether a distributed system keeps its promises when things go
 wrong: clients work while links are cut and processes are killed, and schism
 checks every answer.
EOF
  dpkg-deb --root-owner-group -Zgzip --build "$root" "$out/schism_${version}_$architecture.deb" >&2
fi

# Runs are written to /work, and temporary files need a folder.
mkdir -m 1777 "$root/tmp" "$root/work"
pack "$root" --no-recursion tmp usr usr/bin usr/bin/schism work >"$root/layer.tar"
cat >"$root/config.json" <<EOF
{ "architecture": "$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')", "os": "linux",
  "config": { "Entrypoint": ["/usr/bin/schism"], "WorkingDir": "/work" },
  "rootfs": { "type": "layers", "diff_ids": ["sha256:$(sha256sum <"$root/layer.tar" | cut -d ' ' -f 1)"] } }
EOF
gzip -n "$root/layer.tar"
cat >"$root/manifest.json" <<EOF
[{ "Config": "config.json", "RepoTags": ["schism:$version", "schism:latest"], "Layers": ["layer.tar.gz"] }]
EOF
pack "$root" config.json layer.tar.gz manifest.json >"$out/schism-$version-$(uname -m).image.tar"
rm -rf "$root"
(cd "$out" && sha256sum schism[-_]* >SHA256SUMS)
ls -l "$out"
