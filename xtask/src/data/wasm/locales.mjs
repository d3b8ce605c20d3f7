// `node locales.mjs FILE [LOCALE…]` writes the locale data of `Intl`, in the layout that `wasm/src/child/script/web/intl.rs`
// describes. It asks the ICU in Node to format samples and records the patterns of the answers, so the prelude needs none
// of CLDR's rules for inheritance and for matching patterns.

import { writeFileSync } from "node:fs";
import { deflateRawSync } from "node:zlib";
import { collation } from "./collation.mjs";
import { dates, zoneHistories, zoneNames } from "./dates.mjs";
import { compact, currencies, currencyNames, lists, numbers, relativeTimes, units } from "./numbers.mjs";

const LOCALES = `
  ar ar-AE ar-EG ar-SA bg bn ca cs da de de-AT de-CH el en en-AU en-CA en-GB en-IE en-IN en-NG en-NZ en-PH en-SG en-ZA
  es es-419 es-AR es-CL es-CO es-MX es-US et fi fil fr fr-BE fr-CA fr-CH he hi hr hu id it it-CH ja ko lt lv ms nb nl nl-BE
  pl pt pt-PT ro ru sk sl sr sv sw th tr uk vi zh zh-HK zh-TW`;

/** Other names of those locales. A language with its main region, such as `de-DE`, is added below. */
const ALIASES = {
  ...{ no: "nb", "no-NO": "nb", "sr-Cyrl": "sr", "sr-Cyrl-RS": "sr", "zh-Hans": "zh", "zh-Hans-CN": "zh" },
  ...{ "zh-Hant": "zh-TW", "zh-Hant-TW": "zh-TW", "zh-Hant-HK": "zh-HK" },
};

if (process.version !== "v20.20.2" || process.versions.icu !== "78.2") throw new Error("this needs Node 20.20.2 with ICU 78.2");
const [file, ...chosen] = process.argv.slice(2);
const locales = chosen.length ? chosen : LOCALES.trim().split(/\s+/);

/** @type {Map<string, unknown>} */
const sections = new Map();

// The section of a language maps each of its tags that CLDR knows to the locale with its data, or to null.
const letters = [..."ABCDEFGHIJKLMNOPQRSTUVWXYZ"];
const regions = ["001", "150", "419", ...letters.flatMap((first) => letters.map((second) => first + second))];
for (const language of new Set([...locales, "no"].map((locale) => locale.split("-")[0]))) {
  const known = regions
    .map((region) => `${language}-${region}`)
    .filter((tag) => {
      return new Intl.NumberFormat(tag).resolvedOptions().locale === tag;
    });
  const tags = Object.fromEntries(
    [
      ...known.map((tag) => [tag, null]),
      [`${language}-${new Intl.Locale(language).maximize().region}`, language],
      ...locales.map((locale) => [locale, locale]),
      ...Object.entries(ALIASES),
    ].filter(([tag]) => tag?.split("-")[0] === language),
  );
  sections.set(language, tags);
}

const { histories, samples } = zoneHistories();
for (const [zone, history] of histories) sections.set(`zones/${zone}`, history);
sections.set("values", { timeZone: Intl.supportedValuesOf("timeZone"), currency: Intl.supportedValuesOf("currency") });

const BUILDERS = { dates, numbers, compact, currencies, currencyNames, units, relativeTimes, lists, collation };
for (const locale of locales) {
  for (const [name, build] of Object.entries(BUILDERS)) sections.set(`${locale}/${name}`, build(locale));
  sections.set(`${locale}/zoneNames`, zoneNames(locale, samples));
}

/** @type {Map<string, number[]>} */
const ranges = new Map();
/** @type {Buffer[]} */
const chunks = [];
let length = 0;
const index = [...sections].map(([name, value]) => {
  const json = JSON.stringify(value);
  if (!ranges.has(json)) {
    const chunk = deflateRawSync(json, { level: 9 });
    chunks.push(chunk);
    ranges.set(json, [length, (length += chunk.length)]);
  }
  return [name, ranges.get(json)];
});
writeFileSync(file, Buffer.concat([Buffer.from(`${JSON.stringify(Object.fromEntries(index))}\n`), ...chunks]));
