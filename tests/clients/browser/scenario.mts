// What a user of the TypeScript client relies on. The same file runs in Node and in Chromium; `id` keeps their data apart.

import { Commons, CommonsError, type WalletCreditResponse } from "commons-client";

function equal<T>(got: T, want: T) {
  if (JSON.stringify(got) !== JSON.stringify(want)) throw new Error(`got ${JSON.stringify(got)}, want ${JSON.stringify(want)}`);
}

async function failure(call: Promise<unknown>): Promise<CommonsError> {
  const error = await call.catch((error: unknown) => error);
  if (error instanceof CommonsError) return error;
  throw new Error(`no CommonsError: ${error}`);
}

/** Never called: the compiler must refuse each line. */
export async function mistakes(commons: Commons) {
  // @ts-expect-error a field that must be given
  await commons.wallet.credit({ amount: 5 });
  // @ts-expect-error a field that there is not
  await commons.wallet.balance({ name: "a" });
  // @ts-expect-error a word that the enum lacks
  await commons.wallet.statement({ period: "century" });
  // @ts-expect-error 64-bit integers come as strings
  (await commons.wallet.balance()).balance.toFixed();
}

export async function run(url: string, token: string, id: string) {
  const commons = new Commons({ url, token });
  await commons.wallet.create({ id, name: id });
  const credited: WalletCreditResponse = await commons.wallet.credit({ id, amount: 2n ** 53n + 1n, reference: "exact" });
  equal(credited.balance, "9007199254740993");
  const refused = await failure(commons.wallet.debit({ id, amount: 2n ** 60n, reference: "too much" }));
  equal([refused.code, refused.reason, refused.outcome], [400, "insufficient_credit", "ran"]);
  equal((await failure(new Commons({ url, token: "cmn_wrong" }).wallet.balance())).code, 401);
  equal((await new Commons({ url: ["http://127.0.0.1:1", url], token }).wallet.balance({ id })).balance, credited.balance);
  await lostAnswers(url, token, id);
  await streams(commons, id);
  await unknownFields(url, token, id);
  await warnings(url, token);
  await traceIds(url, token, id);
}

async function traceIds(url: string, token: string, id: string) {
  let sent: string | null = null;
  const noting: typeof fetch = async (...args) => {
    const response = await fetch(...args);
    sent = response.headers.get("Commons-Trace-Id");
    return response;
  };
  const { traceId } = await failure(new Commons({ url, token, fetch: noting }).wallet.debit({ id, amount: 2n ** 60n, reference: "x" }));
  equal([traceId, traceId?.length], [sent, 32]);

  const ending = async () => new Response(`${REFUSAL}\n`, { headers: { "Commons-Trace-Id": "abc" } });
  equal((await failure((await new Commons({ fetch: ending }).helloworld.stream()).next())).traceId, "abc");
  const silent = new Commons({ fetch: () => Promise.reject(new TypeError("lost")), timeoutMs: 20 });
  equal("traceId" in (await failure(silent.wallet.balance())), false);
}

async function warnings(url: string, token: string) {
  const reported: string[] = [];
  const commons = new Commons({ url, token, onWarning: (warning, endpoint) => reported.push(`${endpoint} ${warning.includes("several comparisons")}`) });
  await commons.db.setSchema({ database: "typos", tables: { posts: { rules: { read: "a.b == 1 and a.c == 1" } } } });
  equal(reported, ["db/SetSchema true"]);
}

async function unknownFields(url: string, token: string, id: string) {
  // A stored page still passes this option.
  const options = { url, token, edition: 2026 };
  const { wallet, mq, db } = new Commons(options);
  const request = { id, topic: id, colour: "red" };
  equal((await failure(wallet.balance(request))).reason, "unknown_field");
  equal((await failure(mq.subscribe(request))).reason, "unknown_field");
  await db.create({ table: "targets", record: { title: "first" } });
  equal((await failure(db.read({ table: "targets", id: undefined }))).reason, "bad_id");
  equal((await failure(wallet.credit({ id: undefined, amount: 1, reference: "nobody" }))).reason, "bad_field");
}

const REFUSAL = JSON.stringify({ code: 403, detail: "no", reason: "forbidden", outcome: "not_run", source: "cluster" });

async function lostAnswers(url: string, token: string, key: string) {
  /** The first try runs and its answer is lost; `later` answers the others. */
  const losing = (later: typeof fetch) => {
    let tries = 0;
    const lose = () => Promise.reject(new TypeError("lost"));
    return new Commons({ url, token, fetch: (...args) => (tries++ ? later(...args) : fetch(...args).then(lose)) });
  };
  const request = { key, value: 1 };
  equal((await losing(fetch).cache.increment(request)).value, "1");

  const { outcome, idempotencyKey } = await failure(losing(async () => new Response(REFUSAL, { status: 403 })).cache.increment(request));
  equal(outcome, "unknown");
  equal((await new Commons({ url, token }).cache.increment(request, { idempotencyKey })).value, "2");

  const hanging: typeof fetch = (_, init) => new Promise((_, reject) => (init!.signal!.onabort = () => reject(init!.signal!.reason)));
  equal((await failure(new Commons({ fetch: hanging, timeoutMs: 20 }).cache.increment(request))).reason, "no_answer");

  // A retry would begin too late to hear that there is still no worker.
  const noWorker = JSON.stringify({ ...JSON.parse(REFUSAL), code: 503, reason: "no_worker", retry_after_ms: 28_000 });
  let asked = 0;
  const unserved: typeof fetch = async (...args) => (asked++ ? hanging(...args) : new Response(noWorker, { status: 503 }));
  equal((await failure(new Commons({ fetch: unserved }).function.call({ name: "a" }))).outcome, "not_run");
}

async function streams(commons: Commons, topic: string) {
  const greetings = [];
  for await (const { message } of await commons.helloworld.stream({ name: "Zoë", messages: 2 })) greetings.push(message);
  equal(greetings, ["Hello Zoë", "Hello Zoë"]);

  const stop = new AbortController();
  const events = await commons.event.consume({ topic }, { signal: stop.signal });
  // Large enough to arrive in pieces.
  const message = { text: "€".repeat(50_000) };
  await commons.event.publish({ topic, message });
  equal((await events.next()).value?.message, message);
  stop.abort();
  equal(await events.next().catch((error) => error.name), "AbortError");

  for (const [last, reason] of [[`${REFUSAL}\n`, "forbidden"], ['{"mess', "no_answer"]]) {
    const broken = await new Commons({ fetch: async () => new Response(`{"message":"a"}\n\n${last}`) }).helloworld.stream();
    equal((await broken.next()).value?.message, "a");
    equal((await failure(broken.next())).reason, reason);
  }
}
