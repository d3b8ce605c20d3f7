// Every change of a booking is one transaction, which also updates the *counter* of each of its slots. A transaction
// checks only that the counters are within their limits, so users who book the same slot conflict only when it fills up.
//
// A change that frees places for which somebody waits also stores a *vacancy*. Nobody can book its span until the places
// have been offered to the waiting list. The topic `work` drives that, the expiry of holds and the host's events.

import type { EndpointContext, ServerError, Transaction, UntypedDb } from "commons-client";
import type { BookRequest, BookResponse, Handlers, MainCounters, MainVacancies, SetResourceRequest } from "./commons.js";

/** Times are stored as `toISOString` writes them, so they can be compared as text. */
type Slot = { start: string; end: string };
type Span = Slot & { resource: string };
type Resource = Required<SetResourceRequest>;
type Status = BookResponse["status"];
/** `wants` is the status that the booking gets when it has its places. */
type Booking = BookResponse & { slots: Slot[]; wants: "held" | "confirmed" };
type Caller = EndpointContext["user"];

const MINUTE = 60_000;
const DAY = 1440 * MINUTE;
/** Clocks never change by more than this. */
const CLOCK_CHANGE = 120 * MINUTE;
const WEEKDAYS = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];
const ACTIVE: Status[] = ["confirmed", "held", "waiting"];
/** One call handles at most this many bookings one by one, which keeps it within a function's limits. */
const BATCH = 25;
const RESERVE_ATTEMPTS = 10;
const DEFAULTS = {
  title: "",
  capacity: 1,
  slot_minutes: 60,
  hold_minutes: 10,
  cancel_minutes: 0,
  days_ahead: 365,
  max_places: 1,
  max_slots: 1,
  max_per_user: 10,
  max_waiting: 100,
  self_service: true,
};

// The calendar. A *local time* is what the clock on the wall shows, in milliseconds as if it were UTC.

const iso = (time: number) => new Date(time).toISOString();
const now = () => iso(Date.now());
const overlap = (one: Slot, other: Slot) => one.start < other.end && other.start < one.end;

function parseTime(text: string): number {
  const [time, date] = [Date.parse(text), text.slice(0, 10)];
  if (Number.isNaN(time) || !iso(Date.parse(date)).startsWith(date)) throw new Refusal("invalid_time", `${text} does not exist.`);
  return time;
}

function clockOf(timeZone: string) {
  const format = new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  const offset = (time: number) => {
    const [, sign, hours = 0, minutes = 0] = format.format(time).match(/GMT([+-])(\d\d):(\d\d)/) ?? [];
    return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * MINUTE;
  };
  const local = (time: number) => time + offset(time);
  /** Returns the first instant at which the clock shows this local time or a later one. */
  const instant = (wanted: number): number =>
    [wanted - offset(wanted - DAY), wanted - offset(wanted + DAY)].find((time) => local(time) === wanted) ?? instant(wanted + 5 * MINUTE);
  return { local, instant };
}

/** Returns the bounds of a period in milliseconds from midnight. It ends on the next day unless `to` is after `from`. */
function boundsOf({ from, to }: { from: string; to: string }) {
  const [opens, closes] = [from, to].map((text) => (Number(text.slice(0, 2)) * 60 + Number(text.slice(3))) * MINUTE);
  return [opens, closes > opens ? closes : closes + DAY];
}

/** Returns, in order, the slots that start from the instant `from` and before `to`. */
function slotsBetween({ hours, time_zone, slot_minutes }: Resource, from: number, to: number): Slot[] {
  const [clock, length, ends] = [clockOf(time_zone), slot_minutes * MINUTE, new Map<number, number>()];
  for (let day = Math.floor(clock.local(from) / DAY - 1) * DAY; day <= clock.local(to); day += DAY) {
    for (const period of hours[iso(day).slice(0, 10)] ?? hours[WEEKDAYS[new Date(day).getUTCDay()]] ?? hours.daily ?? []) {
      const [opens, closes] = boundsOf(period).map((bound) => day + bound);
      const [first, last] = [clock.instant(opens), clock.instant(closes)];
      // A change of the clocks adds or removes whole slots if it can. Otherwise it changes the length of one.
      const isRegular = (last - first) % length === 0;
      for (let start = first, count = 1; start < last; count++) {
        const end = isRegular ? start + length : clock.instant(opens + count * length);
        if (start < end && from <= start && start < to) ends.set(start, end);
        start = end;
      }
    }
  }
  return [...ends].sort(([one], [other]) => one - other).map(([start, end]) => ({ start: iso(start), end: iso(end) }));
}

