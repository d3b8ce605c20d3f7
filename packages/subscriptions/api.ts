// The endpoints, and the function `sync`, which copies one customer's state from Stripe.
//
// Stripe is always read inside a transaction that has read the customer's record first, and then writes it. Of two
// transactions that overlap, one therefore starts again, so an older answer never replaces a newer one.

import type { Row, ServerError, TypedTransaction } from "commons-client";
import type { Handlers } from "./commons.js";

type Customer = Row<"main/customers">;
type Transaction = TypedTransaction<"main">;
type Form = Record<string, string>;

/** The fields of Stripe's objects that this package reads. */
export interface Subscription {
  id: string;
  status: string;
  trial_start: number | null;
  cancel_at: number | null;
  items: { data: { price: { id: string }; current_period_end: number }[] };
}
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

    const current = await withSubscriptions(tx, customer);
    if (isSubscribed(current)) return save(tx, current);
    const parameters = withTrial(current);
    const session = await stripe<Session>("POST", "checkout/sessions", parameters, await idempotencyKey(customer, parameters));
    save(tx, { ...current, session: session.id, offer: await digest(parameters), session_end: fromNow(DAY_MS) });
    return session.url;
  });
  if (!url) throw new Refusal("already_subscribed", "Use the portal to change the subscription.");
  return { url };
};

export const Refresh: Handlers["Refresh"] = (request, { user }) => refresh(userId(request, user));

export const Cancel: Handlers["Cancel"] = async (request, { user }) => {
  const id = userId(request, user);
  await recover(id);
  const subscriptions = await listSubscriptions(await readCustomer(id));
  if (subscriptions.length === 0) throw notSubscribed();
  for (const { id, status, cancel_at } of subscriptions.filter(isSubscribed)) {
    if (!PAID.includes(status)) await stripe("DELETE", `subscriptions/${id}`);
    else if (!cancel_at) await stripe("POST", `subscriptions/${id}`, { cancel_at_period_end: "true" });
  }
  return refresh(id);
};

export const Portal: Handlers["Portal"] = async (request, { user }) => {
  const id = userId(request, user);
  await recover(id);
  const customer = (await readCustomer(id))?.stripe_id;
  if (!customer) throw notSubscribed();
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
  await refresh(user).catch((error) => console.warn("The deletion at Stripe will be tried again within an hour:", error));
  return {};
};

/** Takes a user's id, or the id of a customer at Stripe that no record has. */
export async function sync({ body }: { body: { user: string } | { stripe_id: string } }) {
  if ("user" in body) return refresh(body.user);
  const user = (await stripe<StripeCustomer>("GET", `customers/${body.stripe_id}`)).metadata?.user;
  return user && (await recover(user, body.stripe_id)) ? refresh(user) : {};
}

// Customers

const notSubscribed = () => new Refusal("not_subscribed", "This user has no subscription.");
const beingForgotten = () => new Refusal("being_forgotten", "This user is being deleted.");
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
 * bought one of the plans, and returns whether it did. Without a `candidate`, it searches Stripe for one.
 */
function recover(id: string, candidate?: string) {
  return commons.transaction("main", async (tx) => {
    const customer = (await tx.get("customers", id)) ?? newCustomer(id);
    if (customer.stripe_id && (!candidate || candidate === customer.stripe_id)) return false;
    for (const stripe_id of candidate ? [candidate] : await searchCustomers(id)) {
      const items = (await listSubscriptions({ ...customer, stripe_id })).flatMap(({ items }) => items.data);
      // Other installations and products may share the account at Stripe.
      if (!(await knownPrice(tx, items))) continue;
      if (await existsAtStripe(customer)) {
        console.error(`The user ${id} has two customers at Stripe. ${customer.stripe_id} counts, so cancel the subscription of ${stripe_id}.`);
        return false;
      }
      tx.upsert("customers", id, { ...customer, stripe_id, session: null, check_at: fromNow(0) });
      return true;
    }
    return false;
  });
}

async function refresh(id: string) {
  await recover(id);
  await commons.transaction("main", async (tx) => {
    const customer = await tx.get("customers", id);
    if (!customer) return;
    if (!customer.forgotten) return save(tx, await withSubscriptions(tx, customer));
    if (await openSession(customer)) await expireSession(customer);
    if (await existsAtStripe(customer)) await stripe("DELETE", `customers/${customer.stripe_id}`);
    tx.delete("customers", id);
  });
  return {};
}

/** Returns the record with the state that Stripe has now. */
async function withSubscriptions(tx: Transaction, customer: Customer): Promise<Customer> {
  const all = await listSubscriptions(customer);
  // A customer has several only if somebody has added one in Stripe's dashboard.
  const current = all.find(({ status }) => PAID.includes(status)) ?? all.find(isSubscribed);
  const status = (current ?? all[0])?.status ?? "none";
  const items = current?.items.data ?? [];
  const known = await knownPrice(tx, items);
  if (current && !known) console.error(`No plan has a price of the subscription ${current.id}. Call SetPlan, and then Refresh.`);

  const graceDays = Number(process.env.GRACE_DAYS);
  if (!(graceDays >= 0)) throw new Error("GRACE_DAYS must be a number of days.");
  const grace_end = status === "past_due" ? (customer.grace_end ?? fromNow(graceDays * DAY_MS)) : null;
  const isEntitled = grace_end ? grace_end > fromNow(0) : PAID.includes(status);
  return {
    ...customer,
    plan: isEntitled && known ? known.plan : FREE,
    status,
    had_trial: customer.had_trial || all.some(({ trial_start }) => trial_start),
    period_end: fromSeconds(items[0]?.current_period_end),
    cancel_at: fromSeconds(current?.cancel_at),
    grace_end,
  };
}

async function knownPrice(tx: Transaction, items: Subscription["items"]["data"]) {
  return (await Promise.all(items.map(({ price }) => tx.get("prices", price.id)))).find(Boolean);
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

async function existsAtStripe({ stripe_id }: Customer) {
  return Boolean(stripe_id) && !(await stripe<{ deleted?: true }>("GET", `customers/${stripe_id}`)).deleted;
}

/** Returns the ids of the customers that name the user. The search ignores case, and Stripe refuses it in some countries. */
async function searchCustomers(user: string) {
  // An installation that is not connected to Stripe yet must still be able to forget users.
  if (!process.env.STRIPE_KEY) return [];
  try {
    const { data } = await stripe<{ data: StripeCustomer[] }>("GET", "customers/search", { query: `metadata["user"]:${JSON.stringify(user)}` });
    return data.filter(({ metadata }) => metadata?.user === user).map(({ id }) => id);
  } catch (error) {
    if ((error as { status?: number }).status !== 400) throw error;
    console.warn("Stripe refused a search for customers:", error);
    return [];
  }
}

/** Returns the customer's subscriptions, newest first. */
async function listSubscriptions(customer?: Customer) {
  if (!customer?.stripe_id || !(await existsAtStripe(customer))) return [];
  const filter = { customer: customer.stripe_id, status: "all", limit: "100" };
  return (await stripe<{ data: Subscription[] }>("GET", "subscriptions", filter)).data;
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
