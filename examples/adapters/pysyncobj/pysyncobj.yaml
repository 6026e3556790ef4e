# Tests PySyncObj, a Raft library for Python, through a small store. It needs python3, pip3 and curl.
#   sudo schism hunt examples/adapters/pysyncobj/pysyncobj.yaml --lab 3 --budget 30m
adapter: pysyncobj
port: 7000
ops:
  register:
    read:  { get: "/read/{space}-{key}", absent: { body: "^null$" } }
    write: { post: "/write/{space}-{key}/{value}" }
    cas:   { post: "/cas/{space}-{key}/{from}/{to}", mismatch: { body: "^false$" } }
  set-full:
    add:   { post: "/add/{space}-{key}/{value}" }
    read:  { get: "/list/{space}-{key}" }
outcomes: { fail: [refused, 503] }
promises: { set-full: linearizable }

release: { from: [{ pypi: pysyncobj }], default: 0.3.17, program: pysyncobj/syncobj.py }
timers:
  raftMinTimeout: 400ms
  raftMaxTimeout: 1400ms
  appendEntriesPeriod: 100ms
  autoTickPeriod: 50ms
  connectionTimeout: 3500ms
  connectionRetryTime: 5000ms
tiny:
  logCompactionMinEntries: { value: 50, causes: snapshots }
  appendEntriesBatchSizeBytes: { value: 512, causes: entries that come in several messages }

launch:                 # the nodes trust whoever reaches them, so use this only on test nodes
  files:
    store.py: { copy: store.py }
  command: >-
    sh -c 'PYTHONPATH=$release/lib exec python3 store.py "$@"' store {data} {port} {address}:{peer} {all}
    {% for name, value in settings | items %} {{ name }}={{ value }} {% endfor %}
  each: "{address}:{peer}"
  version: sh -c 'grep -o "[0-9][0-9.]*" $release/lib/pysyncobj/version.py'
  healthy: curl -sS --fail-with-body http://{address}:{port}/read/probe

primary: { command: "curl -sf http://{address}:{port}/leads" }
# The leader refuses while the other node lacks an entry.
move_leader: |
  for try in $(seq 10); do
    PYTHONPATH=$release/lib python3 -m pysyncobj.syncobj_admin -conn {address}:{peer} -transfer {{ to.address }}:{peer} | grep SUCCESS && exit
  done
chores:
  snapshot:
    run: curl -sf -X POST http://{address}:{port}/snapshot
    look: stat -c %y {data}/dump 2>/dev/null || echo none
digest: curl -sf http://{address}:{port}/digest
recovers_within: 15s
leads: ["failed _onTick", "failed to load full dump", "truncating already-applied"]

# The library syncs no file, and does not promise to survive a power failure.
safe:
  - nodes: [3, 5]
    without: [lose-unsynced, disk]
    progress: [majority]