/** Returns the consecutive slots from `start` to `end`, or none if the opening hours have no such slots. */
function slotsFrom(resource: Resource, start: string, end?: string): Slot[] {
  const chain: Slot[] = [];
  for (const slot of slotsBetween(resource, Date.parse(start), end ? Date.parse(end) : Date.parse(start) + 1)) {
    if (slot.start === (chain.at(-1)?.end ?? start)) chain.push(slot);
  }
  return !end || chain.at(-1)?.end === end ? chain : [];
}

const isBookable = (resource: Resource, start: string) => now() < start && start <= iso(Date.now() + resource.days_ahead * DAY);

// The records.

const db = commons.db as UntypedDb;
const transaction = <T>(run: (tx: Transaction) => Promise<T>) => commons.transaction("main" as string, run);
const counterId = (resource: string, { start, end }: Slot) => `${resource}/${start}/${end}`;
const everyDay = (resource: string): Span => ({ resource, start: iso(0), end: iso(Date.UTC(9999, 0)) });
const hasExpired = ({ expires }: Booking, time = now()) => expires !== undefined && expires <= time;

async function read<T>(table: string, page: object) {
  const { records, cursor } = await db.read({ table: `main/${table}`, ...page }).catch((error: ServerError) => {
    throw error.reason === "bad_cursor" ? new Refusal("invalid_cursor", error.detail) : error;
  });
  return { records: records as T[], cursor };
}

async function get<T>(table: string, id: string) {
  const reply = await db.get({ table: `main/${table}`, id }).catch((error: ServerError) => {
    if (error.reason !== "not_found") throw error;
  });
  return reply?.record as T | undefined;
}

function found<T>(record: T | null | undefined, what: string): T {
  if (!record) throw new Refusal("not_found", `There is no such ${what}.`);
  return record;
}

/** Selects the records that overlap a span and meet a condition. */
function during({ resource, start, end }: Span, condition = "", params = {}) {
  const query = `resource == $resource and start < $end and end > $start${condition && ` and ${condition}`}`;
  return { query, params: { resource, start, end, ...params } };
}

/** Like `during`, with a lower bound that lets the index of counters skip earlier days. */
const countersDuring = (span: Span, condition: string, params = {}) =>
  during(span, `start > $earliest and ${condition}`, { ...params, earliest: iso(Date.parse(span.start) - DAY - CLOCK_CHANGE) });

async function readCounters(span: Span): Promise<MainCounters[]> {
  const all = [];
  let cursor = "";
  do {
    const page = await read<MainCounters>("counters", { ...countersDuring(span, "(taken > 0 or waiting > 0)"), orderBy: "start", limit: 1000, cursor });
    all.push(...page.records);
    cursor = page.cursor;
  } while (cursor);
  return all;
}

/** Returns the most places that are taken at one time in a slot. Counters overlap if the opening hours have changed. */
function peak(counters: MainCounters[], slot: Slot): number {
  const inside = counters.filter((counter) => overlap(counter, slot));
  const takenAt = (time: string) => inside.reduce((sum, { start, end, taken }) => sum + (start <= time && time < end ? taken : 0), 0);
  return Math.max(0, ...inside.map(({ start }) => takenAt(start)));
}

/** Says whether a field of the counters is at most `limit` in all of these slots. */
async function isWithin(tx: Transaction, resource: string, slots: Slot[], field: "taken" | "waiting", limit: number) {
  const params = { resource, starts: slots.map(({ start }) => start), ids: slots.map((slot) => counterId(resource, slot)), limit };
  return limit >= 0 && !(await tx.count("counters", { query: `resource == $resource and start in $starts and id in $ids and ${field} > $limit`, params }));
}

