// Calls the package in `rooms/` with the types that `commons types` writes for its host.

import { Commons, type CommonsError, type Options } from "commons-client";
import type { MeetingRoomsBookResponse } from "./commons.js";

export async function run(options: Options) {
  const client = new Commons(options);
  const rooms = await Promise.resolve(client.service("meeting-rooms"));
  const changes = await client.service("meeting-rooms.db").watch({ table: "main/slots" });
  const booked: MeetingRoomsBookResponse = await rooms.book({ slot: "js" });
  const changed = (await changes.next()).value?.id;
  await changes.return();
  const again = await rooms.book({ slot: "js" }).catch((error: CommonsError) => [error.code, error.reason]);
  const slots: string[] = [];
  for await (const slot of rooms.listSlots.items()) slots.push(slot);
  await rooms.forgetUser();
  return { booked, changed, again, slots: slots.sort(), ...(await rooms.urlEcho({ from: "a", place: { floor: 2 }, note: null })) };
}

export function mistakes(client: Commons, computed: string) {
  void client.service(computed).anything({ at: "all" });
  void commons.service("meeting-rooms").book({ slot: "9" }, { key: "first" });
  // @ts-expect-error There is no such installation.
  client.service("meeting-room");
  // @ts-expect-error There is no such endpoint.
  void client.service("meeting-rooms").cancel();
  // @ts-expect-error The slot is required.
  void commons.service("meeting-rooms").book();
  // @ts-expect-error A floor is a number.
  void client.service("meeting-rooms").urlEcho({ place: { floor: "2" } });
  // @ts-expect-error The endpoint has no fields.
  void client.service("meeting-rooms").forgetUser({ user: "ada" });
}
