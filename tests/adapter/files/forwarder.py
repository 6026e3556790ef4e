"""An adapter that says that the last node got each call, and that forgets every write."""

import json
import sys

last = json.loads(input())["hello"]["nodes"][-1]
print(json.dumps({"ready": {"v": 1, "ops": ["read", "write"]}}), flush=True)
for line in sys.stdin:
    print(json.dumps({"id": json.loads(line)["id"], "ok": None, "node": last}), flush=True)
