// Builds the object `t` that a test receives, and runs the test. `client/typescript/test.d.ts` documents its members.
//
// This file is added to the test's script, together with `values.js`. The host owns the services, the clock and the faults.

import { differences, show } from "./values.js";

/** @typedef {Record<string, any>} Fields */
/**
 * @typedef {object} Host
 * @property {(operation: string, args: object) => Promise<any>} request
 * @property {(error: unknown) => string} describe Returns an error's message and stack.
 * @property {typeof import("../../../client/typescript/actor.js").actorProxy} actorProxy
 * @property {typeof import("../../../client/typescript/transaction.js").runTransaction} runTransaction
 * @property {typeof import("../../../client/typescript/files.js").storeWhole} storeWhole
 * @property {typeof import("../../../wasm/prelude/json.js").requestOf} requestOf
 * @property {typeof import("../../../wasm/prelude/client.js").withPaging} withPaging
 */
/** @typedef {{ test: string | null, streams?: string[], strict?: boolean, is_package?: boolean }} Input */
/** @typedef {(request: Request) => Response | Promise<Response>} FetchHandler */

/** @type {Record<string, number>} */
const UNIT_MS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
/** These errors mean that the test itself has a mistake, so `together` and `rejects` do not catch them. */
const MISTAKES = [
  ...["no_such_endpoint", "no_such_service", "unknown_field", "insufficient_scope"],
  ...["class_not_found", "method_not_found", "workflow_not_found"],
];
/** The errors of calls to functions that do not exist, whose reason is too common for that list. @type {WeakSet<object>} */
const misspelt = new WeakSet();
/** For each error of `result`, how the report of its failed run begins. @type {WeakMap<object, string>} */
const failedRuns = new WeakMap();
/** For how long `result` waits for a workflow, and its longest pause. */
const [RUN_MS_MAX, POLL_MS_MAX] = [366 * UNIT_MS.d, 7 * UNIT_MS.d];
const DIFFERENCES_MAX = 10;

class AssertionError extends Error {
  name = "AssertionError";
}

/** One run of one test. */
class Run {
  assertions = 0;
  /** How many calls have not been answered. */
  calls = 0;
  /** Whether the test waits for the work in flight at its end, to see what fails. */
  settles = false;
  /** The first assertion that failed. It fails the test even if the test catches it. @type {Error | undefined} */
  failure;
  /** The sleeps that have not ended. @type {Set<Promise<void>>} */
  sleeps = new Set();
  /** The errors to report for the calls of `advance` and `settle` that have not ended. @type {Set<Error>} */
  waits = new Set();
  /** The handlers of `onFetch` by the start of their URLs. @type {Map<string, FetchHandler>} */
  handlers = new Map();
  /** Which call each error came from. @type {WeakMap<object, string>} */
  origins = new WeakMap();

  /** @param {Host} host @param {string[]} streams The endpoints that are streams, such as `db.Watch`. */
  constructor(host, streams) {
    this.host = host;
    this.streams = streams.map((name) => name.toLowerCase());
  }

  /**
   * @param {Fields | undefined} as @param {string} service @param {string} endpoint @param {Fields} body @param {Fields} options
   * @returns {Promise<any>}
   */
  async call(as, service, endpoint, body = {}, { idempotencyKey, signal, uploads = [], ...others } = {}) {
    // The stack is taken now, while it has the line of the test.
    const { stack } = new Error();
    const [option] = Object.keys(others);
    if (option) throw new TypeError(`${option}: a call in a test has no such option`);
    const isStream = this.streams.includes(`${service.split(".").pop()}.${endpoint}`.toLowerCase());
    if (isStream && signal) throw new TypeError("signal: a stream in a test has no such option");
    this.calls++;
    try {
      const request = { service, endpoint, body: this.host.requestOf(service, endpoint, body, uploads), as, id: idempotencyKey };
      if (uploads.length) {
        await this.host.storeWhole(uploads, idempotencyKey, (file, key) => this.call(as, service, "StoreFile", file, { idempotencyKey: key, signal }));
      }
      const reply = await requestUntil(signal, this.host, isStream ? "open" : "call", request);
      return isStream ? this.#items(reply.stream) : reply;
    } catch (error) {
      signal?.throwIfAborted();
      this.origins.set(Object.assign(/** @type {Error} */ (error), { stack }), `${service}.${endpoint}`);
      if (service === "function" && endpoint === "Call" && Object(error).reason === "not_found") misspelt.add(Object(error));
      throw error;
    } finally {
      this.calls--;
    }
  }

