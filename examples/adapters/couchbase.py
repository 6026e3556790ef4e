"""A schism adapter for registers and counters in Couchbase. It calls the query service over HTTP, and needs nothing but Python.

The workload `bank` is not supported. That workload needs a consistent read of many documents at once, but Couchbase's
transactions promise no more than the isolation level read committed.
"""
import base64
import http.client
import json
import os
import sys

KEYSPACE = os.environ.get("COUCHBASE_KEYSPACE", "schism")  # the name of a bucket or a collection, in SQL++ syntax
LOGIN = ":".join(os.environ.get(name, "") for name in ("COUCHBASE_USER", "COUCHBASE_PASSWORD"))
HEADERS = {"Content-Type": "application/json", "Authorization": "Basic " + base64.b64encode(LOGIN.encode()).decode()}

# Each statement names its document by key, so it needs no index, and `scan_consistency` does not matter.
READ = f"SELECT RAW d.v FROM {KEYSPACE} AS d USE KEYS $1"
CREATE = f'INSERT INTO {KEYSPACE} (KEY, VALUE) VALUES ($1, {{"v": $2}})'
WRITE = f'UPSERT INTO {KEYSPACE} (KEY, VALUE) VALUES ($1, {{"v": $2}})'
CAS = f"UPDATE {KEYSPACE} AS d USE KEYS $1 SET d.v = $3 WHERE d.v = $2 RETURNING RAW d.v"
ADD = f"UPDATE {KEYSPACE} AS d USE KEYS $1 SET d.v = d.v + $2 RETURNING RAW d.v"


class Refused(Exception):
    """Raised if a call certainly did not take effect."""


def never_began(code, transaction):
    """Says whether an error proves that the statement had no effect and never will. The codes are Couchbase's SQL++ error codes.

    After any other error, the statement may have taken effect. For example:
    - 12009 reports a conflict with another write to the document. That write may be the statement's own first attempt, because the
      service retries a write if the answer is lost.
    - 1080 is a timeout.
    - 17007, 17010, 17018 and 17019 can come from a commit.
    """
    return (
        1000 <= code <= 1070  # the request is refused, because only reads are allowed or a parameter is wrong
        or 3000 <= code <= 4999  # the statement cannot be parsed (3…) or planned (4…)
        or code in (10000, 13014)  # the user has no permission to run the statement
        or transaction and code in (17006, 17020)  # no transaction began, or a change could not be staged, so nothing commits
    )


def ask(statement, *args, transaction=False):
    """Returns the rows that a statement returns."""
    global connection
    limit = f"{call['deadline_ms']}ms"
    request = {"statement": statement, "args": args, "durability_level": "majority", "timeout": limit}
    if transaction:  # a transaction has its own time limit
        request.update(tximplicit=True, txtimeout=limit)
    if connection is None or connection.sock is None:
        opened = http.client.HTTPConnection(host.strip("[]"), int(port), timeout=call["deadline_ms"] / 2000)
        try:
            opened.connect()
        except OSError as e:
            raise Refused(f"no-connection: {e}")
        connection = opened
    try:
        connection.request("POST", "/query/service", json.dumps(request), HEADERS)
        answer = json.loads(connection.getresponse().read())
        status, errors = answer["status"], answer.get("errors", [])
    except Exception:
        connection.close()
        connection = None
        raise
    # 17022 warns that a transaction is committed, but cannot be seen yet.
    errors += [warning for warning in answer.get("warnings", []) if warning["code"] == 17022]
    if status == "success" and not errors:
        return answer["results"]
    told = "; ".join(f"error {error['code']}: {error['msg']}" for error in errors) or f"status {status}"
    if errors and all(never_began(error["code"], transaction) for error in errors):
        raise Refused(told)
    raise RuntimeError(told)


def register(f, name, value):
    if f == "prepare":
        ask(WRITE, space, 0)  # a test write to an unused key, to fail early if the bucket, the user or the replicas are missing
    elif f == "read":
        return next(iter(ask(READ, name)), None)
    elif f == "write":
        ask(WRITE, name, value)
    elif f == "cas":
        if not ask(CAS, name, *value):
            raise Refused("mismatch")
    else:
        raise Refused("unsupported")


def counter(f, name, value):
    if f == "prepare":
        for key in range(value["keys"]):
            try:
                ask(CREATE, f"{space}-{key}", 0)
            except Exception:
                if not ask(READ, f"{space}-{key}"):  # if the counter exists, another client created it first
                    raise
    elif f == "read":
        return ask(READ, name)[0]
    elif f == "add":
        if not ask(ADD, name, value, transaction=True):
            raise Refused("no such counter")
    else:
        raise Refused("unsupported")


hello, connection = json.loads(sys.stdin.readline())["hello"], None
space = f"{hello['space']}-{hello['workload']}"  # the prefix of all keys
host, _, port = hello["addr"].rpartition(":")
print(json.dumps({"ready": {"v": 2, "ops": ["register", "counter"]}}), flush=True)
for call in map(json.loads, sys.stdin):
    try:
        function = {"register": register, "counter": counter}[hello["workload"]]
        said = {"ok": function(call["f"], f"{space}-{call.get('key') or 0}", call.get("value"))}
    except Exception as e:
        said = {"fail" if isinstance(e, Refused) else "info": str(e) or type(e).__name__}
    print(json.dumps({"id": call["id"], **said}), flush=True)
