// Rounds numbers for `Intl`, as decimals. A double stands for its shortest decimal, so 1.005 rounds to 1.01.

import { choice, count, refuse } from "./locales.js";

/** @typedef {import("./locales.js").Options} Options */
/** @typedef {{ isNegative: boolean, digits: bigint, exponent: number }} Decimal It is `digits` × 10 ** `exponent`. */

const MODES = ["halfExpand", "ceil", "floor", "expand", "trunc", "halfCeil", "halfFloor", "halfTrunc", "halfEven"];

/**
 * Returns a finite number, a bigint or a decimal string exactly, and any other value as NaN or an infinity.
 * @type {(value: unknown) => Decimal | number}
 */
export function decimalOf(value) {
  const number = typeof value === "bigint" ? 1 : Number(value);
  if (!Number.isFinite(number)) return number;
  const pattern = /^\s*([+-]?)(\d*)\.?(\d*)(?:e([+-]?\d+))?\s*$/i;
  const exact = number !== 0 && /^(bigint|string)$/.test(typeof value) ? pattern.exec(`${value}`) : null;
  const [, sign, whole, fraction, exponent = 0] = exact ?? pattern.exec(Object.is(number, -0) ? "-0" : `${number}`) ?? [];
  return { isNegative: sign === "-", digits: BigInt(whole + fraction), exponent: Number(exponent) - fraction.length };
}

/**
 * Returns the power of ten of the first digit.
 * @type {(decimal: Decimal) => number}
 */
export const magnitudeOf = ({ digits, exponent }) => (digits ? `${digits}`.length - 1 + exponent : 0);

/** @type {(decimal: Decimal, powers: number) => Decimal} */
export const shifted = (decimal, powers) => ({ ...decimal, exponent: decimal.exponent + powers });

/**
 * Returns the options for digits, with the defaults for the least and most digits of the fraction.
 * @type {(options: Options, least: number, most: number, isCompact?: boolean) => Options}
 */
export function readDigits(options, least, most, isCompact = false) {
  if ((count(options, "roundingIncrement", 1, 5000) ?? 1) !== 1) refuse("the option roundingIncrement");
  const [minF, maxF] = ["minimum", "maximum"].map((bound) => count(options, `${bound}FractionDigits`, 0, 100));
  const [minS, maxS] = ["minimum", "maximum"].map((bound) => count(options, `${bound}SignificantDigits`, 1, 21));
  if (Number(minF) > Number(maxF) || Number(minS) > Number(maxS)) throw new RangeError("a minimum of digits exceeds its maximum");
  const roundingPriority = choice(options, "roundingPriority", ["auto", "morePrecision", "lessPrecision"]);
  const minimumFractionDigits = minF ?? Math.min(least, maxF ?? least);
  const fraction = { minimumFractionDigits, maximumFractionDigits: maxF ?? Math.max(most, minimumFractionDigits) };
  const significant = { minimumSignificantDigits: minS ?? 1, maximumSignificantDigits: maxS ?? 21 };
  const compact = { minimumFractionDigits: 0, maximumFractionDigits: 0, ...significant, maximumSignificantDigits: 2 };
  let chosen;
  if (roundingPriority !== "auto") chosen = { ...fraction, ...significant };
  else if (minS ?? maxS) chosen = significant;
  else chosen = isCompact && (minF ?? maxF) === undefined ? compact : fraction;
  return {
    ...{ minimumIntegerDigits: count(options, "minimumIntegerDigits", 1, 21) ?? 1, ...chosen, roundingIncrement: 1 },
    roundingMode: choice(options, "roundingMode", MODES),
    roundingPriority: chosen === compact ? "morePrecision" : roundingPriority,
    trailingZeroDisplay: choice(options, "trailingZeroDisplay", ["auto", "stripIfInteger"]),
  };
}

/** @type {(decimal: Decimal, place: number, mode: string) => Decimal} */
function roundAt(decimal, place, mode) {
  const { isNegative, digits, exponent } = decimal;
  if (exponent >= place) return decimal;
  const unit = 10n ** BigInt(place - exponent);
  const [kept, twiceRest] = [digits / unit, 2n * (digits % unit)];
  const directions = { expand: true, trunc: false, ceil: !isNegative, floor: isNegative, even: kept % 2n === 1n };
  const isAway = Reflect.get(directions, mode.replace("half", "").toLowerCase());
  const goesUp = mode.startsWith("half") && twiceRest !== unit ? twiceRest > unit : isAway && twiceRest > 0n;
  return { isNegative, digits: goesUp ? kept + 1n : kept, exponent: place };
}

/**
 * Returns the rounded decimal, with the digits before and after its point.
 * @type {(decimal: Decimal, options: Options) => Decimal & { whole: string, fraction: string }}
 */
export function round(decimal, options) {
  const { maximumSignificantDigits, maximumFractionDigits, roundingPriority } = options;
  const [bySignificant, byFraction] = [magnitudeOf(decimal) + 1 - maximumSignificantDigits, -maximumFractionDigits];
  const isFiner = bySignificant <= byFraction;
  const isSignificant =
    roundingPriority === "auto" ? maximumSignificantDigits : isFiner === (roundingPriority === "morePrecision");
  const rounded = roundAt(decimal, isSignificant ? bySignificant : byFraction, options.roundingMode);
  const places = Math.max(-rounded.exponent, 0);
  const text = `${rounded.digits * 10n ** BigInt(Math.max(rounded.exponent, 0))}`.padStart(places + 1, "0");
  const [whole, shortest] = [text.slice(0, text.length - places), text.slice(text.length - places).replace(/0+$/, "")];
  const least = isSignificant ? options.minimumSignificantDigits - 1 - magnitudeOf(rounded) : options.minimumFractionDigits;
  const fraction = !shortest && options.trailingZeroDisplay === "stripIfInteger" ? "" : shortest.padEnd(least, "0");
  return { ...rounded, whole, fraction };
}