async function fits(tx: Transaction, { id, capacity }: Resource, booking: Booking): Promise<boolean> {
  const own = booking.slots.map((slot) => counterId(id, slot));
  const others = await tx.read<MainCounters>("counters", { ...countersDuring(booking, "taken > 0 and not (id in $own)", { own }), limit: 1000 });
  if (others.cursor) throw new Error("The booking overlaps more than 1,000 booked slots of earlier opening hours.");
  const limits = booking.slots.map((slot) => capacity - booking.places - peak(others.records, slot));
  for (const limit of new Set(limits)) {
    if (!(await isWithin(tx, id, booking.slots.filter((_, at) => limits[at] === limit), "taken", limit))) return false;
  }
  return true;
}

/** Updates the counters for a booking whose status changes. The transaction cannot read afterwards. */
async function recount(tx: Transaction, booking: Booking, from?: Status, to?: Status) {
  const { resource, start, end, places, slots } = booking;
  const change = (...counted: unknown[]) => Number(counted.includes(to)) - Number(counted.includes(from));
  const increment = { taken: places * change("held", "confirmed"), waiting: change("waiting") };
  if (increment.taken < 0 && (await tx.count("counters", countersDuring(booking, "waiting > 0")))) {
    tx.create("vacancies", { resource, start, end, cursor: "" });
  }
  // `sweep` deletes the counters of past slots.
  for (const slot of slots.filter((slot) => slot.end > now())) {
    tx.upsert("counters", counterId(resource, slot), { resource, ...slot }, { increment });
  }
}

async function move(tx: Transaction, booking: Booking, status: Status, expires?: string): Promise<Booking> {
  await recount(tx, booking, booking.status, status);
  tx.update("bookings", booking.id, { status, expires }, { unset: expires ? [] : ["expires"] });
  return { ...booking, status, expires };
}

const holdEnd = (resource: Resource, { wants }: Booking) => (wants === "held" ? iso(Date.now() + resource.hold_minutes * MINUTE) : undefined);

const expire = (id: string, time = now()) =>
  transaction(async (tx) => {
    const booking = await tx.get<Booking>("bookings", id);
    if (booking && hasExpired(booking, time)) await move(tx, booking, "expired");
  });

/** Gives places to the first waiting booking that fits, and says whether the span had a vacancy. Each write causes the next call. */
async function offerVacancy(span: Span): Promise<boolean> {
  // The newest comes first, because an older one may have passed over a booking that fits now.
  const [vacancy] = (await read<MainVacancies>("vacancies", { ...during(span), order: "desc", limit: 1 })).records;
  if (!vacancy) return false;
  const resource = await get<Resource>("resources", vacancy.resource);
  const line = await read<Booking>("bookings", { ...during(vacancy, "status == 'waiting'"), cursor: vacancy.cursor, limit: BATCH });
  const next = resource && (await firstThatFits(resource, line.records));
  await transaction(async (tx) => {
    if ((await tx.get<MainVacancies>("vacancies", vacancy.id))?.cursor !== vacancy.cursor) return;
    if (!next && !line.cursor) return tx.delete("vacancies", vacancy.id);
    const [current, booking] = next ? [await tx.get<Resource>("resources", next.resource), await tx.get<Booking>("bookings", next.id)] : [];
    if (current && booking?.status === "waiting" && (await fits(tx, current, booking))) {
      await move(tx, booking, booking.wants, holdEnd(current, booking));
    }
    tx.update("vacancies", vacancy.id, next ? {} : { cursor: line.cursor }, { increment: { steps: 1 } });
  });
  return true;
}

