nodes: 3
run: [$PROJECT/examples/adapters/etcd-v2.http.yaml, --workload, register]
needs: [etcd, etcdctl]
# Overwrites the registers that were created last.
garbage: |
  export ETCDCTL_API=2 ETCDCTL_ENDPOINTS="http://$ADDRESS:2379"
  for key in $(etcdctl ls /schism | sort -t/ -k3 -n | tail -n 8); do
    etcdctl set "$key" 4x2
  done
