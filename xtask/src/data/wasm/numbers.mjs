// The sections for numbers, relative times and lists. `wasm/prelude/numbers.js` describes their templates and forms.

/** @typedef {Record<string, any>} Options */

/**
 * Returns a list, and a function that adds a value to it unless it is there, and returns its position.
 * @returns {[unknown[], (value: unknown) => number]}
 */
export function interned() {
  const [values, ids] = [/** @type {unknown[]} */ ([]), new Map()];
  return [
    values,
    (value) => ids.get(JSON.stringify(value)) ?? (ids.set(JSON.stringify(value), values.length), values.push(value) - 1),
  ];
}

/** @type {Record<string, string>} */
const CODES = { literal: "l", minusSign: "-", plusSign: "+", percentSign: "%", compact: "k", unit: "u" };

/** @type {(parts: { type: string, value: string }[]) => string} */
const template = (parts) =>
  parts
    .map(({ type, value }) => (type === "currency" ? "c" : CODES[type] ? CODES[type] + value : "#"))
    .filter((part, n, all) => part !== "#" || all[n - 1] !== "#")
    .join("|");

/** @type {(format: Intl.NumberFormat, value: number, type: string) => string | undefined} */
const partOf = (format, value, type) => format.formatToParts(value).find((part) => part.type === type)?.value;

/** @type {(locale: string, options: Options) => (value: number) => string[]} */
function templates(locale, options) {
  const [plain, signed] = [options, { ...options, signDisplay: "always" }].map((all) => new Intl.NumberFormat(locale, all));
  return (value) => [plain.formatToParts(value), plain.formatToParts(-value), signed.formatToParts(value)].map(template);
}

/** @type {(locale: string, options: Options) => unknown[]} */
function form(locale, options) {
  const format = new Intl.NumberFormat(locale, { ...options, minimumFractionDigits: 1 });
  const parts = format.formatToParts(1234567890);
  const groups = parts.filter(({ type }) => type === "integer").map(({ value }) => value.length);
  const [group, decimal] = ["group", "decimal"].map((wanted) => parts.find(({ type }) => type === wanted)?.value);
  return [...templates(locale, options)(5), group, decimal, groups.at(-2)];
}

const SAMPLES = [0, 0.5, 1, 1.5, 2, 3, 5, 6, 10, 10.5, 11, 12, 20, 21, 22, 23, 25, 100, 100.5, 101, 102, 103, 105, 111, 1e6];

/**
 * Maps each plural category that occurs among the samples to its value, if that is not the value of `other`.
 * @type {(locale: string, valueOf: (sample: number) => unknown, samples?: number[]) => Options}
 */
function byPlural(locale, valueOf, samples = SAMPLES) {
  const rules = (pluralRules[locale] ??= new Intl.PluralRules(locale));
  const examples = new Map(samples.map((sample) => [rules.select(sample), sample]));
  const other = valueOf(examples.get("other") ?? samples[0]);
  const values = [...examples].map(([category, sample]) => [category, valueOf(sample)]);
  return { ...Object.fromEntries(values.filter(([, value]) => JSON.stringify(value) !== JSON.stringify(other))), other };
}

/** @type {Record<string, Intl.PluralRules>} */
const pluralRules = {};

/** @param {string} locale */
export function numbers(locale) {
  const format = new Intl.NumberFormat(locale);
  const exponent = new Intl.NumberFormat(locale, { notation: "scientific" }).formatToParts(0.01).slice(1, -1);
  return {
    numberingSystem: format.resolvedOptions().numberingSystem,
    digits: Array.from({ length: 10 }, (_, digit) => format.format(digit)),
    minimumGrouping: partOf(format, 1000, "group") ? 1 : 2,
    ...{ nan: partOf(format, NaN, "nan"), infinity: partOf(format, Infinity, "infinity"), exponent },
    ...{ decimal: form(locale, {}), percent: form(locale, { style: "percent" }) },
    cardinal: new Intl.PluralRules(locale).resolvedOptions().pluralCategories,
    ordinal: new Intl.PluralRules(locale, { type: "ordinal" }).resolvedOptions().pluralCategories,
  };
}

const CURRENCIES = Intl.supportedValuesOf("currency");
/** A code that CLDR does not have. */
const UNKNOWN = "ZZZ";
const DISPLAYS = ["symbol", "narrowSymbol", "code"];

/** @param {string} locale */
export function currencies(locale) {
  const [forms, formId] = interned();
  /** @param {string} currency */
  const describe = (currency) => {
    const options = { style: "currency", currency };
    const displays = DISPLAYS.map((currencyDisplay) => {
      const symbol = partOf(
        new Intl.NumberFormat(locale, /** @type {Options} */ ({ ...options, currencyDisplay })),
        1,
        "currency",
      );
      const ids = ["standard", "accounting"].map((currencySign) =>
        formId(form(locale, { ...options, currencyDisplay, currencySign })),
      );
      return [symbol === currency ? "" : symbol, ...ids];
    });
    return [new Intl.NumberFormat(locale, /** @type {Options} */ (options)).resolvedOptions().maximumFractionDigits, ...displays];
  };
  const other = describe(UNKNOWN);
  const known = CURRENCIES.map((code) => [code, describe(code)]).filter(([, one]) => String(one) !== String(other));
  return { forms, other, known: Object.fromEntries(known) };
}

