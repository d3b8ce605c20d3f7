// `Intl.DateTimeFormat`. The host has the offsets of time zones.
//
// A locale has a pattern for each combination of options, such as `{month:3} {day:1}, {year:4}`. The number is that of a
// table of names for the fields that have names, and otherwise the least number of digits.

import { host } from "./host.js";
import { choice, choose, count, defined, joined, localDigits, only, optionsOf, refuse, section } from "./locales.js";
import { INTERNAL } from "./webidl.js";

/** @typedef {import("./locales.js").Options} Options */

const WIDTHS = [undefined, "narrow", "short", "long"];
const DIGITS = [undefined, "numeric", "2-digit"];
const STYLES = [undefined, "full", "long", "medium", "short"];
const CYCLES = [undefined, "h12", "h23"];

// The order of these choices is that of the locale's tables.
const DATE = { weekday: WIDTHS, era: WIDTHS, year: DIGITS, month: [...DIGITS, ...WIDTHS.slice(1)], day: DIGITS };
const TIME = {
  ...{ weekday: WIDTHS, hourCycle: CYCLES, hour: DIGITS, minute: DIGITS, second: DIGITS },
  ...{ hasFraction: [false, true], timeZoneName: [undefined, "short", "long", "shortOffset", "longOffset"] },
};

const DEFAULTS = { date: ["year", "month", "day"], time: ["hour", "minute", "second"] };
const UTC = /^(Etc\/)?(UTC|UCT|GMT([+-]?0)?|Greenwich|Universal|Zulu)$/;
/** The host has offsets up to the year 9999, and the calendar repeats every 400 years. */
const [SECOND_MAX, CYCLE_SECONDS] = [253e9, 146_097 * 86_400];
const BUDDHIST_YEARS = 543;

/** @type {(choices: Record<string, unknown[]>, options: Options) => number} */
const position = (choices, options) =>
  Object.entries(choices).reduce((at, [name, values]) => at * values.length + values.indexOf(options[name]), 0);

/**
 * Returns a zone's proper name, and its offset in seconds at a Unix time.
 * @type {(zone: string, second: number) => [string, number]}
 */
function zoneAt(zone, second) {
  if (zone === "UTC") return [zone, 0];
  const [, sign, hours, minutes = "00"] = /^([+-])([01]\d|2[0-3])(?::?([0-5]\d))?$/.exec(zone) ?? [];
  if (sign) return [`${sign}${hours}:${minutes}`, Number(`${sign}60`) * (Number(hours) * 60 + Number(minutes))];
  const cycles = Math.max(Math.ceil((second - SECOND_MAX) / CYCLE_SECONDS), 0);
  const found = host("zone", JSON.stringify([zone, Math.max(second - cycles * CYCLE_SECONDS, -SECOND_MAX)]));
  if (found === undefined) throw new RangeError(`Invalid time zone specified: ${zone}`);
  return JSON.parse(found);
}

/** @type {(data: string, style: string, zone: string, second: number, offset: number) => string} */
function zoneName(data, style, zone, second, offset) {
  const { names, offsets, zero } = section(`${data}/zoneNames`)[style.replace("Offset", "")];
  /** @type {number[][]} */
  const history = (!style.endsWith("Offset") && section(`zones/${zone}`)?.[offset]) || [];
  const name = names[history.filter(([since]) => since <= second || zone === "UTC").at(-1)?.[1] ?? -1];
  if (name || offset === 0) return name ?? zero;
  if (offset % 60) refuse("the name of a time zone's local mean time");
  const [hours, minutes] = [Math.floor(Math.abs(offset) / 3600), (Math.abs(offset) / 60) % 60];
  const text = offsets[(offset < 0 ? 2 : 0) + (minutes ? 1 : 0)]
    .replace("{hours}", `${hours}`.padStart(style.startsWith("long") ? 2 : 1, "0"))
    .replace("{minutes}", `${minutes}`.padStart(2, "0"));
  return localDigits(data, text);
}

/**
 * Returns the options that select fields. Unless one of the `required` kind is among them, the `defaults` are added.
 * @param {Options} options @param {string} required @param {string[]} defaults
 */
