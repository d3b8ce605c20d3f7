// Reads the customers that are due from Stripe. That makes up for lost webhooks, ends grace periods and finishes deletions.

/** A function may make 1,000 calls, and a customer takes up to two. */
const CUSTOMERS_MAX = 490;

export async function reconcile() {
  const now = new Date().toISOString();
  const table = "main/customers";
  const { records } = await commons.db.read({ table, query: "check_at <= $now", params: { now }, orderBy: "check_at", limit: CUSTOMERS_MAX });
  for (const { id, nonce } of records) {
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
