# An adapter that tests etcd through its old HTTP API (v2), with one request for each operation.
#   schism adapter test examples/adapters/etcd-v2.http.yaml
#   sudo schism run examples/adapters/etcd-v2.http.yaml --lab 3 --faults partition,kill,pause
adapter: etcd-v2
port: 2379
ops:
  read:  { get: "/v2/keys/schism/{key}?quorum=true", value: "$.node.value", absent: 404 }
  write: { put: "/v2/keys/schism/{key}?value={value}" }
  cas:   { put: "/v2/keys/schism/{key}?prevValue={from}&value={to}", mismatch: [404, 412] }
primary: { get: /v2/stats/self, when: "$.state == 'StateLeader'" }
launch:
  command: >-
    etcd --name {node} --data-dir {data} --enable-v2=true
    --listen-client-urls http://{address}:{port} --advertise-client-urls http://{address}:{port}
    --listen-peer-urls http://{address}:{peer} --initial-advertise-peer-urls http://{address}:{peer}
    --initial-cluster {all} --initial-cluster-token schism --heartbeat-interval 50 --election-timeout 500
  # The form of one entry in {all}, which is a comma-separated list of all nodes.
  each: "{node}=http://{address}:{peer}"
  version: etcd --version
