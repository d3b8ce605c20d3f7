// Uses Node's modules, and the built-in objects that the prelude corrects. Node must return the same. The request has
// the keys and signatures that Node made when this was called without them.

const crypto = require("node:crypto");
const EventEmitter = require("events");
const { Readable, Transform, Writable, pipeline } = require("node:stream");
const util = require("node:util");

const KINDS = { rsa: { modulusLength: 2048 }, ec: { namedCurve: "P-256" }, ed25519: {} };
const MESSAGE = Buffer.from("order 17");
const PSS = { padding: crypto.constants.RSA_PKCS1_PSS_PADDING, saltLength: crypto.constants.RSA_PSS_SALTLEN_DIGEST };
const hashFor = (type) => (type === "ed25519" ? null : "sha256");
const filled = (length) => Buffer.from(Array.from({ length }, (_, n) => 255 - n));

function thrown(work) {
  try {
    return ["returned", work()];
  } catch (error) {
    return error.code ?? error.message;
  }
}

function makeKey([type, options]) {
  const { privateKey } = crypto.generateKeyPairSync(type, options);
  const signature = crypto.sign(hashFor(type), MESSAGE, privateKey).toString("hex");
  return { type, pem: privateKey.export({ format: "pem", type: "pkcs8" }), signature };
}

function useKey({ type, pem, signature }) {
  const [secret, open, hash] = [crypto.createPrivateKey(pem), crypto.createPublicKey(pem), hashFor(type)];
  const older = secret.export({ format: "pem", type: { rsa: "pkcs1", ec: "sec1" }[type] ?? "pkcs8" });
  const [spki, jwk] = [open.export({ format: "pem", type: "spki" }), secret.export({ format: "jwk" })];
  const own = crypto.sign(hash, MESSAGE, older);
  const given = [signature, `${signature}00`, signature.slice(2), "", own.toString("hex")];
  return {
    forms: [older, spki, jwk, crypto.createPrivateKey({ key: jwk, format: "jwk" }).equals(secret)],
    details: [open.type, open.asymmetricKeyType, util.inspect(open.asymmetricKeyDetails)],
    verified: given.map((hex) => crypto.verify(hash, MESSAGE, spki, Buffer.from(hex, "hex"))),
    other: crypto.verify(hash, filled(3), open, own),
    misused: [thrown(() => crypto.createHmac("sha256", open)), thrown(() => crypto.sign(hash, MESSAGE, open))],
    rsa: type === "rsa" && [
      crypto.createSign("RSA-SHA512").update("tea").sign(pem, "base64"),
      crypto.createVerify("sha256").update(MESSAGE).verify({ key: spki, ...PSS }, crypto.sign(hash, MESSAGE, { key: secret, ...PSS })),
      crypto.privateDecrypt(pem, crypto.publicEncrypt(open.export({ format: "pem", type: "pkcs1" }), MESSAGE)).toString(),
    ],
  };
}

function useCipher([name, keyBytes, ivBytes]) {
  const [args, isGcm] = [[name, filled(keyBytes), filled(ivBytes)], name.endsWith("gcm")];
  const cipher = crypto.createCipheriv(...args);
  if (isGcm) cipher.setAAD(MESSAGE);
  const pieces = [...["é", "", "€".repeat(21), "tea"].map((text) => cipher.update(text, "utf8", "base64")), cipher.final("base64")];
  const open = (bytes) => {
    const decipher = crypto.createDecipheriv(...args);
    if (isGcm) decipher.setAAD(MESSAGE).setAuthTag(cipher.getAuthTag());
    return [decipher.update(bytes.subarray(0, 33), null, "utf8"), decipher.update(bytes.subarray(33), null, "utf8"), decipher.final("utf8")];
  };
  const sealed = Buffer.from(pieces.join(""), "base64");
  return [pieces, isGcm && cipher.getAuthTag().toString("hex"), open(sealed), thrown(() => open(sealed.map((byte) => byte ^ 1)))];
}

async function secrets() {
  const [ann, bo] = [crypto.createECDH("prime256v1"), crypto.createECDH("prime256v1")];
  ann.setPrivateKey(filled(31));
  const finished = crypto.createHash("sha1").update("ff", "hex");
  return [
    ["md5", "sha1", "SHA256", "sha-384", "sha512"].map((name) => [
      crypto.createHash(name).update("é").update(filled(200)).digest("base64url"),
      crypto.createHmac(name, "").update("tea").digest().toString("hex"),
    ]),
    [finished.copy().update("a").digest("hex"), finished.digest("hex"), thrown(() => finished.update("a"))],
    (await util.promisify(crypto.pbkdf2)("a", "b", 3, 40, "sha256")).toString("hex"),
    Buffer.from(crypto.hkdfSync("sha256", crypto.createSecretKey("a", "utf8"), "b", "c", 9)).toString("hex"),
    [ann.getPublicKey("hex", "compressed"), ann.computeSecret(bo.generateKeys()).equals(bo.computeSecret(ann.getPublicKey()))],
    [new Set(crypto.randomBytes(80_000).subarray(70_000)).size, crypto.randomInt(7, 8), crypto.randomUUID().length],
    [filled(2), Buffer.alloc(2), filled(3)].map((other) => thrown(() => crypto.timingSafeEqual(filled(2), other))),
    [thrown(() => crypto.createHash("md5").update(1)), thrown(() => crypto.randomInt(0)), thrown(() => crypto.createPublicKey("a"))],
  ];
}

