// Lists, edits, deploys and calls the account's functions.

import { call, parseExact, send } from "../lib/api.js";
import { actionForm, deleteButton, editor, list, logs, settingsFields, settingsOf, state, updater, versions } from "../lib/deployments.js";
import { h, href } from "../lib/dom.js";
import { card, codeBlock, field, heading, input, json, notice, select } from "../lib/widgets.js";

/** @import { Context, Deployment, Values } from "../lib/deployments.js" */

const EXAMPLE = `export default {
  async fetch(request) {
    console.log("called");
    return Response.json({ message: "Hello" });
  },
};
`;

/** @param {Context} context */
export function functions({ signal, path: [name] }) {
  return name ? one(signal, name) : all(signal);
}

/** @param {AbortSignal} signal */
function all(signal) {
  const create = async (/** @type {Values} */ values) => {
    const { name, runtime, source } = values;
    const reply = await slowCall("function/Deploy", { name, runtime, source, ...settingsOf(values) });
    location.assign(href("functions", reply.function.name));
  };
  return [
    heading("Functions", "Scripts and WebAssembly that run in a sandbox. `commons function deploy FILE` does the same from a shell."),
    list(signal, "function", "functions"),
    card("New function", actionForm("Deploy", create,
      field("Name", input({ name: "name", required: true }), "3 to 63 letters, digits and hyphens."),
      field("Language", select([["js", "JavaScript"], ["ts", "TypeScript"]], /** @type {any} */ ({ name: "runtime" })), ""),
      field("Source", editor("source", 10, EXAMPLE), ""),
      settingsFields(),
    )),
  ];
}

/**
 * @param {AbortSignal} signal
 * @param {string} name
 */
async function one(signal, name) {
  /** @type {(signal: AbortSignal) => Promise<Deployment>} */
  const read = async (signal) => (await call("function/Describe", { name }, signal)).function;
  const stored = await read(signal);
  const deploy = updater(stored, () => read(signal), (request) => slowCall("function/Update", { name, ...request }));
  /** @type {(values: Values, changed: Values) => Promise<unknown>} */
  const update = async (_, changed) => {
    await deploy(changed, "source" in changed ? { source: changed.source } : {});
    const { status, version } = await read(signal);
    return notice("good", status === "Deployed" ? `Version ${version} is deployed.` : "The deployment has started.", "");
  };
  const invoke = async (/** @type {Values} */ { request }) =>
    codeBlock(json((await slowCall("function/Call", { name, request: parseExact(request.trim() || "{}") })).response));
  const source = stored.repo || !stored.source
    ? h("p.muted", stored.repo ? `Deploying downloads ${stored.repo} again.` : "This code can be replaced only from the command line.")
    : field("Source", editor("source", 16, stored.source), "");
  return [
    heading(name, "A function.", deleteButton("function", name)),
    state(signal, read),
    card("Code", actionForm("Deploy", update, source, settingsFields(stored))),
    card("Call", actionForm("Call", invoke, field("Request", editor("request", 3, "{}"), "A JSON object."))),
    logs(signal, "function", name),
    versions(signal, "function", name),
  ];
}

/**
 * Waits as long as the node allows, because it may have to compile the engine and a function may run for 30 seconds.
 * @param {string} endpoint
 * @param {object} body
 */
async function slowCall(endpoint, body) {
  const options = /** @type {any} */ ({ body, headers: { "Commons-Timeout-Ms": "60000" } });
  return parseExact(await (await send(`/v1/${endpoint}`, options)).text());
}
