// Makes a client for one request to a server that renders pages. The session is in a cookie. `ssr.d.ts` documents it.
//
// A renewal gives a sliding session a new id, and once that id is used, an older one ends the session. A request therefore sends
// only the id with which it came, and only at its start. The new id counts from the browser's next renewal, if it gets there.

import { pkcePair } from "./auth.js";
import { Commons } from "./index.js";
import { accountOf } from "./sessions.js";
import { CommonsError, nodeError } from "./transport.js";

/**
 * @import { SignedIn } from "./auth.js"
 * @import { Cookie, RequestOptions, Settings } from "./ssr.js"
 * @import { CallOptions, Transport } from "./transport.js"
 * @typedef {{ session_id: string, access_token: string, renew_at: string, issued_at: string, issuer: string }} CookieSession
 */

/** The share of an access token's lifetime after which it is renewed. */
const RENEW_AFTER = 0.8;
/** A request that is older than this may have an id that the browser has replaced. */
const RENEWABLE_MS = 60_000;
/** The longest time for which browsers keep a cookie. The node decides when the session ends. */
const SESSION_SECS = 400 * 86_400;
const VERIFIER_SECS = 600;

/** @type {(code: number, reason: string, detail: string) => Error} */
const notRun = (code, reason, detail) => nodeError({ detail, code, reason, outcome: "not_run", source: "client" });

/** @param {Settings} settings @param {RequestOptions} request */
export function forRequest({ secure = true, ...settings }, { headers, address }) {
  if (!/^cmn_[^_]+_pub_/.test(settings.token ?? "")) throw new TypeError("token: must be a publishable token, because visitors' calls are made with it");
  checkOrigin(headers);
  const cookies = new Cookies(headers, secure, `commons-${accountOf(settings.token)}`);
  const send = settings.fetch ?? fetch;
  /** @type {typeof fetch} */
  const forward = (url, init) => {
    const all = new Headers(init?.headers);
    if (address) all.set("X-Forwarded-For", address);
    return send(url, { ...init, headers: all });
  };
  const createAuth = (/** @type {Transport} */ transport) => new CookieAuth(transport, cookies);
  const options = { ...settings, fetch: forward, createAuth };
  const client = new Commons(options);
  return Object.assign(client, { cookies: cookies.changed, respond: (/** @type {Response} */ response) => cookies.addTo(response) });
}

/**
 * Refuses a request that a page of another origin has made. A link has no `Origin`, and every form and script that can write has one.
 * @param {RequestOptions["headers"]} headers
 */
function checkOrigin(headers) {
  const [origin, site] = [headers.get("Origin"), headers.get("Sec-Fetch-Site")];
  const host = (headers.get("X-Forwarded-Host") ?? headers.get("Host"))?.split(",")[0].trim();
  const isOwn = !origin || (site ? site === "same-origin" : URL.canParse(origin) && new URL(origin).host === host);
  if (!isOwn) throw notRun(403, "foreign_origin", `a page of ${origin} cannot use this site's session`);
}

class Cookies {
  #received;
  #secure;
  #prefix;
  /** Whether the response depends on a cookie. */
  #isPrivate = false;
  /** @type {Cookie[]} */
  changed = [];

  /** @param {RequestOptions["headers"]} headers @param {boolean} secure @param {string} prefix */
  constructor(headers, secure, prefix) {
    // No other subdomain can set a cookie whose name begins with `__Host-`.
    this.#secure = secure;
    this.#prefix = `${secure ? "__Host-" : ""}${prefix}-`;
    this.#received = (headers.get("Cookie") ?? "").split(";").map((cookie) => cookie.trim());
  }

  /** @param {string} key */
  get(key) {
    const start = `${this.#prefix}${key}=`;
    const value = this.#received.find((cookie) => cookie.startsWith(start))?.slice(start.length);
    this.#isPrivate ||= Boolean(value);
    return value;
  }

