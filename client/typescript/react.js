// React hooks for the session and for live queries. `react.d.ts` documents them.

import { useCallback, useMemo, useState, useSyncExternalStore } from "react";
import { keepUndefinedId } from "./ids.js";
import { EMPTY, LOADING, currentPage, listen } from "./live.js";
import { encode } from "./transport.js";

/** @import { LiveClient } from "./live.js" */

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
 * @param {{ keepPrevious?: boolean }} [options]
 */
export function useLiveQuery(client, request, { keepPrevious = false } = {}) {
  const owner = useCurrentSession(client) ?? client;
  const json = request ? encode(keepUndefinedId("db", "WatchPage", request)) : "";
  const subscribe = useCallback((/** @type {() => void} */ listener) => (json ? listen(client, json, listener) : () => {}), [client, owner, json]);
  const page = useSyncExternalStore(subscribe, () => (json ? currentPage(client, json) : EMPTY), () => (json ? LOADING : EMPTY));

  const [previous, setPrevious] = useState({ owner, page: LOADING });
  if (keepPrevious && !page.loading && page !== previous.page) setPrevious({ owner, page });
  const kept = keepPrevious && page.loading && previous.owner === owner ? previous.page : undefined;
  return useMemo(() => (kept ? { ...kept, loading: true, error: null } : page), [kept, page]);
}
