// Sends the files of a write to a node. A large file goes in parts, which show its progress and survive a broken connection.

import { storeUploads } from "./files.js";
import { CommonsError } from "./transport.js";

/**
 * @import { Upload } from "./files.js"
 * @import { Attempt, Transport, TransportOptions } from "./transport.js"
 * @typedef {(endpoint: string, request: object, options: TransportOptions) => Promise<any>} UploadCall Calls `db`.
 */

/** The size of every part but the last must be a multiple of this. A file that fits into one is sent with `db.StoreFile`. */
const PART_BYTES_MIN = 256 << 10;
const PART_BYTES_MAX = 8 << 20;
/** Parts grow while they take less time than this, and shrink when they take much longer. */
const PART_MS = 500;
/** The path of an upload's link begins with this. Every node serves it, so an upload moves to another node as a call does. */
const UPLOAD_ROUTE = "/record-uploads/";

/**
 * Stores the files of a write. An error has the write's key, under which the uploads continue.
 * @param {Transport} transport @param {UploadCall} call @param {Upload[]} uploads
 * @param {TransportOptions} options Those of the write.
 */
export async function sendUploads(transport, call, uploads, options) {
  const total = uploads.reduce((sum, { blob }) => sum + blob.size, 0);
  let loaded = uploads.reduce((sum, { blob, value }) => sum + (value.id ? blob.size : 0), 0);
  options.onProgress?.({ loaded, total });

  /** @param {Upload} upload @param {string | undefined} key */
  async function store({ blob, target }, key) {
    const before = loaded;
    /** @param {number} bytes */
    const report = (bytes) => {
      if (before + bytes <= loaded) return;
      loaded = before + bytes;
      options.onProgress?.({ loaded, total });
    };
    if (blob.size <= PART_BYTES_MIN) {
      const stored = await call("StoreFile", { ...target, content: blob }, { ...options, idempotencyKey: key });
      report(blob.size);
      return stored;
    }
    const { id, url } = await call("BeginUpload", { ...target, size: blob.size }, { ...options, idempotencyKey: key });
    await sendParts(transport, url.slice(url.indexOf(UPLOAD_ROUTE)), blob, options, report);
    return call("FinishUpload", { table: target.table, id }, { ...options, idempotencyKey: `${key}:end` });
  }

  try {
    await storeUploads(uploads, options.idempotencyKey, store);
  } catch (error) {
    if (!(error instanceof CommonsError)) throw error;
    // Whatever has become of the upload, the write has not been sent.
    throw Object.assign(error, { idempotencyKey: options.idempotencyKey }, error.outcome === "unknown" && { outcome: "not_run" });
  }
}

/**
 * Sends what a link still lacks of a file. Each part has the time of a call.
 * @param {Transport} transport @param {string} path @param {Blob} blob @param {TransportOptions} options
 * @param {(bytes: number) => void} report
 */
async function sendParts(transport, path, blob, { signal, timeoutMs }, report) {
  /** What has arrived. It is unknown at first, because an earlier call may have had the same key, and after a failure. @type {number | undefined} */
  let at;
  let partBytes = PART_BYTES_MIN;

  /** @param {Attempt} attempt */
  async function sendPart(attempt) {
    const from = at ?? (await receivedBytes(transport, path, blob.size, attempt));
    if (from === blob.size) return from;
    const [bytes, started] = [partBytes, performance.now()];
    const end = Math.min(from + bytes, blob.size);
    // These values stay if the part fails.
    [at, partBytes] = [undefined, PART_BYTES_MIN];
    const headers = { "Upload-Offset": String(from), "Upload-Complete": end === blob.size ? "?1" : "?0" };
    const response = await transport.visit(path, { method: "PUT", headers, body: blob.slice(from, end) }, attempt);
    // Another call with the same key may have completed the upload.
    if (!response.ok && (await receivedBytes(transport, path, blob.size, attempt)) === blob.size) return blob.size;
    if (!response.ok) throw await transport.errorOf(response, attempt.url + UPLOAD_ROUTE);
    const tookMs = performance.now() - started;
    partBytes = tookMs < PART_MS ? Math.min(2 * bytes, PART_BYTES_MAX) : tookMs > 4 * PART_MS ? Math.max(bytes / 2, PART_BYTES_MIN) : bytes;
    return end;
  }

  while (at !== blob.size) {
    at = await transport.retry({ signal, timeoutMs }, sendPart);
    report(at);
  }
}

/**
 * Returns the offset at which an upload continues, or `size` if its link takes no more. `db.FinishUpload` then says why.
 * @param {Transport} transport @param {string} path @param {number} size @param {Attempt} attempt
 */
async function receivedBytes(transport, path, size, attempt) {
  const response = await transport.visit(path, { method: "HEAD" }, attempt);
  if (response.ok) return response.headers.get("Upload-Complete") === "?1" ? size : Number(response.headers.get("Upload-Offset"));
  if ([403, 409].includes(response.status)) return size;
  throw new Error(`HTTP ${response.status} from ${attempt.url + UPLOAD_ROUTE}`);
}
