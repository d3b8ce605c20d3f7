// The endpoints, and the function `sync`, which copies one customer's state from Stripe.
//
// Stripe is always read inside a transaction that has read the customer's record first, and then writes it. Of two
// transactions that overlap, one therefore starts again, so an older answer never replaces a newer one.

import type { Row, ServerError, TypedTransaction } from "commons-client";
import type { Handlers } from "./commons.js";

type Customer = Row<"main/customers">;
type Price = Row<"main/prices">;
type Transaction = TypedTransaction<"main">;
type Form = Record<string, string>;

/** The fields of Stripe's objects that this package reads. */
export interface Subscription {
  id: string;
  status: string;
  trial_start: number | null;
  cancel_at: number | null;
  items: { data: Item[] };
  schedule?: Reference | null;
  pause_collection?: { behavior: string } | null;
  latest_invoice?: { status: string | null; billing_reason: string | null } | string | null;
}
export interface Item {
  id: string;
  price: { id: string; product: Reference };
  current_period_end: number;
}
type Reference = string | { id: string };
export interface StripeCustomer {
  id: string;
  metadata?: Record<string, string>;
}
export interface Session {
  id: string;
  status: string | null;
  url: string | null;
}

const STRIPE_VERSION = "2026-12-16.endive";
const FREE = "free";
const PAID = ["active", "trialing"];
const UNPAID = ["incomplete", "past_due", "unpaid", "paused"];
const ENDED = ["canceled", "incomplete_expired"];
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

export const SetPlan: Handlers["SetPlan"] = ({ id, name, price, trial_days = 0, entitlements }) =>
  commons.transaction("main", async (tx) => {
    if (id === FREE && price) throw new Refusal("free_plan_has_price", "The plan `free` cannot have a price.");
    const known = price && (await tx.get("prices", price));
    if (known && known.plan !== id) throw new Refusal("price_taken", `This price belongs to the plan ${known.plan}.`);
    tx.upsert("plans", id, { name, price, trial_days, entitlements }, { unset: price ? [] : ["price"] });
    if (price) tx.upsert("prices", price, { plan: id });
    return {};
  });

export const ListPlans: Handlers["ListPlans"] = async () => ({
  plans: (await commons.db.read({ table: "main/plans", limit: 1000 })).records,
});

export const Status: Handlers["Status"] = async (request, { user }) => {
  const customer = await readCustomer(userId(request, user));
  const plan = customer?.plan ?? FREE;
  const stored = (await commons.db.get({ table: "main/plans", id: plan }).catch(allowMissing))?.record;
  return {
    plan,
    status: customer?.status ?? "none",
    entitlements: stored?.entitlements ?? {},
    trial_available: !customer?.had_trial,
    period_end: customer?.period_end ?? undefined,
    cancel_at: customer?.cancel_at ?? undefined,
  };
};

export const Check: Handlers["Check"] = async ({ user, entitlement, amount = 1 }, context) => {
  const value = (await Status({ user }, context)).entitlements[entitlement];
  return { allowed: typeof value === "number" ? amount <= value : value === true };
};

/**
 * A session's URL is returned only once the session is stored, and it is stored only after its predecessor has ended
 * without leaving a subscription. A user therefore never knows two URLs that can be paid.
 */
export const Checkout: Handlers["Checkout"] = async (request, { user }) => {
  const id = userId(request, user);
  const plan = (await commons.db.get({ table: "main/plans", id: request.plan }).catch(allowMissing))?.record;
  const price = plan?.price;
  if (!price) throw new Refusal("unknown_plan", "No plan with this id is for sale.");
  await register(id);

  const url = await commons.transaction("main", async (tx) => {
    const customer = await tx.get("customers", id);
    if (!customer?.stripe_id || customer.forgotten) throw beingForgotten();
    const offer: Form = {
      mode: "subscription",
      customer: customer.stripe_id,
      "line_items[0][price]": price,
      "line_items[0][quantity]": "1",
      allow_promotion_codes: "true",
      success_url: request.return_url,
      cancel_url: request.return_url,
    };
    const withTrial = ({ had_trial }: Customer) =>
      had_trial || !plan.trial_days ? offer : { ...offer, "subscription_data[trial_period_days]": String(plan.trial_days) };

    const open = await openSession(customer);
    if (open && !isSubscribed(customer) && customer.offer === (await digest(withTrial(customer)))) return open.url;
    if (open) await expireSession(customer);

    const current = (await readStripe(tx, customer)).record;
    if (isSubscribed(current)) return save(tx, current);
    const parameters = withTrial(current);
    const session = await stripe<Session>("POST", "checkout/sessions", parameters, await idempotencyKey(customer, parameters));
    save(tx, { ...current, session: session.id, offer: await digest(parameters), session_end: fromNow(DAY_MS) });
    return session.url;
  });
  if (!url) throw new Refusal("already_subscribed", "Use the portal to change the subscription.");
  return { url };
};

