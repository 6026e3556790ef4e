nodes: 2
run: [bittorrent, --workload, broadcast]
time: 8s
needs: [transmission-daemon]
install: |
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends transmission-daemon
# Transmission has no request that changes a file. The script leaves new files alone, because the daemon is still checking them.
garbage: |
  find /var/lib/schism-bittorrent/data/files -type f ! -name '*.part' ! -newermt '2 seconds ago' | while read -r file; do
    printf 4x2 | dd of="$file" conv=notrunc status=none
  done
