"""Adapter for SQLite that uses Python's sqlite3 module. `schism new --workload` copies the part that serves one workload."""
import json
import sqlite3
import sys
import tempfile

FUNCTIONS = {}


def of(workload):
    """Registers a function for this workload."""
    return lambda function: FUNCTIONS.setdefault((workload, function.__name__), function)


class Refused(Exception):
    """Raised if a call certainly did not take effect."""


# --- register
@of("register")
def prepare(sql, key, settings):
    sql("CREATE TABLE IF NOT EXISTS registers (key PRIMARY KEY, value)")


@of("register")
def read(sql, key, value):
    row = sql("SELECT value FROM registers WHERE key = ?", key).fetchone()
    return row and row[0]


@of("register")
def write(sql, key, value):
    sql("INSERT OR REPLACE INTO registers VALUES (?, ?)", key, value)


@of("register")
def cas(sql, key, value):
    old, new = value
    if sql("UPDATE registers SET value = ? WHERE key = ? AND value = ?", new, key, old).rowcount == 0:
        raise Refused("mismatch")


# --- bank
@of("bank")
def prepare(sql, key, settings):
    sql("CREATE TABLE IF NOT EXISTS accounts (id PRIMARY KEY, balance)")
    for account in range(settings["accounts"]):
        sql("INSERT OR IGNORE INTO accounts VALUES (?, ?)", account, settings["balance"])


@of("bank")
def read(sql, key, value):
    return dict(sql("SELECT id, balance FROM accounts").fetchall())


@of("bank")
def transfer(sql, key, value):
    take = "UPDATE accounts SET balance = balance - ?1 WHERE id = ?2 AND balance >= ?1"
    if sql(take, value["amount"], value["from"]).rowcount == 0:
        raise Refused("no money")
    sql("UPDATE accounts SET balance = balance + ? WHERE id = ?", value["amount"], value["to"])


# --- list-append
@of("list-append")
def prepare(sql, key, settings):
    sql("CREATE TABLE IF NOT EXISTS elements (place INTEGER PRIMARY KEY, list, element)")


@of("list-append")
def txn(sql, key, steps):
    for step in steps:
        if step[0] == "append":
            sql("INSERT INTO elements (list, element) VALUES (?, ?)", step[1], step[2])
        else:
            step[2] = [row[0] for row in sql("SELECT element FROM elements WHERE list = ? ORDER BY place", step[1])]
    return steps


# --- predicates
@of("predicates")
def prepare(sql, key, settings):
    sql("CREATE TABLE IF NOT EXISTS entries (grp, id, total, amounts, PRIMARY KEY (grp, id))")
    sql("CREATE INDEX IF NOT EXISTS totals ON entries (grp, total)")


@of("predicates")
def transact(sql, key, steps):
    row, columns = "WHERE grp = ?1 AND id = ?2", "id, amounts"
    statements = {
        "insert": "INSERT INTO entries VALUES (?1, ?2, ?3, json_array(?3))",
        "update": f"UPDATE entries SET total = total + ?3, amounts = json_insert(amounts, '$[#]', ?3) {row} RETURNING {columns}",
        "delete": f"DELETE FROM entries {row} RETURNING {columns}",
        "get": f"SELECT {columns} FROM entries {row}",
        "range": f"SELECT {columns} FROM entries WHERE grp = ?1 AND id BETWEEN ?2 AND ?3",
        "where": f"SELECT {columns} FROM entries WHERE grp = ?1 AND total BETWEEN ?2 AND ?3",
    }
    return [[[found[0], json.loads(found[1])] for found in sql(statements[name], *numbers)] for name, *numbers in steps]


# --- set-full
@of("set-full")
def prepare(sql, key, settings):
    sql("CREATE TABLE IF NOT EXISTS members (name, element)")


@of("set-full")
def add(sql, key, element):
    sql("INSERT INTO members VALUES (?, ?)", key or 0, element)


@of("set-full")
def read(sql, key, value):
    return [row[0] for row in sql("SELECT element FROM members WHERE name = ?", key or 0)]


# --- counter
@of("counter")
def prepare(sql, key, settings):
    sql("CREATE TABLE IF NOT EXISTS amounts (counter, amount)")


@of("counter")
def add(sql, key, amount):
    sql("INSERT INTO amounts VALUES (?, ?)", key or 0, amount)


@of("counter")
def read(sql, key, value):
    return sql("SELECT coalesce(sum(amount), 0) FROM amounts WHERE counter = ?", key or 0).fetchone()[0]


# --- unique-ids
@of("unique-ids")
def prepare(sql, key, settings):
    sql("CREATE TABLE IF NOT EXISTS ids (id INTEGER PRIMARY KEY AUTOINCREMENT)")


@of("unique-ids")
def generate(sql, key, value):
    return sql("INSERT INTO ids DEFAULT VALUES").lastrowid


# --- queue
@of("queue")
def prepare(sql, key, settings):
    sql("CREATE TABLE IF NOT EXISTS messages (place INTEGER PRIMARY KEY, queue, message)")


@of("queue")
def enqueue(sql, key, message):
    sql("INSERT INTO messages (queue, message) VALUES (?, ?)", key or 0, message)


@of("queue")
def dequeue(sql, key, value):
    row = sql("SELECT place, message FROM messages WHERE queue = ? ORDER BY place LIMIT 1", key or 0).fetchone()
    if row:
        sql("DELETE FROM messages WHERE place = ?", row[0])
        return row[1]


@of("queue")
def drain(sql, key, value):
    return list(iter(lambda: dequeue(sql, key, value), None))


# ---
def answer(database, call):
    """Makes a call in a transaction. Only after an error of COMMIT may the change have taken effect all the same."""
    function = FUNCTIONS.get((hello["workload"], call["f"].replace("-", "_")))
    if function is None:
        return {"fail": "unsupported"}
    outcome = "fail"
    try:
        database.execute(f"PRAGMA synchronous = {hello.get('options', {}).get('synchronous', 'EXTRA')}")
        database.execute("BEGIN IMMEDIATE")
        said = function(lambda text, *values: database.execute(text, values), call.get("key"), call.get("value"))
        outcome = "info"
        database.execute("COMMIT")
        return {"ok": said}
    except (Refused, sqlite3.Error) as e:
        if database.in_transaction:
            database.execute("ROLLBACK")
        return {outcome: str(e)}


hello = json.loads(sys.stdin.readline())["hello"]
# Each run has its own file, which is not removed afterwards.
folder = sys.argv[1] if sys.argv[1:] else tempfile.gettempdir()
path = f"{folder}/schism-{hello['space']}.db"
connection = sqlite3.connect(path, timeout=hello["deadline_ms"] / 2000, isolation_level=None)
print(json.dumps({"ready": {"v": 2, "ops": sorted({workload for workload, _ in FUNCTIONS})}}), flush=True)
for line in sys.stdin:
    message = json.loads(line)
    print(json.dumps({"id": message["id"], **answer(connection, message)}), flush=True)
