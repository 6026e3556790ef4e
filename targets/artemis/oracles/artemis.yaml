nodes: 1
run: [artemis, --workload, queue]
time: 8s
needs: [java, /usr/bin/python3, /opt/schism-artemis/2.55.0/libs]
install: |
  sh harness/kit/src/install/maven.sh artemis /opt/schism-artemis 2.55.0 "$(cat targets/artemis/jars/pom.xml)" "$(cat targets/artemis/jars/SHA256SUMS)"
# The jars have no AMQP client, so the script writes the frames itself: open, begin, attach, and one transfer with a string.
garbage: |
  /usr/bin/python3 - <<'END'
  import os, socket, struct, time
  def text(word, code=0xA1): return bytes([code, len(word)]) + word.encode()
  def described(code, *fields):
      body = b"".join(fields)
      return bytes([0, 0x53, code, 0xC0, len(body) + 1, len(fields)]) + body
  def frame(body): return struct.pack(">IBBH", len(body) + 8, 2, 0, 0) + body
  NULL, TRUE, FALSE, ZERO, MANY = b"\x40", b"\x41", b"\x42", b"\x43", b"\x52\x64"
  target = described(0x29, text("schism_0"), *[NULL] * 5, text("queue", 0xA3))
  attach = described(0x12, text("garbage"), ZERO, FALSE, NULL, NULL, described(0x28, NULL), target, NULL, NULL, ZERO)
  with socket.create_connection((os.environ["ADDRESS"], 61616), 5) as broker:
      broker.sendall(b"AMQP\0\1\0\0" + frame(described(0x10, text("garbage"))))
      broker.sendall(frame(described(0x11, NULL, ZERO, MANY, MANY)) + frame(attach))
      told = b""
      while b"\0\x53\x13" not in told:
          told += broker.recv(4096) or exit("the broker gave no credit")
      broker.sendall(frame(described(0x14, ZERO, ZERO, b"\xa0\x01\x00", ZERO, TRUE) + b"\0\x53\x77" + text("4x2")))
      time.sleep(0.5)
  END
