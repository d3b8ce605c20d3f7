// A Vite plugin that connects the development server to `commons dev`. `vite.d.ts` documents its options.

import { execFile, spawn } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream";
import { promisify } from "node:util";

/**
 * @import { EventEmitter } from "node:events"
 * @import { IncomingMessage, ServerResponse } from "node:http"
 * @import { PluginOptions } from "./vite.js"
 * @typedef {{ cwd: string, env: NodeJS.ProcessEnv }} Surroundings
 * @typedef {object} Server The parts of Vite's server that the plugin uses.
 * @property {{ root: string, publicDir: string, build: { outDir: string }, logger: Record<"info" | "error", (text: string) => void> }} config
 * @property {EventEmitter | null} httpServer
 * @property {EventEmitter} watcher
 * @property {{ use(path: string, listener: (request: IncomingMessage, response: ServerResponse, next: () => void) => void): void }} middlewares
 */

/** These would let a push reach production, or make the first build a development build. */
const HIDDEN_VARIABLES = ["COMMONS_TOKEN", "COMMONS_TOKEN_FILE", "COMMONS_CA", "NODE_ENV"];

/** @param {PluginOptions} options */
export default function commons({ app, node = process.env.COMMONS_NODE || "127.0.0.1:7070", token = "", urls = [] }) {
  const target = [`--node=${node}`, `--token=${token}`];
  return {
    name: "commons",
    // A node's data directory changes all the time.
    config: () => ({ server: { watch: { ignored: ["**/commons-dev/**"] } } }),
    /** @param {Server} server */
    async configureServer({ config: { root, publicDir, build, logger }, httpServer, watcher, middlewares }) {
      // Vitest also loads the configuration, but serves no page.
      if (!httpServer) return;
      const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !HIDDEN_VARIABLES.includes(name)));
      const surroundings = { cwd: root, env };
      await writeTypes(surroundings);
      await run(["call", ...target, "app", "List"], surroundings).catch((error) => {
        throw new Error(`Start \`commons dev\` first. It must answer at ${node}.\n${error.message}`);
      });
      const manifest = resolve(root, publicDir, "app.toml");
      const readRoutes = async () => routesOf(await updateManifest(manifest, resolve(root, build.outDir, "app.toml")));
      let routes = await readRoutes();
      watcher.on("change", (file) => {
        if (resolve(file) === manifest) readRoutes().then((read) => (routes = read), (error) => logger.error(error.message));
        if (resolve(file) === resolve(root, "commons.toml")) writeTypes(surroundings).catch((error) => logger.error(error.message));
      });
      middlewares.use("/commons.json", async (_, response) => {
        try {
          const config = await pushedConfig(app, target, surroundings);
          response.writeHead(200, { "content-type": "application/json", "cache-control": "no-store" }).end(config);
        } catch (error) {
          logger.error(String(error));
          response.writeHead(502, { "content-type": "text/plain" }).end(String(error));
        }
      });
      middlewares.use("/", (request, response, next) => {
        if (!routes.some((route) => matches(route, request.url?.split("?")[0] ?? ""))) return next();
        pushedApp(app, target, surroundings).then((pushed) => forward(pushed, request, response)).catch((error) => {
          logger.error(String(error));
          response.writeHead(502, { "content-type": "text/plain" }).end(String(error));
        });
      });
      await keepPushing([...target, ...urls.map((url) => `--url=${url}`)], surroundings, httpServer, logger);
    },
  };
}

/**
 * Runs `commons`, and returns its output.
 * @param {string[]} words
 * @param {Surroundings} surroundings
 */
async function run(words, surroundings) {
  const { stdout } = await promisify(execFile)("commons", words, { ...surroundings, maxBuffer: Infinity }).catch((error) => {
    throw new Error(error.code === "ENOENT" ? "the program `commons` is not on the PATH" : error.stderr.trim());
  });
  return stdout;
}

/** @param {Surroundings} surroundings */
async function writeTypes(surroundings) {
  const [file, types] = [join(surroundings.cwd, "commons.d.ts"), await run(["types"], surroundings)];
  if (types !== (await readFile(file, "utf8").catch(() => ""))) await writeFile(file, types);
}

