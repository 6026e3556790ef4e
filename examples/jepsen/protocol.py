"""The loop of an adapter's program."""

import json
import sys
from collections.abc import Callable
from http.client import HTTPException
from subprocess import CalledProcessError
from typing import Any

type Message = dict[str, Any]


def serve(workload: str, functions: list[str], answer: Callable[[Message, Message], Message]) -> None:
    """Gives `answer` the greeting and each call. After an exception, the call may have happened."""
    hello = json.loads(input())["hello"]
    print(json.dumps({"ready": {"v": 2, "ops": [workload]}}), flush=True)
    for call in map(json.loads, sys.stdin):
        try:
            said = answer(hello, call) if call["f"] in functions else {"fail": "unsupported"}
        except (OSError, ValueError, HTTPException, CalledProcessError) as error:
            said = {"info": str(error)}
        print(json.dumps({"id": call["id"], **said}), flush=True)
