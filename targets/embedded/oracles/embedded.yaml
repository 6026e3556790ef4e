nodes: 0
run: [embedded, --nodes, "3", --workload, register]
needs: [python3]
# The store accepts only numbers and lists of them, so the garbage is a list. It replaces the registers that were called last.
garbage: |
  python3 - tmp/*/store/cluster.json <<'END'
  import http.client, json, re, sys
  port = json.load(open(sys.argv[1]))["members"][0]["port"]
  for key in set(re.findall(r'"key":(\d+)', open("runs/latest/history.jsonl").read())[-20:]):
      connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
      connection.request("PUT", f"/kv/{key}", '{"value": [4, 2]}')
      assert connection.getresponse().status == 200
  END
abort: |
  kill -ABRT "$(sed 's/.*"pid":\([0-9]*\).*/\1/' tmp/*/store/n3/pid.json)"
