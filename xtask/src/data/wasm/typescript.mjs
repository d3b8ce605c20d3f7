// The entry point of `wasm/data/sucrase.bundle`. Sucrase takes every namespace for a type and removes it, so those with
// values are first rewritten as functions, without moving any line.

// @ts-expect-error Sucrase is installed only while the bundle is built.
import { transform as strip } from "sucrase";
// @ts-expect-error As above.
import { parse } from "sucrase/dist/esm/parser/index.js";

/** @typedef {{ start: number, end: number, isType: boolean, text: string }} Token */
/** @typedef {{ transforms: string[] }} Options */

/** How many namespaces have been rewritten. */
let count = 0;

/** @type {(source: string, options: Options) => { code: string }} */
export const transform = (source, options) => strip(expand(source, options), options);

/**
 * Returns the tokens that are outside all braces, with the outermost braces.
 * @type {(source: string) => Token[]}
 */
function outerTokens(source) {
  const outer = [];
  let [depth, previous] = [0, ""];
  for (const { start, end, isType } of parse(source, false, true, false).tokens) {
    const text = source.slice(start, end);
    // The text of a template is a token too, and may be a brace. It is followed by the template's end or a substitution.
    const isText = /^[`}]$/.test(previous) && /^(`|\$\{)/.test(source.slice(end, end + 2)) && source[start - 1] === previous;
    if (text === "}" && !isText) depth--;
    if (depth === 0) outer.push({ start, end, isType, text });
    if ((text === "{" && !isText) || text === "${") depth++;
    previous = isText ? "" : text;
  }
  return outer;
}

/**
 * Rewrites the namespaces of a file or of a namespace's body.
 * @type {(source: string, options: Options) => string}
 */
function expand(source, options) {
  if (!/\b(namespace|module)\s+[\p{L}_$]/u.test(source)) return source;
  const tokens = outerTokens(source);
  /** The names that each namespace has exported so far. @type {Map<string, string[]>} */
  const members = new Map();
  let [output, copied] = ["", 0];
  for (const [n, { text, isType }] of tokens.entries()) {
    const [before, name, after] = [tokens[n - 1], tokens[n + 1], tokens[n + 2]];
    const isNamespace = isType && /^(namespace|module)$/.test(text) && /^[{.]$/.test(after?.text) && /^[^"'.:]/.test(name.text);
    if (!isNamespace || before?.text === "declare") continue;
    const close = tokens[tokens.findIndex((token, at) => at > n && token.text === "}")];
    const inner =
      after.text === "." ? `export namespace ${source.slice(after.end, close.end)}` : source.slice(after.end, close.start);
    const holder = `_namespace${++count}`;
    const body = compile(inner, holder, options);
    if (!body) continue;
    const isExported = before?.text === "export";
    const isDeclared = members.has(name.text) || tokens.slice(1, n).some((token, at) => declares(tokens[at], token, name.text));
    const declaration = isDeclared ? "" : `${isExported ? "export " : ""}var ${name.text};`;
    const start = isExported ? before.start : tokens[n].start;
    const lines = source.slice(start, after.end).replace(/[^\n]/g, "");
    // A later block of a namespace sees the exports of the earlier ones.
    const earlier = members.get(name.text) ?? [];
    output += `${source.slice(copied, start)};${declaration}${lines}((${holder}) => { const { ${earlier} } = ${holder};`;
    output += ` (() => { ${body} })() })(${name.text} || (${name.text} = {}));`;
    const exported = Array.from(body.matchAll(new RegExp(`${holder}\\.([\\w$]+)`, "g")), (match) => match[1]);
    members.set(name.text, [...new Set([...earlier, ...exported])]);
    copied = close.end;
  }
  return output + source.slice(copied);
}

/** @type {(keyword: Token, token: Token, name: string) => boolean} */
const declares = (keyword, token, name) => token.text === name && !token.isType && /^(class|function|enum)$/.test(keyword.text);

/**
 * Returns the body of a namespace as JavaScript that assigns its exports to `holder`, or "" if it has only types.
 * @type {(body: string, holder: string, options: Options) => string}
 */
function compile(body, holder, options) {
  const expanded = expand(body, options);
  const { code } = strip(expanded, { ...options, transforms: ["typescript", "imports"] });
  const bare = code.replace(/^"use strict";(Object\.defineProperty\(exports, "__esModule", \{value: true\}\);)?/, "");
  if (outerTokens(bare).every(({ text }) => text === "" || text === ";")) return "";
  // An assignment from outside must reach the variable.
  const tokens = outerTokens(expanded).map(({ text }) => text);
  const variables = tokens.filter((_, n) => tokens[n - 2] === "export" && /^(let|var)$/.test(tokens[n - 1]));
  const locals = variables.filter((name) => /^[\w$]+$/.test(name) && bare.includes(`exports.${name} = ${name};`));
  const accessor = (/** @type {string} */ name) => `{ get: () => ${name}, set: (_) => { ${name} = _ }, enumerable: true }`;
  let renamed = bare;
  for (const { start, end } of parse(bare, false, false, false).tokens.reverse()) {
    const isExports = bare.slice(start, end) === "exports" && bare[end] === "." && bare[start - 1] !== ".";
    if (isExports) renamed = renamed.slice(0, start) + holder + renamed.slice(end);
  }
  return renamed + locals.map((name) => `;Object.defineProperty(${holder}, "${name}", ${accessor(name)});`).join("");
}
