// The club's page. The packages and server.ts, and not this code, decide what a user may do.

/** @typedef {{ start: string, free: number, waiting: number }} Slot */
/** @typedef {{ id: string, start: string, status: string }} Booking */

// `commons push` adds this module to the site.
const { commons } = await import(new URL("commons.js", import.meta.url).href);
const [bookings, subscriptions, notifications] = ["bookings", "subscriptions", "notifications"].map((name) => commons.service(`club-${name}`));

const REFRESH_MS = 5000;
const timeZone = "Europe/Helsinki";
const clock = new Intl.DateTimeFormat("en-GB", { timeZone, hour: "2-digit", minute: "2-digit", timeZoneName: "short" });
/** @type {(selector: string) => any} */
const $ = (selector) => document.querySelector(selector);
/** @type {(tag: string, textContent?: string) => HTMLElement} */
const element = (tag, textContent = "") => Object.assign(document.createElement(tag), { textContent });
const refreshes = { started: 0, shown: 0, content: "" };

/** @param {Error & { reason?: string }} error */
function report(error) {
  if (error.reason !== "signed_out") $("#error").textContent = error.message;
}

/** @param {() => Promise<unknown>} action */
async function act(action) {
  $("#error").textContent = "";
  await action().catch(report);
  await refresh().catch(report);
}

/** @param {{ title: string, body: string }} text */
function row({ title, body }) {
  const item = element("li");
  item.appendChild(element("span", title)).append(element("small", body));
  return item;
}

/** @param {Slot} slot */
async function book({ start, free }) {
  const { status, response } = await commons.function.call({ name: "book", request: { start, wait: !free }, any_status: true });
  if (status !== 200) throw new Error(response?.message ?? "The booking failed.");
}

/** @type {(slot: Slot, own: Booking[]) => HTMLElement} */
function slotRow(slot, own) {
  const booking = own.find(({ start, status }) => start === slot.start && status !== "cancelled");
  const places = slot.free ? `${slot.free} free` : `Full, ${slot.waiting} waiting`;
  const item = row({ title: clock.format(new Date(slot.start)), body: booking ? `Your booking is ${booking.status}` : places });
  const button = item.appendChild(element("button", booking ? "Cancel" : slot.free ? "Book" : "Wait"));
  button.onclick = () => act(() => (booking ? bookings.cancel({ id: booking.id }) : book(slot)));
  return item;
}

async function refresh() {
  const [number, date] = [++refreshes.started, $("#date").value];
  if (!commons.auth.user || !date.startsWith("2")) return;
  const { slots } = await bookings.availability({ resource: "sauna", date });
  const [own, inbox, { plan }] = await Promise.all([bookings.list({ from: slots[0]?.start }), notifications.inbox({}), subscriptions.status({})]);
  if (number < refreshes.shown) return;
  refreshes.shown = number;
  // Replacing an unchanged list would take the focus from its buttons.
  const content = JSON.stringify([slots, own]);
  if (content !== refreshes.content) $("#slots").replaceChildren(...slots.map((/** @type {Slot} */ slot) => slotRow(slot, own.bookings)));
  refreshes.content = content;
  $("#inbox").replaceChildren(...inbox.notifications.map(row));
  $("#plan").textContent = plan === "member" ? "You are a member." : "Members can wait for a place in a full session.";
  $("#join").hidden = plan === "member";
  $("#manage").hidden = plan !== "member";
}

/** Starts again as whoever is signed in now. */
function start() {
  const { user } = commons.auth;
  $("#sign-in").hidden = Boolean(user);
  $("#club").hidden = !user;
  for (const list of ["#slots", "#inbox"]) $(list).replaceChildren();
  Object.assign(refreshes, { shown: ++refreshes.started, content: "" });
  // The user may have come back from Stripe before its webhook has arrived.
  if (user) act(() => subscriptions.refresh({}));
}

$("#sign-in").onsubmit = (/** @type {SubmitEvent} */ event) => {
  event.preventDefault();
  const fields = Object.fromEntries(new FormData($("#sign-in")));
  commons.auth[event.submitter?.getAttribute("value") ?? "signIn"](fields).then(() => $("#sign-in").reset(), report);
};
$("#join").onclick = () => act(async () => location.assign((await subscriptions.checkout({ plan: "member", return_url: location.href })).url));
$("#manage").onclick = () => act(async () => location.assign((await subscriptions.portal({ return_url: location.href })).url));
$("#sign-out").onclick = () => commons.auth.signOut().catch(report);
$("#date").value = new Date().toLocaleDateString("sv", { timeZone });
$("#date").onchange = () => refresh().catch(report);
setInterval(() => document.hidden || refresh().catch(report), REFRESH_MS);
commons.auth.onChange(start);
start();

// This tells type checkers that the file is a module.
export {};
