/* global workflow */
import { begin, write } from "../shared.js";

async function deliver(carrier, n) {
  await begin(carrier, n);
  await write({ n, carrier });
}

export const patient = workflow((flow, { n }) => flow.step("deliver", () => deliver("patient", n)));

export const failing = workflow((flow, { n }) => flow.step("deliver", () => deliver("failing", n), { retries: 0 }));

// The run is cancelled during its sleep, so its only line is the refund. A bill shows as a wrong price.
export const cancelled = workflow(async (flow, { n, wait }) => {
  await flow.sleep("trial", wait).catch(() => flow.step("refund", () => deliver("cancelled", n), { cancellable: false }));
  await flow.step("bill", () => write({ n, carrier: "cancelled", price: 0 }));
});
