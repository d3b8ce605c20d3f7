"""Calls the actor of counter.ts, and watches it while the stream breaks."""

import faulthandler
import os
import socket

from commons_client import Commons, CommonsError

faulthandler.dump_traceback_later(60, exit=True)
commons = Commons(os.environ["COMMONS_URLS"], token=os.environ["COMMONS_TOKEN"])
counter = commons.actor("Counter", "python")


def cut(stream):
    stream._exchange.sock.shutdown(socket.SHUT_RDWR)


def take(stream, *fields):
    update = next(stream)
    return [update[field] for field in fields]


assert counter.add(1, request_id="python-one") == counter.call("add", 1, request_id="python-one") == 1
try:
    counter.add(-2)
    raise AssertionError("the call was not refused")
except CommonsError as error:
    assert (error.code, error.reason, error.outcome) == (400, "too_low", "ran")
assert commons.actor.inspect(class_="Counter", key="python")["state"] == {"count": 1}

# The stream breaks before its first event, and again after one.
with counter.watch() as events:
    for amount in (2, 3):
        cut(events)
        counter.send("add", amount)
        counter.add(10 * amount)
        assert take(events, "name", "data") + take(events, "data") == ["added", amount, 10 * amount]
with counter.watch(after=0) as events:
    assert take(events, "data") == [1]

with counter.watch(presence=True, data="Ada") as ada:
    with counter.watch(presence=True, data="Bob") as bob:
        assert take(ada, "type", "data") + take(bob, "type", "data") == ["join", "Bob", "join", "Ada"]
        cut(ada)
        assert take(ada, "type") + take(ada, "type", "data") == ["leave", "join", "Bob"]
        ada.signal("cursor", {"x": 1})
        signal = next(update for update in bob if update["type"] == "signal")
        assert (bob.peers[signal["peer"]]["data"], signal["name"], signal["data"]) == ("Ada", "cursor", {"x": 1})
    assert take(ada, "type") == ["leave"] and not ada.peers
commons.close()
