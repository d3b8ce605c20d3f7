// Makes the object that stands for one run of a workflow.

import { nodeError, wait } from "./transport.js";

/**
 * @import { CallOptions } from "./transport.js"
 * @typedef {Record<string, (request: object, options?: CallOptions) => Promise<any>>} WorkflowService
 */

const FIRST_POLL_MS = 25;
const LONGEST_POLL_MS = 2000;

/**
 * @param {WorkflowService} service
 * @param {string} name
 * @param {string} id
 */
export function workflowRun(service, name, id) {
  // `Start` would generate an id, and the other methods would not know it.
  if (!id) throw new TypeError("id: a run needs one. commons.workflow.start({ name, input }) generates it");
  const run = { name, id };
  return {
    /** @type {(input?: unknown, options?: CallOptions) => Promise<boolean>} */
    start: async (input, options) => (await service.start({ ...run, input }, options)).started,
    /** @type {(signal: string, value?: unknown, options?: CallOptions) => Promise<void>} */
    signal: async (signal, value, options) => void (await service.signal({ ...run, signal, value }, options)),
    /** @type {(options?: CallOptions & { undo?: boolean }) => Promise<void>} */
    cancel: async ({ undo, ...options } = {}) => void (await service.cancel(undo ? { ...run, undo } : run, options)),
    /** @type {(options?: CallOptions) => Promise<object>} */
    status: (options) => service.status(run, options),
    /** @type {(options?: { signal?: AbortSignal }) => Promise<unknown>} */
    result: (options) => pollResult(service, run, options?.signal),
  };
}

/**
 * @param {WorkflowService} service
 * @param {object} run
 * @param {AbortSignal} [signal]
 */
async function pollResult(service, run, signal) {
  for (let pause = FIRST_POLL_MS; ; pause = Math.min(1.5 * pause, LONGEST_POLL_MS)) {
    const { status, result, error } = await service.status(run, { signal });
    if (status === "completed") return result;
    if (status === "failed" || status === "cancelled") {
      const detail = status === "failed" ? error : "the run was cancelled";
      throw nodeError({ detail, code: 409, reason: `run_${status}`, outcome: "ran", source: "service" });
    }
    await wait(pause, signal);
    signal?.throwIfAborted();
  }
}
