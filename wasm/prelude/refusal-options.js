// Checks the options of a `Refusal`, for endpoints and for actors.

import { encode } from "./encoding.js";
import { host } from "./host.js";
import { jsonOf } from "./json.js";

const DATA_BYTES_MAX = 4096;

/**
 * Returns the options that are valid. A bad option does not fail the call, because the refusal matters more than its options.
 * @param {string} reason @param {{ retryAfterMs?: number, data?: object }} [options]
 */
export function checkedOptions(reason, { retryAfterMs, data } = {}) {
  /** @param {string} why */
  const leaveOut = (why) => void host("log", '"warn"', `an option of the refusal ${reason} is left out: ${why}`);
  if (retryAfterMs !== undefined && !Number.isFinite(retryAfterMs)) retryAfterMs = leaveOut("retryAfterMs must be a number");
  const problem = data !== undefined && problemOf(data);
  if (problem) data = leaveOut(problem);
  return { retryAfterMs, data };
}

/** Returns why a value cannot be the data of a refusal, if it cannot. @param {unknown} data */
function problemOf(data) {
  try {
    const json = jsonOf(data, "data");
    // JSON escapes a lone surrogate, which the node could not read.
    const fits = json[0] === "{" && encode(json).byteLength <= DATA_BYTES_MAX && !/\\ud[89a-f]/.test(json.replaceAll("\\\\", ""));
    return !fits && `data must be a JSON object of at most ${DATA_BYTES_MAX} bytes`;
  } catch (error) {
    return String(Object(error).message);
  }
}
