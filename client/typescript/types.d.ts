import type { CallOptions } from "./transport.js";

export interface StreamOptions extends CallOptions {
  /** With `false`, a broken stream throws instead of being reopened. */
  resume?: boolean;
  /** Called when the stream was reopened without a position, so that items may have been missed. */
  onGap?: () => void;
}

/** A request whose fields of bytes also take a `Blob`, a `File`, an `ArrayBuffer` or a view such as `Uint8Array`. */
export type WithBlobs<Request, Bytes> = {
  [Field in keyof Request]: Field extends Bytes ? Request[Field] | Blob | ArrayBufferLike | ArrayBufferView : Request[Field];
};

/** `T`, but never inferred from an argument. It is `NoInfer` for TypeScript before 5.4. */
export type Declared<T> = [T][T extends unknown ? 0 : never];

type Fields = { [key: string]: unknown };

/** The changes of an update besides the fields that it sets. */
export interface Changes extends Condition {
  unset?: string[];
  increment?: { [field: string]: number };
  add?: { [field: string]: unknown[] };
  remove?: { [field: string]: unknown[] };
}

/** A query that the stored record must match, or else the transaction fails with `condition_failed`. */
export interface Condition {
  where?: string;
  params?: Fields;
}

/** One attempt of a transaction. All reads must come before the first write. The writes are sent when the callback returns. */
export interface Transaction {
  /** Returns the record, or `null` if there is none. */
  get<T extends object = Fields>(table: string, id: string): Promise<T | null>;
  /** Returns a page, as `db.read` does. A record that would newly be on that page is a conflict too. */
  read<T extends object = Fields>(
    table: string,
    page?: { query?: string; params?: Fields; orderBy?: string; order?: string; limit?: number; offset?: number; cursor?: string; fields?: string[] },
  ): Promise<{ records: T[]; versions: string[]; cursor: string }>;
  count(table: string, filter?: { query?: string; params?: Fields }): Promise<number>;
  /** Give the record an `id` if other writes must refer to it. */
  create(table: string, record: object): void;
  update(table: string, id: string, record: object, changes?: Changes): void;
  /** `{ on }` finds the record by the fields of a unique index. */
  upsert(table: string, id: string | { on: string[] }, record: object, changes?: Changes): void;
  delete(table: string, id: string, condition?: Condition): void;
}

// eslint-disable-next-line @typescript-eslint/no-explicit-any -- only the application knows the shape, as with JSON.parse
export type Json = any;

export interface WatchOptions extends StreamOptions {
  /** The `id` of the last event that you have, or 0 for all that are kept. Default: only new events. */
  after?: string | number;
  /** Joins the other watchers that have set this, and receives their signals. */
  presence?: boolean;
  /** What those watchers are told about you, such as a name. */
  data?: unknown;
}

/** What a watcher receives. After `gap`, events were missed. `user` is a verified user id, or empty. */
export type Update =
  | { type: "event"; id: string; name: string; data: Json }
  | { type: "gap" }
  | { type: "join"; peer: string; user: string; data: Json }
  | { type: "leave"; peer: string; user: string }
  | { type: "signal"; peer: string; user: string; name: string; data: Json };

/** An open stream of an actor's updates. */
export interface Watcher extends AsyncGenerator<Update, void> {
  /** The other watchers with `presence`, as of the last update that you have read. */
  readonly peers: ReadonlyMap<string, { user: string; data: Json }>;
  /** Broadcasts to them without storing anything. During an outage, the signal is lost without an error. */
  signal(name: string, data?: unknown): Promise<void>;
  /** Closes the stream, and ends a loop over it. */
  close(): void;
}

type Method = (...args: never) => unknown;