export const Refresh: Handlers["Refresh"] = async (request, { user }) => {
  const id = userId(request, user);
  // Pages call this often, and Stripe allows few searches.
  if (!(await readCustomer(id))?.was_searched) await recover(id, { remembers: true });
  return refresh(id);
};

export const Cancel: Handlers["Cancel"] = async (request, { user }) => {
  const id = userId(request, user);
  await recover(id);
  const customer = await readCustomer(id);
  const ours = customer ? (await commons.transaction("main", (tx) => readStripe(tx, customer))).ours : [];
  if (ours.length === 0) throw notSubscribed();
  const running = ours.filter(({ subscription, renews, isUnpaid }) => isSubscribed(subscription) && (renews || isUnpaid));
  if (running.some(({ hasOtherProducts }) => hasOtherProducts)) {
    throw new Refusal("has_other_products", "The subscription also pays for another product. Use the portal to cancel it.");
  }
  for (const { subscription, isUnpaid } of running) {
    if (isUnpaid) await stripe("DELETE", `subscriptions/${subscription.id}`);
    else await stopRenewal(subscription);
  }
  return refresh(id);
};

export const Portal: Handlers["Portal"] = async (request, { user }) => {
  const id = userId(request, user);
  await recover(id);
  const record = await readCustomer(id);
  const customer = record?.stripe_id;
  if (!customer || !(await existsAtStripe(record))) throw notSubscribed();
  const { url } = await stripe<{ url: string }>("POST", "billing_portal/sessions", { customer, return_url: request.return_url });
  return { url };
};

export const WebhookUrl: Handlers["WebhookUrl"] = async () => ({
  url: (await commons.function.describe({ name: "webhook" })).function.url,
});

export const ForgetUser: Handlers["ForgetUser"] = async ({ user }) => {
  await commons.transaction("main", async (tx) => {
    // Even a user without a record may pay at Stripe: see `recover`.
    const customer = (await tx.get("customers", user)) ?? newCustomer(user);
    tx.upsert("customers", user, { ...customer, forgotten: true, check_at: fromNow(0) });
  });
  try {
    await recover(user);
    await refresh(user);
  } catch (error) {
    // Only the owner can put these right.
    if (["customer_missing", "has_other_products", "missing_permission"].some((reason) => isRefusal(error, reason))) throw error;
    console.warn("The deletion at Stripe will be tried again within an hour:", error);
  }
  return {};
};

export const Relink: Handlers["Relink"] = async ({ user, customer: stripe_id }) => {
  await commons.transaction("main", async (tx) => {
    const customer = (await tx.get("customers", user)) ?? newCustomer(user);
    if (customer.stripe_id === stripe_id) return;
    if (stripe_id) {
      const { count } = await commons.db.count({ table: "main/customers", query: "stripe_id == $stripe_id", params: { stripe_id } });
      const owner = (await getCustomer(stripe_id)).metadata?.user;
      if (count > 0 || (owner && owner !== user)) throw new Refusal("customer_taken", "This customer belongs to another user.");
    }
    try {
      if (await existsAtStripe(customer)) {
        if (await openSession(customer)) await expireSession(customer);
        if (isSubscribed((await readStripe(tx, customer)).record)) throw new Refusal("already_subscribed", "The present customer still has a subscription.");
        await unlinkAtStripe(customer);
      }
    } catch (error) {
      if (!isRefusal(error, "customer_missing")) throw error;
    }
    if (stripe_id) await stripe("POST", `customers/${stripe_id}`, { "metadata[user]": user });
    // The old nonce could make Stripe repeat its answer with the old customer.
    const link = { stripe_id, nonce: crypto.randomUUID(), session: null, subscription: null };
    tx.upsert("customers", user, { ...customer, ...link, check_at: fromNow(0) });
  });
  return refresh(user);
};

