/* global commons, Refusal */

import { CALLS, holding, mail, outcomeOf } from "./kinds.mjs";

export const Reply = ({ kind }) => holding(kind);

export function Refuse({ kind }) {
  throw new Refusal("declined", "no", { data: holding(kind) });
}

export async function* Items({ kind }) {
  yield holding(kind);
}

export const Call = ({ way, id, kind }) => outcomeOf(() => CALLS[way](commons, id, holding(kind)));

export const Mail = ({ to, kind }) => mail(commons, to, kind);
