// The page of one lot. The actors in auction.js, and not this code, decide what a user may do.

/** @typedef {{ status: string, title: string, closes: number, high: number, leaderName: string }} Lot */

// `commons push` adds this module to the site.
const { commons } = await import(new URL("commons.js", import.meta.url).href);
const lot = commons.actor("Auction", new URLSearchParams(location.search).get("lot") ?? "vase");

/** @type {Record<string, string>} */
const STATUSES = { new: "Not open yet", paying: "Waiting for the payment", sold: "Sold", unpaid: "Not paid", unsold: "Not sold" };
/** @type {(selector: string) => any} */
const $ = (selector) => document.querySelector(selector);
let watching = new AbortController();

/** @param {Error & { reason?: string }} error */
function report(error) {
  if (error.name !== "AbortError" && error.reason !== "signed_out") $("#error").textContent = error.message;
}

/** @param {Lot} state */
function showLot({ status, title, closes, high, leaderName }) {
  $("h1").textContent = title || "Auction";
  $("#high").textContent = high ? `${high} by ${leaderName}` : "No bids";
  $("#status").textContent = STATUSES[status] ?? `Closes at ${new Date(closes).toLocaleTimeString()}`;
  $("#bid").hidden = status !== "open";
}

/** @param {AbortSignal} signal */
async function watchLot(signal) {
  // The stream is live before the state is read, so no change is missed. It resumes by itself on another node.
  const room = await lot.watch({ presence: true, signal });
  showLot(await lot.view());
  $("#bid").oninput = () => room.signal("typing").catch(report);
  for await (const { type, data } of room) {
    if (type === "event") showLot(data);
    const others = new Set([...room.peers.values()].map(({ user }) => user)).size;
    $("#people").textContent = type === "signal" ? "Somebody is typing a bid" : `Others here: ${others}`;
  }
}

/** @type {(id: string, signal: AbortSignal) => Promise<void>} */
async function watchNotices(id, signal) {
  const bidder = commons.actor("Bidder", id);
  await bidder.join();
  for await (const { type, data } of bidder.watch({ after: 0, signal })) {
    if (type !== "event") continue;
    $("#notices").prepend(Object.assign(document.createElement("li"), { textContent: data }));
    $("#balance").textContent = (await commons.wallet.balance({ id })).balance;
  }
}

/** Starts again as whoever is signed in now. */
function start() {
  const { user } = commons.auth;
  $("#sign-in").hidden = Boolean(user);
  $("#lot").hidden = !user;
  $("#notices").replaceChildren();
  watching.abort();
  watching = new AbortController();
  if (user) Promise.all([watchLot(watching.signal), watchNotices(user.id, watching.signal)]).catch(report);
}

/** @type {(form: HTMLFormElement, action: (fields: Record<string, unknown>, button: string) => Promise<unknown>) => void} */
function onSubmit(form, action) {
  form.onsubmit = async (event) => {
    event.preventDefault();
    $("#error").textContent = "";
    form.inert = true;
    const button = event.submitter?.getAttribute("value") ?? "";
    await action(Object.fromEntries(new FormData(form)), button).then(() => form.reset(), report);
    form.inert = false;
  };
}

onSubmit($("#sign-in"), (fields, method) => commons.auth[method](fields));
onSubmit($("#bid"), ({ amount }) => lot.bid({ amount: Number(amount) }));
$("#sign-out").onclick = () => commons.auth.signOut().catch(report);
commons.auth.onChange(start);
start();

// This tells type checkers that the file is a module.
export {};
