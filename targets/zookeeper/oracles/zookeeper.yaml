nodes: 3
run: [zookeeper, --workload, queue]
together: [zookeeper, --workload, register+set+counter+queue+lock+election+unique-ids, --rate, 210/s, --concurrency, 2n]
time: 8s
needs: [java, /usr/share/java/zookeeper.jar]
install: |
  apt-get install -y -qq --no-install-recommends zookeeper
garbage: |
  timeout 30 java -Xmx64m -XX:TieredStopAtLevel=1 -cp /usr/share/java/zookeeper.jar org.apache.zookeeper.ZooKeeperMain \
    -server "$ADDRESS:2181" create -s /schism/queue/0/m- 4x2
removals:
  znodes:
    run: [zookeeper, --workload, set]
    time: 20s
    finding: lost-element
    script: |
      # The children go even if a client adds another one meanwhile, so that the command fails.
      timeout 50 java -Xmx64m -XX:TieredStopAtLevel=1 -cp /usr/share/java/zookeeper.jar org.apache.zookeeper.ZooKeeperMain \
        -server "$ADDRESS:2181" deleteall /schism/set-full/0 -b 1 2>&1 || true
