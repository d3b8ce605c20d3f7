// `Intl.Collator`.
//
// A locale's `order` lists *units* of text in their order, each followed by U+0083. A unit is a character or one of the
// `contractions`, such as Czech "ch". U+0080 comes before a new letter, U+0081 before a new accent of it, and U+0082 before
// a new case or other variant of that. `expansions` has the characters that count as several, such as "ß". A character
// that is not listed comes last, by its code point.

import { choice, choose, only, optionsOf, refuse, section } from "./locales.js";

/** A collator remembers the keys of this many texts, because sorting compares each many times. */
const KEYS_MAX = 20_000;
/** The lowest weight. Those below it separate the levels of a key. */
const COMMON = "\x01";

/**
 * Returns a unit's weights for its letter, its accent and its variant. Each is empty if the unit is ignored at that level.
 * @type {(table: any, unit: string) => string[]}
 */
function weigh(table, unit) {
  const { order, expansions } = table;
  if (Object.hasOwn(expansions, unit)) {
    const [text, isAccented] = expansions[unit];
    const [letters, accents, variants] = merge([...text].map((part) => weigh(table, part)));
    return [letters, isAccented ? `${accents.slice(0, -1)}\uffff` : accents, `${variants}\uffff`];
  }
  if (unit >= "\x80" && unit <= "\x83") return ["", "", ""];
  const first = order.indexOf(`\x82${unit}\x83`);
  const at = first < 0 ? order.indexOf(`\x83${unit}\x83`) : first;
  if (at < 0) {
    const [parts, point] = [[...unit.normalize("NFD")], unit.codePointAt(0) ?? 0];
    if (parts.length > 1) return merge(parts.map((part) => weigh(table, part)));
    return [String.fromCharCode(0xf000 + (point >> 12), 1 + (point & 0xfff)), COMMON, COMMON];
  }
  const [letter, accent, variant] = ["\x80", "\x81", "\x82"].map((mark) => order.lastIndexOf(mark, at));
  if (variant === 2) return ["", "", ""];
  const weights = [letter, accent - letter, variant - accent].map((weight) => String.fromCharCode(weight));
  return letter ? weights : ["", weights[1], weights[2]];
}

/** @type {(all: string[][]) => string[]} */
const merge = (all) => [0, 1, 2].map((level) => all.map((weights) => weights[level]).join(""));

export class Collator {
  #options;
  #table;
  #units;
  /** @type {Map<string, string>} */
  #keys = new Map();
  /** @type {((a: unknown, b: unknown) => number) | undefined} */
  #compare;

  /** @param {unknown} [locales] @param {unknown} [given] */
  constructor(locales, given) {
    const [{ locale, data, keywords }, options] = [choose(locales), optionsOf(given)];
    this.#table = section(`${data}/collation`) ?? refuse(`the order of text in ${locale}`);
    this.#table.weights ??= new Map();
    only("collation", options.collation ?? keywords.co, "default");
    const usage = choice(options, "usage", ["sort", "search"]);
    if (usage === "search" && !data.startsWith("en")) refuse(`the usage search in ${locale}`);
    const caseFirst = options.caseFirst ?? keywords.kf ?? this.#table.caseFirst;
    this.#options = {
      ...{ locale, usage, sensitivity: choice(options, "sensitivity", ["variant", "base", "accent", "case"]) },
      ...{ ignorePunctuation: Boolean(options.ignorePunctuation), collation: "default" },
      numeric: Boolean(options.numeric ?? (keywords.kn === "" || keywords.kn === "true")),
      caseFirst: choice({ caseFirst }, "caseFirst", ["false", "upper", "lower"]),
    };
    this.#units = new RegExp([...(this.#options.numeric ? ["\\d+"] : []), ...this.#table.contractions, "."].join("|"), "gsu");
  }

  resolvedOptions() {
    return { ...this.#options };
  }

  /** @param {string} unit */
  #weights(unit) {
    const table = this.#table;
    if (this.#options.numeric && /^\d/.test(unit)) {
      const digits = unit.replace(/^0+(?=\d)/, "");
      return [weigh(table, "0")[0] + String.fromCharCode(Math.min(digits.length, 0xffff)) + digits, COMMON, COMMON];
    }
    if (!table.weights.has(unit)) table.weights.set(unit, weigh(table, unit));
    return table.weights.get(unit);
  }

  /**
   * Returns a string whose code units have the order of the text.
   * @param {string} text
   */
  #key(text) {
    const { sensitivity, ignorePunctuation, caseFirst } = this.#options;
    const kept = ignorePunctuation ? text.replace(/[\p{P}\s]/gu, "") : text;
    const needsCases = sensitivity === "case" || caseFirst !== this.#table.caseFirst;
    let [letters, accents, cases, variants] = ["", "", "", ""];
    for (const unit of kept.normalize().match(this.#units) ?? []) {
      const weights = this.#weights(unit);
      letters += weights[0];
      accents += weights[1];
      variants += weights[2];
      if (needsCases) cases += ((unit !== unit.toLowerCase()) === (caseFirst === "upper") ? "a" : "b").repeat(weights[0].length);
    }
    if (sensitivity === "base") return letters;
    if (sensitivity === "variant") return `${letters}\0${accents}\0${cases}\0${variants}`;
    return `${letters}\0${sensitivity === "case" ? cases : accents}`;
  }

  /** @param {string} text */
  #keyOf(text) {
    let key = this.#keys.get(text);
    if (this.#keys.size === KEYS_MAX) this.#keys.clear();
    if (key === undefined) this.#keys.set(text, (key = this.#key(text)));
    return key;
  }

  get compare() {
    return (this.#compare ??= (a, b) => {
      const first = this.#keyOf(`${a}`);
      const second = this.#keyOf(`${b}`);
      return first < second ? -1 : first > second ? 1 : 0;
    });
  }
}
