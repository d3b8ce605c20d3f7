/* global commons, Refusal */

/** @typedef {{ id: string, title?: string, text?: string, body?: string }} Doc */

/** @param {string} trigger @param {unknown[]} words */
async function report(trigger, words) {
  const response = await fetch(`https://log.example/${trigger}`, { method: "POST", body: words.join(" ") });
  if (!response.ok) throw new Error("the log is down");
}

/** @type {import("commons-client").TriggerHandler<Doc, "create" | "update">} */
export const Measure = async ({ id, record }, { asUser }) => {
  if (!record.title) return;
  if (record.title === "refused") throw new Refusal("bad_title", "no such title");
  if (record.title === "as user") return asUser.db.count({ table: "my-desk/docs" }).catch((error) => report("Measure", [error.reason]));
  await report("Measure", [id, record.title]);
  await commons.db.update({ table: "my-desk/docs", id, record: { length: record.title.length } });
};

/** @type {import("commons-client").TriggerHandler<Doc>} */
export const Audit = ({ op, record, old }) => report("Audit", [op, record.id, record.text?.length ?? "-", old?.body?.length ?? "-"]);
