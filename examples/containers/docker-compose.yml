# Three etcd members for schism to test. Usage: sudo schism run etcd --compose docker-compose.yml
x-etcd: &etcd
  image: ${ETCD_IMAGE:-quay.io/coreos/etcd:v3.5.21}
  command: etcd
  stop_grace_period: 2s
x-environment: &environment
  ETCD_INITIAL_CLUSTER: n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_DATA_DIR: /var/lib/etcd
services:
  n1:
    <<: *etcd
    ports: ["12379:2379"]
    environment:
      <<: *environment
      ETCD_NAME: n1
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n1:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://n1:2379
  n2:
    <<: *etcd
    ports: ["22379:2379"]
    environment:
      <<: *environment
      ETCD_NAME: n2
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n2:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://n2:2379
  n3:
    <<: *etcd
    ports: ["32379:2379"]
    environment:
      <<: *environment
      ETCD_NAME: n3
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://n3:2380
      ETCD_ADVERTISE_CLIENT_URLS: http://n3:2379
version: "3.8"
