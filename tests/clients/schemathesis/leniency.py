"""What schemathesis takes for wrong and our doors take by contract (`_wire.md`): such a case says nothing about the node.

`null` counts as missing wherever it stands, and empty text as not said where a number or a time is meant; a body of nothing but
blanks is an empty one. The `id` of a record may be an integer. A stream whose
messages come seconds apart is what was asked for: nobody waits here for the end of it.
"""

import schemathesis


def says_nothing(value):
    if isinstance(value, dict):
        return any(says_nothing(part) for part in value.values())
    if isinstance(value, list):
        return any(says_nothing(part) for part in value)
    return value is None or value == ""


def is_blank(body):
    blanks = b" \t\n\r" if isinstance(body, bytes) else " \t\n\r"
    return isinstance(body, (bytes, str)) and not body.strip(blanks)


def has_integer_id(case):
    return case.path.startswith("/v1/db/") and isinstance(case.body, dict) and type(case.body.get("id")) is int


def is_slow(given):
    return isinstance(given, dict) and given.get("interval_ms", 0) not in (0, "0", "")


@schemathesis.hook
def filter_case(context, case):
    if is_slow(case.query) or is_slow(case.body):
        return False
    is_wrong = case.meta is not None and case.meta.generation.mode.value == "negative"
    return not (is_wrong and (is_blank(case.body) or has_integer_id(case) or says_nothing(case.query) or says_nothing(case.body)))
