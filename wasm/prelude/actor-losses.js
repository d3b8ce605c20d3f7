// Finds what an actor's message has done in vain. That fails the message.

import { LossError, codeOf, isRecord } from "./stored.js";

/** @param {string} name */
const describeField = (name) => `this.${name} is changed, but every message gets a new instance. Keep it in this.state`;

/**
 * Refuses a class that has a private instance field, because nothing outside the class could see that it has changed.
 * @param {Function} Class
 */
export function refusePrivateFields(Class) {
  for (const [, isStatic, name] of codeOf(Class).matchAll(/(\bstatic\s*|(?<![.\w$]))(#[\p{ID_Continue}$]+)(?=\s*[=;}]|[ \t]*\r?\n(?!\s*\())/gu)) {
    // Text in a regular expression can look like a declaration.
    if (isStatic || !String(Class).includes(`.${name}`)) continue;
    const remedy = "Keep it in this.state. For a constant or a temporary value, use a variable";
    throw new LossError(`${Class.name} has the private field ${name}, but every message gets a new instance. ${remedy}`);
  }
}

/**
 * Throws for a change that the next message would not see.
 * @param {{ state?: unknown }} actor @param {string[]} fields Its changed instance fields.
 * @param {string[] | undefined} defaults The fields of the initial state, if that is merged into the stored one.
 */
export function refuseLostChanges({ state }, fields, defaults) {
  const remedy = 'or declare "static mergeState = false"';
  if (fields.length) throw new LossError(describeField(fields[0]));
  if (!defaults) return;
  if (state === null || state === undefined) throw new LossError(`the state was cleared, but the initial state comes back. Keep a value in it, ${remedy}`);
  if (!isRecord(state)) return;
  for (let at = 0; at < defaults.length; at++) {
    if (state[defaults[at]] !== undefined) continue;
    throw new LossError(`the field ${defaults[at]} of the state was deleted, but its initial value comes back. Set it to null, ${remedy}`);
  }
}
