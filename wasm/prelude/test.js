// Runs a test file for `commons test`. The command line sends the harness, which implements the object `t`.

import { actorProxy } from "../../client/typescript/actor.js";
import { storeWhole } from "../../client/typescript/files.js";
import { runTransaction } from "../../client/typescript/transaction.js";
import { withPaging } from "./client.js";
import { describe } from "./console.js";
import { decode } from "./encoding.js";
import { send, setTimeout, unhandled } from "./host.js";
import { jsonOf, requestOf } from "./json.js";
import { failureOf } from "./network.js";

/** The entrypoint of a test file. It is also the service that the harness calls. */
export const TEST_ENTRYPOINT = "commons:test";
/** The result of a test file that waits although no request or timer is left to wake it. */
export const TEST_HANGS = '{"hangs":true}';

/**
 * Makes a request of the command line. Any number may be in flight, and the invocation does not wait for them.
 * @param {string} operation @param {unknown} args
 */
async function request(operation, args = {}) {
  const failure = failureOf("test", operation);
  const reply = await send("call", [TEST_ENTRYPOINT, operation, ""], jsonOf(args, "the argument"));
  if (reply.error) throw Object.assign(failure(reply.error), { message: reply.error.detail });
  return JSON.parse(decode(reply.body));
}

/**
 * Returns the result of the harness as JSON.
 * @param {unknown} exports @param {string} body
 */
export async function runTest(exports, body) {
  const { harness, input } = JSON.parse(body);
  const run = new Function(`"use strict"; ${harness.replace(/^export default /m, "const $run = ")}\n;return $run;`)();
  const host = { request, describe, actorProxy, requestOf, runTransaction, storeWhole, withPaging };
  const result = await run(exports, host, input).catch((/** @type {unknown} */ error) => ({ failure: describe(error) }));
  // Waiting sends the last requests, and lets the last promises settle.
  await new Promise((resolve) => setTimeout(resolve, 1));
  if (result?.failure === undefined && unhandled.size) {
    return JSON.stringify({ failure: `unhandled rejection: ${describe([...unhandled.values()][0])}` });
  }
  return JSON.stringify(result ?? {});
}
