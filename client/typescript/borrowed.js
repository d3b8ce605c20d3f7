// The `auth` of a page whose server keeps the session in a cookie. The page gets only access tokens from it.

import { nodeError } from "./transport.js";

/** @typedef {() => Promise<Response | string | null>} FetchToken */

/** Returns the part of an access token that names its account and its user. @param {string | undefined} token */
const holderOf = (token) => token?.split(".")[0];

const signedOut = () => nodeError({ detail: "the user of this page is signed out", code: 401, reason: "signed_out", outcome: "not_run", source: "client" });

/** The calls of one user. It has what the transport and the streams use of a `Session`. */
class BorrowedSession {
  #fetchToken;
  #onOtherUser;
  #ended = new AbortController();
  /** @type {Promise<void> | undefined} */
  #fetching;
  #isStale = true;
  /** It is absent for a visitor. @type {string | undefined} */
  accessToken;
  /** A token is replaced when a node refuses it. */
  dueInMs = Infinity;
  signal = this.#ended.signal;

  /** @param {FetchToken} fetchToken @param {() => void} onOtherUser */
  constructor(fetchToken, onOtherUser) {
    this.#fetchToken = fetchToken;
    this.#onOtherUser = onOtherUser;
  }

  /** Makes sure that the token is known. A visitor may have signed in since their last call. */
  async load() {
    if (this.#isStale || !this.accessToken) await (this.#fetching ??= this.#fetch().finally(() => (this.#fetching = undefined)));
    this.signal.throwIfAborted();
  }

  async renew() {
    this.#isStale = true;
    // The next call tries again, and reports the error.
    await this.load().catch(() => {});
  }

  hold() {
    return () => {};
  }

  async #fetch() {
    const given = await this.#fetchToken();
    if (given instanceof Response && !given.ok) throw new Error(`the server answered HTTP ${given.status} instead of an access token`);
    // An empty text could be the body of an error.
    const token = (given instanceof Response ? (await given.text()) || null : given) ?? undefined;
    if (token !== undefined && !/^cmn_[^_]+_user_[\w.-]+$/.test(token)) throw new Error("the option accessToken has returned something other than an access token");
    if (this.accessToken && holderOf(token) !== holderOf(this.accessToken)) {
      this.#ended.abort(signedOut());
      return this.#onOtherUser();
    }
    [this.accessToken, this.#isStale] = [token, false];
  }
}

/** The page was rendered for one user, so it never goes on as another. */
export class BorrowedAuth {
  /** @type {Set<(user: null) => void>} */
  #listeners = new Set();
  /** Only the server knows the user. */
  user = null;

  /** @param {FetchToken} fetchToken */
  constructor(fetchToken) {
    /** @type {BorrowedSession} */
    this.session = new BorrowedSession(fetchToken, () => {
      // The hooks drop the records of a session that is replaced.
      this.session = new BorrowedSession(() => Promise.reject(signedOut()), () => {});
      for (const listener of this.#listeners) queueMicrotask(() => listener(null));
    });
  }

  get caller() {
    return { session: this.session, isForUser: true };
  }

  async accessToken() {
    const { session } = this;
    await session.renew();
    return session.signal.aborted ? null : (session.accessToken ?? null);
  }

  /** @param {(user: null) => void} listener */
  onChange(listener) {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  onUpdate = this.onChange;
  signIn = needsServer;
  signUp = needsServer;
  signOut = needsServer;
}

async function needsServer() {
  throw new Error("this client has the option accessToken, so its server signs users in and out");
}
