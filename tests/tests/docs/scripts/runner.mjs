// Runs the JavaScript blocks of one page, each as a module. Every line of stdin describes a block. The runner creates the
// block's status file when the block has finished, and exits at the first error that nothing catches.

import dns from "node:dns";
import { readFileSync, writeFileSync } from "node:fs";
import { register } from "node:module";
import { createInterface } from "node:readline";
import { setImmediate } from "node:timers/promises";
import { pathToFileURL } from "node:url";

/** @typedef {{ source: string, status: string, edits: number, env: Record<string, string> }} Job */
/** @typedef {(code: string, value?: unknown) => unknown} Evaluate Evaluates code in the scope of a block. */

/** @type {Map<string, Evaluate>} For each shared variable, the last block that has declared it. */
const declarations = new Map();

/**
 * Makes a block's top-level variables visible to later blocks. A module cannot list its variables, so this tries each
 * word of its code.
 * @param {string} code
 * @param {Evaluate} evaluate
 */
function shareVariables(code, evaluate) {
  // Hide the variables of earlier blocks, so that only this block's own and the built-in ones can be evaluated.
  for (const name of declarations.keys()) Reflect.deleteProperty(globalThis, name);
  for (const name of new Set(code.match(/[\p{ID_Start}_$][\p{ID_Continue}$]*/gu))) {
    let value;
    try {
      value = evaluate(name);
    } catch {
      continue;
    }
    if (name in globalThis && Object.is(value, Reflect.get(globalThis, name))) continue;
    declarations.set(name, evaluate);
  }
  for (const [name, inItsBlock] of declarations) {
    Object.defineProperty(globalThis, name, {
      configurable: true,
      get: () => inItsBlock(name),
      set: (next) => {
        inItsBlock(`${name} = __value`, next);
      },
    });
  }
}

/** @param {Job} job */
async function run({ source, status, edits, env }) {
  process.chdir(env.PWD);
  process.env = env;
  // Writing the client's npm package takes seconds, so a page may name the node's copy of the client in its place.
  const client = env.CLIENT_MODULE ?? "commons-client";
  const code = readFileSync(source, "utf8").replaceAll('from "commons-client"', `from "${client}"`);
  writeFileSync(source, `${code}export const __evaluate = (__code, __value) => eval(__code);\n`);
  // The block appears to be a file in the shell's directory, so that it imports the files that the page has saved there.
  const block = await import(`${pathToFileURL("block.mjs")}?${new URLSearchParams({ source, edits: String(edits) })}`);
  shareVariables(code, block.__evaluate);
  // A rejection that the block has left unhandled ends the process here.
  await setImmediate();
  writeFileSync(status, "");
}

// The links that a node generates name `localhost`, but each page's nodes have a loopback address of their own.
const lookup = dns.lookup;
dns.lookup = (/** @type {string} */ host, /** @type {unknown[]} */ ...rest) => {
  if (!/(^|\.)localhost$/.test(host)) throw new Error(`an example may not look up ${host}`);
  return lookup(process.argv[2], ...rest);
};

register("./imports.mjs", import.meta.url);
for await (const line of createInterface({ input: process.stdin })) await run(JSON.parse(line));
process.exit();