/** Takes a user's id, or the id of a customer at Stripe that no record has. */
export async function sync({ body }: { body: { user: string } | { stripe_id: string } }) {
  if ("user" in body) {
    await recover(body.user);
    return refresh(body.user);
  }
  const user = (await getCustomer(body.stripe_id)).metadata?.user;
  return user && (await recover(user, { candidate: body.stripe_id })) ? refresh(user) : {};
}

// The decision

/** Everything beside the subscriptions that the decision depends on. */
interface Facts {
  previous: Customer;
  prices: Price[];
  now: number;
  graceDays: number;
  keepsPlanWhilePaused: boolean;
}

/**
 * Decides which subscriptions are ours, what they entitle to, and whether they renew. It reads only its arguments, and no other
 * function interprets a subscription. `all` is ordered from the newest to the oldest.
 */
function decide(all: Subscription[], facts: Facts) {
  const { previous, prices } = facts;
  const judged = all.map((subscription) => judge(subscription, facts));
  // A subscription that has been moved to an unknown product keeps its plan. Records of earlier versions lack its id.
  const wasMoved = previous.subscription === undefined && previous.plan !== FREE && judged.every(({ items }) => items.length === 0);
  const ours = judged.filter(({ subscription, items }) => items.length > 0 || subscription.id === previous.subscription || wasMoved);
  const running = ours.filter(({ subscription }) => isSubscribed(subscription));
  // A customer has several only if somebody has added one in Stripe's dashboard.
  const entitling = running.filter(({ isEntitled }) => isEntitled);
  const current = entitling.find(({ isUnpaid }) => !isUnpaid) ?? entitling[0] ?? running.at(0);
  const record: Customer = {
    ...previous,
    plan: current?.isEntitled ? current.plan : FREE,
    status: (current ?? ours.at(0))?.subscription.status ?? "none",
    subscription: current?.subscription.id ?? previous.subscription ?? null,
    bought_plan: current?.plan ?? null,
    had_trial: previous.had_trial || ours.some(({ subscription }) => subscription.trial_start),
    period_end: fromSeconds(current?.periodEnd),
    cancel_at: fromSeconds(current?.subscription.cancel_at),
    grace_end: current?.graceEnd ?? null,
    prices_compared: hasUnknownPrice(all.filter(isSubscribed), prices) ? prices.length : null,
  };
  return { record, ours, buysOtherProducts: judged.some(({ subscription, hasOtherProducts }) => hasOtherProducts && isSubscribed(subscription)) };
}

/** The part of `decide` that concerns one subscription. */
function judge(subscription: Subscription, { previous, prices, now, graceDays, keepsPlanWhilePaused }: Facts) {
  const { status, cancel_at, latest_invoice, pause_collection } = subscription;
  const samePrice = ({ price }: Item) => prices.filter(({ id }) => id === price.id);
  const sameProduct = ({ price }: Item) => prices.filter(({ product }) => product && product === idOf(price.product));
  const items = subscription.items.data.filter((item) => samePrice(item).length > 0 || sameProduct(item).length > 0);
  const boughtPlan = previous.bought_plan ?? previous.plan;
  const similar = items.flatMap(sameProduct);
  const match = items.flatMap(samePrice).at(0) ?? similar.find(({ plan }) => plan === boughtPlan) ?? similar.at(0);

  // Stripe leaves a subscription active if its first bank debit fails, and while its collection is paused.
  const invoice = typeof latest_invoice === "object" ? latest_invoice : null;
  const wasNeverPaid = status === "active" && !pause_collection && invoice?.status === "void" && invoice.billing_reason === "subscription_create";
  const isPaused = status === "active" && Boolean(pause_collection && invoice) && invoice?.status !== "paid" && !keepsPlanWhilePaused;
  const isUnpaid = UNPAID.includes(status) || wasNeverPaid || isPaused;
  const graceEnd = status === "past_due" ? (previous.grace_end ?? new Date(now + graceDays * DAY_MS).toISOString()) : null;

  // A status that Stripe adds later changes nothing.
  let isEntitled = PAID.includes(status) || previous.plan !== FREE;
  if (isUnpaid) isEntitled = graceEnd !== null && Date.parse(graceEnd) > now;

  const periodEnd = (items.at(0) ?? subscription.items.data.at(0))?.current_period_end ?? 0;
  const renews = !cancel_at || cancel_at > periodEnd;
  const hasOtherProducts = items.length < subscription.items.data.length;
  return { subscription, items, plan: match?.plan ?? boughtPlan, isEntitled, isUnpaid, graceEnd, periodEnd, renews, hasOtherProducts };
}

