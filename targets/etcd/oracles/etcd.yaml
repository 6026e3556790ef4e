nodes: 3
run: [etcd, --workload, register]
together: [etcd, --workload, register+list-append+rw-register+predicates+set+lock+election+watch+revisions, --rate, 450/s, --set, "workloads.revisions.without=[commit-if,follow]"]
needs: [etcd, etcdctl]
# Overwrites the registers that were created last.
garbage: |
  export ETCDCTL_API=3 ETCDCTL_ENDPOINTS="http://$ADDRESS:2379"
  for key in $(etcdctl get schism/ --prefix --keys-only --sort-by=CREATE --order=DESCEND --limit=8); do
    etcdctl put "$key" 4x2
  done
removals:
  keys:
    run: [etcd, --workload, set]
    finding: lost-element
    script: |
      ETCDCTL_API=3 etcdctl --endpoints "http://$ADDRESS:2379" del '' --prefix
  the_keys_of_a_further_workload:
    run: [etcd, --workload, register+set]
    finding: lost-element
    script: |
      ETCDCTL_API=3 etcdctl --endpoints "http://$ADDRESS:2379" del schism-set --prefix
  # Changes a value in a copy of one member's database. The member goes on with its open file, so only a restart shows this.
  value_on_disk:
    run: [etcd, --workload, register, --set, run.audit=true]
    finding: diverged
    script: |
      ETCDCTL_API=3 etcdctl --endpoints "http://$ADDRESS:2379" put other AAAAAAAAAAAA
      cd /var/lib/schism-etcd/data/member/snap
      until grep -q AAAAAAAAAAAA db; do sleep 0.1; done
      sleep 0.5
      read -r pid _ </run/schism-etcd.pid
      kill -STOP "$pid"
      sed s/AAAAAAAAAAAA/AAAAAABAAAAA/g db >copy
      kill -CONT "$pid"
      mv copy db
