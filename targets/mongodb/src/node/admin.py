"""Does an operator's work on a replica set, or through routers. Arguments: NODES VERB NODE [CHORE].

NODES lists the members or the routers as NAME=ADDRESS, with commas between them. NODE is the address of the node that the verb
concerns. The verbs for chunks take the names of shards instead.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from wire import PORT, Document, Long, RefusedError, Server

NAMES = {address: name for name, address in (node.split("=") for node in sys.argv[1].split(","))}
# The database of the clients.
SPACE = "schism"
# The maximum number of members that vote.
VOTERS = 7
# The time limit of a command that waits for other members, in milliseconds.
LIMIT = 10_000
# The exit status of a chore whose outcome is unknown.
UNKNOWN = 124


def host(node: str) -> str:
    """Returns the name of a node in the set's configuration."""
    return f"{node}:{PORT}"


def reachable() -> list[Server]:
    """Connects to the servers that answer."""

    def connect(node: str) -> Server | None:
        with suppress(OSError, RefusedError):
            return Server(node)
        return None

    with ThreadPoolExecutor(len(NAMES)) as pool:
        return [server for server in pool.map(connect, NAMES) if server]


def primary() -> Server:
    """Logs in to the primary of the latest election, or to a router."""
    leaders = [server for server in reachable() if server.hello["ismaster"]]
    if not leaders:
        raise RefusedError("there is no primary")
    return max(leaders, key=lambda server: server.hello.get("electionId", ())).log_in()


def until(done: Callable[[], bool], wanted: str) -> None:
    """Repeats a step until it sees its result, for at most 15 seconds."""
    deadline, why = time.monotonic() + 15, "it is not so yet"
    while time.monotonic() < deadline:
        try:
            if done():
                return
        except (OSError, RefusedError) as error:
            why = str(error)
        time.sleep(0.3)
    raise RefusedError(f"cannot {wanted}: {why}")


def step_down(server: Server) -> None:
    """Makes a primary hand over to a secondary that has caught up."""
    server.call("admin", replSetStepDown=5, secondaryCatchUpPeriodSecs=4)


def lead(node: str) -> None:
    """Makes a node the primary. The other secondaries do not stand for election meanwhile."""

    def stands() -> bool:
        status = primary().call("admin", replSetGetStatus=1)
        states = {one["name"]: one["stateStr"] for one in status["members"]}
        votes = status["votingMembersCount"] >= min(len(states), VOTERS)
        return votes and states.get(host(node)) in ("PRIMARY", "SECONDARY")

    # A primary that is asked to step down takes no writes until another member can take over. A new member can do so only after
    # its initial sync, when it has got its vote.
    until(stands, f"see {NAMES[node]} as a secondary with a vote")
    others = [server.log_in() for server in reachable() if server.address != node and server.hello.get("secondary")]

    def leads() -> bool:
        server = Server(node).log_in()
        if server.hello["ismaster"]:
            return True
        server.call("admin", replSetFreeze=0)
        with suppress(RefusedError):
            if (old := primary()).address != node:
                step_down(old)
        server.call("admin", replSetStepUp=1)
        return False

    try:
        for server in others:
            server.call("admin", replSetFreeze=10)
        until(leads, f"make {NAMES[node]} the primary")
    finally:
        for server in others:
            with suppress(OSError, RefusedError):
                server.call("admin", replSetFreeze=0)


def configure(node: str, *, member: bool) -> bool:
    """Takes a step towards a configuration with or without a node. Returns whether that configuration is committed."""
    server = primary()
    said = server.call("admin", replSetGetConfig=1, commitmentStatus=True)
    config = said["config"]
    others = [one for one in config["members"] if one["host"] != host(node)]
    if (len(others) < len(config["members"])) == member:
        return said["commitmentStatus"]
    if server.address == node:
        step_down(server)
        return False
    if member:
        votes = int(sum(one["votes"] for one in others) < VOTERS)
        # The version only grows, so no earlier member had this ID.
        others.append({"_id": len(NAMES) + config["version"], "host": host(node), "votes": votes, "priority": votes})
    config.pop("term", None)
    server.call("admin", replSetReconfig={**config, "version": config["version"] + 1, "members": others}, maxTimeMS=LIMIT)
    return False


def members(node: str) -> str:
    """Returns the names of the members, from the newest configuration that another node has."""
    known = [server.hello for server in reachable() if server.address != node and "hosts" in server.hello]
    if not known:
        raise RefusedError("no other member answers")
    newest = max(known, key=lambda hello: hello["setVersion"])
    hosts = newest["hosts"] + newest.get("passives", [])
    return "\n".join(name for address, name in NAMES.items() if host(address) in hosts)


def collections(server: Server) -> list[Document]:
    """Describes the clients' collections."""
    return server.call(SPACE, listCollections=1)["cursor"]["firstBatch"]


def on_each(server: Server, command: str, **options: object) -> list[Document]:
    """Runs a command on each of the clients' collections."""
    return [server.call(SPACE, **{command: one["name"]}, **options) for one in collections(server)]


def successes(node: str, command: str) -> int:
    """Returns how often a server has run a command without an error."""
    count = Server(node).log_in().call("admin", serverStatus=1)["metrics"]["commands"].get(command, {})
    return count.get("total", 0) - count.get("failed", 0)


def validate(node: str) -> None:
    """Makes a server check its collections and their indexes."""
    for said in on_each(Server(node).log_in(), "validate"):
        if not said["valid"]:
            raise RefusedError(f"{said['ns']} is not valid: {said['errors']}")


