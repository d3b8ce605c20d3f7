// Every kind of JavaScript value. The client's tests and the deployed code both import this table.

class Point {
  x = 1;
  move = () => this.x++;

  length() {
    return this.x;
  }
}

class Money {
  #cents = 5;
  get cents() {
    return this.#cents;
  }
}

const bytes = () => Uint8Array.of(1, 2, 255);
const shared = { a: 1 };

/** For each name, a function that makes the value, and its JSON. */
export const PLAIN = {
  text: [() => "é😀", "é😀"],
  number: [() => -1.5, -1.5],
  null: [() => null, null],
  list: [() => [true, [0]], [true, [0]]],
  missingField: [() => ({ a: undefined }), {}],
  noPrototype: [() => Object.assign(Object.create(null), { a: 1 }), { a: 1 }],
  protoKey: [() => Object.assign(Object.create(null), JSON.parse('{"__proto__":1}')), JSON.parse('{"__proto__":1}')],
  sharedPart: [() => [shared, shared, Object.create(null)], [{ a: 1 }, { a: 1 }, {}]],
  boxed: [() => Object(2), 2],
  error: [() => new RangeError("no", { cause: 1 }), { name: "RangeError", message: "no", cause: 1 }],
};

/** These have a JSON form, but do not come back as they were. */
export const CONVERTED = {
  date: [() => new Date(0), "1970-01-01T00:00:00.000Z"],
  url: [() => new URL("http://localhost/a"), "http://localhost/a"],
  instance: [() => new Point(), { x: 1 }],
  bigint: [() => 2n ** 64n, "18446744073709551616"],
};

export const BYTES = {
  uint8Array: [() => Uint8Array.of(0, 1, 2, 255, 0).subarray(1, 4), "AQL/"],
  buffer: [() => Buffer.from(bytes()), "AQL/"],
  arrayBuffer: [() => bytes().buffer, "AQL/"],
  dataView: [() => new DataView(bytes().buffer), "AQL/"],
  blob: [() => new Blob([bytes()]), "AQL/"],
  file: [() => new File([bytes()], "a.bin"), "AQL/"],
};

export const NOT_JSON = {
  nan: [() => Number("12,50")],
  infinity: [() => -1 / 0],
  boxedNan: [() => Object(NaN)],
  invalidDate: [() => new Date("soon")],
  map: [() => new Map([["a", 1]])],
  set: [() => new Set(["x"])],
  weakMap: [() => new WeakMap()],
  regExp: [() => /a/],
  promise: [() => Promise.resolve(1)],
  function: [() => () => 1],
  symbol: [() => Symbol("a")],
  iterator: [() => [1].values()],
  asyncIterable: [() => ({ async *[Symbol.asyncIterator]() {} })],
  stream: [() => new ReadableStream()],
  headers: [() => new Headers({ a: "1" })],
  searchParams: [() => new URLSearchParams("a=1")],
  form: [() => new FormData()],
  response: [() => new Response("a")],
  privateFields: [() => new Money()],
  inheritedFields: [() => Object.create({ a: 1 })],
  behindToJson: [() => ({ toJSON: () => new Set([1]) })],
  circular: [() => ((list) => (list.push(list), list))([])],
};

export const KINDS = { ...PLAIN, ...CONVERTED, ...BYTES, ...NOT_JSON };

/** Returns an object that has the value deep inside. */
export const holding = (kind) => ({ outer: [{ inner: KINDS[kind][0]() }] });

/** The ways in which a client sends a value. Each takes a client, a new id and the value, and returns what has arrived. */
export const CALLS = {
  async create(commons, id, value) {
    await commons.db.create({ table: "app/notes", record: { id, ...value } });
    return stored(commons, id);
  },
  async batch(commons, id, record) {
    await commons.db.batch({ table: "app/notes", writes: [{ op: "create", id, record }] });
    return stored(commons, id);
  },
  async transaction(commons, id, value) {
    await commons.transaction("app", (tx) => tx.create("notes", { id, ...value }));
    return stored(commons, id);
  },
};

async function stored(commons, id) {
  const { outer } = (await commons.db.get({ table: "app/notes", id })).record;
  return { outer };
}

/** Sends a value as an attachment. */
export async function mail(commons, to, kind) {
  await commons.email.send({ from: "Shop", to, subject: "a", text_body: "b", attachments: [{ name: "a.bin", content: KINDS[kind][0]() }] });
}

/** Returns what arrives, or the message of the error. */
export const outcomeOf = (work) => Promise.resolve().then(work).then((arrived) => ({ arrived }), (error) => ({ refused: error.message }));
