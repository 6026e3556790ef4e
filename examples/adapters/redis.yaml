# An example adapter: schism tests one Redis server through a custom client program, redis.py.
#   schism adapter test examples/adapters/redis.yaml
adapter: redis
port: 6379
stdio: python3 redis.py
launch:                 # starts Redis without a password, so use this file only on test nodes
  command: redis-server --bind {address} --port {port} --protected-mode no --dir {data} --appendonly yes --appendfsync always --save ''
  version: redis-server --version