const idOf = (reference: Reference) => (typeof reference === "object" ? reference.id : reference);
const hasUnknownPrice = (subscriptions: Subscription[], prices: Price[]) =>
  subscriptions.some(({ items }) => items.data.some(({ price }) => !prices.some(({ id }) => id === price.id)));

// Customers

const notSubscribed = () => new Refusal("not_subscribed", "This user has no subscription.");
const beingForgotten = () => new Refusal("being_forgotten", "This user is being deleted.");
const isRefusal = (error: unknown, reason: string) => error instanceof Refusal && "reason" in error && error.reason === reason;
const newCustomer = (id: string): Customer => ({ id, nonce: crypto.randomUUID(), plan: FREE, status: "none" });
const isSubscribed = ({ status }: { status: string }) => status !== "none" && !ENDED.includes(status);
const fromNow = (ms: number) => new Date(Date.now() + ms).toISOString();
const fromSeconds = (seconds?: number | null) => (seconds ? new Date(seconds * 1000).toISOString() : null);

async function digest(value: unknown) {
  const bytes = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(JSON.stringify(value)));
  return Array.from(new Uint8Array(bytes), (byte) => byte.toString(16).padStart(2, "0")).join("");
}

function userId(request: { user?: string }, caller: { id: string } | null): string {
  const id = request.user ?? caller?.id;
  if (!id) throw new Refusal("missing_user", "Name the user in `user`.");
  if (caller && id !== caller.id) throw new Refusal("not_allowed", "You cannot act for another user.");
  return id;
}

async function readCustomer(id: string): Promise<Customer | undefined> {
  const customer = (await commons.db.get({ table: "main/customers", id }).catch(allowMissing))?.record;
  return customer?.forgotten ? undefined : customer;
}

/** Lets `db.get` give `undefined` for a record that does not exist. */
function allowMissing(error: ServerError) {
  if (error.reason !== "not_found") throw error;
  return undefined;
}

/** Gives the user a record, and then a customer at Stripe. */
async function register(id: string) {
  await recover(id);
  await commons.transaction("main", async (tx) => {
    if (!(await tx.get("customers", id))) tx.create("customers", newCustomer(id));
  });
  await commons.transaction("main", async (tx) => {
    const customer = await tx.get("customers", id);
    if (!customer || customer.forgotten) throw beingForgotten();
    if (await existsAtStripe(customer)) return;
    const parameters = { "metadata[user]": id };
    const created = await stripe<{ id: string }>("POST", "customers", parameters, await idempotencyKey(customer, parameters));
    tx.update("customers", id, { stripe_id: created.id, session: null });
  });
}

/**
 * A restore loses the records of later customers, whom Stripe goes on billing. This links the user again to a customer who has
 * bought one of the plans, and returns whether it did. Without a `candidate`, it searches Stripe for one, and
 * `remembers` records a search that found nobody.
 */
function recover(id: string, { candidate, remembers }: { candidate?: string; remembers?: boolean } = {}) {
  return commons.transaction("main", async (tx) => {
    const customer = (await tx.get("customers", id)) ?? newCustomer(id);
    if (customer.stripe_id && (!candidate || candidate === customer.stripe_id)) return false;
    for (const stripe_id of candidate ? [candidate] : await searchCustomers(id)) {
      // Other installations and products may share the account at Stripe.
      if ((await readStripe(tx, { ...newCustomer(id), stripe_id })).ours.length === 0) continue;
      if (await existsAtStripe(customer)) {
        console.error(`The user ${id} has two customers at Stripe. ${customer.stripe_id} counts, so cancel the subscription of ${stripe_id}.`);
        return false;
      }
      tx.upsert("customers", id, { ...customer, stripe_id, session: null, check_at: fromNow(0) });
      return true;
    }
    if (remembers) tx.upsert("customers", id, { ...customer, was_searched: true });
    return false;
  });
}

