// Generates step bodies from a seed.

const DEPTH_MAX = 2;

/** @typedef {{ depth: number, isInLoop?: boolean, isHandler?: boolean }} Place */

class Generator {
  #state;
  #names = 0;
  #reads;

  /** @param {number} seed */
  constructor(seed) {
    this.#state = Math.imul(seed, 0x9e3779b1);
    this.#reads = this.#below(2) === 0;
  }

  body() {
    const statements = this.#block({ depth: 0 }, 2 + this.#below(3));
    const body = this.#reads ? `let order = await read(); ${statements}` : statements;
    return body.includes("failure") ? `let failure; ${body} if (failure) throw failure;` : body;
  }

  /** @param {number} limit */
  #below(limit) {
    this.#state = (Math.imul(this.#state, 1664525) + 1013904223) >>> 0;
    // Without this mixing, neighbouring seeds would begin with the same choices.
    const mixed = Math.imul(this.#state ^ (this.#state >>> 15), 0x9e3779b1) >>> 0;
    return Math.floor((mixed / 2 ** 32) * limit);
  }

  /** @template T @param {T[]} choices */
  #pick(choices) {
    return choices[this.#below(choices.length)];
  }

  /** @param {Place} place */
  #block(place, length = 1 + this.#below(2)) {
    return Array.from({ length }, () => this.#statement(place)).join(" ");
  }

  /** Returns an expression for a name that no other call of an execution has. @param {string} kind @param {Place} place */
  #name(kind, place) {
    return `"${kind}${++this.#names}"${place.isInLoop ? " + item" : ""}`;
  }

  /** @param {Place} place */
  #fetch(place) {
    const name = this.#name("request", place);
    const post = `await post(${name}${this.#reads ? ", order.address" : ""})`;
    return this.#pick([`${post};`, `${post};`, `await get(${name});`, `await update({ note: ${post} });`]);
  }

  /** @param {Place} place @returns {string} */
  #statement(place) {
    const overwrite = () => `await update({ ${this.#pick(["status", "note"])}: ${this.#name("value", place)} });`;
    const kind = place.isHandler ? "refund" : "pay";
    const choices = [overwrite, overwrite, () => this.#fetch(place), () => `await ${kind}(${this.#name(kind, place)});`];
    if (place.isHandler) return this.#pick(choices)();
    if (this.#reads) {
      choices.push(() => `await update({ ...order, status: ${this.#name("value", place)} });`);
      choices.push(() => "order = await read(); await update({ count: order.count + 1 });");
    }
    if (place.depth < DEPTH_MAX) {
      const inner = { ...place, depth: place.depth + 1 };
      choices.push(() => this.#try(inner), () => this.#try(inner));
      if (this.#reads) choices.push(() => `if (order.isWanted) { ${this.#block(inner)} }`);
      if (!place.isInLoop) choices.push(() => `for (const item of ["a", "b"]) { ${this.#block({ ...inner, isInLoop: true })} }`);
    }
    return this.#pick(choices)();
  }

  /** @param {Place} place */
  #try(place) {
    const work = `${this.#fetch(place)} ${this.#block(place, this.#below(2))}`;
    const handler = (length) => this.#block({ ...place, isHandler: true }, length);
    const ending = this.#pick(["throw error;", "throw error;", "failure = error;", ""]);
    const caught = `catch (error) { ${handler(this.#below(3))} ${ending} }`;
    const final = `finally { ${handler(1)} }`;
    return `try { ${work} } ${this.#pick([caught, caught, final, `${caught} ${final}`])}`;
  }
}

/** @param {number} seed */
export const generate = (seed) => new Generator(seed).body().replace(/ +/g, " ");
