// The sections for dates and time zones. `wasm/prelude/dates.js` reads them and describes their patterns.

import { readFileSync } from "node:fs";
import { interned } from "./numbers.mjs";

/** @typedef {Record<string, unknown[]>} Choices */

const WIDTHS = [undefined, "narrow", "short", "long"];
const DIGITS = [undefined, "numeric", "2-digit"];
const STYLES = [undefined, "full", "long", "medium", "short"];
const CYCLES = [undefined, "h12", "h23"];

// The order of these choices is that of the tables in the section, and must match the prelude's.
const DATE = { weekday: WIDTHS, era: WIDTHS, year: DIGITS, month: [...DIGITS, ...WIDTHS.slice(1)], day: DIGITS };
const TIME = {
  ...{ weekday: WIDTHS, hourCycle: CYCLES, hour: DIGITS, minute: DIGITS, second: DIGITS },
  ...{ fractionalSecondDigits: [undefined, 3], timeZoneName: [undefined, "short", "long", "shortOffset", "longOffset"] },
};

/** @type {(choices: Choices) => Record<string, any>[]} */
const combinations = (choices) =>
  Object.entries(choices).reduce(
    (all, [name, values]) => {
      return all.flatMap((options) => values.map((value) => ({ ...options, [name]: value })));
    },
    [{}],
  );

/** Each field has one digit here, so that padding shows. */
const SAMPLE = Date.UTC(2023, 0, 1, 4, 5, 6, 789);
const DAY = 86_400_000;

/** The times whose texts make up a field's table of names. */
const TABLES = new Map([
  ["month", Array.from({ length: 12 }, (_, month) => Date.UTC(2023, month))],
  ["weekday", Array.from({ length: 7 }, (_, day) => SAMPLE + day * DAY)],
  ["dayPeriod", Array.from({ length: 24 }, (_, hour) => Date.UTC(2023, 0, 1, hour, 5, 6))],
  ["era", [Date.UTC(-1000, 0), SAMPLE]],
]);

