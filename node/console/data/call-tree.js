// One request: the waterfall of all that it caused, and the lines of code that threw.

import { call } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { micros, moment, nodeName, plural } from "../lib/format.js";
import { live } from "../lib/live.js";
import { indented, nested, timeline } from "../lib/spans.js";
import { badge, card, codeBlock, notice, stat, table } from "../lib/widgets.js";
import { addressBook } from "./addresses.js";
import { link } from "./grid.js";

/** @import { Column, Context, Row } from "./grid.js" */

const ERRORS_MAX = 5;
/** How many lines are shown on each side of the one that threw. */
const LINES_AROUND = 3;
/** A frame in the user's code, with its file and line. The runtime's own modules have a colon in their names. */
const FRAME = /^\s+at (?:.*\()?([^:(\n]+\.[cm]?[jt]s):(\d+)/m;

/** @param {number} code */
const tone = (code) => (code < 400 ? "good" : code < 500 ? "warn" : "bad");
/** @param {Row} row */
export const status = ({ code, reason }) => [badge(code, tone(code)), reason && [" ", h("code", reason)]];
/** @param {string} target Such as `function:hello`. */
export const targetName = (target) => target.replace(":", " ");
/** Returns the service and the name of a target's code, without the endpoint that it has served. @param {string} target */
const codeOf = (target) => target.split("/")[0].split(":");

/** @param {Row} span */
function nameOf({ kind, name, method, path, target }) {
  if (path) return `${method} ${path}`;
  if (kind === "message") return `${target.replace("actor:", "")}.${name}`;
  return kind === "code" ? targetName(name) : name;
}

/**
 * @param {Context} context
 * @param {string} id
 */
export function callTree(context, id) {
  const [users, scriptOf] = [addressBook(context), scripts(context)];
  // A workflow adds to the tree long after the response.
  return live(context.signal, 3000, async (/** @type {AbortSignal} */ signal) => {
    const { spans, unreachable, truncated, missing_scopes: scopes } = await call("account/ReadTrace", { account: context.caller.account, id }, signal);
    const rows = nested(spans.map((/** @type {Row} */ span) => ({ ...span, start: span.at })));
    const user = rows.find((span) => span.user)?.user;
    const [errors] = await Promise.all([errorCards(rows, scriptOf), users.load([user])]);
    const warnings = [
      unreachable.length > 0 && `The work on ${unreachable.map(nodeName).join(", ")} is missing, because there was no response.`,
      truncated && "The request caused more work than is kept, so some is missing.",
      scopes.length > 0 && `Log lines and errors are hidden, because your token lacks \`${scopes.join("`, `")}\`.`,
    ];
    const [root] = rows;
    return [
      warnings.map((text) => text && notice("warn", text, undefined)),
      root && h("div.stats.request",
        stat("Request", nameOf(root), targetName(root.target)),
        stat("Status", root.code, root.reason || (rows.some(({ code, kind }) => code >= (["call", "fetch"].includes(kind) ? 500 : 400)) && "Work that it caused has failed")),
        stat("Duration", micros(root.duration_us), moment(root.at)),
        stat("User", users.show(user), root.token && `Token ${root.token}`),
      ),
      errors,
      waterfall(rows),
    ];
  });
}

/** @param {Row[]} rows */
function waterfall(rows) {
  const { total, bar } = timeline(rows, (span) => tone(span.code));
  const line = (/** @type {Row} */ { level, text }) => h("div.log-line", h("small", level), " ", level === "error" ? text.split(/\n\s+at /)[0] : text);
  const details = (/** @type {Row} */ span) => [
    span.kind !== "code" && h("small", span.kind, " "),
    h("strong", nameOf(span)), " ",
    span.code >= 400 && [status(span), " "],
    h("small",
      span.rule ? rule({ ...span, endpoint: span.name }) : span.table,
      span.rows > 0 && ` · ${plural(span.rows, "row")} examined`,
    ),
    span.logs.map(line),
  ];
  /** @type {Column[]} */
  const columns = [
    ["Span", (span) => indented(span.depth, details(span)), "wrap.wide"],
    ["Node", (span) => nodeName(span.node)],
    ["Duration", (span) => micros(span.duration_us), "number"],
    ["Timeline", bar, "timeline"],
  ];
  const shown = table({ label: "Spans", rows, columns, key: (/** @type {Row} */ span) => span.span, none: "Nothing is kept of this request." });
  return card(`${plural(rows.length, "span")} in ${micros(total)}`, h("div.waterfall", shown));
}

/**
 * Returns a function that reads a target's script once. It gives nothing if the script is gone or may not be read.
 * @param {Context} context
 */
function scripts({ signal }) {
  /** @type {Map<string, Promise<Row | undefined>>} */
  const known = new Map();
  const read = async (/** @type {string[]} */ [service, name]) => {
    const reply = await call(`${service}/Describe`, service === "actor" ? { class: name } : { name }, signal);
    return { source: reply.source, ...(reply.class ?? reply[service]) };
  };
  return async (/** @type {string} */ target) => {
    if (/^(function|workflow|actor):/.test(target) && !known.has(target)) known.set(target, read(codeOf(target)).catch(() => undefined));
    return known.get(target);
  };
}

/**
 * Shows each error once, although every attempt of a step logs it.
 * @param {Row[]} rows
 * @param {(target: string) => Promise<Row | undefined>} scriptOf
 */
function errorCards(rows, scriptOf) {
  const errors = rows.flatMap((span) => span.logs.filter((/** @type {Row} */ line) => line.level === "error").map((/** @type {Row} */ { text }) => ({ span, text })));
  const distinct = Map.groupBy(errors, ({ span, text }) => `${span.target} ${text.match(/\n\s+at .*/s)?.[0].trim() ?? text}`);
  return Promise.all([...distinct.values()].slice(0, ERRORS_MAX).map(async ([{ span, text }]) => {
    const [, file, line] = text.match(FRAME) ?? [];
    const script = line ? await scriptOf(span.target) : undefined;
    // The frames of a bundle name files that the node does not have.
    const isOfScript = script?.source && (/^function\.[jt]s$/.test(file) || !script.source.includes("\n//# sourceMappingURL="));
    const title = `Error in ${span.kind === "code" ? "" : `${span.kind} `}${nameOf(span)}`;
    return card(title, [codeBlock(text.trimEnd()), isOfScript && excerpt(script, Number(line), span)], targetLink(span));
  }));
}

/** @param {Row} span */
function targetLink({ target, key }) {
  const [service, name] = codeOf(target);
  // The other pages show the account's own code, and not that of an installation.
  if (service.includes(".")) return link("Open the package", "services", service.split(".")[0]);
  if (key) return link(service === "workflow" ? "Open the run" : "Open the actor", `${service}s`, name, key);
  return name && link(`Open ${targetName(target)}`, `${service}s`, name);
}

/**
 * @param {Row} script
 * @param {number} line
 * @param {Row} span
 */
function excerpt({ source, updated, version }, line, span) {
  if (source.includes("sourceMappingURL=data:")) return null;
  if (Date.parse(updated) > Date.parse(span.at)) return h("p.excerpt.padded.muted", "The code has changed since this request, so it is not shown.");
  const first = Math.max(1, line - LINES_AROUND);
  /** @type {string[]} */
  const lines = source.split(/\r?\n/).slice(first - 1, line + LINES_AROUND);
  const shown = lines.map((text, at) => h(first + at === line ? "mark.bad" : "span", `${String(first + at).padStart(4)}  ${text.slice(0, 400)}`));
  return h("div.excerpt", h("small", `Line ${line} of the version in use (${version})`), codeBlock(shown));
}

/**
 * Links to the place where the rule that refused a call can be read and tried.
 * @param {Row} refused
 */
export function rule({ endpoint, rule, table, user }) {
  const [service] = endpoint.split(".");
  /** @type {(text: string, ...path: string[]) => unknown} */
  const link = (text, ...path) => h("a", { href: href(...path) }, text);
  if (rule.startsWith("fields.")) return link(`Protected field ${rule.slice("fields.".length)} of ${table}`, "tables", table, "schema");
  if (service === "db") return link(`The ${rule} rule of ${table}`, "tables", table, "rules", user);
  if (service === "search") return link(`The ${rule} rule of ${table}`, "search", table);
  const page = service === "image" ? "pictures" : "files";
  return link(`The ${rule} rules for ${page}`, page);
}
