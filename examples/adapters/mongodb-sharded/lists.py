"""Makes transactions over lists in a sharded MongoDB, through a router."""

import json
import sys
from typing import Any

import pymongo  # type: ignore[import-not-found]

hello = json.loads(sys.stdin.readline())["hello"]
# The driver gives up a request after two seconds. If that is a commit, it sends it again.
router: Any = pymongo.MongoClient(hello["addr"], connect=False, serverSelectionTimeoutMS=3000, socketTimeoutMS=2000)


def prepare(_value: object) -> None:
    """Spreads the lists over the shards."""
    patient: Any = pymongo.MongoClient(hello["addr"])
    with patient:
        patient.admin.command("enableSharding", "test")
        patient.admin.command("shardCollection", "test.lists", key={"_id": "hashed"}, numInitialChunks=8)


def step(session: Any, function: str, key: int, value: object) -> list[object]:
    """Appends to a list, or reads it."""
    which = {"_id": f"{hello['space']}-{key}"}
    if function == "append":
        router.test.lists.update_one(which, {"$push": {"list": value}}, upsert=True, session=session)
        return [function, key, value]
    found = router.test.lists.find_one(which, session=session)
    return [function, key, found["list"] if found else []]


def txn(steps: list[Any]) -> list[list[object]]:
    """Runs a transaction. As the driver's manual says, it repeats the commit until the outcome is known."""
    with router.start_session() as session:
        session.start_transaction(pymongo.read_concern.ReadConcern("snapshot"), pymongo.WriteConcern("majority"))
        done = [step(session, *one) for one in steps]
        while True:
            try:
                session.commit_transaction()
            except pymongo.errors.PyMongoError as error:
                if not error.has_error_label("UnknownTransactionCommitResult"):
                    raise
            else:
                return done


def answer(call: dict[str, Any]) -> dict[str, object]:
    """Makes a call, and returns its outcome."""
    functions: dict[str, Any] = {"prepare": prepare, "txn": txn}
    if call["f"] not in functions:
        return {"fail": "unsupported"}
    try:
        return {"ok": functions[call["f"]](call.get("value"))}
    except pymongo.errors.PyMongoError as error:
        # This label promises that the transaction is aborted, and may be run again.
        if error.has_error_label("TransientTransactionError"):
            return {"fail": f"{error!s:.160}"}
        return {"info": f"{error!s:.160}"}


print(json.dumps({"ready": {"v": 2, "ops": ["list-append"]}}), flush=True)
for request in map(json.loads, sys.stdin):
    print(json.dumps({"id": request["id"], **answer(request)}), flush=True)