function readFields(options, required, defaults) {
  if (options.dayPeriod !== undefined) refuse("the option dayPeriod");
  if (/Generic$/.test(options.timeZoneName)) refuse(`the timeZoneName ${options.timeZoneName}`);
  /** @type {Options} */
  const fields = { fractionalSecondDigits: count(options, "fractionalSecondDigits", 1, 3) };
  for (const [name, values] of Object.entries({ ...DATE, ...TIME })) {
    if (name !== "hourCycle" && name !== "hasFraction") fields[name] = choice(options, name, values);
  }
  const [dateStyle, timeStyle] = [choice(options, "dateStyle", STYLES), choice(options, "timeStyle", STYLES)];
  if (dateStyle || timeStyle) {
    const other = Object.keys(defined(fields))[0];
    if (other) throw new TypeError(`Can't set option ${other} when dateStyle or timeStyle is used`);
    if (required === "date" && timeStyle) throw new TypeError("Invalid option: timeStyle");
    if (required === "time" && dateStyle) throw new TypeError("Invalid option: dateStyle");
    return { dateStyle, timeStyle };
  }
  const hasDate = required !== "time" && (fields.weekday || DEFAULTS.date.some((name) => fields[name]));
  const hasTime = required !== "date" && (fields.fractionalSecondDigits || DEFAULTS.time.some((name) => fields[name]));
  if (!hasDate && !hasTime) for (const name of defaults) fields[name] = "numeric";
  return fields;
}

/** @type {(dates: any, fields: Options, hourCycle?: string) => string} */
function patternOf({ patterns, date, time, styles, glue }, fields, hourCycle) {
  if (fields.dateStyle || fields.timeStyle) {
    return patterns[styles[position({ hourCycle: CYCLES, dateStyle: STYLES, timeStyle: STYLES }, { ...fields, hourCycle })]];
  }
  const hasDay = fields.era || DEFAULTS.date.some((name) => fields[name]);
  const hasClock = fields.fractionalSecondDigits || DEFAULTS.time.some((name) => fields[name]);
  const hasGap = fields.fractionalSecondDigits
    ? !fields.second || !fields.minute
    : fields.hour && fields.second && !fields.minute;
  if (hasGap) refuse("a time that leaves out the minute or the second between its fields");
  const day = patterns[date[position(DATE, fields)]] || refuse("this combination of fields in this locale");
  if (!hasClock && !fields.timeZoneName) return day;
  const own = { weekday: hasDay ? undefined : fields.weekday, hourCycle: fields.hour && hourCycle };
  const id = time[position(TIME, { ...fields, ...own, hasFraction: Boolean(fields.fractionalSecondDigits) })];
  const clock = hasClock || !hasDay ? patterns[id] : "{timeZoneName:0}";
  if (!hasDay) return clock;
  if (!DEFAULTS.date.some((name) => fields[name])) refuse("an era without a date");
  const length = fields.month === "long" ? (fields.weekday ? 0 : 1) : fields.month === "short" ? 2 : 3;
  return glue[length].replace("{date}", day).replace("{time}", clock);
}

export class DateTimeFormat {
  #data;
  #resolved;
  /** The pattern's literal text, fields and their numbers, in turn. */
  #pieces;
  /** @type {((date?: unknown) => string) | undefined} */
  #format;

  /** @param {unknown} [locales] @param {unknown} [given] @param {[symbol, string, string[]] | []} internal */
  constructor(locales, given, ...internal) {
    const [, required = "any", defaults = DEFAULTS.date] = internal[0] === INTERNAL ? internal : [];
    const [{ locale, data, keywords }, options] = [choose(locales), optionsOf(given)];
    const dates = section(`${data}/dates`);
    const { calendar, numberingSystem } = dates;
    only("calendar", options.calendar ?? keywords.ca, calendar);
    only("numbering system", options.numberingSystem ?? keywords.nu, numberingSystem);
    let cycle = choice({ hourCycle: options.hourCycle ?? keywords.hc }, "hourCycle", [...CYCLES, "h11", "h24"]);
    if (options.hour12 !== undefined) cycle = options.hour12 ? (data === "ja" ? "h11" : "h12") : "h23";
    const [zone] = zoneAt(options.timeZone === undefined ? "UTC" : `${options.timeZone}`, 0);
    const fields = readFields(options, required, defaults);
    this.#data = data;
    this.#pieces = patternOf(dates, fields, cycle && (cycle < "h2" ? "h12" : "h23")).split(/\{(\w+):(\d+)\}/);
    const hourCycle = this.#pieces.includes("hour") ? (cycle ?? dates.hourCycle) : undefined;
    const timeZone = UTC.test(zone) ? "UTC" : zone;
    /** @type {Options} */
    const resolved = { locale, calendar, numberingSystem, timeZone, hourCycle, hour12: hourCycle && hourCycle < "h2", ...fields };
    this.#resolved = resolved;
  }

