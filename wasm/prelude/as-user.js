// `asUser`, which has the methods of `commons` and calls under the rules for an endpoint's user. Only the host knows who
// that is, so one object serves every invocation.

import { newClient } from "./client.js";
import { callWith, streamWith } from "./network.js";

/** This precedes the name of the service in a request to the host. */
const PREFIX = "asUser:";

export const asUser = newClient(callWith(PREFIX), streamWith(PREFIX), () => false);
