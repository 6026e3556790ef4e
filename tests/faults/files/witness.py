"""Runs beside a server. n2 echoes what it gets, and n1 prints what it sees of that, as the argument `power` or `hold` says."""

import select
import socket
import struct
import sys
import threading
import time

PEER = ("10.77.0.2", 7100)


def say(*words):
    print("witness:", *words, flush=True)


def echo(connection):
    with connection:
        while data := connection.recv(4096):
            connection.sendall(data)


def knock():
    time.sleep(0.02)
    try:
        socket.create_connection(PEER, timeout=0.1).close()
        return "accepts"
    except ConnectionRefusedError:
        return "refuses"
    except TimeoutError:
        return "silent"


def has_news(connection, within):
    return bool(select.select([connection], [], [], within)[0])


def power(connection):
    seen = ["accepts"]
    while len(seen) == 1 or seen[-1] != "accepts":
        if (now := knock()) != seen[-1]:
            seen.append(now)
            say(now)
    # A socket that has outlived the outage would send its end again.
    if has_news(connection, 2):
        return say("closed")
    say("half-open")
    try:
        connection.sendall(b"x")
        connection.recv(1)
    except ConnectionResetError:
        say("reset")


def hold(connection):
    """An echo carries the acknowledgement of its byte. If that is held too, TCP sends the byte again."""
    while connection.send(b"x") and has_news(connection, 1):
        connection.recv(1)
        time.sleep(0.01)
    connection.sendall(b"more")
    time.sleep(0.5)
    info = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 136)
    (again,), (acknowledged, received) = struct.unpack_from("I", info, 100), struct.unpack_from("QQ", info, 120)
    say("flows" if acknowledged >= received + 5 else "stalls")
    say("retransmits" if again else "sends once")


if socket.gethostname() == "n2":
    listener = socket.create_server(PEER)
    while True:
        threading.Thread(target=echo, args=[listener.accept()[0]]).start()
while knock() != "accepts":
    pass
{"power": power, "hold": hold}[sys.argv[1]](socket.create_connection(PEER))
