nodes: 1
run: [redis, --workload, counter, --set, target.version=valkey-9.1.0]
needs: [/opt/schism-releases/redis-valkey-9.1.0/bin/valkey-cli]
install: |
  release=/opt/schism-releases/redis-valkey-9.1.0
  rm -rf "$release.new" && mkdir -p "$release.new" && cd "$release.new"
  sh "$PROJECT/harness/kit/src/release/registries.sh" conda fetch valkey-server "${release##*-}" "" "$release"
  mv "$release.new" "$release"
garbage: |
  REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /var/lib/schism-redis/redis.conf | tr -d '"') \
    /opt/schism-releases/redis-valkey-9.1.0/bin/valkey-cli -h "$ADDRESS" SET schism:counter:0 4x2
removals:
  keys:
    run: [redis, --workload, set, --set, target.version=valkey-9.1.0]
    finding: lost-element
    script: |
      REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /var/lib/schism-redis/redis.conf | tr -d '"') \
        /opt/schism-releases/redis-valkey-9.1.0/bin/valkey-cli -h "$ADDRESS" FLUSHALL
