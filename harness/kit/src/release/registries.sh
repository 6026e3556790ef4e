# Asks a registry, through its usual tool. Arguments: REGISTRY VERB PACKAGE, and for `fetch` also VERSION DETAIL FINAL.
#
# `versions` prints the versions that the registry lists. `fetch` puts one into the working directory, which the nodes will have at
# the path FINAL. It exits with 3 if the registry lacks the version. Each tool checks what it downloads against the registry's
# checksums.
registry=$1 verb=$2 package=$3 version=$4 detail=$5 final=$6
umask 022

conda_versions() {
  said=$(micromamba search --override-channels --channel conda-forge --json "$package") || return
  printf '%s\n' "$said" | sed -n 's/^ *"version": "\(.*\)",*$/\1/p'
}
conda_fetch() {
  set -- "$package==$version"
  for more in $detail; do
    case $more in *==) more=$more$version ;; esac
    set -- "$@" "$more"
  done
  micromamba create --yes --always-copy --override-channels --channel conda-forge --prefix "$PWD/all" --relocate-prefix "$final" "$@" &&
    mv all .all && mv .all/* . && rm -rf .all
}

# Prints the makers' version and Debian's version of each package on offer.
debian_offers() { apt-cache madison "$package" | sed -n 's/^[^|]*| *\(\([0-9]*:\)\{0,1\}\([0-9.]*\)[^ ]*\) *|.*Packages$/\3 \1/p'; }
debian_versions() { debian_offers | cut -d' ' -f1; }
source_of() { apt-cache show --no-all-versions "$1" | awk '/^(Package|Source):/ { name = $2 } END { print name }'; }
debian_fetch() {
  whole=$(debian_offers | awk -v wanted="$version" '$1 "" == wanted "" { print $2; exit }')
  [ -n "$whole" ] || return 3
  for one in $package $detail; do
    # A library from another source package has versions of its own.
    wanted=$one=$whole
    [ "$(source_of "$one")" = "$(source_of "$package")" ] || wanted=$one
    apt-get download "$wanted" && dpkg-deb --extract "$one"_*.deb . && rm "$one"_*.deb || return
  done
}

export GOWORK=off CGO_ENABLED=0
go_versions() {
  said=$(go list -m -versions "$package") || return
  printf '%s\n' "$said" | tr ' ' '\n' | sed -n 's/^v\([0-9]\)/\1/p'
}
# `go install` refuses a module that replaces its dependencies, as etcd's does. So the program is built as a dependency. The
# line `go` of the main module chooses the defaults of the runtime, such as its timers, so it must be that of the release.
go_fetch() {
  line=$(go list -m -f '{{.GoVersion}}' "$package@v$version") || return 3
  mkdir module && cd module && go mod init release && go mod edit -go="${line:-1.16}" && go get "$package@v$version" &&
    go build -v -mod=mod -trimpath -o "../bin/$detail" "$package" && go env GOVERSION >../compiler && cd .. && rm -r module
}

# Debian's Maven writes codes for the terminal to standard error, which would hide its progress. Java ends sooner with quick compilation.
maven() { MAVEN_OPTS="-XX:TieredStopAtLevel=1 $MAVEN_OPTS" mvn -B "$@" 2>&1; }
# Maven has no command that lists versions, but it stores the list while it looks for the newest.
maven_versions() {
  said=$(maven -X -U dependency:get -Dtransitive=false "-Dartifact=$package:RELEASE:pom")
  store=$(printf '%s\n' "$said" | sed -n 's/.*Using local repository at //p' | head -n 1)
  set -- "$store/$(echo "${package%%:*}" | tr . /)/${package#*:}"/maven-metadata-*.xml
  [ -e "$1" ] || { printf '%s\n' "$said" | grep -m 1 ERROR >&2; return 1; }
  cat "$@" | tr '<' '\n' | sed -n 's/^version>//p'
}
maven_fetch() {
  maven -q -C dependency:get -Dtransitive=false "-Dartifact=$package:$version:pom" || return 3
  printf %s "$detail" >pom.xml &&
    maven -C "-Drelease=$version" dependency:copy-dependencies -DincludeScope=runtime "-DoutputDirectory=$PWD/libs"
}

npm_versions() {
  said=$(npm view "$package" versions --json) || return
  printf '%s\n' "$said" | sed -n 's/^ *"\(.*\)",*$/\1/p'
}
npm_fetch() {
  npm pack --ignore-scripts "$package@$version" && tar -xzf ./*.tgz --no-same-owner --strip-components=1 && rm ./*.tgz
}

pypi_versions() {
  said=$(pip3 index versions "$package") || return
  printf '%s\n' "$said" | sed -n 's/^Available versions: //p' | tr -s ', ' '\n'
}
pypi_fetch() { pip3 install --target lib "$package==$version"; }

"${registry}_$verb"
