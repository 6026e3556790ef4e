# The run for the test `orphaned` in common.sh. The test kills schism during this long partition, and checks that the partition
# heals anyway.
target: etcd
cluster: { lease: 8s }
run: { time: 600s, rate: 20/s }
schedule: { script: [{ at: 1s, inject: partition@leader, for: 590s }] }
