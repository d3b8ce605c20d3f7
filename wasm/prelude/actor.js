// Runs the classes of the `actor` service. A request is one turn: an actor's state and its waiting messages. The
// response is the new state and the outcome of each message. Nothing here has an effect until the service commits it.

import { refuseLostChanges, refusePrivateFields } from "./actor-losses.js";
import { describe } from "./console.js";
import { afterJobs, cancelLostTimers, hasTimers, host, unhandled } from "./host.js";
import { jsonOf, requestOf } from "./json.js";
import { checkedOptions } from "./refusal-options.js";
import { LossError, isRecord, store, toJson, watchFields } from "./stored.js";

/** The entrypoint with which the service runs a script. */
export const ACTOR_ENTRYPOINT = "commons:actor";

/** A turn leaves the remaining messages to the next turn once it has reached one of these. */
const TURN = { effects: 256, chars: 128 << 10, ms: 1000 };
/** The service checks sizes exactly. These keep a turn's response below the engine's limit, so that it gets that far. */
const CHARS_MAX = { state: 256 << 10, outcome: 512 << 10 };
const REFUSAL_STATUSES = [400, 403, 404, 409, 422];
const DETAIL_CHARS_MAX = 1000;
const LIST_MAX = 1000;

/** @typedef {{ id: string, method: string, args: unknown, user: object | null, sender: string }} Message */
/** @typedef {{ class: string, key: string, state: any, state_version: number, messages: Message[] }} Turn */
/** @typedef {Record<"sends" | "timers" | "calls" | "events", string[]>} Effects Each effect is JSON text. */
/** @typedef {Map<string, string>} Writes The JSON text of changed rows by key. `null` is a deleted row. */
/**
 * @typedef {{ turn: Turn, message: Message, env: object, effects: Effects, writes: Writes, earlier: Writes, cleared?: string }} Scope
 * `cleared` is the JSON text of the state at the time when the message has called `clear`.
 */
/** @typedef {{ Class: any, root: unknown, methods: string[] }} Prepared */

/** The script's classes by name. @type {Map<string, Prepared>} */
const prepared = new Map();
/** The instance whose message is being handled. @type {{ actor: object, scope: Scope } | undefined} */
let handling;
/** The scope of the instance that is being constructed. @type {Scope | undefined} */
let constructing;
/** The reads of rows that are in flight. @type {Set<Promise<unknown>>} */
const reads = new Set();

/** @param {object} actor */
function scopeOf(actor) {
  const scope = handling && handling.actor === actor ? handling.scope : constructing;
  if (!scope) throw new Error("the message has been handled already: await this work before the method returns");
  return scope;
}

/** @param {string} what */
const afterClear = (what) => new Error(`${what} after this.clear(), which deletes it when the method ends. Do that in a later message`);

/**
 * The options of each refusal that has any. They are not fields, because a subclass may use those names.
 * @type {WeakMap<Refusal, { retryAfterMs?: number, data?: object }>}
 */
export const refusalExtras = new WeakMap();

/** An error that rejects a message. The caller gets it as a 4xx error with this reason. */
export class Refusal extends Error {
  name = "Refusal";

  /** @param {string} reason @param {string} [detail] @param {{ status?: number, retryAfterMs?: number, data?: object }} [options] */
  constructor(reason = "refused", detail = reason, { status = 400, retryAfterMs, data } = {}) {
    super(detail);
    if (!REFUSAL_STATUSES.includes(status)) throw new RangeError(`a refusal's status is one of ${REFUSAL_STATUSES}`);
    this.reason = /^[a-z][a-z0-9_]{0,63}$/.test(reason) ? String(reason) : "refused";
    this.status = status;
    if (retryAfterMs !== undefined || data !== undefined) refusalExtras.set(this, { retryAfterMs, data });
  }
}

/** A message has produced too much. */
class LimitError extends Error {}

/** The members that every actor has. A class need not extend it, because it is put below the class's prototypes. */
class Actor {
  get key() {
    return scopeOf(this).turn.key;
  }

  get user() {
    return scopeOf(this).message.user;
  }

  get sender() {
    const { sender } = scopeOf(this).message;
    const slash = sender.indexOf("/");
    return sender ? { class: sender.slice(0, slash), key: sender.slice(slash + 1) } : null;
  }

  get env() {
    return scopeOf(this).env;
  }

