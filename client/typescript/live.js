// Keeps the latest page of each live query. Listeners with the same request and session share one stream.
//
// A write of this client reopens the streams of its table. A node reads a stream's first page when the stream opens, so
// that page has the write, and has passed the query and the rules. Pages have no position by which a separate read could
// be ordered among them, so only one stream at a time supplies them, and the list never goes back to an older state.

import { dbObservers } from "./client.js";
import { isTemporary } from "./streams.js";
import { asCommonsError, wait } from "./transport.js";

/**
 * @import { Auth, Session } from "./auth.js"
 * @import { Fields } from "./positions.js"
 * @import { CommonsError } from "./transport.js"
 * @import { StreamOptions } from "./types.js"
 * @typedef {{ auth: Auth, db: { watchPage(request: Fields, options: StreamOptions): Promise<AsyncIterable<Fields>> } }} LiveClient
 * @typedef {{ records: object[], versions: string[], cursor: string, total: number | undefined }} Content
 * @typedef {Content & { loading: boolean, connected: boolean, error: CommonsError | null }} Page
 */

/**
 * @typedef {object} Query
 * @property {LiveClient} client
 * @property {Session | undefined} session
 * @property {Fields} request
 * @property {Page} page
 * @property {Set<() => void>} listeners
 * @property {Set<() => void>} waiters Each lets a waiting write check whether it may return.
 * @property {AbortController} closing Closes the query.
 * @property {AbortController} stream Closes only the current stream.
 * @property {boolean} isStreaming Whether the current stream is open and has sent a page.
 * @property {{ committed: number, returned: number, shown: number }} writes This client's writes to the table are numbered
 *   from 1. These are the last that a node has confirmed, whose call has returned, and that the page is known to have.
 */

const RETRY_MS_MIN = 500;
const RETRY_MS_MAX = 30_000;
const RECONNECT_MS_MAX = 5000;
/** The longest time for which a write waits for the pages of its table. */
const CATCH_UP_MS_MAX = 1000;
/** The endpoints of `db` that write records of the table in their field `table`. */
const TABLE_WRITES = ["Create", "Update", "Delete", "Batch", "DeleteWhere", "Truncate", "DropTable", "Convert", "Undelete", "Erase"];

/** @type {Page} */
export const EMPTY = { records: [], versions: [], cursor: "", total: undefined, loading: false, connected: false, error: null };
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
  const query = {
    client,
    session: client.auth.session,
    request: JSON.parse(request),
    page: LOADING,
    listeners: new Set(),
    waiters: new Set(),
    closing: new AbortController(),
    stream: new AbortController(),
    isStreaming: false,
    writes: { committed: 0, returned: 0, shown: 0 },
  };
  queries.set(request, query);
  query.closing.signal.addEventListener("abort", () => {
    queries.delete(request);
    query.stream.abort();
    for (const waiter of query.waiters) waiter();
  });
  dbObservers.set(client.auth, (endpoint, written, signal) => {
    const tables = writtenTables(endpoint, written);
    const affected = [...queriesOf(client).values()].filter((one) => tables.includes(normalized(one.request.table)));
    return Promise.all(affected.map((one) => catchUp(one, signal)));
  });
  void follow(query);
  return query;
}

/**
 * Returns the form in which a node compares the names of tables.
 * @param {unknown} table
 */
const normalized = (table) => String(table || "default").toLowerCase().replaceAll("-", "_");

/**
 * Returns the tables whose records a successful call of `db` has written.
 * @param {string} endpoint
 * @param {Fields} request
 * @returns {string[]}
 */
function writtenTables(endpoint, { table, database, writes }) {
  if (TABLE_WRITES.includes(endpoint)) return [normalized(table)];
  if (!["Transact", "Import"].includes(endpoint) || !Array.isArray(writes)) return [];
  return writes.map((write) => normalized(write?.table)).map((name) => (name.includes("/") ? name : `${normalized(database)}/${name}`));
}

