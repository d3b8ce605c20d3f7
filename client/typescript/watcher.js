// Follows an actor's events and, with `presence`, its other watchers.

import { CommonsError, anySignal, mayPass } from "./transport.js";

/**
 * @import { Fields } from "./positions.js"
 * @import { WatchOptions } from "./types.js"
 * @typedef {object} ActorService
 * @property {(request: Fields, options?: object) => Promise<AsyncGenerator<Fields, void>>} watch
 * @property {(request: Fields, options?: object) => Promise<unknown>} signal
 */

/** A signal is soon outdated, so it is not retried for long. */
const SIGNAL_TIMEOUT_MS = 2000;

/**
 * Returns the promise of a watcher that is live. A loop can also use the promise itself.
 * @param {ActorService} service
 * @param {Fields} actor Its class and key.
 * @param {WatchOptions} [options]
 */
export function watchActor(service, actor, options = {}) {
  const opening = openWatcher(service, actor, options);
  return Object.assign(opening, {
    async *[Symbol.asyncIterator]() {
      yield* await opening;
    },
  });
}

/**
 * @param {ActorService} service
 * @param {Fields} actor
 * @param {WatchOptions} options
 */
async function openWatcher(service, actor, { after, presence, data, ...options }) {
  const closing = new AbortController();
  const signal = anySignal(options.signal, closing.signal);
  const items = await service.watch({ ...actor, after, presence, data }, { ...options, signal });
  /** @type {Map<string, { user: string, data: unknown }>} */
  const peers = new Map();
  // The first item is always `open`.
  let connection = (await items.next()).value?.connection;

  async function* updates() {
    try {
      for await (const item of items) {
        const { type, peer, user } = item;
        if (type === "open") {
          // The stream was reopened. Those who are still there will join again.
          connection = item.connection;
          for (const [peer, { user }] of [...peers]) {
            peers.delete(peer);
            yield { ...item, type: "leave", id: "0", peer, user, connection: "" };
          }
          continue;
        }
        if (type === "join") peers.set(peer, { user, data: item.data });
        if (type === "leave") peers.delete(peer);
        yield item;
      }
    } catch (error) {
      if (!closing.signal.aborted) throw error;
    }
  }

  /** @type {(name: string, data?: unknown) => Promise<void>} */
  async function broadcast(name, data) {
    if (!presence) throw new TypeError("signal: watch with { presence: true } first");
    try {
      await service.signal({ ...actor, connection, name, data }, { timeoutMs: SIGNAL_TIMEOUT_MS });
    } catch (error) {
      if (!(error instanceof CommonsError && mayPass(error))) throw error;
    }
  }

  return Object.assign(updates(), { peers, signal: broadcast, close: () => closing.abort() });
}
