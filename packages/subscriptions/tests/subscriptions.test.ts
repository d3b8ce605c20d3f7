import type { Test } from "commons-client";
import type { Session, StripeCustomer, Subscription } from "../api.js";

export const secrets = { stripe: "sk_test_1", webhook: "whsec_1" };
export const env = { STRIPE_KEY: "secret:stripe", STRIPE_WEBHOOK_SECRET: "secret:webhook", GRACE_DAYS: "0.125", WHILE_PAUSED: "free" };

type Form = Record<string, string>;
type Signing = { payload: string; secret: string; timestamp: number };

/** CI supplies these from Stripe's library. Without them, the tests need no npm. */
const library = globalThis as { signWebhook?: (signing: Signing) => Promise<string>; recordRequest?: (request: object) => void };

async function sign({ payload, secret, timestamp }: Signing) {
  if (library.signWebhook) return library.signWebhook({ payload, secret, timestamp });
  const utf8 = new TextEncoder();
  const key = await crypto.subtle.importKey("raw", utf8.encode(secret), { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
  const bytes = new Uint8Array(await crypto.subtle.sign("HMAC", key, utf8.encode(`${timestamp}.${payload}`)));
  return `t=${timestamp},v1=${Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
}

const return_url = "https://shop.example/account?a=1&b=2";
const now = () => Math.floor(Date.now() / 1000);

/** A mock of Stripe, whose billing periods last two hours. It collects its events, and the tests deliver them. */
class Stripe {
  customers: (StripeCustomer & { deleted?: true })[] = [];
  sessions: (Session & { form: Form })[] = [];
  subscriptions: (Subscription & { customer: string })[] = [];
  events: string[] = [];
  isDown = false;
  hasSearch = true;
  searches = 0;
  /** The status with which each URL that contains a text is refused. */
  refusals = new Map<string, number>();
  /** Runs once for a route, after its answer is decided and before it is sent. */
  meanwhile = new Map<string, () => unknown>();
  #answers = new Map<string, string | undefined>();

  async answer(request: Request) {
    if (this.isDown) return new Response("down", { status: 503 });
    if (request.headers.get("Authorization") !== `Bearer ${secrets.stripe}`) return new Response("wrong key", { status: 401 });
    const url = new URL(request.url);
    const form = Object.fromEntries(request.method === "POST" ? await request.formData() : url.searchParams) as Form;
    const id = url.pathname.match(/[a-z]+_\d+|price_\w+/)?.[0] ?? "ID";
    const route = `${request.method} ${url.pathname.replace(id, "ID")}`;
    library.recordRequest?.({ route, version: request.headers.get("Stripe-Version"), form });
    for (const [text, status] of this.refusals) if (request.url.includes(text)) return new Response("refused", { status });

    const key = request.headers.get("Idempotency-Key") ?? crypto.randomUUID();
    if (!this.#answers.has(key)) this.#answers.set(key, JSON.stringify(this.#run(route, id, form)));
    const work = this.meanwhile.get(route);
    this.meanwhile.delete(route);
    await work?.();
    const body = this.#answers.get(key);
    return new Response(body ?? "invalid request", { status: body ? 200 : 400 });
  }

  #run(route: string, id: string, form: Form) {
    const find = <Item extends { id: string }>(items: Item[]) => items.find((item) => item.id === id)!;
    switch (route) {
      case "POST /v1/customers":
        this.customers.push({ id: `cus_${this.customers.length}`, metadata: { user: form["metadata[user]"] } });
        return this.customers.at(-1);
      case "GET /v1/customers/search": {
        this.searches++;
        const user: string = JSON.parse(form.query.replace('metadata["user"]:', "")).toLowerCase();
        return this.hasSearch ? { data: this.customers.filter((one) => one.metadata?.user.toLowerCase() === user) } : undefined;
      }
      case "GET /v1/customers/ID":
        return find(this.customers);
      case "POST /v1/customers/ID":
        return Object.assign(find(this.customers), { metadata: form["metadata[user]"] ? { user: form["metadata[user]"] } : undefined });
      case "GET /v1/prices/ID":
        return items(id).data[0].price;
      case "DELETE /v1/customers/ID":
        return find(this.customers).deleted ? undefined : this.deleteCustomer(id);
      case "POST /v1/checkout/sessions":
        id = `cs_${this.sessions.length}`;
        this.sessions.push({ id, status: "open", url: `https://checkout.example/${id}`, form });
        return find(this.sessions);
      case "GET /v1/checkout/sessions/ID":
        return find(this.sessions);
      case "POST /v1/checkout/sessions/ID/expire":
        return find(this.sessions).status === "open" ? Object.assign(find(this.sessions), { status: "expired", url: null }) : undefined;
      case "GET /v1/subscriptions": {
        const found = this.subscriptions.filter((one) => one.customer === form.customer && (form.status === "all" || one.status !== "canceled"));
        return { data: form["expand[0]"] === "data.latest_invoice" ? found : found.map((one) => ({ ...one, latest_invoice: "in_1" })) };
      }
      case "POST /v1/subscriptions/ID": {
        const one = find(this.subscriptions);
        return one.schedule ? undefined : this.change({ cancel_at: form.cancel_at_period_end ? one.items.data[0].current_period_end : null }, one);
      }
      case "DELETE /v1/subscriptions/ID":
        return find(this.subscriptions).status === "canceled" ? undefined : this.change({ status: "canceled" }, find(this.subscriptions));
      case "DELETE /v1/subscription_items/ID": {
        const one = this.subscriptions.find(({ items }) => find(items.data))!;
        return this.change({ items: { data: one.items.data.filter((item) => item.id !== id) } }, one);
      }
      case "POST /v1/subscription_schedules/ID/release":
        return this.change({ schedule: null }, this.subscriptions.find(({ schedule }) => schedule === id));
      case "POST /v1/billing_portal/sessions":
        return { url: `https://portal.example/${form.customer}` };
    }
    throw new Error(`the mock has no route ${route}`);
  }

  /** Pays on a checkout page, and says whether that was possible. */
  pay(url: string) {
    const session = this.sessions.find((one) => one.url === url);
    if (!session) return false;
    Object.assign(session, { status: "complete", url: null });
    const hasTrial = "subscription_data[trial_period_days]" in session.form;
    this.subscriptions.unshift({
      id: `sub_${this.subscriptions.length}`,
      customer: session.form.customer,
      status: "incomplete",
      trial_start: hasTrial ? now() : null,
      cancel_at: null,
      items: items(session.form["line_items[0][price]"]),
    });
    this.change({});
    this.change({ status: hasTrial ? "trialing" : "active" });
    return true;
  }

  change(fields: Partial<Subscription>, subscription = this.subscriptions[0]) {
    const object = { object: "subscription", description: "Crème brûlée", ...Object.assign(subscription, fields) };
    const event = { id: `evt_${this.events.length}`, type: "customer.subscription.updated", created: now(), data: { object } };
    this.events.push(JSON.stringify(event, null, 2));
    return subscription;
  }

  deleteCustomer(id: string) {
    for (const one of this.subscriptions) if (one.customer === id) this.change({ status: "canceled" }, one);
    return Object.assign(this.customers.find((one) => one.id === id)!, { deleted: true, metadata: undefined });
  }
}

