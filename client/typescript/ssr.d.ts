import type { Commons } from "./index.js";
import type { CallOptions, Options } from "./transport.js";
import type { Auth, User } from "./types.js";

export interface Settings extends Pick<Options, "url" | "timeoutMs" | "fetch" | "release" | "onWarning"> {
  /** A publishable token. */
  token: string | undefined;
  /** With `false`, the cookies also work over plain HTTP. Chrome and Firefox do not need that on `localhost`. */
  secure?: boolean;
}

export interface RequestOptions {
  /** The headers of the browser's request. */
  headers: { get(name: string): string | null };
  /** The visitor's IP address. The nodes count their limits by it if this server is one of their trusted proxies. */
  address?: string | null | undefined;
}

export interface Cookie {
  name: string;
  value: string;
  maxAge: number;
  path: "/";
  httpOnly: true;
  secure: boolean;
  sameSite: "lax";
}

export interface ServerAuth extends Pick<Auth, "signIn" | "signUp" | "signOut"> {
  /** Asks a node who is signed in. It throws during an outage, so that nobody is signed out by one. */
  verifiedUser(options?: CallOptions): Promise<User | null>;
  /** Returns the access token for the page's own client, or `null` for a visitor. */
  accessToken(): Promise<string | null>;
  /** Returns the address of a provider's sign-in page, which sends the browser back to `redirectUrl`. */
  signInUrl(provider: string, options: { redirectUrl: string | URL }): Promise<string>;
  /** Completes that sign-in. `url` is the address at which the browser has come back. */
  finishSignIn(url: string | URL, options?: CallOptions & { totpCode?: string; proof?: string }): Promise<User>;
}

export interface RequestClient extends Omit<Commons, "auth"> {
  readonly auth: ServerAuth;
  /** Returns the response with the cookies that have changed. If it depends on a session, no cache may keep it. */
  respond(response: Response): Response;
  /** Those cookies, for code that has no response, such as a server action of Next.js. */
  readonly cookies: readonly Cookie[];
}

/**
 * Returns a client that calls as the user of one request, or as a visitor. It sets no timer, and renews the session when a
 * call needs that. It throws `foreign_origin` if a page of another origin has made the request.
 */
export function forRequest(settings: Settings, request: RequestOptions): RequestClient;
