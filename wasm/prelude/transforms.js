// The streams that encode, decode, compress and decompress.

import { TextDecoder, encode } from "./encoding.js";
import { Deflate, Inflate, streams } from "./packages.js";
import { attributes, expose, oneOf, viewOf } from "./webidl.js";

/** @typedef {(output: string | Uint8Array) => void} Emit */

/** A pair of streams whose `convert` gets each chunk, and then no chunk but `isEnd`. Empty output is left out. */
class Converter {
  #streams;

  static {
    attributes(this, ["readable", "writable"], (self) => self.#streams);
  }

  /** @param {(chunk: unknown, isEnd: boolean, emit: Emit) => void} convert */
  constructor(convert) {
    /** @type {(controller: TransformStreamDefaultController) => Emit} */
    const into = (controller) => (output) => void (output.length && controller.enqueue(output));
    this.#streams = new streams.TransformStream({
      transform: (chunk, controller) => convert(chunk, false, into(controller)),
      flush: (controller) => convert(undefined, true, into(controller)),
    });
  }
}

export class TextEncoderStream extends Converter {
  constructor() {
    let surrogate = "";
    super((chunk, isEnd, emit) => {
      const text = isEnd ? surrogate : `${surrogate}${chunk}`;
      surrogate = !isEnd && /[\ud800-\udbff]/.test(text.slice(-1)) ? text.slice(-1) : "";
      emit(new Uint8Array(encode(surrogate ? text.slice(0, -1) : text)));
    });
  }

  get encoding() {
    return "utf-8";
  }
}

export class TextDecoderStream extends Converter {
  #decoder;

  static {
    attributes(this, ["encoding", "fatal", "ignoreBOM"], (self) => self.#decoder);
  }

  /** @param {unknown} label @param {unknown} options */
  constructor(label = "utf-8", options = undefined) {
    const decoder = new TextDecoder(label, options);
    super((chunk, isEnd, emit) => emit(isEnd ? decoder.decode() : decoder.decode(viewOf(chunk), { stream: true })));
    this.#decoder = decoder;
  }
}

/** zlib selects the format by the sign and the high bit of its window's size. */
const WINDOW_BITS = { deflate: 15, "deflate-raw": -15, gzip: 31 };
const [NO_FLUSH, SYNC_FLUSH, FINISH] = [0, 2, 4];

/**
 * @param {any} Codec @param {unknown} format @param {number} flush
 * @returns {(chunk: unknown, isEnd: boolean, emit: Emit) => void}
 */
function zlib(Codec, format, flush) {
  const windowBits = Reflect.get(WINDOW_BITS, oneOf(format, Object.keys(WINDOW_BITS), "the format"));
  const codec = new Codec({ windowBits });
  return (chunk, isEnd, emit) => {
    const bytes = isEnd ? new Uint8Array(0) : viewOf(chunk);
    const isLate = codec.ended && bytes.length > 0;
    codec.onData = (/** @type {Uint8Array} */ output) => emit(output.slice());
    codec.push(bytes, isEnd ? FINISH : flush);
    if (codec.err) throw new TypeError(`the data is not valid ${format}: ${codec.msg}`);
    if (isLate || codec.strm.avail_in > 0) throw new TypeError(`there is more data after the end of the ${format} data`);
  };
}

export class CompressionStream extends Converter {
  /** @param {unknown} format */
  constructor(format) {
    super(zlib(Deflate, format, NO_FLUSH));
  }
}

export class DecompressionStream extends Converter {
  /** @param {unknown} format */
  constructor(format) {
    super(zlib(Inflate, format, SYNC_FLUSH));
  }
}

expose(TextEncoderStream, TextDecoderStream, CompressionStream, DecompressionStream);