async function firstThatFits(resource: Resource, line: Booking[]): Promise<Booking | undefined> {
  const known = new Map<string, number>();
  const freeFor = async (span: Span) => (slotsFrom(resource, span.start, span.end).length ? resource.capacity - peak(await readCounters(span), span) : 0);
  for (const booking of line.filter((booking) => !hasExpired(booking))) {
    const free = known.get(booking.start + booking.end) ?? (await freeFor(booking));
    if (booking.places <= free) return booking;
    known.set(booking.start + booking.end, free);
  }
}

// The endpoints.

const view = ({ id, resource, user, start, end, places, status, note, expires }: Booking) => ({ id, resource, user, start, end, places, status, note, expires });
const owned = (booking: Booking | null | undefined, caller: Caller) => found(!caller || booking?.user === caller.id ? booking : null, "booking");

function userOf(named: string | undefined, caller: Caller) {
  if (caller && named && named !== caller.id) throw new Refusal("not_allowed", "You cannot act for another user.");
  return caller?.id ?? named;
}

async function resourceFor(tx: Transaction, id: string, caller: Caller) {
  const resource = found(await tx.get<Resource>("resources", id), "resource");
  if (caller && !resource.self_service) throw new Refusal("not_allowed", "Only the application can book this resource.");
  return resource;
}

export const SetResource: Handlers["SetResource"] = async (request) => {
  const resource = { ...DEFAULTS, ...request };
  try {
    clockOf(resource.time_zone);
  } catch {
    throw new Refusal("invalid_time_zone", `${resource.time_zone} is not an IANA time zone.`);
  }
  for (const [day, periods] of Object.entries(resource.hours)) {
    if (day.includes("-")) parseTime(day);
    if (periods.map(boundsOf).some(([opens, closes]) => (closes - opens) % (resource.slot_minutes * MINUTE))) {
      throw new Refusal("invalid_hours", `hours.${day}: each period must be a multiple of ${resource.slot_minutes} minutes.`);
    }
  }
  await transaction(async (tx) => {
    tx.upsert("resources", resource.id, resource);
    tx.create("vacancies", { ...everyDay(resource.id), cursor: "" });
  });
  return {};
};

export const DeleteResource: Handlers["DeleteResource"] = ({ id }) =>
  transaction(async (tx) => {
    const upcoming = { query: "resource == $id and status in $active and end > $time", params: { id, active: ACTIVE, time: now() } };
    const { records } = await tx.read("bookings", { ...upcoming, orderBy: "end", limit: 1 });
    if (records.length) throw new Refusal("has_bookings", "Cancel the upcoming bookings first.");
    if (await tx.get("resources", id)) tx.delete("resources", id);
    return {};
  });

export const Resources: Handlers["Resources"] = async ({ cursor }) => {
  const page = await read<Resource>("resources", { cursor });
  return { resources: page.records, cursor: page.cursor };
};

export const Availability: Handlers["Availability"] = async ({ resource: id, date, days = 1 }) => {
  const resource = found(await get<Resource>("resources", id), "resource");
  const [from, to] = [0, days].map((count) => clockOf(resource.time_zone).instant(parseTime(date) + count * DAY));
  const counters = await readCounters({ resource: id, start: iso(from), end: iso(to + DAY + CLOCK_CHANGE) });
  let [next, current] = [0, [] as MainCounters[]];
  const slots = slotsBetween(resource, from, to).filter(({ start }) => isBookable(resource, start)).map((slot) => {
    while (counters[next]?.start < slot.end) current.push(counters[next++]);
    current = current.filter(({ end }) => end > slot.start);
    const waiting = current.find((counter) => counter.id === counterId(id, slot))?.waiting ?? 0;
    return { ...slot, free: Math.max(0, resource.capacity - peak(current, slot)), waiting };
  });
  return { time_zone: resource.time_zone, slots };
};