/** @param {string} locale */
export function dates(locale) {
  const [patterns, patternId] = interned();
  const [names, namesId] = interned();
  /** @type {Map<string, string>} */
  const seen = new Map();
  /** @param {Record<string, any>} options */
  const patternOf = (options) => {
    const format = new Intl.DateTimeFormat(locale, { ...options, timeZone: "UTC" });
    // Formats that agree on each day of the week, in seven months, have the same pattern.
    const signature = [0, 34, 68, 102, 136, 170, 204].map((days) => format.format(SAMPLE + days * DAY)).join();
    const key = `${signature} ${options.timeZoneName} ${!options.day} ${!options.hour}`;
    if (seen.has(key)) return /** @type {string} */ (seen.get(key));
    // A few of CLDR's patterns have the year of the week by mistake, and `formatToParts` would crash on them.
    if (/\b(20)?2[25]\b/.test(`${format.format(SAMPLE)} ${format.format(Date.UTC(2024, 11, 31))}`)) return "";
    const fields = format.formatToParts(SAMPLE).map(({ type, value }) => {
      // `format` has a plain space where `formatToParts` has a narrow one.
      if (type === "literal") return value.replaceAll("\u202f", " ");
      if (type === "timeZoneName") return `{${type}:0}`;
      const texts = TABLES.get(type)?.map((time) => format.formatToParts(time).find((part) => part.type === type)?.value);
      return `{${type}:${texts ? namesId(texts.map((text) => text?.replaceAll("\u202f", " "))) : [...value].length}}`;
    });
    seen.set(key, fields.join(""));
    return fields.join("");
  };
  const clock = { hour: "numeric", minute: "numeric" };
  const glue = [{ month: "long", weekday: "long" }, { month: "long" }, { month: "short" }, { month: "numeric" }].map((some) => {
    const date = { ...some, year: "numeric", day: "numeric" };
    return patternOf({ ...date, ...clock })
      .replace(patternOf(date), "{date}")
      .replace(patternOf(clock), "{time}");
  });
  if (!glue.every((pattern) => /^[^{]*(\{(date|time)\}[^{]*){2}$/.test(pattern)))
    throw new Error(`${locale} has the glue ${glue}`);
  /** @type {(options: Record<string, any>) => boolean} */
  const isUseful = ({ weekday, hourCycle, hour, minute, second, fractionalSecondDigits, timeZoneName }) =>
    (hour || minute || second || (weekday && timeZoneName)) && (hour || !hourCycle) && (second || !fractionalSecondDigits);
  const { calendar, numberingSystem, hourCycle } = new Intl.DateTimeFormat(locale, { hour: "numeric" }).resolvedOptions();
  if (calendar !== "gregory" && calendar !== "buddhist") throw new Error(`${locale} has the calendar ${calendar}`);
  return {
    ...{ calendar, numberingSystem, hourCycle, glue, patterns, names },
    date: combinations(DATE).map((options) => patternId(patternOf(options))),
    time: combinations(TIME).map((options) => (isUseful(options) ? patternId(patternOf(options)) : -1)),
    styles: combinations({ hourCycle: CYCLES, dateStyle: STYLES, timeStyle: STYLES }).map((one) => patternId(patternOf(one))),
  };
}

/** @type {(locale: string, timeZone: string, timeZoneName: any) => (time: number) => string} */
function namer(locale, timeZone, timeZoneName) {
  const format = new Intl.DateTimeFormat(locale, { timeZone, timeZoneName, hour: "numeric" });
  return (time) => format.formatToParts(time).find(({ type }) => type === "timeZoneName")?.value ?? "";
}

/**
 * Finds the names that each zone has had. A history maps an offset to a list of the Unix time from which it has had a
 * name, and that name's number or -1. `samples` has a zone and a time for each number.
 */
export function zoneHistories() {
  const { tz } = JSON.parse(readFileSync("node_modules/cldr-bcp47/bcp47/timezone.json", "utf8")).keyword.u;
  const zones = Object.values(tz).flatMap((zone) => `${zone._alias ?? ""} ${zone._iana ?? ""}`.split(" "));
  /** @type {Map<string, [string, number]>} */
  const samples = new Map();
  const histories = new Map();
  for (const zone of new Set(zones.filter((zone) => zone && !/Unknown|Factory/.test(zone)))) {
    const formats = ["longOffset", "long", "short"].map((/** @type {any} */ timeZoneName) => {
      return new Intl.DateTimeFormat("en", { timeZone: zone, timeZoneName, year: "numeric" });
    });
    /** @param {number} second */
    const stateAt = (second) => formats.map((format) => format.format(second * 1000).slice("2000, ".length)).join("|");
    /** @type {Record<string, number[][]>} */
    const history = {};
    /** @param {number} second @param {string} state */
    const record = (second, state) => {
      const [, sign = "+", hours = 0, minutes = 0] = /^GMT(?:([+-])(\d+):(\d+))?/.exec(state) ?? [];
      const isNamed = !/\|GMT[^|]*\|/.test(state);
      if (isNamed && !samples.has(state)) samples.set(state, [zone, second * 1000]);
      const names = (history[Number(`${sign}1`) * (Number(hours) * 3600 + Number(minutes) * 60)] ??= []);
      const id = isNamed ? [...samples.keys()].indexOf(state) : -1;
      if (id !== (names.at(-1)?.[1] ?? -1)) names.push([second, id]);
    };
    const step = 91 * 86_400;
    let state = stateAt(0);
    record(0, state);
    for (let second = step; second < Date.UTC(2029, 0) / 1000; second += step) {
      const next = stateAt(second);
      if (next === state) continue;
      // Only a name that replaces another at the same offset needs its exact time.
      let [before, after] = [second - step, second];
      while (next.split("|")[0] === state.split("|")[0] && after - before > 1) {
        const middle = Math.floor((before + after) / 2);
        if (stateAt(middle) === next) after = middle;
        else before = middle;
      }
      if (!samples.has(next) && !/\|GMT[^|]*\|/.test(next)) samples.set(next, [zone, second * 1000]);
      record(before + 1, (state = next));
    }
    histories.set(zone, history);
  }
  return { histories, samples: [...samples.values()] };
}

/** @param {string} locale @param {[string, number][]} samples */
export function zoneNames(locale, samples) {
  const digits = new Intl.NumberFormat(locale);
  /** @type {(zone: string, style: string) => string} */
  const offset = (zone, style) =>
    namer(
      locale,
      zone,
      style,
    )(SAMPLE)
      .replace(digits.format(30), "{minutes}")
      .replace(digits.format(0).repeat(2), "{minutes}")
      .replace(new RegExp(`${digits.format(0)}?${digits.format(9)}`), "{hours}");
  // These zones are 9 hours and 9.5 hours ahead of UTC, and as far behind.
  const zones = ["Asia/Tokyo", "Australia/Darwin", "Pacific/Gambier", "Pacific/Marquesas"];
  const styles = ["short", "long"].map((style) => ({
    names: samples.map(([zone, time]) => namer(locale, zone, style)(time)),
    offsets: zones.map((zone) => offset(zone, `${style}Offset`)),
    zero: namer(locale, "UTC", `${style}Offset`)(SAMPLE),
  }));
  return { short: styles[0], long: styles[1] };
}
