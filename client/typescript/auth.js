// Keeps the end user's session: signs in and out, stores the session, and renews its access token.
// `types.d.ts` documents the public methods.

import { SESSION_KEY_PREFIX, SessionStore, firstId } from "./sessions.js";
import { asCommonsError, nodeError, randomKey } from "./transport.js";

/**
 * @import { CallOptions, Options, Transport } from "./transport.js"
 * @import { User } from "./types.js"
 * @typedef {{ user: User, access_token: string, expires: string | number, session_id: string, password_removed?: boolean,
 *   needs_second_factor?: boolean }} SignedIn
 * @typedef {SignedIn & { renewAt: number, issuer: string }} Stored `renewAt` is in milliseconds on this device's clock.
 *   `issuer` identifies the token with which the access token was requested.
 */

/** The share of an access token's lifetime after which it is renewed. */
const RENEW_AFTER = 0.8;
/** The shortest time between two planned renewals. It matters on a device whose clock is ahead. */
const RENEWAL_PAUSE_MS = 30_000;
const TIMER_MS_MAX = 2 ** 31 - 1;
const VERIFIER_KEY = "commons.verifier";
/** It holds the id of the user who is linking a provider, and is missing during an ordinary sign-in. */
const LINKING_KEY = "commons.linking";
/** It holds the proof for `before_sign_up` while the browser is at a provider. */
const PROOF_KEY = "commons.proof";
const PROVIDER_PARAMETERS = ["state", "code", "error", "error_description", "iss", "session_state"];
const LINK_PREFIX = "#sign_in=";
/** After these errors the page can ask the user for more, and call `finishSignIn` again. */
const REPEATABLE = ["second_factor", "sign_in_again", "password_needed", "too_many_logins", "sign_up_refused", "sign_up_check_failed", "not_run"];

/** @type {(reason: string, detail: string) => Error} */
const unauthorized = (reason, detail) => nodeError({ detail, code: 401, reason, outcome: "not_run", source: "client" });

/** One sign-in. A call or stream stays with the session under which it began, so it never runs as somebody else. */
export class Session {
  #ended = new AbortController();
  /** @type {Promise<void> | undefined} */
  #renewal;
  #refresh;
  #planRenewal;
  /** The number of the session's open streams. */
  streams = 0;
  /** After a failed renewal, the time before which no other is due. */
  pausedUntil = 0;

  /**
   * @param {Stored} stored
   * @param {(session: Session) => Promise<void>} refresh
   * @param {() => void} planRenewal
   */
  constructor(stored, refresh, planRenewal) {
    this.stored = stored;
    this.#refresh = refresh;
    this.#planRenewal = planRenewal;
  }

  get accessToken() {
    return this.stored.access_token;
  }

  /** Aborts when the session ends. */
  get signal() {
    return this.#ended.signal;
  }

  /** The time until the next renewal is due. */
  get dueInMs() {
    return Math.max(this.stored.renewAt, this.pausedUntil) - Date.now();
  }

  /**
   * Keeps the session renewed for a stream, until `signal` aborts or the returned function is called.
   * @param {AbortSignal | undefined} signal
   */
  hold(signal) {
    let isHeld = true;
    const release = () => {
      if (isHeld) this.streams--;
      isHeld = false;
      signal?.removeEventListener("abort", release);
      this.#planRenewal();
    };
    signal?.addEventListener("abort", release);
    this.streams++;
    this.#planRenewal();
    return release;
  }

  /** Concurrent callers share one renewal. */
  renew() {
    return (this.#renewal ??= this.#refresh(this).finally(() => (this.#renewal = undefined)));
  }

  end() {
    this.#ended.abort(unauthorized("signed_out", "the user is signed out"));
  }
}

export class Auth {
  #transport;
  #store;
  /** @type {Session | undefined} */
  #session;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  /** @type {Set<(user: User | null) => void>} */
  #listeners = new Set();
  /** @type {Set<() => void>} */
  #updateListeners = new Set();
  #hadSession = false;

