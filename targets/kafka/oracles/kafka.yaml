nodes: 1
run: [kafka, --workload, set]
together: [kafka, --workload, log+set+unique-ids, --rate, 150/s, --concurrency, 2n]
needs: [java, python3, /opt/schism-kafka/4.4.0/libs]
install: |
  sh harness/kit/src/install/maven.sh kafka /opt/schism-kafka 4.4.0 "$(cat targets/kafka/jars/pom.xml)" "$(cat targets/kafka/jars/SHA256SUMS)"
# Appends the message `4x2` to every set, by the request Produce in version 3.
garbage: |
  python3 - "$ADDRESS" <<'END'
  import glob, os, socket, sys, time
  from struct import pack

  def crc32c(data):
      crc = 0xFFFFFFFF
      for byte in data:
          crc ^= byte
          for _ in range(8):
              crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
      return crc ^ 0xFFFFFFFF

  now = int(time.time() * 1000)
  record = b"\x12\0\0\0\x01\x064x2\0"
  body = pack(">hiqqqhii", 0, 0, now, now, -1, -1, -1, 1) + record
  batch = pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body
  server = socket.create_connection((sys.argv[1], 9092), 5)
  for folder in glob.glob("/var/lib/schism-kafka/data/schism-set-*-0"):
      topic = os.path.basename(folder)[:-2].encode()
      request = pack(">hhihhhiih", 0, 3, 0, -1, -1, 1, 3000, 1, len(topic)) + topic + pack(">iii", 1, 0, len(batch)) + batch
      server.sendall(pack(">i", len(request)) + request)
      server.recv(4096)
  END
removals:
  records:
    run: [kafka, --workload, set]
    time: 12s
    finding: lost-element
    # The request DeleteRecords in version 1, up to the end of the topic. Kafka's Java client can take longer to start than the run lasts.
    script: |
      python3 - "$ADDRESS" <<'END'
      import socket, sys
      from struct import pack

      topic = b"schism-set-0"
      request = pack(">hhihih", 21, 1, 0, -1, 1, len(topic)) + topic + pack(">iiqi", 1, 0, -1, 10000)
      server = socket.create_connection((sys.argv[1], 9092), 15)
      server.sendall(pack(">i", len(request)) + request)
      assert server.recv(4096).endswith(b"\0\0"), "the broker has refused"
      END
