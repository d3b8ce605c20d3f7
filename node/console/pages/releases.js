// Lists the account's releases. `commons push` keeps them in a secret, and its lock in another.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { moment } from "../lib/format.js";
import { live } from "../lib/live.js";
import { badge, heading, table } from "../lib/widgets.js";

/**
 * @typedef {object} Release
 * @property {number} number
 * @property {string} project
 * @property {string} status
 * @property {string} time
 * @property {string} token
 * @property {string} commit
 * @property {string[]} changes
 * @property {number | null} undoes
 */

const PREFIX = "commons-project/";
const EVERY_MS = 5000;
/** @type {Record<string, string>} */
const TONES = { done: "good", failed: "bad", interrupted: "warn" };

/** @type {[title: string, cell: (release: Release) => unknown, style?: string][]} */
const COLUMNS = [
  ["Release", ({ number }) => h("strong", String(number))],
  ["Project", ({ project }) => project || "–"],
  ["Status", ({ status }) => badge(status.replace("_", " "), TONES[status])],
  ["Time", ({ time }) => moment(time)],
  ["Token", ({ token }) => h("code", token)],
  ["Commit", ({ commit }) => (commit ? h("code", { title: commit }, commit.replace(/^(\w{8})\w+/, "$1")) : "–")],
  ["Changes", ({ undoes, changes }) => [...(undoes ? [`roll back ${undoes}`] : []), ...changes].map((line) => h("div", line)), "wrap"],
];

/** @param {{ signal: AbortSignal }} context */
export function releases({ signal }) {
  const list = live(signal, EVERY_MS, async (/** @type {AbortSignal} */ signal) => {
    const key = (/** @type {Release} */ release) => release.number;
    return table({ label: "Releases", rows: await read(signal), columns: COLUMNS, key, none: "There are no releases yet. `commons push` makes one." });
  });
  return [heading("Releases", "The pushes and rollbacks of this account. `commons rollback` undoes the newest push."), h("div.card", list)];
}

/**
 * @param {AbortSignal} signal
 * @returns {Promise<Release[]>}
 */
async function read(signal) {
  const exists = async (/** @type {string} */ name) => (await call("secret/ListNotes", { prefix: PREFIX + name }, signal)).keys.length > 0;
  if (!(await exists("releases"))) return [];
  const wasLocked = await exists("lock");
  /** @type {Release[]} */
  const all = JSON.parse((await call("secret/GetNote", { key: `${PREFIX}releases` }, signal)).value);
  if (all[0]?.status === "running" && !wasLocked && !(await exists("lock"))) all[0].status = "interrupted";
  return all;
}
