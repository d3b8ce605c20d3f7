// Lists, edits and deploys the account's apps.

import { call, randomHex } from "../lib/api.js";
import { actionForm, deleteButton, editor, list, logs, settingsFields, settingsOf, state, updater, versions } from "../lib/deployments.js";
import { h, href } from "../lib/dom.js";
import { card, field, heading, input } from "../lib/widgets.js";

/** @import { Context, Deployment, Values } from "../lib/deployments.js" */
/** @typedef {Deployment & { branch: string, path: string }} App */

const PIECE_BYTES = 256 * 1024;
const ARCHIVE_BYTES_MAX = 64 * 1024 * 1024;

/** @param {Context} context */
export function apps({ signal, path: [name] }) {
  return name ? one(signal, name) : all(signal);
}

/** @param {AbortSignal} signal */
function all(signal) {
  const archive = archiveInput();
  const create = async (/** @type {Values} */ values) => {
    const { name, repo, branch, path, source } = values;
    const reply = await call("app/Run", { name, repo, branch, path, source, ...settingsOf(values), upload: await upload(name, archive) });
    location.assign(href("apps", reply.service.name));
  };
  return [
    heading("Apps", "Static sites and web apps, each with its own address. `commons app deploy DIR` deploys a folder."),
    list(signal, "app", "services"),
    card("New app", actionForm("Deploy", create,
      field("Name", input({ name: "name", required: true }), "3 to 63 letters, digits and hyphens."),
      repoFields(),
      field("Or an archive", archive, "A .tar or .tar.gz with `index.html`, `app.js`, `app.wasm` or `app.toml`."),
      field("Or a script", editor("source", 4, ""), "JavaScript that answers every request."),
      settingsFields(),
    )),
  ];
}

/**
 * @param {AbortSignal} signal
 * @param {string} name
 */
async function one(signal, name) {
  /** @type {(signal: AbortSignal, endpoint?: string) => Promise<App>} */
  const read = async (signal, endpoint = "Status") => (await call(`app/${endpoint}`, { name }, signal)).service;
  const [stored, archive] = [await read(signal, "Get"), archiveInput()];
  const status = state(signal, read);
  const deploy = updater(stored, () => read(signal, "Get"), (request) => call("app/Update", { name, ...request }));
  /** @type {(values: Values, changed: Values) => Promise<void>} */
  const update = async (_, changed) => {
    const uploaded = await upload(name, archive);
    const code = Object.entries(changed).filter(([field]) => ["repo", "branch", "path", "source"].includes(field));
    await deploy(changed, uploaded ? { upload: uploaded } : Object.fromEntries(code.map(([field, value]) => [field, field === "path" ? value || "." : value])));
    archive.value = "";
    status.refresh();
    scrollTo(0, 0);
  };
  const isScript = !stored.repo && (stored.source || stored.version === 0);
  return [
    heading(name, "An app. Visitors get the current version until a new one has answered.", deleteButton("app", name)),
    status,
    card("Deploy", actionForm("Deploy", update,
      stored.repo && repoFields(stored),
      isScript && field("Script", editor("source", 16, stored.source), ""),
      field("Archive", archive, "A .tar or .tar.gz that replaces the app's source."),
      settingsFields(stored),
    )),
    logs(signal, "app", name),
    versions(signal, "app", name),
  ];
}

/** @param {App} [app] */
function repoFields(app) {
  return h("div.row",
    field("Repository", input({ name: "repo", value: app?.repo, placeholder: "github.com/example/site" }), ""),
    field("Branch", input({ name: "branch", value: app?.branch }), ""),
    field("Folder", input({ name: "path", value: app?.path }), ""),
  );
}

/** @returns {HTMLInputElement} */
const archiveInput = () => input({ type: "file", accept: ".tar,.gz,.tgz" });

/**
 * Uploads the chosen file and returns the upload's id, which is empty if no file is chosen.
 * @param {string} name
 * @param {HTMLInputElement} chooser
 */
async function upload(name, chooser) {
  const [file, id] = [chooser.files?.[0], randomHex(16)];
  if (!file) return "";
  if (file.size > ARCHIVE_BYTES_MAX) throw new Error("The archive may have at most 64 MiB.");
  for (let at = 0; at < file.size; at += PIECE_BYTES) {
    const piece = new Uint8Array(await file.slice(at, at + PIECE_BYTES).arrayBuffer());
    await call("app/Upload", { name, upload: id, at, content: btoa(Array.from(piece, (byte) => String.fromCharCode(byte)).join("")) });
  }
  return id;
}
