# An example adapter that tests a single Redis server with the workloads bank and list-append. Each operation is a Lua script.
#   schism adapter test examples/adapters/redis-lua.yaml
#   sudo schism run examples/adapters/redis-lua.yaml --workload bank --lab 1 --faults kill,pause
adapter: redis-lua
port: 6379
stdio: python3 redis-lua.py
launch:                 # starts Redis without a password, so use this only on test nodes
  command: redis-server --bind {address} --port {port} --protected-mode no --dir {data} --appendonly yes --appendfsync always --save ''
  version: redis-server --version
