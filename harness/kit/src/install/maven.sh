# Uses Maven to download the jars of a system. Does nothing if the jars are already there and up to date.
# Arguments: $1 is the name of the system, $2 is the directory for all its versions, and $3 is the version. The jars go into
# $2/$3/libs. $4 is the text of the pom.xml that lists the jars, and $5 lists their SHA-256 checksums.
system=$1 kept=$2 version=$3 project=$4 checksums=$5
# Succeeds if the jars are there and up to date. They are out of date if the directory has a pom.xml that differs from $project.
current() {
  [ -d "$kept/$version/libs" ] || return 1
  [ ! -e "$kept/$version/pom.xml" ] || [ "$(cat "$kept/$version/pom.xml")" = "$(printf %s "$project")" ]
}
current && exit 0
mkdir -p "$kept" && exec 9<"$kept" && timeout 500 flock 9 || exit 1
current && exit 0
new=$kept/new
rm -rf "$new" && mkdir -p "$new/libs" && printf %s "$project" >"$new/pom.xml" || exit 1
if ! said=$(mvn -q -B -C -f "$new/pom.xml" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$new/libs" 2>&1); then
  printf '%s\n' "$said" | grep -m 3 ERROR >&2
  echo "Maven could not fetch $system: configure a mirror in its settings.xml, or set target.binaries=DIRECTORY to a directory with the jars of $system" >&2
  rm -rf "$new"
  exit 1
fi
if ! said=$(cd "$new/libs" && printf %s "$checksums" | sha256sum -c - 2>&1); then
  printf '%s\n' "$said" | grep -v ': OK$' | head -n 3 >&2
  echo "the files that Maven fetched are not those of $system $version: their checksums differ" >&2
  rm -rf "$new"
  exit 1
fi
rm -rf "${kept:?}/$version" && mv "$new" "$kept/$version"