let itemCount = 0;
/** The prices `price_max` and `price_max_2028` both belong to the product `prod_max`. */
const items = (...prices: string[]) => ({
  data: prices.map((id) => ({ id: `si_${itemCount++}`, price: { id, product: `prod_${id.split("_")[1]}` }, current_period_end: now() + 7200 })),
});

async function open(t: Test) {
  const stripe = new Stripe();
  t.onFetch("https://api.stripe.com/", (request) => stripe.answer(request));
  const owner = t.owner.service("under-test");
  const ann = t.as(await t.createUser("ann")).service("under-test");
  const webhook = await t.withoutFaults(async () => {
    await owner.setPlan({ id: "free", name: "Free", entitlements: { projects: 1 } });
    await owner.setPlan({ id: "pro", name: "Pro", price: "price_pro", trial_days: 14, entitlements: { projects: 5, export: true } });
    await owner.setPlan({ id: "max", name: "Max", price: "price_max", entitlements: { projects: 50 } });
    return new URL((await owner.webhookUrl()).url).pathname;
  });

  /** Repeats what has failed because of an outage, as a person or Stripe would. */
  async function persist<T>(call: () => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await call();
      } catch (error) {
        if (attempt === 5 || !((error as { code: number }).code >= 500)) throw error;
        await t.sleep("10s");
      }
    }
  }
  const post = (body: string, signature: string) => t.fetch(webhook, { method: "POST", body, headers: { "Stripe-Signature": signature } });
  const deliver = (payload = stripe.events.at(-1)!) =>
    persist(async () => {
      const { status } = await post(payload, await sign({ payload, secret: secrets.webhook, timestamp: now() }));
      if (status !== 200) throw Object.assign(new Error(`the webhook answered ${status}`), { code: status });
    });
  const checkout = async (plan: string, client = ann) => (await persist(() => client.checkout({ plan, return_url }))).url;
  const state = () => persist(() => ann.status()).then(({ plan, status }) => `${plan} ${status}`);
  return { stripe, owner, ann, persist, post, deliver, checkout, state };
}

