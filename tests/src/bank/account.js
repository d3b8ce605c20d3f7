// The bank's account as a script. `worker.rs` has the same class in Rust. The test fills in the two constants.
/* global Refusal, CODE, VERSION */

/** Each version of the state adds this to the stored balance, so code that misreads the version breaks the sum. */
const OFFSET = 1_000_000;

export class Account {
  static version = VERSION;
  state = { stored: OFFSET * VERSION, transfers: 0, sent: {}, received: {}, disorder: 0 };

  upgrade(state, from) {
    return { ...state, stored: state.stored + OFFSET * (VERSION - from) };
  }

  fund(amount) {
    this.state.stored += amount;
  }

  transfer({ to, amount, fail }) {
    const { state } = this;
    state.stored -= amount;
    state.transfers += 1;
    state.sent[to] = (state.sent[to] ?? 0) + 1;
    this.send("Account", to, "deposit", { amount, number: state.sent[to] });
    this.rows.put(String(state.transfers), amount);
    this.emit("paid", state.transfers);
    // These come last, so that everything above must be discarded.
    if (fail) throw new Error(`failed at transfer ${state.transfers}`);
    if (this._balance() < 0) throw new Refusal("insufficient", `${-this._balance()} is missing`);
    return { number: state.transfers, balance: this._balance(), code: CODE };
  }

  deposit({ amount, number }) {
    const { state, sender } = this;
    state.received[sender.key] = (state.received[sender.key] ?? 0) + 1;
    if (number !== state.received[sender.key]) state.disorder += 1;
    state.stored += amount;
  }

  async audit() {
    const rows = [];
    for (let page = await this.rows.list(); page.length; page = await this.rows.list({ after: rows.at(-1).key })) rows.push(...page);
    const { transfers, disorder } = this.state;
    return { balance: this._balance(), transfers, paid: rows.reduce((sum, { value }) => sum + value, 0), disorder };
  }

  _balance() {
    return this.state.stored - OFFSET * VERSION;
  }
}
