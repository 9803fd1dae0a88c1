"""What users of the cluster see: the results of their requests, and the messages to their webhook."""

import http.server
import json
import logging
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
from collections import Counter
from collections.abc import Callable
from typing import Self

from controlplane import HOST

log = logging.getLogger("clients")

WEBHOOK = f"http://{HOST}:9000/"


class Webhook:
    """Receives the notifications."""

    def __init__(self) -> None:
        self.alerts: list[str] = []
        self.changes: list[str] = []
        webhook = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                webhook.receive(self.rfile.read(int(self.headers["Content-Length"])))
                self.send_response(204)
                self.end_headers()

            def log_message(self, *_: object) -> None:
                pass

        server = http.server.ThreadingHTTPServer((HOST, 9000), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def receive(self, body: bytes) -> None:
        event = json.loads(body)
        summary = event["data"]["summary"]
        if event["type"] == "problem.opened":
            log.info("alert: %s", summary)
            self.alerts.append(summary)
        elif event["type"] == "config.changed":
            self.changes.append(summary)


class Load:
    """Repeats some requests while it is open, each on a new connection and without retries."""

    def __init__(self, *requests: tuple[str, float, Callable[[], bool]]) -> None:
        """Each request has a kind, a pause in seconds, and a function that reports whether the answer is right."""
        # outcomes counts the requests by their kind and their result, which is "ok" or an error.
        self.outcomes: dict[str, Counter[str]] = {kind: Counter() for kind, _, _ in requests}
        self.closed = threading.Event()
        self.threads = [threading.Thread(target=self.repeat, args=request) for request in requests]

    def __enter__(self) -> Self:
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.closed.set()
        for thread in self.threads:
            thread.join()
        log.info("requests: %s", {kind: dict(counts) for kind, counts in self.outcomes.items()})

    def failures(self) -> list[str]:
        """Returns each result other than "ok" once."""
        return [f"{kind}: {result}" for kind, counts in self.outcomes.items() for result in counts if result != "ok"]

    def repeat(self, kind: str, pause: float, request: Callable[[], bool]) -> None:
        previous = "ok"
        while not self.closed.wait(pause):
            try:
                result = "ok" if request() else "wrong answer"
            except urllib.error.HTTPError as error:
                result = f"status {error.code}"
            except Exception as error:
                result = str(error)
            self.outcomes[kind][result] += 1
            if result != previous:
                log.info("%s: %s", kind, result)
            previous = result


class Calls(Load):
    """Lets the Spring Cloud example at an address call its providers."""

    def __init__(self, caller: str) -> None:
        super().__init__(("call", 0.2, self.call))
        self.url = f"http://{caller}:8080/call"

    def call(self) -> bool:
        with urllib.request.urlopen(self.url, timeout=10) as answer:
            body: bytes = answer.read()
            return body == b"Hello\n"


class Traffic(Load):
    """Reads, lists and publishes through the Service."""

    def __init__(self, address: str, password: str) -> None:
        super().__init__(("read", 0.1, self.read), ("list", 0.2, self.list_instances), ("publish", 0.5, self.publish))
        self.base = f"http://{address}/nacos/v1/"
        self.token = ""
        self.token = json.loads(self.call("auth/login", username="nacos", password=password))["accessToken"]

    def call(self, path: str, **form: str) -> bytes:
        separator = "&" if "?" in path else "?"
        data = urllib.parse.urlencode(form).encode() if form else None
        with urllib.request.urlopen(
            f"{self.base}{path}{separator}accessToken={self.token}", data, timeout=10
        ) as answer:
            body: bytes = answer.read()
            return body

    def read(self) -> bool:
        return self.call("cs/configs?dataId=app.yaml&group=DEFAULT_GROUP") == b"pool: 10"

    def list_instances(self) -> bool:
        hosts = json.loads(self.call("ns/instance/list?serviceName=orders"))["hosts"]
        return [host["healthy"] for host in hosts] == [True]

    def publish(self) -> bool:
        return self.call("cs/configs", dataId="tick", group="DEFAULT_GROUP", content=str(time.time())) == b"true"