  get rows() {
    return new Rows(this);
  }

  /** @param {string | Function} target @param {string} key @param {string} method @param {unknown} [args] */
  send(target, key, method, args) {
    const name = typeof target === "function" ? target.name : target;
    const send = { class: text(name, "a class"), key: text(key, "a key"), method: text(method, "a method"), args };
    scopeOf(this).effects.sends.push(store(send, "a message"));
  }

  /** @param {number} seconds @param {string} method @param {unknown} [args] @param {{ name?: string }} [options] */
  after(seconds, method, args, { name } = {}) {
    const { message, effects, cleared } = scopeOf(this);
    if (cleared) throw afterClear("a timer is set");
    if (!Number.isFinite(seconds)) throw new TypeError("after: the delay must be a number of seconds");
    // Timers that are due together fire in the order of their names.
    name = text(name ?? `${message.id}-${String(effects.timers.length).padStart(4, "0")}`, "a timer's name");
    const timer = { name, seconds: Math.max(seconds, 0), method: ownMethod(this, method), args };
    effects.timers.push(store(timer, "a timer"));
    return name;
  }

  /** @param {string} name */
  cancelTimer(name) {
    scopeOf(this).effects.timers.push(toJson({ name: text(name, "a timer's name") }, "a timer"));
  }

  /**
   * @param {string} service @param {string} endpoint @param {object} [request]
   * @param {{ reply?: string, context?: unknown }} [options]
   */
  call(service, endpoint, request = {}, { reply, context } = {}) {
    const names = { service: text(service, "a service"), endpoint: text(endpoint, "an endpoint") };
    request = requestOf(service, endpoint, request);
    if (context !== undefined) store(context, "a call's context");
    const call = { ...names, request, reply: reply === undefined ? "" : ownMethod(this, reply), context };
    scopeOf(this).effects.calls.push(toJson(call, "a call"));
  }

  /** @param {string} name @param {unknown} [data] */
  emit(name, data) {
    scopeOf(this).effects.events.push(toJson({ name: text(name, "an event's name"), data }, "an event"));
  }

  /** Deletes the actor's state, rows, timers and events when this message is committed. @param {never[]} args */
  clear(...args) {
    // Neither `this.clear(key)` nor a dispatcher's `this[name](args)` means that everything should go.
    if (args.length) throw new TypeError("this.clear() deletes all of the actor's data, and takes no arguments");
    scopeOf(this).cleared = toJson(Reflect.get(this, "state"), "the state");
  }

  /** Stored scripts may call this instead of the method. @param {unknown} actor */
  static clear(actor) {
    if (!(actor instanceof Actor)) throw new TypeError("Actor.clear takes the actor: write this.clear()");
    Actor.prototype.clear.call(actor);
  }
}

/** Gives a class the members of `Actor`. @param {unknown} root The last of the class's own prototypes. */
function addMembers(root) {
  Object.setPrototypeOf(root, Actor.prototype);
}

/** An actor's ordered map. Reads see the writes that are not committed yet. */
class Rows {
  #actor;

  /** @param {object} actor */
  constructor(actor) {
    this.#actor = actor;
  }

