// The object that `commons test` passes to a test. `index.d.ts` exports it as `Test`, with the client's type filled in.

import type { CommonsError } from "./transport.js";

/** Text such as `"500ms"`, `"30s"`, `"15m"`, `"1h30m"` or `"3d"`. */
export type Duration = `${string}${"ms" | "s" | "m" | "h" | "d"}`;

/** An end user of the application. */
export interface TestUser {
  id: string;
  email: string;
}

/** How one call of `together` ended. */
export type Outcome<T> = { ok: true; value: T; error?: undefined } | { ok: false; value?: undefined; error: CommonsError };

type ResultOf<Work> = Awaited<Work extends () => infer Result ? Result : Work>;

export interface TestOf<Client> {
  /** A client with the account's own token, to which no rule applies. */
  readonly owner: Client;
  /** Returns the client of a page on which this user is signed in, or on which nobody is. */
  as(user: { id: string } | null): Client;
  /** Creates a user whose id is `name`. By default the address is `NAME@example.com`, and the user has proved it. */
  createUser(name: string, options?: { email?: string; verified?: boolean }): Promise<TestUser>;
  /** Sends a request to a public URL, which is `/fn/NAME/PATH`, `http://APP.localhost/PATH` or a link that a service has returned. It is repeated if its response is lost. */
  fetch(url: string, init?: RequestInit & { /** The user who is signed in at the app. */ as?: { id: string } | null }): Promise<Response>;

  /** Waits for promises or functions that run at the same time. A failed call is an outcome, and any other error is thrown. */
  together<Works extends readonly unknown[] | []>(works: Works): Promise<{ -readonly [N in keyof Works]: Outcome<ResultOf<Works[N]>> }>;
  /** Waits until no call, message or job is running. */
  settle(): Promise<void>;
  /** Lets time pass, in which timers and schedules fire, and then settles. */
  advance(duration: Duration): Promise<void>;
  /** Lets time pass without settling, so that the next call can race with a timer. */
  sleep(duration: Duration): Promise<void>;

  /** Answers the application's requests to URLs that start with `prefix`. The longest prefix wins. `Response.error()` breaks the connection. */
  onFetch(prefix: string, handler: (request: Request) => Response | Promise<Response>): void;
  /** Injects no faults while `work` runs. The order of concurrent calls still varies. */
  withoutFaults<T>(work: () => T | Promise<T>): Promise<T>;

  /** Fails the test unless the values have the same types and content. */
  equal(actual: unknown, expected: unknown, message?: string): void;
  /** Fails the test unless the condition is true. */
  ok(condition: unknown, message?: string): void;
  /** Fails the test unless the call fails with this reason. It returns the error. */
  rejects(call: Promise<unknown> | (() => unknown), reason: string, message?: string): Promise<CommonsError>;
  /** Expects a failed run or a dead letter whose report contains `text`. With `optional`, it need not happen in every seed. */
  expectFailure(text: string, options?: { optional?: boolean }): void;
}
