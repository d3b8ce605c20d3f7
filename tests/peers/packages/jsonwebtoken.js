// Signs tokens, and verifies them and those in the request. Without keys it returns new ones, and with `signs` only tokens.

import jwt from "jsonwebtoken";
import { generateKeyPairSync } from "node:crypto";

const PEM = { publicKeyEncoding: { type: "spki", format: "pem" }, privateKeyEncoding: { type: "pkcs8", format: "pem" } };

function makeKeys() {
  const rsa = generateKeyPairSync("rsa", { modulusLength: 2048, ...PEM });
  const ec = generateKeyPairSync("ec", { namedCurve: "P-256", ...PEM });
  return { HS256: { publicKey: "sécret", privateKey: "sécret" }, RS256: rsa, PS256: rsa, ES256: ec };
}

const verify = (token, key) => new Promise((resolve) => jwt.verify(token, key, (error, claims) => resolve(error?.message ?? claims)));

export async function observe({ body: { keys, signs, tokens } }) {
  if (!keys) return makeKeys();
  const seen = {};
  for (const [algorithm, { publicKey, privateKey }] of Object.entries(keys)) {
    const own = await new Promise((resolve, reject) =>
      jwt.sign({ sub: "Åsa", iat: 1 }, privateKey, { algorithm }, (error, token) => (error ? reject(error) : resolve(token))),
    );
    const expired = jwt.sign({}, privateKey, { algorithm, expiresIn: -1 });
    const altered = own.replace(/[^.]*$/, expired.split(".")[2]);
    const confused = jwt.sign({ iat: 1 }, publicKey, { algorithm: "HS256" });
    const checked = signs ? [] : [...tokens.map((signed) => signed[algorithm]), altered, expired, confused];
    seen[algorithm] = signs ? own : await Promise.all(checked.map((token) => verify(token, publicKey)));
  }
  return seen;
}
