// Moves the bytes of files and pictures between the browser and the node.

import { h } from "../lib/dom.js";
import { requireDone } from "../lib/forms.js";
import { field, input } from "../lib/widgets.js";
import { ask } from "./dialogs.js";

/** @import { Values } from "./grid.js" */

/**
 * Returns a service's link as an address on this node. Links begin with the cluster's public URL, which the page's
 * Content-Security-Policy may not allow, and every node serves them.
 * @param {string} link
 */
export function onThisNode(link) {
  const { pathname, search } = new URL(link);
  return `${location.origin}${pathname}${search}`;
}

/**
 * @param {Blob} blob
 * @returns {Promise<string>}
 */
export function toBase64(blob) {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).replace(/^.*,/, ""));
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(blob);
  });
}

/**
 * Saves what is at `url` as a file. The console never displays a user's document.
 * @param {string} url
 * @param {string} name
 */
export const download = (url, name) => h("a", { href: url, download: name.split("/").at(-1) }).click();

/**
 * Asks for files and uploads them one by one. It goes on after a refusal, and a second attempt skips those that have arrived.
 * @param {string} title
 * @param {string} accept The media types that the file chooser offers.
 * @param {unknown[]} fields
 * @param {(file: File, values: Values) => Promise<unknown>} upload
 * @param {() => void} changed
 */
export function askToUpload(title, accept, fields, upload, changed) {
  /** @type {HTMLInputElement} */
  const chooser = input({ type: "file", multiple: true, required: true, accept });
  const [status, done] = [h("small", { role: "status" }), new Set()];
  ask(title, "Upload", [field("Files", chooser), fields, status], async (values) => {
    const files = Array.from(chooser.files ?? []).filter((file) => !done.has(file));
    const results = [];
    // Closing the dialog stops the upload after the current file.
    for (const file of files) {
      if (!chooser.isConnected) break;
      status.textContent = `Uploading ${file.name}…`;
      results.push({ item: file.name, problem: await upload(file, values).then(() => void done.add(file), (error) => error.message) });
    }
    status.textContent = "";
    changed();
    requireDone(results);
  });
}
