// Imports a file into a table. The whole file is read before anything is written.

import { call, randomHex, send } from "../lib/api.js";
import { fill, h } from "../lib/dom.js";
import { count, plural } from "../lib/format.js";
import { field, input, notice, table as plainTable } from "../lib/widgets.js";
import { fieldColumns } from "./columns.js";
import { fieldsOf } from "./definition.js";
import { ask, tell } from "./dialogs.js";
import { readItems } from "./import-file.js";
import { workbookItems } from "./import-workbook.js";

/** @import { Table } from "./definition.js" */
/** @import { Row } from "./grid.js" */
/** @import { Item } from "./import-file.js" */

const FILE_BYTES_MAX = 20 << 20;
const WORKBOOK_BYTES_MAX = 4 << 20;
const BATCH_WRITES_MAX = 100;
/** A batch holds 1 MiB, and a character takes up to three bytes. */
const BATCH_CHARS_MAX = 300_000;
const PREVIEW_ROWS = 3;
const PROBLEMS_SHOWN = 1000;
const FILE_HELP = "CSV with a header row, a JSON array or JSON lines of up to 20 MiB, or an .xlsx workbook of up to 4 MiB. "
  + "Dates are stored as they are written. `commons db import` also converts them, and takes files of any size.";

/**
 * @param {Table} table
 * @param {() => void} changed
 */
export function importDialog(table, changed) {
  const [preview, progress] = [h("div.stack"), h("div")];
  const replaces = input({ type: "checkbox" });
  const chooser = input({ type: "file", required: true, accept: ".csv,.tsv,.txt,.json,.jsonl,.ndjson,.xlsx", onchange: choose });
  const sheet = input({ onchange: choose });
  const sheetField = h("div", { hidden: true }, field("Sheet", sheet, "Leave it empty if the workbook has only one."));
  /** @type {Promise<Item[]>} */
  let reading;
  /** @type {ReturnType<typeof importer> | undefined} */
  let run;

  function choose() {
    const [file] = chooser.files;
    if (!file) return void fill(preview);
    sheetField.hidden = !isWorkbook(file);
    reading = isWorkbook(file) ? readWorkbook(table, file, sheet.value) : read(table, file);
    reading.then((items) => fill(preview, summary(table, items)), (error) => fill(preview, notice("bad", error.message, undefined)));
  }

  const content = h("div.stack.import",
    field("File", chooser, FILE_HELP),
    sheetField,
    field("Update the records whose id exists", replaces, "Otherwise they are reported and left as they are."),
    preview, progress,
  );
  ask(`Import into ${table.name}`, "Import", content, async () => {
    const items = await reading;
    chooser.disabled = sheet.disabled = replaces.disabled = true;
    run ??= importer(table.name, items, replaces.checked, Boolean(table.database));
    try {
      // Closing the dialog stops the import.
      while (content.isConnected && run.left() > 0) {
        fill(progress, h("progress", { max: items.length, value: items.length - run.left(), "aria-label": "Progress" }));
        await run.step();
      }
    } catch (error) {
      const { message } = /** @type {Error} */ (error);
      const advice = `${plural(run.written(), "record")} so far. Press Import to go on without duplicates.`;
      if (content.isConnected) throw new Error(`${message.replace(/\.?$/, ".")} ${advice}`, { cause: error });
    } finally {
      changed();
    }
    const stopped = run.left() > 0 && notice("warn", `The import was stopped before the last ${plural(run.left(), "record")}.`, undefined);
    tell(`Imported ${plural(run.written(), "record")}`, h("div.stack.import", stopped, problems(items, "not imported")));
  });
}

/**
 * @param {Table} table
 * @param {File} file
 */
async function read(table, file) {
  if (file.size > FILE_BYTES_MAX) throw new Error("The file is larger than 20 MiB. Use `commons db import` for it.");
  return readItems(new Uint8Array(await file.arrayBuffer()), fieldsOf(table));
}

/** @param {File} file */
const isWorkbook = (file) => /\.xlsx?$/i.test(file.name);

