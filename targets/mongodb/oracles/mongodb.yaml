nodes: 1
run: [mongodb, --workload, register]
together: [mongodb, --workload, register+list-append+rw-register+predicates+bank+set+counter+queue+unique-ids, --rate, 270/s, --concurrency, 1n]
needs: [python3, /opt/schism-releases/mongodb-8.0.23/bin/mongod]
install: |
  release=/opt/schism-releases/mongodb-8.0.23
  rm -rf "$release.new" && mkdir -p "$release.new" && cd "$release.new"
  sh "$PROJECT/harness/kit/src/release/registries.sh" conda fetch mongodb "${release##*-}" "" "$release"
  mv "$release.new" "$release"
# Logs in with the client that schism has put on the node, and sets every register to the text `4x2`.
garbage: |
  PYTHONPATH=/var/lib/schism-mongodb python3 -B - "$ADDRESS" <<'END'
  import sys, wire
  change = {"q": {}, "u": {"$set": {"value": "4x2"}}, "multi": True}
  wire.Server(sys.argv[1]).log_in().call("schism", update="registers", updates=[change])
  END
removals:
  collection:
    run: [mongodb, --workload, set]
    finding: lost-element
    script: |
      PYTHONPATH=/var/lib/schism-mongodb python3 -B -c 'import sys, wire; wire.Server(sys.argv[1]).log_in().call("schism", drop="sets")' "$ADDRESS"
