nodes: 1
run: [$PROJECT/examples/adapters/redis.yaml, --workload, register]
needs: [python3, redis-server, redis-cli]
# Overwrites all registers.
garbage: |
  redis-cli -h "$ADDRESS" EVAL "for _, key in ipairs(redis.call('keys', '*')) do redis.call('set', key, '4x2') end" 0