  /** @param {Error} error @returns {never} */
  fail(error) {
    this.failure ??= error;
    throw error;
  }

  /** @param {"advance" | "settle"} operation @param {object} args */
  async wait(operation, args) {
    const unawaited = new Error(`the test ended before t.${operation} did: add await`);
    this.waits.add(unawaited);
    await this.host.request(operation, args).finally(() => this.waits.delete(unawaited));
  }

  /** @param {number} ms */
  sleep(ms) {
    /** @type {Promise<void>} */
    const sleeping = sleep(ms).then(() => void this.sleeps.delete(sleeping));
    this.sleeps.add(sleeping);
    return sleeping;
  }

  /** Waits for what the test did not await, because it may still fail or break an assertion. */
  async finish() {
    const [unawaited] = this.waits;
    if (unawaited) throw unawaited;
    if (this.sleeps.size) await Promise.all(this.sleeps).then(() => sleep(1));
    if (this.calls || this.settles) await this.host.request("settle", {});
    if (this.failure) throw this.failure;
    // A call or a sleep that has just ended may have begun another sleep.
    if (this.sleeps.size) await this.finish();
  }

  /** @param {unknown} stream @returns {AsyncIterableIterator<Fields>} */
  #items(stream) {
    /** @type {IteratorReturnResult<undefined>} */
    const end = { done: true, value: undefined };
    let isClosed = false;
    const items = {
      [Symbol.asyncIterator]: () => items,
      next: async () => {
        const { done, item } = isClosed ? { done: true, item: null } : await this.host.request("read", { stream });
        isClosed ||= Boolean(done);
        return done ? end : { done: /** @type {const} */ (false), value: item };
      },
      return: async () => {
        const wasOpen = !isClosed;
        isClosed = true;
        if (wasOpen) await this.host.request("close", { stream });
        return end;
      },
    };
    return items;
  }

  /**
   * Hands each request that the application sends to its handler. It rejects when one is missing or throws.
   * @returns {Promise<never>}
   */
  answerFetches() {
    return new Promise((_, reject) => {
      const next = () => void this.host.request("fetched", {}).then((one) => (next(), this.#answer(one))).catch(reject);
      next();
    });
  }

  /** @param {{ id: number, method: string, url: string, headers: [string, string][], body: string }} fetched */
  async #answer({ id, method, url, headers, body }) {
    const [prefix] = [...this.handlers.keys()].filter((one) => url.startsWith(one)).sort((a, b) => b.length - a.length);
    const handler = this.handlers.get(prefix);
    if (!handler) throw new Error(`nothing answers ${method} ${url}: add a handler with t.onFetch`);
    const response = await handler(new Request(url, { method, headers, body: bytesOf(body) }));
    if (!(response instanceof Response)) throw new TypeError(`the handler of ${prefix} must return a Response`);
    if (response.type === "error") return this.host.request("answer", { id, error: "the connection was closed" });
    const answer = { id, status: response.status, headers: [...response.headers], body: base64(await response.arrayBuffer()) };
    return this.host.request("answer", answer);
  }

  /** @param {any} error */
  describe(error) {
    const origin = this.origins.get(error);
    const text = this.host.describe(error).replace(/^(AssertionError|CommonsError): /, "");
    return error?.name === "CommonsError" ? `${origin ?? "a call"} failed with ${error.code} ${error.reason}: ${text}` : text;
  }
}

let lastCaller = 0;

/**
 * Makes a call whose caller leaves for good when `signal` is aborted.
 * @param {AbortSignal | null | undefined} signal @param {Host} host @param {string} operation @param {object} args
 */
function requestUntil(signal, host, operation, args) {
  if (!signal) return host.request(operation, args);
  signal.throwIfAborted();
  const caller = ++lastCaller;
  signal.addEventListener("abort", () => void host.request("leave", { number: caller }));
  return host.request(operation, { ...args, caller }).finally(() => signal.throwIfAborted());
}

/**
 * Returns an object with the shape of the JavaScript client.
 * @param {Run} run @param {Fields | undefined} as The caller, or nothing for the account's owner.
 */
