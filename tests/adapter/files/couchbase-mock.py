"""A mock of Couchbase's query service, based on its documentation. It supports only the few statements that the adapter uses.

Listens on this machine only, and prints its port. The user is `schism`, with the password `secret`; the only bucket is `schism`.
With `--errors 0.1`, a tenth of all changes end with an ambiguous error: the change may take effect at once, later or never.
With `--loses 0.1`, the mock loses a tenth of the changes that it acknowledges.
"""
import argparse
import base64
import http.server
import json
import random
import re
import threading
import time
import uuid

LOGIN = "Basic " + base64.b64encode(b"schism:secret").decode()
PARAMETERS = {"statement", "args", "durability_level", "timeout", "tximplicit", "txtimeout", "readonly", "scan_consistency"}
DURABILITY = {"", "none", "majority", "majorityAndPersistActive", "persistToMajority"}
NAMES = r"(?P<bucket>\w+) AS (?P<alias>\w+) USE KEYS \$1"
SELECT = re.compile(rf"SELECT RAW (?P<of>\w+)\.(?P<field>\w+) FROM {NAMES}")
VALUES = re.compile(r'(?P<how>INSERT|UPSERT) INTO (?P<bucket>\w+) \(KEY, VALUE\) VALUES \(\$1, \{"(?P<field>\w+)": \$2\}\)')
UPDATE = re.compile(
    rf"UPDATE {NAMES} SET (?P<of>\w+)\.(?P<field>\w+) = (?:(?P<sum>(?P=of)\.(?P=field)) \+ )?\$(?P<new>\d)"
    r"(?: WHERE (?P=of)\.(?P=field) = \$(?P<old>\d))? RETURNING RAW (?P=of)\.(?P=field)"
)
TIMEOUT = (1080, "Timeout 5s exceeded")
# The errors that leave open whether a change took effect. The dictionary's key says whether the change is in a transaction.
OPEN = {
    False: [TIMEOUT, (12009, "DML Error, possible causes include CAS mismatch or concurrent modification")],
    True: [TIMEOUT, (17019, "Commit was ambiguous"), (17010, "Transaction timeout")],
}
# The errors that mean that a change is committed, but may not be visible yet. The second error is reported as a warning.
COMMITTED = [(17018, "Failed post commit"), (17022, "Failed post commit")]

documents, lock = {}, threading.Lock()  # each write stores a new tuple, whose identity serves as the CAS value


class Error(Exception):
    """An error of the service: its code, its text, the `status` field of the answer, and the HTTP status."""

    def __init__(self, code, text, status="errors", http=200):
        self.code, self.text, self.status, self.http = code, text, status, http


class Warned(list):
    """The rows of a transaction that is committed, but may not be visible yet."""


def store(key, value, seen=None):
    """Stores a value and returns True.

    `seen` is the document as the caller read it. If `seen` is given and is no longer current, stores nothing and returns False.
    """
    with lock:
        if seen is not None and documents.get(key) is not seen:
            return False
        if random.random() >= options.loses:
            documents[key] = (value,)
        return True


def changed(change, transaction):
    """Calls `change` and returns its rows. With `--errors`, sometimes reports an ambiguous error or a warning instead."""
    if random.random() >= options.errors:
        return change()
    code, text = random.choice(OPEN[transaction] + COMMITTED * transaction)
    fate = random.choice(["now", "later"] if (code, text) in COMMITTED else ["now", "later", "never"])

    def surely():
        """Retries the change until it meets no conflict, because a committed transaction always takes effect."""
        while True:
            try:
                return change()
            except Error:
                time.sleep(0.001)

    if fate == "now":
        surely()
    elif fate == "later":
        threading.Timer(0.1, surely).start()
    if code == 17022:
        return Warned([0])
    raise Error(code, text, "timeout" if code == 1080 else "errors")


def execute(statement, args, transaction):
    """Returns the rows of a statement."""
    for kind in SELECT, VALUES, UPDATE:
        if parts := kind.fullmatch(statement):
            break
    else:
        raise Error(3000, "syntax error", "fatal", 400)
    if parts["bucket"] != "schism":
        raise Error(12003, f"Keyspace not found in CB datastore: default:{parts['bucket']}", "fatal", 500)
    if kind is not VALUES and parts["of"] != parts["alias"]:
        raise Error(3000, f"Ambiguous reference to field '{parts['of']}'", "fatal", 400)
    key, field = args[0], parts["field"]
    if not isinstance(key, str):
        raise Error(5078, "Cannot use a key that is no string")
    if kind is SELECT:
        found = documents.get(key)
        return [found[0].get(field)] if found else []
    if kind is VALUES:
        value = {field: args[1]}
        if parts["how"] == "UPSERT":
            return changed(lambda: [] * store(key, value), transaction)
        with lock:
            if key in documents:
                raise Error(17012, f"Duplicate Key: {key}")
            documents[key] = (value,)
        return []

    def update():
        seen = documents.get(key)
        if seen is None or parts["old"] and seen[0].get(field) != args[int(parts["old"]) - 1]:
            return []
        new = args[int(parts["new"]) - 1] + (seen[0][field] if parts["sum"] else 0)
        time.sleep(0.0005)  # lets other requests change the document between the read and the write
        if store(key, {field: new}, seen):
            return [new]
        raise Error(17020, "Transaction staging error") if transaction else Error(*OPEN[False][1])

    return changed(update, transaction)


class Service(http.server.BaseHTTPRequestHandler):
    protocol_version, wbufsize = "HTTP/1.1", -1

    def log_message(self, *_):
        pass

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        answer, http = {"requestID": str(uuid.uuid4())}, 200
        try:
            answer["results"] = rows = self.results(request)
            answer["status"] = "success"
            if isinstance(rows, Warned):
                answer["warnings"] = [{"code": COMMITTED[1][0], "msg": COMMITTED[1][1]}]
        except Error as e:
            answer |= {"errors": [{"code": e.code, "msg": e.text}], "status": e.status}
            http = e.http
        body = json.dumps(answer).encode()
        self.send_response(http)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def results(self, request):
        if self.path != "/query/service":
            raise Error(1010, "Unsupported path", "fatal", 404)
        if self.headers["Authorization"] != LOGIN:
            raise Error(10000, "Unable to authorize user.", "fatal", 401)
        for name in request.keys() - PARAMETERS:
            raise Error(1065, f"Unrecognized parameter in request: {name}", "fatal", 400)
        if request.get("durability_level", "majority") not in DURABILITY:
            raise Error(1030, "Unknown durability_level value", "fatal", 400)
        return execute(request["statement"], request.get("args", []), request.get("tximplicit", False))


parser = argparse.ArgumentParser()
parser.add_argument("--errors", type=float, default=0)
parser.add_argument("--loses", type=float, default=0)
options = parser.parse_args()
http.server.ThreadingHTTPServer.request_queue_size = 128  # with the default size of 5, connections would wait for seconds
server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Service)
print(server.server_port, flush=True)
server.serve_forever()
