"""Greets the caller with the greeting from the environment. It loops for ever if the request has no name."""

import json
import os

from componentize_py_types import Err, Ok
from wit_world import exports
from wit_world.imports.types import Fields, OutgoingBody, OutgoingResponse, ResponseOutparam


def read(request):
    body, content = request.consume(), b""
    with body.stream() as stream:
        try:
            while True:
                content += stream.blocking_read(65536)
        except Err:
            return content


class IncomingHandler(exports.IncomingHandler):
    def handle(self, request, response_out):
        fields = json.loads(read(request))
        while "name" not in fields:
            pass
        response = OutgoingResponse(Fields.from_list([("content-type", b"application/json")]))
        body = response.body()
        ResponseOutparam.set(response_out, Ok(response))
        greeting = os.environ["GREETING"]
        with body.write() as stream:
            stream.blocking_write_and_flush(json.dumps({"message": f"{greeting} {fields['name']}"}).encode())
        OutgoingBody.finish(body, None)
