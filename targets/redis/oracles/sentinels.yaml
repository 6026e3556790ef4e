# The node that is aborted is a sentinel.
nodes: 5
run: [redis, --workload, counter, --set, target.servers=2, --set, target.sentinels=3]
needs: [redis-server, redis-sentinel, redis-cli]
install: |
  apt-get install -y -qq --no-install-recommends redis-server redis-sentinel redis-tools
garbage: |
  REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /var/lib/schism-redis/redis.conf | tr -d '"')
  export REDISCLI_AUTH
  redis-cli -h "$ADDRESS" SET schism:counter:0 4x2
