// Deployed code uses this file too, so it imports nothing.

/**
 * JSON drops an `id` that is undefined, which would turn a read of one record into a read of the whole table. Such an id
 * is sent as null instead, so that the node reports it or, under edition 2027, refuses it.
 * @template T
 * @param {string} service @param {string} endpoint @param {T} request
 * @returns {T}
 */
export function keepUndefinedId(service, endpoint, request) {
  const isUndefined = request && typeof request === "object" && "id" in request && request.id === undefined;
  return isUndefined && /(^|\.)db\/(read|watchpage)$/i.test(`${service}/${endpoint}`) ? { ...request, id: null } : request;
}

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
 * Works like `keepUndefinedId`, and under edition 2027 also for the fields above. Other callers' requests stay as they are,
 * because a retried write must equal its first attempt.
 * @template T
 * @param {string} service @param {string} endpoint @param {T} request @param {() => unknown} edition
 * @returns {T}
 */
export function keepUndefined(service, endpoint, request, edition) {
  const fields = NEVER_EMPTY[`${String(service).split(".").pop()}.${endpoint}`.toLowerCase()];
  if (!fields) return keepUndefinedId(service, endpoint, request);
  const given = Object(request);
  const field = fields.find((name) => name in given && given[name] === undefined);
  return field && Number(edition()) >= 2027 ? { ...request, [field]: null } : request;
}
