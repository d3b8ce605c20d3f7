"""A TCP proxy in front of a node, with which a test loses replies and breaks connections."""

import contextlib
import socket
import threading
from urllib.parse import urlsplit


class Proxy:
    def __init__(self, url):
        parts = urlsplit(url)
        self._node = (parts.hostname, parts.port)
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._sockets = []
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        self.connections = 0
        # If it is set, the connection that carries the next reply breaks after so many of its bytes.
        self.break_after = None
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.cut()
        for sock in [self._listener, *self._sockets]:
            _shut(sock)
            sock.close()

    def cut(self):
        """Breaks every open connection."""
        for sock in list(self._sockets):
            _shut(sock)

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                node = socket.create_connection(self._node)
                self.connections += 1
                self._sockets += [client, node]
                threading.Thread(target=self._copy, args=(client, node, False), daemon=True).start()
                threading.Thread(target=self._copy, args=(node, client, True), daemon=True).start()

    def _copy(self, source, target, is_reply):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if is_reply and self.break_after is not None:
                    left, self.break_after = self.break_after, self.break_after - len(data)
                    if self.break_after < 0:
                        self.break_after = None
                        target.sendall(data[:left])
                        break
                target.sendall(data)
        _shut(source)
        _shut(target)


def _shut(sock):
    with contextlib.suppress(OSError):
        sock.shutdown(socket.SHUT_RDWR)
