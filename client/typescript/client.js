// Builds a client's methods from a table of endpoints. The npm package and a node's `/client.js` each supply the table.

import { actorProxy } from "./actor.js";
import { Auth } from "./auth.js";
import { BorrowedAuth } from "./borrowed.js";
import { withBase64 } from "./bytes.js";
import { plainRequest } from "./requests.js";
import { serveEndpoints } from "./serve.js";
import { Streams } from "./streams.js";
import { runTransaction } from "./transaction.js";
import { IS_STREAM, Transport, randomKey } from "./transport.js";
import { sendUploads } from "./uploads.js";
import { watchActor } from "./watcher.js";
import { runWorker } from "./worker.js";
import { workflowRun } from "./workflow.js";

/**
 * @import { CallOptions, Options } from "./transport.js"
 * @import { Upload } from "./files.js"
 * @import { Fields } from "./positions.js"
 * @typedef {(request?: Fields, options?: CallOptions) => Promise<Fields>} Call
 * @typedef {"read" | "write" | "stream"} Kind
 */

/**
 * Turns `ListKeys` into `listKeys`, and `URLInfo` into `urlInfo`.
 * @param {string} endpoint
 */
export const methodName = (endpoint) => endpoint.replace(/^[A-Z]+(?![a-z])|^[A-Z]/, (start) => start.toLowerCase());

/**
 * The function that each client calls after a successful call of `db`, and awaits before that call returns. `live.js`
 * registers it under the client's `auth`, so that programs without live queries need not load that file.
 * @type {WeakMap<Auth, (endpoint: string, request: Fields, signal: AbortSignal | undefined) => Promise<unknown>>}
 */
export const dbObservers = new WeakMap();

/**
 * The transport of each client, through which `tanstack.js` sends queued writes as their author.
 * @type {WeakMap<object, Transport>}
 */
export const transports = new WeakMap();

/**
 * Stores the files of a write.
 * @param {Transport} transport @param {string} service @param {Upload[]} uploads
 * @param {import("./transport.js").TransportOptions} options
 */
export function uploadFiles(transport, service, uploads, options) {
  /** @type {import("./uploads.js").UploadCall} */
  const call = async (endpoint, body, own) => {
    const plain = await withBase64((toBase64) => plainRequest(service, endpoint, body, toBase64));
    return transport.write(`/v1/${service}/${endpoint}`, plain, own);
  };
  return sendUploads(transport, call, uploads, options);
}

export class Client {
  #transport;
  #auth;
  #streams;
  #services;

