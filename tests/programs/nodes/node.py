"""Implements Maelstrom's protocol, so that a node program only has to define a handler for each type of request."""

import itertools
import json
import queue
import sys
import threading
import time


class Error(Exception):
    """An error reply. The codes 0 (timeout) and 13 (crash) mean that the request may still have taken effect."""

    def __init__(self, code, text):
        super().__init__(text)
        self.code = code


class Node:
    def __init__(self):
        self.id, self.all = None, []
        self.lock = threading.RLock()
        self.handlers, self.waiting = {}, {}
        self.numbers = itertools.count(1)
        self.writing = threading.Lock()

    def on(self, kind):
        """Returns a decorator that registers the handler for requests of this type.

        The handler's result is sent as the answer. If the result is None, no answer is sent.
        """
        def register(function):
            self.handlers[kind] = function
            return function
        return register

    def send(self, dest, body):
        line = json.dumps({"src": self.id, "dest": dest, "body": body})
        with self.writing:
            print(line, flush=True)

    def ask(self, dest, body, within=1.0):
        """Sends a request and waits for its answer."""
        number, answer = next(self.numbers), queue.Queue()
        self.waiting[number] = answer
        self.send(dest, {**body, "msg_id": number})
        try:
            body = answer.get(timeout=within)
        except queue.Empty:
            raise Error(0, f"{dest} did not answer") from None
        finally:
            del self.waiting[number]
        if body["type"] == "error":
            raise Error(body["code"], body.get("text", ""))
        return body

    def every(self, seconds, function):
        """Calls a function periodically, in a background thread."""
        def repeat():
            while True:
                time.sleep(seconds)
                if self.id:
                    function()
        threading.Thread(target=repeat, daemon=True).start()

    def others(self):
        return [node for node in self.all if node != self.id]

    def run(self):
        for line in sys.stdin:
            message = json.loads(line)
            body = message["body"]
            if "in_reply_to" in body:
                waiting = self.waiting.get(body["in_reply_to"])
                if waiting:
                    waiting.put(body)
                continue
            if body["type"] == "init":
                self.id, self.all = body["node_id"], body["node_ids"]
                self.reply(message, {"type": "init_ok"})
                continue
            threading.Thread(target=self.handle, args=(message,), daemon=True).start()

    def handle(self, message):
        body = message["body"]
        try:
            function = self.handlers.get(body["type"])
            if not function:
                raise Error(10, f"this node does not know {body['type']}")
            answer = function(body)
            if answer is not None:
                self.reply(message, {"type": body["type"] + "_ok", **answer})
        except Error as error:
            self.reply(message, {"type": "error", "code": error.code, "text": str(error)})

    def reply(self, message, body):
        if "msg_id" in message["body"]:
            self.send(message["src"], {**body, "in_reply_to": message["body"]["msg_id"]})