  /** An empty value deletes the cookie. @param {string} key @param {string} value @param {number} seconds */
  set(key, value, seconds) {
    const name = this.#prefix + key;
    const others = this.changed.filter((cookie) => cookie.name !== name);
    this.changed.splice(0, Infinity, ...others, { name, value, maxAge: value ? seconds : 0, path: "/", httpOnly: true, secure: this.#secure, sameSite: "lax" });
    this.#isPrivate = true;
  }

  /** @param {Response} given */
  addTo(given) {
    // The headers of a redirect cannot be changed.
    const response = new Response(given.body, given);
    for (const { name, value, maxAge, secure } of this.changed) {
      response.headers.append("Set-Cookie", `${name}=${value}; Max-Age=${maxAge}; Path=/; HttpOnly; SameSite=Lax${secure ? "; Secure" : ""}`);
    }
    if (this.#isPrivate) response.headers.set("Cache-Control", "private, no-store");
    return response;
  }
}

/** It is also the session that the transport uses. Without an access token, calls are made as a visitor. */
class CookieAuth {
  #transport;
  #cookies;
  /** An access token has the scopes of the token with which it was requested. */
  #issuer;
  /** @type {CookieSession | undefined} */
  #stored;
  #began = performance.now();
  /** @type {Promise<void> | undefined} */
  #renewal;

  /** @param {Transport} transport @param {Cookies} cookies */
  constructor(transport, cookies) {
    this.#transport = transport;
    this.#cookies = cookies;
    this.#issuer = String(transport.token).slice(-8);
    const [, session_id, access_token, renew_at, issued_at, issuer] = /^([\w.-]+)~(cmn_[^_~]+_user_[\w.-]+)~(\d+)~(\d+)~(\w+)$/.exec(cookies.get("session") ?? "") ?? [];
    if (session_id) this.#stored = { session_id, access_token, renew_at, issued_at, issuer };
  }

  get caller() {
    const accessToken = () => this.#stored?.access_token;
    const session = {
      get accessToken() {
        return accessToken();
      },
      dueInMs: Infinity,
      // The access token may still work.
      load: () => this.#renewIfDue().catch(() => {}),
      renew: () => this.#renew().catch(() => {}),
      hold: () => () => {},
    };
    return { session, isForUser: true };
  }

  async #renewIfDue() {
    const stored = this.#stored;
    if (!stored || (stored.issuer === this.#issuer && Date.now() < Number(stored.renew_at))) return;
    await this.#renew();
  }

  #renew() {
    const stored = this.#stored;
    if (!stored || performance.now() - this.#began > RENEWABLE_MS) return Promise.resolve();
    // Responses with other successors of the previous id may still be on their way to the browser.
    if (Date.now() < Math.min(Number(stored.renew_at), Number(stored.issued_at) + 2 * RENEWABLE_MS)) return this.#renewal ?? Promise.resolve();
    return (this.#renewal ??= this.#transport.write("/v1/user/Refresh", { session_id: stored.session_id }).then(
      (reply) => void (this.#stored === stored && this.#save(reply)),
      (error) => {
        // The session survives a lost connection, an outage and a rate limit.
        if (error.source !== "service" || ![400, 401, 403, 404].includes(error.code)) throw error;
        if (this.#stored === stored) this.#save(undefined);
      },
    ));
  }

  /** @param {SignedIn | undefined} reply */
  #save(reply) {
    const renew_at = String(Math.round(Date.now() + Math.max(RENEWABLE_MS, (Number(reply?.expires) * 1000 - Date.now()) * RENEW_AFTER)));
    this.#stored = reply && { session_id: reply.session_id, access_token: reply.access_token, renew_at, issued_at: String(Date.now()), issuer: this.#issuer };
    this.#renewal = Promise.resolve();
    this.#cookies.set("session", Object.values(this.#stored ?? {}).join("~"), SESSION_SECS);
  }

  async accessToken() {
    await this.#renewIfDue();
    return this.#stored?.access_token ?? null;
  }

  /** @param {CallOptions} [options] */
  async verifiedUser(options) {
    if (!this.#stored) return null;
    try {
      return (await this.#transport.read("/v1/user/Read", {}, { ...options, ...this.caller })).account;
    } catch (error) {
      // A token that has only expired may belong to a session that could not be renewed just now.
      if (!(error instanceof CommonsError) || error.code !== 401 || (this.#stored && error.reason === "access_token_expired")) throw error;
      this.#stored = undefined;
      return null;
    }
  }

  /** @param {string} endpoint @param {object} request @param {CallOptions} [options] */
  async #begin(endpoint, request, options) {
    /** @type {SignedIn} */
    const reply = await this.#transport.write(`/v1/user/${endpoint}`, request, options);
    const earlier = this.#stored?.session_id;
    this.#save(reply);
    // This ends the streams of the earlier user's open pages. If it fails, that session expires.
    if (earlier) await this.#transport.write("/v1/user/Logout", { session_id: earlier }, options).catch(() => {});
    return reply.user;
  }

  /** @param {object} request @param {CallOptions} [options] */
  signUp(request, options) {
    return this.#begin("SignUp", request, options);
  }

  /** @param {object} request @param {CallOptions} [options] */
  signIn(request, options) {
    return this.#begin("SignIn", request, options);
  }

  /** @param {string} provider @param {{ redirectUrl: string | URL }} options */
  async signInUrl(provider, { redirectUrl }) {
    const { verifier, challenge } = await pkcePair();
    const { url } = await this.#transport.write("/v1/user/StartOidc", { provider, redirect_url: String(redirectUrl), code_challenge: challenge });
    this.#cookies.set("verifier", verifier, VERIFIER_SECS);
    return url;
  }

  /** @param {string | URL} url @param {CallOptions & { totpCode?: string, proof?: string }} [options] */
  async finishSignIn(url, { totpCode, proof, ...options } = {}) {
    const { state, code, error, error_description: description } = Object.fromEntries(new URL(url).searchParams);
    // Only the browser that began the sign-in has the verifier, so a link from somebody else signs nobody in.
    const verifier = this.#cookies.get("verifier");
    if (!verifier) throw notRun(401, "sign_in_again", "this browser has not begun the sign-in, or has taken more than ten minutes");
    if (error) throw notRun(401, "provider_refused", `the provider refused the sign-in: ${description ?? error}`);
    const user = await this.#begin("FinishOidc", { state, code, code_verifier: verifier, totp_code: totpCode, proof }, options);
    this.#cookies.set("verifier", "", 0);
    return user;
  }

  /** @param {CallOptions} [options] */
  async signOut(options) {
    const id = this.#stored?.session_id;
    this.#save(undefined);
    if (id) await this.#transport.write("/v1/user/Logout", { session_id: id }, options);
  }
}
