// Sends one queued write, so that it takes effect once or is refused.
//
// The record is read first, and the write is merged into it and sent with `if_version`. That request is stored as the write's
// *attempt* before it is sent, and is repeated under its request id until a node answers. The read also shows that there is a
// connection, so a write that has only waited has no attempt, and is sent however old it is. After the request id has expired,
// the record must show whether the attempt has taken effect. If it cannot, the write is refused.

import { deepEquals } from "@tanstack/db";
import { uploadFiles } from "./client.js";
import { expectedVersion, merge, withUploads, withValues, withoutUnwritten } from "./offline-merge.js";
import { CommonsError, randomKey } from "./transport.js";

/**
 * @import { Session } from "./auth.js"
 * @import { Attempt, Failure, Versioned, Write } from "./offline-storage.js"
 * @import { Transport } from "./transport.js"
 * @typedef {object} Sender
 * @property {Transport} transport
 * @property {Session} session Every call is made as its user, whoever has signed in since.
 * @property {AbortSignal} signal
 * @property {Write[]} ofRecord The writes of the same record.
 * @typedef {Partial<Write>} Step What has become known about the write. It is stored before the next step.
 */

/** Request ids and unused uploads last for a day. */
const REPEATABLE_MS = 23 * 3_600_000;
/** An edit that would wait longer for a rate limit is refused, so that it holds up no other. */
const LIMIT_WAIT_MS_MAX = 60_000;
/** A later try may succeed after these refusals. */
const WAITING_REASONS = ["restoring", "migrating", "in_flight", "account_suspended", "storage_quota", "second_factor_required"];

/** The device's clock may have been moved in either direction. @param {{ at: number }} since */
const isExpired = ({ at }) => Math.abs(Date.now() - at) > REPEATABLE_MS;

/** @param {CommonsError} error */
function mayPassLater({ code, reason, retryAfterMs }) {
  if (code === 429) return reason !== "full" && retryAfterMs <= LIMIT_WAIT_MS_MAX;
  return [0, 401, 408].includes(code) || code >= 500 || WAITING_REASONS.includes(reason);
}

/** @type {(from: number | undefined, version: number) => Step} */
const sent = (from, version) => ({ state: "sent", attempt: undefined, blobs: {}, result: { at: Date.now(), from, version } });

/** @type {(error: Failure, current: Versioned | undefined) => Step} */
const refused = (error, current) => ({ state: "refused", attempt: undefined, refusal: { error, current } });

/** @type {(reason: string, detail: string, outcome?: string) => Failure} */
const failure = (reason, detail, outcome = "not_run") => ({ detail, code: 409, reason, outcome, source: "client" });

/** @type {(sender: Sender, write: Write) => import("./transport.js").TransportOptions} */
const optionsOf = ({ session, signal }, { release }) => ({ session, signal, release });

/**
 * Takes the next step of a waiting write. It throws if that must be tried again later.
 * @param {Sender} sender @param {Write} write
 * @returns {Promise<Step>}
 */
export async function advance(sender, write) {
  try {
    if (write.attempt) return await (isExpired(write.attempt) ? settle : send)(sender, write, write.attempt);
    const used = Object.values(write.changes).flat().map((file) => file?.id);
    const id = Object.keys(write.blobs).filter((id) => used.includes(id)).find((id) => !write.uploads[id]?.file || isExpired(write.uploads[id]));
    return id ? await upload(sender, write, id) : plan(sender, write, await read(sender, write));
  } catch (error) {
    sender.signal.throwIfAborted();
    if (error instanceof CommonsError && mayPassLater(error)) throw error;
    const { message: detail, code = 0, reason = "not_sent", source = "client", failedAt } = /** @type {CommonsError} */ (error);
    if (write.op !== "create" && write.attempt && ["other_version", "not_found"].includes(reason)) return { attempt: undefined };
    // Only the service looks the request id up, so after any other refusal an earlier try may still have taken effect.
    const attempt = source === "service" && write.attempt && !isExpired(write.attempt) ? undefined : write.attempt;
    const current = await read(sender, write).catch((why) => (mayPassLater(why) || sender.signal.aborted ? Promise.reject(why) : undefined));
    return { ...refused({ detail, code, reason, outcome: attempt ? "unknown" : "not_run", source, failed_at: failedAt }, current), attempt, uploads: attempt ? write.uploads : {} };
  }
}

