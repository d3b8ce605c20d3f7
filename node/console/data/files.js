// The objects of `space`, by folder, and the files of `file`, by project.

import { ApiError, call } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { bytes, capital, moment } from "../lib/format.js";
import { badge, button, card, codeBlock, copyButton, field, heading, input } from "../lib/widgets.js";
import { ask, askToDelete, attempt, tell, textarea } from "./dialogs.js";
import { cell, filterField, firstStep, grid, link, tabs } from "./grid.js";
import { editPrefixRules } from "./rules.js";
import { askToUpload, download, onThisNode, toBase64 } from "./transfer.js";

/** @import { Context, Row } from "./grid.js" */

const EDITABLE_BYTES_MAX = 256 * 1024;
const REPLACED_BYTES_MAX = 10 << 20;
/** @type {[string, ...string[]][]} */
const PARTS = [["Objects", "files"], ["Projects", "files", "file"]];

/** @param {Context} context */
export function files({ signal, path: [service, folder = ""] }) {
  return service === "file" ? projects(signal) : objects(signal, folder);
}

/**
 * @param {AbortSignal} signal
 * @param {string} folder
 */
function objects(signal, folder) {
  const list = grid(signal, {
    label: "Files",
    filters: [filterField("Name begins with", "start")],
    async load({ start = "", ...request }, signal) {
      const page = await call("space/List", { ...request, prefix: folder + start, delimiter: "/" }, signal);
      const folders = page.folders.map((/** @type {string} */ name) => ({ name, isFolder: true }));
      return { rows: [...folders, ...page.objects], cursor: page.cursor };
    },
    columns: [
      ["Name", ({ name, isFolder }) => (isFolder ? link(name.slice(folder.length), "files", "space", name) : cell(name.slice(folder.length)))],
      ["Type", (row) => cell(row.isFolder ? "Folder" : row.content_type.split(";")[0])],
      ["Visibility", (row) => !row.isFolder && badge(capital(row.visibility), row.visibility === "public" ? "info" : "")],
      ["Size", (row) => !row.isFolder && bytes(row.size), "number"],
      ["Modified", (row) => !row.isFolder && moment(row.modified)],
    ],
    key: (row) => row.name,
    actions: (row) => (row.isFolder ? [] : [
      isEditable(row) && ["Edit", attempt(() => edit(row.name, list.refresh))],
      ["Download", attempt(async () => download(onThisNode((await call("space/Download", { name: row.name })).url), row.name))],
      Boolean(row.url) && ["URL", () => showUrl(row)],
      ["Replace", () => replace(row, list.refresh)],
      ["Rename", () => rename(row, list.refresh)],
      ["Delete", () => remove(row, list.refresh)],
    ]),
    none: "There are no files here. Add one with “Upload”, or call `space.Create`.",
  });
  const fields = [
    field("Folder", input({ name: "folder", value: folder, placeholder: "reports/2026/" })),
    field("Public", input({ name: "public", type: "checkbox" }), "Anybody who has its URL can read a public file."),
  ];
  return [
    heading("Files", "The objects that `space` stores.",
      button("Rules", attempt(() => editPrefixRules("space", "files"))),
      button("Upload", () => askToUpload("Upload files", "", fields, upload, list.refresh), "primary"),
    ),
    tabs("Objects", PARTS),
    h("section.card", h("header", trail(folder)), list),
  ];
}

/** @param {string} folder */
function trail(folder) {
  const names = folder.split("/").slice(0, -1);
  const step = (/** @type {string} */ name, /** @type {number} */ at) =>
    [" / ", h("a", { href: href("files", "space", `${names.slice(0, at + 1).join("/")}/`) }, name || "(no name)")];
  return h("nav.trail", { "aria-label": "Folder" }, h("a", { href: href("files") }, "All files"), names.map(step));
}

/**
 * @param {File} file
 * @param {Row} values
 */
