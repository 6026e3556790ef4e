# Messages of several subjects are acknowledged out of order.
target: nats
cluster: { lab: 1 }
workload: consumers
run: { time: 6s, rate: 500/s }
faults: none