/** @param {Sender} sender @param {Write} write @returns {Promise<Versioned | undefined>} */
async function read(sender, write) {
  try {
    const { record, version } = await sender.transport.read("/v1/db/Get", { table: write.table, id: write.id }, optionsOf(sender, write));
    return { record, version: Number(version) };
  } catch (error) {
    if (error instanceof CommonsError && error.reason === "not_found") return undefined;
    throw error;
  }
}

/**
 * Stores a key for a file's upload or, if there is one, uploads the file. Under that key, it continues after a reload.
 * @param {Sender} sender @param {Write} write @param {string} id
 * @returns {Promise<Step>}
 */
async function upload(sender, write, id) {
  const begun = write.uploads[id];
  if (!begun || isExpired(begun)) return { uploads: { ...write.uploads, [id]: { key: randomKey(), at: Date.now() } } };
  const [field, value] = Object.entries(write.changes).find(([, value]) => [value].flat().some((file) => file?.id === id)) ?? [];
  const file = [value].flat().find((file) => file?.id === id);
  const one = { blob: write.blobs[id], target: { table: write.table, field: String(field), name: file.name }, value: { id: "" } };
  await uploadFiles(sender.transport, "db", [one], { ...optionsOf(sender, write), idempotencyKey: begun.key });
  return { uploads: { ...write.uploads, [id]: { ...begun, file: { ...file, id: one.value.id } } } };
}

/** @param {Sender} sender @param {Write} queued @param {Versioned | undefined} current @returns {Step} */
function plan({ ofRecord }, queued, current) {
  const write = withUploads(withoutUnwritten(queued, ofRecord), ofRecord);
  const { op, table, id } = write;
  /** @type {(endpoint: string, request: object) => Step} */
  const attempt = (endpoint, request) => ({ attempt: { key: randomKey(), at: Date.now(), from: current?.version ?? 0, endpoint, request: { table, id, ...request } } });
  const conflict = (/** @type {string} */ detail) => refused(failure("conflict", detail), current);
  const expected = expectedVersion(write, ofRecord);
  if (!current) {
    if (op === "create") return attempt("Create", { record: withValues({}, write.changes) });
    return conflict("the record has been deleted, or may no longer be read");
  }
  if (op === "create") return conflict("a record with this id exists");
  const isUntouched = current.version === expected;
  if (op === "delete") {
    return isUntouched || deepEquals(current.record, write.base) ? attempt("Delete", { if_version: current.version }) : conflict("the record has been changed meanwhile");
  }
  const { values, conflicts } = merge(write, current.record);
  if (conflicts.length && !isUntouched) return conflict(`somebody has changed ${conflicts.join(", ")} meanwhile`);
  const unwritten = Object.keys(write.changes).filter((name) => !Object.hasOwn(values, name));
  if (!Object.keys(values).length) return { ...sent(undefined, current.version), unwritten };
  const unset = Object.keys(values).filter((name) => values[name] === undefined);
  return { ...attempt("Update", { record: withValues({}, values), unset, if_version: current.version }), unwritten };
}

/** @param {Sender} sender @param {Write} write @param {Attempt} attempt @returns {Promise<Step>} */
async function send(sender, write, { endpoint, request, key, from }) {
  const { version } = await sender.transport.write(`/v1/db/${endpoint}`, request, { ...optionsOf(sender, write), idempotencyKey: key });
  return write.op === "delete" ? sent(undefined, from + 1) : sent(from, Number(version));
}

/** Finds out what has become of an attempt whose request id has expired. @param {Sender} sender @param {Write} write @param {Attempt} attempt @returns {Promise<Step>} */
async function settle(sender, write, { from }) {
  const current = await read(sender, write);
  if (current?.version === from) return { attempt: undefined };
  if (write.op === "delete" && !current) return sent(undefined, from + 1);
  const isApplied = write.op !== "delete" && current && !Object.keys(merge(withUploads(write, sender.ofRecord), current.record).values).length;
  if (isApplied) return sent(undefined, current.version);
  return refused(failure("unknown_outcome", "this was sent over a day ago without an answer, and the record does not show whether it has arrived", "unknown"), current);
}