async function refresh(id: string) {
  await commons.transaction("main", async (tx) => {
    const customer = await tx.get("customers", id);
    if (!customer) return;
    if (!customer.forgotten) return save(tx, (await readStripe(tx, customer)).record);
    if (await existsAtStripe(customer)) await forgetAtStripe(tx, customer);
    tx.delete("customers", id);
  });
  return {};
}

/** Deleting a customer ends all its subscriptions, so one who buys other products only loses ours. */
async function forgetAtStripe(tx: Transaction, customer: Customer) {
  if (await openSession(customer)) await expireSession(customer);
  const { ours, buysOtherProducts } = await readStripe(tx, customer);
  if (!buysOtherProducts) return stripe("DELETE", `customers/${customer.stripe_id}`);
  const running = ours.filter(({ subscription }) => isSubscribed(subscription));
  for (const { subscription, items, hasOtherProducts } of running) {
    if (!hasOtherProducts) await stripe("DELETE", `subscriptions/${subscription.id}`);
    else for (const item of items) await stripe("DELETE", `subscription_items/${item.id}`, { proration_behavior: "none" });
  }
  const moved = running.find(({ items }) => items.length === 0)?.subscription;
  if (moved) throw new Refusal("has_other_products", `No plan has the product of ${moved.id}. Cancel it at Stripe, or give its price to a plan.`);
  console.warn(`The customer ${customer.stripe_id} stays at Stripe, and goes on paying for other products.`);
  return unlinkAtStripe(customer);
}

/** Removes the user's id from the customer, so that `recover` does not link them again. */
function unlinkAtStripe({ stripe_id }: Customer) {
  return stripe("POST", `customers/${stripe_id}`, { "metadata[user]": "" });
}

/** Collects the facts, and returns the decision. */
async function readStripe(tx: Transaction, previous: Customer) {
  const { GRACE_DAYS, WHILE_PAUSED } = process.env;
  if (!(Number(GRACE_DAYS) >= 0)) throw new Error("GRACE_DAYS must be a number of days.");
  if (WHILE_PAUSED !== "keep" && WHILE_PAUSED !== FREE) throw new Error('WHILE_PAUSED must be "keep" or "free".');
  const all = await listSubscriptions(previous);
  const prices = all.length > 0 ? await readPrices() : [];
  for (const price of hasUnknownPrice(all, prices) ? prices.filter(({ product }) => !product) : []) {
    price.product = await getProduct(price.id);
    if (price.product) tx.update("prices", price.id, { product: price.product });
  }
  return decide(all, { previous, prices, now: Date.now(), graceDays: Number(GRACE_DAYS), keepsPlanWhilePaused: WHILE_PAUSED === "keep" });
}

async function readPrices(after?: string): Promise<Price[]> {
  const { records, cursor } = await commons.db.read({ table: "main/prices", limit: 1000, cursor: after });
  return cursor ? [...records, ...(await readPrices(cursor))] : records;
}

/** Stores the record, with the next time at which it may be out of date if webhooks are lost. */
function save(tx: Transaction, customer: Customer): undefined {
  const { id, period_end, cancel_at, grace_end, session_end } = customer;
  // A subscription can also change within a period, so it is checked at least once a week.
  const times = isSubscribed(customer) ? [period_end, cancel_at, grace_end, fromNow(7 * DAY_MS)] : [session_end];
  // A time that has only just passed is checked once more, because Stripe may not have acted on it yet.
  const recently = fromNow(-30 * MINUTE_MS);
  const check_at = times.filter((time) => time && time > recently).sort()[0] ?? null;
  tx.update("customers", id, { ...customer, check_at, revision: (customer.revision ?? 0) + 1 });
}

// Stripe

/** Stripe repeats even a failure under a key for a day, so the key changes every ten minutes. */
function idempotencyKey({ nonce, stripe_id, session }: Customer, parameters: Form) {
  return digest([nonce, stripe_id, session, parameters, Math.floor(Date.now() / (10 * MINUTE_MS))]);
}

const statusOf = (error: unknown) => (error as { status?: number }).status;

/** Without a permission, the plan cannot be decided. The refusal ends the transaction, so the stored plan stays. */
const missingPermission = (permission: string) =>
  new Refusal("missing_permission", `The owner must give STRIPE_KEY the permission to read ${permission} at Stripe.`);