export async function webhooksMayComeTwiceLateAndOutOfOrder(t: Test) {
  const { stripe, deliver, checkout, state } = await open(t);
  // All these events have the same second.
  stripe.pay(await t.withoutFaults(() => checkout("pro")));
  stripe.change({ status: "active", items: items("price_max") });
  const early = [...stripe.events];
  await Promise.all([...early, early[1]].reverse().map((event) => deliver(event)));
  t.equal(await state(), "max active");

  // An answer that says "active" is overtaken by the cancellation and its webhook.
  let overtaking;
  stripe.meanwhile.set("GET /v1/subscriptions", () => {
    stripe.change({ status: "canceled" });
    return (overtaking = deliver());
  });
  await deliver(early[2]);
  await overtaking;
  t.equal(await state(), "free canceled");

  await deliver(early[1]);
  await t.advance("5m");
  const { events } = await t.owner.event.read({ topic: "under-test.changed" });
  t.equal(events.map(({ message }) => message), [
    { user: "ann", plan: "max", status: "active", previous_plan: "free", previous_status: "none" },
    { user: "ann", plan: "free", status: "canceled", previous_plan: "max", previous_status: "active" },
  ]);
}

export async function ofManyCheckoutsOnlyOneCanBePaid(t: Test) {
  const { stripe, checkout } = await open(t);
  const urls = await Promise.all(["pro", "pro", "max"].map((plan) => checkout(plan)));
  t.equal(urls.filter((url) => stripe.pay(url)).length, 1);
  // No webhook has arrived yet.
  await t.rejects(checkout("max"), "already_subscribed");
}

export async function aPaymentDuringACheckoutCountsAndThereIsOneTrial(t: Test) {
  const { stripe, ann, persist, checkout, state } = await open(t);
  const url = await checkout("pro");
  t.equal(await checkout("pro"), url);
  stripe.meanwhile.set("GET /v1/checkout/sessions/ID", () => stripe.pay(url));
  await t.rejects(checkout("max"), "already_subscribed");
  t.equal(await state(), "pro trialing");

  // The trial stays used even if Stripe no longer knows of it.
  stripe.deleteCustomer(stripe.subscriptions[0].customer);
  stripe.pay(await checkout("pro"));
  await persist(() => ann.refresh());
  t.equal(await state(), "pro active");

  // So does a trial of which no webhook has told.
  const bob = t.as(await t.createUser("bob")).service("under-test");
  stripe.pay(await checkout("pro", bob));
  stripe.change({ status: "canceled" });
  stripe.pay(await checkout("pro", bob));
  t.equal(stripe.subscriptions[0].status, "active");
}

export async function gracePeriodsAndCancellationsEndWithoutAWebhook(t: Test) {
  const { stripe, ann, persist, deliver, checkout, state } = await open(t);
  stripe.pay(await checkout("max"));
  stripe.change({ status: "past_due" });
  await deliver();
  await t.advance("2h30m");
  t.equal(await state(), "max past_due");
  await t.advance("5h");
  t.equal(await state(), "free past_due");
  await persist(() => ann.cancel());
  t.equal(await state(), "free canceled");

  stripe.pay(await checkout("max"));
  await persist(() => ann.cancel());
  const { plan, cancel_at, period_end } = await persist(() => ann.status());
  t.ok(plan === "max" && cancel_at && cancel_at === period_end, "the plan lasts until the end of the period");
  await t.advance("2h");
  stripe.change({ status: "canceled" });
  await t.advance("4h");
  t.equal(await state(), "free canceled");
}

