// Deployed code uses this file too, so it imports nothing.

/**
 * The fields without which a call acts on everything or on a default. A test compares them with `services/properties.txt`.
 * @type {Record<string, string[] | undefined>}
 */
const NEVER_EMPTY = {
  "actor.replaydeadletters": ["id"],
  "actor.deletedeadletters": ["id"],
  "chat.list": ["user_id"],
  "comments.list": ["topic"],
  "db.get": ["query"],
  "comments.events": ["id"],
  "email.outbox": ["to"],
  "file.delete": ["upload"],
  "lists.events": ["id"],
  "notes.events": ["id"],
  "secret.get": ["path"],
  "secret.set": ["path"],
  "secret.delete": ["path"],
  "sms.outbox": ["to"],
  "url.list": ["shortURL"],
  "user.events": ["id"],
  "user.outbox": ["to"],
  "wallet.read": ["id"],
  "wallet.balance": ["id"],
  "wallet.credit": ["id"],
  "wallet.debit": ["id"],
  "wallet.transactions": ["id", "reference"],
  "wallet.authorize": ["id"],
  "wallet.capture": ["id", "amount"],
  "wallet.void": ["id"],
  "wallet.holds": ["id"],
  "wallet.statement": ["id"],
  "wordle.delete": ["player"],
  "workflow.upgrade": ["id"],
};

/**
 * JSON drops a field that is undefined, which would turn a read of one record into a read of the whole table, or a debit
 * of one wallet into a debit of the default wallet. Such a field is sent as null instead, so that the node refuses it.
 * @template T
 * @param {string} service @param {string} endpoint @param {T} request
 * @returns {T}
 */
export function keepUndefined(service, endpoint, request) {
  const name = `${String(service).split(".").pop()}.${endpoint}`.toLowerCase();
  const targets = NEVER_EMPTY[name] ?? (["db.read", "db.watchpage", "db.history"].includes(name) ? ["id"] : []);
  const given = Object(request);
  const field = targets.find((target) => target in given && given[target] === undefined);
  return field ? { ...request, [field]: null } : request;
}
