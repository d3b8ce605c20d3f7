// Says how each streaming endpoint continues after its connection broke. One that is not listed, such as `ai.Stream`,
// cannot continue, and throws.

/**
 * @typedef {Record<string, any>} Fields A request, a reply or an item, as JSON.
 * @typedef {object} Position
 * @property {(item: Fields) => void} record Notes an item that the application has received.
 * @property {(time: string | undefined) => void} [opened] Notes the node's time when the stream became live.
 * @property {() => { request: Fields, hasGap: boolean } | undefined} next Returns the request that continues the
 *   stream and whether it may miss items, or nothing if the stream is complete.
 */

/**
 * A stream that continues with the fields that `read` takes from its last item.
 * @param {Fields} request
 * @param {(item: Fields) => Fields} read
 * @param {boolean} [hasStart] Whether the request itself says where the stream begins.
 * @returns {Position}
 */
function afterLastItem(request, read, hasStart = Boolean(request.after)) {
  /** @type {Fields | undefined} */
  let last;
  return {
    record: (item) => void (last = read(item)),
    next: () => ({ request: { ...request, ...last }, hasGap: !last && !hasStart }),
  };
}

/**
 * @param {Fields} request
 * @returns {Position}
 */
function consumePosition(request) {
  /** @type {Fields} A group keeps its position on the node, and must not be reset a second time. */
  let next = { ...request, reset: undefined };
  const hasStart = () => Boolean(request.group || next.after || next.offset);
  return {
    opened(time) {
      if (!next.after && !next.offset) next = { ...next, offset: time };
    },
    record(item) {
      if (!request.group) next = { ...next, offset: undefined, after: item.id };
    },
    next: () => ({ request: next, hasGap: !hasStart() }),
  };
}

/**
 * @param {Fields} request
 * @returns {Position}
 */
function downloadPosition(request) {
  let [from, end, version] = [Number(request.from ?? 0), Infinity, request.if_version];
  if (Number(request.length ?? 0)) end = from + Number(request.length);
  return {
    record(piece) {
      from += Math.floor((piece.content.replace(/=+$/, "").length * 3) / 4);
      [end, version] = [Math.min(end, Number(piece.size)), piece.version];
    },
    next() {
      const length = end === Infinity ? 0 : end - from;
      return from < end ? { request: { ...request, from, length, if_version: version }, hasGap: false } : undefined;
    },
  };
}

/**
 * @param {Fields} request
 * @returns {Position}
 */
function actorPosition(request) {
  let { after } = request;
  return {
    record(item) {
      if (item.type === "open" || item.type === "event") after = item.id;
    },
    next: () => ({ request: { ...request, after }, hasGap: after === undefined }),
  };
}

/** @param {Fields} request */
const feedPosition = (request) => afterLastItem(request, (item) => ({ after: item.position }));
/** @param {Fields} request */
const messagePosition = (request) => afterLastItem(request, (item) => ({ after: item.message.id }));

/** @type {Record<string, (request: Fields) => Position>} */
const POSITIONS = {
  "actor/Tail": (request) => afterLastItem(request, (item) => ({ after: item.number }), true),
  "actor/Watch": actorPosition,
  "chat/Join": messagePosition,
  "comments/Events": feedPosition,
  "db/Watch": (request) => {
    const hasStart = Boolean(request.existing || Number(request.after ?? 0));
    return afterLastItem(request, (item) => ({ after: item.version, table_id: item.table_id }), hasStart);
  },
  // It begins with the current page.
  "db/WatchPage": (request) => afterLastItem(request, () => ({}), true),
  "event/Consume": consumePosition,
  "file/Download": downloadPosition,
  "function/Tail": (request) => afterLastItem(request, (item) => ({ after: item.number }), true),
  "lists/Events": feedPosition,
  // It begins with the current location.
  "location/Follow": (request) => afterLastItem(request, () => ({}), true),
  "mq/Subscribe": (request) => ({ record() {}, next: () => ({ request, hasGap: true }) }),
  "notes/Events": feedPosition,
  "stream/Subscribe": messagePosition,
  "user/Events": feedPosition,
};

/**
 * @param {string} endpoint For example `db/Watch`.
 * @param {Fields} request
 * @returns {Position | undefined}
 */
export const positionOf = (endpoint, request) => POSITIONS[endpoint]?.(request);
