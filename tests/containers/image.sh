#!/bin/bash
# Writes a container image to standard output, as a tar archive that Docker, Podman and containerd can load. The image consists of
# the given programs and their libraries, copied from this machine.
#   image.sh NAME COMMAND PROGRAM...      COMMAND is the default command, as a JSON list
# A PROGRAM with a slash keeps its path. The script $FILL may add files, in the image's root. $SETTINGS may have further members of
# the image's configuration, each followed by a comma.
set -euo pipefail
name=$1 command=$2
shift 2
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
mkdir -p root/{usr/bin,tmp,var/lib,etc}
echo 'hosts: files dns' >root/etc/nsswitch.conf
for program; do
  file=$(type -P "$program" || echo "$program")
  case $program in */*) install -D "$file" "root$file" ;; *) cp -L "$file" root/usr/bin/ ;; esac
  # A static program has no libraries.
  for library in $(ldd "$file" 2>/dev/null | grep -o '/[^ ]*' || true); do
    install -D "$library" "root$library"
    # The image lacks this machine's ld.so.cache, so its loader searches only the usual folders.
    case $library in /lib* | /usr/lib*) ;; *) mkdir -p root/usr/lib && ln -sf "$library" root/usr/lib/ ;; esac
  done
done
(cd root && bash -euc "${FILL:-}")
# The same files give the same digest.
tar -C root --sort=name --mtime=@0 -cf layer.tar .
cat >config.json <<END
{ "architecture": "$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')", "os": "linux",
  "config": { ${SETTINGS:-} "Env": ["PATH=/usr/bin${MORE_PATH:-}", "FROM_IMAGE=$name"${MORE_ENV:-}], "Cmd": $command },
  "rootfs": { "type": "layers", "diff_ids": ["sha256:$(sha256sum layer.tar | cut -d ' ' -f 1)"] } }
END
printf '[{ "Config": "config.json", "RepoTags": ["%s:latest"], "Layers": ["layer.tar"] }]' "$name" >manifest.json
tar -c manifest.json config.json layer.tar
