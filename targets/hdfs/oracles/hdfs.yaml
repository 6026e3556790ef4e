nodes: 3
run: [hdfs, --workload, set, --rate, 10/s]
time: 8s
needs: [java, curl, /opt/schism-hdfs/3.5.0/libs]
install: |
  sh harness/kit/src/install/maven.sh hdfs /opt/schism-hdfs 3.5.0 "$(cat targets/hdfs/jars/pom.xml)" "$(cat targets/hdfs/jars/SHA256SUMS)"
garbage: |
  files="http://$ADDRESS:9870/webhdfs/v1"
  ask() { curl -fsSL -m 10 --noproxy '*' -X PUT "$@"; }
  ask -H 'content-type: application/octet-stream' -d 4x2 "$files/garbage?op=CREATE&overwrite=true" &&
    ask "$files/garbage?op=RENAME&destination=/schism/sets/0/1&renameoptions=OVERWRITE"
