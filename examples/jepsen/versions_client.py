"""Calls etcd's JSON gateway. A call returns the key's version and value after it, or false if a comparison has failed."""

import json
from base64 import b64decode, b64encode
from http.client import HTTPConnection

from protocol import Message, serve


def encoded(value: object) -> str:
    return b64encode(str(value).encode()).decode()


def answer(hello: Message, call: Message) -> Message:
    key = {"key": encoded(f"{hello['space']}/{call['key']}")}
    read = {"request_range": {**key, "serializable": hello["options"]["serializable"] == "yes"}}
    old, new = call["value"] if call["f"] == "cas" else (None, call.get("value"))
    write = [] if call["f"] == "read" else [{"request_put": {**key, "value": encoded(new)}}]
    compare = [] if old is None else [{**key, "target": "VALUE", "value": encoded(old)}]
    etcd = HTTPConnection(hello["addr"], timeout=call["deadline_ms"] / 2000)
    etcd.request("POST", "/v3/kv/txn", json.dumps({"compare": compare, "success": [*write, read]}))
    said = json.load(etcd.getresponse())
    if "header" not in said:
        return {"info": said["message"]}
    if not said.get("succeeded"):
        return {"ok": False}
    found = said["responses"][-1]["response_range"].get("kvs")
    return {"ok": [int(found[0]["version"]), int(b64decode(found[0]["value"]))] if found else [0, None]}


serve("versions", ["read", "write", "cas"], answer)
