// Numbers and times for people. The API sends 64-bit integers as strings; all of these take both.

const short = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

export const count = (value) => Number(value).toLocaleString("en");
export const compact = (value) => short.format(Number(value));
export const plural = (value, noun) => `${count(value)} ${noun}${Number(value) === 1 ? "" : "s"}`;
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);
export const sum = (rows, field) => rows.reduce((total, row) => total + Number(row[field]), 0);

export const bytes = (value) => scaled(value, 1024, ["B", "KiB", "MiB", "GiB", "TiB"]);
export const micros = (value) => scaled(value, 1000, ["µs", "ms", "s"]);

function scaled(value, step, [unit, ...larger]) {
  if (value >= step && larger.length) return scaled(value / step, step, larger);
  return `${Number(Number(value).toFixed(value < 100 ? 1 : 0))} ${unit}`;
}

/** A moment in the reader's zone. The API's zero time, 1970, is `none`. */
export function moment(text, none = "–") {
  if (!(Date.parse(text) > 0)) return none;
  return new Date(text).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "medium", hourCycle: "h23" });
}

export const clock = (time) => new Date(time).toLocaleTimeString(undefined, { hourCycle: "h23" });
export const nodeName = (id) => `n${id}`;
export const groupName = (id) => (Number(id) === 0 ? "meta" : `g${id}`);
