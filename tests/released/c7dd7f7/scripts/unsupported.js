import crypto, { createHash, scryptSync } from "node:crypto";
import { on } from "events";
import { Readable } from "node:stream";
import * as util from "node:util";
const alias = RegExp;
const ed448 = Buffer.from("3043300506032b6571033a00" + "01".repeat(57), "hex").toString("base64");
export const attempt = () => Promise.all([
    scryptSync, on, util.parseArgs, Readable.toWeb,
    () => alias.$1,
    () => createHash("sha3-256"),
    () => createHash("sha256").pipe(),
    () => new crypto.X509Certificate(""),
    () => crypto.createCipheriv("chacha20-poly1305", "", ""),
    () => crypto.createSecretKey(`-----BEGIN PUBLIC KEY-----\n${ed448}\n-----END PUBLIC KEY-----`),
].map((work) => Promise.resolve().then(work).then(String, String))).then((errors) => ({ errors }))
