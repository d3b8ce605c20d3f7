// Enumerates the cases. A case is a program, an operation that disturbs it, and one order of their instants.

import { programs } from "./programs.js";

/**
 * @typedef {object} Operation
 * @property {string[]} families The programs that it meets.
 * @property {string[]} instants
 * @property {string} [from] The version of the code with which the runs begin.
 * @property {string} [to] The version that the instant `deploy` brings.
 * @property {"all" | "some"} [upgrades] The runs that an upgrade after the deploy must move.
 * @property {boolean} [marksCleanup] Whether compensations have `cancellable: false`.
 * @property {"allow" | "skip"} [remedy] How the runs that have failed at an unmarked step are retried at the end.
 * @property {RegExp} [except] The programs of its families that it does not meet.
 * @property {number} every The sample has one in this many cases.
 * @property {RegExp} [always] The sample also has the cases with such a title.
 */
/** @typedef {{ program: string, order: string[] }} Case */

const ALL = ["race", "branches", "sequence", "saga", "list"];
const CANCELLED = ["branches", "sequence", "saga", "list", "cleanup"];
/** These cases ask for unmarked work after the cancellation has been thrown. */
const LATE = /^own error, .* rethrown: undo|(in a child|finally): undo|retriedAt: undo/;

/** @type {Record<string, Operation>} */
export const operations = {
  nothing: { families: [...ALL, "alone", "open"], instants: [], every: 17, always: /flag: rival a1 b1|(loop|unused signals): a1 a2 b1/ },
  checkpoints: { families: [...CANCELLED, "open"], instants: ["undo"], from: "long", marksCleanup: true, every: 83 },
  cancel: { families: ["sequence", "saga", "cleanup"], instants: ["cancel"], marksCleanup: true, every: 41 },
  undo: { families: CANCELLED, instants: ["undo"], marksCleanup: true, every: 37, always: /: undo reserved|first undo second third|finally: a1 undo/ },
  unmarked: { families: ["saga", "cleanup"], instants: ["undo"], every: 29, always: LATE },
  allow: { families: ["saga", "cleanup"], instants: ["undo"], remedy: "allow", except: /^child/, every: 59, always: LATE },
  skip: { families: ["saga", "cleanup"], instants: ["undo"], remedy: "skip", except: /^child/, every: 59, always: LATE },
  markedSkip: { families: ["saga"], instants: ["undo"], marksCleanup: true, remedy: "skip", except: /^child/, every: 29 },
  secondUndo: { families: ["cleanup"], instants: ["undo", "undo2"], marksCleanup: true, every: 17 },
  undoAfterFailure: { families: ["charged"], instants: ["failure", "undo", "retry"], from: "failing", marksCleanup: true, every: 1 },
  removeSteps: { families: ["sequence", "branches"], instants: ["deploy"], from: "moreSteps", to: "plain", every: 53 },
  // A child or a restart would begin with the broken version.
  badDeploy: { families: ALL, instants: ["deploy"], to: "broken", except: /^child|restart/, every: 101 },
  upgrade: { families: ALL, instants: ["deploy"], to: "plain", upgrades: "all", every: 67 },
  addSteps: { families: ["sequence", "branches"], instants: ["deploy"], to: "moreSteps", upgrades: "some", every: 31 },
  // A wait can end while its run stands still, and it is then no mistake to replace it.
  failedStep: { families: ["race", "list"], instants: ["failure", "retry"], from: "failing", except: /replaced|loop/, every: 89 },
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
export function casesOf({ families, instants, except }) {
  const met = Object.entries(programs).filter(([name, { family }]) => families.includes(family) && !except?.test(name));
  return met.flatMap(([program, { chains }]) => {
    const all = orders([...chains.map((chain) => chain.split(" ")), instants]);
    // An outage is worth its time only if something happens during it.
    const isEventful = (/** @type {string[]} */ order) => instants.length < 2 || !order.join().includes(instants.join());
    return [...all].filter(isEventful).map((order) => ({ program, order }));
  });
}
