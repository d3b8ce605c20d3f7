// The section for the order of text. `wasm/prelude/collator.js` describes it.

/** These languages order text by rules that the section cannot express. */
const UNSUPPORTED = /^(bn|fr-CA|hu|ja|ko|th|zh)\b/;

/** Latin, Greek, Cyrillic, Hebrew, Arabic, Devanagari, kana, punctuation, symbols and emoji. */
const RANGES = [
  ...[
    [0, 0x7f],
    [0x84, 0x52f],
    [0x591, 0x6ff],
    [0x900, 0x97f],
    [0x1e00, 0x27bf],
    [0x2b00, 0x2b55],
    [0x3000, 0x30ff],
  ],
  ...[
    [0xfb00, 0xfb06],
    [0xfe00, 0xfe0f],
    [0xff01, 0xff5e],
    [0x1f1e6, 0x1f6ff],
    [0x1f7e0, 0x1f7f0],
    [0x1f90c, 0x1faff],
  ],
];

const CHARACTERS = RANGES.flatMap(([first, last]) =>
  Array.from({ length: last - first + 1 }, (_, n) => String.fromCodePoint(first + n)),
).filter((character) => /\P{Cn}/u.test(character) && character.normalize() === character);

const LETTERS = [..."abcdefghijklmnopqrstuvwxyzž"];
const PAIRS = LETTERS.flatMap((first) => LETTERS.map((second) => first + second));

/** @param {string} locale */
export function collation(locale) {
  if (UNSUPPORTED.test(locale)) return null;
  const [base, accent, variant] = /** @type {const} */ (["base", "accent", "variant"]).map((sensitivity) => {
    return new Intl.Collator(locale, { sensitivity }).compare;
  });
  const contractions = PAIRS.filter((pair) => base(pair, `${pair[0]}\uffff`) > 0).flatMap((pair) => {
    return [pair, pair[0].toUpperCase() + pair[1], pair.toUpperCase()];
  });
  const pairs = new Set(PAIRS.filter((pair) => !contractions.includes(pair)));
  /** @type {Record<string, [string, boolean]>} */
  const expansions = {};
  const units = ["", ...contractions];
  let lastPair = "";
  for (const text of [...pairs, ...CHARACTERS].sort(base)) {
    const parts = text.normalize("NFKD");
    if (pairs.has(text)) lastPair = base(text, lastPair) ? text : lastPair;
    else if ([...parts.replace(/\p{M}/gu, "")].length > 1 && !accent(text, parts)) expansions[text] = [parts, false];
    else if (lastPair && !base(text, lastPair)) {
      expansions[text] = [text === text.toLowerCase() ? lastPair : lastPair.toUpperCase(), accent(text, lastPair) !== 0];
    } else units.push(text);
  }
  const order = units.sort(variant).map((text, n) => {
    const before = units[n - 1];
    return (
      (n === 0 || base(before, text) ? "\x80\x81\x82" : accent(before, text) ? "\x81\x82" : variant(before, text) ? "\x82" : "") +
      `${text}\x83`
    );
  });
  return { order: order.join(""), contractions, expansions, caseFirst: new Intl.Collator(locale).resolvedOptions().caseFirst };
}
