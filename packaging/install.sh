#!/bin/sh
# Puts the program schism into FOLDER/bin.
#   install.sh [--no-build | --features LIST] SOURCE FOLDER
# SOURCE is one of these:
#   URL        schism's repository. Its latest release is downloaded. If there is none for this machine, the source is built.
#   URL#REF    the same for the release with this tag. If there is none, this tag, branch or commit is built.
#   FILE       the program itself, or the .tar.gz of a release
# With --no-build, the script exits with 3 where it would build. With --features, it builds these of cargo's features in place of all.
# A build that FOLDER already has is used again. FOLDER/new exists only after a new build.
set -eu

fail() {
  echo "cannot install schism: $1" >&2
  exit "${2:-1}"
}

build=yes
features=usual,vendored-openssl,all
case ${1:-} in
  --no-build) build= && shift ;;
  --features) [ $# -lt 2 ] || { features=$2 && shift 2; } ;;
esac
if [ $# != 2 ] || [ -z "$1" ] || [ -z "$2" ]; then fail "usage: install.sh [--no-build | --features LIST] URL[#REF]|FILE FOLDER" 2; fi
source=$1
program=$2/bin/schism
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$2/bin"
# The build of an earlier call, and what it was made of.
if [ -e "$2/built" ] && [ -e "$program" ]; then mv "$2/built" "$program" "$work"; fi
rm -f "$program" "$2/built" "$2/new"

unpack() { tar -xzOf "$1" bin/schism >"$work/schism" && install -m 755 "$work/schism" "$program"; }

# Fails if the release lacks the file. Ends the script if that cannot be found out.
fetch() {
  answer=$(curl --fail --silent --show-error --location --retry 3 --connect-timeout 30 --max-time 600 --write-out '%{http_code}' \
    --output "$work/$1" "$release/$1") && return
  # curl exits with 37 for a local file that does not exist.
  case $?:$answer in 22:40[134] | 37:*) return 1 ;; *) fail "$release cannot be reached" ;; esac
}

if [ -f "$source" ]; then
  case $source in
    *.tar.gz) unpack "$source" ;;
    *) install -m 755 "$source" "$program" ;;
  esac || fail "$source is neither the program nor the archive of a release"
  how="copied from $source"
else
  case $source in *://*) ;; *) fail "$source is neither a file nor a URL" 2 ;; esac
  repository=${source%%#*}
  repository=${repository%/}
  ref=
  case $source in *'#'*) ref=${source#*#} ;; esac
  release=${repository%.git}/releases/latest/download
  [ -z "$ref" ] || release=${repository%.git}/releases/download/$ref
  if fetch SHA256SUMS && sum=$(grep -m 1 -E "^[0-9a-f]{64}  schism-[^/]*-$(uname -m)\.tar\.gz\$" "$work/SHA256SUMS"); then
    archive=${sum#*  }
    fetch "$archive" || fail "the release lists $archive, but it cannot be downloaded"
    (cd "$work" && echo "$sum" | sha256sum -c - >/dev/null) || fail "$archive does not have the checksum that the release lists"
    unpack "$work/$archive" || fail "$archive does not contain the program"
    how="downloaded, $archive"
  else
    echo "found no release ${ref:+$ref }for $(uname -m)" >&2
    [ -n "$build" ] || exit 3
    git init --quiet "$work/source"
    git -C "$work/source" fetch --quiet --depth 1 -- "$repository" "${ref:-HEAD}" || fail "cannot fetch the source"
    git -C "$work/source" -c advice.detachedHead=false checkout --quiet FETCH_HEAD
    # The program is linked to the system's C library.
    built="$(git -C "$work/source" rev-parse HEAD) $features $(uname -m) $(grep -s ^VERSION_ID= /etc/os-release || :)"
    if [ -e "$work/built" ] && [ "$(cat "$work/built")" = "$built" ]; then
      mv "$work/schism" "$program"
    else
      command -v cargo >/dev/null || fail "building it needs Rust, a C compiler, perl and make"
      echo "building schism from its source; on two processors, all features take about 45 minutes" >&2
      cargo install --locked --force --no-default-features --features "$features" --path "$work/source" --root "$2"
      : >"$2/new"
    fi
    echo "$built" >"$2/built"
    how="built from commit $(git -C "$work/source" rev-parse --short HEAD)"
  fi
fi
version=$("$program" --version) || fail "the program ($how) does not run on this machine"
echo "$version: $how"
