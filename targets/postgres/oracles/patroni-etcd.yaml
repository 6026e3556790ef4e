# The node that is aborted runs etcd.
nodes: 3
run: [patroni, --workload, list-append, --set, target.servers=2, --set, target.etcd=1]
needs: [patroni, etcd, psql, python3, /usr/lib/postgresql]
install: |
  apt-get install -y -qq --no-install-recommends patroni
# Either server may be the primary. The address of a lab's node ends with its number.
garbage: |
  PGPASSWORD=$(python3 -c "import json; print(json.load(open('/var/lib/schism-patroni/patroni.yaml'))['restapi']['authentication']['password'])") \
    psql -X -d "host=$ADDRESS,${ADDRESS%.*}.2 user=postgres target_session_attrs=read-write" -c "UPDATE schism.lists SET val = '4x2'"
