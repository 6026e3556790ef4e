# Redis with two replicas and three sentinels.
x-replica: &replica
  image: ./redis.tar
  command: redis-server --protected-mode no --repl-diskless-sync-delay 0 --replicaof kv1 6379
services:
  kv1: { image: ./redis.tar, command: redis-server --protected-mode no --repl-diskless-sync-delay 0 }
  kv2: *replica
  kv3: *replica
  sentinel:
    image: ./redis.tar
    scale: 3
    depends_on: [kv1, kv2, kv3]
    command: >-
      sh -c '[ -e s.conf ] || printf "sentinel %s\n" "resolve-hostnames yes" "monitor main kv1 6379 2"
      "down-after-milliseconds main 1000" "failover-timeout main 2000" >s.conf; exec redis-server s.conf --sentinel'