/**
 * Returns the text of `app.toml`, and updates its copy in the build, because `push --watch` does not build again.
 * @param {string} source
 * @param {string} copy
 */
async function updateManifest(source, copy) {
  const [text, built] = await Promise.all([source, copy].map((file) => readFile(file, "utf8").catch(() => "")));
  if (text && built && text !== built) await writeFile(copy, text);
  return text ?? "";
}

/** Returns the strings in the list `routes`. The push reports any mistake in the file. @param {string} manifest */
function routesOf(manifest) {
  const rest = /^\s*["']?routes["']?\s*=\s*\[(.*)/ms.exec(manifest)?.[1] ?? "";
  const words = Array.from(rest.matchAll(/"[^"]*"|'[^']*'|#.*|]/g), ([word]) => word);
  return words.slice(0, words.indexOf("]")).filter((word) => !word.startsWith("#")).map((word) => word.slice(1, -1));
}

/**
 * Matches a path as a node does.
 * @param {string} route
 * @param {string} path
 */
function matches(route, path) {
  const [start = "", end] = encodeURI(route).split("*");
  if (end === undefined) return path === start;
  return (path.startsWith(start) && path.slice(start.length).endsWith(end)) || (!end && `${path}/` === start);
}

/**
 * Passes a request to the pushed app, and streams both bodies.
 * @param {{ url: string, backend: string }} app
 * @param {IncomingMessage} request
 * @param {ServerResponse} response
 */
function forward({ url, backend }, request, response) {
  // Node.js cannot resolve `APP.localhost` on every system, so only the header has that name.
  const { host, pathname } = new URL(url);
  const headers = { ...Object.fromEntries(Object.entries(request.headers).filter(([name]) => !name.startsWith(":"))), host };
  const send = backend.startsWith("https:") ? httpsRequest : httpRequest;
  return new Promise((answered, failed) => {
    const sent = send(backend, { method: request.method, path: pathname.replace(/\/$/, "") + request.url, headers }, (answer) => {
      delete answer.headers["transfer-encoding"];
      answered(pipeline(answer, response.writeHead(answer.statusCode ?? 502, answer.headers), () => {}));
    });
    response.once("close", () => sent.destroy());
    request.pipe(sent.on("error", failed));
  });
}

/**
 * @param {string} app
 * @param {string[]} target
 * @param {Surroundings} surroundings
 * @returns {Promise<{ url: string, backend: string }>}
 */
async function pushedApp(app, target, surroundings) {
  return JSON.parse(await run(["call", ...target, "--output=json", "app", "Status", JSON.stringify({ name: app })], surroundings)).service;
}

/**
 * Returns the `commons.json` of the pushed app, so that the page has the same rights as after a deploy.
 * @param {string} app
 * @param {string[]} target
 * @param {Surroundings} surroundings
 */
async function pushedConfig(app, target, surroundings) {
  const service = await pushedApp(app, target, surroundings);
  const response = await fetch(`${service.backend.replace(/\/$/, "")}/commons.json`);
  if (!response.ok) throw new Error(`commons.json of the app ${app} has the status ${response.status}. Does the app have \`publishable\`?`);
  return response.text();
}

/**
 * Runs `commons push --watch` until the server closes, and returns after its first push.
 * @param {string[]} flags
 * @param {Surroundings} surroundings
 * @param {EventEmitter} server
 * @param {Server["config"]["logger"]} logger
 * @returns {Promise<void>}
 */
function keepPushing(flags, surroundings, server, logger) {
  const child = spawn("commons", ["push", "--watch", ...flags], { ...surroundings, stdio: ["ignore", "pipe", "pipe"] });
  const stop = () => void child.kill();
  server.once("close", stop);
  process.once("exit", stop);
  return new Promise((pushed, failed) => {
    const print = (/** @type {string} */ line) => {
      if (line.startsWith("watching for changes")) pushed();
      else if (line && !line.endsWith("is up to date")) logger.info(`[commons] ${line}`);
    };
    for (const input of [child.stdout, child.stderr]) createInterface({ input }).on("line", print);
    child.on("error", failed).on("close", () => {
      process.off("exit", stop);
      failed(new Error("`commons push --watch` has ended"));
    });
  });
}
