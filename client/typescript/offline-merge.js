// Applies a queued write to a record: to show it, and to find out whether it conflicts with what others have written.

import { deepEquals } from "@tanstack/db";

/**
 * @import { FileValue, Versioned, Write } from "./offline-storage.js"
 * @import { Fields } from "./positions.js"
 */

/** @type {(value: any) => value is FileValue} */
export const isFile = (value) => [value?.id, value?.name, value?.type].every((part) => typeof part === "string") && typeof value.size === "number";

/**
 * Returns a write in which every file that has been uploaded has its stored form.
 * @param {Write} write @param {Write[]} ofRecord All writes of its record.
 * @returns {Write}
 */
export function withUploads(write, ofRecord) {
  const uploads = Object.assign({}, ...ofRecord.map((one) => one.uploads));
  /** @type {(value: unknown) => unknown} */
  const stored = (value) => (Array.isArray(value) ? value.map(stored) : (isFile(value) && uploads[value.id]?.file) || value);
  const convert = (/** @type {Fields} */ fields) => Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, stored(value)]));
  return { ...write, base: convert(write.base), changes: convert(write.changes) };
}

/** The node decides the name, type and size of an uploaded file. @type {(one: FileValue, other: FileValue) => boolean} */
const hasOtherFields = (one, other) => !deepEquals({ ...one, name: "", type: "", size: 0 }, { ...other, name: "", type: "", size: 0 });

/**
 * If an edit only removes files from a list and appends others, returns the current list with that edit.
 * @param {unknown} base @param {unknown} edited @param {unknown} current
 */
function mergeFiles(base = [], edited, current = []) {
  if (!Array.isArray(base) || !Array.isArray(edited) || !Array.isArray(current) || ![...base, ...edited, ...current].every(isFile)) return undefined;
  /** @type {(list: FileValue[]) => (file: FileValue) => boolean} */
  const within = (list) => (file) => list.some(({ id }) => id === file.id);
  const added = edited.filter((file) => !within(base)(file));
  if (!deepEquals(edited, [...base.filter(within(edited)), ...added])) return undefined;
  // An item that somebody has changed is no file, and removing it would lose that change.
  if (current.some((file) => base.some((old) => old.id === file.id && hasOtherFields(old, file)))) return undefined;
  const kept = current.filter((file) => within(edited)(file) || !within(base)(file));
  return [...kept, ...added.filter((file) => !within(kept)(file))];
}

/**
 * Returns the values that a write changes in the current record, and the fields in which somebody else has put another value.
 * @param {Write} write @param {Fields} current
 */
export function merge({ base, changes }, current) {
  /** @type {{ values: Fields, conflicts: string[] }} */
  const merged = { values: {}, conflicts: [] };
  for (const [name, edited] of Object.entries(changes)) {
    const files = mergeFiles(base[name], edited, current[name]);
    if (deepEquals(files ?? edited, current[name])) continue;
    merged.values[name] = files ?? edited;
    if (!files && !deepEquals(base[name], current[name])) merged.conflicts.push(name);
  }
  return merged;
}

/** @type {(record: Fields, values: Fields) => Fields} */
export const withValues = (record, values) => Object.fromEntries(Object.entries({ ...record, ...values }).filter(([, value]) => value !== undefined));

/**
 * Returns a write whose base lacks the values that its author saw only because earlier edits were waiting, and that those have not written.
 * Otherwise an equal value of somebody else would be taken for the author's own.
 * @param {Write} write @param {Write[]} ofRecord
 * @returns {Write}
 */
export function withoutUnwritten(write, ofRecord) {
  const base = { ...write.base };
  for (const earlier of ofRecord.filter(({ number, seen }) => number < write.number && write.seen <= seen).reverse()) {
    const unwritten = earlier.state === "refused" ? Object.keys(earlier.changes) : (earlier.unwritten ?? []);
    for (const name of unwritten) if (deepEquals(base[name], earlier.changes[name]) && ![base[name]].flat().some(isFile)) base[name] = earlier.base[name];
  }
  return { ...write, base };
}

/**
 * Returns the version that a record has if only this device has changed it since the author of a write saw it.
 * @param {Write} write @param {Write[]} ofRecord
 */
export function expectedVersion(write, ofRecord) {
  const earlier = ofRecord.filter(({ number }) => number < write.number);
  return earlier.reduce((seen, { result }) => (result?.from === seen ? result.version : seen), write.seen);
}

/**
 * Returns a row as the page shows it, which is the stored record with the writes that the watch has not reported yet.
 * @param {Versioned | undefined} stored @param {Write[]} ofRecord
 * @param {{ collection: string, version: number, release: string }} watch
 * @returns {Fields | undefined}
 */
export function shownRow(stored, ofRecord, watch) {
  let [record, seen, isUnsent] = [stored?.record, stored?.version ?? 0, false];
  for (const write of ofRecord) {
    const known = stored?.version ?? (write.op === "create" ? watch.version : 0);
    if (write.state === "refused" || (write.result && (write.result.version <= known || write.release !== watch.release))) continue;
    // An unsent value may hide one that somebody else has written since, so a later edit has not seen that version either.
    if (!write.result) [seen, isUnsent] = [Math.min(seen, write.seen), true];
    if (write.op === "create" && write.collection === watch.collection) record ??= {};
    record = record && write.op !== "delete" ? withValues(record, merge(withUploads(write, ofRecord), record).values) : undefined;
  }
  return record && { ...record, _version: seen, _unsent: isUnsent };
}