/** @param {string} locale */
export function currencyNames(locale) {
  const options = { style: "currency", currencyDisplay: "name", minimumFractionDigits: 0, maximumFractionDigits: 1 };
  const names = CURRENCIES.map((currency) => {
    const format = new Intl.NumberFormat(locale, /** @type {Options} */ ({ ...options, currency }));
    return [currency, byPlural(locale, (sample) => partOf(format, sample, "currency"))];
  });
  return { templates: byPlural(locale, templates(locale, { ...options, currency: "USD" })), names: Object.fromEntries(names) };
}

/**
 * For decimals, and for currencies by whether their symbol starts and ends with a letter, lists for each power of ten the
 * power by which it is divided, and its templates.
 * @param {string} locale
 */
export function compact(locale) {
  const [all, id] = interned();
  /** @param {Options} some */
  const table = (some) => {
    const options = { ...some, notation: "compact", minimumFractionDigits: 0, maximumFractionDigits: 1, useGrouping: false };
    const [format, templatesOf] = [new Intl.NumberFormat(locale, /** @type {Options} */ (options)), templates(locale, options)];
    return Array.from({ length: 21 }, (_, power) => {
      const length = partOf(format, 5 * 10 ** power, "integer")?.length ?? 1;
      const scale = power + 1 - length;
      const fitting = SAMPLES.filter((sample) => sample > 1 && String(Math.floor(sample)).length === length);
      const samples = fitting.length ? fitting : [5 * 10 ** (length - 1), 10 ** (length - 1) + 1, 10 ** (length - 1) + 2];
      const forms = byPlural(locale, (sample) => id(templatesOf(sample * 10 ** scale)), length === 1 ? [1, ...samples] : samples);
      // French has "mille" for exactly 1000, but "1,5 millier" in the same category.
      if (length === 1 && new Intl.PluralRules(locale).select(1.5) !== "other") forms.exactlyOne = id(templatesOf(10 ** scale));
      return [scale, forms];
    });
  };
  /** @type {Options} */
  const tables = { short: table({}), long: table({ compactDisplay: "long" }) };
  for (const currencyDisplay of DISPLAYS) {
    for (const currency of ["USD", "JPY", "INR", "PLN", "BRL", UNKNOWN]) {
      const options = /** @type {Options} */ ({ style: "currency", currency, currencyDisplay });
      const symbol = [...(partOf(new Intl.NumberFormat(locale, options), 1, "currency") ?? "")];
      tables[[symbol[0], symbol.at(-1)].map((end) => /\p{S}/u.test(end ?? "")).join()] ??= table(options);
    }
  }
  return { templates: all, tables };
}

const RATES = ["kilometer-per-hour", "mile-per-hour", "meter-per-second", "mile-per-gallon", "liter-per-kilometer"];

/** @param {string} locale */
export function units(locale) {
  const transfers = ["kilo", "mega", "giga"].flatMap((size) => [`${size}bit-per-second`, `${size}byte-per-second`]);
  const all = [...Intl.supportedValuesOf("unit"), ...RATES, ...transfers].flatMap((unit) =>
    ["short", "narrow", "long"].map((unitDisplay) => {
      return [`${unit} ${unitDisplay}`, byPlural(locale, templates(locale, { style: "unit", unit, unitDisplay }))];
    }),
  );
  return Object.fromEntries(all);
}

/** @param {string} locale */
export function relativeTimes(locale) {
  const all = /** @type {const} */ (["long", "short", "narrow"]).flatMap((style) => {
    const [always, auto] = /** @type {const} */ (["always", "auto"]).map((numeric) => {
      return new Intl.RelativeTimeFormat(locale, { style, numeric });
    });
    return /** @type {const} */ (["second", "minute", "hour", "day", "week", "month", "quarter", "year"]).map((unit) => {
      const [past, future] = [-1, 1].map((sign) => byPlural(locale, (n) => template(always.formatToParts(sign * n, unit))));
      const words = [-2, -1, 0, 1, 2].map((n) => [n, auto.format(n, unit)]);
      const named = words.filter(([n, word]) => word !== always.format(Number(n), unit));
      return [`${unit} ${style}`, { past, future, words: Object.fromEntries(named) }];
    });
  });
  return Object.fromEntries(all);
}

/**
 * Gives the text between the items of a list of two, and between those of a list of four.
 * @param {string} locale
 */
export function lists(locale) {
  const all = /** @type {const} */ (["conjunction", "disjunction", "unit"]).flatMap((type) =>
    /** @type {const} */ (["long", "short", "narrow"]).map((style) => {
      const format = new Intl.ListFormat(locale, { type, style });
      // Hebrew adds a hyphen before an item in another script.
      const between = [2, 4].flatMap((length) => format.format(Array(length).fill("ךך")).split("ךך").slice(1, -1));
      return [`${type} ${style}`, between];
    }),
  );
  return Object.fromEntries(all);
}
