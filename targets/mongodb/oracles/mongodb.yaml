nodes: 1
run: [mongodb, --workload, register]
needs: [python3, /opt/schism-mongodb/6.0.5/mongod]
install: |
  sh targets/mongodb/src/server.sh
# Logs in with the key that schism made for this replica set, and sets every register to the text `4x2`.
garbage: |
  python3 - "$ADDRESS" <<'END'
  import base64, hashlib, hmac, re, socket, sys
  from struct import pack, unpack

  def bson(document):
      body = b""
      for name, value in document.items():
          if isinstance(value, bool):
              kind, data = 8, bytes([value])
          elif isinstance(value, int):
              kind, data = 16, pack("<i", value)
          elif isinstance(value, str):
              kind, data = 2, pack("<i", len(value) + 1) + value.encode() + b"\0"
          elif isinstance(value, bytes):
              kind, data = 5, pack("<ib", len(value), 0) + value
          elif isinstance(value, list):
              kind, data = 4, bson(dict(enumerate(value)))
          else:
              kind, data = 3, bson(value)
          body += bytes([kind]) + str(name).encode() + b"\0" + data
      return pack("<i", len(body) + 5) + body + b"\0"

  server = socket.create_connection((sys.argv[1], 27017), 5)
  answers = server.makefile("rb")

  def call(database, **command):
      body = bson({**command, "$db": database})
      server.sendall(pack("<iiiiib", len(body) + 21, 1, 0, 2013, 0, 0) + body)
      answer = answers.read(unpack("<i", answers.read(4))[0] - 4)
      if b"errmsg" in answer:
          sys.exit(repr(answer))
      return answer

  first = b"n=__system,r=garbage"
  answer = call("local", saslStart=1, mechanism="SCRAM-SHA-256", payload=b"n,," + first, options={"skipEmptyExchange": True})
  challenge = re.search(rb"r=(garbage[^,]+),s=([^,]+),i=(\d+)", answer)
  with open("/var/lib/schism-mongodb/key", "rb") as key:
      salted = hashlib.pbkdf2_hmac("sha256", key.read(), base64.b64decode(challenge[2]), int(challenge[3]))
  own = hmac.digest(salted, b"Client Key", "sha256")
  last = b"c=biws,r=" + challenge[1]
  signature = hmac.digest(hashlib.sha256(own).digest(), b",".join([first, challenge[0], last]), "sha256")
  proof = base64.b64encode(bytes(a ^ b for a, b in zip(own, signature)))
  call("local", saslContinue=1, conversationId=1, payload=last + b",p=" + proof)
  call("schism", update="registers", updates=[{"q": {}, "u": {"$set": {"value": "4x2"}}, "multi": True}])
  END