/**
 * Changes the page. It stays the same object if nothing differs, so that nothing renders again.
 * @param {Query} query
 * @param {Partial<Page>} changes
 */
function show(query, changes) {
  if (Object.entries(changes).some(([field, value]) => Reflect.get(query.page, field) !== value)) {
    query.page = { ...query.page, ...changes };
    for (const listener of [...query.listeners]) listener();
  }
  for (const waiter of query.waiters) waiter();
}

/**
 * Reads the page again after a write, and returns once the page either has that write or is not `connected`.
 * @param {Query} query
 * @param {AbortSignal} [signal] Ends the wait.
 */
async function catchUp(query, signal) {
  const { writes } = query;
  const write = ++writes.committed;
  // A stream that is still opening is replaced after its first page. Otherwise frequent writes would let no page arrive.
  if (query.isStreaming) reopen(query);
  const isSettled = () => writes.shown >= write || !query.page.connected || query.closing.signal.aborted;
  if (!isSettled() && !signal?.aborted) {
    let waiter = () => {};
    /** @type {Promise<void>} */
    const settled = new Promise((resolve) => (waiter = () => void (isSettled() && resolve())));
    query.waiters.add(waiter);
    await wait(CATCH_UP_MS_MAX, signal, settled);
    query.waiters.delete(waiter);
  }
  writes.returned = Math.max(writes.returned, write);
  if (writes.shown < write) show(query, { connected: false });
}

/**
 * Replaces the stream. The new one opens first, because the shared socket closes with its last stream.
 * @param {Query} query
 */
function reopen(query) {
  const old = query.stream;
  query.stream = new AbortController();
  query.isStreaming = false;
  void follow(query);
  old.abort();
}

/**
 * Shows the pages of one stream until it ends, or until a write makes it necessary to replace it.
 * @param {Query} query
 * @param {AbortSignal} signal
 */
async function showPages(query, signal) {
  const { writes } = query;
  const writesBefore = writes.committed;
  for await (const { records, versions, cursor, total } of await query.client.db.watchPage(query.request, { signal, resume: false })) {
    if (signal.aborted) return;
    // Only the first page of a stream can equal the one that is shown.
    const isKnown = !query.isStreaming && JSON.stringify([records, versions]) === JSON.stringify([query.page.records, query.page.versions]);
    query.isStreaming = true;
    writes.shown = writesBefore;
    const connected = writes.shown >= writes.returned;
    show(query, { ...(!isKnown && { records, versions }), cursor, total, loading: false, connected, error: null });
    if (writes.shown < writes.committed) reopen(query);
  }
}

/**
 * Follows the page until `query.stream` aborts. A refusal is tried again too, because a push may change the rules.
 * @param {Query} query
 */
async function follow(query) {
  const { client, session } = query;
  const { signal } = query.stream;
  for (let pause = RETRY_MS_MIN; !signal.aborted && session === client.auth.session; pause = Math.min(2 * pause, RETRY_MS_MAX)) {
    const error = await showPages(query, signal).then(() => null, asCommonsError);
    if (signal.aborted || session?.signal.aborted) break;
    // Every stream of a user ends with its access token. That is no outage, unless the next stream is slow to open.
    if (query.isStreaming && error?.reason === "access_token_expired") return catchUp(query);
    if (query.isStreaming) pause = RETRY_MS_MIN;
    query.isStreaming = false;
    const hasRecords = !query.page.loading && !query.page.error;
    if (!error || (hasRecords && isTemporary(error))) {
      pause = Math.min(pause, RECONNECT_MS_MAX);
      show(query, { connected: false });
    } else {
      show(query, { ...EMPTY, error });
    }
    await wait(Math.max(error?.retryAfterMs ?? 0, pause * (0.5 + Math.random() / 2)), signal);
  }
  if (!signal.aborted) query.closing.abort();
}
