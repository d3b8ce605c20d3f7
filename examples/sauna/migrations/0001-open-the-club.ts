export async function migrate() {
  await commons.service("club-bookings").setResource({
    id: "sauna",
    time_zone: "Europe/Helsinki",
    capacity: 5,
    hours: { daily: [{ from: "17:00", to: "22:00" }], sat: [{ from: "17:00", to: "05:00" }] },
    days_ahead: 400,
    self_service: false,
  });
  await commons.service("club-subscriptions").setPlan({
    id: "member",
    name: "Member",
    price: "price_member",
    entitlements: { waiting_list: true },
  });
  return {};
}
