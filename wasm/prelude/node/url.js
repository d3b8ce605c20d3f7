// `node:url`, without the legacy parser.

import { unsupported } from "../webidl.js";
import { resolve as resolvePath } from "./path.js";
import { missingFrom, refuse } from "./support.js";

export const { URL, URLSearchParams } = globalThis;
export const { Url, domainToUnicode, parse, resolve, urlToHttpOptions } = missingFrom("url");

/** @param {string} domain */
export function domainToASCII(domain) {
  const isHost = /^\[.*\]$/.test(domain) || !/[:@]/.test(domain);
  return isHost && URL.canParse(`http://${domain}`) ? new URL(`http://${domain}`).hostname : "";
}

/** @param {string | URL} given */
export function fileURLToPath(given) {
  const { protocol, hostname, pathname } = new URL(given);
  if (protocol !== "file:") refuse("ERR_INVALID_URL_SCHEME", "the URL must start with file:", TypeError);
  if (hostname) refuse("ERR_INVALID_FILE_URL_HOST", "the host of a file's URL must be localhost or empty", TypeError);
  if (/%2f/i.test(pathname)) refuse("ERR_INVALID_FILE_URL_PATH", "a file's URL must not hold an encoded /", TypeError);
  return decodeURIComponent(pathname);
}

/** @param {string} path */
export function pathToFileURL(path) {
  const absolute = resolvePath(path);
  const slash = path.endsWith("/") && absolute !== "/" ? "/" : "";
  return new URL(`file://${absolute.replace(/[\s%\\?#[\]^|]/g, encodeURIComponent)}${slash}`);
}

/** @param {URL} url @param {{ auth?: boolean, fragment?: boolean, search?: boolean, unicode?: boolean }} [options] */
export function format(url, { auth = true, fragment = true, search = true, unicode = false } = {}) {
  if (!(url instanceof URL)) unsupported("format of node:url is not supported for anything but a URL");
  if (unicode) unsupported("the option unicode is not supported");
  const copy = new URL(url);
  if (!auth) copy.username = copy.password = "";
  if (!fragment) copy.hash = "";
  if (!search) copy.search = "";
  return copy.href;
}
