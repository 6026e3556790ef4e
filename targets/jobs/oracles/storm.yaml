nodes: 2
run: [storm, --workload, job, --set, workloads.job.records=20]
time: 10s
needs: [java, curl, pkill, /opt/schism-hdfs/3.5.0/libs, /opt/schism-storm/2.8.3/libs]
install: |
  sh harness/kit/src/install/maven.sh hdfs /opt/schism-hdfs 3.5.0 "$(cat targets/hdfs/jars/pom.xml)" "$(cat targets/hdfs/jars/SHA256SUMS)" &&
  sh harness/kit/src/install/maven.sh storm /opt/schism-storm 2.8.3 "$(cat targets/jobs/jars/storm/pom.xml)" "$(cat targets/jobs/jars/storm/SHA256SUMS)"
# The script waits for the first job's input, so that it does not keep the job from starting.
garbage: |
  job="http://$ADDRESS:9870/webhdfs/v1/schism/jobs/1"
  curl -fsS -m 5 --noproxy '*' "$job/input?op=GETFILESTATUS" &&
    curl -fsS -m 5 --noproxy '*' -X PUT "$job/output/4x2@garbage?op=MKDIRS"
# The pid file names the script that supervises the servers. This aborts one of its children.
abort: |
  read -r supervisor _ </run/schism-storm.pid && pkill -ABRT -P "$supervisor" -f 'supervisor.Supervisor$'