/** Checks a request against the resource's hours and limits, and returns the booking that it asks for. */
function plan(resource: Resource, request: BookRequest, user: string, wants: Booking["wants"]): Booking {
  const { places = 1, note = "" } = request;
  const [start, end] = [iso(parseTime(request.start)), request.end && iso(parseTime(request.end))];
  const isTooLong = end && Date.parse(end) - Date.parse(start) > resource.max_slots * resource.slot_minutes * MINUTE + CLOCK_CHANGE;
  const slots = isTooLong ? [] : slotsFrom(resource, start, end);
  if (isTooLong || slots.length > resource.max_slots) throw new Refusal("over_limit", `The limit of slots in one booking is ${resource.max_slots}.`);
  if (places > resource.max_places) throw new Refusal("over_limit", `The limit of places in one booking is ${resource.max_places}.`);
  if (!slots.length || !isBookable(resource, start)) throw new Refusal("no_such_slot", "This time cannot be booked.");
  return { id: crypto.randomUUID(), resource: resource.id, user, start, end: end ?? slots[0].end, places, note, slots, wants, status: wants };
}

async function checkUser(tx: Transaction, { max_per_user }: Resource, booking: Booking) {
  const query = "user == $person and resource == $resource and status in $active and end > $time";
  const params = { person: booking.user, resource: booking.resource, active: ACTIVE, time: now() };
  const { records } = await tx.read<Booking>("bookings", { query, params, orderBy: "end", fields: ["start", "end", "expires"], limit: 1000 });
  const upcoming = records.filter((other) => !hasExpired(other));
  if (upcoming.some((other) => overlap(other, booking))) throw new Refusal("already_booked", "You already have a booking at this time.");
  if (upcoming.length >= max_per_user) throw new Refusal("over_limit", `The limit of upcoming bookings is ${max_per_user}.`);
}

async function reserve(request: BookRequest, caller: Caller, wants: Booking["wants"]): Promise<BookResponse> {
  const user = userOf(request.user, caller);
  if (!user) throw new Refusal("missing_user", "user: name the user for whom you book.");
  for (let attempt = 0; attempt < RESERVE_ATTEMPTS; attempt++) {
    const { booking, isStored } = await transaction(async (tx) => {
      const resource = await resourceFor(tx, request.resource, caller);
      const booking = plan(resource, request, user, wants);
      await checkUser(tx, resource, booking);
      if (await fits(tx, resource, booking)) {
        const isAwaited = await tx.count("counters", countersDuring(booking, "waiting > 0"));
        if (isAwaited && (await tx.count("vacancies", during(booking)))) return { booking, isStored: false };
        booking.expires = holdEnd(resource, booking);
      } else if (request.wait && (await isWithin(tx, resource.id, booking.slots, "waiting", resource.max_waiting - 1))) {
        Object.assign(booking, { status: "waiting", expires: booking.start });
      } else {
        throw new Refusal("full", request.wait ? "The waiting list is full." : "There are not enough free places.");
      }
      await recount(tx, booking, undefined, booking.status);
      tx.create("bookings", booking);
      return { booking, isStored: true };
    });
    if (isStored) return view(booking);
    await offerVacancy(booking);
  }
  throw new Refusal("busy", "The free places are being offered to the waiting list. Try again in a moment.");
}

export const Book: Handlers["Book"] = (request, { user }) => reserve(request, user, "confirmed");
export const Hold: Handlers["Hold"] = (request, { user }) => reserve(request, user, "held");

export const Confirm: Handlers["Confirm"] = ({ id }, { user }) =>
  transaction(async (tx) => {
    const booking = owned(await tx.get<Booking>("bookings", id), user);
    await resourceFor(tx, booking.resource, user);
    const status = hasExpired(booking) ? "expired" : booking.status;
    if (status === "confirmed") return view(booking);
    if (status !== "held") throw new Refusal("not_held", `This booking is ${status}.`);
    return view(await move(tx, booking, "confirmed"));
  });

export const Cancel: Handlers["Cancel"] = ({ id }, { user }) =>
  transaction(async (tx) => {
    const booking = owned(await tx.get<Booking>("bookings", id), user);
    if (!ACTIVE.includes(booking.status)) return view(booking);
    if (user && booking.status === "confirmed") {
      const notice = (await tx.get<Resource>("resources", booking.resource))?.cancel_minutes ?? 0;
      if (booking.start <= iso(Date.now() + notice * MINUTE)) throw new Refusal("too_late", "It is too late to cancel this booking.");
    }
    return view(await move(tx, booking, "cancelled"));
  });