async function others() {
  const [emitter, written, buffer] = [new EventEmitter(), [], await import("node:buffer")];
  process.nextTick(() => emitter.emit("paid", 1, 2));
  const paid = await EventEmitter.once(emitter, "paid");
  const upper = new Transform({ transform: (chunk, _, done) => done(null, `${chunk}`.toUpperCase()) });
  const sink = new Writable({ write: (chunk, _, done) => done(void written.push(`${chunk}`)) });
  await util.promisify(pipeline)(Readable.from(["a", "ö"]), upper, sink);
  return [
    [paid, written, sink instanceof EventEmitter, thrown(() => emitter.emit("error", new Error("unheard")))],
    await EventEmitter.once(emitter, "never", { signal: AbortSignal.abort() }).catch(({ code }) => code),
    [buffer.Buffer === Buffer, buffer.default === require("buffer"), buffer.isUtf8(filled(2)), buffer.isUtf8(MESSAGE)],
    util.format("%s has %d", "ann", 2, new Map([[1, { a: [1n, new Date(0), new Set("b")] }]]), filled(2)),
    [util.types.isDate(new Date()), util.types.isUint8Array([]), await util.promisify(setTimeout)(1, "slept")],
  ];
}

async function pathsAndTimers() {
  const [path, url, timers] = [require("node:path"), require("url"), require("node:timers")];
  const written = [];
  const sink = new Writable({ write: (chunk, _, done) => done(void written.push(`${chunk}`)) });
  await require("node:stream/promises").pipeline(Readable.from(["a", "b"]), sink);
  timers.clearImmediate(timers.setImmediate(() => written.push("cleared")));
  timers.setImmediate((word) => written.push(word), "later");
  await Promise.resolve().then(() => written.push("first"));
  return [
    [await util.promisify(timers.setImmediate)(7), written],
    ["a/../../b/", "/a/b.tar.gz", ".rc", ""].map((text) => [path.join("x", text), path.parse(text), path.resolve("/r", text)]),
    [path.posix.relative("/a/b", "/a/c"), path.format({ name: "a", ext: "js" }), path.isAbsolute(path.resolve("a"))],
    ["/a b/ü%#?\\.txt ", "/a/../b/"].map((text) => [url.pathToFileURL(text).href, url.fileURLToPath(url.pathToFileURL(text))]),
    ["http://a/b", "file://a/b", "file:///a%2Fb"].map((text) => thrown(() => url.fileURLToPath(text))),
    [url.URL === URL, url.format(new URL("https://a:b@c.test/?d#e"), { auth: false, search: false })],
    ["español.test", "a b"].map((domain) => url.domainToASCII(domain)),
  ];
}

function buffers() {
  const bytes = new Uint8Array([9, 254, 253, 9]);
  const [middle, buffer] = [bytes.subarray(1, 3), filled(3)];
  return [
    [buffer.subarray(1).equals(middle), buffer.indexOf(middle), buffer.lastIndexOf(middle), buffer.includes(middle)],
    [buffer.copy(middle), [...bytes]],
    ["abcg12", "abc", "g1", "ab 1", "AB-1"].map((text) => [[...Buffer.from(text, "hex")], Buffer.alloc(4).write(text, 1, "hex")]),
  ];
}

function builtIns() {
  class Late extends Date {}
  const captured = new RangeError("captured");
  Error.captureStackTrace(captured);
  const dates = ["0000-00-00 00:00:00", "2026-03-00", "2026/00/10", "00/00/0000", "2026-03-05t14:07:09z", "2026-01-01", "01/02/2026 UTC"];
  return [
    [/(\d+)(x)?/.test("a12b"), /z/.test("a"), RegExp.$1, RegExp.$2, RegExp.lastMatch, RegExp.leftContext, RegExp["$'"]],
    ["a1b2".replace(/(\d)/g, "-"), RegExp.$1, "yyyy".match(/(y+)/).index, RegExp.$1],
    dates.map((text) => [new Date(text).toJSON(), Number.isNaN(Date.parse(text)) ? null : Date.parse(text)]),
    [new Late(0) instanceof Late, new Date().constructor === Date, typeof Date()],
    [new TypeError("no tea"), captured, new DOMException("late", "AbortError")].map(({ stack }) => stack.split(" (")[0].split("\n")[0]),
    captured.stack.split("\n")[1].includes("at builtIns"),
  ];
}

exports.observe = async ({ body: { keys } }) => {
  if (!keys) return { keys: Object.entries(KINDS).map(makeKey) };
  const ciphers = [["aes-256-cbc", 32, 16], ["aes-192-ctr", 24, 16], ["aes-128-gcm", 16, 12], ["aes-256-gcm", 32, 16]];
  return {
    keys: [...keys.map(useKey), useKey(makeKey(["ec", KINDS.ec])).verified],
    ciphers: ciphers.map(useCipher),
    secrets: await secrets(),
    others: await others(),
    pathsAndTimers: await pathsAndTimers(),
    buffers: buffers(),
    builtIns: builtIns(),
  };
};
