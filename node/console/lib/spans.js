// The order and the timeline of a waterfall of spans.
/// <reference lib="es2024.collection" />

import { h } from "./dom.js";
import { micros } from "./format.js";

/** @typedef {Record<string, any>} Span It has `span`, `parent`, `start` and `duration_us`. */

const INDENTS_MAX = 12;

/**
 * `Date` ends at milliseconds, and most spans are shorter.
 * @param {Span} span
 */
function startMicros({ start }) {
  const [fraction = ""] = start.match(/\.\d+/) ?? [];
  return Date.parse(start.replace(fraction, "")) * 1000 + Number(fraction) * 1e6;
}

/**
 * Puts each span below its parent, and adds its `depth`. One whose parent is missing stands at the top.
 * @param {Span[]} spans
 */
export function nested(spans) {
  const known = new Set(spans.map(({ span }) => span));
  const children = Map.groupBy(spans, ({ parent }) => (known.has(parent) ? parent : null));
  /** @type {(parent: string | null, depth: number) => Span[]} */
  const below = (parent, depth) => (children.get(parent)?.splice(0) ?? []).flatMap((one) => [{ ...one, depth }, ...below(one.span, depth + 1)]);
  return below(null, 0);
}

/** @type {(depth: number, content: unknown) => unknown} */
export const indented = (depth, content) => (depth ? h("div.indented", indented(Math.min(depth, INDENTS_MAX) - 1, content)) : content);

/**
 * Returns the microseconds that the spans cover, and a function that draws the bar of one.
 * @param {Span[]} spans
 * @param {(span: Span) => string} toneOf
 */
export function timeline(spans, toneOf) {
  const first = Math.min(...spans.map(startMicros));
  const total = Math.max(1, ...spans.map((span) => startMicros(span) - first + Number(span.duration_us)));
  const percent = (/** @type {number} */ time) => `${(99.5 * time) / total}%`;
  const bar = (/** @type {Span} */ span) => h("svg.span", { role: "img", "aria-label": `starts after ${micros(startMicros(span) - first)}` },
    h(`rect.${toneOf(span)}`, { x: percent(startMicros(span) - first), width: percent(Math.max(span.duration_us, total / 200)), height: "100%", rx: 3 }));
  return { total, bar };
}
