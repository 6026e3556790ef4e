nodes: 3
run: [redis, --workload, counter]
together: [redis, --workload, register+list-append+rw-register+bank+set+counter+queue+log+lock+unique-ids]
needs: [redis-server, redis-sentinel, redis-cli]
install: |
  apt-get install -y -qq --no-install-recommends redis-server redis-sentinel redis-tools
garbage: |
  REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /var/lib/schism-redis/redis.conf | tr -d '"')
  export REDISCLI_AUTH
  redis-cli -h "$ADDRESS" SET schism:counter:0 4x2
removals:
  keys:
    run: [redis, --workload, set]
    finding: lost-element
    script: |
      REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /var/lib/schism-redis/redis.conf | tr -d '"') \
        redis-cli -h "$ADDRESS" FLUSHALL
  group:
    run: [redis, --workload, queue, --set, target.streams=true, --set, workloads.queue.keys=1]
    script: |
      REDISCLI_AUTH=$(sed -n 's/^requirepass //p' /var/lib/schism-redis/redis.conf | tr -d '"') \
        redis-cli -h "$ADDRESS" XGROUP DESTROY schism:queue:0 schism
