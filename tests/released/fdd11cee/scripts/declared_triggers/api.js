/* global commons, Refusal */

/** @typedef {{ id: string, title?: string, text?: string, body?: string }} Doc */

/** @param {string} trigger @param {number} version @param {unknown[]} words */
async function report(trigger, version, words) {
  const response = await fetch(`https://log.example/${version}/${trigger}`, { method: "POST", body: words.join(" ") });
  if (!response.ok) throw new Error("the log is down");
}

/** @type {import("commons-client").TriggerHandler<Doc, "create" | "update">} */
export const Measure = async ({ id, version, record }, { asUser }) => {
  if (!record.title) return;
  if (record.title === "refused") throw new Refusal("bad_title", "no such title");
  if (record.title === "as user") {
    return asUser.db.count({ table: "my-desk/docs" }).catch((error) => report("Measure", version, [error.reason]));
  }
  await report("Measure", version, [id, record.title]);
  await commons.db.update({ table: "my-desk/docs", id, record: { length: record.title.length } });
};

/** @type {import("commons-client").TriggerHandler<Doc>} */
export const Audit = ({ op, version, record, old }) =>
  report("Audit", version, [op, record.id, record.text?.length ?? "-", old?.body?.length ?? "-"]);
