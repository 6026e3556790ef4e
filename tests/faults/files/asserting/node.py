"""A node that makes unique ids, with assertions. It has a planted bug: after a restart, it counts from 1 again.

The ids stay unique, because each also has the ID of the process.
"""

import json
import os
import sys
from pathlib import Path

from antithesis.assertions import always, sometimes

saved = Path(os.environ["NODE_DATA"], "count")
saved.touch()
last, count = saved.stat().st_size, 0
sometimes(last == 0, "starts without data", {})
sometimes(last > 1e9, "the log is huge", {})
for message in map(json.loads, sys.stdin):
    body = message["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "generate":
        count += 1
        always(count > last, "the numbers of the log grow", {"next": count, "last": last})
        with saved.open("a") as log:
            log.write(".")
        last, answer["id"] = count, f"{os.getpid()}-{count}"
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
