// Turns what a workflow's step throws into JSON, and that JSON into the error that the workflow's function gets.

import { describe } from "./console.js";
import { host, unhandled } from "./host.js";

const TEXT_CHARS_MAX = 1000;
/** The room for the fields of an error and its causes. The service drops them if they are much larger. */
const FIELDS_CHARS_MAX = 4000;

/** @typedef {{ message: string, reason: string, code: number, is_unknown: boolean, is_final?: boolean }} Failure */
/**
 * @typedef {object} Thrown
 * @property {string} reason The reason of the failure that it belongs to, which the service may have cut.
 * @property {{ is_error: boolean, value: any }[]} chain The error and its causes. The value of an object is its fields.
 */

/** What `flow.step` throws when a step has failed for good. */
export class StepError extends Error {
  name = "StepError";

  /** @param {string} step @param {Failure} failure @param {string} json A `Thrown`, if there is one. */
  constructor(step, { message, reason, code, is_unknown }, json = "") {
    /** @type {Thrown | undefined} */
    const thrown = json ? JSON.parse(json) : undefined;
    const what = is_unknown ? `the outcome of the step "${step}" is unknown` : `the step "${step}" failed`;
    const cause = thrown?.reason.startsWith(reason) ? rebuild(thrown.chain) : undefined;
    // tidy: text because this only leaves out the stack of the user's exception
    super(`${what}: ${message.split(/\n\s+at /)[0]}`, cause === undefined ? {} : { cause });
    this.step = step;
    this.reason = reason;
    this.code = code === 500 ? (cause?.code ?? code) : code;
    this.outcome = is_unknown ? "unknown" : "failed";
    for (const name of isObject(cause) ? Object.keys(cause) : []) if (!(name in this)) Reflect.set(this, name, cause[name]);
  }
}

/** A mistake in a step that another attempt would repeat. */
export class StepMistake extends Error {}

/** @param {unknown} value */
const isObject = (value) => typeof value === "object" && value !== null;
/** @param {string} text */
const cut = (text) => text.slice(0, TEXT_CHARS_MAX).replace(/\p{Surrogate}/gu, "\ufffd");

/** @param {unknown} error */
export const textOf = (error) => cut(host("map_trace", "", cut(describe(error))));

/** @param {any} error @returns {any[]} The error and its causes. */
function chainOf(error) {
  const chain = [];
  for (let cause = error; cause && chain.length < 8; cause = cause.cause) chain.push(cause);
  return chain;
}

/** @type {(error: unknown) => StepError | undefined} */
export const stepErrorOf = (error) => chainOf(error).find((cause) => cause instanceof StepError);
/** @type {(error: unknown) => boolean} */
export const isCancellation = (error) => stepErrorOf(error)?.reason === "run_cancelled";

/** Describes the first rejection that nothing has handled, if there is one. A cancellation hides no other failure. */
export function unawaitedFailure() {
  if (!unhandled.size) return null;
  const errors = [...unhandled.values()];
  const error = errors.find((one) => !isCancellation(one)) ?? errors[0];
  return { error: `nothing has awaited this failure: ${textOf(error)}`, step: stepErrorOf(error)?.step ?? "", breaks_rule: true };
}

/** @param {Thrown["chain"]} chain @returns {any} */
function rebuild([first, ...causes]) {
  if (!isObject(first?.value)) return first?.value;
  return Object.assign(first.is_error ? new Error() : {}, first.value, causes.length ? { cause: rebuild(causes) } : {});
}

/** Leaves out the fields that are not JSON or do not fit. @param {any[]} chain @returns {Thrown["chain"]} */
function flatten(chain) {
  let room = FIELDS_CHARS_MAX;
  /** @param {string} name @param {() => unknown} read @returns {object} An object with that field, or with none. */
  const field = (name, read) => {
    try {
      const json = JSON.stringify({ [name]: read() }, (_, value) => (typeof value === "string" ? cut(value) : value));
      if (json.length > room) return {};
      room -= json.length;
      return JSON.parse(json);
    } catch {
      return {};
    }
  };
  return chain.map((error) => {
    if (!isObject(error)) return { is_error: false, value: null, ...field("value", () => error) };
    const names = new Set(["name", "message", ...Object.keys(error).filter((name) => name !== "cause" && name !== "stack")]);
    const fields = [...names].slice(0, 100).map((name) => field(name, () => Reflect.get(error, name)));
    return { is_error: error instanceof Error, value: Object.assign({}, ...fields) };
  });
}

/**
 * @param {unknown} error @param {boolean} hasReturned Whether the step did its work, but its result cannot be stored.
 * @returns {{ failure: Failure, thrown: Thrown }}
 */
export function failureOf(error, hasReturned) {
  const chain = chainOf(error);
  const { reason = "step_failed", code, status } = chain.find((cause) => typeof cause.reason === "string") ?? {};
  const isRefusal = error instanceof Reflect.get(globalThis, "Refusal");
  // The journal of a function that the step has called can refuse a retry too.
  const isReused = reason === "request_id_reused" || (reason === "unsafe_retry" && chain.some((cause) => cause.outcome === "unknown"));
  const failure = {
    message: textOf(error),
    reason: textOf(reason),
    code: [code, status, 500].find((number) => Number.isInteger(number) && number >= 100 && number < 600),
    is_unknown: hasReturned || isReused || chain.some((cause) => cause.outcome === "unknown" || /^(Timeout|Abort)Error$/.test(cause.name)),
    is_final: hasReturned || isRefusal || isReused || error instanceof StepMistake,
  };
  return { failure, thrown: { reason: failure.reason, chain: flatten(chain) } };
}
