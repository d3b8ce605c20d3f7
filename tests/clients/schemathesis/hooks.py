"""The hooks of the Schemathesis run: the filters of `leniency`, and checks of what a 500 and a 503 may mean."""

import gc
import os

import leniency  # noqa: F401
import schemathesis

# The node is on loopback, so no request may go to a proxy. This also saves reading the environment for each request.
os.environ["no_proxy"] = "127.0.0.1"
# Collect garbage less often. With the default threshold, it takes about 7 % of the CPU time.
gc.set_threshold(100_000)

# The node under test has no providers, data sets or outbound calls, so these are its documented answers.
UNCONFIGURED = {"not_configured", "no_data_set", "outbound_off"}


@schemathesis.check
def unavailable_only_for_lack_of_a_provider(ctx, response, case):
    if response.status_code == 503:
        # Schemathesis also sends very short deadlines, and `compiling` is a deploy's documented answer to those.
        is_deploy = case.path.endswith(("/Deploy", "/function/Update"))
        reason = response.json().get("reason")
        assert reason in UNCONFIGURED or (is_deploy and reason == "compiling"), response.text


@schemathesis.check
def internal_error_only_for_an_exception_of_an_actor(ctx, response, case):
    if response.status_code == 500:
        assert response.json().get("reason") == "actor_failed", response.text
