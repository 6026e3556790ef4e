# A partition that is still in force when the test kills schism.
target: etcd
cluster: { lease: 8s }
run: { time: 600s, rate: 20/s }
schedule: { script: [{ at: 1s, inject: partition@leader, for: 590s }] }
