// React hooks for the session and for live queries. `react.d.ts` documents them.

import { useCallback, useEffect, useLayoutEffect, useMemo, useRef, useState, useSyncExternalStore } from "react";
import { keepUndefined } from "./ids.js";
import { EMPTY, LOADING, currentPage, listen } from "./live.js";
import { isTemporary } from "./streams.js";
import { encode, nodeError } from "./transport.js";

/** @import { Content, LiveClient } from "./live.js" */

/** A request that holds a rounded time misses a page now and then, so only this many misses in a row are an error. */
const MISSES_MAX = 3;
const UNSTABLE_REQUEST = {
  detail: "useLiveQuery: the request changes on every render, so its page can never be shown. " +
    "For the present time, write $now in the query. Keep any other changing value in useMemo.",
  code: 0,
  reason: "unstable_request",
  outcome: "not_run",
  source: "client",
};

/** React undoes a layout effect while Suspense hides its component. On a server, React 18 warns of layout effects. */
const useEffectWhileVisible = "window" in globalThis ? useLayoutEffect : useEffect;

/**
 * Returns the session, and renders again when another one begins. A server renders without one.
 * @param {LiveClient} client
 */
function useCurrentSession({ auth }) {
  const subscribe = useCallback((/** @type {() => void} */ listener) => auth.onChange(listener), [auth]);
  return useSyncExternalStore(subscribe, () => auth.session, () => undefined);
}

/** @param {LiveClient} client */
export function useSession({ auth }) {
  const subscribe = useCallback((/** @type {() => void} */ listener) => auth.onUpdate(listener), [auth]);
  const user = useSyncExternalStore(subscribe, () => auth.user, () => null);
  const actions = useMemo(() => ({ signIn: auth.signIn.bind(auth), signUp: auth.signUp.bind(auth), signOut: () => auth.signOut() }), [auth]);
  return useMemo(() => ({ user, ...actions }), [user, actions]);
}

/**
 * @param {LiveClient} client
 * @param {object | null | undefined | false} request
 * @param {{ keepPrevious?: boolean, initial?: Partial<Content> }} [options]
 */
export function useLiveQuery(client, request, { keepPrevious = false, initial } = {}) {
  const owner = useCurrentSession(client) ?? client;
  const { json, problem } = encodeQuery(request);
  const { page: live, isUnstable } = usePage(client, owner, json);
  const page = useInitialPage(client, json, initial, live);

  const [previous, setPrevious] = useState({ owner, page: LOADING });
  if (keepPrevious && !page.loading && page !== previous.page) setPrevious({ owner, page });
  const kept = keepPrevious && page.loading && previous.owner === owner ? previous.page : undefined;
  return useMemo(() => {
    if (problem) return { ...EMPTY, error: nodeError({ ...UNSTABLE_REQUEST, detail: problem, reason: "bad_request" }) };
    if (isUnstable) return { ...EMPTY, error: nodeError(UNSTABLE_REQUEST) };
    return kept ? { ...kept, loading: true, connected: false, error: null } : page;
  }, [isUnstable, kept, page, problem]);
}

/**
 * Returns the page that a server has read, until the live one has arrived. It belongs to the first request and the first user.
 * @param {LiveClient} client @param {string} json @param {Partial<Content> | undefined} initial @param {typeof LOADING} live
 */
function useInitialPage(client, json, initial, live) {
  const [first, setFirst] = useState(() => {
    const { records = [], versions = [], cursor = "", total } = initial ?? {};
    return initial && { json, session: client.auth.session, page: { ...EMPTY, records, versions, cursor, total } };
  });
  const isDisconnected = live.loading || (live.error !== null && isTemporary(live.error));
  const applies = first?.json === json && first.session === client.auth.session && isDisconnected;
  if (first && !applies) setFirst(undefined);
  return applies ? first.page : live;
}

/**
 * Returns the JSON of a request, or why it has none. A `NaN` from a half-typed number must not crash the render.
 * @param {object | null | undefined | false} request
 */
function encodeQuery(request) {
  try {
    return { json: request ? encode(keepUndefined("db", "WatchPage", request)) : "" };
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return { json: "", problem: error.message };
  }
}

/**
 * Returns the page of a request, and whether the request changes by itself, so that no page can ever be shown.
 *
 * A page that arrives causes a render. If that render builds another request although no state or prop has changed, it
 * gets `LOADING` again, and React discards it. The page is then missed: it has arrived, but the committed render still
 * waits for it. A request that changes with state or props misses nothing, because React commits that render.
 * @param {LiveClient} client
 * @param {object} owner The session, or the client if there is none.
 * @param {string} json The request, or an empty string for none.
 */
function usePage(client, owner, json) {
  const [misses, setMisses] = useState(0);
  const awaited = useRef("");
  const subscribe = useCallback((/** @type {() => void} */ listener) => {
    if (!json) return () => {};
    // Counting a miss commits a render, which subscribes to the new request. React remembers the dependencies of the
    // discarded render without having run its effects, so `misses` must be among them.
    const countMiss = () => {
      if (awaited.current === json && !currentPage(client, json).loading) setMisses((count) => Math.min(count + 1, MISSES_MAX));
    };
    // React renders a changed store in a microtask, and thus before a timer runs.
    let timer = setTimeout(countMiss);
    const stop = listen(client, json, () => {
      listener();
      clearTimeout(timer);
      timer = setTimeout(countMiss);
    });
    return () => {
      clearTimeout(timer);
      stop();
    };
  }, [client, owner, json, misses]);
  const page = useSyncExternalStore(subscribe, () => (json ? currentPage(client, json) : EMPTY), () => (json ? LOADING : EMPTY));

  useEffectWhileVisible(() => {
    awaited.current = page.loading ? json : "";
    return () => void (awaited.current = "");
  }, [json, page.loading, misses]);
  if (misses && !page.loading) setMisses(0);
  return { page, isUnstable: page.loading && misses === MISSES_MAX };
}
