"""Forwards a TCP port from its own address, until its input ends. Usage: proxy.py OWN-ADDRESS SERVER PORT."""

import contextlib
import socket
import sys
import threading

own, server, port = sys.argv[1:]


def pump(source, sink):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)


def serve(listener):
    while True:
        client, _ = listener.accept()
        with contextlib.suppress(OSError):
            upstream = socket.create_connection((server, int(port)), source_address=(own, 0))
            for ends in [(client, upstream), (upstream, client)]:
                threading.Thread(target=pump, args=ends, daemon=True).start()


threading.Thread(target=serve, args=[socket.create_server((own, int(port)))], daemon=True).start()
sys.stdin.read()