def indexes() -> list[list[str]]:
    """Returns the names of the indexes of each collection."""
    return [[index["name"] for index in said["cursor"]["firstBatch"]] for said in on_each(primary(), "listIndexes")]


def index(_node: str) -> None:
    """Builds an index on the values of each collection, or drops it if it exists."""
    server = primary()
    for name in [one["name"] for one in collections(server)]:
        if any(one["name"] == "spare" for one in server.call(SPACE, listIndexes=name)["cursor"]["firstBatch"]):
            server.call(SPACE, dropIndexes=name, index="spare", maxTimeMS=LIMIT)
        else:
            spare = {"name": "spare", "key": {"value": 1}}
            server.call(SPACE, createIndexes=name, indexes=[spare], commitQuorum="majority", maxTimeMS=LIMIT)


def alter(_node: str) -> None:
    """Changes an option of each collection. The option does not matter, since there is no validator."""
    server = primary()
    for one in collections(server):
        level = "strict" if one["options"].get("validationLevel") == "moderate" else "moderate"
        server.call(SPACE, collMod=one["name"], validationLevel=level, maxTimeMS=LIMIT)


def compatibility() -> Document:
    """Returns the feature compatibility version of the set."""
    return primary().call("admin", getParameter=1, featureCompatibilityVersion=1)["featureCompatibilityVersion"]


def finalize(_node: str) -> None:
    """Raises the feature compatibility version to that of the release, which all nodes must run."""
    series = [tuple(server.log_in().call("admin", buildInfo=1)["versionArray"][:2]) for server in reachable()]
    if len(series) < len(NAMES) or len(set(series)) > 1:
        raise RefusedError("not all nodes run the same release")
    major, minor = series[0]
    confirm = {"confirm": True} if major >= 7 else {}
    primary().call("admin", setFeatureCompatibilityVersion=f"{major}.{minor}", **confirm)


def routes(router: Server, table: str, **wanted: object) -> list[Document]:
    """Reads a collection of the config servers."""
    return router.call("config", find=table, filter=wanted, batchSize=10_000)["cursor"]["firstBatch"]


def chunks(router: Server, shard: str) -> dict[str, list[Document]]:
    """Returns a shard's chunks of each of the clients' collections."""
    ours = routes(router, "collections", _id={"$regex": f"^{SPACE}[.]"})
    return {one["_id"]: routes(router, "chunks", uuid=one["uuid"], shard=shard) for one in ours}


def hashes(chunk: Document) -> tuple[int, int]:
    """Returns the hashes at which a chunk begins and ends."""
    (low,), (high,) = chunk["min"].values(), chunk["max"].values()
    return low if isinstance(low, int) else -(2**63), high if isinstance(high, int) else 2**63


def insist(router: Server, **command: object) -> Document:
    """Tries a command three times. A shard gives up a move if transactions hold their locks for too long."""
    for _ in range(2):
        with suppress(RefusedError):
            return router.call("admin", **command)
    return router.call("admin", **command)


def move(source: str, to: str) -> None:
    """Moves the widest chunk of each collection. The last chunk of a shard is split first, so that both shards stay in use."""
    router = primary()
    router.socket.settimeout(30)
    for name, own in chunks(router, source).items():
        if not own:
            raise RefusedError(f"{source} has no chunk of {name}")
        chunk = max(own, key=lambda one: hashes(one)[1] - hashes(one)[0])
        (field,) = chunk["min"]
        bounds = [{field: Long(at) if isinstance(at, int) else at} for at in (chunk["min"][field], chunk["max"][field])]
        if len(own) == 1:
            bounds[1] = {field: Long(sum(hashes(chunk)) // 2)}
            router.call("admin", split=name, middle=bounds[1])
        try:
            insist(router, moveChunk=name, bounds=bounds, to=to)
        except OSError as error:
            sys.stderr.write(f"moveChunk got no answer: {error}\n")
            sys.exit(UNKNOWN)


# Each chore has a function that does it, and one that returns a value which it changes.
CHORES: dict[str, tuple[Callable[[str], object], Callable[[str], object]]] = {
    "checkpoint": (lambda node: Server(node).log_in().call("admin", fsync=1), lambda node: successes(node, "fsync")),
    "compact": (lambda node: on_each(Server(node).log_in(), "compact", force=True), lambda node: successes(node, "compact")),
    "validate": (validate, lambda node: successes(node, "validate")),
    "index": (index, lambda _: indexes()),
    "alter-collection": (alter, lambda _: [one["options"] for one in collections(primary())]),
    "finalize-upgrade": (finalize, lambda _: compatibility()),
}

VERBS: dict[str, Callable[..., object]] = {
    "lead": lead,
    "leads": lambda node: "leads" if Server(node).hello["ismaster"] else "follows",
    "remove": lambda node: until(lambda: configure(node, member=False), f"remove {NAMES[node]}"),
    "add": lambda node: until(lambda: configure(node, member=True), f"add {NAMES[node]}"),
    "members": members,
    "move": move,
    "chunks": lambda shard: {name: len(own) for name, own in chunks(primary(), shard).items()},
    "run": lambda node, chore: CHORES[chore][0](node) and None,
    "look": lambda node, chore: CHORES[chore][1](node),
}

try:
    result = VERBS[sys.argv[2]](*sys.argv[3:])
except (OSError, RefusedError) as failure:
    sys.exit(str(failure))
if result is not None:
    sys.stdout.write(f"{result}\n")
