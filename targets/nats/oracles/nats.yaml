nodes: 3
run: [nats, --workload, queue]
together: [nats, --workload, register+set+queue+consumers+log+unique-ids, --rate, 300/s]
needs: [nats-server, bash]
install: |
  apt-get install -y -qq --no-install-recommends nats-server
# The protocol of NATS is text, and bash can open a connection. The two lines that are read are the greeting and the answer to PING.
garbage: |
  password=$(sed -n 's/.*user: schism, password: "\([^"]*\)".*/\1/p' /var/lib/schism-nats/nats.conf | head -n 1)
  printf 'CONNECT {"verbose":false,"user":"schism","pass":"%s"}\r\nPUB schism_queue.0 3\r\n4x2\r\nPING\r\n' "$password" |
    timeout 5 bash -c 'exec 3<>"/dev/tcp/$0/4222" && cat >&3 && head -n 2 <&3 >/dev/null' "$ADDRESS"
removals:
  stream:
    run: [nats, --workload, set, --set, run.settle=5s]
    finding: no-recovery
    script: |
      password=$(sed -n 's/.*user: schism, password: "\([^"]*\)".*/\1/p' /var/lib/schism-nats/nats.conf | head -n 1)
      printf 'CONNECT {"verbose":false,"user":"schism","pass":"%s"}\r\nSUB answer 1\r\nPUB $JS.API.%s answer 0\r\n\r\n' "$password" \
        STREAM.DELETE.schism_set-full |
        timeout 10 bash -c 'exec 3<>"/dev/tcp/$0/4222" && cat >&3 && grep -m 1 success.:true <&3' "$ADDRESS"
  consumer:
    run: [nats, --workload, consumers, --set, workloads.consumers.keys=1]
    finding: no-recovery
    script: |
      password=$(sed -n 's/.*user: schism, password: "\([^"]*\)".*/\1/p' /var/lib/schism-nats/nats.conf | head -n 1)
      printf 'CONNECT {"verbose":false,"user":"schism","pass":"%s"}\r\nSUB answer 1\r\nPUB $JS.API.%s answer 0\r\n\r\n' "$password" \
        CONSUMER.DELETE.schism_consumers.queue-0 |
        timeout 10 bash -c 'exec 3<>"/dev/tcp/$0/4222" && cat >&3 && grep -m 1 success.:true <&3' "$ADDRESS"
