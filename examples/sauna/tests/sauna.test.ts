import type { Test } from "commons-client";

export async function aDeletedUsersPlaceGoesToTheWaitingList(t: Test) {
  const bookings = t.owner.service("club-bookings");
  const start = `${new Date(Date.now() + 3 * 86_400_000).toISOString().slice(0, 10)}T16:00:00Z`;
  const book = async (id: string, wait = false) => (await t.as({ id }).function.call({ name: "book", request: { start, wait }, any_status: true })).status;
  await t.withoutFaults(async () => {
    const statuses = [];
    for (const name of ["ann", "bob", "cy", "di", "ed", "flo"]) statuses.push(await book((await t.createUser(name)).id));
    t.equal([...statuses, await book("flo", true)], [200, 200, 200, 200, 200, 409, 403]);
    await t.rejects(t.as({ id: "flo" }).service("club-bookings").book({ resource: "sauna", start, wait: true }), "not_allowed");
    await bookings.book({ resource: "sauna", start, user: "flo", wait: true });
  });

  await t.owner.user.delete({ id: "ann" });
  await t.advance("10m");

  await t.withoutFaults(async () => {
    const titles = async (user: string) => (await t.owner.service("club-notifications").inbox({ user })).notifications.map(({ title }) => title);
    t.equal(await titles("flo"), ["Your place is booked", "You are on the waiting list"]);
    t.equal([await titles("ann"), (await bookings.list({ user: "ann" })).bookings], [[], []]);
    // A deletion that a fault has interrupted is finished by the package's hourly schedule.
    await t.advance("1h");
    t.equal((await t.owner.service("club-subscriptions.db").count({ table: "main/customers" })).count, 0);
  });
}
