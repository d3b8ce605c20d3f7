// Moves bodies between the host's streams and `ReadableStream`s. Each direction holds a bounded number of bytes, and
// waits for the slower side.

import { withBytes } from "./body.js";
import { encode } from "./encoding.js";
import { hasRequests, hasTimers, receive, send } from "./host.js";

/** The size limit of a body that is passed whole. */
export const WHOLE_BYTES_MAX = 1 << 20;
/** An unread body is buffered up to this size when another fetch needs its stream. */
const BUFFERED_BYTES_MAX = 8 << 20;
/** Chunks are joined or split into pieces of about this size. */
const PIECE_BYTES = 128 << 10;

/** @typedef {import("./host.js").Reply} Reply */
/** @typedef {ReadableStreamDefaultReader<unknown>} Reader */

/** How many reads of a fetch's response wait for the host. */
let reads = 0;
export const hasReads = () => reads > 0;

/** @type {(content: unknown) => content is string | ArrayBuffer} */
export const isWhole = (content) => typeof content === "string" || content instanceof ArrayBuffer;

/**
 * @typedef {object} Source
 * @property {(onReply: (reply: Reply) => void) => Promise<Reply>} read
 * @property {() => void} close
 * @property {() => void} check Throws after an abort.
 * @property {(received: ArrayBuffer) => void} [refuse] Ends the call, because the body is too long to be used as bytes.
 * @property {() => boolean} [release] Is set by `readable`. It takes the next step towards freeing the host's stream, or
 *   returns false if the script is reading the body.
 * @property {number} [length] The body's declared length.
 */

/**
 * Returns a stream of `first` and of the pieces that `source` reads.
 * @param {ArrayBuffer} first
 * @param {Source} source
 * @param {boolean} isFetched A fetch's body is read ahead, so that a short one frees its connection even if the script
 *   ignores it. The invocation waits for a script that is reading it.
 */
export function readable(first, source, isFetched) {
  /** @type {ArrayBuffer[]} */
  const pieces = [];
  /** Copies of the pieces so far, while the body is short enough to be used as bytes. @type {Uint8Array[] | undefined} */
  let kept = [];
  let [bytes, receivedBytes, hasMore, aheadMax] = [0, 0, true, WHOLE_BYTES_MAX];
  /** @type {TypeError | undefined} */
  let discarded;
  /** @param {ArrayBuffer} piece */
  const add = (piece) => {
    if (piece.byteLength) pieces.push(piece);
    bytes += piece.byteLength;
    receivedBytes += piece.byteLength;
    if (receivedBytes > WHOLE_BYTES_MAX) kept = undefined;
    kept?.push(new Uint8Array(piece.slice(0)));
  };
  add(first);
  /** @type {Promise<void> | undefined} */
  let reading;
  const readAhead = () => void (isFetched && hasMore && bytes <= aheadMax && read().catch(() => {}));
  /** @type {Reply["error"]} */
  let failure;
  /** @param {Reply} reply */
  const accept = (reply) => {
    failure = reply.error;
    // After a failure `reading` stays, so that each later read gets the error.
    if (failure) return;
    add(reply.body);
    [hasMore, reading] = [reply.hasMore, undefined];
  };
  /** @type {() => Promise<void>} */
  const read = () => (reading ??= source.read(accept).then(readAhead));
  readAhead();
  /** @param {ReadableStreamDefaultController<Uint8Array>} controller */
  const pull = async (controller) => {
    reads += Number(isFetched);
    try {
      while (hasMore && !pieces.length) await read();
    } finally {
      reads -= Number(isFetched);
    }
    source.check();
    if (discarded) throw discarded;
    const piece = pieces.shift();
    if (!piece) return controller.close();
    bytes -= piece.byteLength;
    controller.enqueue(new Uint8Array(piece));
    readAhead();
  };
  const stream = new ReadableStream({ pull, cancel: () => source.close() }, { highWaterMark: 0 });
  source.release = () => {
    if (stream.locked && (hasRequests() || hasTimers())) return false;
    if ((source.length ?? 0) <= BUFFERED_BYTES_MAX) aheadMax = BUFFERED_BYTES_MAX;
    readAhead();
    // Without a request in flight, every open stream waits for the script, which may be waiting for a stream.
    if (hasRequests()) return true;
    discarded = new TypeError("the body was discarded, because it was unread and over 8 MiB when a 17th response was opened");
    [pieces.length, hasMore] = [0, false];
    source.close();
    return true;
  };
  const whole = () => {
    while (hasMore && kept && !failure) {
      source.check();
      read().catch(() => {});
      receive();
    }
    if (failure) throw new TypeError(`the body cannot be read: ${failure.detail}`);
    if (kept) return new Uint8Array(join(kept));
    if (bytes === receivedBytes) source.refuse?.(join(pieces.map((piece) => new Uint8Array(piece))));
    throw new TypeError("a body of more than 1 MiB can be read only once, and only as a stream");
  };
  return withBytes(stream, whole, source.length);
}

