// Judges the ending of a step by executing its body on plain objects. It knows nothing of journals or request ids.

import { EDIT, ORDER, execute } from "./body.js";

/** @typedef {import("./body.js").Case} Case */
/** @typedef {import("./world.js").Ending} Ending */

/** What an error can tell the author to do. */
export const REMEDY = /afresh|`key`|a key|step of its own|its own step/;

/**
 * Executes a body once.
 * @param {string} body
 * @param {(name: string, index: number) => boolean} fails Whether a request fails.
 * @param {{ editAt?: number, from?: object }} options The call before which the edit is made, and the record at the start.
 */
export async function executeOnce(body, fails, { editAt, from = ORDER } = {}) {
  const seen = { order: { ...from }, payments: [], accepted: [], requests: [], failed: [], calls: 0, callsAfterFailure: 0 };
  const call = (effect) => async (...args) => {
    if (seen.calls++ === editAt) Object.assign(seen.order, EDIT);
    if (seen.failed.length) seen.callsAfterFailure++;
    return effect(...args);
  };
  const outage = new Error("the server is down");
  const get = (name) => {
    if (!fails(name, seen.requests.push(name) - 1)) return name;
    seen.failed.push(name);
    throw outage;
  };
  const post = (name, address = "") => {
    seen.accepted.push(`${get(name)} ${address}`.trim());
    return name;
  };
  const pay = call((name) => seen.payments.push(name));
  const read = call(() => ({ ...seen.order }));
  const update = call((fields) => Object.assign(seen.order, fields));
  try {
    await execute(body, { get: call(get), post: call(post), pay, refund: pay, read, update });
  } catch (error) {
    if (error !== outage) throw error;
    seen.threw = true;
  }
  if (editAt >= seen.calls) Object.assign(seen.order, EDIT);
  return seen;
}

const isWithin = (some, all) => some.every((one) => all.includes(one));
const isSameSet = (some, others) => isWithin(some, others) && isWithin(others, some);
const subsetsOf = (items) => items.reduce((sets, item) => [...sets, ...sets.map((set) => [...set, item])], [[]]);
export const hasRepeats = (items) => new Set(items).size < items.length;

/** Returns every single execution: with any of the case's failures, and with its edit at any point. @param {Case} one */
async function executionsOf({ body, down, isEdited }) {
  const executions = [];
  for (const failing of subsetsOf(Object.keys(down))) {
    const fails = (name) => failing.includes(name);
    const plain = await executeOnce(body, fails);
    if (!isEdited) executions.push(plain);
    for (let editAt = 0; isEdited && editAt <= plain.calls; editAt++) executions.push(await executeOnce(body, fails, { editAt }));
  }
  return executions;
}

/**
 * A resumed step must end like one successful execution. Failed attempts may add their requests, and their values of
 * the fields that this execution leaves alone.
 * @param {Ending} ending @param {any[]} executions
 */
function isLikeOneExecution({ order, payments, accepted }, executions) {
  const failed = executions.filter(({ threw }) => threw);
  const isLeftOver = (field) => failed.some((attempt) => attempt.order[field] === order[field]);
  const hasOrder = (wanted) =>
    Object.keys(ORDER).every((field) => order[field] === wanted[field] || (wanted[field] === ORDER[field] && isLeftOver(field)));
  const hasRequests = (wanted) => isWithin(wanted, accepted) && isWithin(accepted, [...wanted, ...failed.flatMap((one) => one.accepted)]);
  return executions.some((one) => !one.threw && isSameSet(payments, one.payments) && hasOrder(one.order) && hasRequests(one.accepted));
}

/** A step that starts afresh must end like a body that is executed until it succeeds. @param {Ending} ending @param {Case} one */
async function isLikeRepetition({ order, payments, accepted }, { body, down, isEdited }) {
  const left = { ...down };
  const attempts = [];
  do {
    const editAt = isEdited && attempts.length === 0 ? Infinity : undefined;
    attempts.push(await executeOnce(body, (name) => left[name]-- > 0, { editAt, from: attempts.at(-1)?.order }));
  } while (attempts.at(-1).threw);
  return (
    Object.keys(ORDER).every((field) => order[field] === attempts.at(-1).order[field]) &&
    isSameSet(payments, attempts.flatMap((attempt) => attempt.payments)) &&
    isSameSet(accepted, attempts.flatMap((attempt) => attempt.accepted))
  );
}

/** Returns what is wrong with an ending, if anything is. @param {Case} one @param {Ending} ending */
export async function faultOf(one, ending) {
  const { status, error, order, payments, accepted } = ending;
  const executions = await executionsOf(one);
  if (hasRepeats(payments)) return "it made a payment twice";
  if (one.isEdited && Object.keys(EDIT).some((field) => order[field] !== EDIT[field])) return "it overwrote the edit";
  const delivered = accepted.map((request) => request.split(" ")[0]);
  for (const payment of payments) {
    const paying = executions.filter((execution) => execution.payments.includes(payment));
    if (paying.every(({ failed }) => failed.some((name) => delivered.includes(name)))) return "it delivered after a refund";
  }
  if (status === "completed") {
    const isRight = one.retry === "afresh" ? await isLikeRepetition(ending, one) : isLikeOneExecution(ending, executions);
    return isRight ? undefined : "it completed with the wrong effects";
  }
  if (status !== "failed") return "it did not end";
  // Stopping is always safe, so the plain cases must be required to finish.
  const handlesFailure = executions.some(({ callsAfterFailure }) => callsAfterFailure);
  // A refund after a successful request looks like one after a response whose body reports a failure.
  const mayBeUnsafe = handlesFailure || !one.hasKeys || payments.some((payment) => payment.startsWith("refund"));
  const hasExcuse = one.retry === "afresh" ? payments.length && mayBeUnsafe : handlesFailure || one.isEdited;
  if (!hasExcuse) return "it stopped for no reason";
  return REMEDY.test(error) ? undefined : "it failed without a remedy";
}