  /**
   * @param {Record<string, Record<string, Kind>>} services
   * @param {Options & { createAuth?: (transport: Transport) => object }} [options] `ssr.js` passes `createAuth`.
   */
  constructor(services, options = {}) {
    this.#transport = new Transport(options);
    transports.set(this, this.#transport);
    const other = options.accessToken ? new BorrowedAuth(options.accessToken) : options.createAuth?.(this.#transport);
    this.#auth = this.auth = /** @type {Auth | undefined} */ (other) ?? new Auth(this.#transport, options);
    this.#streams = new Streams(this.#transport, options);
    this.#services = services;
    for (const [service, endpoints] of Object.entries(services)) {
      const object = this.#methods(service, endpoints);
      // These two services are also functions, which return one actor or one run.
      const factory = service === "actor" ? actorFactory(object) : service === "workflow" ? workflowRun.bind(null, object) : {};
      Object.assign(this, { [service]: Object.assign(factory, object) });
    }
  }

  /**
   * Returns the methods of an installed package, or with `NAME.SERVICE` those of a service inside it. Its
   * workers reach the host's services as `NAME.host.SERVICE`.
   * @param {string} name
   */
  service(name) {
    if (typeof name !== "string" || !/^[\w-]+(\.host\.[\w-]+|\.\w+)?$/.test(name)) {
      throw new TypeError(`service: ${JSON.stringify(name)} is not the name of an installation`);
    }
    const inner = name.slice(name.lastIndexOf(".") + 1);
    if (Object.hasOwn(this.#services, inner)) return this.#methods(name, this.#services[inner]);
    // The client does not know which endpoints write, so every call gets an idempotency key.
    return new Proxy({}, {
      get: (own, method) => typeof method === "string" && /^(?!(then|toJSON)$)[a-zA-Z]\w*$/.test(method) && !(method in own)
        ? this.#method(name, method[0].toUpperCase() + method.slice(1), "write")
        : Reflect.get(own, method),
    });
  }

  /**
   * @param {string} service
   * @param {Record<string, Kind>} endpoints
   * @returns {any}
   */
  #methods(service, endpoints) {
    return Object.fromEntries(Object.entries(endpoints).map(([name, kind]) => [methodName(name), this.#method(service, name, kind)]));
  }

  /**
   * @param {string} service
   * @param {string} name
   * @param {Kind} kind
   */
  #method(service, name, kind) {
    /** @type {Call} */
    const call = async (request, given) => {
      // `ai` stores no replies, so a call that may have run would be paid for again if it were retried.
      const options = { ...given, ...this.#auth.caller, isPaid: /(^|\.)ai$/.test(service) };
      /** @type {Upload[]} */
      const uploads = [];
      const plain = withBase64((toBase64) => plainRequest(service, name, request, toBase64, uploads));
      request = plain instanceof Promise ? await plain : plain;
      if (kind === "stream") return this.#streams.open(`${service}/${name}`, request ?? {}, options);
      // For a stream of an installation, this call runs nothing. It also finds a node that works, which opening cannot safely do.
      const reply = await this.#send(kind, service, name, request, options, uploads);
      if (reply !== IS_STREAM) return reply;
      if (options.idempotencyKey !== undefined) throw new TypeError("idempotencyKey: a stream runs its handler each time it is opened");
      return this.#streams.open(`${service}/${name}`, request ?? {}, options);
    };
    return kind === "stream" ? call : withPaging(call);
  }

  /**
   * @param {"read" | "write"} kind
   * @param {string} service
   * @param {string} name
   * @param {Fields | undefined} request
   * @param {CallOptions} options
   * @param {Upload[]} uploads The files of the request.
   */
  async #send(kind, service, name, request, options, uploads) {
    if (uploads.length) {
      options = { ...options, idempotencyKey: options.idempotencyKey ?? randomKey() };
      await uploadFiles(this.#transport, service, uploads, options);
    }
    const reply = await this.#transport[kind](`/v1/${service}/${name}`, request, options);
    if (service === "db") await dbObservers.get(this.#auth)?.(name, request ?? {}, options.signal);
    return reply;
  }

  /**
   * @template T
   * @param {string} database
   * @param {(tx: object) => T | Promise<T>} callback
   * @param {CallOptions} [given]
   */
  transaction(database, callback, given) {
    if (given?.idempotencyKey) throw new TypeError("idempotencyKey: each attempt of a transaction gets its own");
    const options = { ...given, ...this.auth.caller };
    /** @type {import("./transaction.js").DbCall} */
    const call = (name, request, { uploads } = { uploads: [] }) => {
      const plain = plainRequest("db", name, request, () => undefined, uploads);
      return this.#send(name === "Transact" ? "write" : "read", "db", name, plain, options, uploads);
    };
    return runTransaction(call, database, callback);
  }

  /**
   * Runs `handler` for each event of a group, one at a time.
   * @param {Fields} request
   * @param {import("./worker.js").Handler} handler
   * @param {CallOptions} [options]
   */
  work(request, handler, options) {
    return runWorker(Reflect.get(/** @type {object} */ (this), "event"), request, handler, options);
  }

  /**
   * Serves the endpoints of an installation.
   * @param {string} name
   * @param {import("./serve.js").WorkerHandlers} handlers
   * @param {import("./serve.js").ServeOptions} [options]
   */
  serve(name, handlers, options) {
    return serveEndpoints(this.#transport, name, handlers, options);
  }

  /** The address of the node that the next call tries first. */
  get node() {
    return this.#transport.url;
  }
}

/** @param {import("./watcher.js").ActorService & Record<string, Call>} service */
function actorFactory(service) {
  /** @type {import("./actor.js").ActorCall} */
  const post = (endpoint, request, options) => service[methodName(endpoint)](request, options);
  /** @type {(name: string, key: string) => object} */
  const actor = (name, key) => actorProxy(post, name, key, { watch: watchActor.bind(null, service, { class: name, key }) });
  return actor;
}

/**
 * Adds `pages` and `items` to a method. They follow the `cursor` of its replies.
 * @param {Call} call
 */
function withPaging(call) {
  /**
   * @param {Fields} [request]
   * @param {CallOptions} [options]
   */
  async function* pages(request, options) {
    for (;;) {
      // Each page is a call of its own, so the pages cannot share a key.
      const page = await call(request, { ...options, idempotencyKey: undefined });
      const { cursor } = page;
      yield page;
      if (!cursor) return;
      request = { ...request, offset: undefined, cursor };
    }
  }

  /**
   * @param {Fields} [request]
   * @param {CallOptions} [options]
   */
  async function* items(request, options) {
    for await (const page of pages(request, options)) yield* Object.values(page).find(Array.isArray) ?? [];
  }

  return Object.assign(call, { pages, items });
}
