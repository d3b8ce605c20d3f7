// Applies the client's encoder to the requests and replies of deployed code.

import { toPlainJson } from "../../client/typescript/json.js";
import { plainRequest } from "../../client/typescript/requests.js";
import { Blob, bytesOf } from "./blob.js";
import { viewOf } from "./webidl.js";

/** @type {(binary: unknown) => string} */
const toBase64 = (binary) => /** @type {any} */ (binary instanceof Blob ? bytesOf(binary) : viewOf(binary)).toBase64();
const WITH_BASE64 = { bytes: toBase64 };

/** Lets a `Buffer` keep the JSON form that it has in Node, and refuses other bytes. */
export const WITH_BUFFERS = { bytes: (/** @type {any} */ binary) => binary.toJSON?.() };

/**
 * Returns the JSON of an endpoint's reply, in which bytes are base64.
 * @param {unknown} value @param {string} what What an error calls the value.
 */
export const jsonOf = (value, what = "the reply") => JSON.stringify(toPlainJson(value, what, WITH_BASE64));

/**
 * Returns the request of a call as ordinary JSON.
 * @param {string} service @param {string} endpoint @param {unknown} request
 * @param {import("../../client/typescript/files.js").Upload[]} [uploads] Receives the files for records.
 */
export const requestOf = (service, endpoint, request, uploads) => plainRequest(service, endpoint, request, toBase64, uploads);
