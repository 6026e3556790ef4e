nodes: 2
run: [spark, --workload, job, --set, workloads.job.records=20]
time: 10s
needs: [java, curl, pkill, /opt/schism-hdfs/3.5.0/libs, /opt/schism-spark/4.3.0/libs]
install: |
  sh harness/kit/src/install/maven.sh hdfs /opt/schism-hdfs 3.5.0 "$(cat targets/hdfs/jars/pom.xml)" "$(cat targets/hdfs/jars/SHA256SUMS)" &&
  sh harness/kit/src/install/maven.sh spark /opt/schism-spark 4.3.0 "$(cat targets/jobs/jars/spark/pom.xml)" "$(cat targets/jobs/jars/spark/SHA256SUMS)"
# The script waits for the first job's input, so that it does not keep the job from starting.
garbage: |
  job="http://$ADDRESS:9870/webhdfs/v1/schism/jobs/1"
  curl -fsS -m 5 --noproxy '*' "$job/input?op=GETFILESTATUS" &&
    curl -fsS -m 5 --noproxy '*' -X PUT "$job/output/4x2@garbage?op=MKDIRS"
# The pid file names the script that supervises the servers. This aborts one of its children.
abort: |
  read -r supervisor _ </run/schism-spark.pid && pkill -ABRT -P "$supervisor" -f 'deploy.worker.Worker --host'
