/* global Refusal */

const TRIAL_SECONDS = 14 * 24 * 3600;
const PRICE = 30;

/** One user's subscription. Its key is the user's id. */
export class Subscription {
  static open = ["startTrial", "cancel"];
  state = { status: "none" };

  startTrial() {
    if (this.key !== this.user.id || this.state.status !== "none") throw new Refusal("no_trial");
    this.state.status = "trial";
    this.after(TRIAL_SECONDS, "endTrial", null, { name: "trial" });
  }

  cancel() {
    if (this.key !== this.user.id || this.state.status !== "trial") throw new Refusal("too_late");
    this.state.status = "cancelled";
    this.cancelTimer("trial");
  }

  endTrial() {
    if (this.state.status !== "trial") return;
    this.state.status = "paid";
    this.call("wallet", "Debit", { id: this.key, amount: PRICE, reference: "first year" });
  }
}
