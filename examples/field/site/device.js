// What a technician needs without a connection: their membership, their jobs with the checklists, and their unsent edits.

import { Commons } from "commons-client";
import { offline } from "commons-client/tanstack";
import { $, button, fill, report, span } from "./dom.js";

/** @import { OfflineCollection } from "commons-client/tanstack" */
/** @import { Row } from "./dom.js" */

// `commons push` adds this file to the site.
const { nodes, ...options } = await (await fetch("/commons.json")).json();
// The service worker has started this page from the device, and has then found a newer one.
if (navigator.serviceWorker?.controller) navigator.serviceWorker.addEventListener("controllerchange", () => location.reload());

export const commons = new Commons({ url: nodes, ...options });
export const store = offline(commons, { onError: report });

/** The rules decide which records each collection has. @type {OfflineCollection<Row>[]} */
export const [members, jobs, checks] = ["members", "jobs", "checks"].map((table) => store.collection({ table: `field/${table}` }));

/** @type {(record: Row | null, fields: string[]) => string} */
const describe = (record, fields) => (record ? fields.map((name) => `${name} ${JSON.stringify(record[name] ?? null)}`).join(", ") : "nothing");

store.subscribe(() => {
  $("#unsent").textContent = store.pending ? `Unsent changes: ${store.pending}` : "";
  fill("#refused", store.refused, ({ write: { record, fields }, error, current, retry, discard }) => {
    const name = String(record.text ?? record.title);
    const text = `${name} was not saved: ${error.message}. Yours: ${describe(record, fields)}. Saved: ${describe(current, fields)}.`;
    return [span(text), button("Keep mine", name, () => retry()), button("Discard mine", name, discard)];
  });
});

export async function signOut() {
  const hasUnsent = store.pending > 0 || store.refused.length > 0;
  if (!hasUnsent || confirm("Some changes have not been saved. Discard them and sign out?")) await store.signOut({ discard: hasUnsent });
}