/**
 * Returns the bytes of a chunk. A short one is copied, because it may wait while its producer reuses the buffer.
 * @param {unknown} chunk
 */
function bytesOf(chunk) {
  if (typeof chunk === "string") return new Uint8Array(encode(chunk));
  const view = chunk instanceof ArrayBuffer ? new Uint8Array(chunk) : chunk;
  if (!ArrayBuffer.isView(view)) throw new TypeError("the chunks of a body must be Uint8Arrays");
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  return bytes.length < PIECE_BYTES ? bytes.slice() : bytes;
}

/** @param {Uint8Array[]} chunks */
function join(chunks) {
  const all = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0));
  let at = 0;
  for (const chunk of chunks) {
    all.set(chunk, at);
    at += chunk.length;
  }
  return all.buffer;
}

/**
 * Reads a body to its end, or until it is too long to be passed whole, which the host then reports.
 * @param {Reader} reader
 */
export async function collect(reader) {
  const chunks = [];
  for (let bytes = 0; bytes <= WHOLE_BYTES_MAX; ) {
    const { done, value } = await reader.read();
    if (done) break;
    const chunk = bytesOf(value).subarray(0, WHOLE_BYTES_MAX + 1);
    if (chunk.length) chunks.push(chunk);
    bytes += chunk.length;
  }
  return join(chunks);
}

/** Writes a body to one of the host's streams. Chunks that are produced during a write are sent together. */
export class Writer {
  #stream;
  #reader;
  /** @type {Uint8Array[]} */
  #chunks = [];
  #bytes = 0;
  /** @type {Promise<void> | undefined} */
  #writing;
  #isStopped = false;

  /** @param {number} stream @param {Reader} reader */
  constructor(stream, reader) {
    this.#stream = stream;
    this.#reader = reader;
  }

  /** Resolves when the body is complete or has been stopped, and rejects if its source fails. */
  async run() {
    for (let read = await this.#reader.read(); !read.done; read = await this.#reader.read()) {
      const chunk = bytesOf(read.value);
      for (let at = 0; at < chunk.length && !this.#isStopped; at += PIECE_BYTES) {
        const piece = chunk.length > PIECE_BYTES ? chunk.subarray(at, at + PIECE_BYTES) : chunk;
        this.#chunks.push(piece);
        this.#bytes += piece.length;
        this.#writing ??= this.#flush();
        if (this.#bytes >= PIECE_BYTES || chunk.length >= PIECE_BYTES) await this.#writing;
      }
    }
    await this.#writing;
    if (!this.#isStopped) await send("end", [this.#stream]);
  }

  /**
   * Cancels the source, and leaves the body incomplete.
   * @param {unknown} [reason]
   */
  stop(reason) {
    this.#isStopped = true;
    this.#reader.cancel(reason).catch(() => {});
  }

  async #flush() {
    do {
      const piece = join(this.#chunks);
      [this.#chunks, this.#bytes] = [[], 0];
      const { error } = await send("write", [this.#stream], piece);
      if (error) this.stop(new TypeError(error.detail));
    } while (this.#chunks.length && !this.#isStopped);
    this.#writing = undefined;
  }
}
