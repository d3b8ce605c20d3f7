// A worker for a queue of the `event` service.

import { CommonsError, mayPass } from "./transport.js";

/**
 * @import { Fields } from "./positions.js"
 * @import { CallOptions } from "./transport.js"
 * @typedef {(request: Fields, options?: CallOptions) => Promise<unknown>} EventCall
 * @typedef {(request: Fields, options?: CallOptions) => Promise<AsyncIterable<Fields>>} Consume
 * @typedef {{ consume: Consume, ack: EventCall, nack: EventCall, extend: EventCall }} Events
 * @typedef {(job: Fields) => unknown} Handler
 */

const ACK_WAIT_SECONDS = 30;
/** A longer reason could exceed the limit of `Nack`. */
const REASON_CHARS_MAX = 256;

/**
 * Takes the events of a group one at a time, so that none waits for this worker while another is idle.
 * @param {Events} events
 * @param {Fields} request The fields of `event.consume`.
 * @param {Handler} handler
 * @param {CallOptions} [options] Its `signal` stops the worker after the running job.
 */
export async function runWorker(events, request, handler, options = {}) {
  const queue = { topic: request.topic, group: request.group };
  const intervalMs = (1000 * (Number(request.ack_wait ?? request.ackWait) || ACK_WAIT_SECONDS)) / 3;
  try {
    for await (const job of await events.consume({ ...request, manual_ack: true, prefetch: 1 }, options)) {
      await runJob(events, { ...queue, ids: [job.id] }, job, handler, intervalMs);
    }
  } catch (error) {
    if (!options.signal?.aborted || error !== options.signal.reason) throw error;
  }
}

/**
 * Runs the handler while it extends the job's deadline, and reports the result.
 * @param {Events} events
 * @param {Fields} which The topic, the group and the job's id.
 * @param {Fields} job
 * @param {Handler} handler
 * @param {number} intervalMs
 */
async function runJob(events, which, job, handler, intervalMs) {
  const attempt = { ...which, attempt: job.attempt };
  // If extending fails for too long, another worker gets the job too.
  const extend = () => void events.extend(attempt, { timeoutMs: intervalMs }).catch(() => {});
  const timer = setInterval(extend, intervalMs);
  let report = () => events.ack(which);
  try {
    await handler(job);
  } catch (error) {
    console.error(`commons: attempt ${attempt.attempt} of job ${job.id} failed:`, error);
    const reason = [...String(error)].slice(0, REASON_CHARS_MAX).join("");
    report = () => events.nack({ ...attempt, reason });
  }
  try {
    await report();
  } catch (error) {
    // The job returns after its deadline.
    if (!(error instanceof CommonsError && mayPass(error))) throw error;
  } finally {
    clearInterval(timer);
  }
}
