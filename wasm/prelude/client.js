// Gives the global `commons` the methods of the JavaScript client, such as `commons.db.read`.
// `client/typescript/server.d.ts` documents it.
//
// A service or a method is made when its name is first used. The engine does not know the endpoints, so the node
// refuses a wrong one. They are inherited, so that the object's own members cost nothing more.

import { actorProxy } from "../../client/typescript/actor.js";
import { SERVICES } from "../../client/typescript/requests.js";
import { runTransaction } from "../../client/typescript/transaction.js";
import { setTimeout } from "./host.js";
import { CommonsError } from "./network.js";

/**
 * @typedef {Record<string, any>} Fields
 * @typedef {(request?: Fields, options?: Fields) => Promise<any>} Method
 */

/** The endpoints that are streams. A test compares this list with the catalogue. */
const STREAMS = [
  ...["actor.Tail", "actor.Watch", "ai.Stream", "chat.Join", "comments.Events", "db.ExportRecord", "db.Watch", "db.WatchPage"],
  ...["event.Consume", "file.Download", "function.Tail", "helloworld.Stream", "lists.Events", "location.Follow", "mq.Subscribe"],
  ...["notes.Events", "package.Serve", "stream.Subscribe", "user.Events"],
];
/** The methods of `db` that are part of the snapshot, because making one takes as long as calling it. */
const PREPARED_DB_METHODS = ["aggregate", "batch", "count", "create", "delete", "get", "read", "search", "sql", "transact", "update"];
const [FIRST_POLL_MS, LONGEST_POLL_MS] = [25, 2000];
/** @type {string[]} */
let membersOfScript = [];

/**
 * Leaves the members that a script assigns undefined until it does so, as `commons.cache ??= new Map()` expects. The host
 * finds them in the source, because a getter cannot tell such a read from that in `commons.cache.get()`.
 * @param {string[]} names
 */
export function leaveToScript(names) {
  membersOfScript = names;
  if (names.includes("db")) delete Object.getPrototypeOf(Reflect.get(globalThis, "commons")).db;
}

/**
 * Returns an object like `commons`.
 * @param {typeof import("./network.js").call} call @param {typeof import("./network.js").stream} stream
 * @param {(name: string) => boolean} isOfScript
 */
export function newClient(call, stream, isOfScript = (name) => membersOfScript.includes(name)) {
  const commons = {
    call,
    stream,
    /** @param {string} name @param {string} key @returns {object} */
    actor: (name, key) => actorProxy((endpoint, body, options) => commons.call("actor", endpoint, body, options), name, key),
    /** @param {string} database @param {(tx: object) => unknown} callback @returns {Promise<unknown>} */
    transaction: (database, callback) => runTransaction((name, body, options) => commons.call("db", name, body, options), database, callback),
  };
  addServices(commons, isOfScript);
  for (const name of PREPARED_DB_METHODS) void Reflect.get(commons, "db")[name];
  return commons;
}

/**
 * @param {Fields} commons Its `call` is looked up for every call, because a migration replaces it.
 * @param {(name: string) => boolean} isOfScript
 */
function addServices(commons, isOfScript) {
  /** @type {(target: object, service: string) => Fields} */
  const withMethods = (target, service) => inherit(target, (name) => methodOf(commons, service, name));
  /** @type {(name: string, id: string) => object} */
  const workflow = (name, id) => workflowRun(commons.workflow, name, id);
  /** Takes the name of an installation, `NAME.SERVICE` or `host.SERVICE`. @type {(name: string) => Fields} */
  const service = (name) => withMethods(Object.create(null), name);
  inherit(commons, (name) => {
    if (isOfScript(name)) return undefined;
    if (name === "service") return service;
    // Any other member is undefined, because scripts add their own.
    return SERVICES.includes(name) ? withMethods(name === "workflow" ? workflow : {}, name) : undefined;
  });
  withMethods(commons.stream, "stream");
  const [actor, callActor] = [commons.actor, methodOf(commons, "actor", "call")];
  withMethods(actor, "actor");
  // The endpoint hides `Function.prototype.call`, whose second argument is the name of a class.
  actor.call = (/** @type {any[]} */ ...args) => (typeof args[1] === "string" ? actor(...args.slice(1)) : callActor(...args));
}

/**
 * Lets `target` inherit a member for every name that it lacks, except those that JavaScript itself asks for.
 * @param {object} target @param {(name: string) => unknown} make
 */