  resolvedOptions() {
    const resolved = defined(this.#resolved);
    for (const name of ["month", "day", ...DEFAULTS.time].filter((name) => DIGITS.includes(resolved[name] ?? null))) {
      const number = this.#pieces[this.#pieces.indexOf(name) + 1];
      const width = name === "month" ? section(`${this.#data}/dates`).names[number][0].length : Number(number);
      resolved[name] = width === 2 ? "2-digit" : "numeric";
    }
    return resolved;
  }

  get format() {
    return (this.#format ??= (date) => joined(this.formatToParts(date)));
  }

  /** @param {unknown} date */
  formatToParts(date = Date.now()) {
    const time = new Date(Number(date)).getTime();
    if (Number.isNaN(time)) throw new RangeError("Invalid time value");
    const { timeZone, hourCycle, calendar, timeStyle, timeZoneName, fractionalSecondDigits } = this.#resolved;
    const second = Math.floor(time / 1000);
    const [, offset] = zoneAt(timeZone, second);
    const local = new Date(time + offset * 1000);
    if (Number.isNaN(local.getTime())) throw new RangeError("Invalid time value");
    const [year, hour, { names }] = [local.getUTCFullYear(), local.getUTCHours(), section(`${this.#data}/dates`)];
    if (calendar === "buddhist" && year < 1583) refuse("a Buddhist date before the Gregorian calendar");
    /** @type {Record<string, number>} */
    const named = { month: local.getUTCMonth(), weekday: local.getUTCDay(), dayPeriod: hour, era: Number(year > 0) };
    /** @type {Record<string, number>} */
    const numbered = {
      year: calendar === "buddhist" ? year + BUDDHIST_YEARS : year > 0 ? year : 1 - year,
      hour: hourCycle === "h12" ? hour % 12 || 12 : hourCycle === "h11" ? hour % 12 : hourCycle === "h24" ? hour || 24 : hour,
      ...{ day: local.getUTCDate(), minute: local.getUTCMinutes(), second: local.getUTCSeconds() },
    };
    /** @type {(type: string, number: number) => string} */
    const text = (type, number) => {
      if (type in named) return names[number][named[type]];
      if (type === "timeZoneName") {
        return zoneName(this.#data, timeZoneName ?? (timeStyle === "full" ? "long" : "short"), timeZone, second, offset);
      }
      const digits = type === "fractionalSecond" ? `${1000 + local.getUTCMilliseconds()}` : `${numbered[type]}`;
      if (type === "fractionalSecond") return localDigits(this.#data, digits.slice(1, 1 + fractionalSecondDigits));
      return localDigits(this.#data, number === 2 ? digits.padStart(2, "0").slice(-2) : digits);
    };
    const [parts, pieces] = [/** @type {{ type: string, value: string }[]} */ ([]), this.#pieces];
    for (let n = 0; n < pieces.length; n += 3) {
      if (pieces[n]) parts.push({ type: "literal", value: pieces[n] });
      if (pieces[n + 1]) parts.push({ type: pieces[n + 1], value: text(pieces[n + 1], Number(pieces[n + 2])) });
    }
    return parts;
  }

  formatRange() {
    refuse("formatRange");
  }

  formatRangeToParts() {
    refuse("formatRangeToParts");
  }
}

/** @type {(kind: "date" | "time" | "any") => (locales?: unknown, options?: unknown) => DateTimeFormat} */
export const formatOfDates = (kind) => (locales, options) =>
  new DateTimeFormat(locales, options, INTERNAL, kind, kind === "any" ? Object.values(DEFAULTS).flat() : DEFAULTS[kind]);
