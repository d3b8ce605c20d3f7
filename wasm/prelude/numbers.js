// `Intl.NumberFormat` and `Intl.PluralRules`.
//
// A *template* lists the parts of a text, separated by `|`: `#` for the number, `c` for the currency, and otherwise a code
// of `TYPES` and the part's text. A *form* has the templates for no sign, minus and plus, the separators of groups and of
// the fraction, and the size of the groups before the last.

import { decimalOf, magnitudeOf, readDigits, round, shifted } from "./decimals.js";
import { choice, choose, joined, localDigits, only, optionsOf, refuse, section } from "./locales.js";
import { cardinals, ordinals } from "./packages.js";

/** @typedef {import("./locales.js").Options} Options */
/** @typedef {import("./decimals.js").Decimal} Decimal */
/** @typedef {{ type: string, value: string }} Part */

/** @type {Record<string, string>} */
const TYPES = { l: "literal", "-": "minusSign", "+": "plusSign", "%": "percentSign", k: "compact", u: "unit" };
const DISPLAYS = ["symbol", "narrowSymbol", "code", "name"];

/** @type {(template: string, number: Part[], currency?: string) => Part[]} */
export const fill = (template, number, currency = "") =>
  template.split("|").flatMap((part) => {
    if (part === "#") return number;
    return part === "c" ? { type: "currency", value: currency } : { type: TYPES[part[0]], value: part.slice(1) };
  });

/** @type {(data: string, rounded: { whole: string, fraction: string }, rules?: typeof cardinals) => string} */
function category(data, { whole, fraction }, rules = cardinals) {
  const select = rules[data.replace("-", "_")] ?? rules[data.split("-")[0]];
  return select(fraction ? `${whole}.${fraction}` : whole);
}

/** @type {(forms: Options, category: string) => any} */
export const plural = (forms, category) => forms[category] ?? forms.other;

/** @type {(options: Options) => Options} */
function readStyle(options) {
  const style = choice(options, "style", ["decimal", "percent", "currency", "unit"]);
  if (options.currency !== undefined && !/^[a-z]{3}$/i.test(options.currency)) {
    throw new RangeError(`Invalid currency code: ${options.currency}`);
  }
  if (style !== "currency" && style !== "unit") return { style };
  if (options[style] === undefined) throw new TypeError(`the option ${style} is required with the style ${style}`);
  if (style === "unit")
    return { style, unit: `${options.unit}`, unitDisplay: choice(options, "unitDisplay", ["short", "narrow", "long"]) };
  const currencySign = choice(options, "currencySign", ["standard", "accounting"]);
  return {
    style,
    currency: `${options.currency}`.toUpperCase(),
    currencyDisplay: choice(options, "currencyDisplay", DISPLAYS),
    currencySign,
  };
}

export class NumberFormat {
  #data;
  /** @type {Options} */
  #options;
  /** @type {any[]} */
  #form;
  #symbol = "";
  /** The templates by plural category, where they depend on it. @type {Options | undefined} */
  #plurals;
  /** For each power of ten, the power to divide by and the templates. @type {[number, Options][] | undefined} */
  #compact;
  /** @type {((value: unknown) => string) | undefined} */
  #format;

