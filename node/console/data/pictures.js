// The pictures that `image` stores.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { bytes, moment } from "../lib/format.js";
import { badge, button, codeBlock, copyButton, field, heading, input } from "../lib/widgets.js";
import { askToDelete, attempt, tell } from "./dialogs.js";
import { cell, filterField, grid } from "./grid.js";
import { editPrefixRules } from "./rules.js";
import { askToUpload, download, onThisNode, toBase64 } from "./transfer.js";

/** @import { Context, Row } from "./grid.js" */

/** Larger pictures are shown in a list only if the node may scale them down. */
const THUMBNAIL_BYTES_MAX = 2 << 20;

/** @param {Context} context */
export function pictures({ signal }) {
  const list = grid(signal, {
    label: "Pictures",
    filters: [filterField("Name begins with", "prefix")],
    load: (request, signal) => call("image/List", request, signal).then(({ images: rows, cursor }) => ({ rows, cursor })),
    columns: [
      ["Picture", thumbnail],
      ["Name", (row) => cell(row.name)],
      ["Visibility", ({ details }) => (details.private ? badge("Private") : badge("Public", "info"))],
      ["Pixels", ({ details }) => `${details.width} × ${details.height}`, "number"],
      ["Size", (row) => bytes(row.size), "number"],
      ["Stored", (row) => moment(row.created)],
    ],
    key: (row) => row.name,
    actions: (row) => [
      ["View", () => view(row)],
      ["Download", () => download(onThisNode(row.url), row.name)],
      ["Delete", () => askToDelete(row.name, "The picture is deleted, and its links stop working.", () =>
        call("image/Delete", { url: row.url }).then(list.refresh))],
    ],
    none: "There are no pictures yet. Add one with “Upload”, or call `image.Upload`.",
  });
  const fields = [
    h("p.muted", "A picture replaces a stored one that has the same name, and keeps its visibility and its variants."),
    field("Public", input({ name: "public", type: "checkbox" }), "Anybody who has its URL can see a public picture."),
  ];
  return [
    heading("Pictures", "The pictures that `image` stores.",
      button("Rules", attempt(() => editPrefixRules("image", "pictures"))),
      button("Upload", () => askToUpload("Upload pictures", "image/*", fields, upload, list.refresh), "primary"),
    ),
    h("div.card", list),
  ];
}

/** @param {Row} picture */
export function thumbnail({ url, size, details }) {
  if (!details.variants && Number(size) > THUMBNAIL_BYTES_MAX) return h("span.thumbnail", "Large");
  const scaled = details.variants ? `${url.includes("?") ? "&" : "?"}w=160&h=160&fit=cover` : "";
  return h("img.thumbnail", { loading: "lazy", alt: "", src: onThisNode(url) + scaled });
}

/** @param {Row} picture */
function view({ name, url, details }) {
  const address = codeBlock(url);
  tell(name, [
    h("img.picture", { src: onThisNode(url), alt: name }),
    address,
    h("div.row", copyButton(address), details.private && h("small", "This link is valid for up to an hour.")),
  ]);
}

/**
 * @param {File} file
 * @param {Row} values
 */
async function upload(file, values) {
  const { images: [first] } = await call("image/List", { prefix: file.name, limit: 1 });
  const { private: isPrivate = !values.public, variants } = first?.name === file.name ? first.details : {};
  await call("image/Upload", { name: file.name, base64: await toBase64(file), private: isPrivate, variants });
}
