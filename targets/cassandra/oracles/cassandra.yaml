nodes: 1
run: [cassandra, --workload, register]
needs: [java, python3, /opt/schism-cassandra/5.0.9/libs]
install: |
  sh harness/kit/src/install/maven.sh cassandra /opt/schism-cassandra 5.0.9 "$(cat targets/cassandra/jars/pom.xml)" "$(cat targets/cassandra/jars/SHA256SUMS)"
# A column of the type bigint refuses text. The only garbage that it accepts is a value of zero bytes.
garbage: |
  python3 - "$ADDRESS" <<'END'
  import socket, sys
  from struct import pack, unpack

  server = socket.create_connection((sys.argv[1], 9042), 5)
  answers = server.makefile("rb")

  def call(opcode, body):
      server.sendall(pack(">BBhBi", 4, 0, 0, opcode, len(body)) + body)
      *_, kind, size = unpack(">BBhBi", answers.read(9))
      answer = answers.read(size)
      if kind == 0:
          sys.exit(repr(answer))

  call(1, b"\0\x01\0\x0bCQL_VERSION\0\x053.0.0")
  keys = ", ".join(f"'{key}'" for key in range(40))
  query = f"UPDATE schism.registers SET value = blobAsBigint(0x) WHERE key IN ({keys})".encode()
  call(7, pack(">i", len(query)) + query + pack(">hB", 1, 0))
  END
