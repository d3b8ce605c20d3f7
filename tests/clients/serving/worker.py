"""Serves the package `prices`. The item of a quote chooses what goes wrong."""

import os
import signal
import time

from commons_client import Commons, Refusal

commons = Commons(os.environ["COMMONS_URL"].split(","), token=os.environ["COMMONS_TOKEN"])


def quote(request, call):
    match request["item"]:
        case "none":
            raise Refusal("unknown_item", "Sold out.", retry_after_ms=1500, data={"left": 0})
        case "undeclared":
            raise Refusal("undeclared")
        case "crash":
            raise SystemExit("broken scales")
        case "misfit":
            return {"cents": "many"}
        case "list":
            return [1]
        case "huge":
            return {"cents": 1, "worker": "x" * (3 << 20)}
        case "stop":
            os.kill(os.getpid(), signal.SIGTERM)
            time.sleep(1)
    return {"cents": 100, "worker": "python"}


def pay(request, call):
    wallet = commons.service("shop-prices.host.wallet")
    wallet.credit(id="till", amount=1, reference=request["order"], request_id=f"{call.id}.credit")
    if request["order"] == "die in python":
        os.kill(os.getpid(), signal.SIGKILL)
    return {"worker": "python"}


commons.serve("shop-prices", {"Quote": quote, "Pay": pay}, concurrency=2)
