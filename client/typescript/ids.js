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
