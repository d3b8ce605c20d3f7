// What the classes of `Intl` share: the choice of a locale, its data from the host, and the reading of options.

import { host } from "./host.js";

/** @typedef {Record<string, any>} Options */
/** @typedef {{ locale: string, data: string, keywords: Record<string, string> }} Chosen `data` names its sections. */

/** @type {Map<string, any>} */
const sections = new Map();

/**
 * Returns a section of the host's data, or null if there is none with this name.
 * @param {string} name
 */
export function section(name) {
  if (!sections.has(name)) sections.set(name, JSON.parse(host("locale", "", name) ?? "null"));
  return sections.get(name);
}

/** @type {(what: string) => never} */
export const refuse = (what) => {
  throw new RangeError(`${what} is not supported by Intl in Commons`);
};

const TAG =
  /^([a-z]{2,3}|[a-z]{5,8})(?:-([a-z]{4}))?(?:-([a-z]{2}|\d{3}))?((?:-(?:[a-z\d]{5,8}|\d[a-z\d]{3}))*)((?:-[a-wyz\d](?:-[a-z\d]{2,8})+)*(?:-x(?:-[a-z\d]{1,8})+)?)$/;
const RENAMED = new Map([
  ["iw", "he"],
  ["in", "id"],
  ["tl", "fil"],
  ["mo", "ro"],
]);

/** @param {unknown} tag */
export function parseTag(tag) {
  if (typeof tag !== "string" && (typeof tag !== "object" || tag === null)) throw new TypeError("a locale must be a string");
  const match = TAG.exec(`${tag}`.toLowerCase());
  if (!match) throw new RangeError(`Incorrect locale information provided: ${tag}`);
  const [language, region] = [RENAMED.get(match[1]) ?? match[1], match[3]?.toUpperCase()];
  const script = match[2] && match[2][0].toUpperCase() + match[2].slice(1);
  const unicode = /-u((?:-[a-z\d]{2,8})+)/.exec(match[5].split("-x-")[0])?.[1] ?? "";
  const pairs = [...unicode.matchAll(/-([a-z\d]{2})\b((?:-[a-z\d]{3,8})*)/g)].map(([, key, value]) => [key, value.slice(1)]);
  const baseName = [language, script, region].filter(Boolean).join("-") + match[4];
  return { language, script, region, baseName, tag: baseName + match[5], keywords: Object.fromEntries(pairs) };
}

/** @type {(locales: any) => string[]} */
export function getCanonicalLocales(locales = []) {
  if (locales === null) throw new TypeError("locales must not be null");
  const list = typeof locales === "string" || locales.baseName ? [locales] : Array.from(locales);
  return [...new Set(list.map((tag) => parseTag(tag).tag))];
}

/**
 * A region for which CLDR has nothing of its own gets the language's data. One whose data we lack is not supported.
 * @type {(tag: string) => Chosen | undefined}
 */
function lookUp(tag) {
  const { language, script, region, keywords } = parseTag(tag);
  const tags = language.length <= 3 ? section(language) : null;
  const stem = script ? `${language}-${script}` : language;
  const locale = tags?.[`${stem}-${region}`] === undefined ? stem : `${stem}-${region}`;
  return tags?.[locale] ? { locale, data: tags[locale], keywords } : undefined;
}

/** @type {(locales: unknown) => string[]} */
export const supportedLocalesOf = (locales) => getCanonicalLocales(locales).filter(lookUp);

/**
 * Returns the first supported locale. Unlike the standard, it does not fall back to English if there is none.
 * @type {(locales: unknown) => Chosen}
 */
export function choose(locales) {
  const tags = locales === undefined ? [] : getCanonicalLocales(locales);
  // "default" is a common way to name no locale, which works in browsers because they fall back.
  if (tags.every((tag) => tag === "default")) return { locale: "en-US", data: "en", keywords: {} };
  return tags.map(lookUp).find(Boolean) ?? refuse(`the locale ${tags.join(", ")}`);
}

/** @type {(options: unknown) => Options} */
export function optionsOf(options = {}) {
  if (options === null) throw new TypeError("options must not be null");
  return Object(options);
}

/** @type {(options: Options, name: string, allowed: unknown[]) => any} The first allowed value is the default. */
export function choice(options, name, allowed) {
  const value = options[name] === undefined ? allowed[0] : `${options[name]}`;
  if (!allowed.includes(value)) throw new RangeError(`Value ${value} out of range for the option ${name}`);
  return value;
}

/** @type {(options: Options, name: string, min: number, max: number) => number | undefined} */
export function count(options, name, min, max) {
  if (options[name] === undefined) return undefined;
  if (!(options[name] >= min && options[name] <= max)) throw new RangeError(`${name} value is out of range`);
  return Math.floor(options[name]);
}

/**
 * Refuses a calendar, numbering system or collation other than the locale's own.
 * @type {(what: string, wanted: unknown, own: string) => void}
 */
export function only(what, wanted, own) {
  if (wanted !== undefined && `${wanted}` !== own) refuse(`the ${what} ${wanted} in this locale`);
}

/** @type {(data: string, text: string) => string} */
export function localDigits(data, text) {
  const { digits } = section(`${data}/numbers`);
  return digits[0] === "0" ? text : text.replace(/\d/g, (digit) => digits[digit]);
}

/** @type {(parts: { value: string }[]) => string} */
export const joined = (parts) => parts.map(({ value }) => value).join("");

/** @type {(options: Options) => Options} */
export const defined = (options) => Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
