# A model of one's own: each change of a key of etcd raises its version by one.
adapter: etcd-versions
port: 2379
stdio: python3 versions_client.py
options:
  serializable: { about: lets a member answer a read without asking the others, default: "no", values: ["no", "yes"] }
workloads:
  versions:
    calls:
      read: { final: true, weight: 2 }
      write: { value: 0..4 }
      cas: { value: [0..4, 0..4] }
    model: ./versions_model.py
launch:
  command: >-
    etcd --name {node} --data-dir {data} --initial-cluster {all} --heartbeat-interval 50 --election-timeout 500
    --listen-client-urls http://{address}:{port} --advertise-client-urls http://{address}:{port}
    --listen-peer-urls http://{address}:{peer} --initial-advertise-peer-urls http://{address}:{peer}
  each: "{node}=http://{address}:{peer}"
  healthy: curl -sf http://{address}:{port}/health
