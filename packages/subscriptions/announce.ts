// Tells the host about each change of a user's plan or status. The table's own events start this, in the order of its commits.

import type { Row } from "commons-client";

type Customer = Row<"main/customers">;

export async function announce({ body: { record, old } }: { body: { record?: Customer; old?: Customer } }) {
  if (record && old && (record.plan !== old.plan || record.status !== old.status)) {
    const message = { user: record.id, plan: record.plan, status: record.status, previous_plan: old.plan, previous_status: old.status };
    await commons.service("host.event").publish({ topic: "changed", key: record.id, message });
  }
  return {};
}