export async function aForgottenUserStopsPayingEvenIfStripeWasDown(t: Test) {
  const { stripe, owner, persist, deliver, checkout, state } = await open(t);
  const unpaid = await persist(() => owner.checkout({ user: "bob", plan: "max", return_url }));
  stripe.pay(await checkout("max"));
  await deliver();

  stripe.isDown = true;
  for (const user of ["ann", "bob", "nobody"]) await persist(() => owner.forgetUser({ user }));
  t.equal(await state(), "free none");
  await t.rejects(checkout("max"), "being_forgotten");
  await t.advance("1h");
  stripe.isDown = false;
  await t.advance("4h");

  await deliver(stripe.events[1]);
  t.equal([stripe.subscriptions[0].status, stripe.pay(unpaid.url)], ["canceled", false]);
  t.equal((await t.owner.service("under-test.db").count({ table: "main/customers" })).count, 0);
}

export async function aCustomerThatARestoreHasLostIsFoundAgain(t: Test) {
  const { stripe, owner, ann, persist, deliver, checkout, state } = await open(t);
  const restore = () => t.withoutFaults(() => t.owner.service("under-test.db").delete({ table: "main/customers", id: "ann" }));
  stripe.pay(await t.withoutFaults(() => checkout("pro")));
  await restore();
  await t.rejects(checkout("pro"), "already_subscribed");
  await restore();
  await persist(() => ann.cancel());
  t.ok(stripe.subscriptions[0].cancel_at, "the subscription does not renew");

  await restore();
  stripe.hasSearch = false;
  await persist(() => ann.refresh());
  await deliver();
  t.equal(await state(), "pro trialing");

  // Neither another user whose id differs only in case nor a customer of another product is taken over.
  await restore();
  stripe.hasSearch = true;
  await t.rejects(persist(() => owner.portal({ user: "Ann", return_url })), "not_subscribed");
  stripe.change({ items: items("price_other") });
  await deliver();
  t.equal(await state(), "free none");

  stripe.change({ items: items("price_pro_2028") });
  await t.withoutFaults(() => owner.forgetUser({ user: "ann" }));
  t.equal(stripe.subscriptions.map(({ status }) => status), ["canceled"]);
}

export const onlySignedEventsGiveEntitlements = (t: Test) =>
  t.withoutFaults(async () => {
    const { stripe, owner, ann, post, checkout } = await open(t);
    const questions = [["export", 1], ["projects", 1], ["projects", 5], ["projects", 6], ["constructor", 1]] as const;
    const allowed = () => Promise.all(questions.map(async ([entitlement, amount]) => (await ann.check({ entitlement, amount })).allowed));
    stripe.pay(await checkout("pro"));
    // Ann keeps her plan when its price changes.
    await owner.setPlan({ id: "pro", name: "Pro", price: "price_new", entitlements: { projects: 5, export: true } });

    const right = { payload: stripe.events[1], secret: secrets.webhook, timestamp: now() };
    const wrong = [{ secret: "whsec_2" }, { payload: "{}" }, { timestamp: now() - 301 }].map((change) => sign({ ...right, ...change }));
    for (const signature of ["", `t=${now()},v1=`, ...wrong]) t.equal((await post(right.payload, await signature)).status, 400);
    t.equal(await allowed(), [false, true, false, false, false]);
    t.equal((await post(right.payload, `v1=${"0".repeat(64)},${await sign(right)}`)).status, 200);
    t.equal(await allowed(), [true, true, true, false, false]);

    t.equal((await ann.listPlans()).plans.map(({ id }) => id), ["free", "pro", "max"]);
    t.equal(await ann.portal({ return_url }), { url: "https://portal.example/cus_0" });
    await t.rejects(ann.portal({ user: "bob", return_url }), "not_allowed");
    await t.rejects(owner.cancel({ user: "bob" }), "not_subscribed");
    await t.rejects(owner.status(), "missing_user");
    await t.rejects(checkout("free"), "unknown_plan");
    await t.rejects(owner.setPlan({ id: "max", name: "Max", price: "price_pro", entitlements: {} }), "price_taken");
    const closed = await t.together([ann.forgetUser({ user: "ann" }), ann.setPlan({ id: "free", name: "Mine", entitlements: {} })]);
    t.equal(closed.map(({ error }) => error?.code), [403, 403]);
  });