  /** @param {string} key */
  async get(key) {
    const { writes, earlier } = scopeOf(this.#actor);
    const written = writes.get(text(key, "a row's key")) ?? earlier.get(key);
    if (written !== undefined) return JSON.parse(written) ?? undefined;
    return (await readRows({ prefix: key, exact: true })).rows[0]?.value;
  }

  /** @param {string} key @param {unknown} value */
  put(key, value) {
    const { writes, cleared } = scopeOf(this.#actor);
    if (cleared && value !== null) throw afterClear("a row is written");
    writes.set(text(key, "a row's key"), store(value, "a row"));
  }

  /** @param {string} key */
  delete(key) {
    this.put(key, null);
  }

  /** @param {{ prefix?: string, after?: string, reverse?: boolean, limit?: number }} [options] */
  async list({ prefix = "", after = "", reverse = false, limit = 100 } = {}) {
    if (!Number.isInteger(limit) || limit < 1 || limit > LIST_MAX) throw new RangeError(`limit: use 1 to ${LIST_MAX}`);
    const scope = scopeOf(this.#actor);
    const written = new Map([...scope.earlier, ...scope.writes]);
    /** @type {(a: string, b: string) => number} */
    const compare = (a, b) => (reverse ? compareKeys(b, a) : compareKeys(a, b));
    const found = [];
    for (let last = after, more = true; more && found.length < limit; ) {
      const page = await readRows({ prefix, after: last, reverse, limit });
      found.push(...page.rows.filter((row) => !written.has(row.key)));
      [last, more] = [page.rows.at(-1)?.key ?? "", page.more];
    }
    for (const [key, json] of written) {
      const isInRange = key.startsWith(prefix) && (!after || compare(key, after) > 0);
      if (isInRange && json !== "null") found.push({ key, value: JSON.parse(json) });
    }
    return found.sort((a, b) => compare(a.key, b.key)).slice(0, limit);
  }
}

Object.assign(globalThis, { Actor, Refusal });

/**
 * The only host call that the service allows. It adds the actor's class and key.
 * @param {object} request @returns {Promise<{ rows: { key: string, value: unknown }[], more: boolean }>}
 */
function readRows(request) {
  const read = Reflect.get(globalThis, "commons").call("actor", "Rows", request);
  reads.add(read);
  return read.finally(() => reads.delete(read));
}

/**
 * Compares by code point, which is the order of the stored UTF-8 keys.
 * @param {string} a @param {string} b
 */
function compareKeys(a, b) {
  let at = 0;
  while (at < a.length && a[at] === b[at]) at++;
  return (a.codePointAt(at) ?? -1) - (b.codePointAt(at) ?? -1);
}

/** @param {unknown} value @param {string} what */
function text(value, what) {
  if (typeof value !== "string" || !value) throw new TypeError(`${what} must be a string that is not empty`);
  // Replacing the half, as in other text, would make different keys equal.
  if (/\p{Surrogate}/u.test(value)) throw new TypeError(`${what} must not have half of a character`);
  return value;
}

/** @param {object} actor @param {unknown} method */
function ownMethod(actor, method) {
  const name = text(method, "a method");
  if (!methodsOf(Object.getPrototypeOf(actor)).includes(name)) throw new TypeError(`the class has no method ${name}`);
  return name;
}

/** @param {object} prototype @returns {object[]} The prototypes that the script has defined, from the class upwards. */
function ownPrototypes(prototype) {
  const isBuiltIn = !prototype || prototype === Object.prototype || prototype === Actor.prototype;
  return isBuiltIn ? [] : [prototype, ...ownPrototypes(Object.getPrototypeOf(prototype))];
}

/** @param {object} prototype @returns {string[]} The methods that messages may name. */
function methodsOf(prototype) {
  const members = ownPrototypes(prototype).flatMap((one) => Object.entries(Object.getOwnPropertyDescriptors(one)));
  const names = members.filter(([, member]) => typeof member.value === "function").map(([name]) => name);
  return [...new Set(names)].filter((name) => name !== "constructor" && name !== "upgrade" && !name.startsWith("_"));
}

/** @param {any} exports @returns {Map<string, any>} The exported classes by name. */
function classesOf(exports) {
  const entries = typeof exports === "function" ? [["default", exports]] : Object.entries(exports ?? {});
  /** @param {any} value */
  const isClass = (value) =>
    typeof value === "function" &&
    Object.getOwnPropertyDescriptor(value, "prototype")?.writable === false &&
    !(value.prototype instanceof Error);
  const classes = entries.filter(([, value]) => isClass(value));
  return new Map(classes.map(([name, value]) => [name === "default" ? value.name : name, value]));
}

/** @param {any} Class @param {string} name */
function hasField(Class, name) {
  try {
    return Object.hasOwn(new Class(), name);
  } catch {
    // The constructor needs a message, for example to read `this.key`, so its source has to do.
    const sources = ownPrototypes(Class.prototype).map((prototype) => String(prototype.constructor));
    return sources.some((source) => new RegExp(`([;{}\\n]\\s*|this\\.)${name}\\s*=[^=>]`).test(source));
  }
}

/** @param {[string, any]} entry */
function describeClass([name, Class]) {
  const { open = [], version = 1 } = Class;
  const methods = methodsOf(Class.prototype);
  if (name === "default") throw new TypeError("the class that is exported by default needs a name");
  if (!Number.isInteger(version) || version < 1) throw new TypeError(`${name}.version must be a whole number above 0`);
  if (Class.prototype.upgrade && Class.version === undefined) {
    throw new TypeError(`${name} has an upgrade method, so it needs a version, such as "static version = 2"`);
  }
  if (!Array.isArray(open)) throw new TypeError(`${name}.open must be a list of method names`);
  if (methods.includes("watch") && !open.includes("watch")) {
    throw new TypeError(`${name}.watch only decides which users may watch: add "watch" to open, or rename the method`);
  }
  if (open.includes("watch") && !methods.includes("watch") && hasField(Class, "watch")) {
    throw new TypeError(`${name}.watch is a field, so it would not check who may watch: write it as a method`);
  }
  for (const method of open) {
    if (![...methods, "watch"].includes(method)) throw new TypeError(`${name}.open: there is no method ${method}`);
  }
  return { name, methods, open, state_version: version };
}

/**
 * Refuses a deploy whose class is certain to lose something.
 * @param {any} Class @param {string} name
 */
function refuseLosses(Class, name) {
  if (Class.version > 1 && !Class.prototype.upgrade && !hasField(Class, "upgrade")) {
    const remedy = 'If older states need no change, write "upgrade(state) { return state; }"';
    throw new TypeError(`${name} has version ${Class.version}, so it needs an upgrade method. ${remedy}`);
  }
  for (const { constructor } of ownPrototypes(Class.prototype)) refusePrivateFields(constructor);
  addMembers(ownPrototypes(Class.prototype).at(-1));
  try {
    store(new Class().state, `the initial state of ${name}`);
  } catch (error) {
    // Any other error may only mean that the constructor needs a message.
    if (error instanceof LossError) throw error;
  }
}

/**
 * Handles one message in a new instance, and returns its result and the new state as JSON text.
 * @param {any} Class @param {Scope} scope @param {string} stored @param {number} from The version of the stored state.
 */
async function handle(Class, scope, stored, from) {
  const version = Class.version ?? 1;
  if (from > version) throw new Error(`the state has version ${from}, but this code has only version ${version}`);
  constructing = scope;
  let actor;
  try {
    actor = new Class();
  } finally {
    constructing = undefined;
  }
  handling = { actor, scope };
  unhandled.clear();
  try {
    // The initial state may share objects with the script, in which a refused message would leave its changes.
    if (actor.state !== undefined) actor.state = JSON.parse(store(actor.state, "the state"));
    const merges = Class.mergeState !== false;
    const initial = actor.state ?? null;
    const defaults = merges && initial !== null ? Object.keys(isRecord(initial) ? initial : {}) : undefined;
    let state = JSON.parse(stored);
    if (from > 0 && from < version && actor.upgrade) state = (await actor.upgrade(state, from)) ?? state;
    else if (from > 0 && from < version) throw new LossError(`a state of version ${from} is marked as version ${version} as it is, because the class has no upgrade method`);
    if (merges && isRecord(state) && isRecord(actor.state)) actor.state = { ...actor.state, ...state };
    else if (state !== null || (!merges && from > 0)) actor.state = state;
    const changedFields = watchFields(actor);
    const { method, args } = scope.message;
    let result, lostTimers;
    try {
      result = await Class.prototype[method].call(actor, args ?? undefined);
    } finally {
      // Wait for the work that the method has begun but not awaited, so that a message is never committed in part.
      do {
        if (reads.size) await Promise.allSettled(reads);
        await afterJobs();
      } while (reads.size);
      if (hasTimers()) lostTimers = cancelLostTimers(`the method ${method}`, "await them, or use this.after");
    }
    if (unhandled.size) throw [...unhandled.values()][0];
    if (lostTimers) throw lostTimers;
    if (scope.cleared && scope.cleared !== toJson(actor.state, "the state")) throw afterClear("the state is changed");
    // A predicate that returns `undefined` for an unknown user must refuse that user.
    if (method === "watch") result = Boolean(result);
    else if (!scope.cleared) refuseLostChanges(actor, changedFields(), defaults);
    return { result: toJson(result, "the result"), state: scope.cleared ? "null" : store(actor.state, "the state") };
  } finally {
    handling = undefined;
  }
}

/** @param {unknown} error */
function problemOf(error) {
  /** @param {string} detail */
  const cut = (detail) => detail.slice(0, DETAIL_CHARS_MAX).replace(/\p{Surrogate}/gu, "\ufffd");
  if (error instanceof Refusal) return { code: error.status, reason: error.reason, detail: cut(error.message) };
  if (error instanceof LimitError) return { code: 500, reason: "limit_exceeded", detail: error.message };
  return { code: 500, reason: "actor_failed", detail: cut(host("map_trace", "", cut(describe(error)))) };
}

/** @param {any} Class @returns {Prepared} */
function prepare(Class) {
  return { Class, root: ownPrototypes(Class.prototype).at(-1), methods: methodsOf(Class.prototype) };
}

/**
 * Examines the script's classes before the engine takes its snapshot, so that no turn has to.
 * @param {unknown} exports
 */
export function prepareActors(exports) {
  try {
    for (const [name, Class] of classesOf(exports)) prepared.set(name, prepare(Class));
  } catch {
    // A turn of that class gets the same error, and reports it.
  }
}

/** @param {Scope} scope @returns {string} The fields of an outcome that hold the message's effects. */
function printEffects({ effects, writes }) {
  const rows = [...writes].map(([key, json]) => `{"key":${toJson(key, "a row's key")},"value":${json}}`);
  const lists = Object.entries({ ...effects, rows }).filter(([, list]) => list.length);
  return lists.map(([name, list]) => `,"${name}":[${list}]`).join("");
}

/**
 * Every message passes through this function and `handle`, so they avoid iterators, which are slow in the engine.
 * @param {Prepared} prepared @param {Turn} turn @param {object} env
 */
async function runTurn({ Class, root, methods }, turn, env) {
  addMembers(root);
  const started = turn.messages.length > 1 ? Date.now() : 0;
  /** @type {Writes} */
  const earlier = new Map();
  let state = JSON.stringify(turn.state);
  let version = turn.state_version;
  let outcomes = "";
  let count = 0;
  for (let at = 0; at < turn.messages.length; at++) {
    if (at && (count >= TURN.effects || outcomes.length >= TURN.chars || Date.now() - started >= TURN.ms)) break;
    const message = turn.messages[at];
    const effects = { sends: [], timers: [], calls: [], events: [] };
    /** @type {Scope} */
    const scope = { turn, message, env, effects, writes: new Map(), earlier };
    let fields;
    try {
      if (!methods.includes(message.method)) {
        throw new Refusal("method_not_found", `${turn.class} has no method ${message.method}`, { status: 404 });
      }
      const handled = await handle(Class, scope, state, version);
      fields = `"result":${handled.result}`;
      // `watch` only decides who may watch, and is asked again and again, so its changes are discarded.
      if (message.method !== "watch") {
        const { sends, timers, calls, events } = effects;
        const added = sends.length + timers.length + calls.length + events.length + scope.writes.size;
        if (added) fields += printEffects(scope);
        if (scope.cleared) fields += ',"clears_actor":true';
        if (handled.state.length > CHARS_MAX.state) throw new LimitError("state: must be up to 256 KiB");
        if (fields.length > CHARS_MAX.outcome) throw new LimitError("a message's result and effects may have 512 KiB");
        state = handled.state;
        version = Class.version ?? 1;
        if (added) scope.writes.forEach((json, key) => earlier.set(key, json));
        count += added;
      }
    } catch (error) {
      fields = `"error":${JSON.stringify(problemOf(error))}`;
      if (error instanceof Refusal && refusalExtras.has(error)) {
        const options = jsonOf(checkedOptions(error.reason, refusalExtras.get(error)));
        fields += `,"result":${JSON.stringify({ "commons:refusal": options })}`;
      }
    }
    outcomes += `${at ? "," : ""}{"id":${JSON.stringify(message.id)},${fields}}`;
    // The next message must not read the rows that the commit is about to delete.
    if (scope.cleared) break;
  }
  return `{"state":${state},"state_version":${version},"outcomes":[${outcomes}]}`;
}

/**
 * Runs a turn or, for an empty request, describes the script's classes. Returns JSON text.
 * @param {unknown} exports @param {string} body @param {object} env @returns {Promise<string>}
 */
export function answerActorRequest(exports, body, env) {
  if (!body) {
    const described = [...classesOf(exports)].map(describeClass);
    classesOf(exports).forEach(refuseLosses);
    return Promise.resolve(JSON.stringify(described));
  }
  /** @type {Turn} */
  const turn = JSON.parse(body);
  return runTurn(prepared.get(turn.class) ?? prepare(classesOf(exports).get(turn.class)), turn, env);
}
