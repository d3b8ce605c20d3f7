// Module hooks with which Node.js imports as a browser does: from a node's URL, and from `.js` files as modules.

import { readFile } from "node:fs/promises";

/**
 * A file that a block imports inherits the block's count of `edits`, so it is loaded again after the page has changed a file.
 * @type {import("node:module").ResolveHook}
 */
export async function resolve(specifier, context, next) {
  if (!/^(\.{0,2}\/|file:|http:)/.test(specifier)) return next(specifier, context);
  const url = new URL(specifier, context.parentURL);
  const edits = context.parentURL && new URL(context.parentURL).searchParams.get("edits");
  if (edits && url.protocol === "file:") url.searchParams.set("edits", edits);
  return { url: url.href, shortCircuit: true };
}

/** @type {import("node:module").LoadHook} */
export async function load(href, context, next) {
  const url = new URL(href);
  if (url.protocol === "http:") return { format: "module", source: await download(url), shortCircuit: true };
  if (!url.searchParams.has("edits") || !/\.m?js$/.test(url.pathname)) return next(href, context);
  return { format: "module", source: await readFile(url.searchParams.get("source") ?? url), shortCircuit: true };
}

/** @param {URL} url */
async function download(url) {
  if (!/^127(\.\d+){3}$/.test(url.hostname)) throw new Error(`${url} is not on one of the page's nodes`);
  const response = await fetch(url);
  if (!response.ok) throw new Error(`${url} answered with status ${response.status}`);
  return response.text();
}
