// `node:path`, from the package `path-browserify`, which is Node's own code for POSIX. The current directory is `/`.

import { path } from "bundle:path";
import { missingFrom } from "./support.js";

export { path as default, path as posix };
export const { basename, delimiter, dirname, extname, isAbsolute, join, normalize, parse, relative, resolve, sep } = path;
export const { matchesGlob } = missingFrom("path");
export const win32 = missingFrom("path/win32");

const formatAsGiven = path.format;

/**
 * Node adds a missing dot to the extension, which the package does not.
 * @type {(parts: { ext?: string }) => string}
 */
export const format = (parts) => formatAsGiven(parts?.ext && parts.ext[0] !== "." ? { ...parts, ext: `.${parts.ext}` } : parts);
/** @type {(text: string) => string} */
export const toNamespacedPath = (text) => text;
