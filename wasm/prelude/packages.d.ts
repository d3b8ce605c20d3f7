// The types of `../data/packages.bundle`, which the prelude imports as `./packages.js`.

/* eslint-disable @typescript-eslint/no-explicit-any -- The packages' own types are not installed. */

export const streams: {
  ReadableStream: typeof ReadableStream & { from(source: AsyncIterable<unknown>): ReadableStream };
  TransformStream: typeof TransformStream;
};
export const Buffer: any;
export const URLPattern: any;
export const Deflate: any;
export const Inflate: any;
export const p256: any;
export const p384: any;
export const p521: any;
export const x25519: any;
export const cardinals: Record<string, (digits: string, exponent?: number) => string>;
export const ordinals: Record<string, (digits: string) => string>;
