nodes: 0
run: [--program, python3 node.py, --nodes, "3", --workload, lin-kv]
needs: [python3]
files:
  # All nodes keep their registers in one SQLite file.
  node.py: |
    import json, os, sqlite3, sys
    sql = sqlite3.connect("registers.db", timeout=60, isolation_level=None).execute
    sql("PRAGMA synchronous = OFF")
    sql("CREATE TABLE IF NOT EXISTS registers (key PRIMARY KEY, value)")
    for message in map(json.loads, sys.stdin):
        body = message["body"]
        answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
        if body["type"] == "init":
            with open(body["node_id"] + ".pid", "w") as file:
                file.write(str(os.getpid()))
        elif body["type"] == "read":
            answer["value"] = sql("SELECT max(value) FROM registers WHERE key = :key", body).fetchall()[0][0]
        elif body["type"] == "write":
            sql("INSERT OR REPLACE INTO registers VALUES (:key, :value)", body)
        elif sql("UPDATE registers SET value = :to WHERE key = :key AND value = :from", body).rowcount == 0:
            answer.update(type="error", code=22)
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
garbage: |
  python3 -c 'import sqlite3; sqlite3.connect("registers.db", isolation_level=None).execute("UPDATE registers SET value = ?", ["4x2"])'
abort: |
  kill -ABRT "$(cat n3.pid)"
