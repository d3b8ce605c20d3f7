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

/** Adds a file to a record, and reads it back. */
export async function Attach({ id, isAsUser, key }, { asUser }) {
  const [{ db }, table] = [isAsUser ? asUser : commons, "app/jobs"];
  await db.update({ table, id, add: { photos: [new File(["A note"], "note.txt")] } }, { key });
  await commons.transaction("app", (tx) => tx.update("jobs", id, {}, { add: { photos: [new Blob(["Another"])] } }));
  const { name, id: file } = (await db.get({ table, id })).record.photos.at(-2);
  const { content } = await db.readFile({ table, id, file });
  const exported = await Array.fromAsync(await commons.db.exportRecord({ table, id }), ({ record }) => record.id);
  return { name, text: atob(content), exported };
}
