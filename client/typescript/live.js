// Keeps the latest page of each live query. Listeners with the same request and session share one stream.

import { asCommonsError, mayPass, wait } from "./transport.js";

/**
 * @import { Auth } from "./auth.js"
 * @import { Fields } from "./positions.js"
 * @import { CallOptions, CommonsError } from "./transport.js"
 * @typedef {{ auth: Auth, db: { watchPage(request: Fields, options: CallOptions): Promise<AsyncIterable<Fields>> } }} LiveClient
 * @typedef {{ records: object[], versions: string[], cursor: string, loading: boolean, error: CommonsError | null }} Page
 * @typedef {{ page: Page, listeners: Set<() => void>, closing: AbortController }} Query
 */

const RETRY_MS_MIN = 500;
const RETRY_MS_MAX = 30_000;

/** @type {Page} */
export const EMPTY = { records: [], versions: [], cursor: "", loading: false, error: null };
export const LOADING = { ...EMPTY, loading: true };

/** @type {WeakMap<object, Map<string, Query>>} */
const queriesBySession = new WeakMap();

/**
 * Returns the open queries of the current session, so that nobody is ever given the page of an earlier user.
 * @param {LiveClient} client
 */
function queriesOf(client) {
  const owner = client.auth.session ?? client;
  /** @type {Map<string, Query>} */
  const queries = queriesBySession.get(owner) ?? new Map();
  queriesBySession.set(owner, queries);
  return queries;
}

/**
 * @param {LiveClient} client
 * @param {string} request The request as JSON.
 */
export const currentPage = (client, request) => queriesOf(client).get(request)?.page ?? LOADING;

/**
 * Calls `listener` whenever the page changes, and returns a function that stops this.
 * @param {LiveClient} client
 * @param {string} request The request as JSON.
 * @param {() => void} listener
 */
export function listen(client, request, listener) {
  const queries = queriesOf(client);
  const query = queries.get(request) ?? open(client, request, queries);
  query.listeners.add(listener);
  return () => {
    query.listeners.delete(listener);
    // React often removes a listener just before it adds the next, which then takes over the stream.
    setTimeout(() => query.listeners.size || query.closing.abort());
  };
}

/**
 * @param {LiveClient} client
 * @param {string} request
 * @param {Map<string, Query>} queries
 */
function open(client, request, queries) {
  /** @type {Query} */
  const query = { page: LOADING, listeners: new Set(), closing: new AbortController() };
  queries.set(request, query);
  query.closing.signal.addEventListener("abort", () => queries.delete(request));
  void follow(client, JSON.parse(request), query);
  return query;
}

/**
 * Follows the page until the query is closed. A refusal is tried again too, because a push may change the rules.
 * @param {LiveClient} client
 * @param {Fields} request
 * @param {Query} query
 */
async function follow(client, request, query) {
  const [{ signal }, { session }] = [query.closing, client.auth];
  const show = (/** @type {Page} */ page) => {
    query.page = page;
    for (const listener of [...query.listeners]) listener();
  };
  for (let pause = RETRY_MS_MIN; !signal.aborted && session === client.auth.session; pause = Math.min(2 * pause, RETRY_MS_MAX)) {
    try {
      for await (const { records, versions, cursor } of await client.db.watchPage(request, { signal })) {
        pause = RETRY_MS_MIN;
        show({ ...EMPTY, records, versions, cursor });
      }
    } catch (cause) {
      if (signal.aborted || session?.signal.aborted) break;
      const error = asCommonsError(cause);
      show({ ...(mayPass(error) ? query.page : EMPTY), loading: false, error });
    }
    await wait(pause * (0.5 + Math.random() / 2), signal);
  }
  query.closing.abort();
}
