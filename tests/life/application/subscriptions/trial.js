import { credit } from "../shared.js";

// Clearing must keep the call of the same message, and delete the second timer, which would repeat the line.
// A timer that has already fired stays in the inbox, so no single jump of the clock may pass both.
export class Trial {
  state = { n: 0 };
  begin({ n, wait }) {
    this.state.n = n;
    this.after(wait, "end", n);
    this.after(wait + 20 * 86_400, "remind", n);
  }
  end(n) {
    this.remind(n);
    this.clear();
  }
  remind(n) {
    this.call("wallet", "Credit", credit({ n, carrier: "trial" }));
  }
}