/** Stripe still returns a deleted customer, so a 404 means that the key belongs to another account or mode. */
function getCustomer(id: string) {
  return stripe<StripeCustomer & { deleted?: true }>("GET", `customers/${id}`).catch((error) => {
    if (statusOf(error) !== 404) throw error;
    throw new Refusal("customer_missing", "Stripe does not know this customer. The owner must correct STRIPE_KEY or call Relink.");
  });
}

async function existsAtStripe({ stripe_id }: Customer) {
  return stripe_id ? !(await getCustomer(stripe_id)).deleted : false;
}

/** Returns the id of a price's product, unless Stripe lacks the price, which then belongs to no product. */
async function getProduct(price: string) {
  try {
    return idOf((await stripe<Item["price"]>("GET", `prices/${encodeURIComponent(price)}`)).product);
  } catch (error) {
    if (statusOf(error) === 403) throw missingPermission("Prices");
    if (statusOf(error) !== 404) throw error;
    return undefined;
  }
}

async function stopRenewal({ id, schedule }: Subscription) {
  // Stripe refuses to change the end of a subscription that a schedule manages.
  if (schedule) await stripe("POST", `subscription_schedules/${idOf(schedule)}/release`, { preserve_cancel_date: "true" });
  await stripe("POST", `subscriptions/${id}`, { cancel_at_period_end: "true" });
}

/** Returns the ids of the customers that name the user. The search ignores case, and Stripe refuses it in some countries. */
async function searchCustomers(user: string) {
  // An installation that is not connected to Stripe yet must still be able to forget users.
  if (!process.env.STRIPE_KEY) return [];
  try {
    const { data } = await stripe<{ data: StripeCustomer[] }>("GET", "customers/search", { query: `metadata["user"]:${JSON.stringify(user)}` });
    return data.filter(({ metadata }) => metadata?.user === user).map(({ id }) => id);
  } catch (error) {
    if (statusOf(error) === 429) throw new Refusal("stripe_busy", "Stripe is busy. Try again in a moment.", { retryAfterMs: 5000 });
    if (statusOf(error) !== 400) throw error;
    console.warn("Stripe refused a search for customers:", error);
    return [];
  }
}

/** Returns the customer's subscriptions, newest first. */
async function listSubscriptions(customer: Customer) {
  if (!customer.stripe_id || !(await existsAtStripe(customer))) return [];
  const filter = { customer: customer.stripe_id, status: "all", limit: "100", "expand[0]": "data.latest_invoice" };
  const { data } = await stripe<{ data: Subscription[] }>("GET", "subscriptions", filter).catch((error) => {
    throw statusOf(error) === 403 ? missingPermission("Subscriptions and Invoices") : error;
  });
  return data;
}

async function openSession(customer: Customer) {
  const session = customer.session ? await stripe<Session>("GET", `checkout/sessions/${customer.session}`) : null;
  return session?.status === "open" ? session : null;
}

async function expireSession(customer: Customer) {
  try {
    await stripe("POST", `checkout/sessions/${customer.session}/expire`);
  } catch (error) {
    // Stripe refuses if the session has been paid or has expired meanwhile.
    if (await openSession(customer)) throw error;
  }
}

/** Calls Stripe, and tries again after a temporary failure. A request without a key must be safe to repeat. */
async function stripe<Reply>(method: string, path: string, parameters: Form = {}, key?: string): Promise<Reply> {
  const { STRIPE_KEY, STRIPE_URL } = process.env;
  if (!STRIPE_KEY) throw new Error("Set STRIPE_KEY in the installation's env.");
  const headers = { Authorization: `Bearer ${STRIPE_KEY}`, "Stripe-Version": STRIPE_VERSION, ...(key && { "Idempotency-Key": key }) };
  const url = new URL(`/v1/${path}`, STRIPE_URL);
  const body = method === "POST" ? new URLSearchParams(parameters) : undefined;
  if (!body) url.search = new URLSearchParams(parameters).toString();

  for (let attempt = 1; ; attempt++) {
    let isTemporary = true;
    try {
      const response = await fetch(url, { method, headers, body, signal: AbortSignal.timeout(5000) });
      if (response.ok) return (await response.json()) as Reply;
      isTemporary = response.status >= 500 || [409, 429].includes(response.status);
      const message = `Stripe answered ${method} /v1/${path} with ${response.status}: ${await response.text()}`;
      throw Object.assign(new Error(message), { status: response.status });
    } catch (error) {
      if (!isTemporary || attempt === 4) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, 125 * 2 ** attempt));
  }
}
