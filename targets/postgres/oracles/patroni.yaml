nodes: 3
run: [patroni, --workload, list-append]
needs: [patroni, etcd, psql, python3, /usr/lib/postgresql]
install: |
  apt-get install -y -qq --no-install-recommends patroni
# Any node may be the primary.
garbage: |
  setting() { python3 -c "import json; c = json.load(open('/var/lib/schism-patroni/patroni.yaml')); print($1)"; }
  hosts=$(setting "','.join(host.split(':')[0] for host in c['etcd3']['hosts'])")
  PGPASSWORD=$(setting "c['postgresql']['authentication']['superuser']['password']") \
    psql -X -d "host=$hosts user=postgres target_session_attrs=read-write" -c "UPDATE schism.lists SET val = '4x2'"