  /** @param {unknown} [locales] @param {unknown} [given] */
  constructor(locales, given) {
    const [{ locale, data, keywords }, options] = [choose(locales), optionsOf(given)];
    const [numbers, styled] = [section(`${data}/numbers`), readStyle(options)];
    const { style, currency, currencyDisplay, currencySign, unit, unitDisplay } = styled;
    only("numbering system", options.numberingSystem ?? keywords.nu, numbers.numberingSystem);
    const notation = choice(options, "notation", ["standard", "compact", "scientific", "engineering"]);
    const isPlainCurrency = currency && currencyDisplay !== "name" && currencySign === "standard";
    if (notation !== "standard" && style !== "decimal" && !(notation === "compact" && isPlainCurrency)) {
      refuse(`the notation ${notation} with these options`);
    }
    // The table of compact currencies lacks the marks of direction that belong to some symbols.
    if (notation === "compact" && currency && /^(ar|he)/.test(data)) refuse("a compact currency in this locale");
    this.#data = data;
    this.#form = numbers[style] ?? numbers.decimal;
    if (unit) this.#plurals = section(`${data}/units`)[`${unit} ${unitDisplay}`] ?? refuse(`the unit ${unit}`);
    const [least, most] = currency ? Array(2).fill(this.#useCurrency(styled)) : [0, style === "percent" ? 0 : 3];
    const isCompact = notation === "compact";
    const compactDisplay = choice(options, "compactDisplay", ["short", "long"]);
    if (isCompact) {
      const ends = [[...this.#symbol][0], [...this.#symbol].at(-1)].map((end) => /\p{S}/u.test(end ?? "")).join();
      this.#compact = section(`${data}/compact`).tables[currency ? ends : compactDisplay] ?? refuse(`compact ${currency}`);
    }
    const { useGrouping = isCompact ? "min2" : "auto" } = options;
    this.#options = {
      ...{ locale, numberingSystem: numbers.numberingSystem, ...styled, ...readDigits(options, least, most, isCompact) },
      useGrouping:
        useGrouping === true
          ? "always"
          : Boolean(useGrouping) && choice({ useGrouping }, "useGrouping", ["auto", "always", "min2"]),
      ...{ notation, ...(isCompact && { compactDisplay }) },
      signDisplay: choice(options, "signDisplay", ["auto", "always", "never", "exceptZero", "negative"]),
    };
  }

  /**
   * Takes the currency's form and symbol, and returns the number of digits in its fraction.
   * @param {Options} options
   */
  #useCurrency({ currency, currencyDisplay, currencySign }) {
    const { forms, known, other } = section(`${this.#data}/currencies`);
    const [digits, ...displays] = known[currency] ?? other;
    if (currencyDisplay === "name") this.#plurals = section(`${this.#data}/currencyNames`).templates;
    // A name has templates of its own, but the separators of the code.
    const [symbol, standard, accounting] = displays[DISPLAYS.indexOf(currencyDisplay)] ?? other.at(-1);
    [this.#symbol, this.#form] = [symbol || currency, forms[currencySign === "standard" ? standard : accounting]];
    return digits;
  }

  resolvedOptions() {
    return { ...this.#options };
  }

  get format() {
    return (this.#format ??= (value) => joined(this.formatToParts(value)));
  }

  /**
   * Returns the power of ten that the notation takes out of a number with this magnitude.
   * @param {number} magnitude
   */
  #scale(magnitude) {
    const { notation } = this.#options;
    if (this.#compact) return this.#compactAt(magnitude)[0];
    return notation === "standard" ? 0 : notation === "scientific" ? magnitude : 3 * Math.floor(magnitude / 3);
  }

  /** @param {number} magnitude */
  #compactAt(magnitude) {
    const table = this.#compact ?? [];
    return table[Math.min(Math.max(magnitude, 0), table.length - 1)];
  }

  /** @param {string} whole @param {string} fraction */
  #digits(whole, fraction) {
    const { minimumIntegerDigits, useGrouping } = this.#options;
    const [group, decimal, size] = this.#form.slice(3);
    const least = useGrouping === "auto" ? section(`${this.#data}/numbers`).minimumGrouping : useGrouping === "min2" ? 2 : 1;
    const text = whole.padStart(minimumIntegerDigits, "0");
    const parts = fraction
      ? [
          { type: "fraction", value: fraction },
          { type: "decimal", value: decimal },
        ]
      : [];
    let end = text.length;
    for (let length = 3; useGrouping && text.length >= 3 + least && end > length; length = size) {
      parts.push({ type: "integer", value: text.slice(end - length, end) }, { type: "group", value: group });
      end -= length;
    }
    parts.push({ type: "integer", value: text.slice(0, end) });
    return parts.reverse().map(({ type, value }) => ({ type, value: localDigits(this.#data, value) }));
  }

  /**
   * Returns the parts of the number itself, its plural category, whether it is zero, and its own templates if it has any.
   * @param {Decimal} decimal
   * @returns {[Part[], string, boolean, string[]?]}
   */
  #finite(decimal) {
    let scale = this.#scale(magnitudeOf(decimal));
    let rounded = round(shifted(decimal, -scale), this.#options);
    // Rounding can reach the next power of ten, as 999,999 becomes 1M.
    const magnitude = rounded.digits ? magnitudeOf(rounded) + scale : 0;
    if (this.#scale(magnitude) !== scale) rounded = round(shifted(decimal, -(scale = this.#scale(magnitude))), this.#options);
    const parts = this.#digits(rounded.whole, rounded.fraction);
    if (!this.#compact && this.#options.notation !== "standard") {
      const [separator, ...minus] = section(`${this.#data}/numbers`).exponent;
      const digits = { type: "exponentInteger", value: localDigits(this.#data, `${Math.abs(scale)}`) };
      parts.push(...[separator, ...(scale < 0 ? minus : []), digits].map((part) => ({ ...part })));
    }
    const kind = this.#plurals || this.#compact ? category(this.#data, rounded) : "other";
    if (!this.#compact) return [parts, kind, !rounded.digits];
    const [, forms] = this.#compactAt(magnitude);
    const isOne = rounded.whole === "1" && !Number(rounded.fraction) && !rounded.isNegative;
    const id = (isOne ? forms.exactlyOne : undefined) ?? plural(forms, kind);
    return [parts, kind, !rounded.digits, scale ? section(`${this.#data}/compact`).templates[id] : undefined];
  }

  /** @param {unknown} value */
  formatToParts(value) {
    const { style, signDisplay, currency, currencyDisplay } = this.#options;
    const decimal = decimalOf(value);
    const type = Number.isNaN(decimal) ? "nan" : "infinity";
    const [number, kind, isZero, own] =
      typeof decimal === "number"
        ? [[{ type, value: section(`${this.#data}/numbers`)[type] }], "other", type === "nan"]
        : this.#finite(shifted(decimal, style === "percent" ? 2 : 0));
    const isNegative = typeof decimal === "number" ? decimal < 0 : decimal.isNegative;
    const isUnsigned = signDisplay === "never" || (isZero && (signDisplay === "exceptZero" || signDisplay === "negative"));
    const sign = isUnsigned ? 0 : isNegative ? 1 : signDisplay === "always" || signDisplay === "exceptZero" ? 2 : 0;
    const names = currencyDisplay === "name" && (section(`${this.#data}/currencyNames`).names[currency] ?? { other: currency });
    const templates = own ?? (this.#plurals ? plural(this.#plurals, kind) : this.#form);
    return fill(templates[sign], number, names ? plural(names, kind) : this.#symbol);
  }

  formatRange() {
    refuse("formatRange");
  }

  formatRangeToParts() {
    refuse("formatRangeToParts");
  }
}

export class PluralRules {
  #data;
  #options;

  /** @param {unknown} [locales] @param {unknown} [given] */
  constructor(locales, given) {
    const [{ locale, data }, options] = [choose(locales), optionsOf(given)];
    only("notation", options.notation, "standard");
    this.#data = data;
    this.#options = { locale, type: choice(options, "type", ["cardinal", "ordinal"]), ...readDigits(options, 0, 3) };
  }

  resolvedOptions() {
    return { ...this.#options, pluralCategories: [...section(`${this.#data}/numbers`)[this.#options.type]] };
  }

  /** @param {unknown} value */
  select(value) {
    const decimal = decimalOf(Number(value));
    if (typeof decimal === "number") return "other";
    return category(this.#data, round(decimal, this.#options), this.#options.type === "ordinal" ? ordinals : cardinals);
  }

  selectRange() {
    refuse("selectRange");
  }
}
