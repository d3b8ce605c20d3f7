/* global commons */
import { line, read } from "./shared.js";

// Starts the background work of an order, which is due in `wait` seconds.
export default async ({ body: { n, wait } }) => {
  const record = await read(n);
  await Promise.all([
    commons.event.publish({ topic: "__REMINDERS__", message: { n }, delay_ms: 1000 * wait }),
    commons.event.publish({ topic: "jobs", message: line("worker", record) }),
    commons.workflow("run", record.id).start({ n, wait }),
    commons.workflow("once", record.id).start({ n, wait }),
    commons.actor("Timer", record.id).set({ record, wait }),
    commons.call("my-inbox", "Notify", { user: "ann", title: JSON.stringify(line("mail", record)), essential: true }),
  ]);
  return {};
};