async function upload(file, { folder, public: isPublic }) {
  const name = (folder && !folder.endsWith("/") ? `${folder}/` : folder) + file.name;
  const { url } = await call("space/Upload", { name, visibility: isPublic ? "public" : "private" }).catch((error) => {
    throw error.body?.reason === "already_exists" ? new Error("A file has this name. Choose “Replace” in its row.") : error;
  });
  const response = await fetch(onThisNode(url), { method: "PUT", body: file, credentials: "omit" }).catch(() => {
    throw new Error("The connection broke, or the file could not be read. Upload it again.");
  });
  if (response.ok) return;
  throw new ApiError(await response.json().catch(() => ({ detail: `The server returned HTTP ${response.status}.` })));
}

/** @param {Row} object */
function showUrl({ name, url }) {
  const address = codeBlock(url);
  tell(`The public URL of ${name}`, [address, h("div.row", copyButton(address))]);
}

/**
 * @param {Row} object
 * @param {() => void} changed
 */
function replace({ name, etag }, changed) {
  const chooser = input({ type: "file", required: true });
  ask(`Replace ${name}`, "Replace", field("New content", chooser, "The file keeps its name, visibility, metadata and expiry."), async () => {
    if (chooser.files[0].size > REPLACED_BYTES_MAX) throw new Error("A replacement may have at most 10 MiB. Delete the file, and upload the new one.");
    const [{ object: { visibility, metadata, ttl } }, object] = await Promise.all([call("space/Head", { name }), toBase64(chooser.files[0])]);
    await call("space/Update", { name, object, visibility, metadata, ttl, if_match: etag }).finally(changed);
  });
}

/** @param {Row} object */
const isEditable = ({ size, content_type: type }) => Number(size) <= EDITABLE_BYTES_MAX && /^text\/|json|xml/.test(type);

/**
 * @param {string} name
 * @param {() => void} changed
 */
async function edit(name, changed) {
  const { object: { data, etag, visibility, content_type, metadata } } = await call("space/Read", { name });
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(Uint8Array.from(atob(data), (char) => char.charCodeAt(0)));
  // A text area would silently change other encodings and line ends.
  if (/[\r\uFFFD]/.test(text)) throw new Error("Only UTF-8 text with Unix line ends can be edited here.");
  ask(`Edit ${name}`, "Save", field("Content", textarea("content", 16, text)), async ({ content }) => {
    const [{ object: { ttl } }, object] = await Promise.all([call("space/Head", { name }), toBase64(new Blob([content]))]);
    await call("space/Update", { name, object, visibility, content_type, metadata, ttl, if_match: etag }).finally(changed);
  });
}

/**
 * @param {Row} object
 * @param {() => void} changed
 */
function rename({ name, visibility }, changed) {
  const content = field("New name", input({ name: "to", value: name, required: true }), "Links to the old name stop working.");
  ask(`Rename ${name}`, "Rename", content, ({ to }) => call("space/Move", { name, to, visibility }).then(changed));
}

/**
 * @param {Row} object
 * @param {() => void} changed
 */
function remove({ name, etag }, changed) {
  askToDelete(name, "The file is deleted, and its links stop working.", () =>
    call("space/Delete", { name, if_match: etag }).finally(changed));
}

/** @param {AbortSignal} signal */
function projects(signal) {
  const list = grid(signal, {
    label: "Files of the project",
    filters: [filterField("Project", "project"), filterField("Folder", "path", "/")],
    load: (request, signal) => call("file/List", request, signal).then(({ files: rows, cursor }) => ({ rows, cursor })),
    columns: [
      ["Path", (row) => cell(row.path)],
      ["Size", (row) => bytes(row.size), "number"],
      ["Version", (row) => row.version, "number"],
      ["Modified", (row) => moment(row.updated)],
    ],
    key: (row) => row.path,
    actions: ({ project, path, version }) => [["Delete", () => askToDelete(path, "The file is deleted.", () =>
      call("file/Delete", { project, path, if_version: version }).finally(list.refresh))]],
    none: firstStep("Enter the name of a project to see its files, or save the first one with", "file.Save"),
  });
  return [heading("Files", "The files that `file` stores, by project."), tabs("Projects", PARTS), card("Project files", list)];
}
