// What an endpoint takes, answers and refuses.

import { h, prose } from "../lib/dom.js";
import { capital } from "../lib/format.js";
import { badge, card, table } from "../lib/widgets.js";

export function reference(endpoint) {
  const errors = endpoint.errors.map(({ code, reason }) => badge(`${code} ${reason}`));
  return [
    // The form explains a request's own fields; what is inside lists is explained only here.
    endpoint.fields.some((field) => field.fields) && fields("Request fields", endpoint.fields, ""),
    fields("Response fields", endpoint.reply_fields, endpoint.reply),
    errors.length > 0 && card("Errors specific to this endpoint", h("div.row.padded", errors)),
  ];
}

/** What a field means, and its limits. */
export const meaning = ({ doc, limits = [] }) => [capital(doc), ...limits].filter(Boolean).join(" · ");

function fields(label, list, note) {
  const columns = [["Field", (row) => h("code", row.path)], ["Type", (row) => row.type], ["Description", (row) => prose(meaning(row)), "wrap.wide"]];
  return card(label, table({ label, rows: flatten(list, ""), columns, none: "The response is an empty object." }), h("small", prose(note)));
}

function flatten(list, prefix) {
  return list.flatMap((field) => [{ ...field, path: prefix + field.name }, ...flatten(field.fields ?? [], `${prefix}${field.name}.`)]);
}