function inherit(target, make) {
  const members = new Proxy(Object.create(Object.getPrototypeOf(target)), {
    get(made, name, receiver) {
      if (typeof name === "string" && !(name in made) && /^(?!then$|toJSON$)[a-z]/i.test(name)) {
        const value = make(name);
        if (value) Object.defineProperty(made, name, { value, writable: true, configurable: true });
      }
      return Reflect.get(made, name, receiver);
    },
  });
  return Object.setPrototypeOf(target, members);
}

/** @param {Fields} commons @param {string} service @param {string} name @returns {Method} */
function methodOf(commons, service, name) {
  const endpoint = name[0].toUpperCase() + name.slice(1);
  if (STREAMS.includes(`${service.split(".").pop()}.${endpoint}`)) {
    return (request, options) => open(commons, service, endpoint, request, options);
  }
  /** @type {Method} */
  const call = (request, options) => {
    // An async function would need another promise, and two more callbacks.
    try {
      return Promise.resolve(commons.call(service, endpoint, request ?? {}, options && only("key", options)));
    } catch (error) {
      return Promise.reject(error);
    }
  };
  if (!service.includes("-")) return withPaging(call);
  // Only the node knows which endpoints of an installation are streams. It says so without running anything.
  return withPaging(async (request, options) => {
    if (options?.signal) return open(commons, service, endpoint, request, options);
    try {
      return await call(request, options);
    } catch (/** @type {any} */ error) {
      if (error?.reason !== "is_stream" || error.outcome !== "not_run") throw error;
      return open(commons, service, endpoint, request, options);
    }
  });
}

/** @param {Fields} commons @param {string} service @param {string} endpoint @param {Fields} [request] @param {Fields} [options] */
async function open(commons, service, endpoint, request, options) {
  return (await commons.stream(service, endpoint, request ?? {}, only("signal", options))).values();
}

/**
 * Refuses the other options of a page's client. An ignored `idempotencyKey` would let a write run twice.
 * @param {string} known @param {Fields} [options]
 */
function only(known, options) {
  for (const name in options) {
    if (name !== known && options[name] !== undefined) throw new TypeError(`${name}: in deployed code, this call has only the option ${known}`);
  }
  return options;
}

/** Adds `pages` and `items` to a method. They follow the `cursor` of its replies. @param {Method} call */
export function withPaging(call) {
  /** @param {Fields} [request] */
  async function* pages(request) {
    for (let more = true; more; ) {
      const page = await call(request);
      [more, request] = [Boolean(page.cursor), { ...request, offset: undefined, cursor: page.cursor }];
      yield page;
    }
  }
  /** @param {Fields} [request] */
  async function* items(request) {
    for await (const page of pages(request)) yield* Object.values(page).find(Array.isArray) ?? [];
  }
  return Object.assign(call, { pages, items });
}

/** @param {Record<string, Method>} service @param {string} name @param {string} id */
function workflowRun(service, name, id) {
  if (!id) throw new TypeError("id: a run needs one. commons.workflow.start({ name, input }) generates it");
  return {
    /** @type {(input?: unknown, options?: Fields) => Promise<boolean>} */
    start: async (input, options) => (await service.start({ name, id, input }, options)).started,
    /** @type {(signal: string, value?: unknown, options?: Fields) => Promise<void>} */
    signal: async (signal, value, options) => void (await service.signal({ name, id, signal, value }, options)),
    /** @type {(options?: Fields) => Promise<void>} */
    cancel: async ({ undo, ...options } = {}) => void (await service.cancel({ name, id, undo }, options)),
    /** @type {(options?: Fields) => Promise<Fields>} */
    status: (options) => service.status({ name, id }, options),
    /** @param {{ signal?: AbortSignal }} options */
    async result({ signal } = {}) {
      for (let pause = FIRST_POLL_MS; ; pause = Math.min(1.5 * pause, LONGEST_POLL_MS)) {
        signal?.throwIfAborted();
        const { status, result, error } = await service.status({ name, id });
        if (status === "completed") return result;
        if (status === "failed" || status === "cancelled") {
          const detail = status === "failed" ? error : "the run was cancelled";
          throw Object.assign(new CommonsError(detail), { detail, code: 409, reason: `run_${status}`, outcome: "ran" });
        }
        await new Promise((resolve) => setTimeout(resolve, pause));
      }
    },
  };
}
