"""The world outside the cluster: a server that approves orders, ships them, takes mail, receives a webhook
and embeds texts.

No restore rewinds it, so it keeps its own ledger of what has reached it.
"""

import hashlib
import json
import threading
from collections.abc import Callable
from contextlib import suppress
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from typing import Any

Line = dict[str, Any]


def embedding(model: str, text: str) -> list[float]:
    """Returns a vector that no other text or model has. Its dimensions depend on the model too."""
    return [byte - 127.5 for byte in hashlib.shake_128(f"{model}/{text}".encode()).digest(len(model))]


class Partner(ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 128

    def __init__(self, address: str, refuses: Callable[[Line], bool]) -> None:
        host, port = address.split(":")
        super().__init__((host, int(port)), Handler)
        self.url = f"http://{address}"
        self.refuses = refuses
        self.lines: list[Line] = []
        self.webhooks: dict[str, Line] = {}
        self.is_model_down = False
        # Requests for embeddings wait while this lock is held.
        self.model_lock = threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def ledger(self) -> list[Line]:
        return [*self.lines, *self.webhooks.values()]

    def cancel(self, n: int, carrier: str) -> None:
        """Takes back one shipment or mail, if there is one, because the operator is about to repeat it knowingly."""
        for line in self.lines:
            if (line["n"], line["carrier"]) == (n, carrier):
                self.lines.remove(line)
                return

    def answer(self, path: str, body: Any, webhook_id: str) -> int:
        match path:
            case "/approve":
                return 503 if self.refuses(body) else 200
            case "/ship":
                self.lines.append(body)
                return 200
            case "/v3/mail/send":
                return self.take_mail(json.loads(body["subject"]))
            case "/webhook":
                return self.take_change(body["data"], webhook_id)
        return 404

    def embed(self, request: Any) -> tuple[int, Any]:
        with self.model_lock:
            if self.is_model_down:
                return 503, {"error": {"message": "The model is down."}}
        vectors = [embedding(request["model"], text) for text in request["input"]]
        return 200, {"data": [{"index": at, "embedding": vector} for at, vector in enumerate(vectors)]}

    def take_mail(self, line: Line) -> int:
        if self.refuses(line):
            return 400
        self.lines.append(line)
        return 202

    def take_change(self, change: Any, webhook_id: str) -> int:
        record = change["record"]
        if change.get("old") or record["is_sale"]:
            return 200
        # No push changes this receiver, so it accepts every name that the title has had.
        title = next((value for field, value in record.items() if field.startswith("title")), None)
        line = {"n": int(record["id"]), "carrier": "webhook", "title": title, "weight": record.get("weight0")}
        if self.refuses(line):
            return 503
        self.webhooks[webhook_id] = line
        return 200


class Handler(BaseHTTPRequestHandler):
    server: Partner

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path == "/embeddings":
            status, reply = self.server.embed(body)
            content = json.dumps(reply).encode()
        else:
            status, content = self.server.answer(self.path, body, self.headers.get("webhook-id", "")), b""
        # The node that has asked may have been killed.
        with suppress(ConnectionError):
            self.send_response(status)
            self.send_header("Content-Length", str(len(content)))
            self.end_headers()
            self.wfile.write(content)

    def log_message(self, *_: Any) -> None:
        """Keeps the requests out of the test's output."""
