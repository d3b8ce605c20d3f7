// Every request of the console. The token lives in this tab's session storage and travels as a header, never as a cookie.

import { chosenAccount, forgetToken, isChosenToken, leaveAccount, tokenFor } from "./account.js";

const TOKEN = "commons.token";

export const session = {
  get token() {
    return sessionStorage.getItem(TOKEN);
  },
  /** Signs in, or out with null. `notice` tells the user why. */
  change(token, notice = "") {
    leaveAccount();
    if (token) sessionStorage.setItem(TOKEN, token);
    else sessionStorage.removeItem(TOKEN);
    dispatchEvent(new CustomEvent("sessionchange", { detail: notice }));
  },
};

/** A failed request. `body` is the API's error object; `code` is 0 when no answer came. */
export class ApiError extends Error {
  constructor(body) {
    super(body.detail);
    Object.assign(this, { code: body.code, body });
  }
}

/** @type {Map<string, string>} The request ids of the calls that may have run, by their path, account and body. */
const unsettled = new Map();
/** The calls that an action makes before its write. */
const PREPARES_WRITE = /\/(Read|List|Describe|Head|Count|Upload)\w*$/;

/**
 * GET, or POST when there is a body. Resolves to a successful `Response`. A POST has a request id, so if the user repeats a write
 * whose answer was lost, it takes effect once.
 * @param {string} path
 * @param {{ body?: object, signal?: AbortSignal, headers?: object, token?: string | null }} options
 * @returns {Promise<Response>}
 */
export async function send(path, options = {}) {
  if (!options.body) return sendOnce(path, options);
  const request = path + JSON.stringify([chosenAccount(), options.body]);
  const id = unsettled.get(request) ?? randomHex(16);
  try {
    const response = await sendOnce(path, { ...options, headers: { "Idempotency-Key": id, ...options.headers } });
    unsettled.delete(request);
    // A write may have undone an earlier one to its service, so repeating that one is a new action. Pages read with a signal.
    if (!options.signal && !PREPARES_WRITE.test(path)) forgetRequestsTo(path.slice(0, path.lastIndexOf("/") + 1));
    return response;
  } catch (error) {
    const { outcome, reason } = /** @type {any} */ (error).body ?? {};
    if (outcome === "unknown" || reason === "settling") unsettled.set(request, id);
    else if (outcome === "ran") unsettled.delete(request);
    throw error;
  }
}

/** @param {string} prefix The start of the paths of one service. */
function forgetRequestsTo(prefix) {
  for (const request of unsettled.keys()) if (request.startsWith(prefix)) unsettled.delete(request);
}

/**
 * @param {string} path
 * @param {{ body?: object, signal?: AbortSignal, headers?: object, token?: string | null }} options
 */
async function sendOnce(path, { body, signal, headers, token: given } = {}) {
  const token = given === undefined ? await tokenFor(path) : given;
  const isOfChosenAccount = isChosenToken(token);
  // The request log hides the console's own calls. Only those that a user writes in the explorer are traced.
  const tool = headers && "traceparent" in headers ? {} : { "Commons-Tool": "console" };
  const response = await fetch(path, {
    method: body ? "POST" : "GET",
    body: JSON.stringify(body),
    headers: { "Content-Type": "application/json", ...(token && { Authorization: `Bearer ${token}` }), ...tool, ...headers },
    credentials: "omit",
    signal,
  }).catch(() => {
    throw new ApiError({ code: 0, detail: `The node at ${location.host} is not responding.`, outcome: "unknown" });
  });
  if (response.ok) return response;
  const fallback = { code: response.status, detail: `The server returned HTTP ${response.status}.`, outcome: "unknown" };
  const error = await response.json().catch(() => fallback);
  // A service's own 401, such as a user's wrong password, says nothing about our token.
  if (error.code === 401 && error.source === "cluster" && token && token === session.token) {
    session.change(null, "Your token is no longer accepted: it has expired or was revoked.");
  }
  // The token of a chosen account may have been revoked. The call has not run, so it is sent once more with a new one.
  if (error.code === 401 && error.source === "cluster" && given === undefined && isOfChosenAccount) {
    forgetToken(token);
    if (chosenAccount()) return sendOnce(path, { body, signal, headers, token: await tokenFor(path) });
  }
  throw new ApiError(error);
}

export const get = async (path, signal) => (await send(path, { signal })).json();

/** `call("wallet/Balance", { id })` */
export const call = async (endpoint, body = {}, signal) => (await send(`/v1/${endpoint}`, { body, signal })).json();

/** The lines of a streamed response, in the batches in which they arrive. */
export async function* lines(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const complete = (rest + chunk.value).split("\n");
    rest = complete.pop();
    yield complete.filter(Boolean);
  }
}

/** `JSON.parse` that keeps integers beyond 2^53 exact for `JSON.stringify`, in browsers that can. */
export function parseExact(text) {
  const isRounded = (value) => Number.isInteger(value) && !Number.isSafeInteger(value);
  return JSON.parse(text, (_, value, context) => (isRounded(value) && context ? JSON.rawJSON(context.source) : value));
}

export function randomHex(bytes) {
  return Array.from(crypto.getRandomValues(new Uint8Array(bytes)), (byte) => byte.toString(16).padStart(2, "0")).join("");
}
