import type { Handlers } from "./commons.js";

export const Book: Handlers["Book"] = async ({ slot, seats }, { user }) => {
  console.log("booking", slot);
  await commons.db.create({ table: "main/slots", record: { id: slot } }).catch((error) => {
    throw error.reason === "already_exists" ? new Refusal("taken") : error;
  });
  await commons.service("host.event").publish({ topic: "booked", message: { slot } });
  return { seats, by: user?.id };
};

export const ListSlots: Handlers["ListSlots"] = async ({ cursor }) => {
  const page = await commons.db.read({ table: "main/slots", limit: 2, cursor });
  return { slots: page.records.map(({ id }) => id), cursor: page.cursor };
};

export const ForgetUser: Handlers["ForgetUser"] = () => {};
// An endpoint without `response` may return any object.
void ((() => ({ jobs: [] })) satisfies Handlers["ForgetUser"]);

export const URLEcho: Handlers["URLEcho"] = (got) => ({ got });
