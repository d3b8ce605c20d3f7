"""The hooks of the Schemathesis run: the filters of `leniency`, and a check of what a 503 may mean."""

import leniency  # noqa: F401
import schemathesis

# The node under test has no providers, data sets or outbound calls, so these are its documented answers.
UNCONFIGURED = {"not_configured", "no_data_set", "outbound_off"}


@schemathesis.check
def unavailable_only_for_lack_of_a_provider(ctx, response, case):
    if response.status_code == 503:
        assert response.json().get("reason") in UNCONFIGURED, response.text
