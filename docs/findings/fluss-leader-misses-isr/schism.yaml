target: { adapter: "../../../examples/adapters/fluss/fluss.yaml", version: 0.9.1-incubating }
cluster: { lab: 6 }
workload: register
run: { rate: 20/s }
schedule:
  story:
    episodes:
      - steady
      - wait 2s
      - cut tablet-1 and tablet-2+tablet-3
      - cut tablet-2 and tablet-3
      - wait 50s
      - quiet
      - stop coordinator
      - heal
      - wait 35s
      - start
      - wait 10s
      - settle
# schism repro looks for no-recovery
