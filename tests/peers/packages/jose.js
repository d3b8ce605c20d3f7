import * as jose from "jose";

export async function observe({ body }) {
  const seen = {};
  for (const [alg, { pkcs8, jwk, token }] of Object.entries(body.signed)) {
    const keys = jose.createLocalJWKSet({ keys: [jwk] });
    const verify = (jwt) => jose.jwtVerify(jwt, keys).then(({ payload }) => payload, ({ code }) => code);
    const key = await jose.importPKCS8(pkcs8, alg, { extractable: true });
    const own = await new jose.SignJWT({ sub: "bo" }).setProtectedHeader({ alg }).sign(key);
    const forged = own.replace(/[^.]+$/, token.split(".")[2]);
    seen[alg] = [await verify(token), await verify(own), await verify(forged), await jose.exportPKCS8(key)];
  }
  for (const alg of ["RSA-OAEP-256", "ECDH-ES+A128KW"]) {
    const { publicKey, privateKey } = await jose.generateKeyPair(alg);
    const sealed = await new jose.EncryptJWT({ sub: "cy" }).setProtectedHeader({ alg, enc: "A256GCM" }).encrypt(publicKey);
    seen[alg] = (await jose.jwtDecrypt(sealed, privateKey)).payload;
  }
  return seen;
}