export const Get: Handlers["Get"] = async ({ id }, { user }) => view(owned(await get<Booking>("bookings", id), user));

export const List: Handlers["List"] = async ({ user: named, resource, status, from, to, cursor }, { user }) => {
  const params = { person: userOf(named, user), resource, status, from: from && iso(parseTime(from)), to: to && iso(parseTime(to)) };
  const tests = [params.person && "user == $person", resource && "resource == $resource", status && "status == $status", from && "end > $from", to && "end <= $to"];
  const page = await read<Booking>("bookings", { query: tests.filter(Boolean).join(" and "), params, orderBy: "end", limit: 100, cursor });
  return { bookings: page.records.map(view), cursor: page.cursor };
};

export const ForgetUser: Handlers["ForgetUser"] = ({ user }) => forget(user).then(() => ({}));

// The background work.

type Work =
  | { task: "expire"; id: string; at: string }
  | { task: "overdue" }
  | { task: "forget"; user: string }
  | { task?: undefined; table: "vacancies"; op: string; record?: MainVacancies; old: MainVacancies }
  | { task?: undefined; table: "bookings"; op: string; record: Booking; old?: Booking };

const enqueue = (message: Work, at?: string) => commons.event.publish({ topic: "work", message, at });

async function forget(user: string) {
  const { records, cursor } = await read<Booking>("bookings", { query: "user == $person", params: { person: user }, orderBy: "end desc", limit: BATCH });
  for (const { id } of records) {
    await transaction(async (tx) => {
      const booking = await tx.get<Booking>("bookings", id);
      if (!booking) return;
      await recount(tx, booking, booking.status);
      tx.delete("bookings", id);
    });
  }
  if (cursor) await enqueue({ task: "forget", user });
}

export async function work({ body }: { body: Work }) {
  if (body.task === "expire") await expire(body.id, body.at);
  else if (body.task === "overdue") await expireOverdue();
  else if (body.task === "forget") await forget(body.user);
  else if (body.table === "vacancies") await offerVacancy(everyDay((body.record ?? body.old).resource));
  else if (body.op !== "delete") await announce(body.record, body.old);
  return {};
}

async function announce(booking: Booking, old?: Booking) {
  const { id, expires: at } = booking;
  // The user may have been forgotten since the change.
  if (!(await get("bookings", id))) return;
  // An event can be delayed by up to a year. `sweep` ends the longer waits.
  if (at && at <= iso(Date.now() + 364 * DAY)) await enqueue({ task: "expire", id, at }, at);
  await commons.service("host.event").publish({ topic: "changed", key: id, message: { booking: view(booking), previous: old?.status ?? null } });
}

/** Runs each day. It deletes what is too old, and repeats the work whose event has failed. */
export async function sweep() {
  const deleteEnded = (table: string, days: number) =>
    db.deleteWhere({ table: `main/${table}`, query: "end < $time", params: { time: iso(Date.now() - days * DAY) } });
  await expireOverdue();
  for (const { resource } of (await read<MainVacancies>("vacancies", { limit: BATCH })).records) await offerVacancy(everyDay(resource));
  await deleteEnded("counters", 1);
  const days = daysToKeep();
  if (days) await deleteEnded("bookings", days);
  return {};
}

async function expireOverdue() {
  const overdue = { query: "status in ['held', 'waiting'] and expires <= $time", params: { time: now() } };
  const { records, cursor } = await read<Booking>("bookings", { ...overdue, orderBy: "expires", limit: BATCH });
  for (const { id } of records) await expire(id);
  if (cursor) await enqueue({ task: "overdue" });
}

function daysToKeep(): number {
  const days = process.env.KEEP_DAYS ?? "";
  if (!/^([1-9]\d{0,4})?$/.test(days)) throw new Error(`KEEP_DAYS must be a positive number of days, but it is "${days}".`);
  return Number(days);
}