function clientOf(run, as) {
  /** @type {(service: string) => (endpoint: string, body?: Fields, options?: Fields) => Promise<any>} */
  const caller = (service) => (endpoint, body, options) => run.call(as, service, endpoint, body ?? {}, options);
  /** @type {(name: string, key: string) => object} */
  const actor = (name, key) =>
    run.host.actorProxy(caller("actor"), name, key, { watch: watchActor.bind(null, caller("actor"), { class: name, key }) });
  /** @type {(database: string, callback: (tx: object) => unknown) => Promise<unknown>} */
  const transaction = (database, callback) => run.host.runTransaction(caller("db"), database, callback);
  /** @param {string} service */
  const methodsOf = (service) => {
    /** @param {string} name */
    const method = (name) => run.host.withPaging(caller(service).bind(null, name[0].toUpperCase() + name.slice(1)));
    const workflow = workflowRun.bind(null, run.host, caller("workflow"));
    return withAnyMember(service === "actor" ? actor : service === "workflow" ? workflow : {}, method);
  };
  /** @param {unknown} name */
  const installation = (name) => {
    if (typeof name !== "string" || !name) throw new TypeError('service needs the name of an installation, such as "under-test"');
    return methodsOf(name);
  };
  /** @param {string} name */
  const member = (name) => {
    if (name === "transaction") return transaction;
    if (name === "service") return withAnyMember(installation, (method) => Reflect.get(methodsOf(name), method));
    if (name === "auth") throw new TypeError("a test has no auth: make users with t.createUser, and call as them with t.as");
    return methodsOf(name);
  };
  return withAnyMember({}, member);
}

/**
 * Returns `target` with a member for every name, except those that JavaScript itself asks for.
 * @param {object} target @param {(name: string) => unknown} make
 */
function withAnyMember(target, make) {
  /** @param {string | symbol} name */
  const isOwn = (name) => typeof name === "symbol" || name === "then" || name === "toJSON" || name in Object.prototype;
  return new Proxy(target, { get: (_, name) => (isOwn(name) ? Reflect.get(target, name) : make(String(name))) });
}

/** @param {(endpoint: string, body: Fields) => Promise<any>} call @param {Fields} actor @param {Fields} [options] */
function watchActor(call, actor, options) {
  const opening = call("Watch", { ...actor, ...options }).then(async (items) => {
    // The first item is always `open`.
    await items.next();
    return Object.assign(items, { close: () => void items.return() });
  });
  return Object.assign(opening, {
    async *[Symbol.asyncIterator]() {
      yield* await opening;
    },
  });
}

/** @param {Host} host @param {(endpoint: string, body: Fields, options?: Fields) => Promise<Fields>} call @param {string} name @param {string} id */
function workflowRun(host, call, name, id) {
  if (!id) throw new TypeError("id: a run needs one. workflow.start({ name, input }) generates it");
  return {
    /** @type {(input?: unknown, options?: Fields) => Promise<boolean>} */
    start: async (input, options) => (await call("Start", { name, id, input }, options)).started,
    /** @type {(signal: string, value?: unknown, options?: Fields) => Promise<void>} */
    signal: async (signal, value, options) => void (await call("Signal", { name, id, signal, value }, options)),
    /** @type {(options?: Fields) => Promise<void>} */
    cancel: async ({ undo, ...options } = {}) => void (await call("Cancel", { name, id, undo }, options)),
    status: () => call("Status", { name, id }),

    /** It asks far less often than the real client, because a run may wait for weeks. */
    async result() {
      const [failure, until] = [new Error(), Date.now() + RUN_MS_MAX];
      for (let pause = UNIT_MS.s; Date.now() < until; pause = Math.min(4 * pause, POLL_MS_MAX)) {
        await host.request("settle", {});
        const { status, result, error, steps } = await call("Status", { name, id });
        if (status === "completed") return result;
        if (status !== "running") {
          const detail = status === "failed" ? error : "the run was cancelled";
          const fields = { code: 409, reason: `run_${status}`, outcome: "ran", source: "service", stack: failure.stack };
          const ended = Object.assign(new (Reflect.get(globalThis, "CommonsError"))(detail), fields, { detail });
          if (status === "failed") failedRuns.set(ended, `the run ${id} of ${name} failed`);
          throw ended;
        }
        const waits = steps.map((/** @type {Fields} */ step) => Date.parse(step.due) - Date.now() + UNIT_MS.s);
        await sleep(Math.min(pause, ...waits.filter((/** @type {number} */ ms) => ms > 0)));
      }
      throw Object.assign(failure, { message: `the run ${id} of ${name} is still running after a year` });
    },
  };
}

