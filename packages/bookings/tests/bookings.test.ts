import type { CommonsError, Test } from "commons-client";
import type { SetResourceRequest } from "../commons.js";

export const env = { KEEP_DAYS: "5" };

const DAY = 86_400_000;
const resource = "room";
const allDay = { daily: [{ from: "00:00", to: "24:00" }] };
const dateIn = (days: number) => new Date(Date.now() + days * DAY).toISOString().slice(0, 10);

/** Returns the first Sunday from this day of the next year. */
function sunday(month: number, day: number) {
  const first = new Date(Date.UTC(new Date().getUTCFullYear() + 1, month - 1, day));
  return new Date(Number(first) + ((7 - first.getUTCDay()) % 7) * DAY).toISOString().slice(0, 10);
}

/** Wraps a client so that it repeats, under the same request id, a call that an injected outage has failed. */
function patient<Client extends object>(t: Test, client: Client): Client {
  const method = (name: string | symbol) => async (request: object) => {
    const idempotencyKey = crypto.randomUUID();
    for (let attempt = 0; ; attempt++) {
      try {
        return await (Reflect.get(client, name) as CallableFunction)(request, { idempotencyKey });
      } catch (error) {
        if ((error as CommonsError).code < 500 || attempt === 3) throw error;
        await t.sleep("6s");
      }
    }
  };
  return new Proxy(client, { get: (_, name) => (name === "then" ? undefined : method(name)) });
}

async function open(t: Test, settings: Partial<SetResourceRequest> = {}) {
  const [server, date] = [patient(t, t.owner.service("under-test")), dateIn(3)];
  const set = (changes = {}) => server.setResource({ id: resource, time_zone: "UTC", hours: allDay, days_ahead: 1000, ...settings, ...changes });
  await set();
  return {
    server,
    set,
    date,
    at: (time: string) => `${date}T${time}:00.000Z`,
    signIn: async (name: string) => patient(t, t.as(await t.createUser(name)).service("under-test")),
    statuses: async () => Object.fromEntries((await server.list({})).bookings.map(({ user, status }) => [user, status])),
    free: async (...hours: number[]) => server.availability({ resource, date }).then(({ slots }) => hours.map((hour) => slots[hour].free)),
  };
}

export async function aRaceFillsEachOfTheTwoHoursThatTheClockShowsTwice(t: Test) {
  const { server } = await open(t, { time_zone: "Europe/Berlin", capacity: 3 });
  const date = sunday(10, 25);

  const calls = await t.together(Array.from({ length: 12 }, (_, n) => server.book({ resource, user: `u${n}`, start: `${date}T02:00:00+0${1 + (n % 2)}:00` })));

  t.equal(calls.map((call) => (call.ok ? call.value.status : call.error.reason)).sort(), [...Array(6).fill("confirmed"), ...Array(6).fill("full")]);
  t.equal((await server.list({ resource })).bookings.length, 6);
  t.equal((await server.availability({ resource, date })).slots.slice(1, 5).map(({ free }) => free), [3, 0, 0, 3]);
}

export async function slotsFollowTheLocalClock(t: Test) {
  const { server, set } = await open(t);
  const [spring, autumn] = [sunday(3, 25), sunday(10, 25)];
  // Each row ends with the first start in UTC, and the minutes of each slot.
  const cases: [string, string, string, string, number, string, number[]][] = [
    ["Europe/Berlin", spring, "09:00", "10:00", 60, "07:00", [60]],
    ["Europe/Berlin", autumn, "09:00", "10:00", 60, "08:00", [60]],
    ["Europe/Berlin", spring, "00:00", "24:00", 60, "23:00", Array(23).fill(60)],
    ["Europe/Berlin", autumn, "00:00", "24:00", 60, "22:00", Array(25).fill(60)],
    ["Europe/Berlin", spring, "00:00", "24:00", 1440, "23:00", [1380]],
    ["Europe/Berlin", autumn, "00:00", "06:00", 120, "22:00", [120, 180, 120]],
    ["Europe/Berlin", spring, "01:30", "03:45", 45, "00:30", [30, 45]],
    ["America/New_York", sunday(3, 8), "22:00", "04:00", 120, "05:00", [120, 60, 120]],
    ["America/Havana", sunday(3, 8), "00:00", "02:00", 60, "05:00", [60]],
    ["Australia/Lord_Howe", sunday(10, 1), "01:00", "04:00", 60, "14:30", [60, 30, 60]],
    ["Asia/Kathmandu", spring, "09:00", "10:00", 30, "03:15", [30, 30]],
  ];
  for (const [time_zone, date, from, to, slot_minutes, first, minutes] of cases) {
    await set({ time_zone, slot_minutes, hours: { daily: [{ from, to }] } });
    const { slots } = await server.availability({ resource, date });
    const lengths = slots.map(({ start, end }) => (Date.parse(end) - Date.parse(start)) / 60_000);
    t.equal([slots[0].start.slice(11, 16), lengths], [first, minutes], `${time_zone} on ${date} from ${from}`);
  }
  await set({ slot_minutes: 1440, hours: { ...allDay, sun: [], [spring]: allDay.daily } });
  t.equal((await server.availability({ resource, date: spring, days: 14 })).slots.length, 13);
}

