# Two clusters of etcd. Only the first has clients.
adapter: placed
port: 2379
ops:
  read:  { get: "/v2/keys/{key}?quorum=true", value: "$.node.value", absent: { when: "$.errorCode == 100" } }
  write: { put: "/v2/keys/{key}?value={value}" }
launch:
  command: >-
    etcd --name {node} --data-dir {data} --enable-v2 --initial-cluster {all} --initial-advertise-peer-urls http://{address}:{peer}
    --listen-peer-urls http://{address}:{peer} --listen-client-urls http://{address}:{port} --advertise-client-urls http://{address}:{port}
  each: "{node}=http://{address}:{peer}"
roles:
  store:
    count: 3
    clients: true
    primary: { get: /v2/stats/self, when: '$.state == "StateLeader"' }
  spare:
    count: 2
    primary: { get: /v2/stats/self, when: '$.state == "StateLeader"' }