  /**
   * @param {Transport} transport
   * @param {Options} options
   */
  constructor(transport, { token, storage = pageStorage() }) {
    this.#transport = transport;
    this.#store = new SessionStore(storage, token);
    this.#load();
    if (!storage || !globalThis.document) return;
    // Another tab has changed the session. The key is null if it has cleared the storage.
    addEventListener("storage", ({ key }) => (key === null || key.startsWith(SESSION_KEY_PREFIX)) && this.#load());
  }

  get session() {
    return this.#session;
  }

  /** The options that tell the transport who makes a call. */
  get caller() {
    return { session: this.#session, isForUser: this.#hadSession };
  }

  get user() {
    return this.#session?.stored.user ?? null;
  }

  async accessToken() {
    const session = this.#session;
    // A server has no timer, and that of a page is late after a reload and on a device that has slept.
    if (session && session.stored.renewAt <= Date.now()) await session.renew();
    return session && !session.signal.aborted ? session.accessToken : null;
  }

  get passwordRemoved() {
    return this.#session?.stored.password_removed ?? false;
  }

  get needsSecondFactor() {
    return this.#session?.stored.needs_second_factor ?? false;
  }

  /**
   * @param {string} code
   * @param {CallOptions} [options]
   */
  async verifyTotp(code, options) {
    const session = this.#session;
    if (!session) throw unauthorized("sign_in_required", "verifyTotp needs a user who is signed in");
    const request = { user_id: session.stored.user.id, code };
    const { success } = await this.#transport.write("/v1/user/VerifyTotp", request, { ...options, session });
    if (success && session.stored.needs_second_factor) await this.#refresh(session);
    return success;
  }

  /**
   * @param {object} request
   * @param {CallOptions} [options]
   */
  signUp(request, options) {
    return this.#begin("SignUp", { guest_session: this.#guestSessionId, ...request }, options);
  }

  /**
   * @param {object} request
   * @param {CallOptions} [options]
   */
  signIn(request, options) {
    return this.#begin("SignIn", request, options);
  }

  /** @param {CallOptions & { proof?: string }} [options] */
  async signInAsGuest({ proof, ...options } = {}) {
    // A guest's session is their only way in, so a second click must not replace it.
    return this.user ?? this.#begin("SignInAsGuest", { proof }, options);
  }

  /**
   * @param {{ email: string, redirectUrl?: string, proof?: string }} request
   * @param {CallOptions} [options]
   */
  async sendLink({ email, redirectUrl, proof }, options) {
    const request = { email, redirect_url: redirectUrl, session_id: this.#guestSessionId, proof };
    await this.#transport.write("/v1/user/SendSignInLink", request, options);
  }

  /**
   * @param {string} provider
   * @param {{ redirectUrl?: string, proof?: string }} [options]
   */
  signInWith(provider, { redirectUrl, proof } = {}) {
    return this.#visit(provider, { redirectUrl, proof });
  }

  /**
   * @param {string} provider
   * @param {{ redirectUrl?: string }} [options]
   */
  async link(provider, { redirectUrl } = {}) {
    if (!this.user) throw unauthorized("sign_in_required", "link needs a user who is signed in");
    return this.#visit(provider, { redirectUrl, linkingUserId: this.user.id });
  }

  /**
   * @param {string} provider
   * @param {{ redirectUrl?: string, linkingUserId?: string, proof?: string }} options
   */
  async #visit(provider, { redirectUrl = location.origin + location.pathname, linkingUserId, proof }) {
    if (!crypto.subtle) throw new Error("signInWith needs a page that is served over HTTPS or from localhost");
    const { verifier, challenge } = await pkcePair();
    const request = { provider, redirect_url: redirectUrl, code_challenge: challenge };
    const { url } = await this.#transport.write("/v1/user/StartOidc", request);
    sessionStorage.setItem(VERIFIER_KEY, verifier);
    if (linkingUserId) sessionStorage.setItem(LINKING_KEY, linkingUserId);
    else sessionStorage.removeItem(LINKING_KEY);
    if (proof) sessionStorage.setItem(PROOF_KEY, proof);
    else sessionStorage.removeItem(PROOF_KEY);
    location.assign(url);
  }

  /** @param {CallOptions & { totpCode?: string, removePassword?: boolean, password?: string, proof?: string }} [options] */
  async finishSignIn({ totpCode, removePassword, password, proof, ...options } = {}) {
    const url = new URL(location.href);
    const proofs = { totp_code: totpCode, session_id: this.#session?.stored.session_id, proof };
    if (url.hash.startsWith(LINK_PREFIX)) {
      const choice = { remove_password: removePassword, password };
      const request = { token: url.hash.slice(LINK_PREFIX.length), ...proofs, ...choice };
      const signIn = this.#begin("SignInWithLink", request, options);
      return afterwards(signIn, () => history.replaceState(history.state, "", url.href.slice(0, -url.hash.length)));
    }
    // Only the tab that began the sign-in has the verifier, so a link from somebody else signs nobody in.
    const isReturn = url.searchParams.get("state") && (url.searchParams.get("code") || url.searchParams.get("error"));
    const verifier = isReturn && sessionStorage.getItem(VERIFIER_KEY);
    if (!verifier) return null;
    proofs.proof ??= sessionStorage.getItem(PROOF_KEY) ?? undefined;
    return afterwards(this.#finishVisit(url, verifier, proofs, options), () => {
      for (const key of [VERIFIER_KEY, LINKING_KEY, PROOF_KEY]) sessionStorage.removeItem(key);
      for (const name of PROVIDER_PARAMETERS) url.searchParams.delete(name);
      history.replaceState(history.state, "", url);
    });
  }

  /**
   * @param {URL} url
   * @param {string} verifier
   * @param {{ totp_code?: string, session_id?: string, proof?: string }} proofs
   * @param {CallOptions} options
   */
  async #finishVisit(url, verifier, proofs, options) {
    const { state, code, error, error_description: description } = Object.fromEntries(url.searchParams);
    if (error) throw unauthorized("provider_refused", `the provider refused the sign-in: ${description ?? error}`);
    const request = { state, code, code_verifier: verifier };
    const linking = sessionStorage.getItem(LINKING_KEY);
    if (!linking) return this.#begin("FinishOidc", { ...request, ...proofs }, options);
    const user = this.user;
    if (user?.id !== linking) throw unauthorized("signed_out", "the user who began to link the provider is signed out");
    await this.#transport.write("/v1/user/LinkProvider", { ...request, session_id: proofs.session_id }, options);
    return user;
  }

  /** @param {CallOptions} [options] */
  async deleteUser(options) {
    const session = this.#session;
    if (!session) throw unauthorized("sign_in_required", "deleteUser needs a user who is signed in");
    await this.#transport.write("/v1/user/Delete", { id: session.stored.user.id }, { ...options, session });
    if (session === this.#session) this.#save(undefined);
  }

  /** @param {CallOptions} [options] */
  async signOut(options) {
    const id = this.#session?.stored.session_id;
    this.#save(undefined);
    if (id) await this.#transport.write("/v1/user/Logout", { session_id: id }, options);
  }

  /** @param {(user: User | null) => void} listener */
  onChange(listener) {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Works like `onChange`, and also reports renewals, which bring the user's current details. The hooks use it.
   * @param {() => void} listener
   */
  onUpdate(listener) {
    this.#updateListeners.add(listener);
    return () => void this.#updateListeners.delete(listener);
  }

  get #guestSessionId() {
    return this.user?.email === "" ? this.#session?.stored.session_id : undefined;
  }

  /**
   * @param {string} endpoint
   * @param {object} request
   * @param {CallOptions} [options]
   */
  async #begin(endpoint, request, options) {
    /** @type {SignedIn} */
    const reply = await this.#transport.write(`/v1/user/${endpoint}`, request, options);
    this.#save(reply);
    return reply.user;
  }

  /** @param {Session} session */
  async #refresh(session) {
    if (session !== this.#session) return;
    if (this.#adoptNewerId(session) && (session !== this.#session || session.stored.renewAt > Date.now())) return;
    try {
      const sent = session.stored.session_id;
      const reply = await this.#transport.write("/v1/user/Refresh", { session_id: sent });
      if (session === this.#session && !this.#adoptNewerId(session) && session.stored.session_id === sent) this.#save(reply);
    } catch (error) {
      if (session !== this.#session) return;
      const { code, source } = asCommonsError(error);
      // Only a refusal ends the session. It survives a lost connection, an outage and a rate limit.
      if (![400, 401, 403, 404].includes(code)) {
        session.pausedUntil = Date.now() + RENEWAL_PAUSE_MS;
        this.#planRenewal();
      } else if (source === "service") {
        this.#save(undefined);
      } else {
        // The node has refused this client's token, so the session stays stored for a page that has a new one.
        this.#use(undefined);
      }
    }
  }

  /**
   * Takes over the id that another tab has got for this session, and returns whether there is one. A tab that has slept
   * may have missed it, and sending a replaced id would end the session.
   * @param {Session} session
   */
  #adoptNewerId({ stored }) {
    const shared = this.#read();
    if (!shared || firstId(shared) !== firstId(stored)) return false;
    if (shared.session_id === stored.session_id || Number(shared.expires) < Number(stored.expires)) return false;
    this.#use(shared);
    return true;
  }

  #load() {
    this.#use(this.#read());
  }

  /**
   * Returns the stored session. If a client with another token has stored it, its access token has that token's scopes.
   * This client then keeps its own access token, or gets one before its next call.
   * @returns {Stored | undefined}
   */
  #read() {
    const shared = this.#store.read();
    const { issuer } = this.#store;
    if (!shared || shared.issuer === issuer) return shared;
    const own = this.#session?.stored;
    const isCurrent = own?.issuer === issuer && firstId(own) === firstId(shared) && own.needs_second_factor === shared.needs_second_factor;
    return isCurrent ? { ...shared, issuer, access_token: own.access_token, renewAt: own.renewAt } : { ...shared, renewAt: 0 };
  }

  /** @param {SignedIn | undefined} reply */
  #save(reply) {
    const lifetimeMs = Number(reply?.expires) * 1000 - Date.now();
    const renewAt = Date.now() + Math.max(RENEWAL_PAUSE_MS, lifetimeMs * RENEW_AFTER);
    const stored = reply && { ...reply, renewAt, issuer: this.#store.issuer };
    this.#store.write(stored);
    this.#use(stored);
  }

  /** @param {Stored | undefined} stored */
  #use(stored) {
    this.#hadSession ||= Boolean(stored);
    for (const listener of this.#updateListeners) queueMicrotask(listener);
    // Setting up a required second factor completes a sign-in, so listeners hear of it.
    if (firstId(stored) === firstId(this.#session?.stored) && Boolean(stored?.needs_second_factor) === this.needsSecondFactor) {
      if (stored && this.#session) this.#session.stored = stored;
      this.#planRenewal();
      return;
    }
    this.#session?.end();
    this.#session = stored && new Session(stored, (session) => this.#refresh(session), () => this.#planRenewal());
    this.#planRenewal();
    // A listener that throws must not fail the sign-in or stop the other listeners.
    for (const listener of this.#listeners) queueMicrotask(() => listener(this.user));
  }

  /**
   * Outside a page, only an open stream gets a timer. A client that a server has made for one request would otherwise go on
   * replacing the session's id, which the browser never learns.
   */
  #planRenewal() {
    clearTimeout(this.#timer);
    const session = this.#session;
    if (!session || !(globalThis.document || session.streams)) return;
    this.#timer = setTimeout(() => session.renew(), Math.min(Math.max(session.dueInMs, 0), TIMER_MS_MAX));
    // In Node, the timer must not keep the process alive.
    this.#timer.unref?.();
  }
}

/** Returns the secret that a sign-in through a provider ends with, and the challenge that it begins with. */
export async function pkcePair() {
  const verifier = randomKey() + randomKey();
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(verifier)));
  const challenge = btoa(String.fromCharCode(...digest)).replaceAll("+", "-").replaceAll("/", "_").replace("=", "");
  return { verifier, challenge };
}

/**
 * Waits for the last step of a sign-in, and then calls `cleanUp` unless the step can be repeated.
 * @param {Promise<User>} step
 * @param {() => void} cleanUp
 */
async function afterwards(step, cleanUp) {
  try {
    const user = await step;
    cleanUp();
    return user;
  } catch (error) {
    if (!REPEATABLE.includes(asCommonsError(error).reason)) cleanUp();
    throw error;
  }
}

/** Returns `localStorage` only in a page. On a server it would share one session between all users. */
function pageStorage() {
  try {
    return globalThis.document ? localStorage : null;
  } catch {
    // A sandboxed page may not use it.
    return null;
  }
}
