// Stacked bars over time. The SVG stretches to its box; the labels are HTML, so they never do.

import { h } from "./dom.js";
import { compact } from "./format.js";

/** `points` have a `label` and a number under each key of `series`, which are `[key, name, tone]`. Unless they are stacked, each covers the one before. */
export function chart({ label, points, series, format = compact, isStacked = true }) {
  const add = isStacked ? (one, other) => one + other : Math.max;
  const peak = Math.max(0, ...points.map((point) => series.reduce((total, [key]) => add(total, point[key] ?? 0), 0)));
  const top = roundUp(peak);
  const bar = (point, index) => {
    let y = 100;
    return series.filter(([key]) => point[key] > 0).map(([key, name, tone]) => {
      const height = (100 * point[key]) / top;
      y = (isStacked ? y : 100) - height;
      return h(`rect.${tone}`, { x: index + 0.12, width: 0.76, y, height }, h("title", `${point.label} · ${name}: ${format(point[key])}`));
    });
  };
  const grid = [0, 50, 100].map((y) => h("line", { x1: 0, x2: points.length, y1: y, y2: y }));
  const frame = { viewBox: `0 0 ${points.length} 100`, preserveAspectRatio: "none", role: "img" };
  return h("div.chart",
    h("div.y", { "aria-hidden": "true" }, [top, top / 2, 0].map((value) => h("span", format(value)))),
    h("svg", { ...frame, "aria-label": `${label}, at most ${format(peak)}` }, grid, points.map(bar)),
    h("div.x", [0, points.length >> 1, -1].map((index) => h("span", points.at(index).label))),
    h("div.legend", series.map(([, name, tone]) => h("span", h(`i.swatch.${tone}`), name))),
  );
}

/** The next round number whose half is a whole one. */
function roundUp(value) {
  const magnitude = 10 ** Math.floor(Math.log10(Math.max(value, 1)));
  return [2, 4, 6, 8, 10].map((step) => step * magnitude).find((top) => top >= value);
}
