"""Calls the package in `tests/clients/browser/rooms`. The arguments are a node's URL and a token."""

import sys
import unittest

from commons_client import Commons, CommonsError

with Commons(sys.argv[1], token=sys.argv[2]) as commons:
    rooms = commons.service("meeting-rooms")
    for _ in range(2):
        assert rooms.book(slot="py", seats=3, request_id="py-1") == {"seats": 3}
    with unittest.TestCase().assertRaises(CommonsError) as refused:
        rooms.book(slot="py")
    assert (refused.exception.code, refused.exception.reason) == (409, "taken")
    assert refused.exception.request_id
    assert rooms.url_echo({"size": 2}, from_="a", note=None)["got"] == {"size": 2, "from": "a", "note": None}
    assert commons.service("meeting-rooms.db").read(table="main/slots", id="py")["records"] == [{"id": "py"}]