/**
 * @param {Table} table
 * @param {File} file
 * @param {string} sheet
 */
async function readWorkbook(table, file, sheet) {
  if (file.size > WORKBOOK_BYTES_MAX) throw new Error("The workbook is larger than 4 MiB. Use `commons db import` for it.");
  const content = btoa(Array.from(new Uint8Array(await file.arrayBuffer()), (byte) => String.fromCharCode(byte)).join(""));
  const { rows } = await call("db/ReadWorkbook", { content, sheet });
  return workbookItems(rows, fieldsOf(table));
}

/**
 * Returns whether a refusal concerns some records of a batch, and not the table or the caller.
 * @param {Row | undefined} body
 * @param {number} writes The size of the batch. A refusal gives the position of a write only if there are several.
 */
function concernsRecords(body, writes) {
  const namesWrite = body?.failed_at?.write !== undefined || writes === 1;
  return [400, 413].includes(body?.code) || ([404, 409].includes(body?.code) && namesWrite);
}

/**
 * @param {Table} table
 * @param {Item[]} items
 */
function summary(table, items) {
  const records = items.flatMap(({ record }) => record ?? []);
  const rows = records.slice(0, PREVIEW_ROWS);
  const columns = fieldColumns(rows, (row) => row, fieldsOf(table));
  return [
    h("p", { role: "status" }, `${plural(records.length, "record")} can be read.`),
    rows.length > 0 && h("div.card.grid", plainTable({ label: "The first records", rows, columns, none: "", key: undefined })),
    problems(items, "left out"),
  ];
}

/**
 * @param {Item[]} items
 * @param {string} fate
 */
function problems(items, fate) {
  const failed = items.filter((item) => item.problem);
  const lines = failed.slice(0, PROBLEMS_SHOWN).map(({ place, problem }) => `${place}: ${problem}`);
  const note = failed.length > PROBLEMS_SHOWN ? `These are the first ${count(PROBLEMS_SHOWN)}.` : undefined;
  return failed.length > 0 && [notice("warn", `${plural(failed.length, "record")} ${fate}`, note), h("pre", { tabindex: 0 }, lines.join("\n"))];
}

/**
 * Writes the items in batches, and notes the problem of each that is refused. A step that has failed can be repeated,
 * because it sends the same batch under the same request id.
 * @param {string} table
 * @param {Item[]} items
 * @param {boolean} replaces
 * @param {boolean} keepsStamps Whether to ask for the file's stamped times to be kept. Only the tables of a database have any.
 */
function importer(table, items, replaces, keepsStamps) {
  const waiting = items.filter((item) => item.record);
  let id = randomHex(12);
  /** Before `singlyUntil`, each record is sent alone, to find those for which their batch was refused. */
  let [next, written, singlyUntil] = [0, 0, 0];

  async function step() {
    let chars = 0;
    const batch = waiting.slice(next, next + (next < singlyUntil ? 1 : BATCH_WRITES_MAX))
      .filter(({ record }, at) => (chars += JSON.stringify(record).length) <= BATCH_CHARS_MAX || at === 0);
    const writes = batch.map(({ record }) => ({ op: replaces && record?.id ? "upsert" : "create", record }));
    const options = /** @type {any} */ ({ body: { table, writes, keep_stamps: keepsStamps || undefined }, headers: { "Idempotency-Key": `${id}-${next}-${batch.length}` } });
    try {
      await send("/v1/db/Batch", options);
      written += batch.length;
    } catch (error) {
      const { body, message } = /** @type {Row} */ (error);
      // A refusal, such as that of a full table, wrote nothing and is stored under the id, so the next attempt needs a new one.
      if (body?.source === "service" && body.outcome === "ran") id = randomHex(12);
      if (!concernsRecords(body, batch.length)) throw error;
      if (batch.length > 1) return void (singlyUntil = next + batch.length);
      batch[0].problem = message.replace(/^writes\[0](: |\.)/, "");
    }
    next += batch.length;
  }
  return { step, left: () => waiting.length - next, written: () => written };
}
