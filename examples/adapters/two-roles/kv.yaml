adapter: kv
port: 7000
ops:
  read:  { get: "/{space}/{key}", absent: 404 }
  write: { put: "/{space}/{key}", body: "{value}" }
launch:
  files: { kv.py: { copy: kv.py } }
  healthy: curl -sf http://{address}:{port}/health
roles:
  router:
    count: 2
    clients: true
    launch:
      command: python3 kv.py router {port} {{ roles.store[0].address }}:{port}
  store:
    launch:
      command: python3 kv.py store {port} {data}
