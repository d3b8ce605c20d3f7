// Deletes old notifications and undelivered mails, once a day.

/** A shorter time could delete a notification whose mail is still being tried. */
const KEEP_DAYS_MIN = 7;

export async function expire() {
  const days = Number(process.env.KEEP_DAYS);
  if (!(days >= KEEP_DAYS_MIN)) throw new Error(`KEEP_DAYS must be at least ${KEEP_DAYS_MIN}.`);
  const params = { before: new Date(Date.now() - days * 86_400_000).toISOString() };
  await commons.db.deleteWhere({ table: "main/notifications", query: "created < $before", params });
  await commons.db.deleteWhere({ table: "main/mails", query: "status in ['failed', 'unknown'] and due < $before", params });
  return {};
}
