"""Reads the streams of the project `helpdesk`."""

import os

from commons_client import Commons, CommonsError

with Commons(os.environ["COMMONS_URLS"], token=os.environ["COMMONS_TOKEN"]) as commons:
    api = commons.service("desk-api")
    for runs in ("1", "2"):
        assert [item["n"] for item in api.count(to=3, key="python")] == [1, 2, 3]
        assert commons.cache.get(key="python began")["value"] == runs

    seen = []
    try:
        seen.extend(item["n"] for item in api.count(to=1, end="refuse"))
    except CommonsError as error:
        seen.append(error.reason)
    assert seen == [1, "enough"], seen
