"""A client of seats.py that can choose its own calls: it cancels only a seat that it has booked."""

import http.client
import json
import sys
from typing import Any

hello = json.loads(input())["hello"]
print(json.dumps({"ready": {"v": 2, "ops": ["seats"]}}), flush=True)
mine: list[int] = []


def choose(asked: dict[str, Any]) -> dict[str, Any]:
    if asked["read"]:
        return {"f": "look"}
    return {"f": "cancel", "key": mine.pop()} if mine else {"f": "book", "value": asked["seed"]}


def make(f: str, key: int, value: object) -> dict[str, Any]:
    server = http.client.HTTPConnection(hello["addr"], timeout=1)
    try:
        method = {"book": "PUT", "cancel": "DELETE", "look": "GET"}[f]
        server.request(method, f"/{hello['space']}/{key}", json.dumps(value))
        answer = server.getresponse()
        text = answer.read()
    except (OSError, http.client.HTTPException) as e:
        return {"info": str(e)}
    finally:
        server.close()
    if answer.status >= 500:
        return {"info": text.decode()}
    if f == "book":
        if answer.status == 200:
            mine.append(key)
        return {"ok": answer.status == 200}
    return {"ok": json.loads(text) if text else None}


for call in map(json.loads, sys.stdin):
    if call["f"] == "next":
        reply: dict[str, Any] = {"ok": choose(call["value"])}
    elif call["f"] in ("book", "cancel", "look"):
        reply = make(call["f"], call["key"], call.get("value"))
    else:
        reply = {"fail": "unsupported"}
    print(json.dumps({"id": call["id"], **reply}), flush=True)
