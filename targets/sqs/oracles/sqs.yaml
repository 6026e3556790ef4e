nodes: 1
run: [sqs, --workload, queue]
time: 8s
needs: [java, curl, /opt/schism-sqs/1.7.1/libs]
install: |
  sh harness/kit/src/install/maven.sh sqs /opt/schism-sqs 1.7.1 "$(cat targets/sqs/jars/pom.xml)" "$(cat targets/sqs/jars/SHA256SUMS)"
garbage: |
  curl -fsS -m 5 --noproxy '*' "http://$ADDRESS:9324/" -H 'content-type: application/x-amz-json-1.0' \
    -H 'x-amz-target: AmazonSQS.SendMessage' \
    -d "{\"QueueUrl\":\"http://$ADDRESS:9324/000000000000/schism_0\",\"MessageBody\":\"4x2\"}"
