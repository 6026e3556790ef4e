nodes: 2
run: [hbase, --workload, set, --rate, 20/s]
time: 8s
needs: [java, curl, pkill, /opt/schism-hdfs/3.5.0/libs, /opt/schism-hbase/2.6.4/libs]
install: |
  sh harness/kit/src/install/maven.sh hdfs /opt/schism-hdfs 3.5.0 "$(cat targets/hdfs/jars/pom.xml)" "$(cat targets/hdfs/jars/SHA256SUMS)" &&
  sh harness/kit/src/install/maven.sh hbase /opt/schism-hbase 2.6.4 "$(cat targets/hbase/jars/pom.xml)" "$(cat targets/hbase/jars/SHA256SUMS)"
garbage: |
  curl -fsS -m 5 --noproxy '*' -X PUT -H 'content-type: application/octet-stream' -d x "http://$ADDRESS:8080/schism0/set-0/f:4x2"
# The pid file names the script that supervises the servers. This aborts one of its children.
abort: |
  read -r supervisor _ </run/schism-hbase.pid && pkill -ABRT -P "$supervisor" -f 'HRegionServer start$'