/** @type {(ms: number) => Promise<void>} */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Sends a request to the public URL of a function or an app, or to a link of a service.
 * @param {Host} host @param {string} address @param {RequestInit} [init]
 */
async function visit(host, address, init) {
  const request = new Request(new URL(address, "http://localhost"), init);
  const { hostname, pathname, search } = new URL(request.url);
  const [, app] = /^([^.]+)\.localhost$/.exec(hostname) ?? [];
  if (!app && !["localhost", "commons.test"].includes(hostname)) {
    throw new TypeError(`t.fetch reaches /fn/NAME/…, http://NAME.localhost/… and the links that services return, but not ${address}`);
  }
  const [, name = "", path = pathname] = /^\/fn\/([^/]+)(.*)$/.exec(pathname) ?? [];
  const service = name ? "function" : "route";
  const user = Reflect.get(init ?? {}, "as");
  if (user && (!app || typeof user.id !== "string")) throw new TypeError("as: needs an app's URL, and a user from await t.createUser(name)");
  const target = app ? { service: "app", name: app, user: user?.id, path: pathname + search } : { service, name, path: path + search };
  const content = { method: request.method, headers: [...request.headers], body: base64(await request.arrayBuffer()) };
  const { status, headers, body } = await requestUntil(init?.signal, host, "http", { ...target, ...content });
  return new Response(bytesOf(body), { status, headers });
}

/** @type {(bytes: ArrayBuffer) => string} */
const base64 = (bytes) => Reflect.get(globalThis, "Buffer").from(bytes).toString("base64");
/** @type {(base64: string) => BodyInit | null} */
const bytesOf = (base64) => (base64 ? Reflect.get(globalThis, "Buffer").from(base64, "base64") : null);

/** @param {unknown} duration */
function milliseconds(duration) {
  const part = /(\d+(?:\.\d+)?) ?(ms|s|m|h|d) ?/g;
  if (typeof duration !== "string" || !duration || duration.replace(part, "")) {
    throw new TypeError(`a duration is text such as "500ms", "30s", "15m", "1h30m" or "3d", but this is ${show(duration)}`);
  }
  return Math.round([...duration.matchAll(part)].reduce((sum, [, count, unit]) => sum + Number(count) * UNIT_MS[unit], 0));
}

/** @param {any} error Whether the application refused or failed a call, as opposed to a mistake of the test. */
const isRefusal = (error) => error?.name === "CommonsError" && !MISTAKES.includes(error.reason) && !misspelt.has(error);

/** @param {unknown} work A promise, or a function that returns one. */
async function outcomeOf(work) {
  try {
    return { ok: true, value: await (typeof work === "function" ? work() : work) };
  } catch (error) {
    if (isRefusal(error)) return { ok: false, error: /** @type {Fields} */ (error) };
    throw error;
  }
}

/** @type {(message: string | undefined, text: string) => string} */
const labelled = (message, text) => (message ? `${message}:${text.includes("\n") ? "\n" : " "}${text}` : text);

/** @param {Run} run */
function assertionsOf(run) {
  return {
    /** @param {unknown} actual @param {unknown} expected @param {string} [message] */
    equal(actual, expected, message) {
      run.assertions++;
      const lines = [...differences(actual, expected)];
      const more = lines.splice(DIFFERENCES_MAX).length;
      if (more) lines.push(`and ${more} more`);
      if (lines.length) run.fail(new AssertionError(labelled(message, lines.join("\n"))));
    },

    /** @param {unknown} condition @param {string} [message] */
    ok(condition, message) {
      run.assertions++;
      if (condition instanceof Promise) throw new TypeError("the condition is a promise: add await");
      if (typeof condition === "function") throw new TypeError("the condition is a function: call it");
      if (!condition) run.fail(new AssertionError(message ?? `expected a true value, but got ${show(condition)}`));
    },

    /** @param {string} text @param {{ optional?: boolean }} [options] */
    expectFailure(text, { optional = false, ...others } = {}) {
      if (typeof text !== "string" || !text) throw new TypeError("t.expectFailure needs a part of the text that reports the failure");
      for (const option of Object.keys(others)) throw new TypeError(`${option}: t.expectFailure has no such option`);
      if (!optional) run.assertions++;
      run.settles = true;
      void run.host.request("expect", { text, optional: Boolean(optional) });
    },

    /** @param {unknown} work @param {string} reason @param {string} [message] */
    async rejects(work, reason, message) {
      const failure = new AssertionError();
      if (typeof reason !== "string") throw new TypeError('t.rejects needs the reason of the error, such as "not_allowed"');
      run.assertions++;
      /** @type {Fields} */
      const { ok, value, error } = await outcomeOf(work).catch((error) => (error?.reason === reason ? { error } : Promise.reject(error)));
      if (failedRuns.has(error)) await run.host.request("expect", { text: failedRuns.get(error), optional: true });
      if (error?.reason === reason) return error;
      const found = ok ? `the call succeeded with ${show(value)}` : `got ${error.code} ${error.reason}: ${error.message}`;
      run.fail(Object.assign(failure, { message: labelled(message, `expected the error ${reason}, but ${found}`) }));
    },
  };
}