export async function aHoldThatIsConfirmedAsItExpiresGoesToOneUser(t: Test) {
  const { at, signIn, statuses, free } = await open(t, { hold_minutes: 30 });
  const [ann, bob, start] = [await signIn("ann"), await signIn("bob"), at("09:00")];
  const { id, expires } = await ann.hold({ resource, start });
  await t.rejects(bob.confirm({ id: (await bob.hold({ resource, start, wait: true })).id }), "not_held");

  await t.sleep(`${Date.parse(expires!) - Date.now() - Math.floor(Math.random() * 400)}ms`);
  const [confirmed] = await t.together([ann.confirm({ id })]);
  await t.advance("10m");

  if (!confirmed.ok) t.equal(confirmed.error.reason, "not_held");
  t.equal(await statuses(), confirmed.ok ? { ann: "confirmed", bob: "waiting" } : { ann: "expired", bob: "held" });
  await t.advance("1h");
  t.equal(await free(9), [confirmed.ok ? 0 : 1]);
  await t.advance("4d");
  t.equal((await statuses()).bob, "expired");
}

export async function freedPlacesGoToTheFirstWhoFitAndNotToANewcomer(t: Test) {
  const { server, set, at, statuses, free } = await open(t, { capacity: 2, max_places: 2, max_waiting: 3 });
  const book = (user: string, places = 1, wait = true) => server.book({ resource, start: at("09:00"), user, places, wait });
  const { id } = await book("ann");
  for (const user of ["bob", "pair", "cy", "di"]) await book(user, user === "pair" ? 2 : 1);
  await t.rejects(book("fourth"), "full");

  await Promise.all([server.cancel({ id }), server.cancel({ id }).then(() => t.rejects(book("newcomer", 1, false), "full"))]);
  await t.advance("5m");
  t.equal(await statuses(), { ann: "cancelled", bob: "confirmed", pair: "waiting", cy: "confirmed", di: "waiting" });

  await set({ capacity: 6, hours: {} });
  await t.advance("5m");
  t.equal((await statuses()).di, "waiting", "the resource is closed");
  await set({ capacity: 6 });
  await t.advance("5m");
  t.equal(await free(9), [1]);
  const { events } = await t.owner.event.read({ topic: "under-test.changed" });
  const changes = events.map(({ message }) => message as { booking: { user: string; status: string }; previous: string | null });
  // Only the changes of one booking arrive in order.
  const history = (user: string) =>
    changes.filter(({ booking }) => booking.user === user).map(({ booking, previous }) => `${previous} ${booking.status}`);
  t.equal(changes.length, 9);
  t.equal(history("ann"), ["null confirmed", "confirmed cancelled"]);
  t.equal(history("bob"), ["null confirmed"]);
  for (const user of ["pair", "cy", "di"]) t.equal(history(user), ["null waiting", "waiting confirmed"]);
}

