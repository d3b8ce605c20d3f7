// Answers the fetch of a `data:` URL.

import { receivedResponse } from "./fetch.js";

/** @param {string} url A URL in its normal form, which has only ASCII characters, and without a fragment. */
export function dataResponse(url) {
  const comma = url.indexOf(",");
  if (comma < 0) throw new TypeError("fetch failed: a data: URL needs a comma before its content");
  const head = url.slice("data:".length, comma).trim().replace(/ *; */g, ";");
  const given = head.replace(/;base64$/i, "");
  let content = url.slice(comma + 1).replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
  try {
    if (given !== head) content = atob(content);
  } catch (cause) {
    throw new TypeError("fetch failed: the data: URL is not valid base64", { cause });
  }
  const named = given.replace(/^;/, "text/plain;").replace(/^[^;]*/, (essence) => essence.toLowerCase());
  const type = /^[^\s/;]+\/[^\s/;]+(;|$)/.test(named) ? named : "text/plain;charset=US-ASCII";
  const bytes = new Uint8Array(content.length).map((_, at) => content.charCodeAt(at));
  return receivedResponse({ status: 200, headers: [["content-type", type]], url }, bytes.buffer);
}