type JsonValue = string | number | boolean | null | readonly JsonValue[] | { readonly [key: string]: JsonValue | undefined };
type NotJson = bigint | ReadonlyMap<unknown, unknown> | ReadonlySet<unknown> | RegExp | ArrayBuffer | ArrayBufferView | Promise<unknown>;
type StoredFields<T> = {
  [Name in keyof T as Name extends symbol ? never : unknown extends T[Name] ? Name : T[Name] extends Method ? never : Name]: StoredField<T[Name]>;
};
type StoredField<T> = T extends undefined ? undefined : Stored<T>;

/**
 * What comes back when a `T` has been stored as JSON. A `Date` is a string, an instance has only its public data, and
 * `undefined` is null unless it is a field. What cannot be stored, such as a `Map`, is `never`.
 */
export type Stored<T> = unknown extends T ? T
  : T extends JsonValue ? T
  : T extends undefined | symbol | Method ? null
  : T extends { toJSON(): infer Form } ? Stored<Form>
  : T extends NotJson ? never
  : T extends readonly unknown[] ? { [Index in keyof T]: Stored<T[Index]> }
  : T extends object ? StoredFields<T>
  : T;

/** The arguments of a call: that of the method, and then the options. */
type ArgumentsOf<M, Options> = M extends (...args: infer P) => unknown
  ? [] extends P ? [args?: P[0], options?: Options] : [args: P[0], options?: Options]
  : never;
type ResultOf<M> = M extends (...args: never) => infer R ? Promise<Stored<Awaited<R>>> : never;
/** What every class has, or what no message can name. */
type NotMethod = "after" | "call" | "cancelTimer" | "emit" | "send" | "upgrade" | "watch" | `_${string}`;
type MethodsOf<Class> = Exclude<{ [Name in keyof Class]: Class[Name] extends Method ? Name : never }[keyof Class], NotMethod | undefined>;

/** What an actor has besides its methods. */
export interface ActorCalls<Class, Options = CallOptions> {
  /** Runs a method, and returns its result. */
  call<Name extends MethodsOf<Class>>(method: Name, ...rest: ArgumentsOf<Class[Name], Options>): ResultOf<Class[Name]>;
  /** Returns once the message is stored. */
  send<Name extends MethodsOf<Class>>(method: Name, ...rest: ArgumentsOf<Class[Name], Options>): Promise<void>;
  /** Follows the actor's events. Await it to know that the stream is live. Deployed code uses `commons.actor.watch`. */
  watch: "key" extends keyof Options ? never : (options?: WatchOptions) => Promise<Watcher> & AsyncIterable<Update>;
}

/** One actor. `Class` is the type of an instance of its class. */
export type ActorRef<Class, Options = CallOptions> = ActorCalls<Class, Options> & {
  [Name in MethodsOf<Class>]: (...rest: ArgumentsOf<Class[Name], Options>) => ResultOf<Class[Name]>;
};

/** Returns the actor of a class with this key. The names of classes are checked once `Classes` lists any. */
export type ActorFactory<Classes, Options = CallOptions> = [keyof Classes] extends [never]
  ? <Class = { [method: string]: (args?: unknown) => Json }>(name: string, key: string) => ActorRef<Class, Options>
  : <Name extends keyof Classes>(name: Name, key: string) => ActorRef<Classes[Name], Options>;

/** The type of an exported workflow. Its member exists only for the type checker. */
export interface WorkflowOf<Input, Result> {
  readonly types?: { input: Input; result: Result };
}

/** One run of a workflow. It does not have to exist yet. */
export interface RunRef<Input = unknown, Result = Json, Status = Json, Options = CallOptions> {
  /** Starts the run. Returns `false`, and ignores the input, if a run with this id exists. */
  start(...rest: undefined extends Input ? [input?: Input, options?: Options] : [input: Input, options?: Options]): Promise<boolean>;
  /** Stores a signal for the run. It is kept until the code waits for it. */
  signal(name: string, value?: unknown, options?: Options): Promise<void>;
  /** Ends the run. With `undo`, an error is thrown into its code, so that `catch` and `finally` can run steps. */
  cancel(options?: Options & { undo?: boolean }): Promise<void>;
  status(options?: Options): Promise<Status>;
  /**
   * Polls until the run has ended, and returns its result. `signal` stops the waiting, but not the run.
   * @throws {CommonsError} `run_failed`, `run_cancelled`
   */
  result(options?: { signal?: AbortSignal }): Promise<Result>;
}