export async function bookingsKeepTheirPlacesWhenTheSlotsChange(t: Test) {
  const { server, set, at, free, statuses } = await open(t, { capacity: 2, max_slots: 3 });
  const { id } = await server.book({ resource, user: "ann", start: at("09:00"), end: at("11:00") });
  await set({ hours: { daily: [{ from: "00:30", to: "23:30" }] } });
  t.equal(await free(7, 8, 9, 10, 11), [2, 1, 1, 1, 2]);

  await server.book({ resource, user: "bob", start: at("09:30"), end: at("12:30") });
  t.equal((await server.book({ resource, user: "cy", start: at("10:30"), wait: true })).status, "waiting");
  await server.cancel({ id });
  await t.advance("5m");

  t.equal([(await statuses()).cy, await free(8, 9, 10, 11)], ["confirmed", [2, 1, 0, 1]]);
}

export async function usersStayWithinTheRules(t: Test) {
  const { server, set, at, signIn } = await open(t, { capacity: 9, max_per_user: 2, cancel_minutes: 7 * 1440, days_ahead: 7 });
  const [ann, bob, start] = [await signIn("ann"), await signIn("bob"), at("09:00")];
  const { id } = await ann.book({ resource, start });
  const racing = await t.together(["10:00", "11:00"].map((time) => ann.book({ resource, start: at(time) })));
  t.equal(racing.flatMap(({ error }) => error?.reason ?? []), ["over_limit"]);

  await t.rejects(ann.book({ resource, start }), "already_booked");
  await t.rejects(ann.cancel({ id }), "too_late");
  for (const method of [bob.get, bob.confirm, bob.cancel]) await t.rejects(method({ id }), "not_found");
  await t.rejects(bob.list({ user: "ann" }), "not_allowed");
  await t.rejects(bob.list({ cursor: "nonsense" }), "invalid_cursor");
  t.equal((await bob.list({ resource })).bookings, []);
  const refused: [object, string][] = [
    [{ user: "ann" }, "not_allowed"],
    [{ resource: "other" }, "not_found"],
    [{ start: "2031-02-30T09:00:00Z" }, "invalid_time"],
    [{ places: 2 }, "over_limit"],
    [{ end: at("11:00") }, "over_limit"],
    [{ end: at("08:00") }, "no_such_slot"],
    [{ start: at("09:05") }, "no_such_slot"],
    [{ start: `${dateIn(-1)}T09:00:00Z` }, "no_such_slot"],
    [{ start: `${dateIn(9)}T09:00:00Z` }, "no_such_slot"],
  ];
  for (const [fields, reason] of refused) await t.rejects(bob.book({ resource, start, ...fields }), reason, JSON.stringify(fields));
  await t.rejects(server.book({ resource, start }), "missing_user");
  await t.rejects(set({ time_zone: "Europe/Atlantis" }), "invalid_time_zone");
  await t.rejects(set({ slot_minutes: 50 }), "invalid_hours");

  await set({ self_service: false });
  await t.rejects(bob.book({ resource, start }), "not_allowed");
  await t.rejects(bob.confirm({ id: (await server.hold({ resource, start, user: "bob" })).id }), "not_allowed");
  await t.rejects(server.deleteResource({ id: resource }), "has_bookings");
  for (const booking of (await server.list({})).bookings) await server.cancel({ id: booking.id });
  t.equal((await bob.resources({})).resources.length, 1);
  await server.deleteResource({ id: resource });
  t.equal((await bob.resources({})).resources, []);
}

export async function forgottenUsersAndOldBookingsLeaveNoRecords(t: Test) {
  const { server, date, at, statuses, free } = await open(t, { slot_minutes: 30, max_per_user: 30 });
  const { slots } = await server.availability({ resource, date });
  // That is one more than a single call deletes.
  await t.withoutFaults(async () => {
    for (const { start } of slots.slice(0, 26)) await server.book({ resource, user: "ann", start });
  });
  await server.book({ resource, user: "bob", start: at("00:00"), wait: true });

  await server.forgetUser({ user: "ann" });
  await t.advance("10m");
  t.equal([await statuses(), await free(0, 1, 25)], [{ bob: "confirmed" }, [0, 1, 1]]);

  const inside = t.owner.service("under-test.db");
  const counts = () => Promise.all((["main/bookings", "main/counters", "main/vacancies"] as const).map(async (table) => (await inside.count({ table })).count));
  await t.advance("7d");
  t.equal(await counts(), [1, 0, 0]);
  await t.advance("4d");
  t.equal(await counts(), [0, 0, 0]);
}