type Change = Partial<Subscription>;
const invoice = (status: string, billing_reason = "subscription_cycle") => ({ latest_invoice: { status, billing_reason } });
const paused = { pause_collection: { behavior: "void" } };

/**
 * What is done to a paid subscription of the plan `max`, the plan and the status that follow, and what `Cancel` then does.
 * `beside` adds a newer subscription, which must stay as it is.
 */
const dashboardActions = (): [action: string, change: Change & { beside?: Change }, state: string, cancellation: string][] => [
  ["sell another product", { beside: { items: items("price_other"), trial_start: now() } }, "max active", "ends with the period"],
  ["sell only another product", { status: "canceled", beside: { items: items("price_other") } }, "free canceled", "ended"],
  ["add another product as an item", { items: items("price_other", "price_max") }, "max active", "has_other_products"],
  ["raise the price", { items: items("price_max_2028") }, "max active", "ends with the period"],
  ["move to a new price of another plan", { items: items("price_pro_2028") }, "pro active", "ends with the period"],
  ["move to an unknown product", { items: items("price_other") }, "max active", "has_other_products"],
  ["cancel in a year", { cancel_at: now() + 365 * 86_400 }, "max active", "ends with the period"],
  ["cancel before the period ends", { cancel_at: now() + 3600 }, "max active", "ends earlier"],
  ["schedule a downgrade", { schedule: "sched_1" }, "max active", "ends with the period"],
  ["pause collection in a paid period", { ...paused, ...invoice("paid") }, "max active", "ends with the period"],
  ["pause collection beyond it", { ...paused, ...invoice("void") }, "free active", "ended"],
  ["pause the subscription", { status: "paused" }, "free paused", "ended"],
  ["wait for the first bank debit", invoice("open", "subscription_create"), "max active", "ends with the period"],
  ["lose the first bank debit", invoice("void", "subscription_create"), "free active", "ended"],
  ["waive an invoice", invoice("void"), "max active", "ends with the period"],
  ["give up collecting", { status: "unpaid" }, "free unpaid", "ended"],
  ["use a status of the future", { status: "under_review" }, "max under_review", "ends with the period"],
];

function endOf({ status, cancel_at, items }: Subscription) {
  if (status === "canceled") return "ended";
  if (!cancel_at || cancel_at > items.data[0].current_period_end) return "renews";
  return cancel_at === items.data[0].current_period_end ? "ends with the period" : "ends earlier";
}

export const actionsInTheDashboardNeitherDowngradeAPayerNorTouchAnotherProduct = (t: Test) =>
  t.withoutFaults(async () => {
    const { stripe, owner } = await open(t);
    const billed = (product: string) =>
      stripe.subscriptions.filter((one) => one.status !== "canceled" && one.items.data.some(({ price }) => price.product === product)).map(endOf);
    for (const [user, { beside, ...change }, state, cancellation] of dashboardActions()) {
      stripe.pay((await owner.checkout({ user, plan: "max", return_url })).url);
      await owner.refresh({ user });
      const [ours] = stripe.subscriptions;
      if (beside) stripe.subscriptions.unshift({ ...ours, id: `sub_${stripe.subscriptions.length}`, ...beside });
      stripe.change(change, ours);
      const others = billed("prod_other");

      await owner.refresh({ user });
      const { plan, status, trial_available } = await owner.status({ user });
      const cancelled = await owner.cancel({ user }).then(() => endOf(ours), (error) => error.reason);
      t.equal([user, `${plan} ${status}`, trial_available, cancelled], [user, state, true, cancellation]);
      const wasMoved = user === "move to an unknown product";
      await (wasMoved ? t.rejects(owner.forgetUser({ user }), "has_other_products") : owner.forgetUser({ user }));
      t.equal([user, billed("prod_max"), billed("prod_pro"), billed("prod_other")], [user, [], [], others]);
      if (wasMoved) {
        stripe.change({ status: "canceled" }, ours);
        await owner.forgetUser({ user });
      }
    }
    t.equal(stripe.customers.filter(({ metadata }) => metadata), []);
  });