/** Returns the run of a workflow with this id. The names of workflows are checked once `All` lists any. */
export type WorkflowFactory<All, Status, Options = CallOptions> = [keyof All] extends [never]
  ? <Input = unknown, Result = Json>(name: string, id: string) => RunRef<Input, Result, Status, Options>
  : <Name extends keyof All>(name: Name, id: string) =>
    All[Name] extends WorkflowOf<infer Input, infer Result> ? RunRef<Input, Stored<Result>, Status, Options> : RunRef<unknown, Json, Status, Options>;

/** An end user, as of the last sign-in or renewal. */
export interface User {
  id: string;
  /** It is empty for a guest. */
  email: string;
  username: string;
  verified: boolean;
  profile: { [key: string]: string };
}

/** The end user's session. While there is one, every call is made as that user. It needs a publishable token. */
export interface Auth {
  /** The user who is signed in. */
  readonly user: User | null;
  /** Whether the magic link that opened this session removed the user's password. */
  readonly passwordRemoved?: boolean;
  /** Whether the session works only in the `user` service until the user has set up a required second factor. */
  readonly needsSecondFactor?: boolean;
  /** Checks the first code of the app from `user.enrollTotp`, and returns whether it was right. That ends `needsSecondFactor`. */
  verifyTotp(code: string, options?: CallOptions): Promise<boolean>;
  /** Returns the user's access token, which is renewed first if that is due. Send it to your app's module as a bearer token. */
  accessToken(): Promise<string | null>;
  /** Creates a user and signs them in. A guest keeps their id. Here and below, `proof` goes to the code of `before_sign_up`. */
  signUp(
    request: { email: string; password: string; username?: string; profile?: User["profile"]; proof?: string },
    options?: CallOptions,
  ): Promise<User>;
  /** `code` is the second factor, if the user has one. */
  signIn(request: { email: string; password: string; code?: string }, options?: CallOptions): Promise<User>;
  /** Creates a guest, unless somebody is signed in already. The account must allow `guests`. */
  signInAsGuest(options?: CallOptions & { proof?: string }): Promise<User>;
  /** Mails a link that signs its recipient in or up. It leads to one of the account's `magic_link_urls`. */
  sendLink(request: { email: string; redirectUrl?: string; proof?: string }, options?: CallOptions): Promise<void>;
  /** Sends the browser to a provider, which sends it back to `redirectUrl`. Default: this page. */
  signInWith(provider: string, options?: { redirectUrl?: string; proof?: string }): Promise<void>;
  /** Works like `signInWith`, but adds the provider to the current user. The account must allow `linking`. */
  link(provider: string, options?: { redirectUrl?: string }): Promise<void>;
  /**
   * Completes `signInWith`, `link` or `sendLink` on the page that the provider or the link has opened. On any other page
   * it returns `null`. After the error `second_factor`, call it again with `totpCode`. After `sign_in_again`, call it
   * again once the user has signed in. After `sign_up_refused`, you can call it again with another `proof`.
   * A link that would remove the user's password fails with `password_needed`.
   * Then call it again with only `password` or `removePassword`.
   */
  finishSignIn(
    options?: CallOptions & { totpCode?: string; removePassword?: boolean; password?: string; proof?: string },
  ): Promise<User | null>;
  /** Deletes the current user, who must be a guest or have signed in within 10 minutes. It needs `self_deletion`. */
  deleteUser(options?: CallOptions): Promise<void>;
  /** Forgets the session at once, and then ends it on the node. */
  signOut(options?: CallOptions): Promise<void>;
  /** Calls `listener` whenever somebody signs in or out, also in another tab. It returns a function that stops this. */
  onChange(listener: (user: User | null) => void): () => void;
}