/** @param {Run} run */
function testOf(run) {
  const { host } = run;
  /** @type {(isOn: boolean) => Promise<unknown>} */
  const switchFaults = (isOn) => host.request("faults", { repeats: isOn, interruptions: isOn, fetches: isOn });
  let withoutFaults = 0;
  return {
    ...assertionsOf(run),
    owner: clientOf(run, undefined),

    /** @param {{ id: string } | null} user */
    as(user) {
      if (user === null) return clientOf(run, { anonymous: true });
      if (typeof user?.id !== "string") throw new TypeError("t.as needs null, or a user from await t.createUser(name)");
      return clientOf(run, { user: user.id });
    },

    /** @param {string} name @param {{ email?: string, verified?: boolean }} [options] */
    createUser: (name, options) => host.request("user", { ...options, name }),

    /** @param {string} address @param {RequestInit} [init] */
    fetch(address, init) {
      run.calls++;
      return visit(host, address, init).finally(() => run.calls--);
    },

    /** @param {unknown[]} works */
    async together(works) {
      if (!Array.isArray(works)) throw new TypeError("t.together needs an array of promises or functions");
      return Promise.all(works.map(outcomeOf));
    },

    /** @param {string} duration */
    advance: async (duration) => run.wait("advance", { ms: milliseconds(duration) }),

    /** @param {string} duration */
    sleep: (duration) => run.sleep(milliseconds(duration)),

    settle: () => run.wait("settle", {}),

    /** @param {string} prefix @param {FetchHandler} handler */
    onFetch(prefix, handler) {
      if (typeof prefix !== "string" || typeof handler !== "function") throw new TypeError("t.onFetch needs the start of a URL and a function");
      run.handlers.set(prefix, handler);
    },

    /** @param {() => unknown} work */
    async withoutFaults(work) {
      if (typeof work !== "function") throw new TypeError("t.withoutFaults needs a function");
      withoutFaults++;
      await switchFaults(false);
      try {
        return await work();
      } finally {
        if (--withoutFaults === 0) await switchFaults(true);
      }
    },
  };
}

/** @param {any} exports @param {Host} host @param {Input} input */
export default async function run(exports, host, input) {
  /** @type {Fields} */
  const tests = typeof exports === "function" ? { default: exports } : exports;
  if (input.test === null) {
    const isTest = (/** @type {string} */ name) => typeof tests[name] === "function";
    const names = (input.is_package ? ["secrets", "env", "services"] : ["secrets"]).filter((name) => tests[name] && !isTest(name));
    const isTexts = (/** @type {any} */ all) => typeof all === "object" && Object.values(all).every((one) => one === undefined || typeof one === "string");
    const wrong = names.find((name) => Array.isArray(tests[name]) || !isTexts(tests[name]));
    if (wrong) return { failure: `${wrong}: must be an object whose values are texts` };
    return { tests: Object.keys(tests).filter(isTest), setup: Object.fromEntries(names.map((name) => [name, tests[name]])) };
  }
  const one = new Run(host, input.streams ?? []);
  one.settles = Boolean(input.strict);
  const finish = async (/** @type {string} */ name) => {
    await tests[name](testOf(one));
    await one.finish();
  };
  try {
    await Promise.race([one.answerFetches(), finish(input.test)]);
    return { assertions: one.assertions };
  } catch (error) {
    return { failure: one.describe(error) };
  }
}
