// Reads the customers that are due from Stripe. That makes up for lost webhooks, ends grace periods and finishes deletions.

/** A function may make 1,000 calls, and a customer takes up to two. */
const CUSTOMERS_MAX = 490;

export async function reconcile() {
  const now = new Date().toISOString();
  const table = "main/customers";
  const { records } = await commons.db.read({ table, query: "check_at <= $now", params: { now }, orderBy: "check_at", limit: CUSTOMERS_MAX });
  // `SetPlan` may have added a price that was unknown when a customer was last read.
  const { count } = await commons.db.count({ table: "main/prices" });
  const outdated = await commons.db.read({ table, query: "prices_compared < $count", params: { count }, limit: CUSTOMERS_MAX });
  const due = new Map([...records, ...outdated.records].slice(0, CUSTOMERS_MAX).map(({ id, nonce }) => [id, nonce]));
  for (const [id, nonce] of due) {
    try {
      await commons.function.call({ name: "sync", request: { user: id } }, { key: `sync ${nonce}` });
    } catch (error) {
      console.error(`The user ${id} could not be read from Stripe:`, error);
      // The customer goes to the end of the queue, so that one who always fails holds up nobody.
      await commons.db.update({ table, id, record: { check_at: now } }, { key: `postpone ${nonce}` });
    }
  }
  return {};
}
