"""An adapter for etcd's old API that asks its node for the leader, and calls only the leader. With `lie`, a timeout counts as a refusal."""

import json
import sys
import urllib.error
import urllib.request


def get(url, method="GET"):
    with urllib.request.urlopen(urllib.request.Request(url, method=method), timeout=1) as answer:
        return json.load(answer)


def find_leader(addr):
    leader = get(f"http://{addr}/v2/stats/self")["leaderInfo"]["leader"]
    return next(it["clientURLs"][0] for it in get(f"http://{addr}/v2/members")["members"] if it["id"] == leader)


def call(leader, asked):
    url = f"{leader}/v2/keys/{asked['key']}"
    if asked["op"] == "write":
        get(f"{url}?value={asked['value']}", "PUT")
        return None
    try:
        return int(get(f"{url}?quorum=true")["node"]["value"])
    except urllib.error.HTTPError as error:
        if error.code != 404:
            raise
        return None


def main():
    addr, leader = json.loads(input())["hello"]["addr"], None
    print(json.dumps({"ready": {"v": 1, "ops": ["read", "write"]}}), flush=True)
    for line in sys.stdin:
        asked = json.loads(line)
        try:
            leader = leader or find_leader(addr)
            answer = {"ok": call(leader, asked)} if asked["op"] in ("read", "write") else {"fail": "unsupported"}
        except (OSError, StopIteration) as error:
            answer, leader = {"fail" if "lie" in sys.argv else "info": str(error)}, None
        print(json.dumps({"id": asked["id"], **answer}), flush=True)


main()
