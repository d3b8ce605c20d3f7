// Runs only in Node, and makes the keys and tokens for jose.js.

import * as jose from "jose";

export async function observe() {
  const signed = {};
  for (const alg of ["RS256", "PS384", "ES256", "ES512", "EdDSA"]) {
    const { publicKey, privateKey } = await jose.generateKeyPair(alg, { extractable: true });
    const token = await new jose.SignJWT({ sub: "ann" }).setProtectedHeader({ alg }).sign(privateKey);
    signed[alg] = { pkcs8: await jose.exportPKCS8(privateKey), jwk: await jose.exportJWK(publicKey), token };
  }
  return signed;
}
