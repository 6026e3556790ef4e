# Builds version $2 of geth (the Ethereum client) with Go, and installs it in $1/$2. Does nothing if geth is already there.
# Go verifies the source code against the public Go checksum database.
kept=$1 version=$2
[ -x "$kept/$version/geth" ] && exit 0
# Lock the directory, so that one build runs at a time. Then check again, because another build may have installed geth meanwhile.
mkdir -p "$kept" && exec 9<"$kept" && timeout 1700 flock 9 || exit 1
[ -x "$kept/$version/geth" ] && exit 0
export PATH="$PATH:/usr/local/go/bin" HOME="${HOME:-/root}"
if ! command -v go >/dev/null; then
  echo "geth is not on this node, and neither is Go, which builds it: install Go 1.20 or later, or set target.binaries to a directory that has geth $version" >&2
  exit 1
fi
# A dependency of geth links to internal variables of Go's runtime. From Go 1.23 on, the linker allows such links only with
# the flag -checklinkname=0. Older linkers do not accept that flag.
flags='-s -w -checklinkname=0'
case $(go env GOVERSION) in go1.20* | go1.21* | go1.22*) flags='-s -w' ;; esac
new=$kept/new
rm -rf "$new"
if ! said=$(GOBIN="$new" go install -trimpath -ldflags="$flags" "github.com/ethereum/go-ethereum/cmd/geth@v$version" 2>&1); then
  printf '%s\n' "$said" | tail -n 3 >&2
  echo "Go could not build geth $version: set target.binaries to a directory that has it" >&2
  rm -rf "$new"
  exit 1
fi
rm -rf "${kept:?}/$version" && mv "$new" "$kept/$version"
