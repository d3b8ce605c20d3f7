// Enumerates the cases. A case is a program, an operation that disturbs it, and one order of their instants.

import { programs } from "./programs.js";

/**
 * @typedef {object} Operation
 * @property {string[]} families The programs that it meets.
 * @property {string[]} instants
 * @property {string} [from] The version of the code with which the runs begin.
 * @property {string} [to] The version that the instant `deploy` brings.
 * @property {boolean} [mayFail] Whether the manual lets a run fail instead of going on with another past.
 * @property {number} every The sample has one in this many cases.
 * @property {RegExp} [always] The sample also has the cases with such a title.
 */
/** @typedef {{ program: string, order: string[] }} Case */

const ALL = ["race", "branches", "sequence", "saga"];

/** @type {Record<string, Operation>} */
export const operations = {
  nothing: { families: [...ALL, "alone"], instants: [], every: 11, always: /: rival a1 timeout resume$|: rival a1( timeout)?$|two dates/ },
  checkpoints: { families: ALL, instants: [], from: "long", every: 17 },
  cancel: { families: ["sequence", "saga"], instants: ["cancel"], every: 19 },
  undo: { families: ["branches", "sequence", "saga"], instants: ["undo"], every: 19, always: /failed undo refunded|a1 undo shipped/ },
  addSteps: { families: ALL, instants: ["deploy"], to: "moreSteps", every: 19 },
  removeSteps: { families: ["sequence"], instants: ["deploy"], from: "moreSteps", to: "plain", every: 7 },
  removeParallelSteps: { families: ["branches"], instants: ["deploy"], from: "moreSteps", to: "plain", mayFail: true, every: 11 },
  pinned: { families: ["sequence"], instants: ["deploy"], from: "pinned", to: "broken", every: 29 },
  failedStep: { families: ["race"], instants: ["failure", "retry"], from: "failing", every: 59, always: /^two (signals|waits).*: failure .* retry$/ },
  badDeploy: { families: ["race"], instants: ["deploy", "retry"], to: "broken", every: 53, always: /rival a1 timeout deploy resume retry/ },
};

/** Yields every order of the instants that keeps the order within each chain. @param {string[][]} chains @returns {Generator<string[]>} */
function* orders(chains) {
  const heads = new Set(chains.flatMap((chain) => chain.slice(0, 1)));
  if (heads.size === 0) yield [];
  for (const head of heads) {
    if (chains.some((chain) => chain.indexOf(head) > 0)) continue;
    for (const rest of orders(chains.map((chain) => chain.filter((instant) => instant !== head)))) yield [head, ...rest];
  }
}

/** @param {Operation} operation @returns {Case[]} */
export function casesOf({ families, instants }) {
  const met = Object.entries(programs).filter(([, { family }]) => families.includes(family));
  return met.flatMap(([program, { chains }]) => {
    const all = orders([...chains.map((chain) => chain.split(" ")), instants]);
    // An outage is worth its time only if something happens during it.
    const isEventful = (/** @type {string[]} */ order) => instants.length < 2 || !order.join().includes(instants.join());
    return [...all].filter(isEventful).map((order) => ({ program, order }));
  });
}
