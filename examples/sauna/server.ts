// These functions connect the three packages. The page calls the packages directly for everything else.

import type { ServerError } from "commons-client";
import type { ClubBookingsBookResponse as Booking } from "./commons.js";

const bookings = commons.service("club-bookings");
const subscriptions = commons.service("club-subscriptions");
const notifications = commons.service("club-notifications");

const TITLES: Record<string, string> = {
  confirmed: "Your place is booked",
  waiting: "You are on the waiting list",
  cancelled: "Your booking is cancelled",
  expired: "No place became free",
};

/** Anybody can book a free place, but only members can join the waiting list. */
export async function book(request: { body: { start: string; wait?: boolean }; get(header: string): string }) {
  const user = JSON.parse(request.get("commons-user")).id;
  const { start, wait } = request.body;
  if (wait && !(await subscriptions.check({ user, entitlement: "waiting_list" })).allowed) {
    return Response.json({ message: "Only members can join the waiting list." }, { status: 403 });
  }
  return bookings.book({ resource: "sauna", user, start, wait }).catch((error: ServerError) => {
    if (error.code !== 400 && error.code !== 409) throw error;
    return Response.json({ message: error.detail }, { status: error.code });
  });
}

export async function notify({ body: { booking } }: { body: { booking: Booking } }) {
  const { id, user, start, status } = booking;
  const body = new Date(start).toLocaleString("en-GB", { timeZone: "Europe/Helsinki", dateStyle: "full", timeStyle: "long" });
  await notifications.notify({ user, title: TITLES[status], body, key: `${id}/${status}` }).catch((error: ServerError) => {
    if (error.reason !== "unknown_user") throw error;
  });
  return {};
}

export async function forget({ body: { id: user } }: { body: { id: string } }) {
  for (const service of [bookings, notifications, subscriptions]) await service.forgetUser({ user });
  return {};
}
