"""Serves tools to Skein with the standard library alone. See docs/reference/tool-protocol.md.

    SKEIN_URL=http://127.0.0.1:7420 SKEIN_API_KEY=skein_... python3 tools.py
"""

import base64
import itertools
import json
import os
import random
import signal
import socket
import ssl
import statistics
import sys
import threading
import time
import uuid
from urllib.parse import urlsplit

SILENCE_SECONDS = 12
RESULT_KEPT_SECONDS = 3600
LAST_RESULTS_SECONDS = 20
STOP_SECONDS = 5
UNRECORDED_ITEMS_MAX = 1000
TEXT, CLOSE, PING, PONG = 1, 8, 9, 10


class WebSocket:
    """The part of RFC 6455 that a client needs. A real service would use a library."""

    def __init__(self, url: str, key: str) -> None:
        address = urlsplit(url)
        is_tls = address.scheme == "https"
        port = address.port or (443 if is_tls else 80)
        self.socket = socket.create_connection((address.hostname, port), SILENCE_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if is_tls:
            self.socket = ssl.create_default_context().wrap_socket(self.socket, server_hostname=address.hostname)
        self.reader = self.socket.makefile("rb")
        self.sending = threading.Lock()
        self.socket.sendall(
            f"GET {address.path} HTTP/1.1\r\nHost: {address.netloc}\r\nAuthorization: Bearer {key}\r\n"
            "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
            f"Sec-WebSocket-Key: {base64.b64encode(os.urandom(16)).decode()}\r\n\r\n".encode()
        )
        status = self.reader.readline().decode().strip()
        if status.split()[1:2] != ["101"]:
            raise ConnectionError(status or "no response")
        while self.reader.readline().strip():
            pass

    def send(self, payload: bytes, opcode: int = TEXT) -> None:
        size = len(payload)
        code, width = (size, 0) if size < 126 else (126, 2) if size < 65536 else (127, 8)
        length = size.to_bytes(width, "big") if width else b""
        mask = os.urandom(4)
        masked = bytes(a ^ b for a, b in zip(payload, itertools.cycle(mask)))
        with self.sending:
            self.socket.sendall(bytes([0x80 | opcode, 0x80 | code]) + length + mask + masked)

    def receive(self) -> bytes:
        message = b""
        while True:
            first, size = self.read(2)
            if size >= 126:
                size = int.from_bytes(self.read(2 if size == 126 else 8), "big")
            opcode, payload = first & 0x0F, self.read(size)
            if opcode == CLOSE:
                raise ConnectionError("the node closed the connection")
            if opcode == PING:
                self.send(payload, PONG)
            elif opcode != PONG:
                message += payload
                if first & 0x80:
                    return message

    def read(self, size: int) -> bytes:
        data = self.reader.read(size)
        if len(data) < size:
            raise ConnectionError("the connection was lost")
        return data

    def close(self) -> None:
        self.reader.close()
        self.socket.close()


class Replica:
    """`tools` maps each name to its effects and its function, which gets the input and the call.

    The call has the fields of its message, the event `cancelled`, and the functions `emit` and `heartbeat`.
    """

    def __init__(self, name: str, tools: dict, concurrency: int = 8) -> None:
        self.tools = tools
        self.identity = {
            "instance": uuid.uuid4().hex,
            "name": name,
            "concurrency": concurrency,
            "tools": {tool: {"effects": effects} for tool, (effects, _) in tools.items()},
        }
        self.lock = threading.Condition()
        self.link = None
        # A call stays here, with its result, until a node acknowledges it.
        self.calls = {}
        self.is_draining = False
        self.is_drained = False

    def serve(self, urls: list, key: str) -> None:
        """Returns after SIGTERM or SIGINT, once the calls in flight have finished."""
        stopping = {signal.SIGTERM, signal.SIGINT}
        signal.pthread_sigmask(signal.SIG_BLOCK, stopping)
        threading.Thread(target=self.stay_connected, args=(urls, key), daemon=True).start()
        signal.sigwait(stopping)
        with self.lock:
            self.is_draining = True
            self.send({"type": "drain"})
            for call in self.calls.values():
                self.hand_over_later(call)
        deadline = time.monotonic() + LAST_RESULTS_SECONDS
        while (self.calls or not self.is_drained) and time.monotonic() < deadline:
            if any("result" not in call for call in list(self.calls.values())):
                deadline = time.monotonic() + LAST_RESULTS_SECONDS
            time.sleep(0.05)
        with self.lock:
            self.send({"type": "bye"})

    def stay_connected(self, urls: list, key: str) -> None:
        for connection, url in enumerate(itertools.cycle(urls), start=1):
            try:
                self.converse(WebSocket(url.rstrip("/") + "/v1/replica", key), connection)
            except OSError as error:
                print(f"{url}: {error}", file=sys.stderr)
            time.sleep(random.uniform(0.2, 1))

    def converse(self, link: WebSocket, connection: int) -> None:
        try:
            hello = {"type": "hello", "protocol": 1, "connection": connection, "calls": list(self.calls)}
            link.send(json.dumps({**hello, **self.identity}).encode())
            while True:
                message = json.loads(link.receive())
                with self.lock:
                    self.handle(message, link)
                    self.lock.notify_all()
        finally:
            with self.lock:
                self.link = None
                self.is_drained = False
            link.close()

    def handle(self, message: dict, link: WebSocket) -> None:
        kind = message["type"]
        if kind == "welcome":
            self.link = link
            for call in self.calls.values():
                for at, item in enumerate(call["items"], start=call["recorded"]):
                    self.send({"type": "items", "id": call["id"], "from": at, "items": [item]})
                if "last_progress" in call:
                    self.send(call["last_progress"])
                if "result" in call:
                    self.send(call["result"])
            if self.is_draining:
                self.send({"type": "drain"})
        elif kind == "call":
            call = self.calls[message["id"]] = {**message, "cancelled": threading.Event(), "items": [], "recorded": 0}
            call["emit"] = lambda item: self.emit(call, item)
            call["heartbeat"] = lambda progress=None: self.heartbeat(call, progress)
            if self.is_draining:
                self.hand_over_later(call)
            threading.Thread(target=self.execute, args=(call,), daemon=True).start()
        elif kind == "cancel" and message["id"] in self.calls:
            self.calls[message["id"]]["cancelled"].set()
        elif kind == "recorded" and message["id"] in self.calls:
            call = self.calls[message["id"]]
            del call["items"][: max(0, message["count"] - call["recorded"])]
            call["recorded"] = max(call["recorded"], message["count"])
        elif kind == "ack":
            for id in message["ids"]:
                if id in self.calls:
                    self.calls.pop(id)["cancelled"].set()
        elif kind == "ping":
            self.send({"type": "pong"})
            now = time.monotonic()
            self.calls = {id: call for id, call in self.calls.items() if call.get("expires", now) >= now}
        elif kind == "drained":
            self.is_drained = True
        elif kind == "error":
            raise ConnectionError(f"{message['code']}: {message['detail']}")

    def execute(self, call: dict) -> None:
        _, function = self.tools[call["tool"]]
        try:
            reply = {"output": as_json(function(call.get("input"), call))}
        except Exception as error:
            reply = {"error": {"name": type(error).__name__, "message": str(error)}}
        self.finish(call, {"interrupted": True} if call.get("is_interrupted") else reply)

    def emit(self, call: dict, item) -> None:
        with self.lock:
            self.lock.wait_for(lambda: len(call["items"]) < UNRECORDED_ITEMS_MAX or call["id"] not in self.calls)
            if call["id"] in self.calls:
                at = call["recorded"] + len(call["items"])
                call["items"].append(as_json(item))
                self.send({"type": "items", "id": call["id"], "from": at, "items": [item]})

    def heartbeat(self, call: dict, progress) -> None:
        message = {"type": "heartbeat", "id": call["id"]}
        with self.lock:
            if progress is not None:
                message.update(progress=as_json(progress), emitted=call["recorded"] + len(call["items"]))
                call["last_progress"] = message
            self.send(message)

    def hand_over_later(self, call: dict) -> None:
        def interrupt() -> None:
            time.sleep(call["drainMs"] / 1000)
            call["is_interrupted"] = True
            call["cancelled"].set()
            time.sleep(STOP_SECONDS)
            self.finish(call, {"interrupted": True})

        if "drainMs" in call:
            threading.Thread(target=interrupt, daemon=True).start()

    def finish(self, call: dict, reply: dict) -> None:
        with self.lock:
            if "result" in call:
                return
            call["result"] = {"type": "result", "id": call["id"], **reply}
            call["expires"] = time.monotonic() + RESULT_KEPT_SECONDS
            self.send(call["result"])

    def send(self, message: dict) -> None:
        try:
            if self.link:
                self.link.send(json.dumps(message).encode())
        except OSError:
            # The next read fails too, and the results are sent again after the next welcome.
            self.link.socket.close()


def as_json(value):
    """Returns a copy of a value, or raises if it is not JSON."""
    return json.loads(json.dumps(value, allow_nan=False))


def median(numbers: list, call: dict) -> float:
    return statistics.median(numbers)


def count(last: int, call: dict) -> int:
    """A long call, which continues from the progress of its previous attempt."""
    reached = call.get("progress", 0)
    while reached < last and not call["cancelled"].wait(0.1):
        reached += 1
        call["emit"](reached)
        call["heartbeat"](reached)
    return reached


if __name__ == "__main__":
    replica = Replica("statistics", {"median": ("none", median), "count": ("none", count)})
    replica.serve(os.environ["SKEIN_URL"].split(","), os.environ["SKEIN_API_KEY"])
