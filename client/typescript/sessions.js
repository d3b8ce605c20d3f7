// Keeps an end user's session in a storage such as `localStorage`.
//
// The key names the account, so the session outlasts a change of the publishable token. Release 0.1.4 named the key after the
// token. Such an entry is read too, and is kept current for the pages of that release that are still open.

/**
 * @import { Stored } from "./auth.js"
 * @import { Options } from "./transport.js"
 */

export const SESSION_KEY_PREFIX = "commons.session.";
const TOKEN_SESSION_KEY = /^commons\.session\.[\da-f]{8}$/;

/**
 * Returns the part of a session's id that no renewal changes.
 * @type {(stored: Stored | undefined) => string | undefined}
 */
export const firstId = (stored) => stored?.session_id?.split(".")[0];

/** @type {(token: string | undefined) => string | undefined} */
export const accountOf = (token) => /^cmn_([^_]+)_/.exec(token ?? "")?.[1];

export class SessionStore {
  #storage;
  #account;
  #key;

  /**
   * @param {Options["storage"]} storage
   * @param {string | undefined} token
   */
  constructor(storage, token) {
    this.#storage = storage;
    this.#account = accountOf(token);
    /** Identifies this client's token. An access token has the scopes of the token with which it was requested. */
    this.issuer = token?.slice(-8) ?? "";
    this.#key = SESSION_KEY_PREFIX + (this.#account ? `account.${this.#account}` : this.issuer);
  }

  /**
   * Returns the account's most recently renewed session.
   * @returns {Stored | undefined}
   */
  read() {
    const sessions = [this.#readKey(this.#key), ...this.#entriesOfTokens().values()].filter((stored) => stored !== undefined);
    return sessions.sort((one, other) => Number(other.expires) - Number(one.expires))[0];
  }

  /** @param {Stored | undefined} stored */
  write(stored) {
    try {
      if (stored) this.#storage?.setItem(this.#key, JSON.stringify(stored));
      else this.#storage?.removeItem(this.#key);
      for (const [key, old] of this.#entriesOfTokens()) {
        if (stored && firstId(old) === firstId(stored)) this.#storage?.setItem(key, JSON.stringify(stored));
        else this.#storage?.removeItem(key);
      }
    } catch {
      // The storage is full or blocked, so the session lasts only as long as the page.
    }
  }

  /** Returns this account's sessions whose keys name a token. Those of other tokens need a storage that lists its keys. */
  #entriesOfTokens() {
    /** @type {Map<string, Stored>} */
    const entries = new Map();
    if (!this.#account) return entries;
    const listed = Array.from({ length: this.#storage?.length ?? 0 }, (_, at) => this.#storage?.key?.(at) ?? "");
    for (const key of [SESSION_KEY_PREFIX + this.issuer, ...listed.filter((one) => TOKEN_SESSION_KEY.test(one))]) {
      const stored = this.#readKey(key);
      if (stored && accountOf(stored.access_token) === this.#account) entries.set(key, stored);
    }
    return entries;
  }

  /**
   * @param {string} key
   * @returns {Stored | undefined}
   */
  #readKey(key) {
    try {
      const stored = JSON.parse(this.#storage?.getItem(key) ?? "null");
      const issuer = key === this.#key ? this.issuer : key.slice(SESSION_KEY_PREFIX.length);
      return stored?.access_token && stored.user ? { issuer, ...stored } : undefined;
    } catch {
      return undefined;
    }
  }
}
