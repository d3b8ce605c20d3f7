// node files.mjs URL TOKEN: the client and deployed code put files into records. The project is `packages/values`.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

const [url, token] = process.argv.slice(2);
const source = await (await fetch(`${url}/client.js`)).text();
const { Commons } = await import(`data:text/javascript,${encodeURIComponent(`${source}\n//# sourceURL=client.js`)}`);
const commons = new Commons({ url, token });
const { secret: publishable } = await commons.account.createPublishableToken({ scopes: ["user", "db", "values-api"] });

const table = "app/jobs";
const KIB = 1024;
const file = (name, content = name) => new File([content], name);
const read = async (id) => (await commons.db.get({ table, id, links: ["report", "photos"] })).record;
const download = async ({ url }) => Buffer.from(await (await fetch(url)).arrayBuffer());

/**
 * Returns a client, and the endpoints or methods of its requests. `fault` gets each of those, and a function that sends
 * the request.
 */
function observed(fault = (_, send) => send(), options = { token }) {
  const [requests, sent] = [[], { bytes: 0 }];
  const note = (address, init) => {
    requests.push(init.method === "POST" ? address.split("/").pop() : init.method);
    const send = () => fetch(address, init).then((response) => ((sent.bytes += init.body?.size ?? 0), response));
    return fault(requests.at(-1), send, requests);
  };
  return { client: new Commons({ url, fetch: note, ...options }), requests, sent };
}

async function everyWriteTakesFiles() {
  const { client, requests } = observed();
  await client.db.create({ table, record: { id: "a", report: new Blob(["a,b"], { type: "text/csv" }), photos: [file("1.txt")] } });
  await client.db.update({ table, id: "a", add: { photos: [file("2.txt", "")] } });
  const shared = file("3.txt");
  await client.db.batch({ table, writes: [{ op: "update", id: "a", add: { photos: [shared] } }, { record: { photos: [shared] } }] });
  await commons.db.create({ table, record: { id: "b", report: file("other.txt") } });
  await client.db.transact({ database: "app", writes: [{ op: "update", table: "jobs", id: "a", add: { photos: [file("4.txt")] } }] });
  let attempts = 0;
  const last = file("5.txt");
  await client.transaction("app", async (tx) => {
    const { photos } = await tx.get("jobs", "a");
    if (++attempts === 1) await commons.db.update({ table, id: "a", record: { title: "A conflict" } });
    tx.update("jobs", "a", { photos: [...photos, last] });
  });

  const { report, photos } = await read("a");
  assert.deepEqual([report.name, report.type.split(";")[0], String(await download(report))], ["report.csv", "text/csv", "a,b"]);
  assert.deepEqual(photos.map(({ name, size }) => [name, size]), [["1.txt", 5], ["2.txt", 0], ["3.txt", 5], ["4.txt", 5], ["5.txt", 5]]);
  assert.deepEqual([attempts, requests.filter((name) => name === "StoreFile").length], [2, 6]);
}

async function aMisplacedFileIsRefusedByName() {
  const { client, requests } = observed();
  for (const [request, problem] of [
    [{ table, record: { report: file("a"), about: { scan: file("b") } } }, /record\.about\.scan is of the type File/],
    [{ table, record: { report: new Uint8Array(1) } }, /record\.report is of the type Uint8Array/],
    [{ table, remove: { photos: [file("a")] } }, /remove\.photos\[0\] is of the type File/],
    [{ table: "loose", record: { report: file("a") } }, /record\.report is of the type File/],
  ]) {
    await assert.rejects(client.db.update({ ...request, id: "a" }), { name: "TypeError", message: problem });
  }
  assert.deepEqual(requests, []);
  for (const [record, reason, message] of [
    [{ title: file("a") }, "bad_file", /^title: is not a file field/],
    [{ title: file("a", randomBytes(300 * KIB)) }, "bad_file", /^title: is not a file field/],
    [{ photos: [file("big", new Uint8Array(2_000_001))] }, "file_too_large", /^photos: big /],
  ]) {
    await assert.rejects(client.db.create({ table, record }), { reason, message });
  }
  assert.deepEqual(requests, ["StoreFile", "BeginUpload", "BeginUpload"]);
}

/** The first reply to each kind of request is lost, and so is that to the last part. */
async function lostRepliesRepeatNothing() {
  const content = randomBytes(700 * KIB);
  const { client, sent } = observed(async (name, send, requests) => {
    const response = await send();
    const isLastPart = name === "PUT" && response.headers.get("Upload-Complete") === "?1";
    if (isLastPart || requests.indexOf(name) === requests.length - 1) throw new Error("the reply is lost");
    return response;
  });
  const progress = [];
  const onProgress = ({ loaded, total }) => progress.push(loaded / total);
  await client.db.update({ table, id: "b", add: { photos: [file("small"), file("large", content)] } }, { onProgress });

  const { photos } = await read("b");
  assert.ok(photos.length === 2 && content.equals(await download(photos[1])));
  assert.ok(sent.bytes <= content.length + 256 * KIB, `${sent.bytes} bytes were sent`);
  assert.ok(progress.length > 3 && progress[0] === 0 && progress.at(-1) === 1, String(progress));
  assert.deepEqual(progress, [...new Set(progress)].sort((a, b) => a - b));
}

/** The node replaces an end user's picture with one that has no metadata, which ends the picture's upload. */
async function aCallWithTheKeyOfAFailedOneContinuesIt() {
  const gif = Buffer.from("R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=", "base64");
  const comment = Buffer.concat([Buffer.of(0x21, 0xfe), Buffer.alloc(256 * 5000, 255), Buffer.of(0)]);
  const photo = file("dot.gif", Buffer.concat([gif.subarray(0, -1), comment, gif.subarray(-1)]));
  let isOffline = false;
  const { client, requests, sent } = observed((_, send) => (isOffline ? Promise.reject(new Error("offline")) : send()), { token: publishable });
  await client.auth.signUp({ email: "files@example.com", password: "correct horse battery" });
  const add = (options) => client.db.update({ table, id: "b", add: { photos: [photo] } }, options);

  const stop = new AbortController();
  const onProgress = ({ loaded }) => loaded >= 512 * KIB && stop.abort();
  await assert.rejects(add({ idempotencyKey: "photo", signal: stop.signal, onProgress }), { name: "AbortError" });
  isOffline = true;
  await assert.rejects(add({ idempotencyKey: "photo", timeoutMs: 1 }), { reason: "no_answer", outcome: "not_run", idempotencyKey: "photo" });
  isOffline = false;
  const { version } = await add({ idempotencyKey: "photo" });
  assert.ok(sent.bytes <= photo.size + 256 * KIB, `${sent.bytes} bytes were sent`);

  requests.length = 0;
  assert.equal((await add({ idempotencyKey: "photo" })).version, version);
  assert.deepEqual(requests, ["BeginUpload", "HEAD", "FinishUpload", "Update"]);
  assert.deepEqual((await read("b")).photos.slice(2).map(({ size }) => size < KIB), [true]);

  const stored = await client.service("values-api").attach({ id: "b", isAsUser: true });
  assert.deepEqual(stored, { name: "note.txt", text: "A note", exported: ["b"] });
}

async function aRetryGetsItsReplyAfterItsFilesAreGone() {
  const record = { id: "gone", photos: [file("small"), file("large", randomBytes(300 * KIB))] };
  const create = () => commons.db.create({ table, record }, { idempotencyKey: "gone" });
  const first = await create();
  const { photos } = await read("gone");
  await commons.db.delete({ table, id: "gone" });
  for (const { url } of photos) while ((await fetch(url, { method: "HEAD" })).ok) await sleep(20);

  assert.deepEqual(await create(), first);
  await assert.rejects(read("gone"), { reason: "not_found" });
  await assert.rejects(commons.db.finishUpload({ table, id: photos[1].id }), { reason: "not_found" });
  // Nor does anybody confirm an upload that is not theirs.
  const { id } = await commons.db.beginUpload({ table, field: "report", name: "a" });
  await assert.rejects(new Commons({ url, token: publishable }).db.finishUpload({ table, id }), { reason: "not_found" });
  await assert.rejects(commons.db.finishUpload({ table, id }), { reason: "upload_incomplete" });
}

/** A retry may have read the record again. It then has another link to the same file. */
async function aRepeatedMailIsSentOnce() {
  const { report } = await read("a");
  const mail = { from: "Shop", to: "files@example.com", subject: "Report", text_body: "Here it is." };
  const send = (file) => commons.email.send({ ...mail, attachments: [file] }, { idempotencyKey: "report" });
  const { id } = await send(report);
  assert.equal((await send({ ...report, url: report.url.replace("expires=", "expires=1") })).id, id);
  await assert.rejects(send((await read("b")).report), { reason: "request_id_reused" });
  const { mails } = await commons.email.outbox({ to: mail.to });
  assert.deepEqual(mails.map(({ attachments: [{ name, content, url }] }) => [name, atob(content), url]), [["report.csv", "a,b", ""]]);
}

await everyWriteTakesFiles();
await aMisplacedFileIsRefusedByName();
await lostRepliesRepeatNothing();
await aCallWithTheKeyOfAFailedOneContinuesIt();
await aRetryGetsItsReplyAfterItsFilesAreGone();
await aRepeatedMailIsSentOnce();