export const aNewPriceAppliesAfterSetPlan = (t: Test) =>
  t.withoutFaults(async () => {
    const { stripe, owner, deliver, checkout, state } = await open(t);
    stripe.pay(await checkout("max"));
    await deliver();
    stripe.change({ items: items("price_team") });
    await deliver();
    t.equal(await state(), "max active");
    await owner.setPlan({ id: "team", name: "Team", price: "price_team", entitlements: {} });
    await t.advance("61m");
    t.equal(await state(), "team active");
  });

export const aKeyWithoutAPermissionChangesNoPlan = (t: Test) =>
  t.withoutFaults(async () => {
    const { stripe, owner } = await open(t);
    const rows: [refused: string, permission: string, change: Change, plan: string][] = [
      ["/prices/", "Prices", { items: items("price_pro_2028") }, "pro"],
      ["latest_invoice", "Invoices", invoice("void", "subscription_create"), "free"],
    ];
    for (const [refused, user, change, plan] of rows) {
      stripe.pay((await owner.checkout({ user, plan: "max", return_url })).url);
      await owner.refresh({ user });
      stripe.change(change);
      stripe.refusals.set(refused, 403);
      for (const call of [() => owner.refresh({ user }), () => owner.cancel({ user })]) {
        const { message } = await t.rejects(call(), "missing_permission");
        t.ok(message.includes(user), message);
      }
      t.equal((await owner.status({ user })).plan, "max");
      stripe.refusals.clear();
      await owner.refresh({ user });
      t.equal((await owner.status({ user })).plan, plan);
    }
  });

export const aCustomerThatStripeLacksIsReportedAndCanBeLinkedAgain = (t: Test) =>
  t.withoutFaults(async () => {
    const { stripe, owner, ann, deliver, checkout, state } = await open(t);
    stripe.pay(await checkout("max"));
    await deliver();
    await t.rejects(owner.relink({ user: "ann", customer: null }), "already_subscribed");
    await t.rejects(owner.relink({ user: "bob", customer: "cus_0" }), "customer_taken");
    stripe.refusals.set("cus_0", 404);
    for (const call of [() => checkout("pro"), () => ann.cancel(), () => ann.refresh(), () => ann.portal({ return_url })]) {
      await t.rejects(call(), "customer_missing");
    }
    t.equal(await state(), "max active");

    stripe.customers.push({ id: "cus_1" });
    stripe.change({ items: items("price_pro") }).customer = "cus_1";
    await owner.relink({ user: "ann", customer: "cus_1" });
    t.equal(await state(), "pro active");

    stripe.refusals.set("cus_1", 404);
    await t.rejects(owner.forgetUser({ user: "ann" }), "customer_missing");
    await owner.relink({ user: "ann", customer: null });
    t.equal((await t.owner.service("under-test.db").count({ table: "main/customers" })).count, 0);
  });

export const refreshSearchesOnceForEachUser = (t: Test) =>
  t.withoutFaults(async () => {
    const { stripe, ann, checkout } = await open(t);
    stripe.refusals.set("/search", 429);
    await t.rejects(checkout("max"), "stripe_busy");
    stripe.refusals.clear();
    for (let round = 0; round < 3; round++) await ann.refresh();
    t.equal(stripe.searches, 1);
  });

export async function aScheduledSubscriptionEndsAndItsCustomerStaysUnlinked(t: Test) {
  const { stripe, owner, ann, persist, deliver, checkout } = await open(t);
  stripe.pay(await t.withoutFaults(() => checkout("max")));
  stripe.change({ schedule: "sched_1", items: items("price_max_2028") });
  await persist(() => ann.cancel());
  t.equal(stripe.subscriptions.map(endOf), ["ends with the period"]);

  stripe.change({ status: "canceled" });
  await persist(() => owner.relink({ user: "ann", customer: null }));
  await deliver();
  await t.rejects(persist(() => ann.portal({ return_url })), "not_subscribed");
}
