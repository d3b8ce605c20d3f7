"""slow_function.py URLS TOKEN SERVER [TIMEOUT_MS]: a function outlasts a try, but not a timeout that was set."""

import sys
from concurrent.futures import ThreadPoolExecutor

from commons_client import Commons, CommonsError

urls, token, server, *timeout = sys.argv[1:]
commons = Commons(urls.split(","), token=token, timeout_s=int(timeout[0]) / 1000 if timeout else None)


def ask(key, **options):
    return commons.function.call(name="ask", request={"server": server, "key": key}, **options)


with commons, ThreadPoolExecutor() as pool:
    hasty = pool.submit(ask, "hasty-python", timeout_s=6)
    assert ask("python")["response"]["key"] == "python"
    assert isinstance(hasty.exception(), CommonsError)
