// The server side of the auction. An actor handles one message at a time, so two bids never race.

/**
 * @typedef {object} Members What every actor has.
 * @property {string} key
 * @property {{ id: string, email: string }} user
 * @property {(actorClass: string, key: string, method: string, args?: unknown) => void} send
 * @property {(seconds: number, method: string, args?: unknown, options?: { name: string }) => string} after
 * @property {(service: string, endpoint: string, request: object, options?: { reply: string }) => void} call
 * @property {(name: string, data?: unknown) => void} emit
 */

/** @type {{ Actor: new () => Members, Refusal: new (reason: string, detail: string, options?: object) => Error }} */
const { Actor, Refusal } = /** @type {any} */ (globalThis);
const PLAY_MONEY = 100;

/** One lot. Its key is the lot's name. */
export class Auction extends Actor {
  static open = ["view", "bid", "watch"];
  state = { status: "new", title: "", closes: 0, high: 0, leader: "", leaderName: "" };

  /**
   * Opens the lot, or moves its deadline. It is not in `open`, so pages cannot call it.
   * @param {{ title?: string, seconds: number }} options
   */
  schedule({ title = this.state.title, seconds }) {
    if (this.state.status === "new") this.call("wallet", "Create", { id: `lot:${this.key}` });
    else this._ensureOpen();
    this.after(seconds, "close", null, { name: "deadline" });
    return this._change({ status: "open", title, closes: Date.now() + 1000 * seconds });
  }

  view() {
    return this.state;
  }

  /** @param {{ amount: number }} bid */
  bid({ amount }) {
    const { high, leader, title, closes } = this.state;
    this._ensureOpen();
    if (Date.now() >= closes) throw new Refusal("closed", "The deadline has passed.");
    if (!Number.isSafeInteger(amount) || amount <= high) throw new Refusal("too_low", `Bid a whole number above ${high}.`);
    if (leader && leader !== this.user.id) this.send("Bidder", leader, "notify", `You were outbid on ${title}.`);
    return this._change({ high: amount, leader: this.user.id, leaderName: this.user.email.split("@")[0] });
  }

  close() {
    const { status, closes, leader, high, title } = this.state;
    if (status !== "open") return;
    // The deadline may have been moved while this message was waiting.
    if (Date.now() < closes) return void this.after((closes - Date.now()) / 1000, "close", null, { name: "deadline" });
    const payment = { from_id: leader, to_id: `lot:${this.key}`, amount: high, reference: title };
    if (leader) this.call("wallet", "Transfer", payment, { reply: "paid" });
    this._change({ status: leader ? "paying" : "unsold" });
  }

  /** @param {{ error: { detail: string } | null }} reply */
  paid({ error }) {
    const { leader, high, title } = this.state;
    this.send("Bidder", leader, "notify", error ? `Your payment failed: ${error.detail}.` : `You bought ${title} for ${high}.`);
    this._change({ status: error ? "unpaid" : "sold" });
  }

  _ensureOpen() {
    if (this.state.status !== "open") throw new Refusal("closed", "This lot is not open.");
  }

  /** @param {object} fields */
  _change(fields) {
    this.emit("changed", Object.assign(this.state, fields));
    return this.state;
  }
}

/** One user's play money and notices. Its key is the user's id. */
export class Bidder extends Actor {
  static open = ["join", "watch"];
  state = { hasJoined: false };

  watch() {
    if (this.key !== this.user.id) throw new Refusal("not_yours", "This is another user's actor.", { status: 403 });
    return true;
  }

  join() {
    this.watch();
    if (this.state.hasJoined) return;
    this.state.hasJoined = true;
    this.call("wallet", "Create", { id: this.key });
    this.call("wallet", "Credit", { id: this.key, amount: PLAY_MONEY, reference: "welcome" }, { reply: "funded" });
  }

  /** @param {{ error: { detail: string } | null }} reply */
  funded({ error }) {
    this.notify(error ? `Your wallet could not be filled: ${error.detail}.` : `Welcome. You have ${PLAY_MONEY} to spend.`);
  }

  /** @param {string} text */
  notify(text) {
    this.emit("notice", text);
  }
}
